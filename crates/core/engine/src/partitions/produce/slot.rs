//! One partition of a Produce request.

use alloc::boxed::Box;

use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::produce_response::{NodeEndpoint, PartitionProduceResponse};
use ottla_protocol::records::{BatchSummary, CheckedRecords, ValidationError};

use crate::replica::{Acked, TransactionCheck};

#[derive(Debug)]
pub(super) struct Slot {
    /// The partition's log; `None` if the partition is not in the metadata.
    pub(super) log: Option<LogId>,
    pub(super) progress: Progress,
    pub(super) check: TransactionCheck,
    /// For a conditional append, the offset at which the batch must be appended. For a restore, the offset that the
    /// log must have reached.
    pub(super) expected_offset: Option<Offset>,
}

/// The states of a slot, in their order. It can fail in any of the first three.
#[derive(Debug)]
pub(super) enum Progress {
    /// The batch has a validation job. The jobs are in the order of their slots.
    Checking,
    Checked(Result<CheckedRecords, ValidationError>),
    Appending,
    /// The result of the append, and the log start offset at that time if the replica still exists.
    Acked(Acked, Option<Offset>),
    Failed(Box<Failure>),
}

#[derive(Debug)]
pub(super) struct Failure {
    /// The partition's entry in the response, without its index.
    pub(super) response: PartitionProduceResponse,
    /// The endpoint of the leader that `response` names.
    pub(super) endpoint: Option<NodeEndpoint>,
}

impl Slot {
    pub(super) const fn is_checking(&self) -> bool {
        matches!(self.progress, Progress::Checking)
    }

    /// Returns whether the partition is still waiting for its result.
    pub(super) const fn is_open(&self) -> bool {
        !matches!(self.progress, Progress::Acked(..) | Progress::Failed(_))
    }

    /// Returns the summary of a producer's valid batch that has yet to be appended.
    pub(super) const fn summary(&self) -> Option<&BatchSummary> {
        if let Progress::Checked(Ok(CheckedRecords::Produced(batch))) = &self.progress {
            Some(&batch.summary)
        } else {
            None
        }
    }

    /// Takes the result of the validation. Returns `None` if the partition has already been rejected.
    pub(super) fn start_append(&mut self) -> Option<Result<CheckedRecords, ValidationError>> {
        if !self.is_open() {
            return None;
        }

        let Progress::Checked(result) = core::mem::replace(&mut self.progress, Progress::Appending) else {
            unreachable!("a request is appended once, and only after its validation")
        };
        Some(result)
    }
}
