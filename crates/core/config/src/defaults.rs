//! Every default in which Ottla differs from Apache Kafka (ADR 0052).
//!
//! `ottla.defaults=kafka` selects Kafka's side of both tables. `docs/reference/defaults.md` is generated from them.

use super::{ConfigKey, Key, broker, group, topic};

/// The value of `ottla.defaults`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Defaults {
    /// Safe without settings.
    #[default]
    Ottla,
    /// As in Apache Kafka.
    Kafka,
}

/// A config whose default differs.
#[derive(Debug, Clone, Copy)]
pub struct Difference {
    /// The config. A topic or group config that inherits from it differs too.
    pub key: &'static ConfigKey,
    /// The value with which a node behaves like Apache Kafka, even if Kafka has no such config.
    pub kafka: &'static str,
    /// Ottla's default in words, if it depends on the cluster. Otherwise it is that of `key`.
    pub derived: Option<&'static str>,
    /// What goes wrong with Kafka's value.
    pub reason: &'static str,
}

/// A difference that has no config of its own. Its texts are Markdown.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    /// When it applies.
    pub situation: &'static str,
    /// What Apache Kafka does.
    pub kafka: &'static str,
    /// What Ottla does.
    pub ottla: &'static str,
    /// What goes wrong in Kafka.
    pub reason: &'static str,
}

/// The configs whose defaults differ.
pub const DIFFERENCES: &[Difference] = &[
    differs(
        broker::OTTLA_FLUSH_BEFORE_ACK,
        "false",
        "A power loss takes acknowledged records, and with acks=1 so does any change of the leader.",
    ),
    derived(
        broker::OTTLA_AUTO_REPLICATION_ENABLE,
        "false",
        "true in a new cluster",
        "A cluster that has grown to three nodes still loses records with one disk.",
    ),
    derived(
        broker::DEFAULT_REPLICATION_FACTOR,
        "1",
        "The number of brokers, up to 3",
        "A topic is lost with one disk, however many brokers there are.",
    ),
    derived(
        broker::MIN_INSYNC_REPLICAS,
        "1",
        "2 with three replicas in a new cluster, otherwise 1",
        "A record can be acknowledged while only one disk has it.",
    ),
    derived(broker::OTTLA_BALANCER_MODE, "off", "on in a new cluster", "A dead broker's replicas are never replaced."),
    differs(broker::OTTLA_STALL_FAILOVER_ENABLE, "false", "A broker whose disk hangs keeps its partitions."),
    differs(broker::OTTLA_CRASH_BACKOFF_MS, "0", "A broker that keeps crashing gets its partitions back each time."),
    differs(
        broker::OTTLA_LEADER_RETURN_DELAY_MS,
        "-1",
        "After a restart, the other brokers carry the load for up to five minutes.",
    ),
    derived(
        broker::OTTLA_BACKUP_INTERVAL_MS,
        "0",
        "300000 if the store had no tiered topic when it was connected, otherwise 0",
        "A deleted topic is gone for good, although the cluster has a store.",
    ),
    differs(
        broker::FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE,
        "false",
        "A new replica copies records that the store already has, and is in sync later.",
    ),
    differs(broker::SOCKET_LISTEN_BACKLOG_SIZE, "50", "If many clients connect at once, some wait a second and retry."),
    differs(
        broker::OTTLA_TRUSTED_NETWORKS,
        "0.0.0.0/0,::/0",
        "Anyone on the internet who can reach a listener without authentication has full access.",
    ),
    differs(broker::OTTLA_DELETE_INTERNAL_TOPIC_ENABLE, "true", "One request can delete the offsets of all groups."),
    derived(
        topic::OTTLA_RETENTION_HOLD_ACTIVE_MS,
        "0",
        "2592000000 (30 days) unless a retention is set, otherwise 0",
        "A group that is down for a week loses records, however much room the disks have.",
    ),
    derived(
        broker::OFFSETS_RETENTION_MINUTES,
        "10080",
        "At least 10080, and as long as the records, if there is memory",
        "A group that pauses for a week loses its position, and skips records.",
    ),
    derived(broker::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, "1000", ASSIGNMENT_INTERVAL, SLOW_ASSIGNMENT),
    derived(broker::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS, "1000", ASSIGNMENT_INTERVAL, SLOW_ASSIGNMENT),
    derived(broker::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, "1000", ASSIGNMENT_INTERVAL, SLOW_ASSIGNMENT),
    differs(
        broker::OTTLA_GROUP_REBALANCE_HEARTBEAT_INTERVAL_MS,
        "2147483647",
        "Each step of a rebalance waits for a regular heartbeat.",
    ),
    differs(group::SHARE_AUTO_OFFSET_RESET, "latest", "A queue skips the jobs that precede its first worker."),
    differs(group::SHARE_ISOLATION_LEVEL, "read_uncommitted", "A queue runs the jobs of aborted transactions."),
    differs(group::SHARE_RELEASE_BACKOFF_MODE, "off", "A short outage uses up all attempts of a job at once."),
    differs(
        broker::ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE,
        "false",
        "A queue drops a job that keeps failing, unless its group names a dead-letter topic.",
    ),
];

const ASSIGNMENT_INTERVAL: &str = "1, plus 0.1 per member";
const SLOW_ASSIGNMENT: &str = "A new member of a small group waits a second for its partitions.";

/// The differences that only `ottla.defaults` selects.
pub const RULES: &[Rule] = &[
    Rule {
        situation: "A topic [gains partitions](lag.md#new-partitions)",
        kafka: "Its groups start there at `auto.offset.reset`",
        ottla: "They start at the beginning",
        reason: "Most clients default to `latest`, and skip what is written until they notice the partitions.",
    },
    Rule {
        situation: "A record [arrives](retention.md#the-age-of-a-record) with an old timestamp",
        kafka: "`retention.ms` counts from that timestamp",
        ottla: "It counts from the arrival",
        reason: "A backfill is acknowledged, and deleted at the next check.",
    },
    Rule {
        situation: "A client names a topic that [was deleted](clusters.md#deleted-topics)",
        kafka: "It is created again",
        ottla: "For an hour it is not, if someone had created or changed it",
        reason: "A running producer brings a compacted topic back with one partition and a week of retention.",
    },
];

const fn differs<T>(key: Key<T>, kafka: &'static str, reason: &'static str) -> Difference {
    Difference { key: key.definition, kafka, derived: None, reason }
}

const fn derived<T>(key: Key<T>, kafka: &'static str, ottla: &'static str, reason: &'static str) -> Difference {
    Difference { key: key.definition, kafka, derived: Some(ottla), reason }
}

impl Difference {
    /// Returns how the default of a config differs, if it does.
    #[must_use]
    pub fn of(key: &ConfigKey) -> Option<&'static Self> {
        let name = key.synonyms.first().map_or(key.name, |synonym| synonym.name);
        DIFFERENCES.iter().find(|difference| difference.key.name == name)
    }
}

impl Defaults {
    /// Returns the default of a config, or `None` if that is null.
    #[must_use]
    pub fn of(self, key: &ConfigKey) -> Option<&'static str> {
        self.chosen(key).or(key.default)
    }

    /// Returns the value that choosing these defaults gives a config. Ottla derives no other value in its place.
    #[must_use]
    pub fn chosen(self, key: &ConfigKey) -> Option<&'static str> {
        match self {
            Self::Ottla => None,
            Self::Kafka => Difference::of(key).map(|difference| difference.kafka),
        }
    }
}
