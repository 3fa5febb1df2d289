//! Derives the rates of a consumer and of the producers from successive measurements of one partition.
//!
//! Between two commits, the lag rises even if the consumer keeps up. This module therefore compares only the
//! measurements taken right after a commit.

use alloc::collections::VecDeque;

use ottla_protocol::ids::Offset;

/// The shortest period over which rates are computed. It is below the usual `auto.commit.interval.ms`, so that two
/// commits suffice.
const MIN_PERIOD_MS: i64 = 4_000;
/// The period for which commits are kept. The last commit before this period is kept too, so that the commits span the
/// whole period.
const MAX_PERIOD_MS: i64 = 60_000;
/// The minimum time between retained commits. It bounds memory use when measurements are frequent.
const SPACING_MS: i64 = 9_000;
/// How often the baseline commit is replaced. The baseline is between one and two of these periods old, and is used to
/// detect lag growth that is too slow to show within [`MAX_PERIOD_MS`].
const BASELINE_PERIOD_MS: i64 = 600_000;

/// How far a group and the producers advanced between two of the group's commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Advance {
    /// The advance of the committed offset.
    pub consumed: u64,
    /// The advance of the high watermark.
    pub produced: u64,
    /// The time between the commits, which is positive.
    pub period_ms: i64,
}

/// The recent commits of a group on one partition.
#[derive(Debug, Default)]
pub(super) struct Commits {
    /// The committed offset and the high watermark of the last measurement.
    last: Option<(Option<Offset>, Offset)>,
    latest: Option<Commit>,
    commits: VecDeque<Commit>,
    /// The baseline commit for detecting slow lag growth, and the commit that will replace it.
    baselines: Option<[Commit; 2]>,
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
            *self = Self { last: self.last, ..Self::default() };
        } else if committed > before
            && let Some(committed) = committed
        {
            self.push(Commit { at_ms: now_ms, committed, end, uncertainty: end.distance_from(end_before) });
        }
    }

    /// Returns `None` until the commits cover a long enough period.
    pub(super) fn trend(&self) -> Option<(Advance, Trend)> {
        let first = self.commits.front()?;
        let last = self.latest?;
        let [baseline, _] = self.baselines?;
        let period_ms = last.at_ms - first.at_ms;
        if period_ms < MIN_PERIOD_MS {
            return None;
        }

        let consumed = last.committed.distance_from(first.committed);
        let produced = last.end.distance_from(first.end);
        let trend = if last.is_further_behind(first) || (produced > consumed && last.is_further_behind(&baseline)) {
            Trend::Growing
        } else if first.is_further_behind(&last) {
            Trend::Draining
        } else {
            Trend::Steady
        };
        Some((Advance { consumed, produced, period_ms }, trend))
    }

    fn push(&mut self, commit: Commit) {
        let age_ms = |earlier: &Commit| commit.at_ms - earlier.at_ms;
        self.latest = Some(commit);

        while self.commits.get(1).is_some_and(|second| age_ms(second) >= MAX_PERIOD_MS) {
            self.commits.pop_front();
        }

        if self.commits.back().is_none_or(|previous| age_ms(previous) >= SPACING_MS) {
            self.commits.push_back(commit);
        }

        let [_, successor] = *self.baselines.get_or_insert([commit; 2]);
        if age_ms(&successor) >= BASELINE_PERIOD_MS {
            self.baselines = Some([successor, commit]);
        }
    }
}

impl Commit {
    /// Returns whether the lag at this commit exceeds the lag at `other`, even allowing for measurement uncertainty.
    fn is_further_behind(&self, other: &Self) -> bool {
        let lag = |commit: &Self| commit.end.distance_from(commit.committed);
        lag(self).saturating_sub(self.uncertainty) > lag(other)
    }
}

/// The direction in which a group's lag is moving.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trend {
    /// The group's commits show no change in the lag.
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
        assert!(commits.commits.len() <= 8);
        commits.trend().map(|(advance, trend)| (advance.consumed as f64 * 1000.0 / advance.period_ms as f64, trend))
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
    fn slow_growth_shows_over_a_longer_period() {
        assert_eq!(after(90, 99), Some((99.0, Trend::Steady)));
        assert_eq!(after(2000, 99), Some((99.0, Trend::Growing)));
    }

    #[test]
    fn seeking_backwards_resets_the_trend() {
        let mut commits = Commits::default();
        for (second, committed) in [(0, 10), (5, 20), (10, 30), (15, 0)] {
            commits.record(Some(Offset::new(committed)), Offset::new(100), second * 1000);
            assert_eq!(commits.trend().is_some(), second == 10);
        }
    }
}
