//! The digest of a run: FNV-1a over the JSON of its events. It detects diverging runs and is not cryptographic.

use std::fmt;

use crate::contract::Event;

#[derive(Debug, Clone, Copy)]
pub(super) struct Digest(u64);

impl Digest {
    pub(super) fn after(self, event: &Event) -> Self {
        let json = serde_json::to_vec(event).expect("events serialize to JSON");
        Self(json.iter().fold(self.0, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)))
    }
}

impl Default for Digest {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}
