//! A group's recent rebalances, each with its trigger, duration and number of moved partitions.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{PartitionId, Timestamp};

use crate::primitives::time::Now;

/// The number of rebalances retained per group.
const MAX_REBALANCES: usize = 20;

/// The owner of each partition, by topic name.
pub(crate) type Owners = OrdMap<Arc<str>, OrdMap<PartitionId, Arc<str>>>;

/// One rebalance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rebalance {
    /// When the rebalance started.
    pub began_at: Timestamp,
    /// The trigger's name as used in events, such as `member_joined`.
    pub trigger: &'static str,
    /// The member that joined, left or changed, if known.
    pub member_id: Option<String>,
    /// The duration in ms; `None` while the rebalance is in progress.
    pub duration_ms: Option<i64>,
    /// The resulting generation id or group epoch; 0 while the rebalance is in progress.
    pub generation: i32,
    /// The number of partitions that changed owner.
    pub moved: usize,
    /// The number of members after the rebalance; 0 while it is in progress.
    pub members: usize,
}

/// The rebalances of one group.
#[derive(Debug, Default)]
pub(crate) struct History {
    rebalances: VecDeque<Rebalance>,
    /// The total length of the stored member ids, in bytes.
    id_bytes: usize,
    began: Option<Now>,
    /// The total number of rebalances since the group was created or loaded.
    pub(crate) count: u64,
}

impl History {
    /// Records the start of a rebalance. Does nothing if a rebalance is already in progress.
    pub(crate) fn begin(&mut self, trigger: &'static str, member_id: Option<String>, now: Now) {
        if self.began.is_some() {
            return;
        }
        self.began = Some(now);
        self.count += 1;
        let length = |member_id: &Option<String>| member_id.as_ref().map_or(0, String::len);
        if self.rebalances.len() == MAX_REBALANCES {
            let evicted = self.rebalances.pop_front();
            self.id_bytes -= evicted.map_or(0, |rebalance| length(&rebalance.member_id));
        }
        self.id_bytes += length(&member_id);
        self.rebalances.push_back(Rebalance {
            began_at: now.wall,
            trigger,
            member_id,
            duration_ms: None,
            generation: 0,
            moved: 0,
            members: 0,
        });
    }

    /// Adds to the number of partitions moved by the current rebalance.
    pub(crate) fn moved(&mut self, partitions: usize) {
        if self.began.is_some()
            && let Some(last) = self.rebalances.back_mut()
        {
            last.moved += partitions;
        }
    }

    /// Records the end of the current rebalance, when the group has become stable or empty.
    pub(crate) fn end(&mut self, generation: i32, members: usize, now: Now) {
        let (Some(began), Some(last)) = (self.began.take(), self.rebalances.back_mut()) else { return };
        last.duration_ms = Some(i64::try_from(now.mono.since_us(began.mono) / 1000).unwrap_or(i64::MAX));
        last.generation = generation;
        last.members = members;
    }

    /// Returns when the last rebalance started.
    pub(crate) fn last_began_at(&self) -> Option<Timestamp> {
        self.rebalances.back().map(|rebalance| rebalance.began_at)
    }

    /// Returns the history's memory use in bytes.
    pub(crate) fn held_bytes(&self) -> usize {
        self.rebalances.len() * size_of::<Rebalance>() + self.id_bytes
    }

    pub(crate) fn to_vec(&self) -> Vec<Rebalance> {
        self.rebalances.iter().cloned().collect()
    }
}
