//! Retry backoff for startup steps that wait for a peer or a DNS name.

use std::fmt::Display;
use std::time::Duration;

use tokio::time::{Instant, sleep};

const BACKOFF: Duration = Duration::from_millis(500);
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// The state of one retry loop.
///
/// There is no deadline, because peers and DNS records may appear in any order and after any delay. If the node exited
/// instead, there might be no supervisor to restart it. The repeated warning makes a mistyped address visible.
#[derive(Debug, Default)]
pub(crate) struct Retry {
    warned_at: Option<Instant>,
}

impl Retry {
    /// Waits before the next attempt. Logs `reason` after the first failure, and then every 30 seconds.
    pub(crate) async fn back_off(&mut self, reason: impl Display) {
        if self.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            self.warned_at = Some(Instant::now());
            tracing::warn!("Startup is waiting and will retry: {reason}");
        }
        sleep(BACKOFF).await;
    }
}
