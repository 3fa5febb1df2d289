//! Keeps producers that do not wait for the followers from leaving them behind (ADR 0043).
//!
//! A follower flushes before each fetch, so it copies one fetch per flush. With `acks=0` or `acks=1`, a producer can
//! write many times as much to the leader, and every follower would drop out of the ISR. So while the followers advance
//! but have a backlog, those producers wait for the commit too. A follower that has stopped starts no pacing.

use ottla_storage_api::log::FlushScope;

use super::Replica;
use crate::primitives::time::Mono;

/// A smaller backlog fits into one fetch, with the default of `replica.fetch.max.bytes`.
const MIN_BACKLOG_BYTES: u64 = 1 << 20;
/// A younger backlog may be only a burst.
const MIN_BACKLOG_AGE_MS: i64 = 250;
/// How long producers are paced after a commit has left such a backlog.
const PACING_MS: i64 = 1000;

impl Replica {
    /// Starts or extends the pacing if the high watermark, which has just advanced, is still far behind.
    pub(super) fn check_backlog(&mut self, now: Mono) {
        let Some((size_bytes, since)) = self.watermarks.backlog() else { return };
        let is_far_behind = size_bytes > MIN_BACKLOG_BYTES && since.plus_ms(MIN_BACKLOG_AGE_MS) < now;

        if is_far_behind && self.has_followers() && self.config.log.flush_scope == FlushScope::Everything {
            self.paced_until = now.plus_ms(PACING_MS);
        }
    }

    /// Returns whether appends with `acks=0` and `acks=1` wait for their commit.
    pub(super) fn is_pacing(&self, now: Mono) -> bool {
        now < self.paced_until && self.has_min_isr()
    }
}
