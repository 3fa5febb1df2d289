//! The field in which a client asks a leader when retention will delete records, and the response to it (ADR 0050).

use bytes::{Buf as _, BufMut as _, Bytes};
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::wire::UnknownTags;
use serde::{Deserialize, Serialize};

use super::tags::WANTS_FORECASTS_TAG;

/// How many positions a leader answers per request. It may ignore further ones.
pub const MAX_POSITIONS: usize = 1000;

/// A record whose forecast is requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position<'a> {
    /// Its offset. One below the log start offset stands for the oldest record.
    pub offset: Offset,
    /// The group that has yet to read it, or an empty text.
    pub group: &'a str,
}

/// What a client requests for one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ForecastRequest<'a> {
    /// Whether to count the bytes below each position.
    pub counts_bytes: bool,
    /// The response has one forecast for each, in this order.
    pub positions: Vec<Position<'a>>,
}

impl<'a> ForecastRequest<'a> {
    /// Reads the request from a partition of ListOffsets. It ends after `max_positions`, or at a malformed one.
    #[must_use]
    pub fn read(fields: &'a UnknownTags, max_positions: usize) -> Option<Self> {
        let mut field: &[u8] = fields.get(WANTS_FORECASTS_TAG.number)?;
        let counts_bytes = field.try_get_u8().ok()? != 0;
        let positions = std::iter::from_fn(|| read_position(&mut field)).take(max_positions).collect();
        Some(Self { counts_bytes, positions })
    }

    /// Adds the request to a partition of ListOffsets.
    pub fn write(&self, fields: &mut UnknownTags) {
        let mut field = vec![u8::from(self.counts_bytes)];
        for Position { offset, group } in &self.positions {
            // No group has a longer id, so no hold can include it.
            let (len, group) = u16::try_from(group.len()).map_or((0, ""), |len| (len, group));
            field.put_i64(offset.get());
            field.put_u16(len);
            field.put_slice(group.as_bytes());
        }

        fields.push(WANTS_FORECASTS_TAG.number, Bytes::from(field));
    }
}

fn read_position<'a>(field: &mut &'a [u8]) -> Option<Position<'a>> {
    let offset = Offset::new(field.try_get_i64().ok()?);
    let len = field.try_get_u16().ok()?;
    let (group, rest) = field.split_at_checked(len.into())?;
    *field = rest;
    Some(Position { offset, group: str::from_utf8(group).ok()? })
}

/// What retention will do to the record at one offset.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forecast {
    /// The time of the forecast on the leader's clock, which is the one that retention uses.
    pub now: Timestamp,
    /// The record's deletion, regardless of `waits_for`. `None` if there is no such record, or the topic keeps it.
    pub deletion: Option<Deletion>,
    /// Whether held retention postpones the deletion.
    pub waits_for: WaitsFor,
    /// The size of the records before the offset, if that was requested.
    pub bytes_below: Option<BytesBelow>,
    /// The size of the segments before the record's that have reached a limit. Only the broker itself needs it.
    #[serde(skip)]
    pub expired_bytes: u64,
}

/// The deletion of a segment by whichever limit is reached first. Retention notices that at its next check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    /// The end of the segment, exclusive.
    pub end_offset: Offset,
    /// `None` if `retention.ms` is -1.
    pub by_time: Option<TimeLimit>,
    /// `None` if `retention.bytes` is -1.
    pub by_size: Option<SizeLimit>,
}

/// When `retention.ms` deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeLimit {
    /// When the record goes if nothing more is written.
    pub earliest: Timestamp,
    /// When it goes at the latest. That is later only while its segment takes more records. `None` in a compacted log,
    /// whose segments can merge with newer ones.
    pub latest: Option<Timestamp>,
    /// `retention.ms`.
    pub retention_ms: i64,
}

/// When `retention.bytes` deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SizeLimit {
    /// How much more can be written to the partition until then.
    pub remaining_bytes: u64,
    /// About how much has been written since the record.
    pub written_bytes: u64,
    /// When that happens at the current write rate. `None` if it takes writes, and there are none.
    pub expected: Option<Timestamp>,
}

/// The groups for which a topic's retention waits (ADR 0048).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitsFor {
    /// The topic has no hold, or a suspended one for other groups.
    #[default]
    NoGroup,
    /// The hold includes the group that the request names, but is suspended.
    Suspended,
    /// The hold does not include that group.
    OtherGroups,
    /// The hold includes that group.
    ThisGroup,
}

/// The size of a partition's records below an offset.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BytesBelow {
    /// The records in either tier, each counted once.
    pub total: u64,
    /// Those on the leader's disk.
    pub local: u64,
    /// The remote segments that have no other records.
    pub remote: u64,
}

impl Forecast {
    /// Returns the ms from the forecast until `time`, or 0 if that has passed.
    #[must_use]
    pub fn ms_until(&self, time: Timestamp) -> u64 {
        time.get().saturating_sub(self.now.get()).try_into().unwrap_or(0)
    }
}

impl Deletion {
    /// Returns when the first limit is reached, or `None` if that depends on writes that are not happening.
    #[must_use]
    pub fn time(&self) -> Option<Timestamp> {
        let by_time = self.by_time.map(|limit| limit.earliest);
        let by_size = self.by_size.and_then(|limit| limit.expected);
        [by_time, by_size].into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_or_long_request_has_only_its_first_positions() {
        let positions = ["billing", "", "audit"].map(|group| Position { offset: Offset::new(7), group });
        let mut whole = UnknownTags::NONE;
        ForecastRequest { counts_bytes: true, positions: positions.into() }.write(&mut whole);
        assert_eq!(ForecastRequest::read(&whole, MAX_POSITIONS).unwrap().positions, positions);
        assert_eq!(ForecastRequest::read(&whole, 2).unwrap().positions, positions[..2]);

        let field = whole.get(WANTS_FORECASTS_TAG.number).unwrap();
        for len in 0..field.len() {
            let mut truncated = UnknownTags::NONE;
            truncated.push(WANTS_FORECASTS_TAG.number, field.slice(..len));
            let read = ForecastRequest::read(&truncated, MAX_POSITIONS).unwrap_or_default();
            assert!(positions[..2].starts_with(&read.positions), "{len}: {read:?}");
        }
    }
}
