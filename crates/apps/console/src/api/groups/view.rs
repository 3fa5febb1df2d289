//! The JSON forms of a lag measurement.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client::NodeId;
use ottla_client::admin::MemberDescription;
use ottla_operations::by_topic;
use ottla_operations::lag::{Finding, GroupLag, PartitionLag, Verdict, problem};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::Int64;

/// The summary of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupRow {
    id: String,
    /// Kafka's name for the state, such as `Stable`, or `Unknown` if the coordinator did not respond.
    state: String,
    /// `classic` or `consumer`.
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
    /// What needs action most. Null for a group that is keeping up, or has no members.
    problem: Option<LagFinding>,
}

/// The position of a group in one partition.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupPartition {
    topic: Arc<str>,
    partition: i32,
    committed_offset: Option<Int64>,
    high_watermark: Option<Int64>,
    lag_records: Option<u64>,
    lag_ms: Option<u64>,
    /// Null until the partition has been observed for long enough.
    verdict: Option<&'static str>,
    /// The `client.id` of the member that the partition is assigned to.
    owner: Option<String>,
}

/// A member of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct GroupMember {
    member_id: String,
    client_id: String,
    client_host: String,
    /// The assigned partitions, by topic.
    assignment: BTreeMap<Arc<str>, Vec<i32>>,
}

/// The partitions that are behind for the same reason.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct LagFinding {
    verdict: Option<&'static str>,
    /// Names such as `orders-2`, starting with the largest lag.
    partitions: Vec<String>,
    /// What was observed in the first partition.
    cause: String,
    /// The offsets consumed per second in these partitions, if their owners commit.
    consumed_per_second: Option<f64>,
    /// The offsets produced per second during the same period.
    produced_per_second: Option<f64>,
    /// What to do about it. Commands are in backquotes.
    advice: Option<String>,
    /// The simulator scenario that explains the problem; null if this is not a problem.
    scenario: Option<&'static str>,
}

impl From<&GroupLag> for GroupRow {
    fn from(lag: &GroupLag) -> Self {
        let topics = lag.partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic);
        Self {
            id: lag.group.id.to_string(),
            state: lag.state().to_owned(),
            group_type: lag.group.group_type(),
            coordinator: lag.coordinator.map(NodeId::get),
            assignor: lag.group.assignor.clone(),
            member_count: lag.group.members.len(),
            topics: topics.map(|it| Arc::clone(&it[0].partition.topic)).collect(),
            lag_records: lag.records(),
            lag_records_at_least: lag.known_records().unwrap_or(0),
            lag_ms: lag.age_ms(),
            problem: problem(lag).map(LagFinding::from),
            verdict: lag.conclusive_verdict().map(Verdict::name),
        }
    }
}

impl From<PartitionLag> for GroupPartition {
    fn from(lag: PartitionLag) -> Self {
        Self {
            verdict: lag.conclusive_verdict().map(Verdict::name),
            topic: lag.partition.topic,
            partition: lag.partition.partition.get(),
            committed_offset: lag.committed.map(|offset| Int64(offset.get())),
            high_watermark: lag.bounds.map(|bounds| Int64(bounds.high_watermark.get())),
            lag_records: lag.records,
            lag_ms: lag.age_ms,
            owner: lag.owner.map(|it| it.client_id.clone()),
        }
    }
}

impl From<&MemberDescription> for GroupMember {
    fn from(member: &MemberDescription) -> Self {
        let [member_id, client_id, client_host] = [&member.id, &member.client_id, &member.host].map(String::clone);
        Self { member_id, client_id, client_host, assignment: by_topic(member.assignment.iter().flatten().cloned()) }
    }
}

impl From<Finding> for LagFinding {
    fn from(Finding { verdict, partitions, cause, advice, rates, .. }: Finding) -> Self {
        let (consumed_per_second, produced_per_second) =
            rates.map(|it| (it.consumed_per_second, it.produced_per_second)).unzip();
        Self {
            verdict: verdict.map(Verdict::name),
            partitions,
            cause,
            consumed_per_second,
            produced_per_second,
            advice,
            scenario: verdict.and_then(scenario),
        }
    }
}

const fn scenario(verdict: Verdict) -> Option<&'static str> {
    Some(match verdict {
        Verdict::CaughtUp | Verdict::CatchingUp => return None,
        Verdict::Unknown | Verdict::PartitionOffline => "broker-crash",
        Verdict::OffsetBeyondEnd => "unclean-election",
        Verdict::NoMembers | Verdict::NoOwner => "consumer-crash",
        Verdict::Rebalancing => "rebalance-storm",
        Verdict::RecordsDeleted => "retention",
        Verdict::OpenTransaction => "hanging-tx",
        Verdict::StuckAtOffset => "poison-pill",
        Verdict::NotFetching | Verdict::NotCommitting | Verdict::Stalled | Verdict::SlowerThanProducers => {
            "slow-consumer"
        }
    })
}
