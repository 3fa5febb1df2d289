//! The names, levels, subjects and fields of events, as they appear in logs and in the web explorer's JSON API.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

use super::field::FieldValue;
use super::group;
use super::kind::{EventKind, ExpiryReason, GroupChange, Isolation};
use super::level::Level;
use super::metadata::MetadataEventKind;
use super::modern_group;

const ACLS_NOT_ENFORCED: &str = "the cluster has ACLs, but this node has no authorizer and allows every operation. Set \
     authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and restart the node";
const VOTER_RECOVERING: &str = "this controller is new, or has lost part of its metadata log or its quorum-state. It \
     fetches the log from the other voters and does not vote until it has caught up. If the other voters cannot form a \
     majority by themselves, start all of them. The only voter waits for all of controller.quorum.bootstrap.servers";
const VOTER_UNREGISTERED: &str = "this broker is also a controller of a static quorum, and unregistering does not \
     remove a voter. Keep it running with process.roles=controller, or replace it in place; if the other voters are \
     retired too, the quorum loses its majority. See `ottla docs operate/migrate-machines`";
const METADATA_DAMAGED: &str = "the node replaces the file and keeps the old one with the suffix .damaged-N. Check the \
     disk, and delete that file when it is no longer needed";
const VOTERS_DIFFER: &str = "controller.quorum.voters differs from the voters in the metadata log, which take \
     precedence. Listed controllers are added once they have caught up; remove others with \
     `ottla cluster voter remove`";

const DUPLICATE_BROKER_ID: &str =
    "a broker with this id still has an active session: either this node's previous incarnation or another node";
const CONTROLLED_SHUTDOWN_FAILED: &str =
    "the controller did not respond; partitions led by this broker have no leader until the controller fences it";
const UNDER_MIN_ISR: &str =
    "the ISR is smaller than min.insync.replicas; writes with acks=all are rejected until more replicas catch up";
const RECOVERY_WAITING: &str = "an unavailable replica may hold committed records that the others lack. Start its \
     broker, and check that the controller can reach its inter-broker listener. If at least half of the replicas have \
     reported and one of them was in sync, the best log is elected after ottla.unclean.recovery.timeout.ms. To elect \
     it now and accept data loss, run `ottla partition elect TOPIC --partition N --unclean`";
const RECOVERY_DISPUTED: &str = "the replicas' logs have diverged, and nothing shows which has the committed records. \
     If a disk was restored from a backup, stop its broker first. Then run \
     `ottla partition elect TOPIC --partition N --unclean`";
const NO_ACTIVE_CONTROLLER: &str = "a majority of the controllers is down or unreachable. Existing leaders keep \
     running, but topics and ISRs cannot change and failed leaders are not replaced. Start the missing voters; a \
     new cluster needs all of controller.quorum.voters for its first election. If most voters have lost their disks, \
     see ottla recover --help";
const LISTENERS_MISSING: &str =
    "clients of these listeners cannot reach this broker's partitions; add each listener to the listeners setting";
const NO_CONTROLLER_LISTENER: &str =
    "this node is the controller, but the other brokers cannot reach it; start it with --controller-port";

impl EventKind {
    /// Returns the event's name in logs and in the explorer's API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Metadata(kind) => match kind {
                MetadataEventKind::ControllerElected { .. } => "ctrl.elected",
                MetadataEventKind::RecordCommitted { .. } => "meta.appended",
                MetadataEventKind::SnapshotWritten { .. } => "meta.snapshot",
                MetadataEventKind::BrokerRegistered { .. } => "broker.started",
                MetadataEventKind::BrokerUnfenced { .. } => "broker.unfenced",
                MetadataEventKind::BrokerFenced { .. } => "broker.fenced",
                MetadataEventKind::BrokerUnregistered { .. } => "broker.unregistered",
                MetadataEventKind::FeatureChanged { .. } => "feature.changed",
                MetadataEventKind::TopicCreated { .. } => "topic.created",
                MetadataEventKind::TopicNotCreated { .. } => "topic.failed",
                MetadataEventKind::TopicDeleted { .. } => "topic.deleted",
                MetadataEventKind::TopicResized { .. } => "topic.resized",
                MetadataEventKind::MinInsyncReplicasOverridden { .. } => "config.overridden",
                MetadataEventKind::AutomaticMove { .. } => "balancer.moving",
                MetadataEventKind::VoterReplacement { .. } => "balancer.replacing.voter",
                MetadataEventKind::BalancerPaused { .. } => "balancer.paused",
                MetadataEventKind::ControllerMissing { .. } => "ctrl.missing",
                MetadataEventKind::ControllerFound { .. } => "ctrl.found",
                MetadataEventKind::UncleanRecovery { .. } => "recovery.elected",
                MetadataEventKind::RecoveryDisputed { .. } => "recovery.disputed",
                MetadataEventKind::RecoveryWaiting { .. } => "recovery.waiting",
                MetadataEventKind::ControllerUnreachable { .. } => "ctrl.unreachable",
                MetadataEventKind::ListenersMissing { .. } => "listeners.missing",
                MetadataEventKind::VoterRecovering { .. } => "voter.recovering",
                MetadataEventKind::VoterRecovered { .. } => "voter.recovered",
                MetadataEventKind::VoterUnregistered { .. } => "voter.unregistered",
                MetadataEventKind::MetadataDamaged { .. } => "meta.damaged",
                MetadataEventKind::MetadataRepaired { .. } => "meta.repaired",
                MetadataEventKind::VotersDiffer { .. } => "voters.differ",
                MetadataEventKind::ConfigChanged { .. } => "config.changed",
                MetadataEventKind::AclCreated(_) => "acl.created",
                MetadataEventKind::AclDeleted(_) => "acl.deleted",
                MetadataEventKind::AclsNotEnforced { .. } => "acl.unenforced",
                MetadataEventKind::CredentialSet { .. } => "credential.set",
                MetadataEventKind::CredentialDeleted { .. } => "credential.deleted",
                MetadataEventKind::QuotaChanged { .. } => "quota.changed",
                MetadataEventKind::IsrChanged { has_joined: false, .. } => "isr.shrunk",
                MetadataEventKind::IsrChanged { has_joined: true, .. } => "isr.expanded",
                MetadataEventKind::ReplicasChanged { is_running: true, .. } => "reassignment.started",
                MetadataEventKind::ReplicasChanged { is_running: false, .. } => "reassignment.finished",
                MetadataEventKind::LeaderChanged { to: Some(_), .. } => "leader.elected",
                MetadataEventKind::LeaderChanged { to: None, .. } => "part.offline",
            },
            Self::BrokerStopping { .. } => "broker.stopping",
            Self::BrokerRemoved { .. } => "broker.removed",
            Self::ControlledShutdownFailed { .. } => "handover.failed",
            Self::BrokerRegistrationPending { .. } => "broker.registration.pending",
            Self::UnderMinIsr { .. } => "isr.insufficient",
            Self::FetchedRecordsRejected { .. } => "fetch.rejected",
            Self::ReplicaMove { change, .. } => change.name(),
            Self::Remote { change, .. } => change.name(),
            Self::Share { change, .. } => change.name(),
            Self::LogAppended { .. } => "log.appended",
            Self::LogRolled { .. } => "log.rolled",
            Self::LogTruncated { .. } => "log.truncated",
            Self::LossDetected { .. } => "loss.detected",
            Self::LogExpired { .. } => "log.expired",
            Self::LogCompacted { .. } => "log.compacted",
            Self::LogDamage { change, .. } => change.name(),
            Self::LogsScrubbed { .. } => "logs.scrubbed",
            Self::LogUncleanable { .. } => "log.uncleanable",
            Self::LogFlushed { .. } => "log.flushed",
            Self::HighWatermarkAdvanced { .. } => "hw.advanced",
            Self::LastStableOffsetAdvanced { .. } => "lso.advanced",
            Self::PartitionOnline { .. } => "part.online",
            Self::PartitionOffline { .. } => "part.offline",
            Self::StallBegan { .. } => "stall.began",
            Self::StallEnded { .. } => "stall.ended",
            Self::ReplicaWithdrawn { .. } => "replica.withdrawn",
            Self::ReplicaRestored { .. } => "replica.restored",
            Self::LogDirFull { .. } => "logdir.full",
            Self::LogDirWritable { .. } => "logdir.writable",
            Self::HoldsSuspended { .. } => "hold.suspended",
            Self::ProducerAcked { .. } => "producer.acked",
            Self::ProducerFailed { .. } => "producer.failed",
            Self::FetchCompleted { .. } => "fetch.response",
            Self::Group { change, .. } => group::name(change),
            Self::OffsetCommitted { .. } => "commit.stored",
            Self::MemoryExhausted { .. } => "memory.full",
            Self::MemoryAvailable { .. } => "memory.available",
            Self::GroupsLoaded { .. } => "groups.loaded",
            Self::Transaction { change, .. } => change.name(),
            Self::TransactionsLoaded { .. } => "txns.loaded",
            Self::ShareStateLoaded { .. } => "shares.loaded",
            Self::CoordinatorLoadFailed { .. } => "coordinator.failed",
            Self::InvariantViolated { .. } => "invariant.violated",
        }
    }

    /// Returns the event's severity.
    #[must_use]
    pub const fn level(&self) -> Level {
        match self {
            Self::LogAppended { .. }
            | Self::LogFlushed { .. }
            | Self::HighWatermarkAdvanced { .. }
            | Self::LastStableOffsetAdvanced { .. }
            | Self::ProducerAcked { .. }
            | Self::FetchCompleted { .. }
            | Self::OffsetCommitted { .. }
            | Self::Metadata(MetadataEventKind::RecordCommitted { .. }) => Level::Trace,
            // `LeaderChanged` is not an alarm even if the partition loses its leader, because that happens at every
            // startup. A real replica failure still raises an alarm, through `PartitionOffline`.
            Self::Metadata(
                MetadataEventKind::TopicNotCreated { .. }
                | MetadataEventKind::MinInsyncReplicasOverridden { .. }
                | MetadataEventKind::BalancerPaused { .. }
                | MetadataEventKind::AclsNotEnforced { .. }
                | MetadataEventKind::ListenersMissing { .. }
                | MetadataEventKind::ControllerMissing { .. }
                | MetadataEventKind::VoterRecovering { .. }
                | MetadataEventKind::VoterUnregistered { .. }
                | MetadataEventKind::MetadataDamaged { .. }
                | MetadataEventKind::VotersDiffer { .. }
                | MetadataEventKind::UncleanRecovery { .. }
                | MetadataEventKind::RecoveryDisputed { .. }
                | MetadataEventKind::RecoveryWaiting { .. }
                | MetadataEventKind::ControllerUnreachable { .. },
            )
            | Self::ControlledShutdownFailed { .. }
            | Self::UnderMinIsr { .. }
            | Self::Share { .. }
            | Self::PartitionOffline { .. }
            | Self::LogTruncated { bytes: 1.., .. }
            | Self::FetchedRecordsRejected { .. }
            | Self::LossDetected { .. }
            | Self::LogUncleanable { .. }
            | Self::LogDirFull { .. }
            | Self::HoldsSuspended { .. }
            | Self::StallBegan { .. }
            | Self::ReplicaWithdrawn { .. }
            | Self::Group { change: GroupChange::Stalled { is_alarm: true, .. }, .. }
            | Self::Group { change: GroupChange::Modern(modern_group::Change::PatternFailed { .. }), .. }
            | Self::Group { change: GroupChange::Modern(modern_group::Change::InitializationFailed { .. }), .. }
            | Self::Group { change: GroupChange::Modern(modern_group::Change::ShutdownRequested { .. }), .. }
            | Self::MemoryExhausted { .. }
            | Self::CoordinatorLoadFailed { .. }
            | Self::InvariantViolated { .. } => Level::Alarm,
            Self::Metadata(
                MetadataEventKind::TopicCreated { .. }
                | MetadataEventKind::TopicDeleted { .. }
                | MetadataEventKind::TopicResized { .. }
                | MetadataEventKind::ConfigChanged { .. }
                | MetadataEventKind::AclCreated(_)
                | MetadataEventKind::AclDeleted(_)
                | MetadataEventKind::CredentialSet { .. }
                | MetadataEventKind::CredentialDeleted { .. }
                | MetadataEventKind::QuotaChanged { .. }
                | MetadataEventKind::ControllerElected { .. }
                | MetadataEventKind::AutomaticMove { .. }
                | MetadataEventKind::VoterReplacement { .. }
                | MetadataEventKind::ControllerFound { .. }
                | MetadataEventKind::VoterRecovered { .. }
                | MetadataEventKind::MetadataRepaired { .. }
                | MetadataEventKind::BrokerUnregistered { .. }
                | MetadataEventKind::BrokerFenced { .. }
                | MetadataEventKind::BrokerUnfenced { .. },
            )
            | Self::BrokerRemoved { .. }
            | Self::BrokerRegistrationPending { .. }
            | Self::LogTruncated { .. }
            | Self::LogDirWritable { .. }
            | Self::Group { change: GroupChange::OffsetsExpired(_), .. }
            | Self::StallEnded { .. }
            | Self::ReplicaRestored { .. }
            | Self::MemoryAvailable { .. } => Level::Notice,
            Self::Metadata(_)
            | Self::BrokerStopping { .. }
            | Self::LogRolled { .. }
            | Self::LogExpired { .. }
            | Self::LogCompacted { .. }
            | Self::PartitionOnline { .. }
            | Self::Group { .. }
            | Self::GroupsLoaded { .. }
            | Self::TransactionsLoaded { .. }
            | Self::ShareStateLoaded { .. }
            | Self::ProducerFailed { .. } => Level::Info,
            Self::Transaction { change, .. } => change.level(),
            Self::LogDamage { change, .. } => change.level(),
            Self::ReplicaMove { change, .. } => change.level(),
            Self::Remote { change, .. } => change.level(),
            Self::LogsScrubbed { .. } => Level::Trace,
        }
    }

    /// Returns the id of the entity that the event is about, such as `part:orders/0` or `broker:1`.
    #[must_use]
    pub fn subject(&self) -> String {
        match self {
            Self::Metadata(kind) => metadata_subject(kind),
            Self::BrokerStopping { node }
            | Self::BrokerRemoved { node }
            | Self::ControlledShutdownFailed { node }
            | Self::BrokerRegistrationPending { node, .. }
            | Self::LogsScrubbed { node, .. }
            | Self::StallBegan { node, .. }
            | Self::StallEnded { node, .. }
            | Self::MemoryExhausted { node, .. }
            | Self::Remote { part: None, node, .. }
            | Self::MemoryAvailable { node, .. } => {
                format!("broker:{node}")
            }
            Self::LogAppended { part, node, .. }
            | Self::LogRolled { part, node, .. }
            | Self::LogTruncated { part, node, .. }
            | Self::LossDetected { part, node, .. }
            | Self::LogExpired { part, node, .. }
            | Self::LogCompacted { part, node, .. }
            | Self::LogDamage { part, node, .. }
            | Self::ReplicaMove { part, node, .. }
            | Self::Remote { part: Some(part), node, .. }
            | Self::LogUncleanable { part, node, .. }
            | Self::LogFlushed { part, node, .. } => format!("rep:{part}@{node}"),
            Self::HighWatermarkAdvanced { part, .. }
            | Self::LastStableOffsetAdvanced { part, .. }
            | Self::PartitionOnline { part, .. }
            | Self::PartitionOffline { part, .. }
            | Self::ReplicaWithdrawn { part, .. }
            | Self::ReplicaRestored { part }
            | Self::ProducerAcked { part, .. }
            | Self::ProducerFailed { part, .. }
            | Self::CoordinatorLoadFailed { part, .. }
            | Self::UnderMinIsr { part, .. }
            | Self::FetchedRecordsRejected { part, .. }
            | Self::FetchCompleted { part, .. } => format!("part:{part}"),
            Self::Group { group, .. } | Self::OffsetCommitted { group, .. } | Self::Share { group, .. } => {
                format!("group:{group}")
            }
            Self::GroupsLoaded { partition, .. } => format!("part:__consumer_offsets/{partition}"),
            Self::Transaction { id, .. } => format!("txn:{id}"),
            Self::TransactionsLoaded { partition, .. } => format!("part:__transaction_state/{partition}"),
            Self::ShareStateLoaded { partition, .. } => format!("part:__share_group_state/{partition}"),
            Self::LogDirFull { directory_id, .. }
            | Self::LogDirWritable { directory_id, .. }
            | Self::HoldsSuspended { directory_id, .. } => {
                format!("logdir:{directory_id}")
            }
            Self::InvariantViolated { name, .. } => format!("invariant:{name}"),
        }
    }

    /// Calls `visit` with the name and value of every field, in a fixed order.
    pub fn fields(&self, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
        use FieldValue::{Boolean, Integer, Null, Text};

        match self {
            Self::Metadata(kind) => metadata_fields(kind, visit),
            Self::LogDirFull { node, reason, .. } => {
                visit("node", Integer(node.get().into()));
                visit("reason", Text(reason));
            }
            Self::MemoryExhausted { report, .. } => {
                visit("budget", Text(report.usage.kind.name()));
                visit("used_bytes", unsigned(report.usage.used_bytes));
                visit("total_bytes", unsigned(report.usage.total_bytes));
                visit("max_bytes", unsigned(report.usage.max_bytes));
                visit("client", report.top_client.as_deref().map_or(Null, Text));
            }
            Self::MemoryAvailable { kind, .. } => visit("budget", Text(kind.name())),
            Self::LogDirWritable { node, .. }
            | Self::HoldsSuspended { node, .. }
            | Self::BrokerStopping { node }
            | Self::BrokerRemoved { node } => visit("node", Integer(node.get().into())),
            Self::LogAppended { base, last, leo, bytes, segment, producer_id, .. } => {
                visit("base", Integer(base.get()));
                visit("last", Integer(last.get()));
                visit("leo", Integer(leo.get()));
                visit("bytes", unsigned(*bytes));
                visit("segment", Integer(segment.get()));
                visit("pid", producer_id.map_or(Null, |id| Integer(id.get())));
            }
            Self::LogRolled { segment, .. } => visit("segment", Integer(segment.get())),
            Self::LogTruncated { to, bytes, .. } => {
                visit("to", Integer(to.get()));
                visit("bytes", unsigned(*bytes));
            }
            Self::LossDetected { expected, got, .. } => {
                visit("expected", Integer(expected.get()));
                visit("got", Integer(got.get()));
            }
            Self::LogExpired { new_start, reason, removed, .. } => {
                visit("new_start", Integer(new_start.get()));
                visit("reason", Text(reason_name(*reason)));
                visit("removed", Integer((*removed).into()));
            }
            Self::LogCompacted { new_start, removed, clean_to, bytes_before, bytes_after, .. } => {
                visit("new_start", Integer(new_start.get()));
                visit("reason", Text("compact"));
                visit("removed", Integer((*removed).into()));
                visit("clean_to", Integer(clean_to.get()));
                visit("bytes_before", unsigned(*bytes_before));
                visit("bytes_after", unsigned(*bytes_after));
            }
            Self::LogFlushed { up_to, .. } => visit("up_to", Integer(up_to.get())),
            Self::HighWatermarkAdvanced { from, to, .. } | Self::LastStableOffsetAdvanced { from, to, .. } => {
                visit("from", Integer(from.get()));
                visit("to", Integer(to.get()));
            }
            Self::PartitionOnline { epoch, start, leo, .. } => {
                visit("epoch", Integer(epoch.get().into()));
                visit("start", Integer(start.get()));
                visit("leo", Integer(leo.get()));
            }
            Self::PartitionOffline { reason, .. } | Self::LogUncleanable { reason, .. } => {
                visit("reason", Text(reason))
            }
            Self::LogDamage { change, .. } => change.fields(visit),
            Self::LogsScrubbed { bytes, .. } => visit("bytes", Integer(i64::try_from(*bytes).unwrap_or(i64::MAX))),
            Self::ReplicaWithdrawn { reason, .. } => visit("reason", Text(reason)),
            Self::ReplicaRestored { .. } => {}
            Self::StallBegan { stall, has_failover, .. } => {
                visit("type", Text(stall.kind.name()));
                visit("reason", Text(&stall.detail));
                visit("action", Text(super::stall::action(stall.kind, *has_failover)));

                if let Some(follower) = stall.follower {
                    visit("follower", Integer(follower.get().into()));
                }
            }
            Self::StallEnded { stall, .. } => {
                visit("type", Text(stall.kind.name()));
                visit("was", Text(&stall.detail));
                if let Some(follower) = stall.follower {
                    visit("follower", Integer(follower.get().into()));
                }
            }
            Self::ProducerAcked { base_offset, latency_us, is_duplicate, .. } => {
                visit("base_offset", Integer(base_offset.get()));
                visit("latency_us", unsigned(*latency_us));
                visit("duplicate", Boolean(*is_duplicate));
            }
            Self::ControlledShutdownFailed { .. } => visit("reason", Text(CONTROLLED_SHUTDOWN_FAILED)),
            Self::UnderMinIsr { in_sync, .. } => {
                visit("in_sync", unsigned(*in_sync as u64));
                visit("reason", Text(UNDER_MIN_ISR));
            }
            Self::BrokerRegistrationPending { code, .. } => {
                visit("code", Text(code.name()));
                if *code == ErrorCode::DuplicateBrokerRegistration {
                    visit("reason", Text(DUPLICATE_BROKER_ID));
                }
            }
            Self::ProducerFailed { code, .. } => visit("code", Text(code.name())),
            Self::FetchedRecordsRejected { leader, reason, .. } => {
                visit("leader", Integer(leader.get().into()));
                visit("reason", Text(reason));
            }
            Self::Remote { change, .. } => change.fields(visit),
            Self::Share { part, change, .. } => {
                visit("topic", Text(&part.topic));
                visit("partition", Integer(part.partition.get().into()));
                change.fields(visit);
            }
            Self::ReplicaMove { log_dir, change, .. } => {
                visit("log_dir", Text(log_dir));
                change.fields(visit);
            }
            Self::FetchCompleted { offset, next_offset, bytes, isolation, wait_us, .. } => {
                visit("offset", Integer(offset.get()));
                visit("next_offset", Integer(next_offset.get()));
                visit("bytes", unsigned(*bytes));
                visit("purpose", Text("consumer"));
                visit("isolation", Text(isolation_name(*isolation)));
                visit("wait_us", unsigned(*wait_us));
            }
            Self::Group { change, .. } => group::fields(change, visit),
            Self::OffsetCommitted { part, offset, .. } => {
                visit("topic", Text(&part.topic));
                visit("partition", Integer(part.partition.get().into()));
                visit("offset", Integer(offset.get()));
            }
            Self::GroupsLoaded { groups, took_us, .. } => {
                visit("groups", unsigned(*groups as u64));
                visit("took_us", unsigned(*took_us));
            }
            Self::Transaction { change, .. } => change.fields(visit),
            Self::ShareStateLoaded { share_partitions, took_us, .. } => {
                visit("share_partitions", unsigned(*share_partitions as u64));
                visit("took_us", unsigned(*took_us));
            }
            Self::TransactionsLoaded { ids, took_us, .. } => {
                visit("ids", unsigned(*ids as u64));
                visit("took_us", unsigned(*took_us));
            }
            Self::CoordinatorLoadFailed { reason, .. } => visit("reason", Text(reason)),
            Self::InvariantViolated { name, detail } => {
                visit("name", Text(name));
                visit("detail", Text(detail));
            }
        }
    }
}

/// Formats the event as a log line: the name, the subject, and `field=value` pairs.
impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = self.subject();
        if is_one_word(&subject) {
            write!(f, "{} {subject}", self.name())?;
        } else {
            write!(f, "{} {subject:?}", self.name())?;
        }

        let mut result = Ok(());
        self.fields(&mut |name, value| {
            if result.is_ok() {
                result = match value {
                    FieldValue::Null => write!(f, " {name}=none"),
                    FieldValue::Integer(number) => write!(f, " {name}={number}"),
                    FieldValue::Boolean(yes) => write!(f, " {name}={yes}"),
                    FieldValue::Text(text) if is_one_word(text) => write!(f, " {name}={text}"),
                    // Quote and escape the text, since clients control parts of it.
                    FieldValue::Text(text) => write!(f, " {name}={text:?}"),
                };
            }
        });

        result
    }
}

fn is_one_word(text: &str) -> bool {
    !text.is_empty() && !text.contains(|c: char| c.is_whitespace() || c.is_control() || c == '"')
}

fn metadata_subject(kind: &MetadataEventKind) -> String {
    match kind {
        MetadataEventKind::ControllerElected { node, .. } => format!("ctrl:{node}"),
        MetadataEventKind::RecordCommitted { .. } | MetadataEventKind::SnapshotWritten { .. } => "ctrl".to_string(),
        MetadataEventKind::BrokerRegistered { node, .. }
        | MetadataEventKind::BrokerUnfenced { node }
        | MetadataEventKind::BrokerUnregistered { node }
        | MetadataEventKind::BrokerFenced { node } => format!("broker:{node}"),
        MetadataEventKind::TopicCreated { topic, .. }
        | MetadataEventKind::TopicNotCreated { topic, .. }
        | MetadataEventKind::TopicDeleted { topic, .. }
        | MetadataEventKind::TopicResized { topic, .. } => format!("topic:{topic}"),
        MetadataEventKind::MinInsyncReplicasOverridden { .. } => "BROKER default".to_string(),
        MetadataEventKind::ConfigChanged { resource, .. } => resource.clone(),
        MetadataEventKind::AclCreated(_) | MetadataEventKind::AclDeleted(_) => "cluster".to_string(),
        MetadataEventKind::AclsNotEnforced { node } => format!("broker:{node}"),
        MetadataEventKind::CredentialSet { .. } | MetadataEventKind::CredentialDeleted { .. } => "cluster".to_string(),
        MetadataEventKind::QuotaChanged { .. } | MetadataEventKind::FeatureChanged { .. } => "cluster".to_string(),
        MetadataEventKind::ListenersMissing { node, .. } => format!("broker:{node}"),
        MetadataEventKind::ControllerUnreachable { node, .. }
        | MetadataEventKind::ControllerMissing { node, .. }
        | MetadataEventKind::VoterRecovering { node }
        | MetadataEventKind::VoterRecovered { node }
        | MetadataEventKind::VoterUnregistered { node }
        | MetadataEventKind::MetadataDamaged { node, .. }
        | MetadataEventKind::MetadataRepaired { node }
        | MetadataEventKind::VotersDiffer { node, .. }
        | MetadataEventKind::ControllerFound { node } => format!("ctrl:{node}"),
        MetadataEventKind::VoterReplacement { dead, .. } => format!("ctrl:{dead}"),
        MetadataEventKind::BalancerPaused { .. } => "cluster".to_string(),
        MetadataEventKind::AutomaticMove { topic, partition, .. }
        | MetadataEventKind::UncleanRecovery { topic, partition, .. }
        | MetadataEventKind::RecoveryDisputed { topic, partition, .. }
        | MetadataEventKind::RecoveryWaiting { topic, partition, .. }
        | MetadataEventKind::IsrChanged { topic, partition, .. }
        | MetadataEventKind::ReplicasChanged { topic, partition, .. }
        | MetadataEventKind::LeaderChanged { topic, partition, .. } => format!("part:{topic}/{partition}"),
    }
}

fn metadata_fields(kind: &MetadataEventKind, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
    use FieldValue::{Integer, Null, Text};

    match kind {
        MetadataEventKind::ControllerElected { node, epoch } => {
            visit("node", Integer(node.get().into()));
            visit("epoch", Integer((*epoch).into()));
        }
        MetadataEventKind::RecordCommitted { offset, record_type } => {
            visit("offset", Integer(offset.get()));
            visit("record_type", Text(record_type));
        }
        MetadataEventKind::SnapshotWritten { end_offset } => visit("end_offset", Integer(end_offset.get())),
        MetadataEventKind::BrokerRegistered { epoch, .. } => visit("epoch", Integer(epoch.get())),
        MetadataEventKind::BrokerUnfenced { .. }
        | MetadataEventKind::BrokerFenced { .. }
        | MetadataEventKind::BrokerUnregistered { .. } => {}
        MetadataEventKind::FeatureChanged { name, level } => {
            visit("key", Text(name));
            visit("new", Integer((*level).into()));
        }
        MetadataEventKind::TopicCreated { topic, topic_id, partitions, replication_factor } => {
            visit("topic", Text(topic));
            visit("topic_id", Text(&topic_id.to_string()));
            visit("partitions", Integer((*partitions).into()));
            visit("rf", Integer((*replication_factor).into()));
        }
        MetadataEventKind::TopicNotCreated { topic, code, reason } => {
            visit("topic", Text(topic));
            visit("code", Text(code.name()));
            visit("reason", Text(reason));
        }
        MetadataEventKind::TopicDeleted { topic, topic_id } => {
            visit("topic", Text(topic));
            visit("topic_id", Text(&topic_id.to_string()));
        }
        MetadataEventKind::TopicResized { topic, old, new } => {
            visit("topic", Text(topic));
            visit("old", Integer((*old).into()));
            visit("new", Integer((*new).into()));
        }
        MetadataEventKind::MinInsyncReplicasOverridden { configured: given, effective: holds } => {
            visit("key", Text("min.insync.replicas"));
            visit("configured", Text(given));
            visit("effective", Text(holds));
        }
        MetadataEventKind::AutomaticMove { from, to, reason, .. } => {
            visit("from", Text(&list(from)));
            visit("to", Text(&list(to)));
            visit("reason", Text(reason));
        }
        MetadataEventKind::VoterReplacement { spare, .. } => {
            visit("step", Text(if spare.is_some() { "add" } else { "remove" }));
            visit("spare", spare.map_or(Null, |id| Integer(id.get().into())));
        }
        MetadataEventKind::BalancerPaused { reason } => visit("reason", Text(reason)),
        MetadataEventKind::ControllerMissing { voters, .. } => {
            visit("voters", Text(voters));
            visit("reason", Text(NO_ACTIVE_CONTROLLER));
        }
        MetadataEventKind::ControllerFound { .. }
        | MetadataEventKind::VoterRecovered { .. }
        | MetadataEventKind::MetadataRepaired { .. } => {}
        MetadataEventKind::VoterUnregistered { .. } => visit("reason", Text(VOTER_UNREGISTERED)),
        MetadataEventKind::MetadataDamaged { detail, .. } => {
            visit("detail", Text(detail));
            visit("reason", Text(METADATA_DAMAGED));
        }
        MetadataEventKind::VoterRecovering { .. } => visit("reason", Text(VOTER_RECOVERING)),
        MetadataEventKind::VotersDiffer { configured, voters, .. } => {
            visit("configured", Text(configured));
            visit("voters", Text(voters));
            visit("reason", Text(VOTERS_DIFFER));
        }
        MetadataEventKind::UncleanRecovery { leader, logs, .. } => {
            visit("leader", Integer(leader.get().into()));
            visit("logs", Text(logs));
        }
        MetadataEventKind::RecoveryDisputed { leader_epoch, best, logs, .. } => {
            visit("leader_epoch", Integer(leader_epoch.get().into()));
            visit("best", Integer(best.get().into()));
            visit("logs", Text(logs));
            visit("reason", Text(RECOVERY_DISPUTED));
        }
        MetadataEventKind::RecoveryWaiting { logs, partitions, .. } => {
            visit("partitions", Integer(i64::try_from(*partitions).unwrap_or(i64::MAX)));
            visit("logs", Text(logs));
            visit("reason", Text(RECOVERY_WAITING));
        }
        MetadataEventKind::ControllerUnreachable { brokers, .. } => {
            visit("brokers", Text(brokers));
            visit("reason", Text(NO_CONTROLLER_LISTENER));
        }
        MetadataEventKind::ListenersMissing { listeners, .. } => {
            visit("listeners", Text(listeners));
            visit("reason", Text(LISTENERS_MISSING));
        }
        MetadataEventKind::ConfigChanged { key, old, new, .. } => {
            visit("key", Text(key));
            visit("old", old.as_deref().map_or(Null, Text));
            visit("new", new.as_deref().map_or(Null, Text));
        }
        MetadataEventKind::AclCreated(acl) | MetadataEventKind::AclDeleted(acl) => visit("acl", Text(&acl.to_string())),
        MetadataEventKind::AclsNotEnforced { .. } => visit("reason", Text(ACLS_NOT_ENFORCED)),
        MetadataEventKind::CredentialSet { user, mechanism }
        | MetadataEventKind::CredentialDeleted { user, mechanism } => {
            visit("user", Text(user));
            visit("mechanism", Text(mechanism.name()));
        }
        MetadataEventKind::QuotaChanged { entity, key, old, new } => {
            visit("entity", Text(entity));
            visit("key", Text(key));
            for (name, value) in [("old", old), ("new", new)] {
                visit(name, value.map(|value| value.to_string()).as_deref().map_or(Null, Text));
            }
        }
        MetadataEventKind::IsrChanged { broker, isr, .. } => {
            visit("broker", Integer(broker.get().into()));
            visit("isr", Text(&list(isr)));
        }
        MetadataEventKind::ReplicasChanged { from, to, .. } => {
            visit("from", Text(&list(from)));
            visit("to", Text(&list(to)));
        }
        MetadataEventKind::LeaderChanged { from, to, epoch, .. } => {
            visit("from", from.map_or(Null, |node| Integer(node.get().into())));
            visit("to", to.map_or(Null, |node| Integer(node.get().into())));
            visit("epoch", Integer(epoch.get().into()));
        }
    }
}

fn list(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(",")
}

/// Converts a value, saturating at `i64::MAX`. Real values are far below that.
fn unsigned(value: u64) -> FieldValue<'static> {
    FieldValue::Integer(i64::try_from(value).unwrap_or(i64::MAX))
}

const fn reason_name(reason: ExpiryReason) -> &'static str {
    match reason {
        ExpiryReason::Time => "time",
        ExpiryReason::Size => "size",
        ExpiryReason::DeleteRecords => "delete_records",
    }
}

const fn isolation_name(isolation: Isolation) -> &'static str {
    match isolation {
        Isolation::ReadUncommitted => "read_uncommitted",
        Isolation::ReadCommitted => "read_committed",
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use ottla_protocol::ids::{NodeId, Offset, PartitionId};

    use super::*;
    use crate::interface::event::PartitionName;

    #[test]
    fn event_has_a_name_subject_fields_and_display_form() {
        let part = PartitionName { topic: "orders".into(), partition: PartitionId::new(2) };
        let kind = EventKind::LogAppended {
            part,
            node: NodeId::new(1),
            base: Offset::new(5),
            last: Offset::new(6),
            leo: Offset::new(7),
            bytes: 90,
            segment: Offset::ZERO,
            producer_id: None,
            is_fetched: false,
        };
        assert_eq!(
            (kind.name(), kind.subject().as_str(), kind.level()),
            ("log.appended", "rep:orders/2@1", Level::Trace)
        );
        let mut names = Vec::new();
        kind.fields(&mut |name, _| names.push(name));
        assert_eq!(names, ["base", "last", "leo", "bytes", "segment", "pid"]);
        assert_eq!(kind.to_string(), "log.appended rep:orders/2@1 base=5 last=6 leo=7 bytes=90 segment=0 pid=none");
    }

    #[test]
    fn text_with_whitespace_is_quoted_and_escaped() {
        let kind = EventKind::InvariantViolated { name: "lost-wakeup", detail: "two \"words\"\nERROR".into() };
        assert_eq!(
            kind.to_string(),
            r#"invariant.violated invariant:lost-wakeup name=lost-wakeup detail="two \"words\"\nERROR""#
        );
    }
}
