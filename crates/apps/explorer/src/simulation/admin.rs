//! The admin client. Like Kafka's command-line tools, it changes topics and triggers elections through the Kafka
//! protocol.

use std::ops::Range;

use ottla_client_core::{Admin, Client, CoordinatorType, Now, Target, requests};
use ottla_engine::metadata::ResourceType;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_protocol::messages::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use ottla_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use ottla_protocol::messages::elect_leaders_request::TopicPartitions;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, InitProducerIdRequest, RequestBody, ResponseBody,
};

use super::app::ClientApp;
use super::context::Context;
use super::settings::TRANSACTION_TIMEOUT_MS;
use crate::contract::{Detail, Id, Part, State, Topic, TopicSpec};

const TIMEOUT_MS: i32 = 10_000;

pub(super) struct AdminApp(pub(super) Admin);

impl AdminApp {
    /// Sends a request to the running, unfenced broker with the fewest faults, or to any broker if none qualifies.
    pub(super) fn send(&mut self, request: RequestBody, state: &State, now: Now) {
        let broker = state.brokers.iter().filter(|it| it.is_running && !it.is_fenced).min_by_key(|it| it.faults.len());
        self.0.send(now, 0, broker.map_or(Target::Any, |it| Target::Broker(NodeId::new(it.id))), request);
    }

    /// Aborts the open transaction of `id` by taking over the id, like `kafka-transactions forceTerminateTransaction`.
    pub(super) fn terminate_transaction(&mut self, id: &str, coordinator: i32, now: Now) {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.to_owned()),
            transaction_timeout_ms: TRANSACTION_TIMEOUT_MS.cast_signed(),
            ..Default::default()
        };
        self.0.send(now, 0, Target::Broker(NodeId::new(coordinator)), request.into());
    }
}

impl ClientApp for AdminApp {
    fn id(&self) -> Id {
        Id::Cluster
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        vec![&mut self.0]
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        while let Some(event) = self.0.poll_event() {
            let rejection = match event.result {
                Ok(response) => first_error(response),
                Err(error) => Some(format!("No broker responded: {}.", error.name())),
            };
            if let Some(reason) = rejection {
                cx.recording.record(Id::Cluster, Detail::CommandRejected { reason });
            }
        }

        None
    }

    fn has_exited(&self) -> bool {
        false
    }
}

/// Builds a request that makes the brokers create `__consumer_offsets`.
pub(super) fn find_coordinator() -> RequestBody {
    requests::find_coordinator(CoordinatorType::Group, vec!["any".to_owned()], i16::MAX).into()
}

pub(super) fn create_topic(spec: &TopicSpec, state: &State) -> RequestBody {
    let count = spec.partitions as usize;
    let replicas = spec
        .replicas
        .iter()
        .cloned()
        .chain(assign_replicas(spec.replicas.len()..count, spec.rf as usize, state.assignable_brokers()))
        .take(count);

    let assignment = |(partition_index, broker_ids)| CreatableReplicaAssignment {
        partition_index,
        broker_ids,
        ..Default::default()
    };

    let config = |(name, value)| CreatableTopicConfig { name, value: Some(value), ..Default::default() };
    let topic = CreatableTopic {
        name: spec.id.to_string(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..).zip(replicas).map(assignment).collect(),
        configs: spec.config.clone().into_iter().map(config).collect(),
        ..Default::default()
    };
    RequestBody::CreateTopics(CreateTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() })
}

pub(super) fn create_partitions(topic: &Topic, count: u32, state: &State) -> RequestBody {
    let assignment = |broker_ids| CreatePartitionsAssignment { broker_ids, ..Default::default() };
    let assignments = Some(
        assign_replicas(topic.partitions.len()..count as usize, topic.rf, state.assignable_brokers())
            .map(assignment)
            .collect(),
    );

    let topic = CreatePartitionsTopic {
        name: topic.id.to_string(),
        count: count.cast_signed(),
        assignments,
        ..Default::default()
    };
    RequestBody::CreatePartitions(CreatePartitionsRequest {
        topics: vec![topic],
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

pub(super) fn alter_config(kind: ResourceType, name: &str, key: &str, value: String) -> RequestBody {
    let resource = AlterConfigsResource {
        resource_type: kind.code(),
        resource_name: name.to_owned(),
        configs: vec![AlterableConfig { name: key.to_owned(), value: Some(value), ..Default::default() }],
        ..Default::default()
    };
    RequestBody::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![resource],
        ..Default::default()
    })
}

/// Builds an ElectLeaders request for every partition that `of` covers.
pub(super) fn elect_leaders(of: &Id, is_unclean: bool, state: &State) -> RequestBody {
    let selected = state.partitions().map(|(part, _)| part).filter(|part| of.contains(&Id::Partition(part.clone())));
    let named = selected.map(|name| TopicPartitions {
        topic: name.topic.to_string(),
        partitions: vec![name.partition],
        ..Default::default()
    });

    let election_type = is_unclean.into();
    let topic_partitions = Some(named.collect());
    RequestBody::ElectLeaders(ElectLeadersRequest {
        election_type,
        topic_partitions,
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

/// Builds a request that gives each partition these replicas. The partitions must be grouped by topic.
pub(super) fn reassign(assignments: &[(Part, Vec<i32>)]) -> RequestBody {
    let partition = |(part, replicas): &(Part, Vec<i32>)| ReassignablePartition {
        partition_index: part.partition,
        replicas: Some(replicas.clone()),
        ..Default::default()
    };

    let topics =
        assignments.chunk_by(|(one, _), (other, _)| one.topic == other.topic).map(|of_topic| ReassignableTopic {
            name: of_topic[0].0.topic.to_string(),
            partitions: of_topic.iter().map(partition).collect(),
            ..Default::default()
        });
    AlterPartitionReassignmentsRequest { topics: topics.collect(), timeout_ms: TIMEOUT_MS, ..Default::default() }.into()
}

/// Assigns replicas round-robin, starting each partition at the next broker. The assignment is explicit because the
/// controller would start at a random broker, which would make the layout depend on the seed.
pub(super) fn assign_replicas(
    partitions: Range<usize>,
    rf: usize,
    brokers: Vec<i32>,
) -> impl Iterator<Item = Vec<i32>> {
    partitions.map(move |partition| brokers.iter().copied().cycle().skip(partition).take(rf).collect())
}

fn first_error(response: ResponseBody) -> Option<String> {
    let results: Vec<(i16, Option<String>)> = match response {
        ResponseBody::CreateTopics(response) => {
            response.topics.into_iter().map(|topic| (topic.error_code, topic.error_message)).collect()
        }
        ResponseBody::CreatePartitions(response) => {
            response.results.into_iter().map(|result| (result.error_code, result.error_message)).collect()
        }
        ResponseBody::IncrementalAlterConfigs(response) => {
            response.responses.into_iter().map(|resource| (resource.error_code, resource.error_message)).collect()
        }
        ResponseBody::ElectLeaders(response) => {
            let partitions = response.replica_election_results.into_iter().flat_map(|topic| topic.partition_result);
            partitions
                .map(|partition| (partition.error_code, partition.error_message))
                .chain([(response.error_code, None)])
                .collect()
        }
        ResponseBody::AlterPartitionReassignments(response) => {
            let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
            partitions
                .map(|partition| (partition.error_code, partition.error_message))
                .chain([(response.error_code, response.error_message)])
                .collect()
        }
        ResponseBody::InitProducerId(it) => vec![(it.error_code, None)],
        _ => Vec::new(),
    };

    // CONCURRENT_TRANSACTIONS counts as success: it means that the coordinator has started to abort the transaction.
    let successes =
        [ErrorCode::None, ErrorCode::ElectionNotNeeded, ErrorCode::ConcurrentTransactions].map(ErrorCode::code);
    let (code, message) = results.into_iter().find(|(code, _)| !successes.contains(code))?;
    let name = ErrorCode::from_wire(code).name();
    Some(message.unwrap_or_else(|| format!("The cluster responded with {name}.")))
}
