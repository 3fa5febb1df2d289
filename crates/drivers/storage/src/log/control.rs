//! Control batches, and their effect on the producer state.

use ottla_protocol::ids::Offset;
use ottla_protocol::records::{
    BatchSummary, BatchView, ControlType, EndTxn, TransactionResult, end_txn_coordinator_epoch,
};
use ottla_storage_api::log::ProducerTable;

use crate::index::AbortedEntry;

/// A parsed control batch.
#[derive(Debug)]
pub(super) enum ControlBatch {
    /// A commit or abort marker.
    Marker(EndTxn, TransactionResult),
    /// A marker that has only its header, because Apache Kafka's log cleaner removed its record.
    Empty(BatchSummary),
    /// Another type of control record, or a malformed batch.
    Other,
}

impl ControlBatch {
    /// Parses a batch that has the control attribute. Does not verify the CRC.
    pub(super) fn parse(batch: &[u8]) -> Self {
        Self::try_parse(batch).unwrap_or(Self::Other)
    }

    fn try_parse(batch: &[u8]) -> Option<Self> {
        let view = BatchView::parse(batch).ok()?;
        let summary = view.to_summary().ok()?;
        if summary.record_count == 0 {
            return Some(Self::Empty(summary));
        }
        if !summary.is_transactional {
            return None;
        }

        let producer = summary.producer?;
        let record = view.records()?.next()?.ok()?;
        let result = match ControlType::from_key(record.key?)? {
            ControlType::Commit => TransactionResult::Commit,
            ControlType::Abort => TransactionResult::Abort,
            ControlType::LeaderChange
            | ControlType::SnapshotHeader
            | ControlType::SnapshotFooter
            | ControlType::KraftVersion
            | ControlType::KraftVoters
            | ControlType::Unknown(_) => return None,
        };

        let end = EndTxn {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            coordinator_epoch: end_txn_coordinator_epoch(record.value?)?,
            timestamp: record.timestamp,
        };
        Some(Self::Marker(end, result))
    }

    /// Applies the batch at `offset` to the producer state. Returns the transaction index entry if the batch aborts a
    /// transaction.
    pub(super) fn apply(&self, producers: &mut ProducerTable, offset: Offset) -> Option<AbortedEntry> {
        match self {
            Self::Marker(end, result) => {
                let first_offset = producers.apply_marker(end, offset)?;
                (*result == TransactionResult::Abort).then(|| AbortedEntry {
                    producer_id: end.producer_id,
                    first_offset,
                    last_offset: offset,
                    last_stable_offset: producers.first_open_transaction().map_or(offset.next(), |(first, _)| first),
                })
            }
            Self::Empty(summary) => {
                // The header was retained for its producer epoch, so apply it like a plain batch without a sequence. Do
                // not end a transaction here: the header does not show whether the transaction committed or aborted,
                // and a guess could expose aborted records.
                producers.apply(&BatchSummary { is_control: false, is_transactional: false, ..*summary }, offset);
                None
            }
            Self::Other => None,
        }
    }
}
