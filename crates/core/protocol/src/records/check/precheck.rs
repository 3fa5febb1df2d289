//! Validates a batch before its topic's rules are known.
//!
//! Most batches are valid, and are stored as they are. For such a batch, a few facts decide whether it passes a topic's
//! rules. Every other batch is left to [`check`](super::check), which alone rewrites batches and explains errors.

use bytes::Bytes;

use super::{check_header, check_records, is_in_range, parse_single_batch};
use crate::ids::Timestamp;
use crate::records::{CheckedBatch, Compression, TargetCompression, TimestampType, ValidationRules};

/// Rules that every well-formed batch without compression passes.
const LENIENT_RULES: ValidationRules = ValidationRules {
    produce_version: i16::MAX,
    requires_keys: false,
    timestamp_type: TimestampType::CreateTime,
    timestamp_before_max_ms: i64::MAX,
    timestamp_after_max_ms: i64::MAX,
    max_message_bytes: u32::MAX,
    segment_bytes: u32::MAX,
    compression: TargetCompression::Producer,
    max_decompressed_bytes: 0,
    now: Timestamp::new(0),
};

/// An uncompressed batch that has passed the checks that are the same for all topics.
#[derive(Debug, Clone)]
pub struct PrecheckedBatch {
    batch: CheckedBatch,
    /// Not negative, so that the range of timestamps does not include "none".
    min_timestamp: Timestamp,
    all_have_keys: bool,
}

impl PrecheckedBatch {
    /// Checks the records produced to one partition. Returns `None` if they are compressed, invalid or unusual.
    #[must_use]
    pub fn new(bytes: &Bytes) -> Option<Self> {
        let view = parse_single_batch(bytes, &LENIENT_RULES).ok()?;
        if view.header().attributes.compression() != Ok(Compression::None) || view.bytes().len() != bytes.len() {
            return None;
        }

        let summary = check_header(&view, &LENIENT_RULES).ok()?;
        let stats = check_records(&view, &summary, &LENIENT_RULES).ok()?;
        let needs_rewrite = !stats.offsets_are_sequential || stats.max_timestamp != summary.max_timestamp;
        if needs_rewrite || stats.min_timestamp.get() < 0 {
            return None;
        }

        let batch = CheckedBatch { bytes: bytes.clone(), summary };
        Some(Self { batch, min_timestamp: stats.min_timestamp, all_have_keys: stats.all_have_keys })
    }

    /// Returns whether the batch was made from this very buffer. Equal contents are not enough.
    #[must_use]
    #[inline]
    pub fn is_from(&self, bytes: &Bytes) -> bool {
        std::ptr::eq::<[u8]>(&*self.batch.bytes, &**bytes)
    }

    /// Returns the result of [`check`](super::check), if that would accept the batch unchanged.
    #[must_use]
    #[inline]
    pub fn accept(self, rules: &ValidationRules) -> Option<CheckedBatch> {
        let summary = &self.batch.summary;
        let keeps_codec = matches!(
            rules.compression,
            TargetCompression::Producer | TargetCompression::Codec { codec: Compression::None, .. }
        );
        let is_unchanged = keeps_codec && rules.timestamp_type == TimestampType::CreateTime;

        let is_valid = summary.size_bytes <= rules.max_message_bytes.min(rules.segment_bytes)
            && (self.all_have_keys || !rules.requires_keys)
            && is_in_range(self.min_timestamp, rules)
            && is_in_range(summary.max_timestamp, rules);
        (is_unchanged && is_valid).then_some(self.batch)
    }
}
