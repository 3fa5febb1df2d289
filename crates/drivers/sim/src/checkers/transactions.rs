//! Matches the transactions that producers reported with their batches in the logs.
//!
//! # What the original protocol cannot prevent
//!
//! In the original transaction protocol (before KIP-890), consecutive transactions of a producer share an epoch, so a
//! broker cannot tell to which of them a request belongs. A late EndTxn commits or aborts whichever transaction is open
//! when it arrives (KAFKA-17754), and a late WriteTxnMarkers does the same in one partition (KIP-1228). That
//! transaction can then be torn, or be visible too early, or end differently from the EndTxn response.
//!
//! A transaction is called *exposed* here if it uses the original protocol and such a late request, with the same
//! producer id and epoch, actually arrived. The checkers do not compare an exposed transaction with the outcome that
//! its producer saw. Readers must still agree with the markers in the log, and every other check applies. A late
//! Produce never makes a transaction exposed. With `transaction.version=2` (KIP-890), a transaction is never exposed.

use ottla_client_core::TransactionProtocol;
use ottla_collections::OrdMap;
use ottla_protocol::messages::ApiKey;

use crate::history::{Excuse, History, LateRequest, Operation, Outcome, Tp, Transaction, TransactionalBatch};

/// A transaction that a producer reported, together with its batches in the logs.
pub(super) struct Resolved<'a> {
    pub(super) op: &'a Operation,
    pub(super) transaction: &'a Transaction,
    /// Its batches in the logs.
    pub(super) batches: Vec<(&'a Tp, &'a TransactionalBatch)>,
    /// Whether a late request may have ended it. See the module's documentation.
    pub(super) is_exposed: bool,
}

impl Resolved<'_> {
    /// Returns whether the transaction committed, or `None` if it is exposed and may have committed only in part.
    pub(super) fn is_committed(&self) -> Option<bool> {
        (!self.is_exposed).then(|| match self.op.outcome {
            Outcome::Ok => true,
            Outcome::Fail => false,
            Outcome::Unknown => self.batches.iter().any(|(_, batch)| batch.is_committed()),
        })
    }
}

/// All transactions of a history.
pub(super) struct Transactions<'a> {
    pub(super) all: Vec<Resolved<'a>>,
    /// The index in `all` of each value's transaction.
    by_value: OrdMap<u64, usize>,
}

impl<'a> Transactions<'a> {
    /// The exposed transactions count as exemptions of `check`.
    pub(super) fn of(history: &'a History, check: &'static str) -> Self {
        let resolved = |(op, transaction)| Resolved { op, transaction, batches: Vec::new(), is_exposed: false };
        let mut all: Vec<Resolved<'a>> = history.transactions().map(resolved).collect();
        let values = all.iter().enumerate().flat_map(|(at, it)| it.transaction.values.iter().map(move |id| (*id, at)));
        let by_value: OrdMap<_, _> = values.collect();
        for (tp, batch) in history.transactional_batches() {
            if let Some(at) = batch.values.first().and_then(|id| by_value.get(id)) {
                all[*at].batches.push((tp, batch));
            }
        }

        for at in 0..all.len() {
            let is_exposed = history.exempts(check, Excuse::LateRequest, |circumstances| {
                circumstances.late_requests.iter().any(|late| exposes(late, &all[at], &all[at + 1..]))
            });
            all[at].is_exposed = is_exposed;
        }

        Self { all, by_value }
    }

    /// Returns the index in `all` of the transaction that wrote a value.
    pub(super) fn index_of(&self, value: u64) -> Option<usize> {
        self.by_value.get(&value).copied()
    }

    pub(super) fn of_value(&self, value: u64) -> Option<&Resolved<'a>> {
        self.all.get(self.index_of(value)?)
    }
}

/// Returns whether a late request may have ended `transaction`, which has completed before the `later` ones.
fn exposes(late: &LateRequest, transaction: &Resolved<'_>, later: &[Resolved<'_>]) -> bool {
    let (count, sent) = match (late.api, late.duplicate_of) {
        // A late EndTxn can only end the most recent transaction. It is harmful only if it is a duplicate: if the
        // original request is late, the client gets no response and bumps its epoch, which fences that request.
        (ApiKey::EndTxn, Some(sent)) => (1, sent),
        // A late marker can end the most recent transaction, or the previous one if its markers are still in flight.
        (ApiKey::WriteTxnMarkers, _) => (2, 0),
        _ => return false,
    };

    let is_at_risk = |resolved: &Resolved<'_>| {
        resolved.transaction.protocol == TransactionProtocol::Original
            && resolved.transaction.producer == Some(late.producer)
            && (sent..=late.arrived).contains(&resolved.op.invoked)
    };
    is_at_risk(transaction) && later.iter().filter(|it| is_at_risk(it)).count() < count
}
