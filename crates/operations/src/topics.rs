//! Summaries and details of topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join3;
use ottla_client::admin::{ConfigResource, ConfigSource, LogDir, Metadata, Results, TopicDescription};
use ottla_client::{Admin, NodeId, Result, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;

use crate::offsets::online_bounds;
use crate::{DETAIL_TIMEOUT, Listing, ids};

/// A summary of a topic, computed from its metadata alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TopicSummary {
    /// The topic name.
    pub name: Arc<str>,
    /// The topic id, if the cluster has topic ids.
    pub id: Option<String>,
    /// Whether this is an internal topic, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The number of partitions.
    pub partition_count: usize,
    /// The smallest number of replicas of a partition. A partition that is being reassigned has more.
    pub replication_factor: usize,
    /// The number of partitions without a leader.
    pub offline_partitions: usize,
    /// The number of partitions with a leader and a replica that is not in sync.
    pub under_replicated_partitions: usize,
}

/// A topic with its partitions and its own configs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TopicDetails {
    /// The name and the counts.
    #[serde(flatten)]
    pub summary: TopicSummary,
    /// The total of the partitions' `records`.
    pub records: Option<u64>,
    /// The total of the partitions' `size_bytes`.
    pub size_bytes: Option<u64>,
    /// The configs that are set for the topic itself, if they could be read.
    pub configs: Option<BTreeMap<String, Option<String>>>,
    /// The partitions, sorted by index.
    pub partitions: Vec<PartitionDetails>,
    /// Why details are unknown.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// The replicas and the log of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PartitionDetails {
    /// The partition index.
    pub partition: i32,
    /// The leader; `None` if the partition is offline.
    pub leader: Option<i32>,
    /// The leader epoch.
    pub leader_epoch: Option<i32>,
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The first offset that is not deleted.
    pub log_start_offset: Option<i64>,
    /// The end offset for `read_committed` consumers.
    pub last_stable_offset: Option<i64>,
    /// The end offset for all other consumers.
    pub high_watermark: Option<i64>,
    /// The number of offsets in the log. Compaction and transaction markers make the number of records smaller.
    pub records: Option<u64>,
    /// The size of the largest replica.
    pub size_bytes: Option<u64>,
}

impl From<&TopicDescription> for TopicSummary {
    fn from(topic: &TopicDescription) -> Self {
        let online = topic.partitions.iter().filter(|it| it.leader.is_some());
        Self {
            name: Arc::clone(&topic.name),
            id: topic.id.map(|id| id.to_string()),
            is_internal: topic.is_internal,
            partition_count: topic.partitions.len(),
            replication_factor: topic.partitions.iter().map(|it| it.replicas.len()).min().unwrap_or(0),
            offline_partitions: topic.partitions.len() - online.clone().count(),
            under_replicated_partitions: online.filter(|it| it.isr.len() < it.replicas.len()).count(),
        }
    }
}

/// Adds the offsets, sizes and configs to a topic's metadata. A value that cannot be read is `None`. Failed requests
/// are reported as warnings.
pub async fn describe(admin: &Admin, topic: TopicDescription) -> TopicDetails {
    let (admin, partitions) = (admin.limited_to(DETAIL_TIMEOUT), Vec::from_iter(topic.topic_partitions()));
    let (summary, resource) = (TopicSummary::from(&topic), ConfigResource::Topic(topic.name.to_string()));
    let metadata = Metadata { topics: vec![topic], ..Metadata::default() };
    let (bounds, log_dirs, mut configs) = join3(
        online_bounds(&admin, &metadata, partitions.clone()),
        admin.describe_log_dirs(Some(&partitions)),
        admin.describe_configs([resource.clone()]),
    )
    .await;
    let (sizes, configs) = (partition_sizes(&log_dirs), configs.remove(&resource).transpose());
    let errors = [
        ("offsets", bounds.values().find_map(|it| it.as_ref().err())),
        ("sizes", log_dirs.as_ref().map_or_else(Some, |dirs| dirs.values().find_map(|it| it.as_ref().err()))),
        ("configs", configs.as_ref().err()),
    ];
    let warnings = errors.into_iter().filter_map(|(what, error)| Some(format!("cannot read all {what}: {}", error?)));
    let warnings = warnings.collect();
    let partitions = metadata.partitions().map(|(partition, it)| {
        let bounds = bounds.get(&partition).and_then(|bounds| bounds.as_ref().ok());
        PartitionDetails {
            partition: it.id.get(),
            leader: it.leader.map(NodeId::get),
            leader_epoch: it.leader_epoch.map(|epoch| epoch.get()),
            replicas: ids(&it.replicas),
            isr: ids(&it.isr),
            log_start_offset: bounds.map(|it| it.log_start_offset.get()),
            last_stable_offset: bounds.map(|it| it.last_stable_offset.get()),
            high_watermark: bounds.map(|it| it.high_watermark.get()),
            records: bounds.map(|it| it.high_watermark.distance_from(it.log_start_offset)),
            size_bytes: sizes.get(&partition).copied(),
        }
    });
    let partitions: Vec<_> = partitions.collect();
    let configs = configs.ok().flatten().map(|entries| {
        entries.into_iter().filter(|it| it.source == ConfigSource::Topic).map(|it| (it.name, it.value)).collect()
    });
    let records = crate::total(partitions.iter().map(|it| it.records));
    let size_bytes = crate::total(partitions.iter().map(|it| it.size_bytes));
    TopicDetails { summary, records, size_bytes, configs, partitions, warnings }
}

/// Returns the size in bytes of each partition's largest replica, among the brokers that respond.
pub async fn sizes(admin: &Admin) -> Listing<(TopicPartition, u64)> {
    let log_dirs = admin.limited_to(DETAIL_TIMEOUT).describe_log_dirs(None).await;
    let warning = |(broker, dirs): (&NodeId, &Result<_>)| {
        Some(format!("cannot read the sizes on broker {broker}: {}", dirs.as_ref().err()?))
    };
    let warnings = match &log_dirs {
        Ok(brokers) => brokers.iter().filter_map(warning).collect(),
        Err(error) => vec![format!("cannot read the sizes: {error}")],
    };
    Listing { items: partition_sizes(&log_dirs).into_iter().collect(), warnings }
}

/// Returns the size of each partition's largest replica, among the brokers that responded.
pub(crate) fn partition_sizes(log_dirs: &Result<Results<NodeId, Vec<LogDir>>>) -> BTreeMap<TopicPartition, u64> {
    let mut sizes = BTreeMap::new();
    let dirs = log_dirs.iter().flat_map(BTreeMap::values).flatten().flatten();
    for (partition, size_bytes) in dirs.flat_map(|dir| &dir.replica_bytes) {
        let largest = sizes.entry(partition.clone()).or_insert(0);
        *largest = *size_bytes.max(largest);
    }
    sizes
}
