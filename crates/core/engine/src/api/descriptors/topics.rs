//! The APIs that change topics and their partitions.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use ottla_protocol::messages::create_partitions_response::CreatePartitionsTopicResult;
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::create_topics_response::CreatableTopicResult;
use ottla_protocol::messages::delete_topics_response::DeletableTopicResult;
use ottla_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest, CreateTopicsResponse,
    DeleteTopicsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest,
};

use super::{MAX_RECORDS_PER_OPERATION, too_many_partitions};
use crate::api::lists::{by_item, nested};
use crate::api::parts::{Budget, Plan, SplitOptions};
use crate::api::{Api, ApiError, ENTRIES_PER_STEP, Size};

/// The cost of creating a topic, excluding its partitions. The value is chosen so that one step can create 50
/// single-partition topics.
const ENTRIES_PER_NEW_TOPIC: usize = ENTRIES_PER_STEP / 50 - 1;

impl Api for CreateTopicsRequest {
    const SIZE: Size<Self> =
        Size::Splittable { cost: |request| request.topics.iter().map(creation_cost).sum(), split: split_creation };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let topics = self.topics.iter().map(|topic| CreatableTopicResult {
            name: topic.name.clone(),
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

/// Returns the cost of creating a topic, in entries.
pub(crate) fn creation_cost(topic: &CreatableTopic) -> usize {
    ENTRIES_PER_NEW_TOPIC + listed_changes(topic) + usize::try_from(topic.num_partitions).unwrap_or(0).max(1)
}

/// Counts the configs and replica assignments of a new topic.
fn listed_changes(topic: &CreatableTopic) -> usize {
    topic.configs.len() + nested(topic.assignments.iter().map(|assignment| assignment.broker_ids.len()))
}

/// Splits a request by topic. A duplicated name must produce a single error, at its first position. The controller
/// detects duplicates only within one part. The part with the first occurrence therefore lists the name exactly twice,
/// and the other parts omit the name.
fn split_creation(mut request: CreateTopicsRequest, options: SplitOptions) -> Plan {
    if nested(request.topics.iter().map(listed_changes)) > MAX_RECORDS_PER_OPERATION {
        return Plan::reject(&request, options, &too_many_partitions());
    }

    let mut times = OrdMap::<&str, u32>::new();
    for topic in &request.topics {
        *times.entry(&topic.name).or_default() += 1;
    }

    let twice: OrdSet<String> = times.into_iter().filter(|(_, n)| *n > 1).map(|(name, _)| name.into()).collect();
    let bare = |name: &str| CreatableTopic { name: name.into(), ..Default::default() };
    let mut seen = OrdSet::new();
    request.topics.retain_mut(|topic| {
        let is_repeated = twice.contains(&topic.name);
        if is_repeated {
            *topic = bare(&topic.name);
        }
        !is_repeated || seen.insert(topic.name.clone())
    });

    let cost = |topic: &CreatableTopic| creation_cost(topic) * (1 + usize::from(twice.contains(&topic.name)));
    let mut parts = by_item(request, |it| &mut it.topics, cost);
    for topics in parts.iter_mut().map(|part| &mut part.body.topics) {
        let duplicates: Vec<_> = topics.iter().filter(|it| twice.contains(&it.name)).cloned().collect();
        topics.extend(duplicates);
    }

    let budget = RemainingRecords { count: MAX_RECORDS_PER_OPERATION, requested: OrdMap::new() };
    Plan::serve_within(budget, parts, |whole, part, _| {
        whole.throttle_time_ms = whole.throttle_time_ms.max(part.throttle_time_ms);
        whole.topics.extend(part.topics);
    })
}

/// The number of metadata records that a CreateTopics request may still write.
#[derive(Debug)]
struct RemainingRecords {
    count: usize,
    /// The requested partition count of each topic in the current part. The response omits the count if the client may
    /// not describe the topic's configs.
    requested: OrdMap<String, usize>,
}

impl Budget<CreateTopicsRequest> for RemainingRecords {
    fn prepare(&mut self, part: &mut CreateTopicsRequest, version: i16, _is_last: bool) -> i16 {
        let partitions = |it: &CreatableTopic| usize::try_from(it.num_partitions).unwrap_or(it.assignments.len());
        self.requested = part.topics.iter().map(|topic| (topic.name.clone(), partitions(topic))).collect();
        version
    }

    fn charge(&mut self, response: &mut CreateTopicsResponse) {
        for topic in response.topics.iter().filter(|topic| topic.error_code == 0) {
            let requested = self.requested.get(&topic.name).map_or(1, |count| (*count).max(1));
            self.count = self.count.saturating_sub(1 + usize::try_from(topic.num_partitions).unwrap_or(requested));
        }
    }

    fn exhausted(&self) -> Option<ApiError> {
        (self.count == 0).then(too_many_partitions)
    }
}

impl Api for DeleteTopicsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.topics.len() + request.topic_names.len() };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let states = if version >= 6 { self.topics.as_slice() } else { &[] };
        let by_state = states.iter().map(|state| (state.name.clone(), state.topic_id));

        let by_name = self.topic_names.iter().map(|name| (Some(name.clone()), Default::default()));
        let responses = by_state.chain(by_name).map(|(name, topic_id)| DeletableTopicResult {
            name,
            topic_id,
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        });
        Self::Response { responses: responses.collect(), ..Default::default() }
    }
}

impl Api for CreatePartitionsRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            let assignments = request.topics.iter().map(|topic| topic.assignments.iter().flatten());
            nested(assignments.map(|assignments| nested(assignments.map(|it| it.broker_ids.len()))))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let results = self.topics.iter().map(|topic| CreatePartitionsTopicResult {
            name: topic.name.clone(),
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        });
        Self::Response { results: results.collect(), ..Default::default() }
    }
}

impl Api for ElectLeadersRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| nested(request.topic_partitions.iter().flatten().map(|topic| topic.partitions.len())),
    };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let failed = |partition_id: &i32| PartitionResult {
            partition_id: *partition_id,
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        };

        let results = self.topic_partitions.iter().flatten().map(|topic| ReplicaElectionResult {
            topic: topic.topic.clone(),
            partition_result: topic.partitions.iter().map(failed).collect(),
            ..Default::default()
        });

        // Version 0 has no top-level error code.
        let error_code = if version == 0 { 0 } else { error.code.code() };
        Self::Response { error_code, replica_election_results: results.collect(), ..Default::default() }
    }
}

impl Api for AlterPartitionReassignmentsRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            let topics = request.topics.iter().map(|topic| topic.partitions.iter());
            nested(topics.map(|partitions| nested(partitions.map(|it| it.replicas.as_ref().map_or(0, Vec::len)))))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        let failed = |partition_index| ReassignablePartitionResponse {
            partition_index,
            error_code,
            error_message: error.to_message(),
            ..Default::default()
        };

        let responses = self.topics.iter().map(|topic| ReassignableTopicResponse {
            name: topic.name.clone(),
            partitions: topic.partitions.iter().map(|it| failed(it.partition_index)).collect(),
            ..Default::default()
        });
        Self::Response { error_code, error_message, responses: responses.collect(), ..Default::default() }
    }
}

impl Api for ListPartitionReassignmentsRequest {
    const SIZE: Size<Self> =
        Size::Atomic { cost: |request| nested(request.topics.iter().flatten().map(|it| it.partition_indexes.len())) };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), error_message: error.to_message(), ..Default::default() }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    #[test]
    fn created_partitions_are_charged_even_if_the_response_omits_their_count() {
        for (num_partitions, assigned, charged) in [(50, 0, 51), (-1, 7, 8), (-1, 0, 2)] {
            let assignments = vec![Default::default(); assigned];
            let topics = vec![CreatableTopic { num_partitions, assignments, ..Default::default() }];
            let mut budget = RemainingRecords { count: 100, requested: OrdMap::new() };
            budget.prepare(&mut CreateTopicsRequest { topics, ..Default::default() }, 7, false);
            let topics = vec![CreatableTopicResult { num_partitions: -1, ..Default::default() }];
            budget.charge(&mut CreateTopicsResponse { topics, ..Default::default() });
            assert_eq!(budget.count, 100 - charged);
        }
    }

    #[test]
    fn reassignment_topics_without_partitions_count_towards_the_step_limit() {
        let Size::Atomic { cost } = AlterPartitionReassignmentsRequest::SIZE else { panic!() };
        let topics = vec![Default::default(); 9];
        assert_eq!(cost(&AlterPartitionReassignmentsRequest { topics, ..Default::default() }), 9);
    }
}
