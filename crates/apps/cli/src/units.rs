//! Parses and formats durations, sizes, counts, times and positions in a partition.
//!
//! The parsers serve as clap value parsers, so their errors describe the expected input.

use std::time::Duration;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
pub(crate) use ottla_operations::now_ms;
pub(crate) use ottla_operations::offsets::Position;
pub(crate) use ottla_operations::text::{format_count, plural};
pub use ottla_operations::units::format_time;
pub(crate) use ottla_operations::units::{format_bytes, format_duration, parse_bytes, parse_count, parse_duration};

/// Parses `@earliest`, `@latest`, an offset, a shift such as `-10`, or a time (see [`parse_time`]).
pub(crate) fn parse_position(text: &str) -> Result<Position, String> {
    match (text.strip_prefix('@').unwrap_or(text), text.parse()) {
        ("earliest" | "start" | "beginning", _) => Ok(Position::Earliest),
        ("latest" | "end", _) => Ok(Position::Latest),
        (_, Ok(0)) if text.starts_with(['+', '-']) => {
            Err("a shift by 0 records is ambiguous; use @earliest or @latest".to_owned())
        }
        (_, Ok(records)) if text.starts_with(['+', '-']) => Ok(Position::Shift(records)),
        (_, Ok(offset)) => Ok(Position::Offset(offset)),
        (_, Err(_)) => parse_time(text).map(Position::Time).map_err(|_| {
            "expected @earliest, @latest, an offset, a number of records such as -10, or a time such as -2h or \
                 2026-11-30T12:00Z"
                .to_owned()
        }),
    }
}

/// Like [`parse_duration`], for an interval or a timeout: at least a millisecond, and at most what Kafka's 32-bit
/// timeouts can hold.
pub(crate) fn parse_positive_duration(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text)?;
    if duration.is_zero() || i32::try_from(duration.as_millis()).is_err() {
        return Err("expected a duration between 1ms and 24d".to_owned());
    }
    Ok(duration)
}

/// Parses a time into milliseconds since the Unix epoch: `now`, `-2h` (ago), `@1700000000000`, or an ISO 8601 date
/// with an optional time and offset. Without an offset, the local time zone applies.
///
/// # Errors
/// Returns a message that lists those forms.
pub fn parse_time(text: &str) -> Result<i64, String> {
    let timestamp_ms = if text == "now" {
        Some(now_ms())
    } else if let Some(ago) = text.strip_prefix('-') {
        let ago_ms = parse_duration(ago).ok().and_then(|ago| i64::try_from(ago.as_millis()).ok());
        ago_ms.map(|ago_ms| (now_ms() - ago_ms).max(0))
    } else if let Some(timestamp_ms) = text.strip_prefix('@') {
        timestamp_ms.parse().ok()
    } else {
        let local = || TimeZone::system().to_timestamp(text.parse::<DateTime>().ok()?).ok();
        text.parse::<Timestamp>().ok().or_else(local).map(|time| time.as_millisecond())
    };

    // Reject times before 1970, because negative timestamps are sentinel values in requests.
    timestamp_ms.filter(|timestamp_ms| *timestamp_ms >= 0).ok_or_else(|| {
        "expected a time since 1970, such as now, -2h, 2026-11-30, 2026-11-30T12:00Z or @1796040000000".to_owned()
    })
}

/// Parses `KEY=VALUE`. The value may be empty and may contain `=`.
pub(crate) fn parse_key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("expected KEY=VALUE".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_round_trip() {
        for text in ["0s", "5ms", "250ms", "1.5s", "10s", "5m", "1h30m", "7d", "1d12h"] {
            assert_eq!(format_duration(parse_duration(text).unwrap()), text);
        }
        assert_eq!(parse_duration("1w1ms"), Ok(Duration::from_millis(604_800_001)));
        assert_eq!(format_duration(Duration::from_micros(420)), "0.42ms");
        for text in ["", "5", "s", "1h30", "-1s", "1M", "1.2.3s", "5é", "99999999999999999999d"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
        assert!(parse_positive_duration("0").is_err() && parse_positive_duration("25d").is_err());
    }

    #[test]
    fn counts_have_separators() {
        assert_eq!(parse_count("1.5M"), Ok(1_500_000));
        assert_eq!([0, 999, 1_000, -999, -123_456].map(format_count), ["0", "999", "1,000", "-999", "-123,456"]);
        assert_eq!([1, 1_234_567].map(|count| plural(count, "record")), ["1 record", "1,234,567 records"]);
    }

    #[test]
    fn positions_distinguish_offsets_shifts_and_times() {
        let position = parse_position;
        assert_eq!(position("@earliest"), Ok(Position::Earliest));
        assert_eq!(position("latest"), Ok(Position::Latest));
        assert_eq!(position("42"), Ok(Position::Offset(42)));
        assert_eq!(position("-10"), Ok(Position::Shift(-10)));
        assert_eq!(position("+10"), Ok(Position::Shift(10)));
        assert_eq!(position("@42"), Ok(Position::Time(42)));
        assert_eq!(position("2026-11-30T13:00+01:00"), Ok(Position::Time(1_796_040_000_000)));
        assert_eq!(position("2026-11-30T12:00Z"), position(&format_time(1_796_040_000_000)));
        assert!(matches!(position("2026-11-30"), Ok(Position::Time(_))));
        let before = now_ms();
        let two_hours_ago = parse_time("-2h").unwrap();
        assert!((before..=now_ms()).contains(&(two_hours_ago + 7_200_000)));
        for text in ["", "-0", "+0", "soon", "@-1", "1969-01-01T00:00Z", "2026-13-01"] {
            assert!(position(text).is_err(), "{text}");
        }
    }
}
