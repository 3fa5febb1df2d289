// Written by `cargo xtask codegen` from Apache Kafka's message definitions. Do not edit.

//! `RemoteLogSegmentMetadataRecord`: versions 0.

#[allow(unused_imports, reason = "not every message has every type")]
use super::prelude::*;

/// `RemoteLogSegmentMetadataRecord`.
#[derive(Debug, Clone, PartialEq)]
pub struct RemoteLogSegmentMetadataRecord {
    /// `RemoteLogSegmentId`: [`RemoteLogSegmentIdEntry`], versions 0.
    pub remote_log_segment_id: RemoteLogSegmentIdEntry,
    /// `StartOffset`: i64, versions 0.
    pub start_offset: i64,
    /// `EndOffset`: i64, versions 0.
    pub end_offset: i64,
    /// `BrokerId`: i32, versions 0.
    pub broker_id: i32,
    /// `MaxTimestampMs`: i64, versions 0.
    pub max_timestamp_ms: i64,
    /// `EventTimestampMs`: i64, versions 0.
    pub event_timestamp_ms: i64,
    /// `SegmentLeaderEpochs`: array of [`SegmentLeaderEpochEntry`], versions 0.
    pub segment_leader_epochs: Vec<SegmentLeaderEpochEntry>,
    /// `SegmentSizeInBytes`: i32, versions 0.
    pub segment_size_in_bytes: i32,
    /// `CustomMetadata`: nullable bytes, versions 0.
    pub custom_metadata: Option<Bytes>,
    /// `RemoteLogSegmentState`: i8, versions 0.
    pub remote_log_segment_state: i8,
    /// `TxnIndexEmpty`: bool, versions 0, tag 0.
    pub txn_index_empty: bool,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for RemoteLogSegmentMetadataRecord {
    fn default() -> Self {
        Self {
            remote_log_segment_id: RemoteLogSegmentIdEntry::default(),
            start_offset: 0,
            end_offset: 0,
            broker_id: 0,
            max_timestamp_ms: 0,
            event_timestamp_ms: 0,
            segment_leader_epochs: Vec::new(),
            segment_size_in_bytes: 0,
            custom_metadata: None,
            remote_log_segment_state: 0,
            txn_index_empty: false,
            unknown_tagged_fields: UnknownTags::NONE,
        }
    }
}

impl Message for RemoteLogSegmentMetadataRecord {
    const NAME: &'static str = "RemoteLogSegmentMetadataRecord";
    const VERSIONS: RangeInclusive<i16> = 0..=0;
    fn is_flexible(version: i16) -> bool {
        let _ = version;
        true
    }
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(DecodeError::Version { message: Self::NAME, version });
        }
        let mut m = Self::default();
        m.remote_log_segment_id = RemoteLogSegmentIdEntry::decode(r, version)?;
        m.start_offset = r.i64()?;
        m.end_offset = r.i64()?;
        m.broker_id = r.i32()?;
        m.max_timestamp_ms = r.i64()?;
        m.event_timestamp_ms = r.i64()?;
        m.segment_leader_epochs = r.array(true, |r| SegmentLeaderEpochEntry::decode(r, version))?;
        m.segment_size_in_bytes = r.i32()?;
        m.custom_metadata = r.nullable_bytes(true, true)?;
        m.remote_log_segment_state = r.i8()?;
        r.tagged_fields(&mut m.unknown_tagged_fields, |r, tag| match tag {
            0 => {
                m.txn_index_empty = r.bool()?;
                Ok(true)
            }
            _ => Ok(false),
        })?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(EncodeError::Version { message: Self::NAME, version });
        }
        self.remote_log_segment_id.encode(w, version)?;
        w.i64(self.start_offset);
        w.i64(self.end_offset);
        w.i32(self.broker_id);
        w.i64(self.max_timestamp_ms);
        w.i64(self.event_timestamp_ms);
        w.array(true, &self.segment_leader_epochs, |w, v| v.encode(w, version))?;
        w.i32(self.segment_size_in_bytes);
        w.nullable_bytes(true, true, self.custom_metadata.as_ref())?;
        w.i8(self.remote_log_segment_state);
        let mut tags = Tags::new();
        if self.txn_index_empty {
            tags.add(0, |w| {
                w.bool(self.txn_index_empty);
                Ok(())
            })?;
        }
        tags.finish(w, &self.unknown_tagged_fields)?;
        Ok(())
    }
}

/// `RemoteLogSegmentIdEntry`.
#[derive(Debug, Clone, PartialEq)]
pub struct RemoteLogSegmentIdEntry {
    /// `TopicIdPartition`: [`TopicIdPartitionEntry`], versions 0.
    pub topic_id_partition: TopicIdPartitionEntry,
    /// `Id`: uuid, versions 0.
    pub id: Uuid,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for RemoteLogSegmentIdEntry {
    fn default() -> Self {
        Self {
            topic_id_partition: TopicIdPartitionEntry::default(),
            id: Uuid::ZERO,
            unknown_tagged_fields: UnknownTags::NONE,
        }
    }
}

impl RemoteLogSegmentIdEntry {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut m = Self::default();
        m.topic_id_partition = TopicIdPartitionEntry::decode(r, version)?;
        m.id = r.uuid()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.topic_id_partition.encode(w, version)?;
        w.uuid(self.id);
        w.unknown_tags(&self.unknown_tagged_fields)?;
        Ok(())
    }
}

/// `TopicIdPartitionEntry`.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicIdPartitionEntry {
    /// `Name`: string, versions 0.
    pub name: String,
    /// `Id`: uuid, versions 0.
    pub id: Uuid,
    /// `Partition`: i32, versions 0.
    pub partition: i32,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for TopicIdPartitionEntry {
    fn default() -> Self {
        Self { name: String::new(), id: Uuid::ZERO, partition: 0, unknown_tagged_fields: UnknownTags::NONE }
    }
}

impl TopicIdPartitionEntry {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let mut m = Self::default();
        m.name = r.string(true)?;
        m.id = r.uuid()?;
        m.partition = r.i32()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(true, &self.name)?;
        w.uuid(self.id);
        w.i32(self.partition);
        w.unknown_tags(&self.unknown_tagged_fields)?;
        Ok(())
    }
}

/// `SegmentLeaderEpochEntry`.
#[derive(Debug, Clone, PartialEq)]
pub struct SegmentLeaderEpochEntry {
    /// `LeaderEpoch`: i32, versions 0.
    pub leader_epoch: i32,
    /// `Offset`: i64, versions 0.
    pub offset: i64,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for SegmentLeaderEpochEntry {
    fn default() -> Self {
        Self { leader_epoch: 0, offset: 0, unknown_tagged_fields: UnknownTags::NONE }
    }
}

impl SegmentLeaderEpochEntry {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let mut m = Self::default();
        m.leader_epoch = r.i32()?;
        m.offset = r.i64()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.leader_epoch);
        w.i64(self.offset);
        w.unknown_tags(&self.unknown_tagged_fields)?;
        Ok(())
    }
}
