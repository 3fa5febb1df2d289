//! The events of a transactional id.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::transaction::TransactionState;

use super::field::FieldValue;
use super::{Caller, Level};

const FENCED: &str = "another producer initialized the same transactional.id. This is expected after a failover; \
    otherwise give each running producer its own id";
const TIMED_OUT: &str =
    "aborting the transaction, which was open for longer than the producer's transaction.timeout.ms";

/// A change in the state of a transactional id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TransactionChange {
    /// A new state is committed to `__transaction_state` (`txn.state`).
    State {
        /// The new state.
        state: TransactionState,
        /// The producer id and epoch in that state.
        producer: ProducerIdAndEpoch,
    },
    /// A producer was fenced by a new producer with the same transactional id (`txn.fenced`). Reported when the new
    /// producer aborts the old producer's open transaction, or when the old producer sends its first request after the
    /// takeover.
    Fenced {
        /// The id and epoch of the fenced producer.
        producer: ProducerIdAndEpoch,
        /// The fenced client, if it has contacted this coordinator.
        client: Option<Arc<Caller>>,
        /// The client that took over, if it has contacted this coordinator.
        by: Option<Arc<Caller>>,
    },
    /// The coordinator aborts a transaction that has exceeded its timeout (`txn.timeout`).
    TimedOut {
        /// The id and epoch of the transaction's producer.
        producer: ProducerIdAndEpoch,
        /// The producer's `transaction.timeout.ms`.
        timeout_ms: i32,
        /// The producer's client, if it has contacted this coordinator.
        client: Option<Arc<Caller>>,
    },
    /// The id is removed because it has been unused for the time set by `transactional.id.expiration.ms`
    /// (`txn.expired`).
    Expired,
}

impl TransactionChange {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::State { .. } => "txn.state",
            Self::Fenced { .. } => "txn.fenced",
            Self::TimedOut { .. } => "txn.timeout",
            Self::Expired => "txn.expired",
        }
    }

    pub(super) const fn level(&self) -> Level {
        match self {
            Self::State { .. } | Self::Expired => Level::Trace,
            Self::Fenced { .. } | Self::TimedOut { .. } => Level::Notice,
        }
    }

    pub(super) fn fields(&self, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
        use FieldValue::{Integer, Null, Text};

        if let Self::State { producer, .. } | Self::Fenced { producer, .. } | Self::TimedOut { producer, .. } = self {
            visit("pid", Integer(producer.id.get()));
            visit("epoch", Integer(producer.epoch.get().into()));
        }

        match self {
            Self::State { state, .. } => visit("state", Text(state.name())),
            Self::Fenced { client, by, .. } => {
                visit("client", client.as_deref().map(describe).as_deref().map_or(Null, Text));
                visit("by", by.as_deref().map(describe).as_deref().map_or(Null, Text));
                visit("reason", Text(FENCED));
            }
            Self::TimedOut { timeout_ms, client, .. } => {
                visit("timeout_ms", Integer((*timeout_ms).into()));
                visit("client", client.as_deref().map(describe).as_deref().map_or(Null, Text));
                visit("reason", Text(TIMED_OUT));
            }
            Self::Expired => {}
        }
    }
}

/// Formats a client as `client.id@host:port`.
fn describe(client: &Caller) -> String {
    format!("{}@{}", client.client_id.as_deref().unwrap_or_default(), client.peer)
}
