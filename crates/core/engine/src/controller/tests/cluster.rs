//! Test cluster: node 1 is a real broker and controller, and the test simulates all other brokers.

use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::frame::encode_response;
use ottla_protocol::ids::{NodeId, PartitionId, TopicId, Uuid};
use ottla_protocol::messages::alter_partition_reassignments_request::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use ottla_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use ottla_protocol::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    MetadataRecord, RequestBody, ResponseBody, broker_registration_request,
};

use crate::metadata::tests::driver::Node;
use crate::metadata::{FEATURES, Partition};
use crate::quorum::raft::batches::{Content, decode};

/// The name of the controller listener.
pub(crate) const CONTROLLER: &str = "CONTROLLER";

/// The state of a simulated broker.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Broker {
    pub(crate) epoch: i64,
}

pub(crate) struct Cluster {
    pub(crate) node: Node,
    pub(crate) brokers: OrdMap<i32, Broker>,
    /// Whether brokers register with a [`listener`].
    pub(crate) has_listeners: bool,
    last_incarnation: u128,
    /// The number of metadata batches that `take_records` has already returned.
    seen: usize,
}

impl Cluster {
    /// Starts node 1, then registers and unfences the given brokers.
    pub(crate) fn new(brokers: &[i32]) -> Self {
        Self::with(brokers, &[("min.insync.replicas", "2")])
    }

    pub(crate) fn with(brokers: &[i32], properties: &[(&str, &str)]) -> Self {
        let listeners = ("listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093");
        let properties: Vec<_> = [listeners].iter().chain(properties).copied().collect();
        let mut cluster = Self {
            node: Node::with(&properties),
            brokers: OrdMap::new(),
            has_listeners: false,
            last_incarnation: 100,
            seen: 0,
        };
        for id in brokers {
            cluster.start(*id);
        }
        cluster.take_records();
        cluster
    }

    /// Sends a request to the controller listener at the latest version, and expects an immediate response.
    pub(crate) fn request(&mut self, body: impl Into<RequestBody>) -> ResponseBody {
        let body = body.into();
        let version = *body.api_key().stable_versions().end();
        let id = self.node.send_to(CONTROLLER, version, body);
        let response = self.node.take_response(id).expect("a response");
        encode_response(1, version, &response).expect("the response encodes at the request's version");
        response
    }

    /// Builds a broker's registration request. The log directory id is derived from the broker id.
    pub(crate) fn registration(id: i32, incarnation: u128) -> BrokerRegistrationRequest {
        let feature = |feature: &crate::metadata::Feature| broker_registration_request::Feature {
            name: feature.name.into(),
            min_supported_version: feature.min,
            max_supported_version: feature.max,
            ..Default::default()
        };
        BrokerRegistrationRequest {
            broker_id: id,
            cluster_id: "cluster".into(),
            incarnation_id: Uuid::from_u128(incarnation),
            features: FEATURES.iter().map(feature).collect(),
            log_dirs: vec![log_dir(id)],
            previous_broker_epoch: -1,
            ..Default::default()
        }
    }

    pub(crate) fn register(&mut self, request: BrokerRegistrationRequest) -> BrokerRegistrationResponse {
        let id = request.broker_id;
        let ResponseBody::BrokerRegistration(response) = self.request(request) else { panic!() };
        if response.error_code == 0 {
            self.brokers.insert(id, Broker { epoch: response.broker_epoch });
        }
        response
    }

    /// Registers a new incarnation of a broker. `is_clean` is whether the previous incarnation shut down cleanly.
    pub(crate) fn register_new_incarnation(&mut self, id: i32, is_clean: bool) -> BrokerRegistrationResponse {
        self.last_incarnation += 1;
        let previous = self.brokers.get(&id).map_or(-1, |broker| broker.epoch);
        let previous_broker_epoch = if is_clean { previous } else { -1 };
        let registration = Self::registration(id, self.last_incarnation);
        let listeners = if self.has_listeners { vec![listener(id)] } else { Vec::new() };
        self.register(BrokerRegistrationRequest { previous_broker_epoch, listeners, ..registration })
    }

    /// Registers and unfences a broker.
    pub(crate) fn start(&mut self, id: i32) {
        assert_eq!(self.register_new_incarnation(id, false).error_code, 0);
        assert!(!self.send_heartbeat(id).is_fenced);
    }

    /// Sends the heartbeat of a caught-up broker that requests neither fencing nor shutdown.
    pub(crate) fn send_heartbeat(&mut self, id: i32) -> BrokerHeartbeatResponse {
        self.heartbeat(id, |_| {})
    }

    pub(crate) fn heartbeat(
        &mut self,
        id: i32,
        edit: impl FnOnce(&mut BrokerHeartbeatRequest),
    ) -> BrokerHeartbeatResponse {
        let mut request = BrokerHeartbeatRequest {
            broker_id: id,
            broker_epoch: self.brokers[&id].epoch,
            current_metadata_offset: self.node.image().end_offset.get() - 1,
            ..Default::default()
        };
        edit(&mut request);
        let ResponseBody::BrokerHeartbeat(response) = self.request(request) else { panic!() };
        response
    }

    /// Creates a topic with the given replica assignment.
    pub(crate) fn create(&mut self, name: &str, replicas: &[&[i32]]) -> TopicId {
        let response = self.node.call(7, create_topics_request(name, replicas));
        assert_eq!(response.topics[0].error_code, 0, "{:?}", response.topics[0].error_message);
        self.take_records();
        response.topics[0].topic_id
    }

    /// Reassigns partition 0 of a topic, or cancels the reassignment if `replicas` is `None`. Returns the error code.
    pub(crate) fn reassign(&mut self, topic: &str, replicas: Option<Vec<i32>>) -> i16 {
        self.reassign_with(topic, replicas, AlterPartitionReassignmentsRequest::default())
    }

    /// Like [`Self::reassign`], with the other fields taken from `request`.
    pub(crate) fn reassign_with(
        &mut self,
        topic: &str,
        replicas: Option<Vec<i32>>,
        request: AlterPartitionReassignmentsRequest,
    ) -> i16 {
        let partitions = vec![ReassignablePartition { replicas, ..Default::default() }];
        let topics = vec![ReassignableTopic { name: topic.into(), partitions, ..Default::default() }];
        self.node.call(1, AlterPartitionReassignmentsRequest { topics, ..request }).responses[0].partitions[0]
            .error_code
    }

    pub(crate) fn partition(&self, topic: &str, index: i32) -> &Partition {
        self.node.image().topics.by_name(topic).unwrap().partition(PartitionId::new(index)).unwrap()
    }

    /// Returns a partition's leader, ISR and ELR.
    pub(crate) fn state(&self, topic: &str, index: i32) -> (Option<i32>, Vec<i32>, Vec<i32>) {
        let partition = self.partition(topic, index);
        let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.get()).collect();
        (partition.leader.map(NodeId::get), ids(&partition.isr), ids(&partition.eligible_leader_replicas))
    }

    /// Returns the metadata records written since the last call, grouped by batch.
    pub(crate) fn take_records(&mut self) -> Vec<Vec<MetadataRecord>> {
        let batches = self.node.disk.log.iter().flat_map(|bytes| decode(bytes).unwrap());
        let new: Vec<_> = batches.skip(self.seen).collect();
        self.seen += new.len();
        let record = |content| match content {
            Content::Record(record) => Some(record),
            Content::Control(_) => None,
        };
        new.into_iter()
            .map(|batch| batch.entries.into_iter().filter_map(|entry| record(entry.content)).collect())
            .collect()
    }
}

/// Builds a CreateTopics request with the given replica assignment.
pub(crate) fn create_topics_request(name: &str, replicas: &[&[i32]]) -> CreateTopicsRequest {
    let assignment = |(index, brokers): (i32, &&[i32])| CreatableReplicaAssignment {
        partition_index: index,
        broker_ids: brokers.to_vec(),
        ..Default::default()
    };
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..).zip(replicas).map(assignment).collect(),
        ..Default::default()
    };
    CreateTopicsRequest { topics: vec![topic], ..Default::default() }
}

/// A broker's listener. Its port is the broker's id.
pub(crate) fn listener(id: i32) -> broker_registration_request::Listener {
    let name = "PLAINTEXT".into();
    let port = u16::try_from(id).unwrap();
    broker_registration_request::Listener { name, port, ..Default::default() }
}

/// Returns the id of a node's log directory.
pub(crate) fn log_dir(node: i32) -> Uuid {
    Uuid::from_u128(u128::from(node.unsigned_abs()) << 64)
}
