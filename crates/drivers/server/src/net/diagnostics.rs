//! Adds a requested [`Diagnostic`] to the core's DescribeCluster response (ADR 0018).

use bytes::Bytes;
use ottla_access::Principal;
use ottla_access::acl::{Action, CLUSTER_NAME, Operation, ResourceType};
use ottla_client::admin::Diagnostic;
use ottla_engine::effect::Response;
use ottla_engine::group::Rebalance;
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_engine::node::TieredPartition;
use ottla_engine::share::SharePartitionStatus;
use ottla_lag::{DeliveredRecord, Delivery, Holder, SharePartitionReport};
use ottla_protocol::ErrorCode;
use ottla_protocol::extension::problem::NodeProblem;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use ottla_protocol::remote::RestorableTopic;
use serde_json::{Value, json};

use super::{Net, activity_reports};
use crate::driver::{NodeState, Responder};

/// Returns whether [`attach`] takes too long for a network thread.
pub(super) fn may_block(request: &Request) -> bool {
    let RequestBody::DescribeCluster(body) = &request.body else { return false };
    matches!(
        Diagnostic::requested_by(body),
        Some(Diagnostic::Clients(_) | Diagnostic::Events(_) | Diagnostic::StoreEvents(_))
    )
}

/// Wraps `responder` to add the requested diagnostic. Returns it unchanged if the request has none.
pub(super) fn attach(net: &Net, request: &Request, responder: Box<dyn Responder>) -> Box<dyn Responder> {
    let RequestBody::DescribeCluster(body) = &request.body else { return responder };
    let Some(report) = Diagnostic::requested_by(body) else { return responder };
    let (code, json) = match read(net, &request.origin, report) {
        Ok(json) => (0, json),
        Err(error) => (error.code(), String::new()),
    };
    let data = [&code.to_be_bytes(), json.as_bytes()].concat().into();
    Box::new(WithReport { responder, tag: report.tag(), data })
}

fn read(net: &Net, origin: &Origin, report: Diagnostic<'_>) -> Result<String, ErrorCode> {
    // The ACLs are incomplete until the node is ready.
    if *net.driver.state().borrow() != NodeState::Ready {
        return Err(ErrorCode::BrokerNotAvailable);
    }
    let principal = &origin.principal;
    let host = origin.address;
    let require = |operation, resource_type, resource_name, error| {
        let action = Action { principal, host, operation, resource_type, resource_name };
        if net.security.authorize(ApiKey::DescribeCluster.name(), &action) { Ok(()) } else { Err(error) }
    };
    let require_on_cluster =
        |operation| require(operation, ResourceType::Cluster, CLUSTER_NAME, ErrorCode::ClusterAuthorizationFailed);
    let allows = net.security.current_acls();
    let may = |operation, resource_type, resource_name: &str| {
        allows(&Action { principal, host, operation, resource_type, resource_name })
    };
    let may_describe = |resource_type, resource_name: &str| may(Operation::Describe, resource_type, resource_name);
    let entries: Value = match report {
        Diagnostic::Clients(query) => return activity_reports::clients(net, query, principal.as_str(), &may),
        Diagnostic::Events(query) => {
            require_on_cluster(Operation::Describe)?;
            return activity_reports::events(net, query, &may);
        }
        Diagnostic::StoreEvents(lines) => {
            require_on_cluster(Operation::ClusterAction)?;
            return activity_reports::store_events(net, lines);
        }
        Diagnostic::Caller => {
            let authorizer = net.security.authorizer();
            // The super users complement the ACLs, so they need the same permission.
            let visible = if may_describe(ResourceType::Cluster, CLUSTER_NAME) { authorizer } else { None };
            let super_users = visible.map(|authorizer| authorizer.super_users.iter().map(Principal::as_str));
            json!([{
                "principal": principal.as_str(),
                "host": host.to_string(),
                "has_authorizer": authorizer.is_some(),
                "allows_if_no_acl_found": visible.is_some_and(|authorizer| authorizer.allows_if_no_acl_found),
                "super_users": super_users.map(Vec::from_iter),
            }])
        }
        Diagnostic::Denials => {
            // A denial quotes an ACL, so reading denials needs the same permission as listing ACLs.
            require_on_cluster(Operation::Describe)?;
            let denials = net.security.audit().recent_denials.lock().to_vec();
            denials.iter().map(|denial| denial.to_json()).collect()
        }
        Diagnostic::Rebalances(group) => {
            require(Operation::Describe, ResourceType::Group, group, ErrorCode::GroupAuthorizationFailed)?;
            let group = net.driver.group(group).ok_or(ErrorCode::NotCoordinator)?;
            group.rebalances.iter().map(rebalance_to_json).collect()
        }
        Diagnostic::Traffic => {
            require_on_cluster(Operation::Describe)?;
            net.traffic_history.to_json()
        }
        Diagnostic::SharePartitions(only) => {
            let mut partitions = net.driver.share_partitions();
            partitions.retain(|it| {
                only.is_none_or(|id| *id == *it.group)
                    && may_describe(ResourceType::Group, &it.group)
                    && may_describe(ResourceType::Topic, &it.partition.topic)
            });
            partitions.into_iter().map(|it| json!(share_partition_report(it))).collect()
        }
        Diagnostic::TieredSizes => {
            let partitions = net.driver.remote_status().partitions;
            let visible = partitions.iter().filter(|it| may_describe(ResourceType::Topic, &it.name.topic));
            let to_json = |it: &TieredPartition| {
                json!({
                    "topic": &*it.name.topic,
                    "partition": it.name.partition.get(),
                    "remote_bytes": it.size_bytes,
                    "total_bytes": it.size_bytes + it.local_only_bytes,
                })
            };
            visible.map(to_json).collect()
        }
        Diagnostic::Backup => {
            require_on_cluster(Operation::Describe)?;
            Value::from_iter(backup_to_json(net, &|topic| may_describe(ResourceType::Topic, topic)))
        }
        Diagnostic::Problems => {
            let mut problems = net.problems();
            if !may_describe(ResourceType::Cluster, CLUSTER_NAME) {
                problems.retain(|problem| {
                    problem.topic().is_some_and(|topic| may_describe(ResourceType::Topic, topic))
                        && problem.group().is_none_or(|group| may_describe(ResourceType::Group, group))
                });
                problems.iter_mut().for_each(NodeProblem::redact);
            }
            json!(problems)
        }
    };
    Ok(entries.to_string())
}

fn backup_to_json(net: &Net, may_describe_topic: &dyn Fn(&str) -> bool) -> Option<Value> {
    let status = net.driver.remote_status().backup?;
    let is_failing = net.driver.problems(usize::MAX).iter().any(|it| matches!(it, NodeProblem::BackupOverdue(_)));
    let deleted_topics = status.deleted_topics.iter().filter(|topic| may_describe_topic(&topic.name));
    Some(json!({
        "restore_point": status.restore_point,
        "interval_ms": status.interval_ms,
        "retention_ms": status.retention_ms,
        "lag_ms": status.lag_ms.max(0),
        "oldest_at_ms": status.oldest_at.map(Timestamp::get),
        "latest_at_ms": status.latest_at.map(Timestamp::get),
        "complete_at_ms": status.complete_at.map(Timestamp::get),
        "size_bytes": status.size_bytes,
        "completed_request": status.completed_request,
        "completed_purge": status.completed_purge,
        "is_failing": is_failing,
        "obstacles": status.obstacle.as_deref().as_slice(),
        "deleted_topics": Value::from_iter(deleted_topics.map(deleted_topic_to_json)),
    }))
}

fn deleted_topic_to_json(topic: &RestorableTopic) -> Value {
    json!({
        "name": &*topic.name,
        "id": topic.id.to_string(),
        "deleted_at_ms": topic.deleted_at.get(),
        "partitions": topic.partitions,
        "offsets": topic.offsets,
        "size_bytes": topic.size_bytes,
        "state": topic.completeness.name(),
        "missing": topic.completeness.missing(),
    })
}

fn share_partition_report(status: SharePartitionStatus) -> SharePartitionReport {
    let SharePartitionStatus { group, partition, delivery_count_limit, .. } = status;
    let holders = status.holders.into_iter().map(|it| Holder {
        member_id: it.member_id,
        records: it.records,
        first_offset: it.first_offset.get(),
        lock_expires_in_ms: it.lock_expires_in_ms.try_into().unwrap_or(0),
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

#[derive(Debug)]
struct WithReport {
    responder: Box<dyn Responder>,
    tag: u32,
    data: Bytes,
}

impl Responder for WithReport {
    fn connection(&self) -> Option<ConnectionId> {
        self.responder.connection()
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        if let Response::Body(body) = &mut response
            && let ResponseBody::DescribeCluster(body) = &mut **body
        {
            body.unknown_tagged_fields.push(self.tag, self.data);
        }
        self.responder.respond(response, more_follow);
    }
}

pub(crate) fn rebalance_to_json(rebalance: &Rebalance) -> Value {
    let poll_timeout = rebalance.poll_timeout.as_ref().map(|it| {
        json!({
            "member_id": it.member_id,
            "client_id": it.client_id,
            "host": it.host.to_string(),
            "max_poll_interval_ms": it.max_poll_interval_ms,
            "is_guess": it.is_guess,
        })
    });
    json!({
        "began_at_ms": rebalance.began_at.get(),
        "trigger": rebalance.trigger,
        "member_id": rebalance.member_id,
        "duration_ms": rebalance.duration_ms,
        "generation": rebalance.generation,
        "moved_partitions": rebalance.moved,
        "members": rebalance.members,
        "leave_reason": rebalance.leave_reason,
        "poll_timeout": poll_timeout,
    })
}
