//! Validates the acknowledgement batches of ShareFetch and ShareAcknowledge requests.

use alloc::vec::Vec;
use core::ops::Range;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

use crate::api::ApiError;

/// What a member reports about a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AcknowledgeType {
    /// The offset has no record.
    Gap,
    Accept,
    Release,
    Reject,
    /// The member needs more time (KIP-1222).
    Renew,
}

/// The acknowledgements for one partition: sorted ranges that do not overlap.
pub(super) type Acknowledgements = Vec<(Range<Offset>, AcknowledgeType)>;

/// Converts batches of the form (first offset, last offset, types). A batch has either one type, or one per offset.
pub(super) fn parse(
    batches: &mut dyn Iterator<Item = (i64, i64, &[i8])>,
    is_renew_ack: bool,
) -> Result<Acknowledgements, ApiError> {
    let invalid = |message| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let mut parsed = Acknowledgements::new();
    for (first, last, types) in batches {
        let mut start = first;
        if first < parsed.last().map_or(0, |(offsets, _)| offsets.end.get()) || last < first || last == i64::MAX {
            return invalid("Acknowledgement batches must be in ascending order, and must not overlap.");
        }
        if types.len() != 1 && types.len() as u64 != last.abs_diff(first) + 1 {
            return invalid("An acknowledgement batch must have one acknowledge type, or one for each offset.");
        }

        for run in types.chunk_by(|a, b| a == b) {
            let kind = match run[0] {
                0 => AcknowledgeType::Gap,
                1 => AcknowledgeType::Accept,
                2 => AcknowledgeType::Release,
                3 => AcknowledgeType::Reject,
                4 if is_renew_ack => AcknowledgeType::Renew,
                4 => return invalid("The acknowledge type RENEW requires IsRenewAck."),
                _ => return invalid("The acknowledge type is unknown."),
            };

            let end = if types.len() == 1 { last + 1 } else { start.saturating_add_unsigned(run.len() as u64) };
            parsed.push((Offset::new(start)..Offset::new(end), kind));
            start = end;
        }
    }

    Ok(parsed)
}
