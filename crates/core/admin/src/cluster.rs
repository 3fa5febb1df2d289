//! The state of the nodes: the metadata quorum, the feature levels and the log directories.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use futures_util::future::BoxFuture;
use ottla_client_core::requests::{flatten, nest};
use ottla_client_core::{Target, TopicPartition};
use ottla_collections::Order as _;
use ottla_extension::tags::{HUNG_DISK_TAG, WAITING_VOTER_TAG, WANTS_WRITE_RATES_TAG, WRITE_RATE_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use ottla_protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;
use ottla_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use ottla_protocol::messages::describe_quorum_response::ReplicaState;
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, ApiVersionsRequest, DescribeClusterRequest, DescribeLogDirsRequest,
    DescribeQuorumRequest,
};

use crate::admin::Admin;
use crate::description::BrokerDescription;
use crate::error::{Error, Result};
use crate::operation::{Results, omitted};

const METADATA_TOPIC: &str = "__cluster_metadata";
const FIRST_LOG_DIRS_VERSION_WITH_TAGS: i16 = 2;

/// The KRaft quorum that replicates the metadata log, as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    /// The leader, which is the active controller.
    pub leader: NodeId,
    /// The leader's epoch.
    pub leader_epoch: LeaderEpoch,
    /// The end of the committed part of the metadata log; `None` just after an election.
    pub high_watermark: Option<Offset>,
    /// The controllers that vote, sorted by id.
    pub voters: Vec<QuorumReplica>,
    /// The brokers and controllers that only fetch the log, sorted by id.
    pub observers: Vec<QuorumReplica>,
}

/// A replica of the metadata log. The optional fields are `None` if the replica has not fetched from the current
/// leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumReplica {
    /// The `node.id`.
    pub id: NodeId,
    /// The id of its metadata directory (KIP-853). It is always `None` for a static voter.
    pub directory_id: Option<Uuid>,
    /// The end of its log.
    pub log_end_offset: Option<Offset>,
    /// When it last fetched, by the leader's clock. It is always `None` before Kafka 3.3 (KIP-836).
    pub last_fetch: Option<Timestamp>,
    /// When it was last caught up with the leader, by the leader's clock.
    pub last_caught_up: Option<Timestamp>,
    /// Whether it is a voter whose metadata log hangs. It is always false unless it and the leader run Ottla.
    pub has_hung_disk: bool,
    /// Whether it is an observer that becomes a voter as soon as it may. It is always false unless the leader runs
    /// Ottla.
    pub is_waiting_to_vote: bool,
}

/// A log directory of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDir {
    /// The absolute path.
    pub path: String,
    /// False if the directory has failed.
    pub is_online: bool,
    /// Whether the directory is closed to new replicas (KIP-1066).
    pub is_cordoned: bool,
    /// The size of the volume that holds the directory; `None` before Kafka 3.3 (KIP-827).
    pub total_bytes: Option<u64>,
    /// The free space of its volume; `None` before Kafka 3.3.
    pub usable_bytes: Option<u64>,
    /// The size of each replica in bytes.
    pub replica_bytes: BTreeMap<TopicPartition, u64>,
    /// The rate at which producers write to the partitions that the broker leads. Only Ottla's brokers report it.
    pub written_bytes_per_second: BTreeMap<TopicPartition, u64>,
}

/// The levels of a feature (KIP-584).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Feature {
    /// The level that the cluster uses, or 0.
    pub level: i16,
    /// The levels that the responding broker supports.
    pub supported: RangeInclusive<i16>,
}

impl Admin {
    /// Describes the metadata quorum (KIP-595).
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION if the cluster uses ZooKeeper. Times out if the quorum has no leader.
    pub fn describe_quorum(&self) -> BoxFuture<'_, Result<Quorum>> {
        Box::pin(async move {
            let operation = self.operation("describing the metadata quorum");
            let attempt = |_| async move {
                let partitions = vec![PartitionData::default()];
                let topics = vec![TopicData { topic_name: METADATA_TOPIC.into(), partitions, ..Default::default() }];
                let mut response =
                    operation.call(Target::Any, DescribeQuorumRequest { topics, ..Default::default() }).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                let quorum = response.topics.pop().and_then(|mut topic| topic.partitions.pop()).ok_or_else(omitted)?;
                Error::check(quorum.error_code, quorum.error_message.as_deref())?;

                Ok(Quorum {
                    leader: NodeId::from_wire(quorum.leader_id).ok_or(ErrorCode::LeaderNotAvailable)?,
                    leader_epoch: LeaderEpoch::new(quorum.leader_epoch),
                    high_watermark: Offset::from_wire(quorum.high_watermark),
                    voters: quorum_replicas(&quorum.current_voters),
                    observers: quorum_replicas(&quorum.observers),
                })
            };
            operation.retry(attempt).await
        })
    }

    /// Returns the brokers that are registered but fenced, usually because they are not running (KIP-1073).
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION before Kafka 4.0.
    pub fn list_fenced_brokers(&self) -> BoxFuture<'_, Result<Vec<BrokerDescription>>> {
        Box::pin(async move {
            let operation = self.operation("listing fenced brokers");
            let attempt = |_| async move {
                let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
                let response = operation.call(Target::Any, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                let fenced = response.brokers.into_iter().filter(|it| it.is_fenced);
                let fenced = fenced.map(|broker| BrokerDescription {
                    id: NodeId::new(broker.broker_id),
                    host: broker.host,
                    port: broker.port,
                    rack: broker.rack,
                });
                Ok(fenced.collect())
            };
            operation.retry(attempt).await
        })
    }

    /// Returns the finalized level of each feature, such as `metadata.version` (KIP-584).
    ///
    /// # Errors
    /// Fails if no broker responds in time.
    pub async fn describe_features(&self) -> Result<BTreeMap<String, i16>> {
        let features = self.describe_supported_features().await?.into_iter();
        Ok(features.filter(|(_, it)| it.level > 0).map(|(name, it)| (name, it.level)).collect())
    }

    /// Like [`Self::describe_features`], but includes the levels that one broker supports.
    ///
    /// # Errors
    /// Fails if no broker responds in time.
    pub fn describe_supported_features(&self) -> BoxFuture<'_, Result<BTreeMap<String, Feature>>> {
        Box::pin(async move {
            let operation = self.operation("describing features");
            let attempt = |_| async move {
                let request = ApiVersionsRequest {
                    client_software_name: "ottla".into(),
                    client_software_version: env!("CARGO_PKG_VERSION").into(),
                    ..Default::default()
                };
                let response = operation.call(Target::Any, request).await?;
                Error::check(response.error_code, None)?;

                let supported = response.supported_features.into_iter();
                let mut features = BTreeMap::from_iter(
                    supported.map(|it| (it.name, Feature { level: 0, supported: it.min_version..=it.max_version })),
                );
                for feature in response.finalized_features {
                    let level = feature.max_version_level;
                    features.entry(feature.name).or_insert(Feature { level, supported: level..=level }).level = level;
                }

                Ok(features)
            };
            operation.retry(attempt).await
        })
    }

    /// Returns the log directories of each live broker, with the sizes of the given partitions, or of all partitions.
    ///
    /// # Errors
    /// Fails if the brokers of the cluster cannot be determined.
    pub fn describe_log_dirs<'a>(
        &'a self,
        partitions: Option<&'a [TopicPartition]>,
    ) -> BoxFuture<'a, Result<Results<NodeId, Vec<LogDir>>>> {
        Box::pin(async move {
            let operation = self.operation("describing log directories");
            let topics = partitions.map(|partitions| {
                let mut partitions = partitions.to_vec();
                partitions.order();
                let topic = |topic, partitions| DescribableLogDirTopic { topic, partitions, ..Default::default() };
                nest(&partitions, |it| it.partition.get(), topic)
            });

            let topics = &topics;
            let send = |target| async move {
                let topics = topics.clone();
                let build = move |version| {
                    let mut request = DescribeLogDirsRequest { topics: topics.clone(), ..Default::default() };
                    if version >= FIRST_LOG_DIRS_VERSION_WITH_TAGS {
                        WANTS_WRITE_RATES_TAG.mark(&mut request.unknown_tagged_fields);
                    }
                    request
                };

                let response = operation.call_with(target, i16::MAX, build).await?;
                Error::check(response.error_code, None)?;

                // Before version 3, a broker rejects an unauthorized client with an empty list.
                if response.results.is_empty() {
                    return Err(ErrorCode::ClusterAuthorizationFailed.into());
                }

                Ok(response.results.into_iter().map(log_dir).collect())
            };
            operation.on_all_brokers(send).await
        })
    }

    /// Starts moving a broker's replicas to its log directory `path` (KIP-113). The moves continue after the call
    /// returns.
    ///
    /// # Errors
    /// Returns the error of the first partition that failed. The other moves may still have started.
    pub fn alter_replica_log_dirs<'a>(
        &'a self,
        broker: NodeId,
        path: &'a str,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("moving replicas between log directories");
            let mut partitions = partitions.to_vec();
            partitions.order();

            let topic = |name, partitions| AlterReplicaLogDirTopic { name, partitions, ..Default::default() };
            let topics = nest(&partitions, |it| it.partition.get(), topic);
            let dirs = vec![AlterReplicaLogDir { path: path.into(), topics, ..Default::default() }];
            let request = &AlterReplicaLogDirsRequest { dirs, ..Default::default() };
            let attempt = |_| async move {
                let response = operation.call(Target::Broker(broker), request.clone()).await?;
                response
                    .results
                    .iter()
                    .flat_map(|it| &it.partitions)
                    .try_for_each(|it| Error::check(it.error_code, None))
            };
            operation.retry(attempt).await
        })
    }
}

fn quorum_replicas(replicas: &[ReplicaState]) -> Vec<QuorumReplica> {
    let replicas = replicas.iter().map(|replica| QuorumReplica {
        id: NodeId::new(replica.replica_id),
        directory_id: (!replica.replica_directory_id.is_zero()).then_some(replica.replica_directory_id),
        log_end_offset: Offset::from_wire(replica.log_end_offset),
        last_fetch: Timestamp::from_wire(replica.last_fetch_timestamp),
        last_caught_up: Timestamp::from_wire(replica.last_caught_up_timestamp),
        has_hung_disk: HUNG_DISK_TAG.is_in(&replica.unknown_tagged_fields),
        is_waiting_to_vote: WAITING_VOTER_TAG.is_in(&replica.unknown_tagged_fields),
    });

    let mut replicas: Vec<_> = replicas.collect();
    replicas.order_by_key(|replica| replica.id);
    replicas
}

fn log_dir(dir: DescribeLogDirsResult) -> LogDir {
    let mut written_bytes_per_second = BTreeMap::new();
    for topic in &dir.topics {
        let rates = topic
            .partitions
            .iter()
            .filter_map(|it| Some((it.partition_index, WRITE_RATE_TAG.read(&it.unknown_tagged_fields)?)))
            .filter(|(_, rate)| *rate > 0);
        written_bytes_per_second.extend(rates.map(|(index, rate)| (TopicPartition::new(&*topic.name, index), rate)));
    }

    let topics = dir.topics.into_iter().map(|it| (it.name, it.partitions));
    LogDir {
        written_bytes_per_second,
        path: dir.log_dir,
        is_online: dir.error_code == 0,
        is_cordoned: dir.is_cordoned,
        total_bytes: dir.total_bytes.try_into().ok(),
        usable_bytes: dir.usable_bytes.try_into().ok(),
        replica_bytes: flatten(topics, |it| (it.partition_index, it.partition_size.try_into().unwrap_or(0))),
    }
}
