//! Finds out that this broker is slow, from the ISRs that other leaders remove it from.
//!
//! A broker cannot compare its own speed with that of the others, but their leaders can compare their followers. One
//! leader's verdict may be due to the link between the two, so it takes two, unless the broker's own work is
//! often delayed too. Some brokers follow only one leader.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, Uuid};

use super::sample::Sample;
use crate::primitives::hold_down::HoldDown;

/// The evictions that show a broker to be slow.
#[derive(Debug, Clone, Default)]
pub(super) struct Evidence {
    pub(super) leaders: OrdSet<NodeId>,
    /// The log directories of the evicted replicas.
    pub(super) log_dirs: OrdSet<Uuid>,
}

/// The replicas that their leaders have removed from the ISR, and that have not rejoined it.
#[derive(Debug, Default)]
pub(super) struct Evictions {
    evicted_by: OrdMap<LogId, NodeId>,
    /// Whether the broker was slow in the latest sample.
    pub(super) is_slow: bool,
    /// The leader that has evicted it, if there was exactly one in that sample.
    pub(super) only_leader: Option<NodeId>,
    /// The evidence of the last sample in which it was slow.
    pub(super) evidence: Evidence,
    pub(super) hold_down: HoldDown,
}

impl Evictions {
    pub(super) fn is_idle(&self) -> bool {
        self.evicted_by.is_empty()
    }

    pub(super) fn add(&mut self, log: LogId, leader: NodeId) {
        self.evicted_by.insert(log, leader);
    }

    pub(super) fn clear(&mut self) {
        self.evicted_by.clear();
    }

    /// Decides whether the broker is slow. `log_dir_of` returns `None` for an eviction that is over, or that has
    /// another cause. One that `is_inconclusive` does not count yet.
    pub(super) fn sample(
        &mut self,
        sample: Sample,
        log_dir_of: impl Fn(LogId) -> Option<Uuid>,
        is_inconclusive: impl Fn(LogId) -> bool,
        is_often_delayed: bool,
    ) {
        let mut evidence = Evidence::default();
        self.evicted_by.retain(|log, leader| {
            let Some(log_dir) = log_dir_of(*log) else { return false };
            if !is_inconclusive(*log) {
                evidence.leaders.insert(*leader);
                evidence.log_dirs.insert(log_dir);
            }
            true
        });

        let min_leaders = if is_often_delayed { 1 } else { 2 };
        self.is_slow = evidence.leaders.len() >= min_leaders;
        self.only_leader = if self.is_slow { None } else { evidence.leaders.first().copied() };

        if self.is_slow {
            self.evidence = evidence;
            self.hold_down.restart(sample.now, sample.timeout_ms);
        }
    }
}
