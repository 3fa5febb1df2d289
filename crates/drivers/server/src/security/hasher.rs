//! Limits password hashing to one thread, shared round-robin between client addresses.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};

use tokio::sync::{Mutex, OwnedMutexGuard};
use tracing::Span;

use super::network_of;

/// Logins first queue per address, and only the head of each address's queue waits for the hashing thread. A flood from
/// one address therefore delays a login from another by a single hash.
#[derive(Debug, Default)]
pub(super) struct Hasher {
    addresses: parking_lot::Mutex<HashMap<IpAddr, Weak<Mutex<()>>>>,
    thread: Arc<Mutex<()>>,
}

/// The exclusive right to hash.
#[derive(Debug)]
pub(super) struct Turn {
    _thread: OwnedMutexGuard<()>,
    _address: OwnedMutexGuard<()>,
}

impl Hasher {
    /// Waits for the right to hash. Cancelling the future removes it from the queues.
    pub(super) async fn wait_for_turn(&self, peer: IpAddr) -> Turn {
        let address = self.queue_of(network_of(peer)).lock_owned().await;
        Turn { _thread: Arc::clone(&self.thread).lock_owned().await, _address: address }
    }

    fn queue_of(&self, peer: IpAddr) -> Arc<Mutex<()>> {
        let mut addresses = self.addresses.lock();
        addresses.get(&peer).and_then(Weak::upgrade).unwrap_or_else(|| {
            addresses.retain(|_, queue| queue.strong_count() > 0);
            let queue = Arc::default();
            addresses.insert(peer, Arc::downgrade(&queue));
            queue
        })
    }
}

impl Turn {
    /// Runs `task` on a blocking thread. The turn lasts until the task ends, even if the caller is cancelled. Returns
    /// `None` if the runtime is shutting down.
    pub(super) async fn run<T: Send + 'static>(self, task: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let span = Span::current();
        let task = move || {
            let _turn = self;
            span.in_scope(task)
        };
        tokio::task::spawn_blocking(task).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn a_flood_from_one_address_does_not_starve_other_addresses() {
        let (hasher, flooder) = (Hasher::default(), IpAddr::from([10, 0, 0, 1]));
        let running = hasher.wait_for_turn(flooder).await;
        let mut flood = Box::pin(hasher.wait_for_turn(flooder));
        let mut other = Box::pin(hasher.wait_for_turn(IpAddr::from([10, 0, 0, 2])));
        assert!(flood.as_mut().now_or_never().is_none() && other.as_mut().now_or_never().is_none());
        drop(running);
        assert!(flood.as_mut().now_or_never().is_none());
        drop(other.now_or_never().unwrap());
        drop(flood.now_or_never().unwrap());
        let _turn = hasher.wait_for_turn(IpAddr::from([10, 0, 0, 3])).await;
        assert_eq!(hasher.addresses.lock().len(), 1, "idle addresses are forgotten");
    }
}
