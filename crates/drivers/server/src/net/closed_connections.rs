//! Rate-limited logging of connections that the node closes because of an error, a stall or their address.

use std::hash::RandomState;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_engine::Mono;
use ottla_engine::log_limiter::{LogLimit, LogLimiter};
use parking_lot::Mutex;

const LOG_LIMIT: LogLimit = LogLimit { repeat_ms: 10_000, lines_per_second: 2.0, burst_seconds: 10.0 };

/// Counts closed connections, and rate-limits their log lines.
#[derive(Debug)]
pub(super) struct ClosedConnections {
    total: AtomicU64,
    lines: Mutex<LogLimiter<RandomState>>,
}

impl Default for ClosedConnections {
    fn default() -> Self {
        Self { total: AtomicU64::new(0), lines: Mutex::new(LogLimiter::new(LOG_LIMIT)) }
    }
}

impl ClosedConnections {
    /// Counts a closed connection and logs it: as a warning within the rate limit, otherwise at debug level.
    pub(super) fn record(&self, now: Mono, peer: &str, reason: &str) {
        self.total.fetch_add(1, Ordering::Relaxed);
        let admitted = self.lines.lock().admit((peer, reason), now);
        if let Some(suppressed) = admitted {
            tracing::warn!(peer, reason, suppressed, "connection closed by the node");
        } else {
            tracing::debug!(peer, reason, "connection closed by the node");
        }
    }

    /// Returns the number of connections closed.
    pub(super) fn total(&self) -> u64 {
        self.total.load(Ordering::Relaxed)
    }
}
