//! A cheap checksum that detects torn record batches in the journal.
//!
//! A batch's own CRC-32C covers everything after the batch's first 21 bytes. The broker verified that CRC when the
//! batch arrived. The journal checksum therefore covers only those first 21 bytes of each batch, which include the
//! batch's CRC.

use std::io::IoSlice;

use ottla_protocol::records::{crc32c, crc32c_append};

/// Size of the batch prefix that the batch's own CRC does not cover. The prefix ends with that CRC.
const UNCOVERED_BYTES: usize = 21;
/// Position of the batch length field, which counts the bytes after it.
const LENGTH_AT: usize = 8;

/// Computes the CRC-32C of the first 21 bytes of each batch. Buffers may be split at any position.
pub(super) fn checksum(bufs: &[IoSlice<'_>]) -> u32 {
    let mut crc = 0;

    // `seen` counts the prefix bytes collected so far. `remaining` counts the bytes to skip before the next batch.
    let mut prefix: [u8; UNCOVERED_BYTES] = [0; UNCOVERED_BYTES];
    let mut seen: usize = 0;
    let mut remaining = None;
    for buf in bufs {
        let mut rest: &[u8] = buf;
        while !rest.is_empty() {
            if let Some(skipped) = remaining {
                let step = rest.len().min(skipped);
                rest = rest.get(step..).unwrap_or_default();
                remaining = (step < skipped).then_some(skipped - step);
                continue;
            }

            let step = rest.len().min(UNCOVERED_BYTES - seen);
            let (taken, after) = rest.split_at(step);
            prefix.iter_mut().skip(seen).zip(taken).for_each(|(to, from)| *to = *from);
            seen += step;
            rest = after;

            if seen == UNCOVERED_BYTES {
                crc = crc32c_append(crc, &prefix);
                remaining = covered_bytes(&prefix);
                seen = 0;
            }
        }
    }

    crc
}

/// Returns whether `bytes` consists of complete batches with valid CRCs, and the checksum of their prefixes equals
/// `expected`.
pub(super) fn verify(bytes: &[u8], expected: u32) -> bool {
    let mut rest = bytes;
    let mut crc = 0;
    while !rest.is_empty() {
        let Some((prefix, after)) = rest.split_at_checked(UNCOVERED_BYTES) else { return false };
        let Some(covered) = covered_bytes(prefix).and_then(|len| after.get(..len)) else { return false };

        let stored = prefix.last_chunk().copied().map(u32::from_be_bytes);
        if stored != Some(crc32c(covered)) {
            return false;
        }

        crc = crc32c_append(crc, prefix);
        rest = after.get(covered.len()..).unwrap_or_default();
    }

    crc == expected
}

/// Returns the number of bytes that follow the prefix of a batch, or `None` if the length field is invalid.
fn covered_bytes(prefix: &[u8]) -> Option<usize> {
    let length: [u8; 4] = prefix.get(LENGTH_AT..LENGTH_AT + 4)?.try_into().ok()?;
    let end = usize::try_from(i32::from_be_bytes(length)).ok()? + LENGTH_AT + 4;
    end.checked_sub(UNCOVERED_BYTES).filter(|len| *len > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::records::{BatchBuilder, NewRecord};

    fn batches() -> Vec<u8> {
        let mut all = Vec::new();
        for len in [1, 300, 70] {
            let mut builder = BatchBuilder::new();
            let value = vec![7; len];
            builder.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(&value), headers: &[] });
            all.extend_from_slice(&builder.build());
        }
        all
    }

    #[test]
    fn checksum_is_independent_of_buffer_boundaries() {
        let bytes = batches();
        let whole = checksum(&[IoSlice::new(&bytes)]);
        assert!(verify(&bytes, whole));
        for size in 1..bytes.len() {
            let bufs: Vec<IoSlice<'_>> = bytes.chunks(size).map(IoSlice::new).collect();
            assert_eq!(checksum(&bufs), whole, "buffer size {size}");
        }
    }

    #[test]
    fn changed_or_missing_byte_is_detected() {
        let bytes = batches();
        let whole = checksum(&[IoSlice::new(&bytes)]);
        for at in 0..bytes.len() {
            let mut corrupted = bytes.clone();
            corrupted[at] ^= 4;
            assert!(!verify(&corrupted, whole), "changed at {at}");
            assert!(!verify(&bytes[..at], whole), "truncated at {at}");
        }
    }
}
