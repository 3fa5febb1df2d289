//! Events of the controller, the quorum and the cluster metadata.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::acl::Acl;
use ottla_access::scram::ScramMechanism;
use ottla_extension::event::names::*;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionId, TopicId};

use super::level::Level::{Alarm, Info, Notice, Trace};
use super::operation::ControllerOperation;
use super::table::events;
use super::{Caller, id};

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

events! {
    /// The types of metadata events. `reason`, `detail` and `logs` are text for the operator. `logs` says what each
    /// replica has reported.
    #[derive(Debug, Clone, PartialEq)]
    pub enum MetadataEventKind;

    /// This node became the quorum leader in a new epoch.
    ControllerElected { node: NodeId, epoch: i32 } => Notice, CTRL_ELECTED, on id::controller(node), { node, epoch };

    /// A metadata record was committed. `record_type` is Kafka's name for it, such as `TOPIC_RECORD`.
    RecordCommitted { offset: Offset, record_type: &'static str }
        => Trace, META_APPENDED, on "ctrl".into(), { offset, record_type };

    /// A snapshot of the metadata below `end_offset` was written to disk.
    SnapshotWritten { end_offset: Offset } => Info, META_SNAPSHOT, on "ctrl".into(), { end_offset };

    /// A broker registered and is initially fenced.
    BrokerRegistered { node: NodeId, epoch: BrokerEpoch } => Info, BROKER_STARTED, on id::broker(node), { epoch };

    /// A broker was unfenced.
    BrokerUnfenced { node: NodeId } => Notice, BROKER_UNFENCED, on id::broker(node), {};

    /// A broker was fenced.
    BrokerFenced { node: NodeId } => Notice, BROKER_FENCED, on id::broker(node), {};

    /// A broker was unregistered.
    BrokerUnregistered { node: NodeId } => Notice, BROKER_UNREGISTERED, on id::broker(node), {};

    /// The level of a feature, such as `metadata.version`, was finalized.
    FeatureChanged { name: String, level: i16 } => Info, FEATURE_CHANGED, on id::cluster(), { key: name, new: level };

    /// A topic was created.
    TopicCreated { topic: Arc<str>, topic_id: TopicId, partitions: u32, replication_factor: u32 }
        => Notice, TOPIC_CREATED, on id::topic(topic), { topic, topic_id, partitions, rf: replication_factor };

    /// A topic could not be auto-created. `code` is the error that CreateTopics would return. Reported at most once
    /// every ten minutes per topic, not on every retry.
    TopicNotCreated { topic: Arc<str>, code: ErrorCode, reason: String }
        => Alarm, TOPIC_FAILED, on id::topic(topic), { topic, code, reason };

    /// A topic was deleted.
    TopicDeleted { topic: Arc<str>, topic_id: TopicId }
        => Notice, TOPIC_DELETED, on id::topic(topic), { topic, topic_id };

    /// The partition count of a topic was raised.
    TopicResized { topic: Arc<str>, old: u32, new: u32 }
        => Notice, TOPIC_RESIZED, on id::topic(topic), { topic, old, new };

    /// A node has started with a property that a dynamic config overrides. Change that with `ottla config`.
    ConfigOverridden { key: String, configured: String, effective: String }
        => Alarm, CONFIG_OVERRIDDEN, on "BROKER default".into(), { key, configured, effective };

    /// The balancer has started, redirected or cancelled the move of a partition. `from` has the replicas before, or
    /// those of the move that is replaced.
    AutomaticMove { topic: Arc<str>, partition: PartitionId, from: Vec<NodeId>, to: Vec<NodeId>, reason: String }
        => Notice, BALANCER_MOVING, on id::partition(topic, partition), { from, to, reason };

    /// The balancer has begun a step in replacing a voter that has been down for too long. It adds the controller
    /// `spare`, or else removes the dead voter.
    VoterReplacement { dead: NodeId, spare: Option<NodeId> }
        => Notice, BALANCER_REPLACING_VOTER, on id::controller(dead),
        { step: if spare.is_some() { "add" } else { "remove" }, spare };

    /// The balancer makes no moves for now. `reason` is what it waits for.
    BalancerPaused { reason: String } => Alarm, BALANCER_PAUSED, on id::cluster(), { reason };

    /// The quorum has had no leader for some time, as seen by `node`. `voters` has their ids.
    ControllerMissing { node: NodeId, voters: String } => Alarm, CTRL_MISSING, on id::controller(node), {
        voters,
        reason: "a majority of the controllers is down or unreachable. Existing leaders keep running, but topics and \
                 ISRs cannot change and failed leaders are not replaced. Start the missing voters; a new cluster needs \
                 all of controller.quorum.voters for its first election. If most voters have lost their disks, see \
                 ottla recover --help",
    };

    /// The quorum has a leader again, as seen by `node`.
    ControllerFound { node: NodeId } => Notice, CTRL_FOUND, on id::controller(node), {};

    /// This node is the quorum leader but has no controller listener for the other `brokers` to connect to.
    ControllerUnreachable { node: NodeId, brokers: String } => Alarm, CTRL_UNREACHABLE, on id::controller(node), {
        brokers,
        reason: "this node is the controller, but the other brokers cannot reach it; start it with --controller-port",
    };

    /// This broker lacks listeners that all other brokers have. Their names are separated by commas.
    ListenersMissing { node: NodeId, listeners: String } => Alarm, LISTENERS_MISSING, on id::broker(node), {
        listeners,
        reason: "clients of these listeners cannot reach this broker's partitions; add each listener to the listeners \
                 setting",
    };

    /// This controller may lack votes or records that it once had, and does not vote until it has recovered.
    VoterRecovering { node: NodeId } => Alarm, VOTER_RECOVERING, on id::controller(node), {
        reason: "this controller is new, or has lost part of its metadata log or its quorum-state. It fetches the log \
                 from the other voters and does not vote until it has caught up. If the other voters cannot form a \
                 majority by themselves, start all of them. The only voter waits for all of \
                 controller.quorum.bootstrap.servers",
    };

    /// This controller has re-fetched the metadata log that it lost, and may vote again.
    VoterRecovered { node: NodeId } => Notice, VOTER_RECOVERED, on id::controller(node), {};

    /// A broker that is also a controller of a static quorum was unregistered.
    VoterUnregistered { node: NodeId } => Alarm, VOTER_UNREGISTERED, on id::controller(node), {
        reason: "this broker is also a controller of a static quorum, and unregistering does not remove a voter. Keep \
                 it running with process.roles=controller, or replace it in place; if the other voters are retired \
                 too, the quorum loses its majority. See `ottla docs operate/migrate-machines`",
    };

    /// A file of this node's metadata log is damaged. `detail` has the file and the offsets.
    MetadataDamaged { node: NodeId, detail: String } => Alarm, META_DAMAGED, on id::controller(node), {
        detail,
        reason: "the node replaces the file and keeps the old one with the suffix .damaged-N. Check the disk, and \
                 delete that file when it is no longer needed",
    };

    /// This node has replaced the damaged files of its metadata log.
    MetadataRepaired { node: NodeId } => Notice, META_REPAIRED, on id::controller(node), {};

    /// The ids in this node's `controller.quorum.voters` differ from the `voters` in the metadata log.
    VotersDiffer { node: NodeId, configured: String, voters: String }
        => Alarm, VOTERS_DIFFER, on id::controller(node), {
            configured,
            voters,
            reason: "controller.quorum.voters differs from the voters in the metadata log, which take precedence. \
                     Listed controllers are added once they have caught up; remove others with \
                     `ottla cluster voter remove`",
        };

    /// The controller compared the replicas' logs, and elected the replica with the best one.
    UncleanRecovery { topic: Arc<str>, partition: PartitionId, leader: NodeId, logs: String }
        => Alarm, RECOVERY_ELECTED, on id::partition(topic, partition), { leader, logs };

    /// The replicas' logs have diverged, and only an operator can tell which has the committed records. The partition
    /// has no leader in `leader_epoch`. An unclean election would choose `best`.
    RecoveryDisputed { topic: Arc<str>, partition: PartitionId, leader_epoch: LeaderEpoch, best: NodeId, logs: String }
        => Alarm, RECOVERY_DISPUTED, on id::partition(topic, partition), {
            leader_epoch,
            best,
            logs,
            reason: "the replicas' logs have diverged, and nothing shows which has the committed records. If a disk \
                     was restored from a backup, stop its broker first. Then run \
                     `ottla partition elect TOPIC --partition N --unclean`",
        };

    /// That many leaderless `partitions` are waiting for replicas that may have more records. The other fields describe
    /// one of them, as an example.
    RecoveryWaiting { topic: Arc<str>, partition: PartitionId, logs: String, partitions: usize }
        => Alarm, RECOVERY_WAITING, on id::partition(topic, partition), {
            partitions,
            logs,
            reason: "an unavailable replica may hold committed records that the others lack. Start its broker, and \
                     check that the controller can reach its inter-broker listener. If at least half of the replicas \
                     have reported and one of them was in sync, the best log is elected after \
                     ottla.unclean.recovery.timeout.ms. To elect it now and accept data loss, run \
                     `ottla partition elect TOPIC --partition N --unclean`",
        };

    /// A config of a resource changed, such as `TOPIC orders`, `BROKER 1` or `BROKER default`. A value is `None` if
    /// there is no override, and is masked for a sensitive key.
    ConfigChanged { resource: String, key: String, old: Option<String>, new: Option<String> }
        => Notice, CONFIG_CHANGED, on resource.clone(), { key, old, new };

    /// An ACL was created.
    AclCreated(acl: Arc<Acl>) => Notice, ACL_CREATED, on id::cluster(), { acl };

    /// An ACL was deleted.
    AclDeleted(acl: Arc<Acl>) => Notice, ACL_DELETED, on id::cluster(), { acl };

    /// The cluster has ACLs, but this node has no authorizer. Reported once after each start.
    AclsNotEnforced { node: NodeId } => Alarm, ACL_UNENFORCED, on id::broker(node), {
        reason: "the cluster has ACLs, but this node has no authorizer and allows every operation. Set \
                 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and restart the node",
    };

    /// A SCRAM credential was created or replaced.
    CredentialSet { user: String, mechanism: ScramMechanism }
        => Notice, CREDENTIAL_SET, on id::cluster(), { user, mechanism: mechanism.name() };

    /// A SCRAM credential was deleted.
    CredentialDeleted { user: String, mechanism: ScramMechanism }
        => Notice, CREDENTIAL_DELETED, on id::cluster(), { user, mechanism: mechanism.name() };

    /// A quota was set or removed. `entity` has the clients that it applies to, such as `user=ann,client-id=<default>`.
    QuotaChanged { entity: String, key: String, old: Option<f64>, new: Option<f64> }
        => Notice, QUOTA_CHANGED, on id::cluster(), { entity, key, old, new };

    /// A broker left or joined a partition's ISR, which is now `isr`.
    IsrChanged { topic: Arc<str>, partition: PartitionId, broker: NodeId, has_joined: bool, isr: Vec<NodeId> }
        => Info, if *has_joined { ISR_EXPANDED } else { ISR_SHRUNK }, on id::partition(topic, partition),
        { broker, isr };

    /// A reassignment began, changed or ended. While it is running, `to` includes the replicas that are being added or
    /// removed.
    ReplicasChanged { topic: Arc<str>, partition: PartitionId, from: Vec<NodeId>, to: Vec<NodeId>, is_running: bool }
        => Info, if *is_running { REASSIGNMENT_STARTED } else { REASSIGNMENT_FINISHED },
        on id::partition(topic, partition), { from, to };

    /// A partition has a new leader or became leaderless. The latter is no alarm, because it happens at every startup.
    /// A real replica failure raises one through `PartitionOffline`.
    LeaderChanged {
        topic: Arc<str>, partition: PartitionId, from: Option<NodeId>, to: Option<NodeId>, epoch: LeaderEpoch,
    } => Info, if to.is_some() { LEADER_ELECTED } else { PART_OFFLINE }, on id::partition(topic, partition),
        { from, to, epoch };
}
