//! Metadata (KIP-4, KIP-320, KIP-430, KIP-516, KIP-1102).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_extension::tags::HIDDEN_TOPICS_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};
use ottla_protocol::messages::metadata_response::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};

use super::{ALL_CLUSTER_OPERATIONS, ALL_TOPIC_OPERATIONS, AUTHORIZED_OPERATIONS_OMITTED, View};
use crate::api::ENTRIES_PER_STEP;
use crate::metadata::image::{Image, Partition, Topic, node_ids_to_wire};
use crate::metadata::{TopicRef, Viewer, names};

const LAST_VERSION_OF_KAFKAJS: i16 = 6;

/// The topics that a Metadata request selects.
enum RequestedTopics<'a> {
    All,
    Topics(&'a [MetadataRequestTopic]),
}

impl<'a> RequestedTopics<'a> {
    fn of(request: &'a MetadataRequest, version: i16) -> Self {
        match &request.topics {
            None => Self::All,
            Some(topics) if topics.is_empty() && version == 0 => Self::All,
            Some(topics) => Self::Topics(topics),
        }
    }

    /// Returns the topics requested by name.
    fn names(&self, version: i16) -> Vec<&'a str> {
        match self {
            Self::All => Vec::new(),
            Self::Topics(topics) if by_id(topics, version) => Vec::new(),
            Self::Topics(topics) => topics.iter().filter_map(|topic| topic.name.as_deref()).collect(),
        }
    }
}

/// Returns the topics that a Metadata request selects by name.
pub(crate) fn topics_by_name(request: &MetadataRequest, version: i16) -> Vec<&str> {
    RequestedTopics::of(request, version).names(version)
}

/// Returns whether the response to a request has too many topics and partitions to be built in one step.
pub(crate) fn exceeds_step(request: &MetadataRequest, version: i16, image: &Image) -> bool {
    let find = |topic: &MetadataRequestTopic| {
        image.topics.by_id(topic.topic_id).or_else(|| image.topics.by_name(topic.name.as_deref()?))
    };
    let entries = match RequestedTopics::of(request, version) {
        RequestedTopics::All => image.topics.len() + image.topics.partition_count(),
        RequestedTopics::Topics(topics) => topics.iter().filter_map(find).map(|topic| topic.partitions.len()).sum(),
    };
    entries > ENTRIES_PER_STEP
}

fn by_id(topics: &[MetadataRequestTopic], version: i16) -> bool {
    version >= 12 && topics.iter().any(|topic| !topic.topic_id.is_zero())
}

/// Handles Metadata: returns the brokers and the requested topics. A topic requested several times appears once.
pub(crate) fn handle(view: View<'_>, request: &MetadataRequest) -> MetadataResponse {
    let version = view.request.version;
    let operations =
        if request.include_topic_authorized_operations { ALL_TOPIC_OPERATIONS } else { AUTHORIZED_OPERATIONS_OMITTED };
    let topics = match RequestedTopics::of(request, version) {
        RequestedTopics::All => {
            let includes_hidden = HIDDEN_TOPICS_TAG.is_in(&request.unknown_tagged_fields);
            let viewer = if includes_hidden { Viewer::Broker } else { Viewer::of(view.request) };
            let visible = view.image.topics.iter().filter(|topic| viewer.sees(view.image, &topic.name));
            visible.map(|topic| describe_topic(view, topic, operations)).collect()
        }
        RequestedTopics::Topics(topics) => {
            let would_create = version < 4 || request.allow_auto_topic_creation;
            describe_requested_topics(view, topics, would_create, operations)
        }
    };

    MetadataResponse {
        brokers: brokers(view),
        cluster_id: Some(view.config.cluster_id.clone()),
        controller_id: view.any_live_broker(),
        topics,
        cluster_authorized_operations: if (8..=10).contains(&version) && request.include_cluster_authorized_operations {
            ALL_CLUSTER_OPERATIONS
        } else {
            AUTHORIZED_OPERATIONS_OMITTED
        },
        ..Default::default()
    }
}

fn brokers(view: View<'_>) -> Vec<MetadataResponseBroker> {
    let unfenced = view.image.brokers.iter().filter(|(_, broker)| !broker.is_fenced);
    let reachable = unfenced.filter_map(|(id, broker)| {
        let (host, port) = view.address(*id, broker)?;
        Some(MetadataResponseBroker { node_id: id.get(), host, port, rack: broker.rack.clone(), ..Default::default() })
    });
    reachable.collect()
}

fn describe_requested_topics(
    view: View<'_>,
    topics: &[MetadataRequestTopic],
    would_create: bool,
    operations: i32,
) -> Vec<MetadataResponseTopic> {
    // Remove duplicates by sorting, which is faster than building a set. Speed matters because a request can list a
    // million topics, and the node does nothing else while handling it.
    if by_id(topics, view.request.version) {
        let ids = topics.iter().filter(|topic| !topic.topic_id.is_zero()).map(|topic| topic.topic_id);
        let mut ids: Vec<_> = ids.collect();
        ids.order();
        ids.dedup();

        return ids
            .into_iter()
            .map(|id| match Viewer::of(view.request).find(view.image, TopicRef::Id(id)).ok() {
                Some(topic) => describe_topic(view, topic, operations),
                None => MetadataResponseTopic {
                    error_code: ErrorCode::UnknownTopicId as i16,
                    name: None,
                    topic_id: id,
                    topic_authorized_operations: AUTHORIZED_OPERATIONS_OMITTED,
                    ..Default::default()
                },
            })
            .collect();
    }

    let mut names: Vec<&str> = topics.iter().filter_map(|topic| topic.name.as_deref()).collect();
    names.order();
    names.dedup();

    // KafkaJS keeps asking for every topic that it has used, and drops a response in which one has an error. A deleted
    // topic that does not come back would therefore stop its writes to all others (ADR 0052).
    let expects_creation = would_create && view.config.auto_create_topics_enable;
    if expects_creation && view.request.version <= LAST_VERSION_OF_KAFKAJS && names.len() > 1 {
        names.retain(|name| !view.image.deleted_names.contains(name));
    }

    names.into_iter().map(|name| by_name(view, name, would_create, operations)).collect()
}

fn by_name(view: View<'_>, name: &str, would_create: bool, operations: i32) -> MetadataResponseTopic {
    if let Ok(topic) = Viewer::of(view.request).find(view.image, TopicRef::Name(name)) {
        return describe_topic(view, topic, operations);
    }

    // A producer that has moved before its topic must fail at once (ADR 0042). After a POLICY_VIOLATION in the metadata,
    // Java and librdkafka would keep waiting.
    let is_reserved = would_create && !names::is_internal(name) && view.image.configs.is_in_mirror_source(name);
    let code = if is_reserved || names::check(name).is_err() {
        ErrorCode::InvalidTopicException
    } else {
        ErrorCode::UnknownTopicOrPartition
    };
    MetadataResponseTopic {
        error_code: code as i16,
        name: Some(name.to_string()),
        is_internal: names::is_internal(name),
        topic_authorized_operations: operations,
        ..Default::default()
    }
}

fn describe_topic(view: View<'_>, topic: &Topic, operations: i32) -> MetadataResponseTopic {
    MetadataResponseTopic {
        name: Some(topic.name.to_string()),
        topic_id: topic.id,
        is_internal: names::is_internal(&topic.name),
        partitions: topic.iter().map(|(id, state)| partition(view, id, state)).collect(),
        topic_authorized_operations: operations,
        ..Default::default()
    }
}

fn partition(view: View<'_>, id: PartitionId, state: &Partition) -> MetadataResponsePartition {
    let version = view.request.version;
    let (leader, mut code) = match state.leader {
        Some(leader) => match view.image.brokers.get(&leader) {
            Some(broker) if broker.endpoints.contains_key(&*view.request.origin.listener) => {
                (leader.get(), ErrorCode::None)
            }
            Some(_) if version >= 6 => (-1, ErrorCode::ListenerNotFound),
            Some(_) | None => (-1, ErrorCode::LeaderNotAvailable),
        },
        None => (-1, ErrorCode::LeaderNotAvailable),
    };

    let mut replicas = node_ids_to_wire(&state.replicas);
    let mut isr = node_ids_to_wire(&state.isr);
    if version == 0 {
        let is_alive = |id: &i32| view.image.is_unfenced(ottla_protocol::ids::NodeId::new(*id));
        replicas.retain(is_alive);
        isr.retain(is_alive);

        let has_offline_replicas = replicas.len() < state.replicas.len() || isr.len() < state.isr.len();
        if code == ErrorCode::None && has_offline_replicas {
            code = ErrorCode::ReplicaNotAvailable;
        }
    }

    MetadataResponsePartition {
        error_code: code as i16,
        partition_index: id.get(),
        leader_id: leader,
        leader_epoch: state.leader_epoch.get(),
        replica_nodes: replicas,
        isr_nodes: isr,
        offline_replicas: view.offline_replicas(state),
        ..Default::default()
    }
}
