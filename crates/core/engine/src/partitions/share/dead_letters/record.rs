//! Builds the records of a dead-letter topic, in Apache Kafka's format (KIP-1191).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_protocol::records::{BatchBuilder, HEADER_BYTES, NewRecord, RecordHeader, RecordIter, batches};

use crate::interface::event::PartitionName;
use crate::partitions::share::window::ArchiveCause;

/// Kafka's headers name the source topic only by name, which does not tell it from a re-created topic.
const TOPIC_ID_HEADER: &str = "ottla.source.topic.id";
/// Marks a dead letter that lacks the copy which its group has asked for.
const OMITTED_HEADER: (&str, &str) = ("ottla.copy.omitted", "too large");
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
    /// The size up to which the dead-letter topic accepts a batch.
    pub(super) max_bytes: usize,
}

/// A batch with the first of the letters.
pub(super) struct Built {
    pub(super) batch: Bytes,
    /// The number of letters, at least 1.
    pub(super) count: usize,
    /// The offsets of the records that were too large to copy.
    pub(super) omitted: Vec<Offset>,
}

/// What a letter has of its record.
#[derive(Clone, Copy)]
enum Content<'a> {
    /// The key and the value.
    Copy([Option<&'a [u8]>; 2]),
    Absent,
    TooLarge,
}

impl Builder<'_> {
    /// Builds a batch. A letter gets the key and value of its record if `originals` has that record, and if they fit.
    /// Waiting for a higher limit instead would let any producer stop the share-partition.
    ///
    /// Fails if not even the headers of a letter fit.
    pub(super) fn build(&self, letters: &[Letter], originals: &[u8]) -> Result<Built, String> {
        let mut builder = BatchBuilder::new();
        let mut omitted = Vec::new();
        self.fill(&mut builder, &mut omitted, letters, originals);

        match builder.record_count() as usize {
            0 => {
                Err("the headers of a dead letter do not fit; raise max.message.bytes of the dead-letter topic".into())
            }
            count => Ok(Built { batch: builder.build(), count, omitted }),
        }
    }

    /// Adds letters up to the first that has to wait for the next batch.
    fn fill(&self, builder: &mut BatchBuilder, omitted: &mut Vec<Offset>, mut letters: &[Letter], originals: &[u8]) {
        let max_decompressed_bytes = self.max_bytes.max(MAX_DECOMPRESSED_BYTES);
        let mut decompressed_bytes = 0;
        for batch in batches(originals).flatten() {
            let header = batch.header();
            let (own, later) = letters.split_at(letters.partition_point(|it| it.offset < header.next_offset()));
            if own.is_empty() {
                continue;
            }

            // Decompression blocks the node, so the work for one batch of letters is bounded too (KAFKA-20723).
            if decompressed_bytes >= self.max_bytes && builder.record_count() > 0 {
                return;
            }

            let body = batch.decompressed(max_decompressed_bytes as u64).ok();
            decompressed_bytes += body.as_ref().map_or(max_decompressed_bytes, |body| body.len());

            let mut records = body.iter().flat_map(|body| RecordIter::new(header, body)).flatten().peekable();
            for letter in own {
                while records.next_if(|record| record.offset < letter.offset).is_some() {}

                let record = records.next_if(|record| record.offset == letter.offset);
                if body.is_some() {
                    if self.push(
                        builder,
                        letter,
                        record.map_or(Content::Absent, |it| Content::Copy([it.key, it.value])),
                    ) {
                        continue;
                    }

                    // The copy may fit into an empty batch.
                    if builder.record_count() > 0 {
                        return;
                    }
                }

                if !self.push(builder, letter, Content::TooLarge) {
                    return;
                }

                omitted.push(letter.offset);
            }

            letters = later;
        }

        for letter in letters {
            if !self.push(builder, letter, Content::Absent) {
                return;
            }
        }
    }

    /// Adds a letter if it fits, and returns whether it does.
    fn push(&self, builder: &mut BatchBuilder, letter: &Letter, content: Content<'_>) -> bool {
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

        let content = match content {
            Content::Copy(content) => content,
            Content::Absent => [None; 2],
            Content::TooLarge => {
                headers.push((OMITTED_HEADER.0.into(), OMITTED_HEADER.1.into()));
                [None; 2]
            }
        };

        let header_bytes: usize = headers.iter().map(|it| it.0.len() + it.1.len()).sum();
        let content_bytes: usize = content.iter().flatten().map(|bytes| bytes.len()).sum();
        let size_bytes = builder.size_bytes().max(HEADER_BYTES) + RECORD_OVERHEAD_BYTES + header_bytes + content_bytes;
        if size_bytes > self.max_bytes {
            return false;
        }

        let headers: Vec<_> = headers
            .iter()
            .map(|(key, value)| RecordHeader { key: key.as_bytes(), value: Some(value.as_bytes()) })
            .collect();
        builder.push(&NewRecord { timestamp: self.now, key: content[0], value: content[1], headers: &headers });
        true
    }
}
