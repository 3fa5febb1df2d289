//! What a world is made of.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::id::Name;

/// Settings under Kafka's names.
pub type Config = BTreeMap<String, String>;

/// The nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSpec {
    /// They have the ids 1, 2, ...
    pub brokers: u32,
    /// 1 or 3. They run on machines of their own, with the ids 101, 102, 103.
    #[serde(default = "one")]
    pub controllers: u32,
    /// Brokers stand in these racks in turn.
    #[serde(default)]
    pub racks: Vec<Name>,
    #[serde(default)]
    pub config: Config,
}

/// A topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicSpec {
    pub id: Name,
    pub partitions: u32,
    /// The replication factor.
    pub rf: u32,
    /// For each partition its brokers, the leader first. Without it, partition p begins at broker p + 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<Vec<i32>>,
    #[serde(default)]
    pub config: Config,
}

/// A program that writes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ProducerSpec {
    pub id: Name,
    pub topic: Name,
    /// The second line on the stage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<Name>,
    /// Records a second; with 0 it sends on command only.
    #[serde(default)]
    pub rate: f64,
    /// It stops after so many records of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
    #[serde(default)]
    pub keys: Keys,
    #[serde(default)]
    pub config: Config,
}

/// Which keys a producer gives its records.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(tag = "dist", rename_all = "snake_case")]
pub enum Keys {
    #[default]
    None,
    /// Each has the next number.
    Counter { prefix: Name, from: u32 },
    /// Each has any number from 1 to `n`.
    Uniform { prefix: Name, n: u32 },
    /// `percent` of them have `key`, with one of `salts` endings if that is above 1. The others are uniform.
    Hot {
        key: Name,
        percent: u32,
        #[serde(default = "one")]
        salts: u32,
        prefix: Name,
        n: u32,
    },
}

/// Programs that read a topic together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSpec {
    pub id: Name,
    pub topic: Name,
    /// They are called C1, C2, ...
    pub members: u32,
    #[serde(default)]
    pub commit: CommitMode,
    /// How long one record takes.
    #[serde(default = "default_process_us")]
    pub process_us: u64,
    /// Members have a `group.instance.id` (KIP-345).
    #[serde(default)]
    pub is_static: bool,
    /// The group's sink knows each record by its id, and ignores one that it has had.
    #[serde(default)]
    pub is_idempotent: bool,
    #[serde(default)]
    pub config: Config,
}

/// When a consumer commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CommitMode {
    /// After the records of a poll are processed: at least once.
    #[default]
    Sync,
    /// Before they are: at most once.
    Before,
    /// Every `auto.commit.interval.ms`.
    Auto,
    /// The same, but another thread processes. Polls go on, and commit records that still wait for it.
    Background,
    /// It polls, processes and commits on command only.
    Manual,
}

pub(super) const fn one() -> u32 {
    1
}

const fn default_process_us() -> u64 {
    2_000
}
