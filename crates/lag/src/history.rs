//! The history of one group on one partition: its last progress and its lag trend.

use alloc::collections::VecDeque;

use ottla_protocol::ids::Offset;

use super::Verdict;

/// The number of earlier measurements that a trend is computed from.
const SAMPLES: usize = 6;

/// The direction in which a group's lag is moving.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trend {
    /// The lag is unchanged.
    Steady,
    /// The lag is shrinking.
    Draining,
    /// The lag is growing.
    Growing,
    /// The group has lag, and its committed offset has not changed for at least 30 s.
    Stuck,
}

impl Trend {
    /// Returns the name used in events, metrics and the HTTP API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Steady => "steady",
            Self::Draining => "draining",
            Self::Growing => "growing",
            Self::Stuck => "stuck",
        }
    }
}

/// Earlier measurements of a partition, for comparison with the next one.
#[derive(Debug, Default)]
pub(super) struct PartitionHistory {
    pub(super) verdict: Option<Verdict>,
    /// Recent lag samples in records, oldest first.
    samples: VecDeque<u64>,
    next_sample_ms: i64,
    committed: Option<Offset>,
    /// The time of the group's last progress, in ms, and the group's rebalance count at that time. The group makes
    /// progress when its committed offset changes, or when it has no lag.
    progress: Option<(i64, u32)>,
}

impl PartitionHistory {
    /// Records the committed offset. Returns the time since the last progress in ms, and the rebalances since then.
    pub(super) fn record_commit(
        &mut self,
        committed: Option<Offset>,
        behind: u64,
        rebalances: u32,
        now_ms: i64,
    ) -> (i64, u32) {
        // Having no lag counts as progress. A consumer of an idle partition has nothing to commit, and must not look
        // stuck when the next record arrives.
        if committed != self.committed || behind == 0 {
            self.progress = None;
        }
        self.committed = committed;
        let (since_ms, rebalances_before) = *self.progress.get_or_insert((now_ms, rebalances));
        (now_ms.saturating_sub(since_ms), rebalances.wrapping_sub(rebalances_before))
    }

    /// Returns the trend, by comparing the current lag (`records`) with the oldest sample. Samples are at least
    /// `spacing_ms` apart, so that frequent measurements do not shorten the period that the samples cover.
    pub(super) fn trend(&mut self, records: u64, is_stalled: bool, spacing_ms: i64, now_ms: i64) -> Trend {
        let before = self.samples.front().copied().unwrap_or(records);
        if now_ms >= self.next_sample_ms {
            self.next_sample_ms = now_ms.saturating_add(spacing_ms);
            if self.samples.len() == SAMPLES {
                self.samples.pop_front();
            }
            self.samples.push_back(records);
        }
        match records.cmp(&before) {
            _ if records > 0 && is_stalled => Trend::Stuck,
            core::cmp::Ordering::Greater => Trend::Growing,
            core::cmp::Ordering::Less => Trend::Draining,
            core::cmp::Ordering::Equal => Trend::Steady,
        }
    }
}
