use proptest::prelude::*;

use std::io::Write;

use ::lz4::{BlockMode, EncoderBuilder};

use super::*;

const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

fn compressed(codec: Compression, level: Option<i32>, body: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    compress(codec, level, body, &mut out);
    out
}

#[test]
fn every_codec_round_trips_at_every_size() {
    for codec in CODECS {
        for size in [0, 1, 100, 32 * 1024, 64 * 1024 + 1, 1_000_000] {
            let body: Vec<u8> = (0..size).map(|i: u32| (i / 7).to_le_bytes()[0]).collect();
            let stored = compressed(codec, None, &body);
            assert_eq!(decompress(codec, &stored, u64::from(size)), Ok(body), "{codec:?} {size}");
        }
    }
}

#[test]
fn no_zstd_level_has_a_window_of_more_than_2_mib() {
    for level in [1, 8, 9, 19, 22] {
        let stored = compressed(Compression::Zstd, Some(level), &[7; 1000]);
        // The window descriptor follows the magic number and one byte of flags (RFC 8878, section 3.1.1.1.2).
        assert!(10 + (stored[5] >> 3) <= 21, "level {level}");
        assert_eq!(decompress(Compression::Zstd, &stored, 1000), Ok(vec![7; 1000]));
    }
}

#[test]
fn higher_levels_compress_better() {
    let body: Vec<u8> = (0..200_000u32).flat_map(|i| (i.wrapping_mul(2_654_435_761) >> 24).to_le_bytes()).collect();
    for (codec, low, high) in [(Compression::Gzip, 1, 9), (Compression::Zstd, -5, 12)] {
        let fast = compressed(codec, Some(low), &body);
        let small = compressed(codec, Some(high), &body);
        assert!(small.len() < fast.len(), "{codec:?}: {} and {}", fast.len(), small.len());
    }
    assert_eq!(compressed(Compression::Gzip, Some(-1), &body), compressed(Compression::Gzip, None, &body));
}

#[test]
fn decompression_bomb_stops_at_the_limit() {
    let body = vec![0; 50_000_000];
    for codec in CODECS {
        let stored = compressed(codec, None, &body);
        assert_eq!(
            decompress(codec, &stored, 1_000_000),
            Err(DecompressError::TooLarge { max_bytes: 1_000_000 }),
            "{codec:?}"
        );
    }
}

#[test]
fn implausible_snappy_block_size_is_rejected() {
    // A 6-byte raw snappy block that declares a size of 4 GiB.
    let claim = [0xff, 0xff, 0xff, 0xff, 0x0f, 0x00];
    assert!(matches!(
        decompress(Compression::Snappy, &claim, u64::MAX),
        Err(DecompressError::Malformed { codec: Compression::Snappy, .. })
    ));
}

#[test]
fn concatenated_frames_are_accepted_for_gzip_and_zstd_only() {
    for codec in [Compression::Gzip, Compression::Zstd] {
        let mut stored = compressed(codec, None, b"one ");
        stored.extend(compressed(codec, None, b"two"));
        assert_eq!(decompress(codec, &stored, 100), Ok(b"one two".to_vec()), "{codec:?}");
    }
    let mut stored = compressed(Compression::Lz4, None, b"one ");
    stored.extend(compressed(Compression::Lz4, None, b"two"));
    assert!(decompress(Compression::Lz4, &stored, 100).is_err());
}

#[test]
fn raw_snappy_block_is_accepted() {
    let stored = snap::raw::Encoder::new().compress_vec(b"librdkafka writes it so").unwrap();
    assert_eq!(decompress(Compression::Snappy, &stored, 100), Ok(b"librdkafka writes it so".to_vec()));
}

#[test]
fn truncated_input_is_malformed() {
    let body: Vec<u8> = (0..100_000u32).flat_map(|i| i.to_le_bytes()).collect();
    for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
        let stored = compressed(codec, None, &body);
        for keep in [stored.len() - 1, stored.len() - 4, stored.len() / 2, 5, 1] {
            let result = decompress(codec, &stored[..keep], u64::MAX);
            assert!(matches!(result, Err(DecompressError::Malformed { .. })), "{codec:?} {keep}");
        }
    }
}

#[test]
fn every_lz4_level_round_trips() {
    let body: Vec<u8> = (0..60_000u32).flat_map(|i| (i * i / 7).to_string().into_bytes()).collect();
    let fast = compressed(Compression::Lz4, None, &body);
    for level in 1..=17 {
        let stored = compressed(Compression::Lz4, Some(level), &body);
        assert_eq!(decompress(Compression::Lz4, &stored, u64::MAX).unwrap(), body, "level {level}");
        // Level 9 selects the fast compressor.
        assert_eq!(stored.len() < fast.len(), level != 9, "level {level}: {} and {}", stored.len(), fast.len());
    }
}

#[test]
fn linked_lz4_blocks_are_rejected() {
    let stored = lz4_frame(EncoderBuilder::new().block_mode(BlockMode::Linked));
    assert!(decompress(Compression::Lz4, &stored, 1000).is_err());
}

#[test]
fn framing_that_java_cannot_read_is_rejected() {
    let mut snappy = compressed(Compression::Snappy, None, &[1; 1000]);
    snappy[8..12].fill(0);
    assert!(decompress(Compression::Snappy, &snappy, 1 << 20).is_err(), "version 0");
    let lz4 = compressed(Compression::Lz4, None, &[1; 1000]);
    let (header, blocks) = lz4.split_at(7);
    let with_empty_block = [header, &0x8000_0000_u32.to_le_bytes(), blocks].concat();
    assert!(decompress(Compression::Lz4, &with_empty_block, 1000).is_err(), "an empty uncompressed block");
}

#[test]
fn lz4_checksums_and_content_size_are_supported() {
    // Block and content checksums are enabled by default.
    let stored = lz4_frame(EncoderBuilder::new().block_mode(BlockMode::Independent).content_size(1000));
    assert_eq!(decompress(Compression::Lz4, &stored, 1000), Ok(vec![1; 1000]));
    let last = stored.len() - 1;
    let changed = [&stored[..last], &[stored[last] ^ 1]].concat();
    assert!(decompress(Compression::Lz4, &changed, 1000).is_err(), "the content checksum is verified");
}

/// Compresses 1,000 bytes into one frame.
fn lz4_frame(builder: &EncoderBuilder) -> Vec<u8> {
    let mut encoder = builder.build(Vec::new()).unwrap();
    encoder.write_all(&[1; 1000]).unwrap();
    let (stored, done) = encoder.finish();
    done.unwrap();
    stored
}

proptest! {
    #[test]
    fn bodies_round_trip(body in proptest::collection::vec(any::<u8>(), 0..5_000)) {
        for codec in CODECS {
            prop_assert_eq!(decompress(codec, &compressed(codec, None, &body), 5_000), Ok(body.clone()));
        }
    }

    #[test]
    fn mutated_bytes_never_panic(
        body in proptest::collection::vec(0u8..4, 0..3_000),
        flips in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..8),
    ) {
        for codec in CODECS {
            let mut stored = compressed(codec, None, &body);
            for (at, with) in &flips {
                if !stored.is_empty() {
                    let at = at.index(stored.len());
                    stored[at] = *with;
                }
            }
            if let Ok(out) = decompress(codec, &stored, 100_000) {
                prop_assert!(out.len() <= 100_000);
            }
        }
    }
}
