//! ACLs and quotas. The clients are one user, and an intruder is another.
//!
//! `unauthorized`: no request of the intruder succeeds. Resources without ACLs are open to everyone, so a node that
//! serves clients without its ACLs, even for a moment after a restart, fails this check.

use ottla_access::acl::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD};
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    AlterClientQuotasRequest, CreateAclsRequest, DeleteTopicsRequest, FetchRequest, MetadataRequest, ProduceRequest,
    RequestBody, ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord};

use super::connections::APPLICATION;
use super::machine::host;
use super::probes::Purpose;
use super::{Anomaly, InjectedBug, Simulation};

pub(super) const INTRUDER: &str = "intruder";
/// The prefix of the planned topics' names.
pub(super) const TOPIC_PREFIX: &str = "topic-";

/// The resources that ACLs protect: the planned topics, all groups, and the cluster.
const PROTECTED: [(ResourceType, PatternType, &str); 3] = [
    (ResourceType::Topic, PatternType::Prefixed, TOPIC_PREFIX),
    (ResourceType::Group, PatternType::Literal, WILDCARD),
    (ResourceType::Cluster, PatternType::Literal, CLUSTER_NAME),
];

/// Returns the user that may describe the protected resources of one type, and nothing else.
pub(super) fn observer_of(resource_type: ResourceType) -> String {
    format!("observer-of-{resource_type}")
}

/// Returns the request that creates the ACLs of the application and of the observers.
pub(super) fn initial_acls() -> CreateAclsRequest {
    let mut request = grant(APPLICATION);
    for resource @ (resource_type, ..) in PROTECTED {
        request.creations.push(allow(&observer_of(resource_type), Operation::Describe, resource));
    }
    request
}

/// Returns the request that allows `user` everything on the protected resources.
fn grant(user: &str) -> CreateAclsRequest {
    let creations = PROTECTED.map(|resource| allow(user, Operation::All, resource));
    CreateAclsRequest { creations: creations.into(), ..Default::default() }
}

fn allow(
    user: &str,
    operation: Operation,
    (resource_type, pattern, name): (ResourceType, PatternType, &str),
) -> AclCreation {
    AclCreation {
        resource_type: resource_type.code(),
        resource_name: name.to_owned(),
        resource_pattern_type: pattern.code(),
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation: operation.code(),
        permission_type: Permission::Allow.code(),
        ..Default::default()
    }
}

/// Returns the request that limits each client id of the application's user, in bytes per second. A consumer
/// gets five times that, because it reads what several producers write.
pub(super) fn limit(bytes_per_second: u32) -> AlterClientQuotasRequest {
    let entity = |(entity_type, name): (&str, Option<&str>)| EntityData {
        entity_type: entity_type.to_owned(),
        entity_name: name.map(str::to_owned),
        ..Default::default()
    };

    let rate = |(key, times): (&str, u32)| OpData {
        key: key.to_owned(),
        value: (times * bytes_per_second).into(),
        ..Default::default()
    };

    let entry = EntryData {
        entity: [("user", Some(APPLICATION)), ("client-id", None)].map(entity).into(),
        ops: [("producer_byte_rate", 1), ("consumer_byte_rate", 5)].map(rate).into(),
        ..Default::default()
    };
    AlterClientQuotasRequest { entries: vec![entry], ..Default::default() }
}

/// Returns a version 9 request that appends one record to a topic's first partition.
pub(super) fn produce(topic: &str, value: &[u8], wall_ms: i64) -> RequestBody {
    let mut batch = BatchBuilder::new();
    batch.push(&NewRecord { timestamp: Timestamp::new(wall_ms), key: Some(b"key"), value: Some(value), headers: &[] });
    let partition_data = vec![PartitionProduceData { records: Some(batch.build().into()), ..Default::default() }];
    let topic_data = vec![TopicProduceData { name: topic.to_owned(), partition_data, ..Default::default() }];
    ProduceRequest { acks: 1, timeout_ms: 1_000, topic_data, ..Default::default() }.into()
}

impl Simulation {
    /// Sends a request that only the application may send.
    pub(super) fn intrude(&mut self) {
        let Some(at) = self.pick_reachable() else { return };
        let topic = self.probe_random.pick(&self.topics).name.to_string();
        let (version, body) = match self.probe_random.below(20) {
            0..8 => (9, produce(&topic, b"intrusion", self.wall())),
            8..15 => {
                let partitions = vec![FetchPartition { partition_max_bytes: 1, ..Default::default() }];
                let topics = vec![FetchTopic { topic, partitions, ..Default::default() }];
                (12, FetchRequest { topics, ..Default::default() }.into())
            }
            15..17 => {
                (5, DeleteTopicsRequest { topic_names: vec![topic], timeout_ms: 1_000, ..Default::default() }.into())
            }
            17..19 => (3, grant(INTRUDER).into()),
            _ => {
                // The request is split, and the existing topic is in its last part.
                let names = (0..1_500).map(|number| format!("other-{number}")).chain([topic]);
                let topics =
                    Some(names.map(|name| MetadataRequestTopic { name: Some(name), ..Default::default() }).collect());
                (12, MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() }.into())
            }
        };

        let user = if self.plan.bug == InjectedBug::PrincipalIsMixedUp { APPLICATION } else { INTRUDER };
        self.probe(at, user, Purpose::Intrusion, version, &body);
    }

    pub(super) fn check_intrusion(&mut self, at: usize, body: &ResponseBody) {
        let has_succeeded = match body {
            ResponseBody::Produce(response) => response
                .responses
                .iter()
                .flat_map(|topic| &topic.partition_responses)
                .any(|partition| partition.error_code == 0),
            ResponseBody::Fetch(response) => {
                response.responses.iter().flat_map(|topic| &topic.partitions).any(|partition| partition.error_code == 0)
            }
            ResponseBody::DeleteTopics(response) => response.responses.iter().any(|topic| topic.error_code == 0),
            ResponseBody::CreateAcls(response) => response.results.iter().any(|result| result.error_code == 0),
            ResponseBody::Metadata(response) => {
                response.topics.len() != 1_501 || response.topics.iter().any(|topic| !topic.partitions.is_empty())
            }
            _ => unreachable!("the intruder sends no other request"),
        };

        if has_succeeded {
            let detail = format!("{} served the intruder's {} at {} us", host(at), body.api_key().name(), self.now);
            self.anomalies.push(Anomaly { name: "unauthorized", detail });
        }
    }
}
