//! The commands that act on a simulation.

use ottla_collections::OrdMap;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use super::id::{Id, Name, Target};
use super::message::MessageFilter;
use super::spec::{GroupSpec, ProducerSpec, TopicSpec, one};

/// A scheduled command. It executes after all other events at `at_us`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TimedCommand {
    pub at_us: u64,
    pub cmd: Command,
}

/// A command from the user or a scenario.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Command {
    /// Makes a producer send records.
    Send {
        prod: Name,
        /// If absent, the producer generates keys. If `null`, the records have no key.
        #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, schemars(extend("x-null-differs" = true)))]
        key: Option<Option<Name>>,
        /// If the producer has a schema, this is JSON, which the serializer rejects unless it matches the schema.
        /// If absent, the producer chooses the values. If `null`, the records are tombstones.
        #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
        #[cfg_attr(test, schemars(extend("x-null-differs" = true)))]
        value: Option<Option<Name>>,
        /// At most four headers.
        #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
        headers: OrdMap<Name, Name>,
        #[serde(default = "one")]
        count: u32,
        #[serde(skip_serializing_if = "Option::is_none")]
        partition: Option<i32>,
        /// Makes the producer treat this broker as the leader of `partition`.
        #[serde(skip_serializing_if = "Option::is_none")]
        to: Option<i32>,
        /// Bypasses the producer's schema, so that deserializers cannot read the value.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_raw: bool,
    },
    /// Changes a setting. A client restarts when its config changes.
    ///
    /// - Topic: `partitions` or a config.
    /// - Producer: `rate`, `keys`, `schema` or a config. `null` removes a schema.
    /// - Group: `members`, `commit`, `process_us`, `is_static`, `is_idempotent`, `is_transactional`,
    ///   `commit_interval_us`, `schema`, `on_error` or a config.
    /// - Registry: `compatibility`.
    /// - Cluster: `latency_us`.
    Set {
        target: Target,
        key: String,
        value: Value,
    },
    Add(Addition),
    /// Removes a producer, a group, a consumer or a broker. A broker first has its replicas reassigned to the other
    /// brokers. A partition that is already on all of those loses one replica.
    Remove {
        target: Target,
    },
    Fault {
        fault: Fault,
        target: Target,
        /// The other side of a network partition. Defaults to all peers.
        #[serde(skip_serializing_if = "Option::is_none")]
        from: Option<Peers>,
        /// The delay of a `slow` fault. Defaults to 2 s for a node, and to 1 s for a consumer.
        #[serde(skip_serializing_if = "Option::is_none")]
        delay_us: Option<u64>,
    },
    /// Clears all faults of the target, and restarts it if it is stopped. The target `cluster` heals everything.
    Heal {
        target: Target,
    },
    /// Drops the newest matching message in flight, or else the next one that is sent. This resets the message's TCP
    /// connection, so the other messages in flight on that connection are lost too.
    Drop {
        message: MessageFilter,
    },
    /// Makes a consumer in manual commit mode poll `count` records.
    Poll {
        target: Target,
        #[serde(default = "one")]
        count: u32,
    },
    /// Makes a consumer in manual commit mode process `count` polled records.
    Process {
        target: Target,
        #[serde(default = "one")]
        count: u32,
    },
    /// Makes a consumer in manual commit mode commit its positions.
    Commit {
        target: Target,
    },
    /// Aborts an open transaction. If the target is a consumer, it aborts its own transaction and rewinds. If the
    /// target is a transactional id, an operator terminates the transaction, which fences its producer.
    Abort {
        target: Target,
    },
    /// Moves the position of a consumer or a whole group, on one partition or on all.
    Seek {
        target: Target,
        #[serde(skip_serializing_if = "Option::is_none")]
        partition: Option<i32>,
        to: SeekTo,
    },
    /// Advances every wall clock so that records age. Timeouts are unaffected.
    Skip {
        days: u32,
    },
    /// Triggers a preferred leader election for a partition or topic, or an unclean election for leaderless partitions
    /// (KIP-460).
    Elect {
        target: Target,
        #[serde(default)]
        unclean: bool,
    },
    /// Reassigns the replicas of a partition or a topic (KIP-455). A partition gets the first `rf` of `brokers`, with
    /// the preferred leader first. In a topic, each partition starts at the next of these brokers.
    Reassign {
        target: Target,
        /// Defaults to the brokers that are running and unfenced, and as many others as `rf` needs.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        brokers: Vec<i32>,
        /// Defaults to the number of `brokers` if they are given for a partition, and otherwise to the topic's.
        #[serde(skip_serializing_if = "Option::is_none")]
        rf: Option<u32>,
    },
    /// Flips a bit in a record batch on one replica's disk. The broker notices only when it reads the batch.
    Corrupt {
        /// A replica, such as `rep:orders/0@2`.
        target: Target,
        /// An offset in the batch. Defaults to the last committed offset that the replica has.
        #[serde(skip_serializing_if = "Option::is_none")]
        offset: Option<i64>,
    },
}

impl Command {
    pub(crate) const fn target(&self) -> Option<&Target> {
        match self {
            Self::Send { .. } | Self::Add(_) | Self::Drop { .. } | Self::Skip { .. } => None,
            Self::Set { target, .. }
            | Self::Remove { target }
            | Self::Fault { target, .. }
            | Self::Heal { target }
            | Self::Poll { target, .. }
            | Self::Process { target, .. }
            | Self::Commit { target }
            | Self::Abort { target }
            | Self::Seek { target, .. }
            | Self::Elect { target, .. }
            | Self::Reassign { target, .. }
            | Self::Corrupt { target, .. } => Some(target),
        }
    }
}

/// An entity to add to the simulation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
// Inlined, because the TypeScript generator would drop the `type` tag next to a reference.
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(tag = "what", rename_all = "snake_case")]
pub enum Addition {
    Broker,
    Topic { spec: TopicSpec },
    Producer { spec: ProducerSpec },
    Group { spec: GroupSpec },
    Member { group: Name },
}

/// A fault to inject. Producers and the registry can only crash or be partitioned from the network. A producer that
/// crashes loses the records in its buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// A machine or client stops without closing its connections, so the failure is detected only through missed
    /// heartbeats.
    Crash,
    /// A node's process dies and its sockets close.
    Kill,
    /// A broker's process dies as with `Kill`, and its disk is lost.
    Wipe,
    /// A broker's machine stops as with `Crash`, and loses every record that it has not flushed. This is the worst
    /// case: a real operating system writes the page cache back on its own, typically within 30 s.
    PowerLoss,
    /// A graceful shutdown: a node hands over leadership, and a consumer commits and leaves its group.
    Stop,
    /// A node is suspended. A consumer stops polling but keeps sending heartbeats.
    Freeze,
    /// A broker's disk completes no read or write. The process keeps sending heartbeats.
    HungDisk,
    /// A broker receives messages from other brokers late, and a controller receives messages from all nodes late. A
    /// consumer processes each record slowly.
    Slow,
    /// A network partition in both directions.
    Cut,
    /// A one-way network partition that drops only inbound messages.
    Deaf,
}

/// The other side of a network partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Peers {
    All,
    Nodes,
    Brokers,
    Controllers,
    Clients,
    #[serde(untagged)]
    One(Id),
}

impl Peers {
    /// Returns whether the node or client is one of these peers.
    pub(crate) fn contains(&self, id: &Id) -> bool {
        match self {
            Self::All => true,
            Self::Nodes => matches!(id, Id::Broker(_) | Id::Controller(_)),
            Self::Brokers => matches!(id, Id::Broker(_)),
            Self::Controllers => matches!(id, Id::Controller(_)),
            Self::Clients => matches!(id, Id::Producer(_) | Id::Consumer(..) | Id::Registry),
            Self::One(one) => one.contains(id),
        }
    }
}

/// The target position of a seek.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SeekTo {
    Earliest,
    Latest,
    #[serde(untagged)]
    Offset(u32),
    /// The first record sent at or after this simulated time.
    #[serde(untagged)]
    Time {
        t_us: u64,
    },
    /// This many offsets before the current position, but not before the log start offset.
    #[serde(untagged)]
    Back {
        back: u32,
    },
}

/// The issuer of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Author {
    You,
    Scenario,
}

/// Deserializes a field so that `null` (`Some(None)`) differs from an absent field (`None`).
pub(crate) fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(deserializer).map(Some)
}

/// A fault that has not been healed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ActiveFault {
    pub fault: Fault,
    pub since_us: u64,
    /// The other side of a network partition.
    pub from: Option<Peers>,
    /// The delay of a `slow` fault.
    pub delay_us: Option<u64>,
    pub by: Author,
}
