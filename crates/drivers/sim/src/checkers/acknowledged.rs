//! Indexes the batches that were acknowledged with an offset.

use std::ops::Range;

use ottla_collections::OrdMap;

use crate::history::{History, Operation, Outcome, Tp};

/// A batch that was acknowledged.
pub(super) struct Acknowledged<'a> {
    pub(super) send: &'a Operation,
    pub(super) offsets: Range<i64>,
}

/// The acknowledged batches of one partition, in acknowledgement order.
#[derive(Default)]
pub(super) struct Batches<'a> {
    pub(super) all: Vec<Acknowledged<'a>>,
    /// The running maximum of the batches' end offsets.
    ends: Vec<i64>,
}

impl Batches<'_> {
    /// Returns the highest end offset among the batches acknowledged before simulation time `us`.
    pub(super) fn end_before(&self, us: u64) -> Option<i64> {
        let count = self.all.partition_point(|batch| batch.send.completed < us);
        self.ends.get(count.checked_sub(1)?).copied()
    }
}

/// Groups the acknowledged batches by partition. Skips batches whose topic id is unknown, and batches that may have
/// been lost because the simulated disk dropped an fsync. The latter count as exemptions of `check`.
pub(super) fn by_partition<'a>(history: &'a History, check: &'static str) -> OrdMap<&'a Tp, Batches<'a>> {
    let mut partitions: OrdMap<_, Batches<'_>> = OrdMap::new();
    for (send, tp, values, base) in history.sends() {
        if send.outcome != Outcome::Ok || tp.id.is_none() {
            continue;
        }

        let Some(base) = base else { continue };
        let end = base.saturating_add_unsigned(values.len() as u64);
        if !history.exempts_invalidated(check, tp, end - 1, send.completed) {
            let batches = partitions.entry(tp).or_default();
            batches.ends.push(batches.ends.last().map_or(end, |highest| end.max(*highest)));
            batches.all.push(Acknowledged { send, offsets: base..end });
        }
    }

    partitions
}
