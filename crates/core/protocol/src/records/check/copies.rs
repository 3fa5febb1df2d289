//! The leader's validation of the batches of a restore or a mirror (ADR 0028).

use bytes::Bytes;

use super::invalid;
use crate::ids::Offset;
use crate::records::{CheckedBatch, CopiedBatch, ValidationError, batches};

/// No real log gets this far. The limit keeps all later arithmetic on offsets from overflowing.
const MAX_END_OFFSET: Offset = Offset::new(1 << 62);

/// Verifies the checksums and the offsets of copied batches. Their records were validated when they were first
/// produced, and need not meet the topic's current rules.
///
/// # Errors
/// INVALID_RECORD if a batch is damaged, or overlaps the one before it.
pub fn check_copies(bytes: &Bytes) -> Result<Vec<CopiedBatch>, ValidationError> {
    let mut copies = Vec::new();
    let mut end = Offset::ZERO;
    for view in batches(bytes) {
        let view = view.map_err(|error| invalid(error.to_string()))?;
        view.check_crc().map_err(|error| invalid(error.to_string()))?;
        let summary = view.to_summary().map_err(|error| invalid(error.to_string()))?;

        let start = view.header().base_offset;
        if start < end {
            return Err(invalid(format!("a batch starts at offset {start}, but the previous one ends at {end}")));
        }

        end = view.header().next_offset();
        if end > MAX_END_OFFSET {
            return Err(invalid(format!("offset {end} is too high")));
        }

        let batch = CheckedBatch { bytes: bytes.slice_ref(view.bytes()), summary };
        copies.push(CopiedBatch { offsets: start..end, batch });
    }
    Ok(copies)
}
