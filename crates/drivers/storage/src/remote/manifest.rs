//! The keys and the manifest of a remote segment, as Aiven's tiered storage plugin for Apache Kafka writes them.
//!
//! A segment has three objects: its batches, its concatenated indexes, and a manifest that describes both. The plugin
//! ignores unknown fields in `remoteLogSegmentMetadata`, so Ottla adds checksums there.

use std::ops::Range;

use base64::Engine as _;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::records::{Compression, MAX_DECOMPRESSED_BYTES, crc32c, crc32c_append, decompress};
use ottla_storage_api::log::EpochCache;
use ottla_storage_api::remote::RemoteSegment;
use serde::{Deserialize, Serialize};

use crate::log::ExportedIndexes;

pub(super) const LOG: &str = "log";
pub(super) const INDEXES: &str = "indexes";
pub(super) const MANIFEST: &str = "rsm-manifest";
pub(super) const SUFFIXES: [&str; 3] = [LOG, INDEXES, MANIFEST];

/// Returns the directory of a topic's segments.
pub(super) fn topic_dir(prefix: &str, topic: &str, id: Uuid) -> String {
    format!("{prefix}{topic}-{id}")
}

/// Returns the directory of a partition's segments.
pub(super) fn partition_dir(prefix: &str, topic: &str, log: LogId) -> String {
    format!("{}/{}", topic_dir(prefix, topic, log.topic_id), log.partition)
}

/// Returns the key of one of a segment's objects.
pub(super) fn key(prefix: &str, segment: &RemoteSegment, suffix: &str) -> String {
    format!("{prefix}{}.{suffix}", stem(segment))
}

/// Returns what the keys of a segment's objects have between the store's prefix and their suffixes.
pub(super) fn stem(segment: &RemoteSegment) -> String {
    let dir = partition_dir("", &segment.topic, segment.log);
    format!("{dir}/{:020}-{}", segment.offsets.start.get(), segment.id)
}

/// Returns the segment id in a [`stem`].
pub(super) fn id_of_stem(stem: &str) -> Option<Uuid> {
    Uuid::parse(stem.rsplit_once('/')?.1.split_once('-')?.1)
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Manifest {
    version: String,
    chunk_index: ChunkIndex,
    pub(super) segment_indexes: SegmentIndexes,
    pub(super) compression: bool,
    #[serde(default, skip_serializing)]
    encryption: Option<serde::de::IgnoredAny>,
    remote_log_segment_metadata: Metadata,
}

/// How the batches are divided into chunks, each of which may be compressed.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ChunkIndex {
    r#type: String,
    original_chunk_size: u32,
    original_file_size: u32,
    #[serde(default)]
    transformed_chunk_size: u32,
    #[serde(default)]
    final_transformed_chunk_size: u32,
    /// The sizes of compressed chunks. See [`decode_sizes`].
    #[serde(default, skip_serializing)]
    transformed_chunks: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SegmentIndexes {
    pub(super) offset: Span,
    pub(super) timestamp: Span,
    pub(super) producer_snapshot: Span,
    pub(super) leader_epoch: Span,
    pub(super) transaction: Option<Span>,
}

/// A part of the object with the indexes.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Span {
    position: u32,
    size: u32,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    remote_log_segment_id: serde_json::Value,
    start_offset: i64,
    end_offset: i64,
    max_timestamp_ms: i64,
    broker_id: i32,
    event_timestamp_ms: i64,
    segment_leader_epochs: OrdMap<i32, i64>,
    #[serde(default)]
    txn_idx_empty: bool,
    /// The CRC-32C of each chunk, followed by that of the indexes and of this manifest's other fields.
    #[serde(default)]
    ottla_checksums: Vec<u32>,
    #[serde(flatten, skip_serializing)]
    unknown: OrdMap<String, serde_json::Value>,
}

/// One unit of download.
#[derive(Debug, Clone)]
pub(super) struct Chunk {
    /// The position of its first byte among the batches, and the position after its last.
    pub(super) content: Range<u64>,
    /// Its bytes in the object.
    pub(super) stored: Range<u64>,
    pub(super) checksum: Option<u32>,
}

impl Span {
    pub(super) fn range(self) -> Range<usize> {
        self.position as usize..self.position as usize + self.size as usize
    }
}

impl Manifest {
    /// Returns the manifest of an upload, and the content of the object with its indexes.
    pub(super) fn new(
        segment: &RemoteSegment,
        chunk_bytes: u32,
        checksums: Vec<u32>,
        indexes: &ExportedIndexes,
    ) -> (Self, Vec<u8>) {
        let mut content = Vec::new();
        let mut add = |index: &[u8]| {
            let [position, size] = [content.len(), index.len()].map(|it| u32::try_from(it).unwrap_or(u32::MAX));
            content.extend(index);
            Span { position, size }
        };

        let segment_indexes = SegmentIndexes {
            offset: add(&indexes.offsets),
            timestamp: add(&indexes.times),
            producer_snapshot: add(&indexes.producer_snapshot),
            leader_epoch: add(&indexes.leader_epochs),
            transaction: segment.has_abort_markers.then(|| add(&indexes.transactions)),
        };

        let chunk_index = ChunkIndex {
            r#type: "fixed".to_owned(),
            original_chunk_size: chunk_bytes,
            original_file_size: segment.size_bytes,
            transformed_chunk_size: chunk_bytes,
            final_transformed_chunk_size: segment.size_bytes.checked_sub(1).map_or(0, |last| last % chunk_bytes + 1),
            transformed_chunks: String::new(),
        };

        let topic_partition = serde_json::json!({ "topic": *segment.topic, "partition": segment.log.partition.get() });
        let metadata = Metadata {
            remote_log_segment_id: serde_json::json!({
                "topicIdPartition": { "topicId": segment.log.topic_id.to_string(), "topicPartition": topic_partition },
                "id": segment.id.to_string(),
            }),
            start_offset: segment.offsets.start.get(),
            end_offset: segment.offsets.end.get() - 1,
            max_timestamp_ms: segment.max_timestamp.get(),
            broker_id: segment.broker.get(),
            event_timestamp_ms: segment.created_at.get(),
            segment_leader_epochs: segment.epochs.entries().iter().map(|(epoch, at)| (epoch.get(), at.get())).collect(),
            txn_idx_empty: !segment.has_abort_markers,
            ottla_checksums: checksums,
            unknown: OrdMap::new(),
        };

        let version = "1".to_owned();
        let remote_log_segment_metadata = metadata;
        let mut manifest = Self {
            version,
            chunk_index,
            segment_indexes,
            compression: false,
            encryption: None,
            remote_log_segment_metadata,
        };
        manifest.remote_log_segment_metadata.ottla_checksums.push(crc32c(&content));

        let own = manifest.checksum();
        manifest.remote_log_segment_metadata.ottla_checksums.push(own);
        (manifest, content)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&self).expect("all keys of a manifest are strings or numbers")
    }

    /// Decodes and verifies a manifest. An error says what is wrong with it.
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, String> {
        let mut manifest: Self = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if manifest.encryption.is_some() {
            return Err("the segment is encrypted by the plugin, which Ottla does not support".to_owned());
        }

        // The plugin writes no arrays. A damaged name must not turn off the verification of the other objects.
        if manifest.remote_log_segment_metadata.unknown.values().any(serde_json::Value::is_array) {
            return Err("the name of its checksums is damaged".to_owned());
        }

        let expected = manifest.remote_log_segment_metadata.ottla_checksums.pop();
        if expected.is_some_and(|expected| expected != manifest.checksum()) {
            return Err("its checksum is wrong".to_owned());
        }
        if manifest.version != "1" || manifest.chunk_index.original_chunk_size == 0 {
            return Err(format!("its version {} is unknown, or its chunks are empty", manifest.version));
        }

        Ok(manifest)
    }

    /// Covers the numbers that a reader uses. Unlike a checksum of the text, this does not depend on its formatting.
    fn checksum(&self) -> u32 {
        let chunks = &self.chunk_index;
        let indexes = &self.segment_indexes;
        let metadata = &self.remote_log_segment_metadata;
        let spans = [indexes.offset, indexes.timestamp, indexes.producer_snapshot, indexes.leader_epoch];
        let spans = spans.into_iter().chain(indexes.transaction).flat_map(|span| [span.position, span.size]);

        let sizes = [chunks.original_chunk_size, chunks.original_file_size, metadata.txn_idx_empty.into()];
        let small = spans.chain(sizes).chain(metadata.ottla_checksums.iter().copied()).map(i64::from);
        let epochs = metadata.segment_leader_epochs.iter().flat_map(|(epoch, start)| [i64::from(*epoch), *start]);
        let numbers =
            small.chain(epochs).chain([metadata.start_offset, metadata.end_offset, metadata.max_timestamp_ms]);
        numbers.fold(0, |crc, number| crc32c_append(crc, &number.to_be_bytes()))
    }

    /// Returns the checksum of the indexes, if Ottla has written them.
    pub(super) fn indexes_checksum(&self) -> Option<u32> {
        self.remote_log_segment_metadata.ottla_checksums.last().copied()
    }

    /// Returns the size of the object with the indexes.
    pub(super) fn indexes_bytes(&self) -> u64 {
        let indexes = &self.segment_indexes;
        let spans = [indexes.offset, indexes.timestamp, indexes.producer_snapshot, indexes.leader_epoch]
            .into_iter()
            .chain(indexes.transaction);
        spans.map(|span| span.range().end as u64).max().unwrap_or(0)
    }

    /// Returns the chunks. An object without compression and checksums is divided into chunks of `default_bytes`.
    pub(super) fn chunks(&self, default_bytes: u32) -> Result<Vec<Chunk>, String> {
        let index = &self.chunk_index;
        let checksums = &self.remote_log_segment_metadata.ottla_checksums;
        let is_fixed = self.compression || !checksums.is_empty();
        let chunk_bytes = if is_fixed { index.original_chunk_size } else { default_bytes };
        let count = index.original_file_size.div_ceil(chunk_bytes) as usize;
        let size = u64::from(index.original_file_size);

        if !checksums.is_empty() && checksums.len() != count + 1 {
            return Err("it does not have one checksum per chunk".to_owned());
        }

        let sizes = if self.compression {
            Some(decode_sizes(&index.transformed_chunks, count).ok_or("its chunk index is malformed")?)
        } else {
            None
        };

        let mut start = 0;
        let mut stored_end = 0;
        let chunk = |at: usize| {
            let content = start..size.min(start + u64::from(chunk_bytes));
            let stored_bytes = sizes.as_ref().and_then(|it| it.get(at).copied()).unwrap_or(content.end - content.start);
            start = content.end;
            stored_end += stored_bytes;
            Chunk { content, stored: stored_end - stored_bytes..stored_end, checksum: checksums.get(at).copied() }
        };
        Ok((0..count).map(chunk).collect())
    }

    /// Returns the segment that the manifest describes, or `None` if its ids or offsets are invalid.
    pub(super) fn to_segment(&self) -> Option<RemoteSegment> {
        let metadata = &self.remote_log_segment_metadata;
        let field = |path| metadata.remote_log_segment_id.pointer(path);
        let id = |path| Uuid::parse(field(path)?.as_str()?);

        let partition = i32::try_from(field("/topicIdPartition/topicPartition/partition")?.as_i64()?).ok()?;
        let offsets =
            Offset::from_wire(metadata.start_offset)?..Offset::from_wire(metadata.end_offset)?.checked_add(1)?;
        if offsets.is_empty() {
            return None;
        }

        let epochs =
            metadata.segment_leader_epochs.iter().map(|(epoch, at)| (LeaderEpoch::new(*epoch), Offset::new(*at)));
        Some(RemoteSegment {
            log: LogId { topic_id: id("/topicIdPartition/topicId")?, partition: PartitionId::new(partition) },
            topic: field("/topicIdPartition/topicPartition/topic")?.as_str()?.into(),
            id: id("/id")?,
            size_bytes: self.chunk_index.original_file_size,
            max_timestamp: Timestamp::new(metadata.max_timestamp_ms),
            // A manifest has no arrival, but the records were there before their upload.
            arrived_at: Timestamp::new(metadata.event_timestamp_ms),
            epochs: EpochCache::from_entries(epochs).slice(&offsets),
            has_abort_markers: self.segment_indexes.transaction.is_some(),
            broker: NodeId::new(metadata.broker_id),
            created_at: Timestamp::new(metadata.event_timestamp_ms),
            offsets,
        })
    }
}

/// Decodes the sizes of `count` compressed chunks. In base64, the text holds the count (4 bytes) and then, unless there
/// is only one chunk, a base (4), a width (1) and each size but the last as its distance from the base. The last size
/// (4) follows.
fn decode_sizes(text: &str, count: usize) -> Option<Vec<u64>> {
    let bytes = base64::engine::general_purpose::STANDARD.decode(text).ok()?;
    let bytes = decompress(Compression::Zstd, &bytes, MAX_DECOMPRESSED_BYTES).ok()?;
    let number = |bytes: &[u8]| bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    let (_, rest) = bytes.split_first_chunk::<4>()?;
    let Some((middle, last)) = rest.split_last_chunk::<4>() else { return (count == 0).then(Vec::new) };

    let mut sizes = Vec::new();
    if let Some((base, [width @ 1..=4, values @ ..])) = middle.split_first_chunk::<4>() {
        sizes.extend(values.chunks((*width).into()).map(|value| number(base) + number(value)));
    }

    sizes.push(number(last));
    (sizes.len() == count).then_some(sizes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_flipped_bit_turns_the_checksums_off() {
        let segment = RemoteSegment {
            log: LogId::METADATA,
            topic: "t".into(),
            id: Uuid::ZERO,
            offsets: Offset::ZERO..Offset::new(5),
            size_bytes: 100,
            max_timestamp: Timestamp::new(1),
            epochs: EpochCache::default(),
            arrived_at: Timestamp::new(0),
            has_abort_markers: true,
            broker: NodeId::new(1),
            created_at: Timestamp::new(1),
        };
        let intact = Manifest::new(&segment, 100, vec![7], &ExportedIndexes::default()).0.encode();
        let summary = |it: Manifest| (it.indexes_checksum(), it.checksum());
        let expected = summary(Manifest::decode(&intact).unwrap());
        for bit in 0..8 * intact.len() {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(Manifest::decode(&bytes).map_or(true, |it| summary(it) == expected), "bit {bit}");
        }
    }

    #[test]
    fn the_chunk_sizes_that_the_plugin_has_written_are_decoded() {
        let sizes = decode_sizes("KLUv/SAXuQAAAAAACwAAzDgBV5dKggBEX1iPbwAARVM=", 11).unwrap();
        assert_eq!((sizes[0], sizes[4], sizes[10]), (0xcc38 + 0x57, 0xcc38, 0x4553));
    }
}
