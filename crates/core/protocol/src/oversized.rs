//! Reads a Produce request that is too large to keep, so that its client can be told why it fails.
//!
//! Some clients put the batches of all partitions into one request, whatever its size. To them, a closed connection is
//! a network error, which they retry in vain.

use bytes::Bytes;
use thiserror::Error;

use crate::messages::ApiKey;
use crate::wire::{DecodeError, Reader, UnknownTags};

/// The most that is kept of a request. It is enough for 100,000 partitions.
const MAX_KEPT_BYTES: usize = 1 << 20;
/// The first version of Produce with compact types and tagged fields (KIP-482).
const FIRST_FLEXIBLE_VERSION: i16 = 9;
/// The first version of Produce that names topics by their ids (KIP-516).
const FIRST_VERSION_WITH_TOPIC_IDS: i16 = 13;

/// The request is malformed, is not a Produce request that expects a response, or is too large even without records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("the request cannot be answered without reading all of it")]
pub struct CannotSkip;

/// The part of the request that comes next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    Head,
    Topic,
    Partition,
    /// The tagged fields after the records of a partition.
    PartitionEnd,
    /// The tagged fields after the last partition of a topic.
    TopicEnd,
    /// Whatever follows the last topic.
    Tail,
}

/// Turns a Produce frame that arrives in pieces into the same request with null instead of each partition's records.
#[derive(Debug)]
pub struct RecordSkipper {
    kept: Vec<u8>,
    /// The start of the next part, while it is incomplete.
    pending: Bytes,
    next: Part,
    version: i16,
    topics_left: usize,
    partitions_left: usize,
    record_bytes_left: usize,
    frame_bytes_left: usize,
}

impl RecordSkipper {
    /// Begins a frame that has `size_bytes` after its length prefix.
    #[must_use]
    pub const fn new(size_bytes: usize) -> Self {
        Self {
            kept: Vec::new(),
            pending: Bytes::new(),
            next: Part::Head,
            version: 0,
            topics_left: 0,
            partitions_left: 0,
            record_bytes_left: 0,
            frame_bytes_left: size_bytes,
        }
    }

    /// Returns the number of the frame's bytes that have yet to be fed.
    #[must_use]
    pub const fn remaining_bytes(&self) -> usize {
        self.frame_bytes_left
    }

    /// Returns the memory that it holds, in bytes.
    #[must_use]
    pub fn held_bytes(&self) -> usize {
        self.kept.len() + self.pending.len()
    }

    /// Takes the next bytes of the frame, at most [`Self::remaining_bytes`]. After the last, returns the frame without
    /// its records.
    ///
    /// # Errors
    /// [`CannotSkip`].
    pub fn feed(&mut self, bytes: Bytes) -> Result<Option<Bytes>, CannotSkip> {
        self.frame_bytes_left = self.frame_bytes_left.checked_sub(bytes.len()).ok_or(CannotSkip)?;
        let mut rest = if self.pending.is_empty() { bytes } else { [&*self.pending, &*bytes].concat().into() };

        loop {
            let skipped = self.record_bytes_left.min(rest.len());
            self.record_bytes_left -= skipped;
            rest = rest.slice(skipped..);

            if self.record_bytes_left > 0 || self.next == Part::Tail {
                break;
            }
            match self.read_part(&rest) {
                Ok(read) => rest = rest.slice(read..),
                Err(Incomplete::Bytes) => break,
                Err(Incomplete::Forever) => return Err(CannotSkip),
            }
        }
        self.pending = Bytes::copy_from_slice(&rest);

        if self.held_bytes() > MAX_KEPT_BYTES {
            return Err(CannotSkip);
        }
        if self.frame_bytes_left > 0 {
            return Ok(None);
        }
        if self.next != Part::Tail {
            return Err(CannotSkip);
        }
        Ok(Some([&*self.kept, &*self.pending].concat().into()))
    }

    /// Reads and keeps the part at the start of `bytes`, and returns its length. Changes nothing if that fails.
    fn read_part(&mut self, bytes: &Bytes) -> Result<usize, Incomplete> {
        let mut reader = Reader::new(bytes.clone());
        let mut kept_bytes = None;

        match self.next {
            Part::Head => self.topics_left = self.read_head(&mut reader)?,
            Part::Topic => {
                if self.version >= FIRST_VERSION_WITH_TOPIC_IDS {
                    reader.uuid()?;
                } else {
                    reader.string(self.is_flexible())?;
                }

                self.partitions_left = self.read_length(&mut reader)?;
                self.topics_left -= 1;
            }
            Part::Partition => {
                reader.i32()?;
                self.record_bytes_left = self.read_length(&mut reader)?;
                self.partitions_left -= 1;
                kept_bytes = Some(size_of::<i32>());
            }
            Part::PartitionEnd | Part::TopicEnd => self.skip_tags(&mut reader)?,
            Part::Tail => {}
        }

        let read = bytes.len() - reader.remaining();
        self.kept.extend_from_slice(&bytes.slice(..kept_bytes.unwrap_or(read)));
        if self.next == Part::Partition {
            self.kept.extend_from_slice(if self.is_flexible() { &[0] } else { &[0xff; 4] });
        }

        self.next = match self.next {
            Part::Partition => Part::PartitionEnd,
            Part::Topic | Part::PartitionEnd if self.partitions_left > 0 => Part::Partition,
            Part::Topic | Part::PartitionEnd => Part::TopicEnd,
            Part::Head | Part::TopicEnd if self.topics_left > 0 => Part::Topic,
            Part::Head | Part::TopicEnd | Part::Tail => Part::Tail,
        };
        Ok(read)
    }

    /// Reads the header and the fields before the first topic, and returns the number of topics.
    fn read_head(&mut self, reader: &mut Reader) -> Result<usize, Incomplete> {
        let key = reader.i16()?;
        self.version = reader.i16()?;
        if key != ApiKey::Produce as i16 || !ApiKey::Produce.stable_versions().contains(&self.version) {
            return Err(Incomplete::Forever);
        }

        let _correlation_id = reader.i32()?;
        let _client_id = reader.nullable_string(false, true)?;
        self.skip_tags(reader)?;

        let _transactional_id = reader.nullable_string(self.is_flexible(), true)?;
        let acks = reader.i16()?;
        let _timeout_ms = reader.i32()?;
        if acks == 0 {
            // As in Kafka, only a closed connection tells such a producer that a write has failed.
            return Err(Incomplete::Forever);
        }
        Ok(self.read_length(reader)?)
    }

    /// Reads the length of an array or of records. Null counts as 0.
    fn read_length(&self, reader: &mut Reader) -> Result<usize, DecodeError> {
        if self.is_flexible() {
            return Ok(reader.unsigned_varint()?.saturating_sub(1) as usize);
        }
        Ok(usize::try_from(reader.i32()?).unwrap_or(0))
    }

    fn skip_tags(&self, reader: &mut Reader) -> Result<(), DecodeError> {
        if self.is_flexible() {
            reader.unknown_tags(&mut UnknownTags::default())?;
        }
        Ok(())
    }

    const fn is_flexible(&self) -> bool {
        self.version >= FIRST_FLEXIBLE_VERSION
    }
}

/// Why a part could not be read.
enum Incomplete {
    /// More bytes may complete it. If it is malformed instead, the frame ends before its last part.
    Bytes,
    Forever,
}

impl From<DecodeError> for Incomplete {
    fn from(_: DecodeError) -> Self {
        Self::Bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::{RequestHeader, encode_request};
    use crate::messages::ProduceRequest;
    use crate::messages::produce_request::{PartitionProduceData, TopicProduceData};

    /// Encodes a request for three topics, one of which has no partitions.
    fn frame(version: i16, acks: i16, record_bytes: Option<usize>) -> Bytes {
        let partition = |index| PartitionProduceData {
            index,
            records: record_bytes.map(|bytes| Bytes::from(vec![0xff; bytes]).into()),
            ..Default::default()
        };
        let topic = |count| TopicProduceData {
            name: if version < FIRST_VERSION_WITH_TOPIC_IDS { "orders".into() } else { String::new() },
            partition_data: (0..count).map(partition).collect(),
            ..Default::default()
        };
        let request = ProduceRequest { acks, topic_data: [2, 0, 1].map(topic).into(), ..Default::default() };
        let header =
            RequestHeader { api_key: ApiKey::Produce, version, correlation_id: 7, client_id: Some("id".into()) };
        encode_request(&header, &request.into()).unwrap().to_bytes().slice(4..)
    }

    fn skip(frame: &[u8], piece_bytes: usize) -> Result<Option<Bytes>, CannotSkip> {
        let mut skipper = RecordSkipper::new(frame.len());
        let mut result = None;
        for piece in frame.chunks(piece_bytes) {
            result = skipper.feed(Bytes::copy_from_slice(piece))?;
            assert!(skipper.held_bytes() < 200);
        }
        Ok(result)
    }

    #[test]
    fn only_the_records_are_dropped_however_the_frame_arrives() {
        for version in 3..=*ApiKey::Produce.stable_versions().end() {
            for (record_bytes, piece_bytes) in [(0, 1), (300, 1), (300, 7), (20_000, 4096), (20_000, 1 << 20)] {
                let skipped = skip(&frame(version, -1, Some(record_bytes)), piece_bytes);
                assert_eq!(skipped, Ok(Some(frame(version, -1, None))), "version {version}");
            }
        }
    }

    #[test]
    fn a_request_that_cannot_be_answered_is_an_error() {
        let whole = frame(8, 1, Some(20));
        assert_eq!(skip(&frame(8, 0, Some(20)), 10), Err(CannotSkip));
        assert_eq!(skip(&[&[0, 1], &whole[2..]].concat(), 10), Err(CannotSkip));
        for length in 1..whole.len() {
            assert_eq!(skip(&whole[..length], 10), Err(CannotSkip), "{length} bytes");
        }

        let endless = [&whole[..20], &[0x7f; 4], &vec![0; MAX_KEPT_BYTES]].concat();
        assert_eq!(RecordSkipper::new(1 << 30).feed(endless.into()), Err(CannotSkip));
    }
}
