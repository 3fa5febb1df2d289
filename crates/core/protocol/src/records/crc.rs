//! CRC-32C (Castagnoli), the checksum of record batches (RFC 3720, appendix B.4).
//!
//! Every produced byte and every byte of a backlog passes through it. `crc-fast` combines the CPU's CRC instruction
//! with carry-less multiplication, which doubles the speed for large batches. Its tables would enlarge the WebAssembly
//! download, so that build uses `crc32c`.

#[cfg(target_family = "wasm")]
pub use crc32c::{crc32c, crc32c_append};

/// Returns the CRC-32C of `bytes`.
#[cfg(not(target_family = "wasm"))]
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

/// Returns the CRC-32C of the bytes whose checksum is `crc`, followed by `bytes`.
#[cfg(not(target_family = "wasm"))]
#[must_use]
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    // Setting up a digest costs about as much as the checksum of a small batch.
    if crc == 0 {
        return crc32c(bytes);
    }

    let mut digest = crc_fast::Digest::new_with_init_state(crc_fast::CrcAlgorithm::Crc32Iscsi, (!crc).into());
    digest.update(bytes);
    u32::try_from(digest.finalize()).expect("the algorithm's width is 32 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bit_by_bit(bytes: &[u8]) -> u32 {
        let mut crc = u32::MAX;
        for byte in bytes {
            crc ^= u32::from(*byte);
            for _ in 0..8 {
                crc = (crc >> 1) ^ (0x82F6_3B78 * (crc & 1));
            }
        }
        !crc
    }

    #[test]
    fn any_length_alignment_and_split_matches_the_definition() {
        assert_eq!(bit_by_bit(b"123456789"), 0xE306_9283);
        let data: Vec<u8> = (0..=250).cycle().take(70_000).collect();
        for len in (0..1100).chain([4096, 65_537]) {
            let bytes = &data[len % 64..][..len];
            let expected = bit_by_bit(bytes);
            assert_eq!(crc32c(bytes), expected, "{len} bytes");
            let (front, back) = bytes.split_at(len / 3);
            assert_eq!(crc32c_append(crc32c(front), back), expected, "{len} bytes");
        }
    }
}
