//! Fuzzes the leader's validation of a produced batch.
//!
//! Input: one byte that selects the validation rules, one byte that selects the header fields to repair, and the batch.
//! The fuzzer cannot guess a CRC or a length, so without the repair it would never get past the first checks.

use bytes::Bytes;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::records::{
    BatchError, BatchView, Compression, HEADER_BYTES, LENGTH_PREFIX_BYTES, MAGIC, RecordIter, TargetCompression,
    TimestampType, ValidationRules, batches, check,
};

const MAX_DECOMPRESSED_BYTES: u64 = 4 << 20;

/// # Panics
/// If validation accepts an invalid batch.
pub fn run(input: &[u8]) {
    let Some((&[rules, repair], batch)) = input.split_first_chunk::<2>() else { return };
    let rules = rules_from(rules);
    let bytes = repaired(batch, repair);
    for view in batches(&bytes).flatten() {
        read(&view);
    }
    let Ok(accepted) = check(&bytes, &rules) else { return };
    let view = BatchView::parse(&accepted.bytes).expect("an accepted batch parses");
    assert_eq!(view.bytes().len(), accepted.bytes.len(), "there are no trailing bytes");
    view.check_crc().expect("the CRC is valid");
    assert_eq!(view.to_summary().expect("the header is valid"), accepted.summary);
    assert!(accepted.summary.size_bytes <= rules.max_message_bytes);
    let body = view.decompressed(MAX_DECOMPRESSED_BYTES + 64).expect("the payload decompresses");
    let records = RecordIter::new(view.header(), &body).map(|record| record.expect("the records parse"));
    let mut count = 0;
    for (i, record) in (0..).zip(records) {
        assert_eq!(record.offset.get(), i, "offsets are consecutive from 0");
        assert!(record.timestamp <= accepted.summary.max_timestamp);
        assert!(record.key.is_some() || !rules.requires_keys);
        count += 1;
    }
    assert_eq!(count, accepted.summary.record_count);
    if rules.timestamp_type == TimestampType::CreateTime {
        // Revalidate with a recent Produce version. The first validation may have recompressed the batch with zstd,
        // which older versions do not allow.
        let rules = ValidationRules { produce_version: 13, ..rules };
        let again = check(&accepted.bytes, &rules).expect("an accepted batch is accepted again");
        assert_eq!(again, accepted, "validation is idempotent");
    }
}

fn read(view: &BatchView<'_>) {
    let _ = view.check_crc();
    let _ = view.to_summary();
    if let Ok(body) = view.decompressed(MAX_DECOMPRESSED_BYTES) {
        for record in RecordIter::new(view.header(), &body).flatten() {
            assert_eq!(record.headers().count(), record.header_count() as usize);
        }
    }
}

fn rules_from(byte: u8) -> ValidationRules {
    let codec = |codec| TargetCompression::Codec { codec, level: None };
    ValidationRules {
        produce_version: if byte & 0x80 == 0 { 13 } else { 6 },
        requires_keys: byte & 0x40 != 0,
        timestamp_type: if byte & 0x20 == 0 { TimestampType::CreateTime } else { TimestampType::LogAppendTime },
        timestamp_before_max_ms: if byte & 0x10 == 0 { i64::MAX } else { 1_000 },
        timestamp_after_max_ms: 3_600_000,
        max_message_bytes: 1 << 20,
        segment_bytes: 1 << 30,
        compression: match byte & 0x07 {
            0 => codec(Compression::None),
            1 => codec(Compression::Gzip),
            2 => codec(Compression::Snappy),
            3 => codec(Compression::Lz4),
            4 => codec(Compression::Zstd),
            _ => TargetCompression::Producer,
        },
        max_decompressed_bytes: MAX_DECOMPRESSED_BYTES,
        now: Timestamp::new(1_700_000_000_000),
    }
}

/// Repairs header fields. Bit 0 selects the length and the magic byte, bit 1 the base offset, and bit 2 the CRC.
fn repaired(batch: &[u8], repair: u8) -> Bytes {
    let mut copy = batch.to_vec();
    if copy.len() >= HEADER_BYTES {
        if repair & 1 != 0 {
            let counted = i32::try_from(copy.len() - LENGTH_PREFIX_BYTES).expect("the fuzzer's inputs are small");
            copy[8..12].copy_from_slice(&counted.to_be_bytes());
            copy[16..17].copy_from_slice(&MAGIC.to_be_bytes());
        }
        if repair & 2 != 0 {
            copy[..8].fill(0);
        }
        if repair & 4 != 0
            && let Ok(view) = BatchView::parse(&copy)
            && let Err(BatchError::Checksum { computed, .. }) = view.check_crc()
        {
            copy[17..21].copy_from_slice(&computed.to_be_bytes());
        }
    }
    copy.into()
}
