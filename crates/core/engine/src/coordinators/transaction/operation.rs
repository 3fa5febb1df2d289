//! A request for one transactional id, and where its result goes.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::records::TransactionResult;

use super::state::{Environment, Partitions, Transaction, Transition};
use crate::interface::event::{Caller, Cause};
use crate::interface::input::RequestId;

/// A request for one transactional id.
#[derive(Debug)]
pub(crate) struct Operation {
    pub(super) action: Action,
    pub(super) reply: Reply,
    /// The producer's client. `None` if a broker sent the request on the producer's behalf.
    pub(super) client: Option<Arc<Caller>>,
}

impl Operation {
    pub(super) fn cause(&self) -> Cause {
        self.client.as_ref().map_or(Cause::Node, |client| Cause::Request(client.request))
    }

    /// Returns whether a new producer instance claims the transactional id.
    pub(super) const fn is_takeover(&self) -> bool {
        matches!(self.action, Action::Init { own: None, .. })
    }
}

#[derive(Debug)]
pub(super) enum Action {
    Init {
        own: Option<ProducerIdAndEpoch>,
        timeout_ms: i32,
    },
    /// `version` is the `transaction.version` that the producer uses.
    AddPartitions {
        producer: ProducerIdAndEpoch,
        partitions: Partitions,
        version: i16,
    },
    /// Checks that the request's partitions are part of the open transaction (KIP-890).
    Verify {
        producer: ProducerIdAndEpoch,
    },
    End {
        producer: ProducerIdAndEpoch,
        result: TransactionResult,
        bumps_epoch: bool,
    },
}

impl Action {
    /// Returns the producer id and epoch that the request claims to hold.
    pub(super) const fn producer(&self) -> Option<ProducerIdAndEpoch> {
        match self {
            Self::Init { own, .. } => *own,
            Self::AddPartitions { producer, .. } | Self::Verify { producer } | Self::End { producer, .. } => {
                Some(*producer)
            }
        }
    }

    pub(super) fn apply(
        &self,
        current: Option<&Transaction>,
        env: &mut Environment<'_>,
    ) -> Result<Transition, ErrorCode> {
        match (self, current) {
            (Self::Init { timeout_ms, .. }, None) => Transaction::new(*timeout_ms, env).map(Transition::Write),
            (_, None) => Err(ErrorCode::InvalidProducerIdMapping),
            (Self::Init { own, timeout_ms }, Some(it)) => it.init(*own, *timeout_ms, env),
            (Self::AddPartitions { producer, partitions, version }, Some(transaction)) => {
                transaction.add_partitions(*producer, partitions, *version, env.now)
            }
            (Self::Verify { producer }, Some(it)) => it.check_writer(*producer).map(|()| Transition::Unchanged),
            (Self::End { producer, result, bumps_epoch: false }, Some(it)) => it.end(*producer, *result, env.now),
            (Self::End { producer, result, bumps_epoch: true }, Some(it)) => it.end_with_bump(*producer, *result, env),
        }
    }
}

/// What to do once the record of a transition is committed.
#[derive(Debug)]
pub(crate) enum Completion {
    /// Send a successful response with this producer id and epoch.
    Respond(Reply, ProducerIdAndEpoch),
    /// Respond from this state, which was written again to prove that the coordinator has no successor.
    RespondUnchanged(Reply, Box<Transaction>),
    /// Run this InitProducerId again, now that it has aborted the open transaction.
    Repeat(Arc<str>, Box<Operation>),
}

/// Where the result of an operation goes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Reply {
    pub(super) request: RequestId,
    pub(super) version: i16,
    pub(super) kind: ReplyKind,
}

impl Reply {
    /// Returns the code to send. Older request versions get INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED
    /// (KIP-588).
    pub(super) fn error_code(self, code: ErrorCode) -> ErrorCode {
        let first_version_with_fenced = if matches!(self.kind, ReplyKind::InitProducerId) { 4 } else { 2 };
        let is_unknown = code == ErrorCode::ProducerFenced && self.version < first_version_with_fenced;
        if is_unknown { ErrorCode::InvalidProducerEpoch } else { code }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) enum ReplyKind {
    InitProducerId,
    /// One transaction of an AddPartitionsToTxn request, by its index.
    AddPartitions(usize),
    AddOffsets,
    EndTxn,
}
