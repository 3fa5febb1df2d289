//! The versions of each API.

use core::ops::RangeInclusive;

pub use crate::messages::ApiKey;

impl ApiKey {
    /// Returns all versions in the message definitions, excluding the latest if it is marked unstable.
    #[must_use]
    pub const fn stable_versions(self) -> RangeInclusive<i16> {
        let all = self.versions();
        if self.is_latest_unstable() { *all.start()..=*all.end() - 1 } else { all }
    }

    /// Whether this version has compact encodings and tagged fields.
    #[must_use]
    pub const fn is_flexible(self, version: i16) -> bool {
        match self.first_flexible_version() {
            Some(first) => version >= first,
            None => false,
        }
    }
}
