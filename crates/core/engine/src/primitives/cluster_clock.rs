//! The time on which most nodes agree, so that one wrong clock expires nothing (ADR 0053).
//!
//! That time is the median of the nodes' wall clocks, or the earlier of the two middle ones. Another node's clock is
//! kept as its [`Origin`], so a later step of this node's own clock does not change it.

use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ids::Timestamp;

use super::time::{Mono, Now};

/// A clock that is nearer to the agreed time counts as right. This exceeds the delay of a heartbeat.
const TOLERANCE_MS: u64 = 60_000;

/// What a wall clock showed when this node's monotonic clock was 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin(i64);

impl Origin {
    /// Returns the origin of a clock that shows `wall` at `now`.
    pub(crate) const fn of(wall: Timestamp, now: Mono) -> Self {
        Self(wall.get().saturating_sub_unsigned(now.as_micros() / 1000))
    }

    const fn time_at(self, now: Mono) -> Timestamp {
        Timestamp::new(self.0.saturating_add_unsigned(now.as_micros() / 1000))
    }
}

/// What a node knows about the other nodes' clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ClusterClock {
    /// There are other nodes, but it has not heard from them yet.
    #[default]
    Unknown,
    /// It has nothing to compare its own clock with.
    Own,
    /// The median is its own clock, limited to this range.
    Between { earliest: Origin, latest: Origin },
}

impl ClusterClock {
    /// Takes over the time that the controller has worked out.
    pub(crate) const fn agreed(origin: Origin) -> Self {
        Self::Between { earliest: origin, latest: origin }
    }

    /// Combines the clocks of the other nodes.
    pub(crate) fn among(mut others: Vec<Origin>) -> Self {
        others.order();

        let (earlier, later) = others.split_at(others.len() / 2);
        let Some(&latest) = later.first() else { return Self::Own };
        Self::Between { earliest: earlier.last().copied().unwrap_or(Origin(i64::MIN)), latest }
    }

    /// Returns the agreed time, if it is known.
    pub(crate) fn time(self, now: Now) -> Option<Timestamp> {
        match self {
            Self::Unknown => None,
            Self::Own => Some(now.wall),
            Self::Between { earliest, latest } => {
                Some(now.wall.clamp(earliest.time_at(now.mono), latest.time_at(now.mono)))
            }
        }
    }

    /// Returns how far this node's clock is ahead, if it is known to be wrong.
    pub(crate) fn error_ms(self, now: Now) -> Option<i64> {
        let ahead_ms = now.wall.get().saturating_sub(self.time(now)?.get());
        (ahead_ms.unsigned_abs() > TOLERANCE_MS).then_some(ahead_ms)
    }

    /// Returns `now` with the agreed time in place of a wrong wall clock, or `None` if that time is unknown.
    pub(crate) fn checked(self, now: Now) -> Option<Now> {
        let agreed = self.time(now)?;
        Some(if self.error_ms(now).is_some() { Now { wall: agreed, ..now } } else { now })
    }

    /// Like [`Self::checked`], but never earlier than `now`. The agreed time falls behind while a machine is suspended,
    /// and a broker that went by it would reject the records of clients whose clocks are right.
    pub(crate) fn for_dating(self, now: Now) -> Now {
        self.checked(now).filter(|checked| checked.wall > now.wall).unwrap_or(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    /// Returns the hour by which a node expires records, if its own clock and the others' show these hours.
    fn checked_hour(own: i64, others: &[i64]) -> i64 {
        let mono = Mono::from_micros(5_000_000);
        let at = |hour: i64| Timestamp::new(hour * HOUR_MS);

        let clock = ClusterClock::among(others.iter().map(|hour| Origin::of(at(*hour), mono)).collect());
        clock.checked(Now { mono, wall: at(own) }).unwrap().wall.get() / HOUR_MS
    }

    #[test]
    fn no_single_clock_moves_the_time_forward() {
        assert_eq!(checked_hour(99, &[]), 99);

        assert_eq!([checked_hour(99, &[7]), checked_hour(7, &[99])], [7, 7]);
        for wrong in [1, 99] {
            assert_eq!([checked_hour(wrong, &[7, 7]), checked_hour(7, &[wrong, 7])], [7, 7]);
            assert_eq!([checked_hour(wrong, &[7, 7, 7]), checked_hour(7, &[7, wrong, 7])], [7, 7]);
        }
    }
}
