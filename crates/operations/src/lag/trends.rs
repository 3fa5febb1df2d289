//! Decides whether consumers keep up, from successive measurements of their commits.
//!
//! The tracker compares the lag at two arbitrary times, so it can mistake the rise between two commits for growth.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client::Offset;
use ottla_lag::{Trend, Verdict};

use super::commits::Commits;
use super::{GroupLag, PartitionLag};

/// The recent commits of each group, by topic and partition.
#[derive(Debug, Default)]
pub struct Trends(BTreeMap<String, BTreeMap<(Arc<str>, i32), Commits>>);

impl Trends {
    /// Adds a measurement, and returns it with the rates, trends and verdicts that the commits show. `now_ms` is a
    /// reading of a monotonic clock.
    pub fn apply(&mut self, mut lag: GroupLag, now_ms: i64) -> GroupLag {
        let commits = self.0.entry(lag.group.clone()).or_default();
        let mut earlier = std::mem::take(commits);
        for partition in &mut lag.partitions {
            let key = (Arc::clone(&partition.topic), partition.partition);
            judge(
                partition,
                commits.entry(key).or_insert_with_key(|key| earlier.remove(key).unwrap_or_default()),
                now_ms,
            );
        }
        lag.summarized()
    }

    /// Forgets the groups whose id does not pass `keep`.
    pub fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.0.retain(|id, _| keep(id));
    }
}

fn judge(lag: &mut PartitionLag, commits: &mut Commits, now_ms: i64) {
    if let Some(end) = lag.high_watermark {
        commits.record(lag.committed_offset.map(Offset::new), Offset::new(end), now_ms);
        commits.was_caught_up |= lag.verdict == Some(Verdict::CaughtUp);
    }
    if lag.trend != Some(Trend::Stuck) {
        (lag.rates, lag.trend) = commits.rates().unzip();
    }
    if matches!(lag.verdict, Some(Verdict::CatchingUp | Verdict::SlowerThanProducers)) {
        lag.verdict = match lag.trend {
            Some(Trend::Growing) => Some(Verdict::SlowerThanProducers),
            trend => (trend.is_some() || commits.was_caught_up).then_some(Verdict::CatchingUp),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_commits_that_fall_behind_confirm_a_slow_consumer() {
        for (consumed_per_commit, expected) in [(500, Verdict::CatchingUp), (200, Verdict::SlowerThanProducers)] {
            let mut trends = Trends::default();
            let verdicts = Vec::from_iter((0..15).map(|second| {
                let partitions = vec![PartitionLag {
                    committed_offset: Some(second / 5 * consumed_per_commit),
                    high_watermark: Some(second * 100),
                    verdict: Some(Verdict::SlowerThanProducers),
                    ..Default::default()
                }];
                trends.apply(GroupLag { partitions, ..Default::default() }, second * 1000).verdict
            }));
            assert_eq!([verdicts[9], verdicts[14]], [None, Some(expected)]);
        }
    }
}
