//! The values of `share.auto.offset.reset`.

/// Where a share group starts in a partition that it has not consumed before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum OffsetReset {
    #[default]
    Earliest,
    Latest,
    /// At the first record that is at most this many ms old (KIP-1106).
    ByDuration(i64),
}

impl OffsetReset {
    pub(super) fn parse(text: &str) -> Option<Self> {
        match text {
            "earliest" => Some(Self::Earliest),
            "latest" => Some(Self::Latest),
            _ => duration_ms(text.strip_prefix("by_duration:")?).map(Self::ByDuration),
        }
    }
}

/// Parses an ISO 8601 duration of the form `PnDTnHnMn.nS`. Returns `None` if it is malformed or negative.
fn duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let text = text.strip_prefix('+').unwrap_or(&text).strip_prefix('P').filter(|it| !it.ends_with('T'))?;
    let (date, time) = text.split_once('T').unwrap_or((text, ""));

    let mut total_ms = 0_i64;
    for (mut rest, units) in [(date, &[('D', 86_400_000)][..]), (time, &[('H', 3_600_000), ('M', 60_000), ('S', 1000)])]
    {
        for (unit, unit_ms) in units {
            let Some((number, after)) = rest.split_once(*unit) else { continue };
            let (whole, fraction) = match number.split_once(['.', ',']) {
                Some(parts) if *unit == 'S' => parts,
                Some(_) | None => (number, ""),
            };
            if whole.starts_with('-') || fraction.len() > 9 {
                return None;
            }

            let fraction_ms = alloc::format!("0{fraction:0<9}").parse::<i64>().ok()? / 1_000_000;
            total_ms =
                whole.parse::<i64>().ok()?.checked_mul(*unit_ms)?.checked_add(fraction_ms)?.checked_add(total_ms)?;
            rest = after;
        }

        if !rest.is_empty() {
            return None;
        }
    }

    (!text.is_empty()).then_some(total_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_follow_iso_8601() {
        for (text, ms) in
            [("PT1H", 3_600_000), ("p2dt1m", 172_860_000), ("PT0S", 0), ("PT1.5S", 1500), ("P1D", 86_400_000)]
        {
            assert_eq!(duration_ms(text), Some(ms), "{text}");
        }
        for text in
            ["", "P", "PT", "P1DT", "1h", "-PT1H", "PT-1H", "P1H", "PT1M1H", "PT1.5H", "PT1.-5S", "P9999999999999D"]
        {
            assert_eq!(duration_ms(text), None, "{text}");
        }
    }
}
