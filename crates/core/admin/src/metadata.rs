//! Reads the brokers and topics of a cluster.

use std::time::Duration;

use futures_util::future::BoxFuture;
use ottla_client_core::Target;
use ottla_collections::Order as _;
use ottla_extension::tags::HIDDEN_TOPICS_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use ottla_protocol::messages::{MetadataRequest, MetadataResponse};

use crate::admin::Admin;
use crate::description::{BrokerDescription, Metadata, PartitionDescription, TopicDescription};
use crate::error::{Error, Result};
use crate::operation::{Operation, Results, complete, concurrently, omitted};

/// The first Metadata version that can opt out of topic auto-creation.
const FIRST_VERSION_WITHOUT_AUTO_CREATION: i16 = 4;
/// The first Metadata version with tagged fields.
const FIRST_VERSION_WITH_TAGS: i16 = 9;
/// How long a call that has changed a topic waits for the brokers to apply the change.
const PROPAGATION_LIMIT: Duration = Duration::from_secs(2);

impl Admin {
    /// Returns the brokers and all topics, with one request.
    ///
    /// # Errors
    /// Fails if no broker responds in time.
    pub async fn metadata(&self) -> Result<Metadata> {
        self.metadata_of(Target::Any, None).await
    }

    /// Returns one broker's view of the brokers, and of all topics or those of `names` that exist.
    ///
    /// # Errors
    /// Fails if the broker does not respond in time.
    pub fn metadata_of(&self, target: Target, names: Option<Vec<String>>) -> BoxFuture<'_, Result<Metadata>> {
        Box::pin(async move {
            let operation = self.operation("fetching the metadata");
            let names = &names;
            operation.retry(|_| async move { metadata(operation.request_metadata(target, names.clone()).await?) }).await
        })
    }

    /// Like [`Self::metadata`], but also returns the topics that a restore or a mirror hides from clients. Their replicas
    /// need brokers like any others.
    ///
    /// # Errors
    /// Fails if no broker responds in time.
    pub fn metadata_with_hidden_topics(&self) -> BoxFuture<'_, Result<Metadata>> {
        Box::pin(async move {
            let build = |version| {
                let allow_auto_topic_creation = version < FIRST_VERSION_WITHOUT_AUTO_CREATION;
                let mut request = MetadataRequest { topics: None, allow_auto_topic_creation, ..Default::default() };
                if version >= FIRST_VERSION_WITH_TAGS {
                    HIDDEN_TOPICS_TAG.mark(&mut request.unknown_tagged_fields);
                }
                request
            };

            let operation = self.operation("fetching the metadata");
            operation
                .retry(|_| async move { metadata(checked(operation.call_with(Target::Any, i16::MAX, build).await?)?) })
                .await
        })
    }

    /// Returns the brokers, without topics.
    ///
    /// # Errors
    /// Fails if no broker responds in time.
    pub fn describe_cluster(&self) -> BoxFuture<'_, Result<Metadata>> {
        Box::pin(async move {
            let operation = self.operation("describing the cluster");
            operation.retry(|_| operation.cluster()).await
        })
    }

    /// Describes a topic. This never creates it, whatever `auto.create.topics.enable` is.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION, without retries, if the topic does not exist.
    pub fn describe_topic<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TopicDescription>> {
        Box::pin(async move {
            let operation = self.operation("describing the topic");
            operation.retry(|_| operation.topic(Target::Any, name)).await
        })
    }
}

impl Operation<'_> {
    pub(crate) async fn cluster(self) -> Result<Metadata> {
        metadata(self.request_metadata(Target::Any, Some(Vec::new())).await?)
    }

    pub(crate) async fn topics(self, target: Target, names: Vec<String>) -> Result<Results<String, TopicDescription>> {
        let mut topics: Results<_, _> =
            names.iter().map(|name| (name.clone(), Err(ErrorCode::UnknownTopicOrPartition.into()))).collect();
        for described in self.request_metadata(target, Some(names)).await?.topics {
            if let Some(result) = described.name.as_ref().and_then(|name| topics.get_mut(name)) {
                *result = topic(described);
            }
        }
        Ok(topics)
    }

    /// Waits briefly until every broker has applied a change to the named topics, so that the caller's next request
    /// sees the change on any broker. `is_applied` receives one broker's description of a topic, or `None` if that
    /// broker does not know the topic.
    pub(crate) async fn await_propagation(
        self,
        names: &[String],
        is_applied: impl Fn(Option<&TopicDescription>) -> bool,
    ) {
        if !self.admin.retries || names.is_empty() {
            return;
        }

        let operation = self.limited_to(PROPAGATION_LIMIT);
        let is_done = &|described: Result<TopicDescription>| match described {
            Ok(topic) => is_applied(Some(&topic)),
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => is_applied(None),
            Err(error) => error.code() != Some(ErrorCode::LeaderNotAvailable),
        };

        // The change is committed, so an error here must not fail the call.
        let Ok(cluster) = operation.cluster().await else { return };

        let mut polls = Vec::new();
        for broker in cluster.brokers {
            polls.push(async move {
                let mut failures = 0;
                loop {
                    let described = operation.topics(Target::Broker(broker.id), names.to_vec()).await;
                    let are_all_done = complete(names.to_vec(), described).into_values().all(is_done);
                    if are_all_done || !operation.back_off(&mut failures).await {
                        return;
                    }
                }
            });
        }

        concurrently(polls).await;
    }

    async fn topic(self, target: Target, name: &str) -> Result<TopicDescription> {
        self.topics(target, vec![name.to_owned()]).await?.remove(name).ok_or_else(omitted)?
    }

    /// Requests the named topics, or all of them.
    async fn request_metadata(self, target: Target, names: Option<Vec<String>>) -> Result<MetadataResponse> {
        let build = move |version| {
            // An old broker would create the named topics, so request all topics from it instead.
            let is_old = version < FIRST_VERSION_WITHOUT_AUTO_CREATION;
            let topic = |name| MetadataRequestTopic { name: Some(name), ..Default::default() };
            let topics =
                names.clone().filter(|it| it.is_empty() || !is_old).map(|it| it.into_iter().map(topic).collect());
            MetadataRequest { topics, allow_auto_topic_creation: is_old, ..Default::default() }
        };

        checked(self.call_with(target, i16::MAX, build).await?)
    }
}

fn checked(response: MetadataResponse) -> Result<MetadataResponse> {
    Error::check(response.error_code, None)?;

    // Treat an empty broker list as a retriable error. A broker that is still starting lists no brokers or topics.
    if response.brokers.is_empty() { Err(ErrorCode::LeaderNotAvailable.into()) } else { Ok(response) }
}

pub(crate) fn node_ids(ids: Vec<i32>) -> Vec<NodeId> {
    ids.into_iter().map(NodeId::new).collect()
}

fn metadata(response: MetadataResponse) -> Result<Metadata> {
    let brokers = response.brokers.into_iter();
    let brokers = brokers.map(|broker| BrokerDescription {
        id: NodeId::new(broker.node_id),
        host: broker.host,
        port: broker.port,
        rack: broker.rack,
    });

    // A topic may be in the middle of its creation or deletion.
    let absent = [ErrorCode::UnknownTopicOrPartition, ErrorCode::LeaderNotAvailable].map(ErrorCode::code);
    let topics = response.topics.into_iter().filter(|topic| !absent.contains(&topic.error_code));
    let mut metadata = Metadata {
        cluster_id: response.cluster_id,
        controller: NodeId::from_wire(response.controller_id),
        brokers: brokers.collect(),
        topics: topics.map(topic).collect::<Result<_>>()?,
    };
    metadata.brokers.order_by_key(|broker| broker.id);
    metadata.topics.order_by(|a, b| a.name.cmp(&b.name));
    Ok(metadata)
}

fn topic(topic: MetadataResponseTopic) -> Result<TopicDescription> {
    Error::check(topic.error_code, None)?;
    let mut partitions: Vec<_> = topic.partitions.into_iter().map(partition).collect();
    partitions.order_by_key(|partition| partition.id);

    Ok(TopicDescription {
        name: topic.name.ok_or_else(omitted)?.into(),
        id: (!topic.topic_id.is_zero()).then_some(topic.topic_id),
        is_internal: topic.is_internal,
        partitions,
    })
}

fn partition(partition: MetadataResponsePartition) -> PartitionDescription {
    PartitionDescription {
        id: PartitionId::new(partition.partition_index),
        leader: NodeId::from_wire(partition.leader_id),
        leader_epoch: LeaderEpoch::from_wire(partition.leader_epoch),
        replicas: node_ids(partition.replica_nodes),
        isr: node_ids(partition.isr_nodes),
        offline_replicas: node_ids(partition.offline_replicas),
    }
}
