//! CreateTopics and DeleteTopics.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::{AUTO_CREATED_TAG, DELETED_NAME_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, TopicId};
use ottla_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use ottla_protocol::messages::create_topics_response::{
    CreatableTopicConfigs, CreatableTopicResult, CreateTopicsResponse,
};
use ottla_protocol::messages::delete_topics_request::{DeleteTopicState, DeleteTopicsRequest};
use ottla_protocol::messages::delete_topics_response::{DeletableTopicResult, DeleteTopicsResponse};
use ottla_protocol::messages::{ConfigRecord, RemoveTopicRecord};

use super::Controller;
use super::mutation_quota::{MutationQuota, throttle_time_ms};
use super::placement::LogDirLoad;
use crate::api::{ApiError, MAX_RECORDS_PER_OPERATION, too_many_partitions};
use crate::config::Defaults;
use crate::config::{ConfigMap, topic as topic_keys};
use crate::describe::topic_entries;
use crate::metadata::image::{Topic, topic_record};
use crate::metadata::{ConfigResource, InternalTopic, MetadataCause, ResourceType, names};

/// A topic that has passed validation.
struct NewTopic {
    name: String,
    id: TopicId,
    overrides: ConfigMap,
    partitions: NewPartitions,
    is_auto_created: bool,
}

/// The partitions of a new topic, or those that are added to one.
pub(super) struct NewPartitions {
    pub(super) assignment: Vec<Vec<NodeId>>,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) has_chosen_factor: bool,
}

impl Controller {
    /// Handles CreateTopics (KIP-464, KIP-525, KIP-516). Topics are validated independently, and the valid ones are
    /// created in one batch.
    pub(super) fn create_topics(
        &mut self,
        request: &CreateTopicsRequest,
        cause: &MetadataCause,
        mut quota: Option<MutationQuota>,
    ) -> CreateTopicsResponse {
        let names = request.topics.iter().map(|topic| topic.name.as_str());
        let duplicates = names::duplicates(names);
        let mut budget = MAX_RECORDS_PER_OPERATION;
        let mut reported = OrdSet::new();
        let mut load = self.log_dir_load();
        let mut topics = Vec::new();

        // Validating overrides and listing the resulting configs for the response are both expensive. Topics in one
        // request usually have the same overrides, so cache both results.
        let mut checked = None;
        let mut described = None;
        for topic in &request.topics {
            let outcome = if duplicates.contains(topic.name.as_str()) {
                if !reported.insert(topic.name.as_str()) {
                    continue;
                }
                Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic name."))
            } else {
                self.check_name(topic, request.validate_only)
                    .and_then(|()| self.check_new_topic(topic, cause, &mut budget, &mut checked, quota.as_mut()))
            };

            topics.push(match outcome {
                Ok(new) => {
                    let result = self.success_result(&new, &mut described);
                    if !request.validate_only {
                        self.write_topic(new, &mut load);
                        self.grow_new_topic(&topic.name);
                    }

                    result
                }
                Err(error) => error_result(&topic.name, error),
            });
        }

        CreateTopicsResponse { topics, throttle_time_ms: throttle_time_ms(quota.as_ref()), ..Default::default() }
    }

    fn check_new_topic(
        &mut self,
        topic: &CreatableTopic,
        cause: &MetadataCause,
        budget: &mut usize,
        checked: &mut Option<ConfigMap>,
        quota: Option<&mut MutationQuota>,
    ) -> Result<NewTopic, ApiError> {
        let mut overrides = self.check_overrides(topic, checked)?;
        super::operation_state::remove_copied(&mut overrides);
        self.check_new_restore(&topic.name, &overrides)?;

        let leader_epoch = super::restored_topics::first_leader_epoch(topic, &overrides)?;
        let assignment = if topic.assignments.is_empty() { self.assign(topic)? } else { self.check_assignment(topic)? };
        let internal = InternalTopic::by_name(&topic.name, &self.config);
        if let Some(internal) = internal {
            internal.prepare_creation(assignment.len(), &mut overrides, &self.layers())?;
        }

        let needed = 1 + assignment.len() + overrides.len();
        let remaining = budget.checked_sub(needed).ok_or_else(too_many_partitions)?;
        self.charge(quota, &topic.name, assignment.len())?;
        self.admit_topic(&topic.name, &assignment, &overrides, cause)?;
        *budget = remaining;

        // A broker requests an internal topic with as many replicas as are possible at that time.
        let is_factor_set = topic.replication_factor != -1 || self.config.default_replication_factor.is_some();
        let has_chosen_factor = !topic.assignments.is_empty() || (is_factor_set && internal.is_none());
        let partitions = NewPartitions { assignment, leader_epoch, has_chosen_factor };

        let to_id = |random| super::restored_topics::new_topic_id(random, topic, &overrides);
        let id = to_id(self.ids.next(|random| self.image.topics.by_id(to_id(random)).is_some()));
        let is_auto_created = AUTO_CREATED_TAG.is_in(&topic.unknown_tagged_fields);
        Ok(NewTopic { name: topic.name.clone(), id, overrides, partitions, is_auto_created })
    }

    fn check_name(&self, topic: &CreatableTopic, is_validation: bool) -> Result<(), ApiError> {
        let name = &topic.name;
        names::check_new(name)?;

        if self.image.topics.by_name(name).is_some() {
            // A restore validates its topic before it deletes the one that it replaces (ADR 0028).
            if is_validation && topic.configs.iter().any(|config| config.name == topic_keys::restore::RESTORE_ID) {
                return Ok(());
            }
            let message = format!("Topic '{name}' already exists.");
            return Err(ApiError::new(ErrorCode::TopicAlreadyExists, message));
        }
        match self.image.topics.colliding(name) {
            Some(other) => {
                let message = format!("Topic '{name}' collides with existing topic: {}", other.name);
                Err(ApiError::new(ErrorCode::InvalidTopicException, message))
            }
            None => Ok(()),
        }
    }

    /// Validates a topic's config overrides. `checked` caches the last valid combination.
    fn check_overrides(&self, topic: &CreatableTopic, checked: &mut Option<ConfigMap>) -> Result<ConfigMap, ApiError> {
        let reject = |message: String| ApiError::new(ErrorCode::InvalidConfig, message);
        let mut overrides = ConfigMap::new();
        for config in &topic.configs {
            let Some(value) = &config.value else {
                return Err(reject(format!("Null value not supported for topic configs: {}", config.name)));
            };
            topic_keys::check(&config.name, value).map_err(reject)?;
            overrides.insert(config.name.clone(), value.clone());
        }

        if checked.as_ref() != Some(&overrides) {
            let has_store = self.config.remote_storage.is_enabled();
            self.layers().check_topic(&overrides, &ConfigMap::new(), has_store).map_err(reject)?;
            *checked = Some(overrides.clone());
        }

        Ok(overrides)
    }

    fn assign(&mut self, topic: &CreatableTopic) -> Result<Vec<Vec<NodeId>>, ApiError> {
        let factor = if topic.replication_factor == -1 {
            self.config.default_replication_factor.unwrap_or_else(|| self.automatic_replication_factor())
        } else {
            topic.replication_factor
        };
        if factor < 1 {
            let message = "Replication factor must be larger than 0, or -1 to use the default value.";
            return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
        }

        let count = if topic.num_partitions == -1 { self.config.num_partitions } else { topic.num_partitions };
        let Some(count) = usize::try_from(count).ok().filter(|count| *count > 0) else {
            let message = "Number of partitions was set to an invalid non-positive value.";
            return Err(ApiError::new(ErrorCode::InvalidPartitions, message));
        };

        if count > MAX_RECORDS_PER_OPERATION {
            return Err(too_many_partitions());
        }

        self.place(count, factor)
    }

    fn check_assignment(&self, topic: &CreatableTopic) -> Result<Vec<Vec<NodeId>>, ApiError> {
        if topic.replication_factor != -1 || topic.num_partitions != -1 {
            let message =
                "A manual partition assignment was specified: numPartitions and replicationFactor must be -1.";
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }

        let reject = |message: String| ApiError::new(ErrorCode::InvalidReplicaAssignment, message);
        let mut by_index: OrdMap<i32, &CreatableReplicaAssignment> = OrdMap::new();
        for assignment in &topic.assignments {
            if by_index.insert(assignment.partition_index, assignment).is_some() {
                return Err(reject(format!(
                    "Found multiple manual assignments for partition {}",
                    assignment.partition_index
                )));
            }
        }

        if !by_index.keys().copied().eq((0..).take(by_index.len())) {
            return Err(reject("partitions should be a consecutive 0-based integer sequence".to_string()));
        }

        let assignment: Vec<Vec<NodeId>> = by_index.into_values().map(|a| nodes(&a.broker_ids)).collect();
        let factor = assignment.first().map(Vec::len);
        for replicas in &assignment {
            self.check_replicas(replicas, factor)?;
        }

        Ok(assignment)
    }

    /// Validates the manual replica assignment of one new partition.
    pub(super) fn check_replicas(&self, replicas: &[NodeId], factor: Option<usize>) -> Result<(), ApiError> {
        let reject = |message: &str| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
        self.check_replica_brokers(replicas)?;

        if let Some(factor) = factor.filter(|factor| *factor != replicas.len()) {
            return reject(&format!(
                "The manual partition assignment includes a partition with {} replica(s), but this is not consistent \
                 with previous partitions, which have {factor} replica(s).",
                replicas.len()
            ));
        }

        if !replicas.iter().any(|node| self.image.is_active(*node)) {
            return reject(
                "All brokers specified in the manual partition assignment are fenced or in controlled shutdown.",
            );
        }

        Ok(())
    }

    /// Checks that the replicas are a non-empty list of distinct, registered brokers.
    pub(super) fn check_replica_brokers(&self, replicas: &[NodeId]) -> Result<(), ApiError> {
        let reject = |message: String| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
        if replicas.is_empty() {
            return reject("The manual partition assignment includes an empty replica list.".to_string());
        }

        for (i, node) in replicas.iter().enumerate() {
            if !self.image.brokers.contains_key(node) {
                return reject(format!(
                    "The manual partition assignment includes broker {node}, but no such broker is registered."
                ));
            }

            if replicas[..i].contains(node) {
                return reject(format!("The manual partition assignment includes the broker {node} more than once."));
            }
        }

        Ok(())
    }

    fn success_result(
        &self,
        new: &NewTopic,
        described: &mut Option<(ConfigMap, usize, Vec<CreatableTopicConfigs>)>,
    ) -> CreatableTopicResult {
        let assignment = &new.partitions.assignment;
        let factor = assignment.first().map_or(0, Vec::len);
        let configs = match described.take() {
            Some((overrides, known_factor, configs)) if overrides == new.overrides && known_factor == factor => configs,
            _ => self.describe_configs(&new.overrides, factor),
        };
        *described = Some((new.overrides.clone(), factor, configs.clone()));

        CreatableTopicResult {
            name: new.name.clone(),
            topic_id: new.id,
            error_code: ErrorCode::None as i16,
            error_message: None,
            num_partitions: i32::try_from(assignment.len()).unwrap_or(i32::MAX),
            replication_factor: i16::try_from(factor).unwrap_or(i16::MAX),
            configs: Some(configs),
            ..Default::default()
        }
    }

    fn describe_configs(&self, overrides: &ConfigMap, replication_factor: usize) -> Vec<CreatableTopicConfigs> {
        let layers = self.layers();
        let mut entries = Vec::from_iter(topic_entries(&layers, overrides));
        entries.iter_mut().for_each(|entry| entry.resolve_min_isr(&layers, overrides, replication_factor));

        let configs = entries.into_iter().map(|entry| CreatableTopicConfigs {
            name: entry.name.to_string(),
            value: entry.value,
            read_only: false,
            config_source: entry.source as i8,
            is_sensitive: entry.is_sensitive,
            ..Default::default()
        });
        configs.collect()
    }

    fn write_topic(&mut self, new: NewTopic, load: &mut LogDirLoad) {
        self.emit(topic_record(new.name.clone(), new.id, new.is_auto_created));
        for (key, value) in new.overrides {
            self.emit(ConfigRecord {
                resource_type: ResourceType::Topic.code(),
                resource_name: new.name.clone(),
                name: key,
                value: Some(value),
                ..Default::default()
            });
        }

        self.write_partitions(new.id, 0, new.partitions, load);
    }

    /// Emits the records for a topic's new partitions, starting at index `first`.
    pub(super) fn write_partitions(&mut self, topic: TopicId, first: i32, new: NewPartitions, load: &mut LogDirLoad) {
        for (id, replicas) in (first..).map(PartitionId::new).zip(new.assignment) {
            let mut partition =
                self.new_partition(replicas, load).expect("a validated assignment has an active replica");
            partition.leader_epoch = new.leader_epoch;
            partition.has_chosen_factor = new.has_chosen_factor;
            partition.is_added = first > 0;
            self.emit(partition.to_record(topic, id));
        }
    }

    /// Deletes topics, each by name or by id (KIP-516).
    pub(super) fn delete_topics(
        &mut self,
        request: &DeleteTopicsRequest,
        version: i16,
        now: Timestamp,
        mut quota: Option<MutationQuota>,
    ) -> DeleteTopicsResponse {
        let by_name = |name: &String| DeleteTopicState { name: Some(name.clone()), ..Default::default() };
        let requested: Vec<DeleteTopicState> =
            if version >= 6 { request.topics.clone() } else { request.topic_names.iter().map(by_name).collect() };

        let mut responses = Vec::new();
        for (state, is_repeated) in self.distinct(requested) {
            let outcome = if is_repeated {
                Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic name or id."))
            } else {
                self.check_delete(&state, version).and_then(|id| self.delete(id, now, quota.as_mut()))
            };
            responses.push(match outcome {
                Ok(result) => result,
                Err(error) => DeletableTopicResult {
                    name: state.name,
                    topic_id: state.topic_id,
                    error_code: error.code as i16,
                    error_message: Some(error.message),
                    ..Default::default()
                },
            });
        }

        DeleteTopicsResponse { responses, throttle_time_ms: throttle_time_ms(quota.as_ref()), ..Default::default() }
    }

    /// Deduplicates the requested topics, whether or not they exist, and keeps the request order. Each topic comes with
    /// a flag that is `true` if the request lists the topic more than once, by name or by id.
    fn distinct(&self, requested: Vec<DeleteTopicState>) -> Vec<(DeleteTopicState, bool)> {
        let mut index = OrdMap::<_, usize>::new();
        let mut distinct: Vec<(DeleteTopicState, bool)> = Vec::new();
        for state in requested {
            // An entry with both a name and an id, or with neither, gets its own error.
            let is_valid = state.name.is_some() == state.topic_id.is_zero();
            if !is_valid {
                distinct.push((state, false));
                continue;
            }

            let key = match self.resolve(&state) {
                Some(id) => (None, id),
                None => (state.name.clone(), state.topic_id),
            };

            if let Some(&at) = index.get(&key) {
                let (first, is_repeated) = &mut distinct[at];
                *is_repeated = true;
                first.name = first.name.take().or(state.name);
                first.topic_id = first.topic_id.max(state.topic_id);
            } else {
                index.insert(key, distinct.len());
                distinct.push((state, false));
            }
        }

        distinct
    }

    fn resolve(&self, state: &DeleteTopicState) -> Option<TopicId> {
        match &state.name {
            Some(name) => self.image.topics.by_name(name).map(|topic| topic.id),
            None => self.image.topics.by_id(state.topic_id).map(|topic| topic.id),
        }
    }

    fn check_delete(&self, state: &DeleteTopicState, version: i16) -> Result<TopicId, ApiError> {
        let disabled = if version < 3 { ErrorCode::InvalidRequest } else { ErrorCode::TopicDeletionDisabled };
        if !self.config.delete_topic_enable {
            return Err(ApiError::new(disabled, "Topic deletion is disabled (delete.topic.enable=false)."));
        }

        let id = self.resolve(state);
        if let Some(topic) = id.and_then(|id| self.image.topics.by_id(id))
            && let Some(internal) = InternalTopic::by_name(&topic.name, &self.config)
        {
            internal.check_deletion(disabled, &self.config)?;
        }

        match (&state.name, state.topic_id.is_zero()) {
            (Some(_), false) => {
                Err(ApiError::new(ErrorCode::InvalidRequest, "You may not specify both topic name and topic id."))
            }
            (None, true) => Err(ApiError::new(ErrorCode::InvalidRequest, "Neither topic name nor id were specified.")),
            (Some(_), true) => id.ok_or_else(|| {
                ApiError::new(ErrorCode::UnknownTopicOrPartition, "This server does not host this topic-partition.")
            }),
            (None, false) => {
                id.ok_or_else(|| ApiError::new(ErrorCode::UnknownTopicId, "This server does not host this topic ID."))
            }
        }
    }

    fn delete(
        &mut self,
        id: TopicId,
        now: Timestamp,
        quota: Option<&mut MutationQuota>,
    ) -> Result<DeletableTopicResult, ApiError> {
        let topic = self.image.topics.by_id(id).ok_or(ErrorCode::UnknownTopicId)?;
        let name = topic.name.to_string();
        let partitions = topic.partitions.len();

        let mut record = RemoveTopicRecord { topic_id: id, ..Default::default() };
        if self.reserves_name(topic) {
            DELETED_NAME_TAG.write(&(now, name.clone()), &mut record.unknown_tagged_fields);
        }

        self.charge(quota, &name, partitions)?;
        self.emit(record);
        Ok(DeletableTopicResult { name: Some(name), topic_id: id, ..Default::default() })
    }

    /// Returns whether a running client must not bring this topic back after its deletion, because it would lack what
    /// someone has chosen. Tests delete their topics in order to start over.
    fn reserves_name(&self, topic: &Topic) -> bool {
        let is_chosen = !topic.is_auto_created
            || topic.original_partition_count().is_some()
            || !self.image.configs.get(&ConfigResource::topic(&topic.name)).is_empty();
        is_chosen && self.config.defaults == Defaults::Ottla && !self.config.is_temporary
    }
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().map(|id| NodeId::new(*id)).collect()
}

fn error_result(name: &str, error: ApiError) -> CreatableTopicResult {
    CreatableTopicResult {
        name: name.to_string(),
        error_code: error.code as i16,
        error_message: Some(error.message),
        ..Default::default()
    }
}
