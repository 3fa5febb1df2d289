//! Derives the rates of a consumer and of the producers from successive measurements of one partition.
//!
//! Between two commits, the lag rises even if the consumer keeps up. This module therefore compares only the
//! measurements taken right after a commit.

use std::collections::VecDeque;

use ottla_lag::Trend;
use ottla_protocol::ids::Offset;
use serde::Serialize;

/// The shortest period over which rates are computed. It is below the usual `auto.commit.interval.ms`, so that two
/// commits suffice.
const MIN_PERIOD_MS: i64 = 4_000;
/// The period for which commits are kept. The last commit before this period is kept too, so that the commits span the
/// whole period.
const MAX_PERIOD_MS: i64 = 60_000;

/// How fast offsets are consumed and produced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct Rates {
    /// The advance of the committed offset per second.
    pub consumed_per_second: f64,
    /// The advance of the high watermark per second.
    pub produced_per_second: f64,
}

/// The recent commits of a group on one partition.
#[derive(Debug, Default)]
pub(super) struct Commits {
    /// The committed offset and the high watermark of the last measurement.
    last: Option<(Option<Offset>, Offset)>,
    commits: VecDeque<Commit>,
    /// Whether any measurement has found no lag.
    pub(super) was_caught_up: bool,
}

/// A measurement that found a new committed offset.
#[derive(Debug, Clone, Copy)]
struct Commit {
    at_ms: i64,
    committed: Offset,
    end: Offset,
    /// The number of offsets produced since the previous measurement. They may have been produced before or after the
    /// commit.
    uncertainty: u64,
}

impl Commits {
    pub(super) fn record(&mut self, committed: Option<Offset>, end: Offset, now_ms: i64) {
        let Some((before, end_before)) = self.last.replace((committed, end)) else { return };
        if committed < before {
            self.commits.clear();
        } else if let Some(committed) = committed.filter(|_| committed > before) {
            self.commits.push_back(Commit {
                at_ms: now_ms,
                committed,
                end,
                uncertainty: end.distance_from(end_before),
            });
            while self.commits.get(1).is_some_and(|second| now_ms - second.at_ms >= MAX_PERIOD_MS) {
                self.commits.pop_front();
            }
        }
    }

    /// Returns `None` until the commits cover a long enough period.
    pub(super) fn rates(&self) -> Option<(Rates, Trend)> {
        let (first, last) = (self.commits.front()?, self.commits.back()?);
        let seconds = Some(last.at_ms - first.at_ms).filter(|ms| *ms >= MIN_PERIOD_MS)? as f64 / 1000.0;
        let (consumed, produced) = (last.committed.distance_from(first.committed), last.end.distance_from(first.end));
        let trend = if produced.saturating_sub(consumed) > last.uncertainty {
            Trend::Growing
        } else if consumed.saturating_sub(produced) > first.uncertainty {
            Trend::Draining
        } else {
            Trend::Steady
        };
        let rates =
            Rates { consumed_per_second: consumed as f64 / seconds, produced_per_second: produced as f64 / seconds };
        Some((rates, trend))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Measures every second while 100 records arrive per second and the consumer commits every 5 s.
    fn after(seconds: i64, consumed_per_second: i64) -> Option<(f64, Trend)> {
        let mut commits = Commits::default();
        for second in 0..=seconds {
            let committed = Offset::new(second / 5 * 5 * consumed_per_second);
            commits.record(Some(committed), Offset::new(10_000 + second * 100), second * 1000);
        }
        commits.rates().map(|(rates, trend)| (rates.consumed_per_second, trend))
    }

    #[test]
    fn rates_need_two_commits() {
        assert_eq!(after(9, 100), None);
        assert_eq!(after(10, 50), Some((50.0, Trend::Growing)));
        assert_eq!(after(10, 200), Some((200.0, Trend::Draining)));
    }

    #[test]
    fn lag_that_builds_up_between_commits_is_not_growth() {
        assert_eq!(after(14, 100), Some((100.0, Trend::Steady)));
        assert_eq!(after(14, 90), Some((90.0, Trend::Steady)));
        assert_eq!(after(200, 90), Some((90.0, Trend::Growing)));
    }

    #[test]
    fn a_seek_backwards_starts_over() {
        let mut commits = Commits::default();
        for (second, committed) in [(0, 10), (5, 20), (10, 30), (15, 0)] {
            commits.record(Some(Offset::new(committed)), Offset::new(100), second * 1000);
            assert_eq!(commits.rates().is_some(), second == 10);
        }
    }
}
