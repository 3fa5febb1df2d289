//! Dates and times in RFC 3339, for the years 0 to 9999.
//!
//! Timestamps are computed as civil times, because `jiff::Timestamp` ends before 9999-12-31, which databases commonly
//! use for "never".

use jiff::SignedDuration;
use jiff::civil::{self, Date, DateTime, Time};
use jiff::fmt::temporal::Pieces;

pub(super) const DATE_FIELDS: [&str; 3] = ["year", "month", "day"];
pub(super) const TIME_FIELDS: [&str; 4] = ["hours", "minutes", "seconds", "nanos"];

const EPOCH: DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);
/// No stored time has a leap second, and `jiff` would turn it into the second before.
const LEAP_SECOND: &str = ":60";
const DAY_NANOS: i128 = 86_400_000_000_000;

/// The unit of a stored time. The discriminant is its number of decimal places, all of which are always printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unit {
    Millis = 3,
    Micros = 6,
    Nanos = 9,
}

impl Unit {
    pub(super) fn format_time(self, count: i64) -> Option<String> {
        let time = after_epoch(self.nanos() * i128::from(count)).filter(|it| it.date() == EPOCH.date())?.time();
        Some(format!("{time:.*}", self as usize))
    }

    pub(super) fn format_local(self, count: i64) -> Option<String> {
        Some(format!("{:.*}", self as usize, after_epoch(self.nanos() * i128::from(count))?))
    }

    pub(super) fn format_timestamp(self, count: i64) -> Option<String> {
        Some(self.format_local(count)? + "Z")
    }

    pub(super) fn format_elapsed(self, count: i64) -> String {
        let sign = if count < 0 { "-" } else { "" };
        let per_second = 10_u64.pow(self as u32);
        let seconds = count.unsigned_abs() / per_second;
        let fraction = count.unsigned_abs() % per_second;
        format!("{sign}{seconds}.{fraction:0width$}s", width = self as usize)
    }

    pub(super) fn parse_elapsed(self, text: &str) -> Option<i64> {
        self.count(text.parse().ok()?)
    }

    /// Completes the description of a timestamp with the years that it can hold, and its precision.
    pub(super) fn describe(self, timestamp: &str) -> String {
        let years = if self == Self::Nanos { "1678 to 2261" } else { "0 to 9999" };
        format!("{timestamp}, in the years {years} and {}", self.precision())
    }

    pub(super) fn precision(self) -> String {
        format!("with at most {} decimal places", self as u32)
    }

    pub(super) fn parse_time(self, text: &str) -> Option<i64> {
        self.count(EPOCH.date().to_datetime(time_of_day(text)?).duration_since(EPOCH))
    }

    pub(super) fn parse_local(self, text: &str) -> Option<i64> {
        let pieces = pieces(text).filter(|it| it.offset().is_none() && it.time_zone_annotation().is_none());
        self.count(since_epoch(&pieces?)?)
    }

    pub(super) fn parse_timestamp(self, text: &str) -> Option<i64> {
        let pieces = pieces(text)?;
        let offset = SignedDuration::from_secs(pieces.to_numeric_offset()?.seconds().into());
        self.count(since_epoch(&pieces)? - offset)
    }

    /// Returns `None` if the duration would have to be rounded, or overflows.
    fn count(self, duration: SignedDuration) -> Option<i64> {
        let nanos = duration.as_nanos();
        if nanos % self.nanos() != 0 {
            return None;
        }
        (nanos / self.nanos()).try_into().ok()
    }

    const fn nanos(self) -> i128 {
        10_i128.pow(9 - self as u32)
    }
}

pub(super) fn format_date(days: i64) -> Option<String> {
    Some(after_epoch(i128::from(days) * DAY_NANOS)?.date().to_string())
}

pub(super) fn parse_date(text: &str) -> Option<i64> {
    (date(text)?.duration_since(EPOCH.date()).as_nanos() / DAY_NANOS).try_into().ok()
}

/// Formats the [`DATE_FIELDS`], unless they are a partial date, in which some are 0.
pub(super) fn join_date([year, month, day]: [Option<i64>; 3]) -> Option<String> {
    let date = Date::new(year?.try_into().ok()?, month?.try_into().ok()?, day?.try_into().ok()?);
    date.ok().filter(|it| it.year() > 0).map(|it| it.to_string())
}

pub(super) fn split_date(text: &str) -> Option<[i64; 3]> {
    date(text).filter(|it| it.year() > 0).map(|it| [it.year().into(), it.month().into(), it.day().into()])
}

/// Formats the [`TIME_FIELDS`].
pub(super) fn join_time([hours, minutes, seconds, nanos]: [Option<i64>; 4]) -> Option<String> {
    let small = |field: Option<i64>| field?.try_into().ok();
    let time = Time::new(small(hours)?, small(minutes)?, small(seconds)?, nanos?.try_into().ok()?).ok()?;
    Some(format!("{time:.9}"))
}

pub(super) fn split_time(text: &str) -> Option<[i64; 4]> {
    time_of_day(text)
        .map(|it| [it.hour().into(), it.minute().into(), it.second().into(), it.subsec_nanosecond().into()])
}

fn after_epoch(nanos: i128) -> Option<DateTime> {
    let seconds = SignedDuration::from_secs(nanos.div_euclid(1_000_000_000).try_into().ok()?);
    let fraction = SignedDuration::from_nanos(nanos.rem_euclid(1_000_000_000).try_into().ok()?);
    EPOCH.checked_add(seconds.checked_add(fraction)?).ok().filter(|it| it.year() >= 0)
}

fn pieces(text: &str) -> Option<Pieces<'_>> {
    if text.contains(LEAP_SECOND) {
        return None;
    }
    Pieces::parse(text).ok()
}

fn since_epoch(pieces: &Pieces<'_>) -> Option<SignedDuration> {
    Some(pieces.date().to_datetime(pieces.time()?).duration_since(EPOCH))
}

/// Unlike `Date::from_str`, rejects text with a time instead of dropping the time.
fn date(text: &str) -> Option<Date> {
    pieces(text).filter(|it| it.time().is_none()).map(|it| it.date())
}

/// Unlike `Time::from_str`, rejects text with a date or an offset instead of dropping them.
fn time_of_day(text: &str) -> Option<Time> {
    let is_plain = text.contains(':') && text.bytes().all(|byte| byte.is_ascii_digit() || b":.".contains(&byte));
    if !is_plain || text.contains(LEAP_SECOND) {
        return None;
    }
    text.parse().ok()
}
