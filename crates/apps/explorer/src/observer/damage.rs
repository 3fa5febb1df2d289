//! Follows a corrupt batch from the flipped bit to its repair (ADR 0019).

use std::ops::Range;

use ottla_engine::event::DamageChange;
use ottla_protocol::ids::Offset;

use super::Observer;
use crate::contract::{Detail, Id, Part};
use crate::recording::Recording;

impl Observer {
    /// Handles injected corruption, of which the broker is not yet aware.
    pub(crate) fn on_corrupted(&self, part: Part, broker: i32, offsets: Range<Offset>, recording: &mut Recording) {
        let from = offsets.start.get();
        let to = offsets.end.get();
        let recs = self.logs.recs(&part, broker, from..to);
        recording.record_about(Id::Broker(broker), &recs, Detail::Corrupted { part, broker, from, to });
    }

    /// Handles a broker's report about damage to its log.
    pub(super) fn on_damage(
        &self,
        part: Part,
        broker: i32,
        change: &DamageChange,
        recording: &mut Recording,
    ) -> Option<()> {
        use DamageChange::{Found, Repaired, Unrepairable};

        let (Found { offsets, .. } | Repaired { offsets, .. } | Unrepairable { offsets }) = change else { return None };
        let from = offsets.start.get();
        let to = offsets.end.get();
        let recs = self.logs.recs(&part, broker, from..to);

        let detail = match change {
            Found { .. } => Detail::DamageFound { part, broker, from, to },
            Repaired { source, .. } => Detail::Repaired { part, broker, from, to, source: source.map(|it| it.get()) },
            _ => Detail::Unrepairable { part, broker, from, to },
        };
        recording.record_about(Id::Broker(broker), &recs, detail);
        Some(())
    }
}
