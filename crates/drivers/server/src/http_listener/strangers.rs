//! Keeps connections that have not authenticated from filling an HTTP port.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::task::AbortHandle;

use crate::security::http::Peer;
use crate::security::network_of;

/// Holds a connection's [`Peer`] once the TLS handshake is complete.
pub(super) type PeerSlot = Arc<OnceLock<Arc<Peer>>>;

/// The connections of one port that may not have authenticated yet, oldest first.
#[derive(Default)]
pub(super) struct Strangers(Mutex<Vec<Stranger>>);

struct Stranger {
    network: IpAddr,
    peer: PeerSlot,
    task: AbortHandle,
}

impl Stranger {
    fn is_pending(&self) -> bool {
        !self.task.is_finished() && !self.peer.get().is_some_and(|peer| peer.has_authenticated())
    }
}

impl Strangers {
    /// Adds a new connection, which `task` serves.
    pub(super) fn add(&self, address: IpAddr, peer: PeerSlot, task: AbortHandle) {
        let mut strangers = self.0.lock();
        if strangers.len() == strangers.capacity() {
            strangers.retain(Stranger::is_pending);
        }
        strangers.push(Stranger { network: network_of(address), peer, task });
    }

    /// Finds the IPv4 address or IPv6 /64 network with the most unauthenticated connections, and closes the oldest of
    /// them. Does nothing if the port has only one such connection, so that on a full port each new connection does not
    /// evict the previous one before it can log in.
    pub(super) fn evict(&self) {
        let mut strangers = self.0.lock();
        strangers.retain(Stranger::is_pending);
        if strangers.len() < 2 {
            return;
        }
        let mut counts = HashMap::<IpAddr, usize>::new();
        for stranger in &*strangers {
            *counts.entry(stranger.network).or_default() += 1;
        }
        let most = counts.values().max();
        if let Some(oldest) = strangers.iter().position(|stranger| counts.get(&stranger.network) == most) {
            strangers.remove(oldest).task.abort();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn busiest_address_loses_its_oldest_connection() {
        let strangers = Strangers::default();
        let [first, second, third] = [1, 2, 2].map(|host| {
            let task = tokio::spawn(std::future::pending::<()>());
            strangers.add([10, 0, 0, host].into(), PeerSlot::default(), task.abort_handle());
            task.id()
        });
        let remaining = || strangers.0.lock().iter().map(|it| it.task.id()).collect::<Vec<_>>();
        assert_eq!(remaining(), [first, second, third]);
        strangers.evict();
        assert_eq!(remaining(), [first, third]);
        strangers.evict();
        strangers.evict();
        assert_eq!(remaining(), [third]);
    }
}
