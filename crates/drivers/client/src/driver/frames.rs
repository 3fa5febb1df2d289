//! Splits a broker's byte stream into response frames.

use bytes::{Buf as _, Bytes, BytesMut};

const PREFIX_BYTES: usize = 4;
/// The buffer space for a read when the size of the next frame is unknown.
const READ_BYTES: usize = 16 * 1024;
/// The size limit for the first response, which is the ApiVersions response. It detects other protocols: the first four
/// bytes of an HTTP response, a TLS alert or any text exceed this limit when read as a length prefix.
const FIRST_FRAME_BYTES_MAX: usize = 1024 * 1024;
/// Maximum memory to preallocate for a frame based on its length prefix alone. It covers the default `fetch.max.bytes`.
const RESERVED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The stream does not consist of Kafka responses.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct NotKafka;

#[derive(Debug, Default)]
pub(super) struct FrameReader {
    buffer: BytesMut,
    has_frame: bool,
}

impl FrameReader {
    /// Returns whether a complete frame has ever arrived.
    pub(super) const fn has_seen_frame(&self) -> bool {
        self.has_frame
    }

    /// Returns the buffer for the next read. It always has spare capacity.
    pub(super) fn buffer(&mut self) -> &mut BytesMut {
        let missing_bytes = self.frame_bytes().ok().flatten().map(|total| total.saturating_sub(self.buffer.len()));
        let spare_bytes = self.buffer.capacity() - self.buffer.len();
        match missing_bytes {
            // Make room for the whole frame at once, so that its bytes are not moved again.
            Some(missing @ 1..) if missing <= RESERVED_BYTES_MAX => self.buffer.reserve(missing),
            Some(1..) if spare_bytes == 0 => self.buffer.reserve(RESERVED_BYTES_MAX),
            None | Some(0) if spare_bytes < READ_BYTES / 4 => self.buffer.reserve(READ_BYTES),
            _ => {}
        }

        &mut self.buffer
    }

    /// Removes the next complete frame, and returns it without its length prefix.
    pub(super) fn next_frame(&mut self) -> Result<Option<Bytes>, NotKafka> {
        let Some(total) = self.frame_bytes()?.filter(|total| *total <= self.buffer.len()) else { return Ok(None) };
        self.has_frame = true;
        let mut frame = self.buffer.split_to(total);
        frame.advance(PREFIX_BYTES);
        Ok(Some(frame.freeze()))
    }

    /// Returns the size of the next frame with its length prefix, once that prefix has arrived.
    fn frame_bytes(&self) -> Result<Option<usize>, NotKafka> {
        let Some(prefix) = self.buffer.first_chunk() else { return Ok(None) };
        let length = usize::try_from(i32::from_be_bytes(*prefix)).map_err(|_| NotKafka)?;
        if self.has_frame || length <= FIRST_FRAME_BYTES_MAX { Ok(Some(PREFIX_BYTES + length)) } else { Err(NotKafka) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_reassembled_from_reads_of_any_size() {
        let frames = [vec![1; 3], vec![], vec![2; 3 * READ_BYTES], vec![3; 1]];
        let prefixed = |frame: &Vec<u8>| [&u32::try_from(frame.len()).unwrap().to_be_bytes(), &frame[..]].concat();
        let stream: Vec<u8> = frames.iter().flat_map(prefixed).collect();
        for read_bytes in [1, 5, READ_BYTES, usize::MAX] {
            let mut reader = FrameReader::default();
            let mut rest = &stream[..];
            let mut received = Vec::new();
            while !rest.is_empty() {
                let buffer = reader.buffer();
                let count = (buffer.capacity() - buffer.len()).min(read_bytes).min(rest.len());
                assert_ne!(count, 0, "a read into a full buffer looks like the end of the stream");
                buffer.extend_from_slice(rest.split_off(..count).unwrap());
                received.extend(std::iter::from_fn(|| reader.next_frame().unwrap()));
            }
            assert_eq!(received, frames);
        }
    }

    #[test]
    fn other_protocols_are_rejected() {
        for start in [&b"HTTP/1.1 400"[..], b"\x15\x03\x03\x00\x02", b"SSH-2.0", b"\xff\xff\xff\xff"] {
            let mut reader = FrameReader::default();
            reader.buffer().extend_from_slice(start);
            assert_eq!(reader.next_frame(), Err(NotKafka));
        }
    }

    #[test]
    fn huge_length_prefix_reserves_limited_memory() {
        let mut reader = FrameReader { has_frame: true, buffer: BytesMut::from(&i32::MAX.to_be_bytes()[..]) };
        assert!((5..2 * RESERVED_BYTES_MAX).contains(&reader.buffer().capacity()));
    }
}
