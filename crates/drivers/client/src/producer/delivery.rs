//! The outcome of one record.

use std::pin::Pin;
use std::task::{Context, Poll};

use ottla_client_core::Appended;
use ottla_protocol::ids::{Offset, PartitionId, Timestamp};
use ottla_protocol::messages::produce_response::BatchIndexAndErrorMessage;

use crate::error::{Error, Result};
use crate::promise::Waiter;

/// Where a record was stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordMetadata {
    /// The partition.
    pub partition: PartitionId,
    /// The offset. It is `None` with `acks=0`. It is also `None` if the broker recognized the batch as a duplicate but
    /// no longer knew the original's offset.
    pub offset: Option<Offset>,
    /// The record's timestamp. If the topic uses `LogAppendTime`, this is the broker's time.
    pub timestamp: Timestamp,
}

/// What the broker reported about a whole batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Acknowledgement {
    pub(super) base_offset: Option<Offset>,
    pub(super) log_append_time: Option<Timestamp>,
}

/// Why a whole batch failed.
#[derive(Debug, Clone)]
pub(super) struct BatchFailure {
    pub(super) error: Error,
    /// The records that the broker named as the cause.
    pub(super) record_errors: Vec<BatchIndexAndErrorMessage>,
}

/// A future that completes when a record has been acknowledged or has failed.
///
/// The record is sent whether or not the future is polled or kept. The records of a batch share their outcome, so a
/// `Delivery` costs no allocation.
///
/// With `acks=0`, the future completes once the record's request is queued for a connection. Only a flush reports
/// whether the request was written to the socket.
#[derive(Debug)]
pub struct Delivery {
    pub(super) batch: Waiter<Result<Acknowledgement, BatchFailure>>,
    pub(super) record: Appended,
}

impl Delivery {
    /// Returns whether awaiting the future would complete at once.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.batch.get().is_some()
    }

    /// If the broker rejected the batch because of this record, returns the broker's explanation (KIP-467). The other
    /// records of the batch fail with the same error, but this method returns `None` for them.
    #[must_use]
    pub fn rejection(&self) -> Option<String> {
        let outcome = self.batch.get()?;
        let errors = &outcome.as_ref().err()?.record_errors;
        let error = errors.iter().find(|it| i64::from(it.batch_index) == i64::from(self.record.index))?;
        error.batch_index_error_message.clone()
    }
}

impl Future for Delivery {
    type Output = Result<RecordMetadata>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Appended { index, partition, timestamp, .. } = self.record;
        self.batch.poll(cx).map(|outcome| {
            let batch = outcome.as_ref().map_err(|failure| failure.error.clone())?;
            let offset = batch.base_offset.and_then(|base| base.get().checked_add(index.into())).map(Offset::new);
            Ok(RecordMetadata { partition, offset, timestamp: batch.log_append_time.unwrap_or(timestamp) })
        })
    }
}
