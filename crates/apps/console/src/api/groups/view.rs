//! The JSON forms of a lag measurement.

use std::sync::Arc;

use ottla_client::NodeId;
use ottla_client::admin::{MemberDescription, Tasks};
use ottla_collections::OrdMap;
use ottla_health::own::OwnGroup;
use ottla_health::{Severity, rules};
use ottla_operations::by_topic;
use ottla_operations::lag::{Delivery, Finding, GroupLag, PartitionLag, Verdict, holder_name};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::Int64;

/// The summary of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupRow {
    id: String,
    /// Kafka's name for the state, such as `Stable`, or `Unknown` if the coordinator did not respond.
    state: String,
    /// `classic`, `consumer`, `share` or `streams`.
    group_type: &'static str,
    coordinator: Option<i32>,
    /// Empty if none is selected.
    assignor: String,
    member_count: usize,
    topics: Vec<Arc<str>>,
    /// Null if the lag of any partition is unknown.
    lag_records: Option<u64>,
    /// The total of the partitions whose lag is known.
    lag_records_at_least: u64,
    /// The age of the oldest record that is left to consume.
    lag_ms: Option<u64>,
    /// The verdict of the partition with the largest lag, such as `no_members`.
    verdict: Option<&'static str>,
    /// The title of the most urgent problem that follows from the lag, unless it is only a notice.
    problem: Option<&'static str>,
    /// What the group is for, if it is one of Ottla's own.
    ottla_purpose: Option<String>,
}

/// The position of a group in one partition.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupPartition {
    topic: Arc<str>,
    partition: i32,
    /// For a share group, the start offset.
    committed_offset: Option<Int64>,
    high_watermark: Option<Int64>,
    lag_records: Option<u64>,
    lag_ms: Option<u64>,
    /// Null until the partition has been observed for long enough.
    verdict: Option<&'static str>,
    /// The `client.id` of the member that the partition is assigned to.
    owner: Option<String>,
    /// Null unless the group is a share group, and the partition's leader has reported its records.
    delivery: Option<ShareDelivery>,
}

/// The records of a partition that a share group is processing.
#[derive(Debug, Serialize, JsonSchema)]
struct ShareDelivery {
    in_flight_records: u64,
    /// The records that wait for their backoff to end.
    delayed_records: u64,
    /// The redeliveries since the leader loaded the share-partition. Null if it is not loaded.
    redeliveries: Option<u64>,
    /// The offset of the record that keeps failing.
    failing_offset: Option<Int64>,
    holders: Vec<LockHolder>,
}

/// A member that has acquired records of a partition.
#[derive(Debug, Serialize, JsonSchema)]
struct LockHolder {
    member_id: Arc<str>,
    /// The client id and the host, if the member is still in the group.
    name: String,
    records: u64,
    first_offset: Int64,
    lock_expires_in_ms: u64,
}

/// A member of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupMember {
    member_id: String,
    client_id: String,
    client_host: String,
    /// The assigned partitions, by topic.
    assignment: OrdMap<Arc<str>, Vec<i32>>,
    /// Null unless the group is a streams group.
    tasks: Option<StreamsTasks>,
}

/// The tasks of a member of a streams group, with names such as `0_2`.
#[derive(Debug, Serialize, JsonSchema)]
struct StreamsTasks {
    active: Vec<String>,
    standby: Vec<String>,
    warmup: Vec<String>,
}

/// The partitions that are behind for the same reason.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct LagFinding {
    verdict: Option<&'static str>,
    /// Names such as `orders-2`, starting with the largest lag.
    partitions: Vec<String>,
    /// What the verdict means, if it is not by itself a problem.
    note: Option<&'static str>,
    /// The offsets consumed per second in these partitions, if their owners commit.
    consumed_per_second: Option<f64>,
    /// The offsets produced per second during the same period.
    produced_per_second: Option<f64>,
    /// Whether retention waits for the group.
    is_held: bool,
}

impl From<&GroupLag> for GroupRow {
    fn from(lag: &GroupLag) -> Self {
        let topics = lag.partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic);
        let worst = rules::of_group(lag).into_iter().next();
        Self {
            id: lag.group.id.to_string(),
            state: lag.state().to_owned(),
            group_type: lag.group.group_type.name(),
            coordinator: lag.coordinator.map(NodeId::get),
            assignor: lag.group.assignor.clone(),
            member_count: lag.group.members.len(),
            topics: topics.map(|it| Arc::clone(&it[0].partition.topic)).collect(),
            lag_records: lag.records(),
            lag_records_at_least: lag.known_records().unwrap_or(0),
            lag_ms: lag.age_ms(),
            ottla_purpose: OwnGroup::of(&lag.group.id).map(OwnGroup::purpose),
            problem: worst.filter(|problem| problem.severity > Severity::Notice).map(|problem| problem.title),
            verdict: lag.conclusive_verdict().map(Verdict::name),
        }
    }
}

impl GroupPartition {
    pub(super) fn new(group: &GroupLag, lag: &PartitionLag) -> Self {
        Self {
            verdict: lag.conclusive_verdict().map(Verdict::name),
            topic: Arc::clone(&lag.partition.topic),
            partition: lag.partition.partition.get(),
            committed_offset: lag.committed.map(|offset| Int64(offset.get())),
            high_watermark: lag.bounds.map(|bounds| Int64(bounds.high_watermark.get())),
            lag_records: lag.records,
            lag_ms: lag.age_ms,
            owner: lag.owner.as_ref().map(|it| it.client_id.clone()),
            delivery: lag.delivery().map(|it| ShareDelivery::new(group, it)),
        }
    }
}

impl ShareDelivery {
    fn new(group: &GroupLag, delivery: &Delivery) -> Self {
        let holders = delivery.holders.iter().map(|holder| LockHolder {
            member_id: Arc::clone(&holder.member_id),
            name: holder_name(group, holder),
            records: holder.records,
            first_offset: Int64(holder.first_offset),
            lock_expires_in_ms: holder.lock_expires_in_ms,
        });

        Self {
            in_flight_records: delivery.in_flight_records,
            delayed_records: delivery.delayed_records,
            redeliveries: delivery.redeliveries,
            failing_offset: delivery.failing_record().map(|it| Int64(it.offset)),
            holders: holders.collect(),
        }
    }
}

impl From<&MemberDescription> for GroupMember {
    fn from(member: &MemberDescription) -> Self {
        let [member_id, client_id, client_host] = [&member.id, &member.client_id, &member.host].map(String::clone);
        let tasks =
            member.tasks.clone().map(|Tasks { active, standby, warmup }| StreamsTasks { active, standby, warmup });
        let assignment = by_topic(member.assignment.iter().flatten().cloned());
        Self { member_id, client_id, client_host, assignment, tasks }
    }
}

impl From<Finding> for LagFinding {
    fn from(Finding { verdict, partitions, note, rates, is_held, .. }: Finding) -> Self {
        let (consumed_per_second, produced_per_second) =
            rates.map(|it| (it.consumed_per_second, it.produced_per_second)).unzip();
        Self {
            verdict: verdict.map(Verdict::name),
            partitions,
            note,
            consumed_per_second,
            produced_per_second,
            is_held,
        }
    }
}
