//! Whether a group's consumers keep restarting.
//!
//! A *run* is the time for which one member consumes. Only runs that follow each other count, so stopping any number of
//! members together is one run. Whether the runs have failed depends on the records that were waiting, which the
//! coordinator does not know. The lag collector decides that (ADR 0012).

use alloc::string::{String, ToString as _};
use core::net::IpAddr;

use ottla_extension::rebalance::Restarts;

use super::offsets::TopicNames;
use crate::primitives::time::Mono;

/// The restarts are over after this many of their periods without one. Supervisors double their delay each time.
const QUIET_PERIODS: i64 = 3;
/// Exceeds the default session timeout, for which a killed member delays its successor.
const MIN_QUIET_MS: i64 = 60_000;

/// A run that has ended.
#[derive(Debug)]
pub(crate) struct Run {
    pub(crate) began_at: Mono,
    pub(crate) ended_at: Mono,
    /// The topics whose offsets the member has looked up.
    pub(crate) topics: TopicNames,
    pub(crate) client_id: String,
    pub(crate) host: IpAddr,
}

/// A group's last two runs that did not overlap.
#[derive(Debug)]
pub(crate) struct LastRuns {
    earlier: Option<Run>,
    latest: Run,
}

impl LastRuns {
    pub(super) const fn new(first: Run) -> Self {
        Self { earlier: None, latest: first }
    }

    pub(super) fn push(&mut self, run: Run) {
        if run.began_at >= self.latest.ended_at {
            self.earlier = Some(core::mem::replace(&mut self.latest, run));
        }
    }

    /// Returns the restarts and the topics of the latest run, unless there was only one run or they are over.
    pub(super) fn restarts(&self, now: Mono) -> Option<(Restarts, &TopicNames)> {
        let Self { earlier: Some(earlier), latest } = self else { return None };

        let period_ms = elapsed_ms(earlier.ended_at, latest.ended_at);
        if elapsed_ms(latest.ended_at, now) > period_ms.saturating_mul(QUIET_PERIODS).max(MIN_QUIET_MS) {
            return None;
        }

        let span_ms = elapsed_ms(earlier.began_at, now);
        Some((Restarts { span_ms, client_id: latest.client_id.clone(), host: latest.host.to_string() }, &latest.topics))
    }

    /// Returns the approximate memory, in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        let runs = self.earlier.iter().chain([&self.latest]);
        size_of::<Self>() + runs.map(|run| run.topics.held_bytes() + run.client_id.len()).sum::<usize>()
    }
}

fn elapsed_ms(from: Mono, to: Mono) -> i64 {
    i64::try_from(to.since_us(from) / 1000).unwrap_or(i64::MAX)
}
