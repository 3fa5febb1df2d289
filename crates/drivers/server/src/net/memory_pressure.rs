//! Frees request memory when connections have to wait for it, by closing those whose clients are holding it.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_access::Owner;
use ottla_collections::Order as _;
use ottla_engine::Mono;

use super::Net;
use super::peer::{Abort, Peer};

/// Under memory pressure, a client must send more of its request or read more of its responses within this time.
const STALL_TIMEOUT_MS: i64 = 1000;
/// Once a connection has waited this long for memory, other owners are held to their shares.
const STARVATION_MS: i64 = 200;
/// On a small node, one valid request can exceed its owner's share. Others wait this long for it to arrive.
const LARGE_REQUEST_MS: i64 = 5000;
/// How often to check the connections under memory pressure.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Sleeps until a connection has to wait for memory, then closes connections until the pressure ends.
pub(super) async fn relieve(net: Arc<Net>) {
    let request_bytes = if net.limits.is_frame_limit_derived { net.limits.max_frame_bytes as u64 } else { 0 };
    loop {
        net.budget.pressure.notified().await;
        while net.budget.is_under_pressure() {
            abort_holders(net.connections.peers(), net.budget.limit_bytes(), request_bytes, net.clock.mono());
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Aborts the stalled connections. A client can avoid stalling with one byte per second, so this also limits one owner
/// to half of the memory, and all clients that have not logged in to an eighth, while someone else is waiting. For
/// [`LARGE_REQUEST_MS`], an owner may hold `request_bytes` even if that is more.
fn abort_holders(mut peers: Vec<Arc<Peer>>, limit_bytes: u64, request_bytes: u64, now: Mono) {
    peers
        .iter()
        .filter(|it| it.stalled_since.has_lasted(STALL_TIMEOUT_MS, now))
        .for_each(|it| it.abort(Abort::Stalled));
    peers.retain(|peer| peer.must_abort().is_none());
    let starved: Vec<_> = peers.iter().filter(|it| it.starved_since.has_lasted(STARVATION_MS, now)).collect();
    let is_overdue = starved.iter().any(|it| it.starved_since.has_lasted(LARGE_REQUEST_MS, now));
    let owner_bytes = if is_overdue { limit_bytes / 2 } else { request_bytes.max(limit_bytes / 2) };

    let mut owners: HashMap<Option<&Owner>, Vec<(u64, &Peer)>> = HashMap::new();
    for peer in peers.iter().filter(|peer| !starved.is_empty() && !peer.is_node.load(Ordering::Relaxed)) {
        let bytes = peer.held_bytes.load(Ordering::Relaxed) + peer.outbox.parked_bytes();
        owners.entry(peer.owner.get()).or_default().push((bytes, peer));
    }
    for (owner, mut held) in owners {
        let share_bytes = if owner.is_some() { owner_bytes } else { limit_bytes / 8 };
        let mut total_bytes: u64 = held.iter().map(|(bytes, _)| bytes).sum();
        let is_other =
            |it: &&Arc<Peer>| owner.is_none() || it.owner.get() != owner || it.is_node.load(Ordering::Relaxed);
        if total_bytes <= share_bytes || !starved.iter().any(is_other) {
            continue;
        }

        held.order_by_key(|(bytes, _)| Reverse(*bytes));
        for (bytes, peer) in held {
            if total_bytes > share_bytes {
                total_bytes -= bytes;
                peer.abort(Abort::HoldsMemory);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_access::Principal;
    use ottla_engine::api::ListenerType;
    use ottla_engine::input::{ConnectionId, Origin};

    use super::*;

    const START: Mono = Mono::from_micros(1);
    const NONE: [usize; 0] = [];

    /// Takes each connection's user, its share of 100 bytes, and its state. Returns which connections are aborted.
    fn aborted(connections: &[(&str, u64, &str)], elapsed_ms: i64) -> Vec<usize> {
        aborted_with(connections, elapsed_ms, 0)
    }

    fn aborted_with(connections: &[(&str, u64, &str)], elapsed_ms: i64, request_bytes: u64) -> Vec<usize> {
        let peer = |&(user, bytes, state): &(&str, u64, &str)| {
            let listener = Arc::from("A");
            let peer = Arc::from("peer");
            let address = [10, 0, 0, 1].into();
            let dialled = ("localhost".into(), 1);
            let principal = Principal::anonymous();
            let origin = Origin { connection: ConnectionId(0), listener, dialled, peer, address, principal };
            let peer = Peer::new(origin, ListenerType::Broker);
            if !user.is_empty() {
                peer.owner.set(Owner::User(Principal::user(user))).unwrap();
            }
            peer.is_node.store(user == "node", Ordering::Relaxed);
            peer.held_bytes.store(bytes, Ordering::Relaxed);
            peer.stalled_since.set((state == "stalled").then_some(START));
            peer.starved_since.set((state == "starved").then_some(START));
            Arc::new(peer)
        };
        let peers: Vec<_> = connections.iter().map(peer).collect();
        abort_holders(peers.clone(), 100, request_bytes, START.plus_ms(elapsed_ms));
        (0..peers.len()).filter(|index| peers[*index].must_abort().is_some()).collect()
    }

    #[test]
    fn stalled_connections_are_aborted_after_the_timeout() {
        let connections = [("a", 50, "stalled"), ("a", 50, "")];
        assert_eq!([999, 1000].map(|ms| aborted(&connections, ms)), [vec![], vec![0]]);
    }

    #[test]
    fn a_request_that_exceeds_the_share_gets_time_to_arrive() {
        let connections = [("a", 140, ""), ("b", 0, "starved")];
        assert_eq!([4999, 5000].map(|ms| aborted_with(&connections, ms, 150)), [vec![], vec![0]]);
        assert_eq!(aborted_with(&connections, 200, 130), [0]);
    }

    #[test]
    fn an_owner_loses_its_excess_only_if_someone_else_is_waiting() {
        let with = |waiter| [("a", 30, ""), ("a", 40, ""), ("a", 20, ""), (waiter, 0, "starved")];
        assert_eq!([aborted(&with("b"), 199), aborted(&with("a"), 200)], [NONE; 2]);
        assert_eq!(["b", "", "node"].map(|waiter| aborted(&with(waiter), 200)), [[1]; 3]);
        assert_eq!(aborted(&[("node", 90, ""), ("a", 0, "starved")], 200), NONE);
        assert_eq!(aborted(&[("a", 50, ""), ("", 40, ""), ("", 10, ""), ("", 0, "starved")], 200), [1]);
    }
}
