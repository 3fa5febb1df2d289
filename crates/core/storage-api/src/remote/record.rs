//! The records of `__remote_log_metadata`, as Apache Kafka's `TopicBasedRemoteLogMetadataManager` writes them. A record
//! has no key, and its value is framed like a [metadata record](ottla_protocol::metadata).

use std::sync::Arc;

use bytes::Bytes;
use ottla_extension::tags::{ARRIVAL_TAG, METADATA_OFFSET_TAG, TOPIC_DELETED_TAG};
use ottla_protocol::hash::murmur2;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::messages::{
    RemoteLogSegmentMetadataRecord, RemoteLogSegmentMetadataUpdateRecord, remote_log_segment_metadata_record as added,
    remote_log_segment_metadata_update_record as updated,
};
use ottla_protocol::metadata::{MetadataRecordError, read_frame, write_frame};
use ottla_protocol::wire::{Message as _, Reader, Writer};

use super::{RemoteSegment, SegmentState};
use crate::log::EpochCache;

/// The topic that lists the remote segments of all partitions.
pub const REMOTE_LOG_METADATA_TOPIC: &str = "__remote_log_metadata";

const ADDED: i16 = 0;
const UPDATED: i16 = 1;
const ENCODABLE: &str = "the only field of unbounded size is a topic name, which has at most 249 bytes";

/// A decoded record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteRecord {
    /// An upload has started.
    Added {
        /// The segment.
        segment: Arc<RemoteSegment>,
        /// An end offset of the metadata log at which the topic existed. Only Ottla writes it.
        metadata_offset: Option<Offset>,
    },
    /// A segment has entered a state.
    Updated {
        /// Its partition.
        log: LogId,
        /// Its id.
        id: Uuid,
        /// The new state.
        state: SegmentState,
        /// Whether the writer knew that the topic has been deleted. Only Ottla says so.
        is_topic_deleted: bool,
    },
}

impl RemoteRecord {
    /// Decodes a record's value. Returns `None` for a record that describes no valid segment, or has another type.
    ///
    /// # Errors
    /// The value is malformed.
    pub fn from_value(value: Bytes) -> Result<Option<Self>, MetadataRecordError> {
        let mut r = Reader::new(value);
        let (kind, version) = read_frame(&mut r)?;
        Ok(match i16::try_from(kind) {
            Ok(ADDED) => Self::from_added(RemoteLogSegmentMetadataRecord::decode(&mut r, version)?),
            Ok(UPDATED) => {
                let record = RemoteLogSegmentMetadataUpdateRecord::decode(&mut r, version)?;
                let updated::RemoteLogSegmentIdEntry { topic_id_partition: at, id, .. } = record.remote_log_segment_id;
                let log = LogId { topic_id: at.id, partition: PartitionId::new(at.partition) };
                let is_topic_deleted = TOPIC_DELETED_TAG.is_in(&record.unknown_tagged_fields);
                let state = SegmentState::from_code(record.remote_log_segment_state);
                state.map(|state| Self::Updated { log, id, state, is_topic_deleted })
            }
            Ok(_) | Err(_) => None,
        })
    }

    fn from_added(record: RemoteLogSegmentMetadataRecord) -> Option<Self> {
        let added::RemoteLogSegmentIdEntry { topic_id_partition: at, id, .. } = record.remote_log_segment_id;
        let offsets = Offset::from_wire(record.start_offset)?..Offset::from_wire(record.end_offset)?.checked_add(1)?;
        let epochs = record.segment_leader_epochs.iter();
        let epochs = epochs.map(|it| (LeaderEpoch::new(it.leader_epoch), Offset::new(it.offset)));

        if offsets.is_empty() {
            return None;
        }

        let max_timestamp = Timestamp::new(record.max_timestamp_ms);
        let segment = RemoteSegment {
            log: LogId { topic_id: at.id, partition: PartitionId::new(at.partition) },
            topic: at.name.into(),
            id,
            size_bytes: u32::try_from(record.segment_size_in_bytes).ok()?,
            max_timestamp,
            arrived_at: ARRIVAL_TAG.read(&record.unknown_tagged_fields).unwrap_or(max_timestamp),
            epochs: EpochCache::from_entries(epochs).slice(&offsets),
            has_abort_markers: !record.txn_index_empty,
            broker: NodeId::new(record.broker_id),
            created_at: Timestamp::new(record.event_timestamp_ms),
            offsets,
        };

        let metadata_offset = METADATA_OFFSET_TAG.read(&record.unknown_tagged_fields);
        Some(Self::Added { segment: Arc::new(segment), metadata_offset })
    }
}

impl RemoteSegment {
    /// Encodes the record with which `broker` puts this segment in `state`. The topic must exist in the metadata log at
    /// `metadata_offset`, unless `is_topic_deleted`.
    #[must_use]
    pub fn to_record(
        &self,
        state: SegmentState,
        broker: NodeId,
        now: Timestamp,
        metadata_offset: Offset,
        is_topic_deleted: bool,
    ) -> Bytes {
        if state == SegmentState::CopyStarted {
            return self.to_added(metadata_offset).into_bytes();
        }
        let name = self.topic.to_string();
        let id = self.log.topic_id;
        let partition = self.log.partition.get();
        let topic_id_partition = updated::TopicIdPartitionEntry { name, id, partition, ..Default::default() };
        let id = updated::RemoteLogSegmentIdEntry { topic_id_partition, id: self.id, ..Default::default() };
        let mut record = RemoteLogSegmentMetadataUpdateRecord {
            remote_log_segment_id: id,
            broker_id: broker.get(),
            event_timestamp_ms: now.get(),
            remote_log_segment_state: state as i8,
            ..Default::default()
        };
        if is_topic_deleted {
            TOPIC_DELETED_TAG.mark(&mut record.unknown_tagged_fields);
        }

        let mut w = write_frame(UPDATED, 0);
        record.encode(&mut w, 0).expect(ENCODABLE);
        w.into_bytes()
    }

    fn to_added(&self, metadata_offset: Offset) -> Writer {
        let name = self.topic.to_string();
        let id = self.log.topic_id;
        let partition = self.log.partition.get();
        let topic_id_partition = added::TopicIdPartitionEntry { name, id, partition, ..Default::default() };
        let id = added::RemoteLogSegmentIdEntry { topic_id_partition, id: self.id, ..Default::default() };

        let entry = |(epoch, start): &(LeaderEpoch, Offset)| added::SegmentLeaderEpochEntry {
            leader_epoch: epoch.get(),
            offset: start.get(),
            ..Default::default()
        };

        let mut record = RemoteLogSegmentMetadataRecord {
            remote_log_segment_id: id,
            start_offset: self.offsets.start.get(),
            end_offset: self.offsets.end.get() - 1,
            broker_id: self.broker.get(),
            max_timestamp_ms: self.max_timestamp.get(),
            event_timestamp_ms: self.created_at.get(),
            segment_leader_epochs: self.epochs.entries().iter().map(entry).collect(),
            segment_size_in_bytes: self.size_bytes.cast_signed(),
            txn_index_empty: !self.has_abort_markers,
            ..Default::default()
        };

        METADATA_OFFSET_TAG.write(&metadata_offset, &mut record.unknown_tagged_fields);
        if self.arrived_at != self.max_timestamp {
            ARRIVAL_TAG.write(&self.arrived_at, &mut record.unknown_tagged_fields);
        }

        let mut w = write_frame(ADDED, 0);
        record.encode(&mut w, 0).expect(ENCODABLE);
        w
    }
}

/// Returns whether brokers write to `__remote_log_metadata` with this client id. Ottla's use `ottla-NODE_ID`, and
/// Apache Kafka's use `__remote_log_metadata_client_NODE_ID_producer`.
#[must_use]
pub fn is_writer_client_id(client_id: &str) -> bool {
    let is_ottla = client_id.strip_prefix("ottla-").is_some_and(|node| node.parse::<u32>().is_ok());
    is_ottla || client_id.starts_with("__remote_log_metadata_client")
}

/// Returns the partition of `__remote_log_metadata` that describes `log`, if that topic has `count` partitions.
#[must_use]
pub fn metadata_partition(log: LogId, count: usize) -> PartitionId {
    // Java's `Objects.hash` of the id's low half, its high half and the partition.
    let id = log.topic_id.to_bytes();
    let word = |at: usize| id.get(4 * at..).and_then(<[u8]>::first_chunk).map_or(0, |it| i32::from_be_bytes(*it));
    let fields = [word(2) ^ word(3), word(0) ^ word(1), log.partition.get()];
    let hash = fields.into_iter().fold(1_i32, |hash, field| hash.wrapping_mul(31).wrapping_add(field));
    PartitionId::new((murmur2(&hash.to_be_bytes()) & i32::MAX) % i32::try_from(count).unwrap_or(i32::MAX).max(1))
}
