//! Collects the inputs of the lag tracker with admin calls.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::join;
use ottla_client::admin::{GroupDescription, Metadata, Results};
use ottla_client::{Admin, ErrorCode, NodeId, Offset, Result, TopicPartition};
use ottla_lag::{self as lag, Fetching, LogBounds, PartitionStatus, Tracker, Verdict};
use ottla_protocol::ids::TopicId;
use ottla_protocol::log::LogId;

use super::report::{GroupLag, Member, PartitionLag};
use super::scans::Scans;
use crate::offsets::online_bounds;
use crate::{DETAIL_TIMEOUT, age_ms, transactions};

/// Measures the lag of groups repeatedly. Trends and some verdicts depend on the earlier measurements.
#[derive(Debug)]
pub struct LagMonitor {
    admin: Admin,
    started: Instant,
    tracker: Tracker,
    scans: Scans,
}

/// The partitions of one measurement, in the form that the tracker reads.
struct Logs<'a> {
    requested: &'a BTreeSet<String>,
    statuses: BTreeMap<LogId, PartitionStatus>,
    scans: &'a Scans,
}

impl LagMonitor {
    /// Creates a monitor that has no measurements yet.
    #[must_use]
    pub fn new(admin: Admin) -> Self {
        Self { admin, started: Instant::now(), tracker: Tracker::default(), scans: Scans::default() }
    }

    /// Measures these groups, and forgets the history of all others. A group fails with GROUP_ID_NOT_FOUND if it does
    /// not exist. A partition whose leader does not respond has the verdict `unknown`.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn measure(&mut self, groups: &BTreeSet<String>) -> Result<Results<String, GroupLag>> {
        let (mut descriptions, mut offsets) =
            join(self.admin.describe_groups(groups.clone()), self.admin.list_group_offsets(groups.clone())).await;
        let metadata = self.admin.metadata().await?;
        let mut inputs = Vec::new();
        for (id, description) in &mut descriptions {
            match (&*description, offsets.remove(id)) {
                (Ok(group), Some(Ok(committed))) => inputs.push(tracker_input(id, group, committed, &metadata)),
                (Ok(_), Some(Err(error))) => *description = Err(error),
                _ => {}
            }
        }
        // Read the log offsets after the committed offsets. In the other order, a committed offset could appear to be
        // beyond the end of its log.
        let statuses = self.read_logs(&inputs, &metadata).await;
        let now_ms = self.started.elapsed().as_millis().try_into().unwrap_or(i64::MAX);
        let tracked = self.tracker.update(inputs, &Logs { requested: groups, statuses, scans: &self.scans }, now_ms);
        let tracked: BTreeMap<_, _> = tracked.iter().map(|it| (&*it.group.id, it)).collect();
        let mut results = Results::new();
        for (id, description) in descriptions {
            let lag = description.and_then(|description| {
                let tracked = tracked.get(&*id).ok_or(ErrorCode::GroupIdNotFound)?;
                Ok(self.report(description, tracked, &metadata))
            });
            results.insert(id, lag);
        }
        identify_transactions(&self.admin, results.values_mut().flatten().collect()).await;
        Ok(results)
    }

    async fn read_logs(
        &mut self,
        groups: &[lag::GroupDescription],
        metadata: &Metadata,
    ) -> BTreeMap<LogId, PartitionStatus> {
        let partitions = groups.iter().flat_map(|group| group.partitions().into_keys());
        let logs: BTreeMap<_, _> = partitions.map(|it| (client_partition(it), it.log)).collect();
        let bounds = online_bounds(&self.admin, metadata, Vec::from_iter(logs.keys().cloned())).await;
        let mut positions = BTreeMap::new();
        for (partition, committed) in groups.iter().flat_map(|group| &group.committed) {
            let name = client_partition(partition);
            if let Some(Ok(bounds)) = bounds.get(&name) {
                positions.insert((partition.log, bounds.log_start_offset.max(*committed)), (name, *bounds));
            }
        }
        self.scans.update(&self.admin, &positions).await;
        logs.iter().map(|(partition, log)| (*log, status(bounds.get(partition)))).collect()
    }

    fn report(&self, group: GroupDescription, tracked: &lag::GroupLag, metadata: &Metadata) -> GroupLag {
        let partitions = tracked.partitions.iter().map(|lag| partition_report(lag, &self.scans, metadata));
        let report = GroupLag {
            group: tracked.group.id.to_string(),
            state: group.state,
            group_type: tracked.group.group_type(),
            coordinator: group.coordinator.get(),
            assignor: group.assignor,
            members: group.members.into_iter().map(Member::from).collect(),
            partitions: partitions.collect(),
            ..GroupLag::default()
        };
        report.summarized()
    }
}

/// Sets [`PartitionLag::blocked_by`] for the partitions with the verdict `open_transaction`, where possible.
pub async fn identify_transactions(admin: &Admin, groups: Vec<&mut GroupLag>) {
    let mut blocked = Vec::new();
    for group in groups {
        blocked.extend(group.partitions.iter_mut().filter(|it| it.verdict == Some(Verdict::OpenTransaction)));
    }
    let partitions = blocked.iter().map(|it| TopicPartition::new(Arc::clone(&it.topic), it.partition)).collect();
    // Ignore a failed lookup. The verdict is valid even if the transaction is not identified.
    let Ok(open) = transactions::find_open(&admin.limited_to(DETAIL_TIMEOUT), partitions).await else {
        return;
    };
    for lag in blocked {
        let first = open.items.iter().find(|it| it.topic == lag.topic && it.partition == lag.partition);
        // If `first` starts after the measured last stable offset, it is not the transaction that blocked the
        // partition. The blocking transaction has ended in the meantime.
        lag.blocked_by = first.filter(|it| Some(it.first_offset) <= lag.last_stable_offset).cloned();
    }
}

impl lag::Cluster for Logs<'_> {
    fn is_deleted(&self, group_id: &str) -> bool {
        !self.requested.contains(group_id)
    }

    fn status(&self, log: LogId) -> PartitionStatus {
        self.statuses.get(&log).copied().unwrap_or(PartitionStatus::Unknown)
    }

    fn next_record_offset(&self, log: LogId, offset: Offset) -> Offset {
        self.scans.get((log, offset)).map_or(offset, |scan| scan.offset)
    }

    fn fetching(&self, _: LogId, _: &lag::Member) -> Fetching {
        Fetching::Unknown
    }
}

fn status(bounds: Option<&Result<LogBounds>>) -> PartitionStatus {
    match bounds {
        Some(Ok(bounds)) => PartitionStatus::Online(*bounds),
        Some(Err(error)) if error.code() != Some(ErrorCode::KafkaStorageError) => PartitionStatus::Unknown,
        Some(Err(_)) | None => PartitionStatus::Offline,
    }
}

fn partition_report(lag: &lag::PartitionLag, scans: &Scans, metadata: &Metadata) -> PartitionLag {
    let position = lag.committed.zip(lag.bounds).map(|(committed, bounds)| committed.max(bounds.log_start_offset));
    let timestamp = position.and_then(|offset| scans.get((lag.partition.log, offset))?.timestamp);
    PartitionLag {
        leader: metadata.partition(&client_partition(&lag.partition)).and_then(|it| it.leader).map(NodeId::get),
        lag_ms: lag.records.and_then(|records| if records == 0 { Some(0) } else { timestamp.map(age_ms) }),
        ..lag.into()
    }
}

/// Converts a group to the tracker's input, omitting partitions that no longer exist.
fn tracker_input(
    id: &str,
    group: &GroupDescription,
    committed: BTreeMap<TopicPartition, Offset>,
    metadata: &Metadata,
) -> lag::GroupDescription {
    let members = group.members.iter().map(|it| lag::Member {
        id: it.id.clone(),
        client_id: it.client_id.clone(),
        client_host: it.host.clone(),
        is_static: it.instance_id.is_some(),
        subscribed: Vec::new(),
        assigned: it.assignment.iter().flatten().filter_map(|it| tracker_partition(it, metadata)).collect(),
    });
    let committed = committed.into_iter().filter_map(|(it, offset)| Some((tracker_partition(&it, metadata)?, offset)));
    lag::GroupDescription {
        id: id.into(),
        epoch: group.epoch,
        state: group.state.clone(),
        assignor: group.assignor.clone(),
        members: members.map(Arc::new).collect(),
        committed: committed.collect(),
    }
}

fn tracker_partition(partition: &TopicPartition, metadata: &Metadata) -> Option<lag::TopicPartition> {
    let topic = metadata.topic(&partition.topic)?;
    // If the cluster predates topic ids (KIP-516), derive an id from the topic name.
    let from_name = || TopicId::from_u128(BuildHasherDefault::<DefaultHasher>::new().hash_one(&topic.name).into());
    let log =
        LogId { topic_id: topic.id.unwrap_or_else(from_name), partition: topic.partition(partition.partition)?.id };
    Some(lag::TopicPartition { topic: Arc::clone(&topic.name), log })
}

fn client_partition(partition: &lag::TopicPartition) -> TopicPartition {
    TopicPartition { topic: Arc::clone(&partition.topic), partition: partition.log.partition }
}
