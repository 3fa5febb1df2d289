//! The events of a transactional id.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_extension::event::names::*;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::transaction::TransactionState;

use super::Caller;
use super::level::Level::{Notice, Trace};
use super::table::events;

events! {
    /// A change in the state of a transactional id. A producer's client is known if it has contacted this coordinator.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum TransactionChange;

    /// A new state is committed to `__transaction_state`.
    State { state: TransactionState, producer: ProducerIdAndEpoch }
        => Trace, TXN_STATE, { pid: producer.id, epoch: producer.epoch, state: state.name() };

    /// A producer was fenced `by` a new producer with the same transactional id. Reported when the new producer aborts
    /// the old producer's open transaction, or when the old producer sends its first request after the takeover.
    Fenced { producer: ProducerIdAndEpoch, client: Option<Arc<Caller>>, by: Option<Arc<Caller>> }
        => Notice, TXN_FENCED, {
            pid: producer.id,
            epoch: producer.epoch,
            client: client.as_deref().map(describe),
            by: by.as_deref().map(describe),
            reason: "another producer initialized the same transactional.id. This is expected after a failover; \
                     otherwise give each running producer its own id",
        };

    /// The coordinator aborts a transaction that has exceeded its producer's `transaction.timeout.ms`.
    TimedOut { producer: ProducerIdAndEpoch, timeout_ms: i32, client: Option<Arc<Caller>> } => Notice, TXN_TIMEOUT, {
        pid: producer.id,
        epoch: producer.epoch,
        timeout_ms,
        client: client.as_deref().map(describe),
        reason: "aborting the transaction, which was open for longer than the producer's transaction.timeout.ms",
    };

    /// The id is removed because it has been unused for the time set by `transactional.id.expiration.ms`.
    Expired => Trace, TXN_EXPIRED, {};
}

/// Formats a client as `client.id@host:port`.
fn describe(client: &Caller) -> String {
    format!("{}@{}", client.client_id.as_deref().unwrap_or_default(), client.peer)
}
