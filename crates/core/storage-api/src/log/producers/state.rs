//! The state of one producer, and the validation of its next batch.
//!
//! Any batch from an unknown (possibly expired) producer is accepted as new. For a known producer, the result depends
//! on the batch's epoch and sequence:
//!
//! - Lower epoch: INVALID_PRODUCER_EPOCH.
//! - Higher epoch: new if the first sequence is 0, otherwise OUT_OF_ORDER_SEQUENCE_NUMBER.
//! - Same epoch, same sequence range as one of the last 5 batches: a duplicate. The original offset is returned and
//!   nothing is appended.
//! - Same epoch, older sequences that are known to have been appended: an old duplicate, whose original offset is
//!   unknown.
//! - Same epoch, next sequence (0 if there is no previous batch): new.
//! - Same epoch, any other sequence: OUT_OF_ORDER_SEQUENCE_NUMBER.
//!
//! A new non-transactional batch is rejected with INVALID_TXN_STATE while the producer has an open transaction.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchSummary, EndTxn, ProducerBatch};
use thiserror::Error;

/// The number of batches retained per producer for duplicate detection, which also limits in-flight requests (KIP-185).
pub const NUM_BATCHES_TO_RETAIN: usize = 5;

/// The upper bound for [`ProducerState::earlier_sequences`]. Sequences wrap at 2^31. To tell earlier sequences from
/// later ones, only half of that range may count as earlier.
const MAX_EARLIER_SEQUENCES: u32 = 1 << 30;

/// A batch that a producer appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendedBatch {
    /// The sequence of its last record.
    pub last_sequence: Sequence,
    /// The offset of its last record.
    pub last_offset: Offset,
    /// The last offset minus the base offset.
    pub offset_delta: u32,
    /// Its largest timestamp.
    pub timestamp: Timestamp,
}

impl AppendedBatch {
    /// The offset of its first record.
    #[must_use]
    pub const fn base_offset(&self) -> Offset {
        Offset::new(self.last_offset.get() - self.offset_delta as i64)
    }

    /// The sequence of its first record.
    #[must_use]
    pub const fn base_sequence(&self) -> Sequence {
        // Sequences wrap after `i32::MAX`, so the arithmetic is modulo 2^31.
        let back = self.last_sequence.get() as i64 - self.offset_delta as i64;
        #[allow(clippy::cast_possible_truncation, reason = "the mask leaves 31 bits")]
        Sequence::new((back & i32::MAX as i64) as i32)
    }
}

/// The state of one producer on one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerState {
    /// The current producer epoch.
    pub epoch: ProducerEpoch,
    /// The coordinator epoch of the producer's last transaction marker, if any.
    pub coordinator_epoch: Option<i32>,
    /// The timestamp of the producer's last batch or marker.
    pub last_timestamp: Timestamp,
    /// The first offset of the producer's open transaction, if any.
    pub current_txn_first_offset: Option<Offset>,
    /// The most recent batches of this epoch, oldest first. At most [`NUM_BATCHES_TO_RETAIN`].
    pub batches: Vec<AppendedBatch>,
    /// The number of contiguous sequences immediately before `batches` that are known to have been appended. It is 0
    /// after a snapshot of Apache Kafka is loaded.
    pub earlier_sequences: u32,
}

impl ProducerState {
    /// Creates the state of a producer that has no batches yet.
    #[must_use]
    pub const fn new(epoch: ProducerEpoch) -> Self {
        Self {
            epoch,
            coordinator_epoch: None,
            last_timestamp: Timestamp::new(-1),
            current_txn_first_offset: None,
            batches: Vec::new(),
            earlier_sequences: 0,
        }
    }

    /// Returns the base sequence expected of the next batch.
    #[must_use]
    pub fn next_sequence(&self) -> Sequence {
        self.batches.last().map_or(Sequence::new(0), |batch| batch.last_sequence.advance_wrapping(1))
    }

    /// Returns the value that `earlier_sequences` would have if only the last batch were retained, as in a snapshot.
    #[must_use]
    pub fn sequences_before_last_batch(&self) -> u32 {
        let mut count = self.earlier_sequences;
        for (previous, batch) in self.batches.iter().zip(self.batches.iter().skip(1)) {
            count = sequences_before(batch, previous, count);
        }
        count
    }

    /// Checks whether a batch from this producer may be appended. Sequence checks are skipped for a batch without a
    /// sequence, such as the group coordinator's transactional offset commits.
    ///
    /// # Errors
    /// See [`ProducerError`].
    pub fn check(&self, batch: &BatchSummary) -> Result<SequenceCheck, ProducerError> {
        let Some(ProducerBatch { id, epoch, base_sequence }) = batch.producer else { return Ok(SequenceCheck::New) };
        if let Some(sent) = base_sequence
            && epoch == self.epoch
            && let Some(duplicate) = self.find_duplicate(sent, batch)
        {
            return Ok(duplicate);
        }

        if epoch < self.epoch {
            return Err(ProducerError::Epoch { id, sent: epoch, current: self.epoch });
        }

        if let Some(sent) = base_sequence {
            let expected = if epoch == self.epoch { self.next_sequence() } else { Sequence::new(0) };
            if sent != expected {
                return Err(ProducerError::Sequence { id, sent, expected });
            }
        }

        match self.current_txn_first_offset {
            Some(since) if !batch.is_transactional => Err(ProducerError::OpenTransaction { id, since }),
            Some(_) | None => Ok(SequenceCheck::New),
        }
    }

    /// Records a data batch appended at `base_offset`. Control batches are ignored: see [`Self::apply_marker`].
    pub fn apply(&mut self, batch: &BatchSummary, base_offset: Offset) {
        if batch.is_control {
            return;
        }
        let Some(ProducerBatch { epoch, base_sequence, .. }) = batch.producer else {
            return;
        };

        self.update_epoch(epoch);
        self.last_timestamp = batch.max_timestamp;

        if let Some(first) = base_sequence {
            if self.batches.len() == NUM_BATCHES_TO_RETAIN {
                self.evict_oldest_batch();
            }

            let offset_delta = batch.offset_count.saturating_sub(1);
            self.batches.push(AppendedBatch {
                last_sequence: last_sequence(first, batch),
                last_offset: Offset::new(base_offset.get().saturating_add(i64::from(offset_delta))),
                offset_delta,
                timestamp: batch.max_timestamp,
            });
        }

        if batch.is_transactional {
            self.current_txn_first_offset.get_or_insert(base_offset);
        }
    }

    /// Checks whether a transaction marker for this producer may be appended.
    ///
    /// # Errors
    /// [`ProducerError::Epoch`] or [`ProducerError::Coordinator`].
    pub fn check_marker(&self, marker: &EndTxn) -> Result<(), ProducerError> {
        let id = marker.producer_id;
        if marker.producer_epoch < self.epoch {
            return Err(ProducerError::Epoch { id, sent: marker.producer_epoch, current: self.epoch });
        }

        match self.coordinator_epoch {
            Some(current) if marker.coordinator_epoch < current => {
                Err(ProducerError::Coordinator { id, sent: marker.coordinator_epoch, current })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Records an appended transaction marker. Returns the first offset of the transaction it completes, or `None` if
    /// no transaction was open.
    pub fn apply_marker(&mut self, marker: &EndTxn) -> Option<Offset> {
        self.update_epoch(marker.producer_epoch);
        self.coordinator_epoch = Some(marker.coordinator_epoch);
        self.last_timestamp = marker.timestamp;
        self.current_txn_first_offset.take()
    }

    /// Sets the producer epoch. Sequences restart in each epoch, so an epoch change clears the batch history.
    fn update_epoch(&mut self, epoch: ProducerEpoch) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
            self.earlier_sequences = 0;
        }
    }

    fn evict_oldest_batch(&mut self) {
        let oldest = self.batches.remove(0);
        let next = self.batches.first().expect("several batches are retained");
        self.earlier_sequences = sequences_before(next, &oldest, self.earlier_sequences);
    }

    fn find_duplicate(&self, base: Sequence, batch: &BatchSummary) -> Option<SequenceCheck> {
        let last = last_sequence(base, batch);
        if let Some(found) = self.batches.iter().find(|it| it.last_sequence == last && it.base_sequence() == base) {
            return Some(SequenceCheck::Duplicate { base_offset: found.base_offset(), timestamp: found.timestamp });
        }

        // A low sequence alone does not prove a duplicate. An unknown producer may start at any sequence. The leader
        // may therefore have accepted the producer's later batches without ever appending `batch`.
        let oldest = self.batches.first()?;
        let distance = (oldest.base_sequence().get().wrapping_sub(base.get()) & i32::MAX).unsigned_abs();
        let is_appended = (batch.offset_count..=self.earlier_sequences).contains(&distance);
        is_appended.then(|| SequenceCheck::OldDuplicate { before: oldest.base_offset() })
    }
}

/// Returns the number of contiguous sequences before `batch`, given that number for the `previous` batch.
fn sequences_before(batch: &AppendedBatch, previous: &AppendedBatch, before_previous: u32) -> u32 {
    // A follower sees gaps in the sequences where its leader had compacted the log or had expired the producer.
    if batch.base_sequence() != previous.last_sequence.advance_wrapping(1) {
        return 0;
    }
    before_previous.saturating_add(previous.offset_delta).saturating_add(1).min(MAX_EARLIER_SEQUENCES)
}

/// The outcome of a successful sequence check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SequenceCheck {
    /// The batch is new and should be appended.
    New,
    /// The batch is already in the log. Respond with its original offset and timestamp.
    Duplicate {
        /// The offset of its first record.
        base_offset: Offset,
        /// The batch's maximum timestamp, which is the append time on `LogAppendTime` topics.
        timestamp: Timestamp,
    },
    /// The batch is already in the log, but is older than the retained batches, so its offset is unknown.
    OldDuplicate {
        /// All of its records are below this offset.
        before: Offset,
    },
}

/// The reason a producer's batch or marker is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ProducerError {
    /// The producer has been fenced by a newer epoch.
    #[error("producer {id} sent epoch {sent}, but the current epoch is {current}")]
    Epoch {
        /// The producer.
        id: ProducerId,
        /// The epoch in the batch or marker.
        sent: ProducerEpoch,
        /// The producer's current epoch.
        current: ProducerEpoch,
    },
    /// The batch does not start at the expected sequence (0 in a new epoch), and is not a known duplicate.
    #[error("producer {id} sent sequence {sent}, expected {expected}")]
    Sequence {
        /// The producer.
        id: ProducerId,
        /// The sequence of the batch's first record.
        sent: Sequence,
        /// The expected sequence.
        expected: Sequence,
    },
    /// The batch is non-transactional, but the producer has an open transaction.
    #[error("producer {id} has a transaction open since offset {since}, but the batch is not transactional")]
    OpenTransaction {
        /// The producer.
        id: ProducerId,
        /// The first offset of the open transaction.
        since: Offset,
    },
    /// The transaction coordinator has been fenced by a newer epoch.
    #[error("a marker for producer {id} has coordinator epoch {sent}, but the current epoch is {current}")]
    Coordinator {
        /// The producer.
        id: ProducerId,
        /// The coordinator epoch in the marker.
        sent: i32,
        /// The current coordinator epoch.
        current: i32,
    },
}

impl ProducerError {
    /// Returns the error code for the response.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::Epoch { .. } => ErrorCode::InvalidProducerEpoch,
            Self::Sequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
            Self::OpenTransaction { .. } => ErrorCode::InvalidTxnState,
            Self::Coordinator { .. } => ErrorCode::TransactionCoordinatorFenced,
        }
    }
}

fn last_sequence(base: Sequence, batch: &BatchSummary) -> Sequence {
    // The offset count derives from an i32 delta, so the conversion cannot fail.
    base.advance_wrapping(i32::try_from(batch.offset_count.saturating_sub(1)).unwrap_or(i32::MAX))
}
