//! The requests that list topics and brokers.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_client_core::{Target, TopicPartition};
use ottla_common::extension::report::{ProblemsRequest, Report as _};
use ottla_common::extension::tags::HIDDEN_TOPICS_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId};
use ottla_protocol::messages::MetadataRequest;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::metadata_response::MetadataResponseTopic;

use super::Client;
use crate::error::Result;
use crate::metadata::{Leader, Metadata, Topic};

impl Client<'_> {
    /// Returns all topics that the client may describe.
    pub(crate) async fn metadata(&self) -> Result<Metadata> {
        self.metadata_of(Target::Any).await
    }

    pub(crate) async fn metadata_of(&self, target: Target) -> Result<Metadata> {
        self.request_metadata(target, all_topics()).await
    }

    /// Returns the topics of these partitions, except those that do not exist.
    pub(crate) async fn metadata_of_partitions(&self, partitions: &[TopicPartition]) -> Result<Metadata> {
        let names = BTreeSet::from_iter(partitions.iter().map(|partition| &*partition.topic));
        let topic = |name: &str| MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };

        let topics = Some(names.into_iter().map(topic).collect());
        self.request_metadata(Target::Any, MetadataRequest { topics, ..all_topics() }).await
    }

    /// Returns the topics of the destination, whoever hides them.
    pub(crate) async fn metadata_with_hidden_topics(&self) -> Result<Metadata> {
        let mut request = all_topics();
        HIDDEN_TOPICS_TAG.mark(&mut request.unknown_tagged_fields);
        self.request_metadata(Target::Any, request).await
    }

    async fn request_metadata(&self, target: Target, request: MetadataRequest) -> Result<Metadata> {
        let response = self.call(target, request).await?;
        self.side.check(response.error_code)?;

        // A broker that is still starting lists no brokers, and no topics either.
        if response.brokers.is_empty() {
            return Err(self.side.error(ErrorCode::LeaderNotAvailable));
        }

        Ok(Metadata {
            cluster_id: response.cluster_id,
            brokers: response.brokers.iter().map(|broker| NodeId::new(broker.node_id)).collect(),
            topics: response.topics.into_iter().filter_map(read_topic).collect(),
        })
    }

    /// Returns whether a broker runs something else than Ottla, as far as it responds.
    pub(crate) async fn is_foreign(&self, broker: NodeId) -> bool {
        match self.call(Target::Broker(broker), ProblemsRequest.to_request()).await {
            Ok(response) => ProblemsRequest::read(&response) == Err(ErrorCode::UnsupportedVersion),
            Err(error) => error.code() == Some(ErrorCode::UnsupportedVersion),
        }
    }
}

fn all_topics() -> MetadataRequest {
    MetadataRequest { topics: None, allow_auto_topic_creation: false, ..Default::default() }
}

/// Returns `None` for a topic that is being created or deleted.
fn read_topic(mut topic: MetadataResponseTopic) -> Option<(Arc<str>, Topic)> {
    topic.partitions.sort_by_key(|partition| partition.partition_index);
    let has_all_partitions = (0..).zip(&topic.partitions).all(|(index, partition)| partition.partition_index == index);
    if topic.error_code != 0 || !has_all_partitions {
        return None;
    }

    let replication_factor = topic.partitions.first()?.replica_nodes.len();
    let leaders = topic.partitions.iter().map(|partition| {
        let node = NodeId::from_wire(partition.leader_id)?;
        Some(Leader { node, epoch: LeaderEpoch::from_wire(partition.leader_epoch) })
    });

    let leaders = leaders.collect();
    Some((
        topic.name?.into(),
        Topic { id: topic.topic_id, is_internal: topic.is_internal, replication_factor, leaders },
    ))
}
