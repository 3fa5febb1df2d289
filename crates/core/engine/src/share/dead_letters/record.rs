//! Builds the records of a dead-letter topic, in Apache Kafka's format (KIP-1191).

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::{BatchBuilder, HEADER_BYTES, NewRecord, RecordHeader, RecordIter, batches};

use crate::event::PartitionName;
use crate::share::window::ArchiveCause;

/// An upper bound for the bytes that the lengths, deltas and attributes of a dead letter take.
const RECORD_OVERHEAD_BYTES: usize = 64;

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
    pub(super) group: &'a str,
    pub(super) now: Timestamp,
    /// The `max.message.bytes` of the dead-letter topic.
    pub(super) max_bytes: usize,
}

impl Builder<'_> {
    /// Returns a batch with the first letters, and their number, which is at least 1.
    ///
    /// A letter gets the key and value of its record if `originals` has that record, and if neither the letter nor the
    /// record's decompressed batch exceeds `max_bytes`.
    pub(super) fn build(&self, letters: &[Letter], originals: &[u8]) -> (Bytes, usize) {
        let mut builder = BatchBuilder::new();
        let (mut remaining, mut decompressed_bytes) = (letters, 0);
        'full: {
            for batch in batches(originals).flatten() {
                let header = batch.header();
                let (own, later) = remaining.split_at(remaining.partition_point(|it| it.offset < header.next_offset()));
                if own.is_empty() {
                    continue;
                }
                // Decompression blocks the node, so the work for one batch of letters is bounded too (KAFKA-20723).
                if decompressed_bytes >= self.max_bytes {
                    break 'full;
                }
                let body = batch.decompressed(self.max_bytes as u64);
                decompressed_bytes += body.as_ref().map_or(self.max_bytes, |body| body.len());
                let body = body.unwrap_or(Cow::Borrowed(&[]));
                let mut records = RecordIter::new(header, &body).flatten().peekable();
                for letter in own {
                    while records.next_if(|record| record.offset < letter.offset).is_some() {}
                    let record = records.next_if(|record| record.offset == letter.offset);
                    if !self.push(&mut builder, letter, record.map_or([None; 2], |it| [it.key, it.value])) {
                        break 'full;
                    }
                }
                remaining = later;
            }
            for letter in remaining {
                if !self.push(&mut builder, letter, [None; 2]) {
                    break 'full;
                }
            }
        }
        let count = builder.record_count() as usize;
        (builder.build(), count)
    }

    /// Returns `false` if the batch is full.
    fn push(&self, builder: &mut BatchBuilder, letter: &Letter, mut content: [Option<&[u8]>; 2]) -> bool {
        let message = match letter.cause {
            ArchiveCause::Rejected => "Offset rejected by client.",
            ArchiveCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        let headers = [
            ("topic", self.source.topic.to_string()),
            ("partition", self.source.partition.to_string()),
            ("offset", letter.offset.to_string()),
            ("group", self.group.into()),
            ("delivery.count", letter.delivery_count.to_string()),
            ("message", message.into()),
        ]
        .map(|(name, value)| (format!("__dlq.errors.{name}"), value));
        let mut size_bytes = RECORD_OVERHEAD_BYTES + headers.iter().map(|it| it.0.len() + it.1.len()).sum::<usize>();
        let content_bytes: usize = content.iter().flatten().map(|bytes| bytes.len()).sum();
        if HEADER_BYTES + size_bytes + content_bytes <= self.max_bytes {
            size_bytes += content_bytes;
        } else {
            content = [None; 2];
        }
        if builder.record_count() > 0 && builder.size_bytes() + size_bytes > self.max_bytes {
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
