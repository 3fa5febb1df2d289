//! Builds the records of a dead-letter topic, in Apache Kafka's format (KIP-1191).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_protocol::records::{BatchBuilder, HEADER_BYTES, NewRecord, RecordHeader, RecordIter, batches};

use crate::event::PartitionName;
use crate::share::window::ArchiveCause;

/// Kafka's headers name the source topic only by name, which does not tell it from a re-created topic.
const TOPIC_ID_HEADER: &str = "ottla.source.topic.id";
/// An upper bound for the bytes that the lengths, deltas and attributes of a dead letter take.
const RECORD_OVERHEAD_BYTES: usize = 64;
/// The size to which a source batch may decompress, unless the dead-letter topic accepts larger batches.
const MAX_DECOMPRESSED_BYTES: usize = 8 << 20;

/// A record that a group has given up.
#[derive(Debug, Clone, Copy)]
pub(super) struct Letter {
    pub(super) offset: Offset,
    pub(super) delivery_count: i16,
    pub(super) cause: ArchiveCause,
}

/// Builds one batch of dead letters for a share-partition.
pub(super) struct Builder<'a> {
    pub(super) source: &'a PartitionName,
    pub(super) source_topic_id: TopicId,
    pub(super) group: &'a str,
    pub(super) now: Timestamp,
    /// The `max.message.bytes` of the dead-letter topic.
    pub(super) max_bytes: usize,
}

impl Builder<'_> {
    /// Returns a batch with the first letters, and their number, which is at least 1.
    ///
    /// A letter gets the key and value of its record if `originals` has that record. Fails if the first letter is too
    /// large. Apache Kafka leaves out the key and value instead, which loses them once the source is deleted.
    pub(super) fn build(&self, letters: &[Letter], originals: &[u8]) -> Result<(Bytes, usize), String> {
        let mut builder = BatchBuilder::new();
        match (self.fill(&mut builder, letters, originals), builder.record_count()) {
            (Err(reason), 0) => Err(reason),
            (_, count) => Ok((builder.build(), count as usize)),
        }
    }

    /// Adds letters up to the first that does not fit. The error explains why it does not fit into an empty batch.
    fn fill(&self, builder: &mut BatchBuilder, mut letters: &[Letter], originals: &[u8]) -> Result<(), String> {
        let mut decompressed_bytes = 0;
        for batch in batches(originals).flatten() {
            let header = batch.header();
            let (own, later) = letters.split_at(letters.partition_point(|it| it.offset < header.next_offset()));
            let Some(first) = own.first() else { continue };
            // Decompression blocks the node, so the work for one batch of letters is bounded too (KAFKA-20723).
            if decompressed_bytes >= self.max_bytes && builder.record_count() > 0 {
                return Ok(());
            }
            let body = batch.decompressed(self.max_bytes.max(MAX_DECOMPRESSED_BYTES) as u64);
            let body = body.map_err(|error| too_large(first, &format!("cannot be copied ({error})")))?;
            decompressed_bytes += body.len();
            let mut records = RecordIter::new(header, &body).flatten().peekable();
            for letter in own {
                while records.next_if(|record| record.offset < letter.offset).is_some() {}
                let record = records.next_if(|record| record.offset == letter.offset);
                self.push(builder, letter, record.map_or([None; 2], |it| [it.key, it.value]))?;
            }
            letters = later;
        }
        letters.iter().try_for_each(|letter| self.push(builder, letter, [None; 2]))
    }

    fn push(&self, builder: &mut BatchBuilder, letter: &Letter, content: [Option<&[u8]>; 2]) -> Result<(), String> {
        let message = match letter.cause {
            ArchiveCause::Rejected => "Offset rejected by client.",
            ArchiveCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        let mut headers: Vec<_> = [
            ("topic", self.source.topic.to_string()),
            ("partition", self.source.partition.to_string()),
            ("offset", letter.offset.to_string()),
            ("group", self.group.into()),
            ("delivery.count", letter.delivery_count.to_string()),
            ("message", message.into()),
        ]
        .map(|(name, value)| (format!("__dlq.errors.{name}"), value))
        .into();
        headers.push((TOPIC_ID_HEADER.into(), self.source_topic_id.to_string()));
        let header_bytes: usize = headers.iter().map(|it| it.0.len() + it.1.len()).sum();
        let content_bytes: usize = content.iter().flatten().map(|bytes| bytes.len()).sum();
        let size_bytes = builder.size_bytes().max(HEADER_BYTES) + RECORD_OVERHEAD_BYTES + header_bytes + content_bytes;
        if size_bytes > self.max_bytes {
            return Err(too_large(letter, &format!("needs a dead letter of {size_bytes} bytes")));
        }
        let headers: Vec<_> = headers
            .iter()
            .map(|(key, value)| RecordHeader { key: key.as_bytes(), value: Some(value.as_bytes()) })
            .collect();
        builder.push(&NewRecord { timestamp: self.now, key: content[0], value: content[1], headers: &headers });
        Ok(())
    }
}

fn too_large(Letter { offset, .. }: &Letter, problem: &str) -> String {
    format!(
        "the record at offset {offset} {problem}; raise max.message.bytes of the dead-letter topic, or turn off the \
         group's errors.deadletterqueue.copy.record.enable"
    )
}
