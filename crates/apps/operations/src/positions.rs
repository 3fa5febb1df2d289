//! Reads the positions that users type, and finds them in partitions.

use ottla_client::{Admin, IsolationLevel, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};

use crate::failure::{Error, Failure, Rejection};
use crate::offsets::{Located, LogBounds, Position, bounds};
use crate::records::{self, ReadError};
use crate::responsive::unless_offline;
use crate::time::{Resemblance, describe_time, recognize_time};

/// Parses `@earliest`, `@latest`, `@latest-N`, an offset, a number of records such as `-10`, or a
/// [time](crate::time::parse_time).
///
/// Any number is an offset here. Only the logs can tell whether it was meant as one: see [`check_offset`].
///
/// # Errors
/// Lists those forms or, if the text has several readings, names each in a form that has only one.
pub fn parse_position(text: &str) -> Result<Position, String> {
    let text = text.trim();
    match text.strip_prefix('@').unwrap_or(text).to_ascii_lowercase().as_str() {
        "earliest" | "start" | "beginning" => return Ok(Position::Earliest),
        "latest" | "end" => return Ok(Position::Latest),
        _ => {}
    }

    if let Some(Ok(count)) = text.strip_prefix("@latest-").map(str::parse) {
        return Ok(Position::BeforeLatest(count));
    }

    let has_sign = text.starts_with(['+', '-']);
    match text.parse() {
        Ok(0) if has_sign => return Err("a shift by 0 records is ambiguous; use @earliest or @latest".to_owned()),
        Ok(records) if has_sign => return Ok(Position::Shift(records)),
        Ok(offset) => return Ok(Position::Offset(offset)),
        Err(_) => {}
    }

    let as_offset = text.strip_prefix('@').and_then(|digits| digits.parse::<u64>().ok());
    match (recognize_time(text), as_offset) {
        (Ok(Some(timestamp_ms)), _) => Ok(Position::Time(timestamp_ms)),
        (Ok(None), _) => {
            Err("expected @earliest, @latest, an offset, a number of records such as -10, or a time such \
                              as -2h or 2026-11-30T12:00Z"
                .to_owned())
        }
        (Err(doubt), Some(offset)) => Err(format!("{doubt}; for the offset, write {offset} without the @")),
        (Err(doubt), None) => Err(doubt),
    }
}

/// Says how a position was understood, for a plan. Returns `None` if there is only one way to read it.
#[must_use]
pub fn explain_position(position: Position) -> Option<String> {
    match position {
        Position::Time(timestamp_ms) => {
            Some(format!("The position is the first record at or after {}.", describe_time(timestamp_ms)))
        }
        Position::Offset(offset) => {
            let Resemblance { kind, time } = Resemblance::of(offset)?;
            Some(format!("The position is the offset {offset}. If that was meant as {kind}, write {time}."))
        }
        Position::Earliest | Position::Latest | Position::BeforeLatest(_) | Position::Shift(_) => None,
    }
}

/// The offsets that make sense for an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Those in the log.
    Log,
    /// Also those that the log reaches by the time that its end offset has doubled.
    Growth,
}

/// Checks that an offset which resembles a time, such as 20261130 or 1796040000000, makes sense in one of the
/// partitions. Large logs do have such offsets, so the number alone decides nothing.
///
/// # Errors
/// Names both readings of the number.
pub async fn check_offset(
    admin: &Admin,
    partitions: &[TopicPartition],
    offset: i64,
    reach: Reach,
) -> Result<(), Error> {
    let Some(resemblance) = Resemblance::of(offset) else { return Ok(()) };

    // A log that cannot be read may have the offset. The operation reports that failure when it reads the log itself.
    let logs: ottla_client::Result<Vec<_>> = bounds(admin, partitions).await.into_values().collect();
    let Ok(logs) = logs else { return Ok(()) };
    check_reach(offset, &resemblance, &logs, reach).map_err(Error::Rejected)
}

fn check_reach(offset: i64, resemblance: &Resemblance, logs: &[LogBounds], reach: Reach) -> Result<(), Box<Rejection>> {
    let reaches = |log: &LogBounds| {
        let end = match reach {
            Reach::Log => log.high_watermark.get(),
            Reach::Growth => log.high_watermark.get().saturating_mul(2),
        };
        (log.log_start_offset.get()..=end).contains(&offset)
    };
    let Some(end) = logs.iter().map(|log| log.high_watermark.get()).max() else { return Ok(()) };
    if logs.iter().any(reaches) {
        return Ok(());
    }

    let (place, keyword) = if offset > end {
        (format!("beyond the end of every log, at most {end}"), "@latest")
    } else {
        ("outside every log".to_owned(), "@earliest")
    };
    let Resemblance { kind, time } = resemblance;
    let rejection = Rejection::new(Failure::Invalid, format!("the position {offset} is ambiguous"))
        .why(format!("as an offset it is {place}, and as {kind} it is {time}"))
        .hint(format!("write {time} for that time, or {keyword} for the nearest offset"));
    Err(Box::new(rejection))
}

/// Looks up a position in each partition. `isolation` decides which records a shift counts.
///
/// # Errors
/// Fails if any lookup fails, or if an offset [seems to be a time](check_offset).
pub async fn locate_each(
    admin: &Admin,
    partitions: &[TopicPartition],
    position: Position,
    isolation: IsolationLevel,
) -> Result<OrdMap<TopicPartition, Located>, Error> {
    if let Position::Offset(offset) = position {
        Box::pin(check_offset(admin, partitions, offset, Reach::Log)).await?;
    }
    require_all(Box::pin(records::locate(admin, partitions, position, isolation)).await)
}

/// Like [`locate_each`], for a plan, which counts committed records and does not wait for a failover.
///
/// # Errors
/// Also fails if a partition is [offline](unless_offline).
pub async fn locate_all(
    admin: &Admin,
    partitions: &[TopicPartition],
    position: Position,
) -> Result<OrdMap<TopicPartition, Located>, Error> {
    let wanted = OrdSet::from_iter(partitions);
    let located = locate_each(admin, partitions, position, IsolationLevel::ReadCommitted);
    unless_offline(admin, |it| wanted.contains(it), located).await?
}

/// Fails unless every partition has its position, because none may be skipped silently.
pub(crate) fn require_all(
    results: OrdMap<TopicPartition, Result<Located, ReadError>>,
) -> Result<OrdMap<TopicPartition, Located>, Error> {
    let mut all = OrdMap::new();
    for (partition, result) in results {
        match result {
            Ok(located) => _ = all.insert(partition, located),
            Err(ReadError::Client(error)) => return Err(error.into()),
            Err(error) => {
                let rejection = Rejection::new(Failure::Other, format!("cannot count the records of {partition}"));
                return Err(rejection.why(error.to_string()).hint("name an offset instead").into());
            }
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_distinguish_offsets_shifts_and_times() {
        for (text, position) in [
            ("@earliest", Position::Earliest),
            ("LATEST", Position::Latest),
            ("@latest-10", Position::BeforeLatest(10)),
            ("42\r", Position::Offset(42)),
            ("20261130", Position::Offset(20_261_130)),
            ("-10", Position::Shift(-10)),
            ("+10", Position::Shift(10)),
            ("@1796040000000", Position::Time(1_796_040_000_000)),
            ("2026-11-30T13:00+01:00", Position::Time(1_796_040_000_000)),
        ] {
            assert_eq!(parse_position(text), Ok(position), "{text}");
        }

        for text in ["", "-0", "+0", "soon", "@-1", "2026-13-01", "99999999999999999999"] {
            assert!(parse_position(text).is_err(), "{text}");
        }
        assert!(parse_position("@42").unwrap_err().contains("write 42 without the @"));
        assert!(parse_position("@1796040000").unwrap_err().contains("2026-11-30T12:00:00Z"));
    }

    #[test]
    fn a_number_that_resembles_a_time_is_an_offset_only_in_a_log_that_has_it() {
        let check = |offset, logs: &[(i64, i64)], reach| {
            let logs = Vec::from_iter(logs.iter().map(|&(start, end)| Located::new(start, end, end).bounds));
            check_reach(offset, &Resemblance::of(offset).unwrap(), &logs, reach).map_err(|it| it.hint.unwrap())
        };
        let hint = |time, keyword| Err(format!("write {time} for that time, or {keyword} for the nearest offset"));

        assert_eq!(check(20_261_130, &[(0, 100)], Reach::Growth), hint("2026-11-30", "@latest"));
        assert_eq!(check(20_261_130, &[(30_000_000, 40_000_000)], Reach::Log), hint("2026-11-30", "@earliest"));
        for number in [1_796_040_000, 1_796_040_000_000] {
            assert_eq!(check(number, &[(0, 100)], Reach::Log), hint("2026-11-30T12:00:00Z", "@latest"));
        }

        assert_eq!(check(20_261_130, &[(0, 100), (0, 20_261_130)], Reach::Log), Ok(()));
        assert_eq!(check(1_796_040_000, &[(0, 1_796_000_000)], Reach::Growth), Ok(()));
        assert!(explain_position(Position::Offset(20_261_130)).unwrap().ends_with("write 2026-11-30."));

        for ordinary in [0, 2026, 20_261_301, 99_999_999, 1_000_000_000, i64::MAX] {
            assert_eq!(Resemblance::of(ordinary), None, "{ordinary}");
        }
    }
}
