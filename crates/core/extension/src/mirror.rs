//! What brokers know about `ottla mirror` (ADR 0042).
//!
//! A mirror is a restore whose topics all have the restore id `ottla-restore:mirror:NAME`. One of them holds its state.
//! A process that writes adds a generation to its client id, and sees the topics only while the state topic has that
//! generation in `ottla.mirror.generation`. So one metadata record fences it in all partitions.

use std::fmt;
use std::sync::Arc;

use ottla_protocol::ids::PartitionName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The start of every restore's client id.
pub const RESTORE_ID_PREFIX: &str = "ottla-restore:";

/// Follows [`RESTORE_ID_PREFIX`] in the ids of a mirror.
const MIRROR_PREFIX: &str = "mirror:";
/// The start of the name of a mirror's state topic.
const STATE_TOPIC_PREFIX: &str = "__ottla_mirror_";

/// How long a mirror may not report before it counts as stopped, in ms.
pub const MAX_SILENCE_MS: u64 = 60_000;

/// The client id of a mirror, or the restore id of its topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MirrorId<'a> {
    /// The name of the mirror. It has no colon.
    pub name: &'a str,
    /// `None` in a restore id, and for a client that only reads.
    pub generation: Option<i64>,
}

impl<'a> MirrorId<'a> {
    /// Returns the restore id of a mirror's topics.
    #[must_use]
    pub const fn new(name: &'a str) -> Self {
        Self { name, generation: None }
    }

    /// Returns `None` if `id` does not belong to a mirror.
    #[must_use]
    pub fn parse(id: &'a str) -> Option<Self> {
        let rest = id.strip_prefix(RESTORE_ID_PREFIX)?.strip_prefix(MIRROR_PREFIX)?;
        match rest.split_once(':') {
            Some((name, generation)) => Some(Self { name, generation: Some(generation.parse().ok()?) }),
            None => Some(Self::new(rest)),
        }
    }

    /// Returns the mirror whose state a topic holds, judging by the topic's name.
    #[must_use]
    pub fn of_state_topic(topic: &'a str) -> Option<Self> {
        topic.strip_prefix(STATE_TOPIC_PREFIX).map(Self::new)
    }

    /// Returns the name of the topic that holds the mirror's state.
    #[must_use]
    pub fn state_topic(self) -> String {
        format!("{STATE_TOPIC_PREFIX}{}", self.name)
    }
}

impl fmt::Display for MirrorId<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{RESTORE_ID_PREFIX}{MIRROR_PREFIX}{}", self.name)?;
        self.generation.map_or(Ok(()), |generation| write!(f, ":{generation}"))
    }
}

/// What clients can do with a copy before its promotion. They can never write to it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    /// It does not exist for them.
    #[default]
    Hidden,
    /// They can fetch from it, and commit offsets in it.
    Readable,
    /// It was readable, but no longer matches its source. Their fetches fail, so that they notice.
    Failed,
}

impl Access {
    /// Returns the value of the topic's config.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Hidden => "hidden",
            Self::Readable => "readable",
            Self::Failed => "failed",
        }
    }

    /// Reads the topic's config.
    #[must_use]
    pub fn of_config(value: Option<&str>) -> Self {
        let value = value.map(str::trim);
        [Self::Readable, Self::Failed].into_iter().find(|access| Some(access.name()) == value).unwrap_or_default()
    }
}

/// What a mirror tells the leader of its state topic with every write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MirrorReport {
    /// Whether its topics have been published, so that this is its last report.
    pub is_promoted: bool,
    /// The number of topics that it copies.
    pub topics: usize,
    /// The number of the source's offsets that the copy lacks, unless the end of a partition is unknown.
    pub lag_offsets: Option<u64>,
    /// The number of offsets that the source has deleted before they were copied.
    pub overtaken_offsets: u64,
    /// The number of things that keep the copy from becoming complete.
    pub problems: usize,
    /// The first of them, in words.
    pub first_problem: Option<Arc<str>>,
}

/// A mirror that has not been promoted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MirrorStatus {
    /// The partition that holds its state.
    pub state: PartitionName,
    /// Its latest report, unless it has sent none to this leader.
    pub report: Option<MirrorReport>,
    /// Whether it has sent no report for a minute.
    pub is_stopped: bool,
}

impl MirrorStatus {
    /// Returns the name of the mirror.
    #[must_use]
    pub fn name(&self) -> &str {
        MirrorId::of_state_topic(&self.state.topic).map_or(&self.state.topic, |id| id.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_parsed_as_it_is_printed() {
        for id in [MirrorId::new("shop"), MirrorId { name: "shop", generation: Some(7) }] {
            assert_eq!(MirrorId::parse(&id.to_string()), Some(id));
        }
        for other in ["shop", "ottla-restore:3:cluster", "ottla-restore:mirror:shop:x"] {
            assert_eq!(MirrorId::parse(other), None);
        }
    }
}
