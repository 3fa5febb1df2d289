//! CreatePartitions (KIP-195).

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, TopicId};
use ottla_protocol::messages::create_partitions_request::{CreatePartitionsRequest, CreatePartitionsTopic};
use ottla_protocol::messages::create_partitions_response::{CreatePartitionsResponse, CreatePartitionsTopicResult};

use super::Controller;
use super::mutation_quota::{MutationQuota, throttle_time_ms};
use super::placement::LogDirLoad;
use super::topics::NewPartitions;
use crate::api::{ApiError, MAX_RECORDS_PER_OPERATION, too_many_partitions};
use crate::metadata::{InternalTopic, MetadataCause, READ_ONLY_COPY, TopicRef, Viewer, names};

impl Controller {
    /// Handles CreatePartitions. Topics succeed or fail independently, and existing partitions do not change.
    pub(super) fn create_partitions(
        &mut self,
        request: &CreatePartitionsRequest,
        cause: &MetadataCause,
        mut quota: Option<MutationQuota>,
    ) -> CreatePartitionsResponse {
        let duplicates = names::duplicates(request.topics.iter().map(|topic| topic.name.as_str()));
        let mut budget = MAX_RECORDS_PER_OPERATION;
        let mut reported = OrdSet::new();

        let mut load = self.log_dir_load();
        let mut results = Vec::new();
        for topic in &request.topics {
            let outcome = if duplicates.contains(topic.name.as_str()) {
                if !reported.insert(topic.name.as_str()) {
                    continue;
                }
                Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic name."))
            } else {
                self.add_partitions(topic, cause, request.validate_only, &mut budget, &mut load, quota.as_mut())
            };

            let mut result = CreatePartitionsTopicResult { name: topic.name.clone(), ..Default::default() };
            if let Err(error) = outcome {
                result.error_code = error.code as i16;
                result.error_message = Some(error.message);
            }

            results.push(result);
        }

        CreatePartitionsResponse { results, throttle_time_ms: throttle_time_ms(quota.as_ref()), ..Default::default() }
    }

    fn add_partitions(
        &mut self,
        requested: &CreatePartitionsTopic,
        cause: &MetadataCause,
        validate_only: bool,
        budget: &mut usize,
        load: &mut LogDirLoad,
        quota: Option<&mut MutationQuota>,
    ) -> Result<(), ApiError> {
        let (id, current, factor) = self.existing(&requested.name, cause)?;
        let reject = |message| Err(ApiError::new(ErrorCode::InvalidPartitions, message));
        let count = usize::try_from(requested.count).unwrap_or(0);
        if count == current {
            return reject(format!("Topic already has {current} partition(s)."));
        }

        if count < current {
            return reject(format!(
                "The topic {} currently has {current} partition(s); {} would not be an increase.",
                requested.name, requested.count
            ));
        }

        if let Some(internal) = InternalTopic::by_name(&requested.name, &self.config) {
            return Err(internal.partition_count_error());
        }

        let added = count - current;
        let remaining = budget.checked_sub(added).ok_or_else(too_many_partitions)?;

        let assignment = match &requested.assignments {
            Some(named) => {
                let named: Vec<Vec<NodeId>> =
                    named.iter().map(|a| a.broker_ids.iter().map(|id| NodeId::new(*id)).collect()).collect();
                self.check_added(&named, added, factor)?;
                named
            }
            None => self.place(added, i16::try_from(factor).unwrap_or(i16::MAX))?,
        };

        self.charge(quota, &requested.name, added)?;
        self.admit_partitions(&requested.name, &assignment, cause)?;
        *budget = remaining;

        if !validate_only {
            let first = i32::try_from(current).expect("a topic's partition count fits in an i32");
            let sibling = self.image.topics.by_id(id).and_then(|topic| topic.partitions.first());
            let has_chosen_factor = sibling.is_some_and(|partition| partition.has_chosen_factor);
            let new = NewPartitions { assignment, leader_epoch: LeaderEpoch::new(0), has_chosen_factor };
            self.write_partitions(id, first, new, load);
        }

        Ok(())
    }

    fn existing(&self, name: &str, cause: &MetadataCause) -> Result<(TopicId, usize, usize), ApiError> {
        // A hidden topic must keep the partitions of its source.
        let client_id = if let MetadataCause::Request(caller) = cause { caller.client_id.as_deref() } else { None };
        let viewer = Viewer::with_client_id(client_id);

        let topic = viewer
            .find(&self.image, TopicRef::Name(name))
            .map_err(|code| ApiError::new(code, "This server does not host this topic-partition.".to_string()))?;
        viewer.check_write(&self.image, name).map_err(|code| ApiError::new(code, READ_ONLY_COPY))?;

        // During a move, the replicas include both the old and the new ones.
        let factor = topic.partitions.first().map_or(1, |partition| partition.target_replicas().len());
        Ok((topic.id, topic.partitions.len(), factor))
    }

    fn check_added(&self, named: &[Vec<NodeId>], added: usize, factor: usize) -> Result<(), ApiError> {
        if named.len() != added {
            let message = format!(
                "Attempted to add {added} additional partition(s), but only {} assignment(s) were specified.",
                named.len()
            );
            return Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
        }
        named.iter().try_for_each(|replicas| self.check_replicas(replicas, Some(factor)))
    }
}
