//! The field in which a client asks a leader when retention will delete records (ADR 0050).

use bytes::{Buf as _, BufMut as _, Bytes};
use ottla_protocol::ids::Offset;
use ottla_protocol::wire::UnknownTags;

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
