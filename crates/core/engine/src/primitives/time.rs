//! Time, as supplied by the driver.

use core::fmt;

use ottla_protocol::ids::Timestamp;

/// A monotonic clock reading, in microseconds since the node started. All timers use it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Mono(u64);

impl Mono {
    /// Returns the instant `micros` microseconds after the start.
    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Returns the microseconds since the start.
    #[must_use]
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Returns the microseconds elapsed since `earlier`, or 0 if `earlier` is later.
    #[must_use]
    pub const fn since_us(self, earlier: Self) -> u64 {
        self.as_micros().saturating_sub(earlier.as_micros())
    }

    /// Returns the instant `ms` milliseconds later. A negative `ms` counts as 0, and overflow saturates.
    #[must_use]
    pub const fn plus_ms(self, ms: i64) -> Self {
        if ms <= 0 { self } else { Self(self.0.saturating_add(ms.unsigned_abs().saturating_mul(1000))) }
    }

    /// Returns the earlier of two optional deadlines.
    pub(crate) fn earliest(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        match (one, other) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (None, deadline) | (deadline, None) => deadline,
        }
    }
}

impl fmt::Display for Mono {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} us", self.0)
    }
}

/// The monotonic and wall clocks at one instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// For timers and deadlines.
    pub mono: Mono,
    /// For timestamps in records, responses and events, and for decisions based on their age, such as retention and
    /// offset expiration. No safety property depends on it.
    pub wall: Timestamp,
}
