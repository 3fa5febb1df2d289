//! Creates and deletes topics, and adds partitions to them.

use ottla_client_core::Target;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};

use super::operation::{Operation, Results, omitted};
use super::{Admin, ConfigEntry, ConfigSource};
use crate::{Error, Result};

/// The first DeleteTopics version that can identify a topic by its id (KIP-516).
const FIRST_DELETE_VERSION_WITH_IDS: i16 = 6;

/// A topic to create. The partition count and the replication factor default to the cluster's settings. Relying on
/// these defaults requires Kafka 2.4 or later (KIP-464).
#[derive(Debug, Clone, PartialEq)]
#[must_use]
pub struct NewTopic(CreatableTopic);

/// A topic that was created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreatedTopic {
    /// The topic id; `None` before Kafka 2.8, or if the topic was only validated.
    pub id: Option<TopicId>,
    /// The number of partitions; `None` before Kafka 2.4, or if the client is not authorized to describe the topic's
    /// configs.
    pub partitions: Option<i32>,
    /// The replication factor; `None` whenever `partitions` is `None`.
    pub replication_factor: Option<i16>,
    /// The effective configs (KIP-525), without types, documentation or synonyms; empty whenever `partitions` is
    /// `None`.
    pub configs: Vec<ConfigEntry>,
}

impl NewTopic {
    /// Starts defining a topic with this name.
    pub fn new(name: impl Into<String>) -> Self {
        Self(CreatableTopic { name: name.into(), num_partitions: -1, replication_factor: -1, ..Default::default() })
    }

    /// Sets the number of partitions. The default is the controller's `num.partitions`.
    pub const fn partitions(mut self, count: i32) -> Self {
        self.0.num_partitions = count;
        self
    }

    /// Sets the number of replicas per partition. The default is the controller's `default.replication.factor`.
    pub const fn replication_factor(mut self, count: i16) -> Self {
        self.0.replication_factor = count;
        self
    }

    /// Sets a topic config, such as `retention.ms`.
    pub fn config(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.configs.push(CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
            ..Default::default()
        });

        self
    }
}

impl Admin {
    /// Creates a topic, and waits up to 2 s for all brokers to apply the creation.
    ///
    /// # Errors
    /// TOPIC_ALREADY_EXISTS if the topic exists, even if this call created it in an attempt whose response was lost.
    /// The controller can also return other errors, such as INVALID_REPLICATION_FACTOR or INVALID_CONFIG.
    pub async fn create_topic(&self, topic: NewTopic) -> Result<CreatedTopic> {
        let operation = self.operation("creating the topic");
        let created = operation.create_topic(&topic, false).await?;
        operation.await_propagation(&[topic.0.name], |it| it.is_some()).await;
        Ok(created)
    }

    /// Checks whether a topic could be created, without creating it.
    ///
    /// # Errors
    /// As for [`Self::create_topic`].
    pub async fn validate_topic(&self, topic: NewTopic) -> Result<CreatedTopic> {
        let validated = self.operation("validating the topic").create_topic(&topic, true).await?;
        Ok(CreatedTopic { id: None, ..validated })
    }

    /// Deletes a topic with its records, and waits up to 2 s for all brokers to apply the deletion.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. The call succeeds despite this error if an earlier
    /// attempt got no response, because that attempt may have deleted the topic.
    pub async fn delete_topic(&self, name: &str) -> Result<()> {
        self.delete_topics(vec![name.to_owned()]).await.remove(name).expect("each topic has a result")
    }

    /// Like [`Self::delete_topic`], with a result for each topic.
    pub async fn delete_topics(&self, names: Vec<String>) -> Results<String, ()> {
        let operation = self.operation("deleting the topic");
        let send = |target, names: Vec<String>| async move {
            let timeout_ms = operation.timeout_ms();
            let build = move |version| {
                let mut request = DeleteTopicsRequest { timeout_ms, ..Default::default() };
                if version >= FIRST_DELETE_VERSION_WITH_IDS {
                    let topic = |name| DeleteTopicState { name: Some(name), ..Default::default() };
                    request.topics = names.iter().cloned().map(topic).collect();
                } else {
                    request.topic_names.clone_from(&names);
                }
                request
            };

            let results = operation.call_with(target, i16::MAX, build).await?.responses.into_iter();
            let results =
                results.filter_map(|it| Some((it.name?, Error::check(it.error_code, it.error_message.as_deref()))));
            Ok(results.collect())
        };
        let results = operation.change_each_once(ErrorCode::UnknownTopicOrPartition, names, send).await;

        let deleted = Vec::from_iter(results.iter().filter(|(_, it)| it.is_ok()).map(|(name, _)| name.clone()));
        if !deleted.is_empty() {
            operation.await_propagation(&deleted, |it| it.is_none()).await;
        }
        results
    }

    /// Increases a topic's partition count to `total`, and waits up to 2 s for all brokers to apply the change.
    /// Existing keys may map to different partitions afterwards.
    ///
    /// # Errors
    /// INVALID_PARTITIONS if the topic already has `total` partitions or more. The call succeeds despite this error if
    /// an earlier attempt got no response, because that attempt may have added the partitions.
    pub async fn create_partitions(&self, name: &str, total: i32) -> Result<()> {
        let operation = self.operation("adding partitions");
        let send = |target| operation.create_partitions(target, name, total, false);
        operation.change_once(ErrorCode::InvalidPartitions, send).await?;

        let total = usize::try_from(total).unwrap_or(0);
        operation
            .await_propagation(&[name.to_owned()], |it| it.is_some_and(|topic| topic.partitions.len() >= total))
            .await;
        Ok(())
    }

    /// Checks whether a topic's partition count could be increased to `total`, without changing it.
    ///
    /// # Errors
    /// As for [`Self::create_partitions`].
    pub async fn validate_partitions(&self, name: &str, total: i32) -> Result<()> {
        let operation = self.operation("validating the partitions");
        operation.on_controller(|target| operation.create_partitions(target, name, total, true)).await
    }
}

impl Operation<'_> {
    async fn create_partitions(self, target: Target, name: &str, total: i32, validate_only: bool) -> Result<()> {
        let topic = CreatePartitionsTopic { name: name.into(), count: total, assignments: None, ..Default::default() };
        let timeout_ms = self.timeout_ms();
        let request = CreatePartitionsRequest { topics: vec![topic], timeout_ms, validate_only, ..Default::default() };

        let result = self.call(target, request).await?.results.pop().ok_or_else(omitted)?;
        Error::check(result.error_code, result.error_message.as_deref())
    }

    async fn create_topic(self, topic: &NewTopic, validate_only: bool) -> Result<CreatedTopic> {
        self.on_controller(|target| async move {
            let topics = vec![topic.0.clone()];
            let timeout_ms = self.timeout_ms();
            let request = CreateTopicsRequest { topics, timeout_ms, validate_only, ..Default::default() };
            let result = self.call(target, request).await?.topics.pop().ok_or_else(omitted)?;
            Error::check(result.error_code, result.error_message.as_deref())?;

            let configs = result.configs.into_iter().flatten().map(|config| ConfigEntry {
                name: config.name,
                value: config.value,
                source: ConfigSource::from_wire(config.config_source),
                is_read_only: config.read_only,
                is_sensitive: config.is_sensitive,
                type_name: None,
                documentation: None,
                synonyms: Vec::new(),
            });
            Ok(CreatedTopic {
                configs: configs.collect(),
                id: (!result.topic_id.is_zero()).then_some(result.topic_id),
                partitions: (result.num_partitions > 0).then_some(result.num_partitions),
                replication_factor: (result.replication_factor > 0).then_some(result.replication_factor),
            })
        })
        .await
    }
}
