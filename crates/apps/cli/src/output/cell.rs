//! One value in a table.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use anstyle::Style;
use ottla_collections::OrdMap;

use crate::terminal::{BAD, GOOD, WARNING, printable};
use crate::units::{format_bytes, format_count, format_duration, now_ms};

/// A value in two forms: formatted for people, and raw for scripts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cell {
    pub(super) text: String,
    /// The value in the `tsv` and `name` formats: without separators or units, and empty if absent.
    pub(super) raw: String,
    /// Whether the column is aligned to the right.
    pub(super) is_number: bool,
    pub(super) style: Style,
}

/// Formats the time since `time_ms`, which is in milliseconds since the Unix epoch: `5s ago`.
pub(crate) fn format_age(time_ms: i64) -> String {
    /// A time that is ahead by less is put down to the difference between two clocks.
    const SKEW_SECONDS: i64 = 60;

    let age_seconds = now_ms().saturating_sub(time_ms) / 1000;
    let span = |seconds: i64| format_duration(Duration::from_secs(seconds.unsigned_abs()));
    if age_seconds < -SKEW_SECONDS {
        format!("in {}", span(age_seconds))
    } else {
        format!("{} ago", span(age_seconds.max(0)))
    }
}

impl Cell {
    /// A quantity, with thousands separators.
    pub(crate) fn count(count: impl TryInto<i128> + Display + Copy) -> Self {
        Self::number(format_count(count), count)
    }

    /// A size. The raw value is in bytes.
    pub(crate) fn bytes(bytes: u64) -> Self {
        Self::number(format_bytes(bytes), bytes)
    }

    /// A percentage. The raw value is the fraction, from 0 to 1.
    pub(crate) fn percent(fraction: f64) -> Self {
        let is_tiny = fraction > 0.0 && fraction < 0.001;
        Self::number(if is_tiny { "<0.1%".to_owned() } else { format!("{:.1}%", fraction * 100.0) }, fraction)
    }

    /// A duration. The raw value is in milliseconds.
    pub(crate) fn duration(duration: Duration) -> Self {
        Self::number(format_duration(duration), duration.as_micros() as f64 / 1000.0)
    }

    /// A duration in milliseconds.
    pub(crate) fn millis(ms: u64) -> Self {
        Self::duration(Duration::from_millis(ms))
    }

    /// The time since `time_ms`, which is also the raw value, in milliseconds since the Unix epoch.
    pub(crate) fn ago(time_ms: i64) -> Self {
        Self::number(format_age(time_ms), time_ms)
    }

    /// A comma-separated list.
    pub(crate) fn list(items: impl IntoIterator<Item: Display>) -> Self {
        items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(",").into()
    }

    /// The partitions of several topics: `orders:0,1 refunds:2`.
    pub(crate) fn partitions(topics: &OrdMap<Arc<str>, Vec<i32>>) -> Self {
        let topics = topics.iter().map(|(topic, indexes)| format!("{topic}:{}", Self::list(indexes).raw));
        topics.collect::<Vec<_>>().join(" ").into()
    }

    /// Adds a remark in parentheses to the formatted text. The raw value is unchanged.
    pub(crate) fn annotated(self, remark: &str) -> Self {
        Self { text: format!("{} ({remark})", self.text), ..self }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn good(self) -> Self {
        Self { style: GOOD, ..self }
    }

    pub(crate) fn warn(self) -> Self {
        Self { style: WARNING, ..self }
    }

    pub(crate) fn bad(self) -> Self {
        Self { style: BAD, ..self }
    }

    /// Returns the raw value, after an apostrophe if a spreadsheet might evaluate it.
    pub(super) fn to_tsv(&self) -> String {
        // An import removes quotes, and may remove spaces, before it looks for a formula.
        let may_be_formula = self.raw.trim_start().starts_with(['=', '+', '-', '@', '"']);
        let is_number = self.raw.parse().is_ok_and(f64::is_finite);
        if may_be_formula && !is_number { format!("'{}", self.raw) } else { self.raw.clone() }
    }

    fn number(text: String, raw: impl Display) -> Self {
        Self { text, raw: raw.to_string(), is_number: true, style: Style::new() }
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        let raw = printable(text);
        // Print `-` for an empty value, so that tools such as awk see the same number of columns in every row.
        let text = if raw.is_empty() { "-".to_owned() } else { raw.clone() };
        Self { text, raw, is_number: false, style: Style::new() }
    }
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<&String> for Cell {
    fn from(text: &String) -> Self {
        text.as_str().into()
    }
}

impl<T: Into<Self>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Self {
        value.map_or_else(|| "".into(), Into::into)
    }
}

/// Converts integers to cells. Ids and offsets get no thousands separators, so that they can be copied into the next
/// command.
macro_rules! from_integer {
    ($($type:ty),*) => {$(
        impl From<$type> for Cell {
            fn from(value: $type) -> Self {
                Self::number(value.to_string(), value)
            }
        }
    )*};
}

from_integer!(i16, i32, i64, u16, u32, u64, usize);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_in_the_future_is_no_age_unless_the_clocks_may_differ() {
        assert!(format_age(now_ms() + 3_600_000).starts_with("in "));
        assert!(format_age(now_ms() + 5_000).ends_with(" ago"));
    }
}
