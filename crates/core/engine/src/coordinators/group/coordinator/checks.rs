//! What a shard keeps for its periodic checks of expired offsets and of dead letters.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::topic::retention::RetentionPolicy;
use ottla_protocol::ids::{LogId, Offset, TopicId};

/// A check for expired offsets in progress.
#[derive(Debug, Default)]
pub(super) struct ExpiryCheck {
    /// The last group that the check has visited.
    pub(super) last: Option<Arc<str>>,
    pub(super) has_visited_all: bool,
    /// The groups that may have something to remove.
    pub(super) candidates: Vec<Arc<str>>,
    /// The partitions whose leader has not answered yet.
    pub(super) awaited: OrdSet<LogId>,
    /// The offsets of each partition's records; `None` if its leader has failed to answer.
    pub(super) retained: OrdMap<LogId, Option<Range<Offset>>>,
    pub(super) policies: OrdMap<TopicId, Arc<RetentionPolicy>>,
}

/// The share groups of one shard.
#[derive(Debug, Default)]
pub(super) struct DeadLetterCounts {
    /// A group stays until the first check after its deletion. Its value is `None` while it has no dead-letter topic.
    pub(super) groups: OrdMap<Arc<str>, Option<Count>>,
    /// The last group that the check in progress has visited.
    pub(super) last: Option<Arc<str>>,
}

/// The dead letters of one group.
#[derive(Debug)]
pub(super) struct Count {
    pub(super) topic: Arc<str>,
    pub(super) topic_id: TopicId,
    pub(super) is_default_topic: bool,
    pub(super) has_copies: bool,
    /// The latest answer for each partition that has unhandled dead letters.
    pub(super) waiting: OrdMap<LogId, u64>,
    pub(super) awaited: OrdSet<LogId>,
}
