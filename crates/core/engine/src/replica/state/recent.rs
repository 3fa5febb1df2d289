//! Tells the records that were appended moments ago from older ones.
//!
//! Recent records are still in the page cache, so a read returns them without verifying their checksums. That keeps
//! followers and consumers at the end of the log on the zero-copy path. A reader that is stuck at a damaged batch soon
//! reads an old one, and the broker then finds the damage.

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::Verification;

use crate::primitives::time::Mono;

/// A record is recent for at most this long, and for at least half as long.
const RECENT_MS: i64 = Verification::RECENT_MS as i64;

/// The recent records, as two overlapping windows. A new window opens every half of [`RECENT_MS`], and replaces the
/// older one.
#[derive(Debug, Default)]
pub(super) struct RecentAppends {
    older: Window,
    newer: Window,
}

/// The records from `base` on are recent before `until`.
#[derive(Debug, Clone, Copy, Default)]
struct Window {
    base: Offset,
    until: Mono,
}

impl RecentAppends {
    pub(super) fn on_append(&mut self, base: Offset, now: Mono) {
        if self.newer.until <= now.plus_ms(RECENT_MS / 2) {
            self.older = self.newer;
            self.newer = Window { base, until: now.plus_ms(RECENT_MS) };
        }
    }

    /// Returns whether all records from `offset` on are recent.
    pub(super) fn contains(&self, offset: Offset, now: Mono) -> bool {
        [self.older, self.newer].iter().any(|window| window.base <= offset && now < window.until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_stops_being_recent_whether_or_not_appends_continue() {
        let at_ms = |ms| Mono::default().plus_ms(ms);
        for interval_ms in [10, 400, 700, 5000] {
            let mut recent = RecentAppends::default();
            assert!(!recent.contains(Offset::ZERO, at_ms(0)));
            for offset in 0..300 {
                let now_ms = offset * interval_ms;
                recent.on_append(Offset::new(offset), at_ms(now_ms));
                for earlier in 0..=offset {
                    let is_recent = recent.contains(Offset::new(earlier), at_ms(now_ms));
                    let age_ms = now_ms - earlier * interval_ms;
                    assert!(if is_recent { age_ms < RECENT_MS } else { age_ms >= RECENT_MS / 2 }, "{age_ms} ms");
                }
                assert!(!recent.contains(Offset::new(offset), at_ms(now_ms + RECENT_MS)));
            }
        }
    }
}
