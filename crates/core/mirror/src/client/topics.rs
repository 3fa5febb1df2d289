//! The requests that create, configure and delete topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client_core::Target;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeConfigsRequest,
    IncrementalAlterConfigsRequest,
};

use super::{BROKER_TIMEOUT_MS, Client};
use crate::error::Result;
use crate::metadata::{Configs, TopicConfigs};

/// The `ResourceType` of a topic.
const TOPIC: i8 = 2;
/// The `ConfigSource` of a topic's own config.
const DYNAMIC_TOPIC_CONFIG: i8 = 1;
/// The `ConfigOperation`s of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;
/// Keeps a request below the number of records that a controller writes at once.
const TOPICS_PER_REQUEST: usize = 200;

/// The names of configs, each with its new value, or `None` to delete it.
type ConfigChanges = Vec<(String, Option<String>)>;
/// The outcome for each topic of a request.
type ByTopic<V> = BTreeMap<Arc<str>, Result<V>>;

#[derive(Debug, Clone)]
pub(crate) struct NewTopic {
    pub(crate) partitions: usize,
    /// `None` for the cluster's default.
    pub(crate) replication_factor: Option<i16>,
    pub(crate) configs: Configs,
}

/// A topic as the controller has created it, or would create it.
#[derive(Debug, Clone)]
pub(crate) struct CreatedTopic {
    pub(crate) replication_factor: i16,
    pub(crate) effective: Configs,
}

impl Client<'_> {
    pub(crate) async fn describe_configs(&self, topics: impl IntoIterator<Item = Arc<str>>) -> ByTopic<TopicConfigs> {
        let topics = topics.into_iter().map(|name| (name, ())).collect();
        let send = async |topics: &[(&Arc<str>, &())]| {
            let resources = topics.iter().map(|(name, ())| DescribeConfigsResource {
                resource_type: TOPIC,
                resource_name: name.to_string(),
                configuration_keys: None,
                ..Default::default()
            });
            let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };

            let results = self.call(Target::Any, request).await?.results.into_iter().map(|result| {
                let mut configs = TopicConfigs::default();
                for entry in result.configs {
                    let Some(value) = entry.value else { continue };
                    if entry.config_source == DYNAMIC_TOPIC_CONFIG {
                        configs.overrides.insert(entry.name.clone(), value.clone());
                    }
                    configs.effective.insert(entry.name, value);
                }

                let checked = self.side.check_with(result.error_code, result.error_message.as_deref());
                (result.resource_name.into(), checked.map(|()| configs))
            });
            Ok(results.collect())
        };
        self.in_portions(&topics, send).await
    }

    /// Sets each config that has a value, and deletes the others.
    pub(crate) async fn alter_configs(&self, changes: &BTreeMap<Arc<str>, ConfigChanges>) -> ByTopic<()> {
        let send = async |topics: &[(&Arc<str>, &ConfigChanges)]| {
            let config = |(name, value): (String, Option<String>)| {
                let config_operation = if value.is_some() { SET } else { DELETE };
                AlterableConfig { name, config_operation, value, ..Default::default() }
            };
            let resources = topics.iter().map(|(name, changes)| AlterConfigsResource {
                resource_type: TOPIC,
                resource_name: name.to_string(),
                configs: changes.iter().cloned().map(config).collect(),
                ..Default::default()
            });
            let request = IncrementalAlterConfigsRequest { resources: resources.collect(), ..Default::default() };

            let results = self.call(Target::Any, request).await?.responses.into_iter().map(|result| {
                (result.resource_name.into(), self.side.check_with(result.error_code, result.error_message.as_deref()))
            });
            Ok(results.collect())
        };
        self.in_portions(changes, send).await
    }

    pub(crate) async fn create_topics(&self, topics: &BTreeMap<Arc<str>, NewTopic>) -> ByTopic<CreatedTopic> {
        self.send_create_topics(topics, false).await
    }

    /// Checks topics without creating them. A hidden one passes even if its name is taken (ADR 0028).
    pub(crate) async fn validate_topics(&self, topics: &BTreeMap<Arc<str>, NewTopic>) -> ByTopic<CreatedTopic> {
        self.send_create_topics(topics, true).await
    }

    /// Raises the number of partitions of each topic.
    pub(crate) async fn create_partitions(&self, counts: &BTreeMap<Arc<str>, usize>) -> ByTopic<()> {
        let send = async |topics: &[(&Arc<str>, &usize)]| {
            let topics = topics.iter().map(|(name, count)| CreatePartitionsTopic {
                name: name.to_string(),
                count: i32::try_from(**count).unwrap_or(i32::MAX),
                assignments: None,
                ..Default::default()
            });
            let request = CreatePartitionsRequest {
                topics: topics.collect(),
                timeout_ms: BROKER_TIMEOUT_MS,
                ..Default::default()
            };

            let results = self.call(Target::Any, request).await?.results.into_iter().map(|result| {
                (result.name.into(), self.side.check_with(result.error_code, result.error_message.as_deref()))
            });
            Ok(results.collect())
        };
        self.in_portions(counts, send).await
    }

    /// Deletes topics by id, so that a newer topic with the same name stays. One that is gone already is no error.
    pub(crate) async fn delete_topics(&self, ids: &[TopicId]) -> Result<()> {
        for ids in ids.chunks(TOPICS_PER_REQUEST) {
            let topics = ids.iter().map(|id| DeleteTopicState { name: None, topic_id: *id, ..Default::default() });
            let request =
                DeleteTopicsRequest { topics: topics.collect(), timeout_ms: BROKER_TIMEOUT_MS, ..Default::default() };

            for result in self.call(Target::Any, request).await?.responses {
                if result.error_code != ErrorCode::UnknownTopicId.code() {
                    self.side.check_with(result.error_code, result.error_message.as_deref())?;
                }
            }
        }

        Ok(())
    }

    async fn send_create_topics(
        &self,
        topics: &BTreeMap<Arc<str>, NewTopic>,
        validate_only: bool,
    ) -> ByTopic<CreatedTopic> {
        let send = async |topics: &[(&Arc<str>, &NewTopic)]| {
            let config = |(name, value)| CreatableTopicConfig { name, value: Some(value), ..Default::default() };
            let topics = topics.iter().map(|(name, topic)| CreatableTopic {
                name: name.to_string(),
                num_partitions: i32::try_from(topic.partitions).unwrap_or(i32::MAX),
                replication_factor: topic.replication_factor.unwrap_or(-1),
                configs: topic.configs.clone().into_iter().map(config).collect(),
                ..Default::default()
            });
            let topics = topics.collect();
            let request =
                CreateTopicsRequest { topics, timeout_ms: BROKER_TIMEOUT_MS, validate_only, ..Default::default() };

            let results = self.call(Target::Any, request).await?.topics.into_iter().map(|result| {
                let configs = result.configs.into_iter().flatten();
                let effective = configs.filter_map(|config| Some((config.name, config.value?))).collect();
                let created = CreatedTopic { replication_factor: result.replication_factor, effective };

                let checked = self.side.check_with(result.error_code, result.error_message.as_deref());
                (result.name.into(), checked.and(self.side.check(result.topic_config_error_code)).map(|()| created))
            });
            Ok(results.collect())
        };
        self.in_portions(topics, send).await
    }

    /// Sends the topics in as many requests as they need. Every topic gets a result.
    async fn in_portions<T, V>(
        &self,
        topics: &BTreeMap<Arc<str>, T>,
        send: impl AsyncFn(&[(&Arc<str>, &T)]) -> Result<ByTopic<V>>,
    ) -> ByTopic<V> {
        let mut results = ByTopic::new();
        for portion in Vec::from_iter(topics).chunks(TOPICS_PER_REQUEST) {
            let mut response = send(portion).await;
            for (name, _) in portion {
                results.insert(Arc::clone(name), self.take_result(&mut response, name));
            }
        }
        results
    }
}
