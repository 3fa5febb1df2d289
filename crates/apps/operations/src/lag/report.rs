//! The result of a lag measurement. The field names are those of a node's `/api/v1/groups`.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client::Offset;
use ottla_client::admin::MemberDescription;
use ottla_lag::{Trend, Verdict};
use serde::{Serialize, Serializer};

use crate::transactions::OpenTransaction;

/// A group, its members and its lag.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct GroupLag {
    /// The group id.
    pub group: String,
    /// The state, such as `Stable`.
    pub state: String,
    /// `classic` or `consumer`.
    pub group_type: &'static str,
    /// The broker that coordinates the group.
    pub coordinator: i32,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The total lag; `None` if there are no partitions, or if any partition's lag is unknown.
    pub lag_records: Option<u64>,
    /// The total lag of the partitions whose lag is known.
    pub lag_records_at_least: u64,
    /// The largest time lag; `None` if there are no partitions, or if any partition's time lag is unknown.
    pub lag_ms: Option<u64>,
    /// The verdict of [`Self::slowest`].
    #[serde(serialize_with = "verdict_name")]
    pub verdict: Option<Verdict>,
    /// The members, sorted by id.
    pub members: Vec<Member>,
    /// Every existing partition that is assigned or has a committed offset, in sorted order.
    pub partitions: Vec<PartitionLag>,
}

/// A member of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Member {
    /// The member id, client id and host.
    #[serde(flatten)]
    pub identity: Owner,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// The assigned partitions, by topic.
    pub assignment: BTreeMap<Arc<str>, Vec<i32>>,
}

/// The member that a partition is assigned to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Owner {
    /// The member id.
    pub member_id: String,
    /// Its `client.id`.
    pub client_id: String,
    /// Its IP address.
    pub client_host: String,
}

/// The lag of a group on one partition.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct PartitionLag {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The partition's leader.
    pub leader: Option<i32>,
    /// The committed offset.
    pub committed_offset: Option<i64>,
    /// The first offset that is not deleted.
    pub log_start_offset: Option<i64>,
    /// The end offset for `read_committed` consumers.
    pub last_stable_offset: Option<i64>,
    /// The end offset for all other consumers.
    pub high_watermark: Option<i64>,
    /// The number of offsets left to consume; 0 if they hold only transaction markers and aborted records.
    pub lag_records: Option<u64>,
    /// The age of the next batch to consume; 0 if there is none.
    pub lag_ms: Option<u64>,
    /// Whether the lag is shrinking or growing; `None` until it has been observed for long enough.
    #[serde(serialize_with = "trend_name")]
    pub trend: Option<Trend>,
    /// The reason for the lag; `None` until it has been observed for long enough.
    #[serde(serialize_with = "verdict_name")]
    pub verdict: Option<Verdict>,
    /// The rates between the recent commits.
    pub rates: Option<Rates>,
    /// The member that the partition is assigned to.
    pub owner: Option<Owner>,
    /// The cause of the verdict `open_transaction`, if it could be identified.
    pub blocked_by: Option<OpenTransaction>,
}

/// How fast offsets are consumed and produced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct Rates {
    /// The advance of the committed offset per second.
    pub consumed_per_second: f64,
    /// The advance of the high watermark per second.
    pub produced_per_second: f64,
}

impl GroupLag {
    /// Returns the partition with the largest lag, where unknown lag counts as the largest.
    #[must_use]
    pub fn slowest(&self) -> Option<&PartitionLag> {
        self.partitions.iter().rev().max_by_key(|it| it.severity())
    }

    /// Returns whether every partition has a verdict, so that more measurements are not needed.
    #[must_use]
    pub fn is_conclusive(&self) -> bool {
        self.partitions.iter().all(|it| it.verdict.is_some())
    }

    /// Splits the result by topic. Each item has only that topic's partitions, and no members.
    pub fn by_topic(&self) -> impl Iterator<Item = Self> {
        let group = Self { members: Vec::new(), partitions: Vec::new(), ..self.clone() };
        let topics = self.partitions.chunk_by(|a, b| a.topic == b.topic);
        topics.map(move |partitions| Self { partitions: partitions.to_vec(), ..group.clone() }.summarized())
    }

    /// Computes the fields that summarize the partitions.
    #[must_use]
    pub fn summarized(self) -> Self {
        let lags = || self.partitions.iter().map(|it| it.lag_records);
        Self {
            lag_records: crate::total(lags()).filter(|_| !self.partitions.is_empty()),
            lag_records_at_least: lags().flatten().fold(0, u64::saturating_add),
            lag_ms: self.partitions.iter().map(|it| it.lag_ms).reduce(|a, b| Some(a?.max(b?))).flatten(),
            verdict: self.slowest().and_then(|it| it.verdict),
            ..self
        }
    }
}

impl PartitionLag {
    /// Returns the partition's name, such as `orders-2`.
    #[must_use]
    pub fn name(&self) -> String {
        format!("{}-{}", self.topic, self.partition)
    }

    pub(super) fn severity(&self) -> (bool, u64) {
        (self.verdict != Some(Verdict::CaughtUp), self.lag_records.unwrap_or(u64::MAX))
    }
}

impl From<MemberDescription> for Member {
    fn from(member: MemberDescription) -> Self {
        let identity = Owner { member_id: member.id, client_id: member.client_id, client_host: member.host };
        let assignment = crate::by_topic(member.assignment.unwrap_or_default());
        Self { identity, instance_id: member.instance_id, assignment }
    }
}

impl From<&ottla_lag::Member> for Owner {
    fn from(member: &ottla_lag::Member) -> Self {
        Self {
            member_id: member.id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
        }
    }
}

impl From<ottla_lag::Advance> for Rates {
    fn from(advance: ottla_lag::Advance) -> Self {
        let per_second = |offsets: u64| offsets as f64 * 1000.0 / advance.period_ms as f64;
        Self { consumed_per_second: per_second(advance.consumed), produced_per_second: per_second(advance.produced) }
    }
}

/// The conversion leaves `leader` and `blocked_by` unset.
impl From<&ottla_lag::PartitionLag> for PartitionLag {
    fn from(lag: &ottla_lag::PartitionLag) -> Self {
        Self {
            topic: Arc::clone(&lag.partition.topic),
            partition: lag.partition.log.partition.get(),
            committed_offset: lag.committed.map(Offset::get),
            log_start_offset: lag.bounds.map(|it| it.log_start_offset.get()),
            last_stable_offset: lag.bounds.map(|it| it.last_stable_offset.get()),
            high_watermark: lag.bounds.map(|it| it.high_watermark.get()),
            lag_records: lag.records,
            lag_ms: lag.age_ms.map(i64::unsigned_abs),
            trend: lag.trend.filter(|trend| *trend == Trend::Stuck || lag.advance.is_some()),
            verdict: (!lag.is_provisional).then_some(lag.verdict),
            rates: lag.advance.map(Rates::from),
            owner: lag.owner.as_deref().map(Owner::from),
            ..Self::default()
        }
    }
}

pub(super) fn verdict_name<S: Serializer>(verdict: &Option<Verdict>, serializer: S) -> Result<S::Ok, S::Error> {
    verdict.map(Verdict::name).serialize(serializer)
}

fn trend_name<S: Serializer>(trend: &Option<Trend>, serializer: S) -> Result<S::Ok, S::Error> {
    trend.map(Trend::name).serialize(serializer)
}
