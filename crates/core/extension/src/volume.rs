//! What a broker reports about a volume that is short of space, or soon will be.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What takes the space on the volume of a log directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VolumeUsage {
    /// The path of the log directory.
    pub log_dir: Arc<str>,
    /// The size of the volume.
    pub total_bytes: u64,
    /// Its free space.
    pub usable_bytes: u64,
    /// The size of all of the broker's logs on it.
    pub log_bytes: u64,
    /// The largest topics on it, largest first.
    pub largest: Vec<TopicSpace>,
    /// `None` unless its growth will fill it.
    pub forecast: Option<Forecast>,
}

/// When a volume will be full, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Forecast {
    /// The time that is left at the present rates, allowing for retention.
    pub full_in_seconds: u64,
    /// The topics that add the most until then, in that order.
    pub growing: Vec<TopicGrowth>,
    /// The growth of the files that are not this broker's.
    pub other_bytes_per_second: u64,
}

/// A topic that grows on a volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TopicGrowth {
    /// The topic, and what it takes now.
    pub space: TopicSpace,
    /// Its present growth.
    pub bytes_per_second: u64,
}

/// The replicas of one topic on a volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TopicSpace {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The number of the replicas.
    pub partitions: u64,
    /// Their total size.
    pub size_bytes: u64,
    /// The total number of offsets in them.
    pub records: u64,
    /// What removes their records.
    pub cleanup: Cleanup,
    /// `segment.bytes`.
    pub segment_bytes: u64,
    /// How long a segment can stay on the disk after it has exceeded the retention.
    pub deletion_delay_seconds: u64,
}

/// What removes a topic's records from a broker's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Cleanup {
    /// Its retention.
    Retention,
    /// Its local retention, which leaves them in remote storage.
    Tiering,
    /// Its retention, but only once certain groups have consumed them (ADR 0048).
    Held,
    /// Nothing that an operator should tighten to gain space: the topic is compacted, internal or being restored.
    Managed,
}

impl VolumeUsage {
    /// Removes the topics whose name does not pass `keep`.
    pub fn retain_topics(&mut self, keep: impl Fn(&str) -> bool) {
        self.largest.retain(|space| keep(&space.topic));
        if let Some(forecast) = &mut self.forecast {
            forecast.growing.retain(|growth| keep(&growth.space.topic));
        }
    }
}
