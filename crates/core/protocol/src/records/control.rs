//! Control records: transaction markers and KRaft control records (KIP-98, KIP-595, KIP-630, KIP-853).

use bytes::Bytes;

use super::build::{BatchBuilder, NewRecord};
use super::{BatchView, Compression, ProducerBatch};
use crate::ids::{ProducerEpoch, ProducerId, Timestamp};

const KEY_VERSION: i16 = 0;
const END_TXN_VERSION: i16 = 0;

/// The type of a control record, encoded in its key as `version i16 (0) | type i16`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ControlType {
    /// The producer's transaction was aborted (0).
    Abort,
    /// The producer's transaction was committed (1).
    Commit,
    /// A new leader of the metadata quorum was elected (2).
    LeaderChange,
    /// The first record of a snapshot (3).
    SnapshotHeader,
    /// The last record of a snapshot (4).
    SnapshotFooter,
    /// The quorum's `kraft.version` (5).
    KraftVersion,
    /// The quorum's voters (6).
    KraftVoters,
    /// A type from a later Kafka version. Readers skip it.
    Unknown(i16),
}

impl ControlType {
    /// Parses a control record's key, or returns `None` if it is malformed. Keys with a later version are accepted,
    /// because later versions only append fields.
    #[must_use]
    pub fn from_key(key: &[u8]) -> Option<Self> {
        let (version, rest) = key.split_first_chunk::<2>()?;
        let (kind, _) = rest.split_first_chunk::<2>()?;
        if i16::from_be_bytes(*version) < 0 {
            return None;
        }

        Some(match i16::from_be_bytes(*kind) {
            0 => Self::Abort,
            1 => Self::Commit,
            2 => Self::LeaderChange,
            3 => Self::SnapshotHeader,
            4 => Self::SnapshotFooter,
            5 => Self::KraftVersion,
            6 => Self::KraftVoters,
            other => Self::Unknown(other),
        })
    }

    /// Encodes the type as a control record key.
    #[must_use]
    pub const fn to_key(self) -> [u8; 4] {
        let kind = match self {
            Self::Abort => 0,
            Self::Commit => 1,
            Self::LeaderChange => 2,
            Self::SnapshotHeader => 3,
            Self::SnapshotFooter => 4,
            Self::KraftVersion => 5,
            Self::KraftVoters => 6,
            Self::Unknown(other) => other,
        };

        let [a, b] = KEY_VERSION.to_be_bytes();
        let [c, d] = i16::to_be_bytes(kind);
        [a, b, c, d]
    }
}

/// Parses the coordinator epoch from a transaction marker's value, or returns `None` if the value is malformed.
#[must_use]
pub fn end_txn_coordinator_epoch(value: &[u8]) -> Option<i32> {
    let (version, rest) = value.split_first_chunk::<2>()?;
    let (epoch, _) = rest.split_first_chunk::<4>()?;
    (i16::from_be_bytes(*version) >= 0).then(|| i32::from_be_bytes(*epoch))
}

/// How a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionResult {
    /// The transaction's records are committed.
    Commit,
    /// `read_committed` consumers skip the transaction's records.
    Abort,
}

impl TransactionResult {
    /// Returns the result that a control record marks, or `None` if the record is not a transaction marker.
    #[must_use]
    pub fn of_marker(kind: ControlType) -> Option<Self> {
        [Self::Commit, Self::Abort].into_iter().find(|result| result.control_type() == kind)
    }

    const fn control_type(self) -> ControlType {
        match self {
            Self::Commit => ControlType::Commit,
            Self::Abort => ControlType::Abort,
        }
    }
}

/// Builds the control batch that ends a transaction in a partition. It spans one offset.
#[must_use]
pub fn end_txn_batch(marker: &EndTxn, result: TransactionResult) -> Bytes {
    let producer = ProducerBatch { id: marker.producer_id, epoch: marker.producer_epoch, base_sequence: None };
    let mut value = END_TXN_VERSION.to_be_bytes().to_vec();
    value.extend_from_slice(&marker.coordinator_epoch.to_be_bytes());

    let mut batch =
        BatchBuilder::new().compression(Compression::None, None).producer(Some(producer)).transactional(true).control();
    batch.push(&NewRecord {
        timestamp: marker.timestamp,
        key: Some(&result.control_type().to_key()),
        value: Some(&value),
        headers: &[],
    });

    batch.build()
}

/// A transaction marker, as stored in the partition's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EndTxn {
    /// The producer whose transaction ends.
    pub producer_id: ProducerId,
    /// The producer epoch in the marker's batch.
    pub producer_epoch: ProducerEpoch,
    /// The epoch of the coordinator that wrote the marker.
    pub coordinator_epoch: i32,
    /// The marker's timestamp.
    pub timestamp: Timestamp,
}

impl BatchView<'_> {
    /// Returns how the batch ends its producer's transaction, or `None` if it is not a marker.
    #[must_use]
    pub fn transaction_result(&self) -> Option<TransactionResult> {
        if !self.header().attributes.is_control() {
            return None;
        }
        let record = self.records()?.next()?.ok()?;
        TransactionResult::of_marker(ControlType::from_key(record.key?)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{ProducerEpoch, ProducerId, Timestamp};
    use crate::records::BatchView;

    #[test]
    fn marker_encodes_producer_and_transaction_result() {
        let marker = EndTxn {
            producer_id: ProducerId::new(4_000),
            producer_epoch: ProducerEpoch::new(3),
            coordinator_epoch: 9,
            timestamp: Timestamp::new(1_234),
        };
        let bytes = end_txn_batch(&marker, TransactionResult::Abort);
        let view = BatchView::parse(&bytes).unwrap();
        assert_eq!(view.check_crc(), Ok(()));
        let summary = view.to_summary().unwrap();
        assert!(summary.is_control && summary.is_transactional);
        assert_eq!((summary.offset_count, summary.record_count), (1, 1));
        let producer = ProducerBatch { id: marker.producer_id, epoch: marker.producer_epoch, base_sequence: None };
        assert_eq!(summary.producer, Some(producer));
        let record = view.records().unwrap().next().unwrap().unwrap();
        assert_eq!(ControlType::from_key(record.key.unwrap()), Some(ControlType::Abort));
        assert_eq!(end_txn_coordinator_epoch(record.value.unwrap()), Some(9));
        assert_eq!(record.timestamp, marker.timestamp);
    }

    #[test]
    fn keys_round_trip_and_later_versions_are_read() {
        for kind in (0..9).map(|kind: i16| ControlType::from_key(&[0, 0, 0, kind.to_be_bytes()[1]]).unwrap()) {
            assert_eq!(ControlType::from_key(&kind.to_key()), Some(kind));
        }
        assert_eq!(ControlType::from_key(&[0, 7, 0, 1, 99]), Some(ControlType::Commit));
        assert_eq!(ControlType::from_key(&[0xff, 0xff, 0, 1]), None);
        assert_eq!(ControlType::from_key(&[0, 0, 0]), None);
    }
}
