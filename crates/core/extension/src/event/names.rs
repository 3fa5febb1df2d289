//! The names of the events in logs and in the timeline. A name is text, so that a node can keep the events of a newer
//! release.

macro_rules! names {
    ($($constant:ident = $name:literal;)+) => {$(
        #[doc = concat!("The event `", $name, "`.")]
        pub const $constant: &str = $name;
    )+};
}

names! {
    // The engine's events. Its module `interface::event` declares their fields and levels.
    ACL_CREATED = "acl.created";
    ACL_DELETED = "acl.deleted";
    ACL_UNENFORCED = "acl.unenforced";
    BALANCER_MOVING = "balancer.moving";
    BALANCER_PAUSED = "balancer.paused";
    BALANCER_REPLACING_VOTER = "balancer.replacing.voter";
    BROKER_FENCED = "broker.fenced";
    BROKER_REGISTRATION_PENDING = "broker.registration.pending";
    BROKER_REMOVED = "broker.removed";
    BROKER_STARTED = "broker.started";
    BROKER_STOPPING = "broker.stopping";
    BROKER_UNFENCED = "broker.unfenced";
    BROKER_UNREGISTERED = "broker.unregistered";
    COMMIT_STORED = "commit.stored";
    CONFIG_CHANGED = "config.changed";
    CONFIG_OVERRIDDEN = "config.overridden";
    CONSUMER_STALLED = "consumer.stalled";
    COORDINATOR_FAILED = "coordinator.failed";
    CREDENTIAL_DELETED = "credential.deleted";
    CREDENTIAL_SET = "credential.set";
    CTRL_ELECTED = "ctrl.elected";
    CTRL_FOUND = "ctrl.found";
    CTRL_MISSING = "ctrl.missing";
    CTRL_UNREACHABLE = "ctrl.unreachable";
    FEATURE_CHANGED = "feature.changed";
    FETCH_REJECTED = "fetch.rejected";
    FETCH_RESPONSE = "fetch.response";
    GROUP_SHUTDOWN = "group.shutdown";
    GROUP_STATE = "group.state";
    GROUPS_LOADED = "groups.loaded";
    HANDOVER_FAILED = "handover.failed";
    HOLD_SUSPENDED = "hold.suspended";
    HW_ADVANCED = "hw.advanced";
    INVARIANT_VIOLATED = "invariant.violated";
    ISR_EXPANDED = "isr.expanded";
    ISR_INSUFFICIENT = "isr.insufficient";
    ISR_SHRUNK = "isr.shrunk";
    LEADER_ELECTED = "leader.elected";
    LISTENERS_MISSING = "listeners.missing";
    LOG_APPENDED = "log.appended";
    LOG_COMPACTED = "log.compacted";
    LOG_CUT = "log.cut";
    LOG_DAMAGED = "log.damaged";
    LOG_EXPIRED = "log.expired";
    LOG_FLUSHED = "log.flushed";
    LOG_REBUILT = "log.rebuilt";
    LOG_REPAIRED = "log.repaired";
    LOG_ROLLED = "log.rolled";
    LOG_TRUNCATED = "log.truncated";
    LOG_UNCLEANABLE = "log.uncleanable";
    LOG_UNREPAIRABLE = "log.unrepairable";
    LOGDIR_FULL = "logdir.full";
    LOGDIR_WRITABLE = "logdir.writable";
    LOGS_SCRUBBED = "logs.scrubbed";
    LOSS_DETECTED = "loss.detected";
    LSO_ADVANCED = "lso.advanced";
    MEMBER_EXPIRED = "member.expired";
    MEMBER_FENCED = "member.fenced";
    MEMBER_JOINED = "member.joined";
    MEMBER_LEFT = "member.left";
    MEMORY_AVAILABLE = "memory.available";
    MEMORY_FULL = "memory.full";
    META_APPENDED = "meta.appended";
    META_DAMAGED = "meta.damaged";
    META_REPAIRED = "meta.repaired";
    META_SNAPSHOT = "meta.snapshot";
    OFFSETS_EXPIRED = "offsets.expired";
    PART_OFFLINE = "part.offline";
    PART_ONLINE = "part.online";
    PATTERN_FAILED = "pattern.failed";
    PRODUCER_ACKED = "producer.acked";
    PRODUCER_FAILED = "producer.failed";
    QUOTA_CHANGED = "quota.changed";
    REASSIGNMENT_FINISHED = "reassignment.finished";
    REASSIGNMENT_STARTED = "reassignment.started";
    REBALANCE_FINISHED = "rebalance.finished";
    REBALANCE_STARTED = "rebalance.started";
    RECOVERY_DISPUTED = "recovery.disputed";
    RECOVERY_ELECTED = "recovery.elected";
    RECOVERY_WAITING = "recovery.waiting";
    REMOTE_DELETED = "remote.deleted";
    REMOTE_FAILED = "remote.failed";
    REMOTE_SKIPPED = "remote.skipped";
    REMOTE_UPLOADED = "remote.uploaded";
    REPLICA_MOVE_CANCELLED = "replica.move.cancelled";
    REPLICA_MOVE_COMPLETED = "replica.move.completed";
    REPLICA_MOVE_FAILED = "replica.move.failed";
    REPLICA_MOVE_PAUSED = "replica.move.paused";
    REPLICA_MOVE_STARTED = "replica.move.started";
    REPLICA_RESTORED = "replica.restored";
    REPLICA_WITHDRAWN = "replica.withdrawn";
    SHARE_AHEAD = "share.ahead";
    SHARE_DEAD_LETTERS_FAILED = "share.dead_letters.failed";
    SHARE_DEAD_LETTERS_TOO_LARGE = "share.dead_letters.too_large";
    SHARE_DELETED = "share.deleted";
    SHARE_EXHAUSTED = "share.exhausted";
    SHARE_INIT_FAILED = "share.init.failed";
    SHARE_STATE_FAILED = "share.state.failed";
    SHARES_LOADED = "shares.loaded";
    STALL_BEGAN = "stall.began";
    STALL_ENDED = "stall.ended";
    TOPIC_CREATED = "topic.created";
    TOPIC_DELETED = "topic.deleted";
    TOPIC_FAILED = "topic.failed";
    TOPIC_RESIZED = "topic.resized";
    TXN_EXPIRED = "txn.expired";
    TXN_FENCED = "txn.fenced";
    TXN_STATE = "txn.state";
    TXN_TIMEOUT = "txn.timeout";
    TXNS_LOADED = "txns.loaded";
    VOTER_RECOVERED = "voter.recovered";
    VOTER_RECOVERING = "voter.recovering";
    VOTER_UNREGISTERED = "voter.unregistered";
    VOTERS_DIFFER = "voters.differ";

    // The events of requests that write no metadata record, which the runtime records, and the start of a controller.
    CTRL_STARTED = "ctrl.started";
    GROUP_DELETED = "group.deleted";
    OFFSETS_DELETED = "offsets.deleted";
    OFFSETS_SET = "offsets.set";
    RECORDS_DELETED = "records.deleted";
    VOTER_ADDED = "voter.added";
    VOTER_REMOVED = "voter.removed";

    // The events that the timeline infers from the triggers of others.
    BROKER_CRASHED = "broker.crashed";
    CONNECTION_CLOSED = "connection.closed";
    HEARTBEAT_MISSED = "heartbeat.missed";
    LEADER_PREFERRED = "leader.preferred";
}
