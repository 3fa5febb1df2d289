//! Creates and deletes topics, and adds partitions to them.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use ottla_client_core::Target;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::create_topics_response::CreatableTopicResult;
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};

use crate::admin::Admin;
use crate::configs::{ConfigEntry, ConfigSource};
use crate::error::{Error, Result};
use crate::operation::{CHANGES_PER_REQUEST, Operation, Results, omitted, only};

/// The first DeleteTopics version that can identify a topic by its id (KIP-516).
const FIRST_DELETE_VERSION_WITH_IDS: i16 = 6;

/// A topic to create. The partition count and the replication factor default to the cluster's settings. Relying on
/// these defaults requires Kafka 2.4 or later (KIP-464).
#[derive(Debug, Clone, PartialEq)]
#[must_use]
pub struct NewTopic(pub(crate) CreatableTopic);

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
        only(self.create_topics(vec![topic]).await)
    }

    /// Like [`Self::create_topic`], with a result for each topic.
    pub fn create_topics(&self, topics: Vec<NewTopic>) -> BoxFuture<'_, Results<Arc<str>, CreatedTopic>> {
        Box::pin(async move {
            let operation = self.operation("creating the topic");
            let results = operation.create_topics(topics, false).await;

            operation.await_propagation(&succeeded(&results), |topic| topic.is_some()).await;
            results
        })
    }

    /// Checks whether a topic could be created, without creating it.
    ///
    /// # Errors
    /// As for [`Self::create_topic`].
    pub async fn validate_topic(&self, topic: NewTopic) -> Result<CreatedTopic> {
        only(self.validate_topics(vec![topic]).await)
    }

    /// Like [`Self::validate_topic`], with a result for each topic.
    pub fn validate_topics(&self, topics: Vec<NewTopic>) -> BoxFuture<'_, Results<Arc<str>, CreatedTopic>> {
        Box::pin(async move { self.operation("validating the topic").create_topics(topics, true).await })
    }

    /// Deletes a topic with its records, and waits up to 2 s for all brokers to apply the deletion.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. The call succeeds despite this error if an earlier
    /// attempt got no response, because that attempt may have deleted the topic.
    pub async fn delete_topic(&self, name: &str) -> Result<()> {
        only(self.delete_topics(vec![name.to_owned()]).await)
    }

    /// Like [`Self::delete_topic`], with a result for each topic.
    pub fn delete_topics(&self, names: Vec<String>) -> BoxFuture<'_, Results<String, ()>> {
        Box::pin(async move {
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

            operation.await_propagation(&succeeded(&results), |topic| topic.is_none()).await;
            results
        })
    }

    /// Deletes topics by id (KIP-516), so that a newer topic with the same name stays.
    ///
    /// # Errors
    /// The first error of a topic. One that is gone already is no error.
    pub fn delete_topics_by_id<'a>(&'a self, ids: &'a [TopicId]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("deleting the topic");
            for ids in ids.chunks(CHANGES_PER_REQUEST) {
                let send = |target| async move {
                    let topic = |id: &TopicId| DeleteTopicState { name: None, topic_id: *id, ..Default::default() };
                    let topics = ids.iter().map(topic).collect();
                    let request =
                        DeleteTopicsRequest { topics, timeout_ms: operation.timeout_ms(), ..Default::default() };

                    let results = operation.call(target, request).await?.responses;
                    let mut remaining = results.iter().filter(|it| it.error_code != ErrorCode::UnknownTopicId.code());
                    remaining.try_for_each(|result| Error::check(result.error_code, result.error_message.as_deref()))
                };
                operation.on_controller(send).await?;
            }
            Ok(())
        })
    }

    /// Increases a topic's partition count to `total`, and waits up to 2 s for all brokers to apply the change.
    /// Existing keys may map to different partitions afterwards.
    ///
    /// # Errors
    /// INVALID_PARTITIONS if the topic already has `total` partitions or more. The call succeeds despite this error if
    /// an earlier attempt got no response, because that attempt may have added the partitions.
    pub fn create_partitions<'a>(&'a self, name: &'a str, total: i32) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("adding partitions");
            let send = |target| operation.create_partitions(target, name, total, false);
            operation.change_once(ErrorCode::InvalidPartitions, send).await?;

            let total = usize::try_from(total).unwrap_or(0);
            operation
                .await_propagation(&[name.to_owned()], |it| it.is_some_and(|topic| topic.partitions.len() >= total))
                .await;
            Ok(())
        })
    }

    /// Checks whether a topic's partition count could be increased to `total`, without changing it.
    ///
    /// # Errors
    /// As for [`Self::create_partitions`].
    pub fn validate_partitions<'a>(&'a self, name: &'a str, total: i32) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("validating the partitions");
            operation.on_controller(|target| operation.create_partitions(target, name, total, true)).await
        })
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

    async fn create_topics(self, topics: Vec<NewTopic>, validate_only: bool) -> Results<Arc<str>, CreatedTopic> {
        let topics = &BTreeMap::from_iter(topics.into_iter().map(|topic| (Arc::from(&*topic.0.name), topic.0)));
        let send = |target, names: Vec<Arc<str>>| async move {
            let topics = names.iter().map(|name| topics[name].clone()).collect();
            let timeout_ms = self.timeout_ms();
            let request = CreateTopicsRequest { topics, timeout_ms, validate_only, ..Default::default() };

            let results = self.call(target, request).await?.topics.into_iter();
            Ok(results.map(|result| (Arc::from(&*result.name), created_topic(result, validate_only))).collect())
        };

        let mut results = Results::new();
        for names in Vec::from_iter(topics.keys().cloned()).chunks(CHANGES_PER_REQUEST) {
            results.extend(self.items_on_controller(names.to_vec(), &send).await);
        }
        results
    }
}

fn succeeded<K: ToString, V>(results: &Results<K, V>) -> Vec<String> {
    results.iter().filter(|(_, result)| result.is_ok()).map(|(name, _)| name.to_string()).collect()
}

fn created_topic(result: CreatableTopicResult, is_validation: bool) -> Result<CreatedTopic> {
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
        id: (!result.topic_id.is_zero() && !is_validation).then_some(result.topic_id),
        partitions: (result.num_partitions > 0).then_some(result.num_partitions),
        replication_factor: (result.replication_factor > 0).then_some(result.replication_factor),
    })
}
