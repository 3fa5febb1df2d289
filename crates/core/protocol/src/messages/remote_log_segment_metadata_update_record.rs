// Written by `cargo xtask codegen` from Apache Kafka's message definitions. Do not edit.

//! `RemoteLogSegmentMetadataUpdateRecord`: versions 0.

#[allow(unused_imports, reason = "not every message has every type")]
use super::prelude::*;

/// `RemoteLogSegmentMetadataUpdateRecord`.
#[derive(Debug, Clone, PartialEq)]
pub struct RemoteLogSegmentMetadataUpdateRecord {
    /// `RemoteLogSegmentId`: [`RemoteLogSegmentIdEntry`], versions 0.
    pub remote_log_segment_id: RemoteLogSegmentIdEntry,
    /// `BrokerId`: i32, versions 0.
    pub broker_id: i32,
    /// `EventTimestampMs`: i64, versions 0.
    pub event_timestamp_ms: i64,
    /// `CustomMetadata`: nullable bytes, versions 0.
    pub custom_metadata: Option<Bytes>,
    /// `RemoteLogSegmentState`: i8, versions 0.
    pub remote_log_segment_state: i8,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for RemoteLogSegmentMetadataUpdateRecord {
    fn default() -> Self {
        Self {
            remote_log_segment_id: RemoteLogSegmentIdEntry::default(),
            broker_id: 0,
            event_timestamp_ms: 0,
            custom_metadata: None,
            remote_log_segment_state: 0,
            unknown_tagged_fields: UnknownTags::NONE,
        }
    }
}

impl Message for RemoteLogSegmentMetadataUpdateRecord {
    const NAME: &'static str = "RemoteLogSegmentMetadataUpdateRecord";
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
        m.broker_id = r.i32()?;
        m.event_timestamp_ms = r.i64()?;
        m.custom_metadata = r.nullable_bytes(true, true)?;
        m.remote_log_segment_state = r.i8()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(EncodeError::Version { message: Self::NAME, version });
        }
        self.remote_log_segment_id.encode(w, version)?;
        w.i32(self.broker_id);
        w.i64(self.event_timestamp_ms);
        w.nullable_bytes(true, true, self.custom_metadata.as_ref())?;
        w.i8(self.remote_log_segment_state);
        w.unknown_tags(&self.unknown_tagged_fields)?;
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
