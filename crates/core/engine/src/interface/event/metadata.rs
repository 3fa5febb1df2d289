//! Events of the controller, the quorum and the cluster metadata.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::acl::Acl;
use ottla_access::scram::ScramMechanism;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionId, TopicId};

use super::Caller;
use super::operation::ControllerOperation;

/// The cause of a metadata event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MetadataCause {
    /// A client request.
    Request(Arc<Caller>),
    /// The record at this offset, written by a controller on another node.
    Record(Offset),
    /// The given broker sent no heartbeat within the session timeout.
    SessionExpired(NodeId),
    /// The given node's process has died.
    ProcessDied(NodeId),
    /// An operation of the active controller that no client has requested.
    Operation(ControllerOperation),
    /// The local node's own lifecycle: startup, election or registration.
    Node,
}

/// A metadata event for the node's event stream.
#[derive(Debug, Clone, PartialEq)]
pub struct MetadataEvent {
    /// The cause of the event.
    pub cause: MetadataCause,
    /// The type and details of the event.
    pub kind: MetadataEventKind,
}

/// The types of metadata events.
#[derive(Debug, Clone, PartialEq)]
pub enum MetadataEventKind {
    /// This node became the quorum leader in a new epoch (`ctrl.elected`).
    ControllerElected {
        /// The new leader.
        node: NodeId,
        /// The quorum's epoch.
        epoch: i32,
    },
    /// A metadata record was committed (`meta.appended`).
    RecordCommitted {
        /// The record's offset in the metadata log.
        offset: Offset,
        /// Kafka's name for the record type, such as `TOPIC_RECORD`.
        record_type: &'static str,
    },
    /// A metadata snapshot was written to disk.
    SnapshotWritten {
        /// The snapshot's end offset (exclusive).
        end_offset: Offset,
    },
    /// A broker registered and is initially fenced (`broker.started`).
    BrokerRegistered {
        /// The broker.
        node: NodeId,
        /// The new broker epoch.
        epoch: BrokerEpoch,
    },
    /// A broker was unfenced (`broker.unfenced`).
    BrokerUnfenced {
        /// The broker.
        node: NodeId,
    },
    /// A broker was fenced (`broker.fenced`).
    BrokerFenced {
        /// The broker.
        node: NodeId,
    },
    /// A broker was unregistered (`broker.unregistered`).
    BrokerUnregistered {
        /// The broker.
        node: NodeId,
    },
    /// A feature's level was finalized (`feature.changed`).
    FeatureChanged {
        /// The feature, such as `metadata.version`.
        name: String,
        /// The new level.
        level: i16,
    },
    /// A topic was created (`topic.created`).
    TopicCreated {
        /// The topic's name.
        topic: Arc<str>,
        /// The topic's id.
        topic_id: TopicId,
        /// The number of partitions.
        partitions: u32,
        /// The number of replicas per partition.
        replication_factor: u32,
    },
    /// A topic could not be auto-created (`topic.failed`). Reported at most once every ten minutes per topic, not on
    /// every retry.
    TopicNotCreated {
        /// The topic's name.
        topic: Arc<str>,
        /// The error that CreateTopics would return.
        code: ErrorCode,
        /// An explanation for the operator.
        reason: String,
    },
    /// A topic was deleted (`topic.deleted`).
    TopicDeleted {
        /// The topic's name.
        topic: Arc<str>,
        /// The topic's id.
        topic_id: TopicId,
    },
    /// Partitions were added to a topic (`topic.resized`).
    TopicResized {
        /// The topic's name.
        topic: Arc<str>,
        /// The previous partition count.
        old: u32,
        /// The new partition count.
        new: u32,
    },
    /// `min.insync.replicas` in `server.properties` is overridden by the cluster-wide default (`config.overridden`).
    MinInsyncReplicasOverridden {
        /// The value in `server.properties`.
        configured: String,
        /// The cluster-wide value. Change it with `kafka-configs --entity-type brokers --entity-default`.
        effective: String,
    },
    /// The balancer has started, redirected or cancelled the move of a partition (`balancer.moving`).
    AutomaticMove {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The replicas before, or those of the move that is replaced.
        from: Vec<NodeId>,
        /// The new replicas.
        to: Vec<NodeId>,
        /// Why the partition moves.
        reason: String,
    },
    /// The balancer has begun a step in replacing a voter (`balancer.replacing.voter`).
    VoterReplacement {
        /// The voter that has been down for too long.
        dead: NodeId,
        /// The controller that is being added, or `None` if the dead voter is being removed.
        spare: Option<NodeId>,
    },
    /// The balancer makes no moves for now (`balancer.paused`).
    BalancerPaused {
        /// What it waits for.
        reason: String,
    },
    /// The quorum has had no leader for some time (`ctrl.missing`).
    ControllerMissing {
        /// The reporting node.
        node: NodeId,
        /// The ids of the voters.
        voters: String,
    },
    /// The quorum has a leader again (`ctrl.found`).
    ControllerFound {
        /// The reporting node.
        node: NodeId,
    },
    /// This node is the quorum leader but has no controller listener for the other brokers to connect to
    /// (`ctrl.unreachable`).
    ControllerUnreachable {
        /// This node.
        node: NodeId,
        /// The ids of the other brokers.
        brokers: String,
    },
    /// This broker lacks listeners that all other brokers have (`listeners.missing`).
    ListenersMissing {
        /// This broker.
        node: NodeId,
        /// The listener names, separated by commas.
        listeners: String,
    },
    /// This controller may lack votes or records that it once had, and does not vote until it has recovered
    /// (`voter.recovering`).
    VoterRecovering {
        /// This node.
        node: NodeId,
    },
    /// This controller has re-fetched the metadata log that it lost, and may vote again (`voter.recovered`).
    VoterRecovered {
        /// This node.
        node: NodeId,
    },
    /// A broker that is also a controller of a static quorum was unregistered (`voter.unregistered`).
    VoterUnregistered {
        /// The unregistered broker.
        node: NodeId,
    },
    /// A file of this node's metadata log is damaged (`meta.damaged`).
    MetadataDamaged {
        /// This node.
        node: NodeId,
        /// The file and the offsets.
        detail: String,
    },
    /// This node has replaced the damaged files of its metadata log (`meta.repaired`).
    MetadataRepaired {
        /// This node.
        node: NodeId,
    },
    /// `controller.quorum.voters` differs from the voter set in the metadata log (`voters.differ`).
    VotersDiffer {
        /// This node.
        node: NodeId,
        /// The ids in the configuration.
        configured: String,
        /// The ids in the metadata log.
        voters: String,
    },
    /// The controller elected a leader by comparing the replicas' logs (`recovery.elected`).
    UncleanRecovery {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The replica with the best log.
        leader: NodeId,
        /// What each replica reported, for the operator.
        logs: String,
    },
    /// The replicas' logs have diverged, and only an operator can tell which has the committed records
    /// (`recovery.disputed`).
    RecoveryDisputed {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The partition's leader epoch, in which it has no leader.
        leader_epoch: LeaderEpoch,
        /// The replica that an unclean election would choose.
        best: NodeId,
        /// What each replica reported, for the operator.
        logs: String,
    },
    /// Leaderless partitions are waiting for replicas that may have more records (`recovery.waiting`).
    RecoveryWaiting {
        /// The topic of one waiting partition, given as an example.
        topic: Arc<str>,
        /// The index of the example partition.
        partition: PartitionId,
        /// What each replica of the example partition reported, for the operator.
        logs: String,
        /// How many partitions this event covers.
        partitions: usize,
    },
    /// A configuration changed (`config.changed`).
    ConfigChanged {
        /// The resource type and name: `TOPIC orders`, `BROKER 1` or `BROKER default`.
        resource: String,
        /// The key.
        key: String,
        /// The previous value, or `None` if there was no override. Masked for sensitive keys.
        old: Option<String>,
        /// The new value, or `None` if the override was removed. Masked for sensitive keys.
        new: Option<String>,
    },
    /// An ACL was created (`acl.created`).
    AclCreated(Arc<Acl>),
    /// An ACL was deleted (`acl.deleted`).
    AclDeleted(Arc<Acl>),
    /// The cluster has ACLs, but this node has no authorizer (`acl.unenforced`). Reported once after each start.
    AclsNotEnforced {
        /// This node.
        node: NodeId,
    },
    /// A SCRAM credential was created or replaced (`credential.set`).
    CredentialSet {
        /// The user's name.
        user: String,
        /// The credential's mechanism.
        mechanism: ScramMechanism,
    },
    /// A SCRAM credential was deleted (`credential.deleted`).
    CredentialDeleted {
        /// The user's name.
        user: String,
        /// The credential's mechanism.
        mechanism: ScramMechanism,
    },
    /// A client quota was set or removed (`quota.changed`).
    QuotaChanged {
        /// The clients that the quota applies to, such as `user=ann,client-id=<default>`.
        entity: String,
        /// The quota's key.
        key: String,
        /// The previous value, if any.
        old: Option<f64>,
        /// The new value, or `None` if the quota was removed.
        new: Option<f64>,
    },
    /// A broker left or joined a partition's ISR (`isr.shrunk`, `isr.expanded`).
    IsrChanged {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The broker.
        broker: NodeId,
        /// Whether it joined.
        has_joined: bool,
        /// The new ISR.
        isr: Vec<NodeId>,
    },
    /// A reassignment began, changed or ended (`reassignment.started`, `reassignment.finished`).
    ReplicasChanged {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The replicas before.
        from: Vec<NodeId>,
        /// The replicas now, including those that are being added or removed.
        to: Vec<NodeId>,
        /// Whether replicas are still being added or removed.
        is_running: bool,
    },
    /// A partition has a new leader or became leaderless (`leader.elected`, `part.offline`).
    LeaderChanged {
        /// The topic's name.
        topic: Arc<str>,
        /// The partition.
        partition: PartitionId,
        /// The previous leader.
        from: Option<NodeId>,
        /// The new leader.
        to: Option<NodeId>,
        /// The new leader epoch.
        epoch: LeaderEpoch,
    },
}
