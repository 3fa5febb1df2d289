//! Builds the entries of each report, as a super user sees them.

use ottla_engine::group;
use ottla_engine::input::Origin;
use ottla_engine::node::TieredPartition;
use ottla_engine::share::SharePartitionStatus;
use ottla_extension::access::CallerIdentity;
use ottla_extension::event::Record;
use ottla_extension::problem::NodeProblem;
use ottla_extension::rebalance::{PollTimeout, Rebalance};
use ottla_extension::remote::{BackupStatus, DeletedTopic, DeletedTopicState, TieredSize};
use ottla_extension::report::{
    BackupStatusRequest, CallerRequest, ClientsRequest, DenialsRequest, EventsRequest, ProblemsRequest,
    RebalancesRequest, Report, SharePartitionsRequest, StoreEventsRequest, TieredSizesRequest, TrafficRequest,
};
use ottla_extension::share::{DeliveredRecord, Delivery, Holder, SharePartitionReport};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_storage_api::remote::{Completeness, RestorableTopic};

use super::source::ReportSource;

type Entries<R> = Result<Vec<<R as Report>::Entry>, ErrorCode>;

/// The handler of a report.
pub(super) trait BuildReport: Report {
    fn build(&self, origin: &Origin, source: &dyn ReportSource) -> Entries<Self>;

    /// Bounds the size of the report. This follows the redaction, so that hidden entries neither displace visible ones
    /// nor are counted.
    fn limit(&self, _entries: &mut [Self::Entry]) {}
}

impl BuildReport for DenialsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        Ok(source.denials())
    }
}

impl BuildReport for ProblemsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        Ok(source.problems())
    }
}

impl BuildReport for TrafficRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        Ok(source.traffic())
    }
}

impl BuildReport for RebalancesRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        let group = source.group(&self.group).ok_or(ErrorCode::NotCoordinator)?;
        Ok(group.rebalances.iter().map(rebalance_entry).collect())
    }
}

/// Returns a rebalance in the form that a node reports.
#[must_use]
pub fn rebalance_entry(rebalance: &group::Rebalance) -> Rebalance {
    let poll_timeout = rebalance.poll_timeout.as_ref().map(|timeout| PollTimeout {
        member_id: timeout.member_id.clone(),
        client_id: timeout.client_id.clone(),
        host: timeout.host.to_string(),
        max_poll_interval_ms: timeout.max_poll_interval_ms,
        is_guess: timeout.is_guess,
    });

    Rebalance {
        began_at_ms: rebalance.began_at.get(),
        trigger: rebalance.trigger.to_owned(),
        member_id: rebalance.member_id.clone(),
        duration_ms: rebalance.duration_ms,
        generation: rebalance.generation,
        moved_partitions: rebalance.moved,
        members: rebalance.members,
        leave_reason: rebalance.leave_reason.clone(),
        poll_timeout,
    }
}

impl BuildReport for SharePartitionsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        let mut partitions = source.share_partitions();
        if let Some(group) = &self.group {
            partitions.retain(|status| *status.group == **group);
        }
        Ok(partitions.into_iter().map(share_partition_entry).collect())
    }
}

fn share_partition_entry(status: SharePartitionStatus) -> SharePartitionReport {
    let SharePartitionStatus { group, partition, delivery_count_limit, .. } = status;
    let holders = status.holders.into_iter().map(|holder| Holder {
        member_id: holder.member_id,
        records: holder.records,
        first_offset: holder.first_offset.get(),
        lock_expires_in_ms: at_least_zero(holder.lock_expires_in_ms),
    });
    let most_delivered = status.most_delivered.map(|(offset, delivery_count)| DeliveredRecord {
        offset: offset.get(),
        delivery_count,
        delivery_count_limit,
    });

    let delivery = Delivery {
        start_offset: Some(status.start_offset.get()),
        in_flight_records: status.in_flight,
        delayed_records: status.delayed,
        archiving_records: status.archiving,
        is_window_full: status.is_window_full,
        holders: holders.collect(),
        most_delivered,
        redeliveries: Some(status.counters.redelivered),
        dead_letter_error: status.dead_letter_error,
    };
    SharePartitionReport { group, topic: partition.topic, partition: partition.partition.get(), delivery }
}

impl BuildReport for TieredSizesRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        Ok(source.remote_storage().partitions.iter().map(tiered_size_entry).collect())
    }
}

fn tiered_size_entry(partition: &TieredPartition) -> TieredSize {
    TieredSize {
        topic: partition.name.topic.to_string(),
        partition: partition.name.partition.get(),
        remote_bytes: partition.size_bytes,
        total_bytes: partition.size_bytes + partition.local_only_bytes,
    }
}

impl BuildReport for BackupStatusRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        let Some(status) = source.remote_storage().backup else { return Ok(Vec::new()) };

        Ok(vec![BackupStatus {
            interval_ms: at_least_zero(status.interval_ms),
            retention_ms: at_least_zero(status.retention_ms),
            lag_ms: at_least_zero(status.lag_ms),
            oldest_at_ms: status.oldest_at.map(Timestamp::get),
            latest_at_ms: status.latest_at.map(Timestamp::get),
            complete_at_ms: status.complete_at.map(Timestamp::get),
            size_bytes: status.size_bytes,
            completed_request: status.completed_request,
            completed_purge: status.completed_purge,
            is_failing: source.problems().iter().any(|problem| matches!(problem, NodeProblem::BackupOverdue(_))),
            obstacles: Vec::from_iter(status.obstacle.as_deref().map(str::to_owned)),
            restore_point: status.restore_point,
            deleted_topics: status.deleted_topics.iter().map(deleted_topic_entry).collect(),
            purge_remains: status.purge_remains.as_deref().map(<[_]>::to_vec),
        }])
    }
}

fn deleted_topic_entry(topic: &RestorableTopic) -> DeletedTopic {
    DeletedTopic {
        name: topic.name.to_string(),
        id: topic.id.to_string(),
        deleted_at_ms: topic.deleted_at.get(),
        partitions: topic.partitions,
        offsets: topic.offsets,
        size_bytes: topic.size_bytes,
        state: match topic.completeness {
            Completeness::Complete => DeletedTopicState::Complete,
            Completeness::NotKept(_) | Completeness::Incomplete(..) => DeletedTopicState::Incomplete,
            Completeness::Uploading(..) => DeletedTopicState::Uploading,
        },
        missing: topic.completeness.missing().map(str::to_owned),
    }
}

impl BuildReport for ClientsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        Ok(vec![source.clients().ok_or(ErrorCode::UnsupportedVersion)?])
    }

    fn limit(&self, reports: &mut [Self::Entry]) {
        for report in reports {
            report.limit(&self.0);
        }
    }
}

impl BuildReport for EventsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        if !source.keeps_events() {
            return Err(ErrorCode::UnsupportedVersion);
        }
        Ok(source.events(&self.0))
    }
}

impl BuildReport for StoreEventsRequest {
    fn build(&self, _origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        if !source.keeps_events() {
            return Err(ErrorCode::UnsupportedVersion);
        }

        for line in self.lines.lines() {
            source.store_event(&Record::from_json(line).ok_or(ErrorCode::InvalidRequest)?);
        }
        Ok(Vec::new())
    }
}

impl BuildReport for CallerRequest {
    fn build(&self, origin: &Origin, source: &dyn ReportSource) -> Entries<Self> {
        let authorizer = source.authorizer();
        let super_users =
            authorizer.map(|authorizer| authorizer.super_users.iter().map(|user| user.as_str().to_owned()));

        Ok(vec![CallerIdentity {
            principal: origin.principal.as_str().to_owned(),
            host: origin.address,
            has_authorizer: authorizer.is_some(),
            allows_if_no_acl_found: authorizer.is_some_and(|authorizer| authorizer.allows_if_no_acl_found),
            super_users: super_users.map(Vec::from_iter),
            is_access_on_hold: authorizer.zip(source.acls()).is_some_and(|(it, acls)| it.is_holding(&acls)),
        }])
    }
}

fn at_least_zero(duration_ms: i64) -> u64 {
    duration_ms.try_into().unwrap_or(0)
}
