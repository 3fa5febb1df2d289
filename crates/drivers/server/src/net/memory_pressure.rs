//! Closes stalled connections under memory pressure. A connection is stalled if it holds memory while waiting for its
//! client.

use std::sync::Arc;
use std::time::Duration;

use super::Net;
use super::close_reason::CloseReason;

/// Under memory pressure, a client must send more of its request or read more of its responses within this time.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);
/// How often to check for stalled connections under memory pressure.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Sleeps until a connection has to wait for memory, then closes stalled connections until the pressure ends.
pub(super) async fn close_stalled(net: Arc<Net>) {
    loop {
        net.budget.pressure.notified().await;
        while net.budget.is_under_pressure() {
            let timeout_micros = u64::try_from(STALL_TIMEOUT.as_micros()).unwrap_or(u64::MAX);
            let before = net.clock.mono().as_micros().saturating_sub(timeout_micros);
            for peer in net.connections.abort_stalled(before) {
                tracing::debug!(peer = &*peer, "{}", CloseReason::Stalled);
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}
