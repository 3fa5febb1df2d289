//! Summaries and details of topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::{join, join4};
use ottla_client::admin::{
    ConfigEntry, ConfigResource, ConfigSource, LogDir, Metadata, OffsetSpec, PartitionDescription, Reassignment,
    Results, TopicDescription,
};
use ottla_client::{Admin, ErrorCode, IsolationLevel, NodeId, Offset, Result, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::replication::Replication;
use ottla_config::topic;
use ottla_health::{Availability, Outage, Problem, Subject, rules};
use schemars::JsonSchema;
use serde::Serialize;

use crate::configs::TIERING;
use crate::offsets::{self, online_bounds};
use crate::{DETAIL_TIMEOUT, Listing, diagnostics, ids, problems};

const STALE_METADATA: &str = "no active controller responds, so the leaders and ISRs are only the last known ones";

/// Returns whether a topic belongs to the brokers, or to a tool such as the schema registry. By convention, the names
/// of such topics start with `_`. Lists and counts show them as internal, and they are never pruned.
#[must_use]
pub fn is_reserved(topic: &TopicDescription) -> bool {
    topic.is_internal || topic.name.starts_with('_')
}

/// A summary of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TopicSummary {
    /// The topic name.
    pub name: Arc<str>,
    /// The topic id, if the cluster has topic ids.
    pub id: Option<String>,
    /// Whether the topic belongs to the brokers or to a tool, as `__consumer_offsets` and `_schemas` do.
    pub is_internal: bool,
    /// The number of partitions.
    pub partition_count: usize,
    /// The smallest number of replicas of a partition. A partition that is being reassigned has more.
    pub replication_factor: usize,
    /// The number of partitions without a working leader.
    pub offline_partitions: usize,
    /// The number of partitions with a leader whose ISR is smaller than the replication factor.
    pub under_replicated_partitions: usize,
    /// The number of partitions with a leader for which a broker reports a problem, such as damaged records.
    pub impaired_partitions: usize,
    /// The number of other partitions with a leader whose ISR includes a broker that is not responding.
    pub unresponsive_partitions: usize,
    /// Whether no controller responds. The leaders, the ISRs and `under_replicated_partitions` are then only the last
    /// known ones.
    pub is_stale: bool,
}

/// The worst condition of a partition. The states are ordered from the worst to the best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PartitionState {
    /// It has no leader, or its leader does not respond and no controller can replace it.
    Offline,
    /// A broker reports a problem with its replica.
    Impaired,
    /// A broker in its ISR is not responding, and has not been fenced yet. Writes with `acks=all` wait. If that broker
    /// is the leader, all requests wait.
    Unresponsive,
    /// The brokers in its last known ISR respond, but no controller does.
    Unknown,
    /// Its ISR is smaller than the replication factor.
    UnderReplicated,
    /// A reassignment is adding replicas.
    Reassigning,
    /// All replicas are in sync.
    InSync,
}

/// What the metadata does not tell about the health of partitions.
#[derive(Debug, Clone, Default)]
pub struct Conditions {
    reassignments: BTreeMap<TopicPartition, Reassignment>,
    problems: OrdMap<TopicPartition, Vec<Problem>>,
    outage: Outage,
    /// Why the conditions may be incomplete.
    pub warnings: Vec<String>,
}

/// A topic with its partitions and its own configs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TopicDetails {
    /// The name and the counts.
    #[serde(flatten)]
    pub summary: TopicSummary,
    /// The total of the partitions' `offsets`.
    pub offsets: Option<u64>,
    /// The total of the partitions' `size_bytes`.
    pub size_bytes: Option<u64>,
    /// The configs that are set for the topic itself, if they could be read.
    pub configs: Option<OrdMap<String, Option<String>>>,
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
    /// The leader in the metadata; `None` if there is none.
    pub leader: Option<i32>,
    /// The leader epoch.
    pub leader_epoch: Option<i32>,
    /// The worst condition.
    pub state: PartitionState,
    /// The problems that brokers report about their replicas.
    pub problems: Vec<Problem>,
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The replicas that a reassignment is adding. They are expected to be out of sync.
    pub adding_replicas: Vec<i32>,
    /// The first offset that is not deleted.
    pub log_start_offset: Option<i64>,
    /// The first offset on the leader's disk, if the topic is tiered.
    pub local_log_start_offset: Option<i64>,
    /// The exclusive end of the records in remote storage, if there are any.
    pub uploaded_end_offset: Option<i64>,
    /// The end offset for `read_committed` consumers.
    pub last_stable_offset: Option<i64>,
    /// The end offset for all other consumers.
    pub high_watermark: Option<i64>,
    /// The number of offsets in the log. Compaction and transaction markers make the number of records smaller.
    pub offsets: Option<u64>,
    /// The size of the largest replica.
    pub size_bytes: Option<u64>,
    /// The size of the remote segments, if the topic is tiered and the leader reports it.
    pub remote_size_bytes: Option<u64>,
}

impl PartitionState {
    /// Returns the state that follows from an outage, or `None` if the partition's metadata can be trusted.
    #[must_use]
    pub fn during(outage: &Outage, partition: &PartitionDescription) -> Option<Self> {
        match outage.availability(partition.leader, &partition.isr) {
            Availability::Offline => Some(Self::Offline),
            Availability::Blocked | Availability::FailingOver => Some(Self::Unresponsive),
            Availability::Served if outage.has_stale_metadata() => Some(Self::Unknown),
            Availability::Served => None,
        }
    }
}

impl Conditions {
    /// Reads the problems of the live brokers that host the topics of `metadata`, and the reassignments if a replica is
    /// out of sync.
    ///
    /// `forwarder` is the [client for the controller](crate::responsive::forwarder). Pass `None` if the user is known
    /// to lack DESCRIBE on the cluster, so that polling does not fill the audit log.
    pub async fn read(admin: &Admin, forwarder: Option<&Admin>, metadata: &Metadata) -> Self {
        let Metadata { brokers, topics, .. } = metadata;
        let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
        let hosts = OrdSet::from_iter(partitions().flat_map(|it| &it.replicas));
        let live_hosts = Vec::from_iter(brokers.iter().map(|it| it.id).filter(|id| hosts.contains(id)));
        let mut reports = problems::read(admin, metadata, &live_hosts).await;
        let outage = problems::read_outage(&mut reports, forwarder).await;

        let missing = reports.missing_reports.iter();
        let mut warnings =
            Vec::from_iter(missing.map(|(id, error)| format!("cannot read the problems of broker {id}: {error}")));

        if outage.has_stale_metadata() {
            warnings.insert(0, STALE_METADATA.to_owned());
        }

        let listed = match forwarder {
            _ if outage.has_stale_metadata() => Ok(BTreeMap::new()),
            _ if !partitions().any(|it| replication(it, None).is_under_replicated()) => Ok(BTreeMap::new()),
            Some(forwarder) => forwarder.list_partition_reassignments().await,
            None => Err(ErrorCode::ClusterAuthorizationFailed.into()),
        };

        let reassignments = listed.unwrap_or_else(|error| {
            warnings.push(format!("cannot check whether under-replicated partitions are being reassigned: {error}"));
            BTreeMap::new()
        });

        let mut problems = OrdMap::<_, Vec<_>>::new();
        for problem in rules::of_reports(&reports) {
            if let Some(partition) = problem.subjects.iter().find_map(Subject::topic_partition) {
                problems.entry(partition).or_default().push(problem);
            }
        }

        Self { reassignments, problems, outage, warnings }
    }

    /// Summarizes a topic.
    #[must_use]
    pub fn summarize(&self, topic: &TopicDescription) -> TopicSummary {
        let partitions = || topic.topic_partitions().zip(&topic.partitions);
        let count = |state| partitions().filter(|(name, it)| self.state(name, it) == state).count();
        let counts = partitions().map(|(name, it)| replication(it, self.reassignments.get(&name)));
        TopicSummary {
            name: Arc::clone(&topic.name),
            id: topic.id.map(|id| id.to_string()),
            is_internal: is_reserved(topic),
            partition_count: topic.partitions.len(),
            replication_factor: topic.partitions.iter().map(|it| it.replicas.len()).min().unwrap_or(0),
            offline_partitions: count(PartitionState::Offline),
            under_replicated_partitions: counts.filter(|it| it.is_under_replicated()).count(),
            impaired_partitions: count(PartitionState::Impaired),
            unresponsive_partitions: count(PartitionState::Unresponsive),
            is_stale: self.outage.has_stale_metadata(),
        }
    }

    fn state(&self, name: &TopicPartition, partition: &PartitionDescription) -> PartitionState {
        let counts = replication(partition, self.reassignments.get(name));
        let in_outage = PartitionState::during(&self.outage, partition);
        if in_outage == Some(PartitionState::Offline) {
            PartitionState::Offline
        } else if self.problems.contains_key(name) {
            PartitionState::Impaired
        } else if let Some(state) = in_outage {
            state
        } else if counts.is_under_replicated() {
            PartitionState::UnderReplicated
        } else if counts.adding > 0 {
            PartitionState::Reassigning
        } else {
            PartitionState::InSync
        }
    }
}

/// Counts the replicas of a partition, given its running reassignment.
pub(crate) fn replication(partition: &PartitionDescription, reassignment: Option<&Reassignment>) -> Replication {
    Replication {
        has_leader: partition.leader.is_some(),
        replicas: partition.replicas.len(),
        adding: reassignment.map_or(0, |it| it.adding.len()),
        in_sync: partition.isr.len(),
    }
}

/// Adds the offsets, sizes, configs and [`Conditions`] to a topic's metadata. A value that cannot be read is `None`.
/// Failed requests are reported as warnings. For `forwarder`, see [`Conditions::read`].
pub async fn describe(admin: &Admin, forwarder: Option<&Admin>, topic: TopicDescription) -> TopicDetails {
    describe_each(admin, forwarder, vec![topic]).await.pop().expect("each topic has details")
}

/// Like [`describe`], for distinct topics that are sorted by name. They share the requests, and so their warnings.
pub async fn describe_each(
    admin: &Admin,
    forwarder: Option<&Admin>,
    topics: Vec<TopicDescription>,
) -> Vec<TopicDetails> {
    let admin = admin.limited_to(DETAIL_TIMEOUT);
    let partitions = Vec::from_iter(topics.iter().flat_map(TopicDescription::topic_partitions));
    let resource = |name: &str| ConfigResource::Topic(name.to_owned());
    let resources = Vec::from_iter(topics.iter().map(|topic| resource(&topic.name)));

    let cluster = admin.describe_cluster().await;
    let brokers = cluster.as_ref().map(|it| it.brokers.clone()).unwrap_or_default();
    let metadata = Metadata { topics, brokers, ..Metadata::default() };
    let (bounds, log_dirs, configs, conditions) = join4(
        online_bounds(&admin, &metadata, partitions.clone()),
        admin.describe_log_dirs(Some(&partitions)),
        admin.describe_configs(resources),
        Conditions::read(&admin, forwarder, &metadata),
    )
    .await;

    let sizes = partition_sizes(&log_dirs);
    let configs_of = |name: &str| configs.get(&resource(name))?.as_ref().ok();

    let has_tiering = |name: &str| configs_of(name).is_some_and(|entries| is_tiered(entries));
    let tiered = bounds.iter().filter(|(partition, bounds)| bounds.is_ok() && has_tiering(&partition.topic));
    let tiered = Vec::from_iter(tiered.map(|(partition, _)| partition.clone()));
    let list = |spec| offsets::list(&admin, &tiered, spec, IsolationLevel::ReadUncommitted);
    let (local_starts, last_uploaded) = join(list(OffsetSpec::EarliestLocal), list(OffsetSpec::LatestTiered)).await;
    let is_any_tiered = metadata.topics.iter().any(|topic| has_tiering(&topic.name));
    let tiered_sizes = if is_any_tiered { diagnostics::tiered_sizes(&admin).await } else { OrdMap::new() };

    let errors = [
        ("remote offsets", last_uploaded.values().find_map(|it| it.as_ref().err())),
        ("offsets", bounds.values().find_map(|it| it.as_ref().err())),
        ("sizes", log_dirs.as_ref().map_or_else(Some, |dirs| dirs.values().find_map(|it| it.as_ref().err()))),
        ("problems", cluster.as_ref().err()),
        ("configs", configs.values().find_map(|it| it.as_ref().err())),
    ];

    let warnings = errors.into_iter().filter_map(|(what, error)| Some(format!("cannot read all {what}: {}", error?)));
    let warnings = Vec::from_iter(conditions.warnings.iter().cloned().chain(warnings));

    let partition_details = |(partition, description): (TopicPartition, &PartitionDescription)| {
        let bounds = bounds.get(&partition).and_then(|bounds| bounds.as_ref().ok());
        let offset_in = |offsets: &Results<_, Option<Offset>>| offsets.get(&partition)?.as_ref().ok()?.map(Offset::get);
        PartitionDetails {
            partition: description.id.get(),
            leader: description.leader.map(NodeId::get),
            leader_epoch: description.leader_epoch.map(|epoch| epoch.get()),
            state: conditions.state(&partition, description),
            problems: conditions.problems.get(&partition).cloned().unwrap_or_default(),
            replicas: ids(&description.replicas),
            isr: ids(&description.isr),
            adding_replicas: conditions
                .reassignments
                .get(&partition)
                .map(|reassignment| ids(&reassignment.adding))
                .unwrap_or_default(),
            log_start_offset: bounds.map(|bounds| bounds.log_start_offset.get()),
            local_log_start_offset: offset_in(&local_starts),
            uploaded_end_offset: offset_in(&last_uploaded).map(|last| last + 1),
            last_stable_offset: bounds.map(|bounds| bounds.last_stable_offset.get()),
            high_watermark: bounds.map(|bounds| bounds.high_watermark.get()),
            offsets: bounds.map(|bounds| bounds.high_watermark.distance_from(bounds.log_start_offset)),
            size_bytes: sizes.get(&partition).copied(),
            remote_size_bytes: tiered_sizes.get(&partition).map(|sizes| sizes.remote_bytes),
        }
    };

    let details = metadata.topics.iter().map(|topic| {
        let partitions = Vec::from_iter(topic.topic_partitions().zip(&topic.partitions).map(partition_details));
        let configs = configs_of(&topic.name).map(|entries| {
            let overrides = entries.iter().filter(|it| it.source == ConfigSource::Topic);
            overrides.map(|it| (it.name.clone(), it.value.clone())).collect()
        });

        let offsets = crate::total(partitions.iter().map(|it| it.offsets));
        let size_bytes = crate::total(partitions.iter().map(|it| it.size_bytes));
        let summary = conditions.summarize(topic);
        TopicDetails { summary, offsets, size_bytes, configs, partitions, warnings: warnings.clone() }
    });
    details.collect()
}

/// Returns whether a topic with these configs uses tiered storage.
pub(crate) fn is_tiered(configs: &[ConfigEntry]) -> bool {
    configs.iter().any(|it| it.name == TIERING && it.value.as_deref() == Some("true"))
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

/// Adds up the [`sizes`] of a topic's partitions. Returns `None` if one is unknown.
#[must_use]
pub fn total_size(topic: &TopicDescription, sizes: &OrdMap<TopicPartition, u64>) -> Option<u64> {
    crate::total(topic.topic_partitions().map(|partition| sizes.get(&partition).copied()))
}

/// Returns the size of each partition's largest replica, among the brokers that responded.
pub(crate) fn partition_sizes(log_dirs: &Result<Results<NodeId, Vec<LogDir>>>) -> OrdMap<TopicPartition, u64> {
    let mut sizes = OrdMap::new();
    let dirs = log_dirs.iter().flat_map(BTreeMap::values).flatten().flatten();
    for (partition, size_bytes) in dirs.flat_map(|dir| &dir.replica_bytes) {
        let largest = sizes.entry(partition.clone()).or_insert(0);
        *largest = *size_bytes.max(largest);
    }
    sizes
}

/// Returns the `min.insync.replicas` of each topic. A topic that has just been deleted is left out.
pub(crate) async fn min_insync_replicas<'a>(
    admin: &Admin,
    topics: impl Iterator<Item = &'a str>,
) -> OrdMap<String, Result<usize>> {
    let names = [topic::MIN_INSYNC_REPLICAS.name.to_owned()];
    let topics = OrdSet::from_iter(topics).into_iter().map(|it| ConfigResource::Topic(it.to_owned()));
    let mut values = OrdMap::new();
    for (resource, entries) in admin.describe_named_configs(Vec::from_iter(topics), &names).await {
        let ConfigResource::Topic(topic) = resource else { continue };
        match entries {
            Ok(entries) => {
                values.extend(entries.first().and_then(|it| Some((topic, Ok(it.value.as_ref()?.parse().ok()?)))))
            }
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
            Err(error) => _ = values.insert(topic, Err(error)),
        }
    }

    values
}
