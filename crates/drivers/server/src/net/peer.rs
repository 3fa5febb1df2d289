//! The state of a connection that its task shares with other tasks.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use ottla_access::{Owner, Principal};
use ottla_engine::Mono;
use ottla_engine::api::ListenerType;
use ottla_engine::input::Origin;
use ottla_runtime::admin_changes::LastCommit;
use ottla_runtime::connection::Throttle;

use super::outbox::Outbox;
use crate::security::LoginMethod;

/// One connection.
#[derive(Debug)]
pub(super) struct Peer {
    /// The connection as it was accepted, with the anonymous principal.
    pub(super) origin: Arc<Origin>,
    /// The type of the listener that accepted the connection.
    pub(super) listener_type: ListenerType,
    pub(super) outbox: Outbox,
    pub(super) throttle: Throttle,
    /// Set once the TLS and SASL handshakes are complete.
    pub(super) owner: OnceLock<Owner>,
    /// The principal, if the client has authenticated with a password.
    pub(super) password_login: OnceLock<Principal>,
    pub(super) login: LoginMethod,
    /// Whether the connection counts against the clients' limit, so that its requests need no further admission.
    pub(super) is_admitted: AtomicBool,
    /// Whether the connection comes from another node, and therefore never has to make room for a client.
    pub(super) is_node: AtomicBool,
    /// Whether the principal has CLUSTER_ACTION. Set by the first request that claims to come from a node.
    pub(super) may_be_node: OnceLock<bool>,
    pub(super) last_commit: LastCommit,
    /// The memory in incomplete or deferred requests and in unsent responses, as of the task's last wait.
    pub(super) held_bytes: AtomicU64,
    /// Set while the connection holds memory and waits for its client.
    pub(super) stalled_since: Since,
    /// Set while the connection waits for memory.
    pub(super) starved_since: Since,
    /// Whether any request has had trailing bytes after its body.
    has_sent_extra_bytes: AtomicBool,
    /// Stop reading requests, send the outstanding responses, then close.
    must_finish: AtomicBool,
    /// Close immediately.
    abort: OnceLock<Abort>,
}

/// Why a connection must close immediately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Abort {
    #[error("the client stalled while sending a request or reading a response, and request memory is low")]
    Stalled,
    #[error("the client holds so much request memory that others are waiting for it")]
    HoldsMemory,
    #[error("the connection limit is reached, and another client has fewer connections")]
    Displaced,
}

/// The time of a connection's last read or write, while it is in some state.
#[derive(Debug, Default)]
pub(super) struct Since(AtomicU64);

impl Since {
    pub(super) fn set(&self, since: Option<Mono>) {
        self.0.store(since.map_or(0, |since| since.as_micros().max(1)), Ordering::Relaxed);
    }

    /// Returns whether the connection has been in the state for at least `duration_ms`.
    pub(super) fn has_lasted(&self, duration_ms: i64, now: Mono) -> bool {
        let since_micros = self.0.load(Ordering::Relaxed);
        since_micros != 0 && Mono::from_micros(since_micros).plus_ms(duration_ms) <= now
    }
}

impl Peer {
    pub(super) fn new(origin: Origin, listener_type: ListenerType) -> Self {
        Self {
            origin: Arc::new(origin),
            listener_type,
            outbox: Outbox::default(),
            throttle: Throttle::default(),
            owner: OnceLock::new(),
            password_login: OnceLock::new(),
            login: LoginMethod::default(),
            is_admitted: AtomicBool::new(false),
            is_node: AtomicBool::new(false),
            may_be_node: OnceLock::new(),
            last_commit: LastCommit::default(),
            held_bytes: AtomicU64::new(0),
            stalled_since: Since::default(),
            starved_since: Since::default(),
            has_sent_extra_bytes: AtomicBool::new(false),
            must_finish: AtomicBool::new(false),
            abort: OnceLock::new(),
        }
    }

    /// Records that a request had trailing bytes. Returns true the first time on this connection.
    pub(super) fn record_extra_bytes(&self) -> bool {
        !self.has_sent_extra_bytes.swap(true, Ordering::Relaxed)
    }

    /// Waits until the connection must close. Only for a connection without requests in flight.
    pub(super) async fn finished(&self) {
        while !self.must_finish() {
            self.outbox.due(false).await;
        }
    }

    /// Signals the connection to drain and close.
    pub(super) fn finish(&self) {
        self.must_finish.store(true, Ordering::Release);
        self.outbox.notify();
    }

    /// Signals the connection to close immediately.
    pub(super) fn abort(&self, reason: Abort) {
        self.abort.get_or_init(|| reason);
        self.finish();
    }

    pub(super) fn must_finish(&self) -> bool {
        self.must_finish.load(Ordering::Acquire)
    }

    pub(super) fn must_abort(&self) -> Option<Abort> {
        self.abort.get().copied()
    }
}
