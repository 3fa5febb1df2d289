//! Builds the records of a dead-letter topic, in Apache Kafka's format (KIP-1191).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::share::{ERROR_HEADER_PREFIX, OMITTED_HEADER, TOPIC_ID_HEADER, is_broker_header};
use ottla_protocol::ids::{Offset, Timestamp, TopicId};
use ottla_protocol::records::{BatchBuilder, HEADER_BYTES, NewRecord, Record, RecordHeader, RecordIter, batches};

use crate::interface::event::PartitionName;
use crate::partitions::share::window::ArchiveCause;

/// An upper bound for the bytes that the lengths, deltas and attributes of a dead letter take.
const RECORD_OVERHEAD_BYTES: usize = 64;
/// The same for the two lengths of a copied header.
const HEADER_OVERHEAD_BYTES: usize = 10;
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
    Copy(Record<'a>),
    Absent,
    TooLarge,
}

impl Builder<'_> {
    /// Builds a batch. A letter gets a copy of its record if `originals` has that record, and if they fit.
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
                    if self.push(builder, letter, record.map_or(Content::Absent, Content::Copy)) {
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
        .map(|(name, value)| (format!("{ERROR_HEADER_PREFIX}{name}"), value))
        .into();
        headers.push((TOPIC_ID_HEADER.into(), self.source_topic_id.to_string()));

        let (content, copied_headers) = match content {
            Content::Copy(record) => {
                // A producer must not be able to forge what the broker says about the failure.
                let copied = record.headers().filter(|header| !is_broker_header(header.key));
                ([record.key, record.value], Vec::from_iter(copied))
            }
            Content::Absent => ([None; 2], Vec::new()),
            Content::TooLarge => {
                headers.push((OMITTED_HEADER.into(), "too large".into()));
                ([None; 2], Vec::new())
            }
        };

        let overhead_bytes = RECORD_OVERHEAD_BYTES + HEADER_OVERHEAD_BYTES * copied_headers.len();
        let own =
            headers.iter().map(|(key, value)| RecordHeader { key: key.as_bytes(), value: Some(value.as_bytes()) });
        let headers = Vec::from_iter(copied_headers.into_iter().chain(own));

        let header_bytes: usize = headers.iter().map(|it| it.key.len() + it.value.map_or(0, <[u8]>::len)).sum();
        let content_bytes: usize = content.iter().flatten().map(|bytes| bytes.len()).sum();
        if builder.size_bytes().max(HEADER_BYTES) + overhead_bytes + header_bytes + content_bytes > self.max_bytes {
            return false;
        }

        builder.push(&NewRecord { timestamp: self.now, key: content[0], value: content[1], headers: &headers });
        true
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::PartitionId;

    use super::*;

    #[test]
    fn a_copy_has_its_records_headers_except_for_those_that_only_the_broker_may_write() {
        let header = |key: &'static str| RecordHeader { key: key.as_bytes(), value: Some(b"producer") };
        let headers = ["tenant", "__dlq.errors.topic", TOPIC_ID_HEADER, OMITTED_HEADER].map(header);
        let mut original = BatchBuilder::new();
        original.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(b"job"), headers: &headers });

        let source = PartitionName { topic: "jobs".into(), partition: PartitionId::new(0) };
        let builder = Builder {
            source: &source,
            source_topic_id: TopicId::default(),
            group: "workers",
            now: Timestamp::new(2),
            max_bytes: 1000,
        };
        let letter = Letter { offset: Offset::ZERO, delivery_count: 1, cause: ArchiveCause::Rejected };
        let built = builder.build(&[letter], &original.build()).unwrap();

        let batch = batches(&built.batch).next().unwrap().unwrap();
        let record = batch.records().unwrap().next().unwrap().unwrap();
        let copied = record.headers().filter(|header| header.value == Some(b"producer"));
        assert_eq!(Vec::from_iter(copied.map(|header| header.key)), [b"tenant"]);
    }
}
