//! What a simulated application can access while it runs.

use ottla_client_core::Now;
use ottla_collections::OrdMap;
use ottla_protocol::ids::Timestamp;

use super::sink::Sink;
use crate::contract::Name;
use crate::observer::Observer;
use crate::recording::Recording;

pub(super) const DAY_MS: i64 = 86_400_000;

/// The state that an application can access while it runs.
pub(super) struct Context<'a> {
    pub(super) now: Now,
    /// Whether setup has finished.
    pub(super) is_started: bool,
    pub(super) recording: &'a mut Recording,
    pub(super) observer: &'a mut Observer,
    /// For each group, the sink that its consumers write processed records to.
    pub(super) sinks: &'a mut OrdMap<Name, Sink>,
}

impl Context<'_> {
    /// Returns what the wall clock showed `t_us` µs after the start of the run. `t_us` should not be in the future.
    pub(super) fn wall_at(&self, t_us: u64) -> Timestamp {
        let passed_ms = self.recording.now.saturating_sub(t_us).div_ceil(1000).cast_signed();
        Timestamp::new(self.now.wall.get() - passed_ms - i64::from(self.recording.days_skipped_since(t_us)) * DAY_MS)
    }
}
