//! Tracks which record is at which offset on every broker.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::{LogId, PendingBatch};

use super::Observer;
use super::disks::records_of;
use crate::contract::{Cell, Detail, Id, Part, Rec};
use crate::projection;
use crate::recording::Recording;

/// The key of the header that carries a record's number. Records have no other header.
pub(crate) const REC_HEADER: &[u8] = b"rec";

/// Decodes the record number from the value of `REC_HEADER`.
pub(crate) fn rec_of(value: &[u8]) -> Option<Rec> {
    value.try_into().ok().map(Rec::from_be_bytes)
}

#[derive(Debug, Default)]
pub(super) struct Logs {
    /// The records of each partition on each broker, in offset order.
    cells: BTreeMap<(Part, i32), Vec<Cell>>,
}

impl Logs {
    pub(super) fn at(&self, part: &Part, broker: i32, offset: i64) -> Option<&Cell> {
        self.range(part, broker, offset..offset + 1).next()
    }

    pub(super) fn recs(&self, part: &Part, broker: i32, offsets: Range<i64>) -> Vec<Rec> {
        self.range(part, broker, offsets).map(|cell| cell.rec).collect()
    }

    /// Returns whether a broker's log contains `rec` at any of the offsets where a leader appended that record.
    pub(super) fn has(&self, part: &Part, broker: i32, rec: Rec, recording: &Recording) -> bool {
        leader_appends(rec, recording).any(|cell| self.at(part, broker, cell.offset) == Some(&cell))
    }

    fn range(&self, part: &Part, broker: i32, offsets: Range<i64>) -> impl Iterator<Item = &Cell> + use<'_> {
        let cells = self.cells.get(&(part.clone(), broker)).map_or(&[][..], Vec::as_slice);
        cells[cells.partition_point(|cell| cell.offset < offsets.start)..]
            .iter()
            .take_while(move |cell| cell.offset < offsets.end)
    }

    fn of(&mut self, part: &Part, broker: i32) -> &mut Vec<Cell> {
        self.cells.entry((part.clone(), broker)).or_default()
    }
}

/// Returns every offset and epoch at which a leader appended a record.
pub(super) fn leader_appends(rec: Rec, recording: &Recording) -> impl Iterator<Item = Cell> {
    recording.record_events(rec).filter_map(move |event| {
        let Detail::Appended { base, epoch, .. } = event.detail else { return None };
        let (offset, _) = (base..).zip(&event.recs).find(|(_, it)| **it == rec)?;
        Some(Cell { offset, rec, key: recording.key_of(rec), epoch })
    })
}

impl Observer {
    /// Handles a batch that a broker appended. The first broker to store the batch at this offset and epoch is the
    /// leader. Brokers that store it later are followers.
    pub(super) fn store(&mut self, part: Part, broker: i32, batch: &PendingBatch, recording: &mut Recording) {
        let (base, epoch) = (batch.base_offset.get(), batch.leader_epoch.get());
        let leo = base + i64::from(batch.summary.offset_count);
        let cells = records_of(batch, |offset, record| {
            let rec = record.headers().next().and_then(|header| rec_of(header.value?));
            let rec = rec.expect("simulated producers set the record number header");
            Cell { offset, rec, key: recording.key_of(rec), epoch }
        });
        let recs: Vec<Rec> = cells.iter().map(|cell| cell.rec).collect();
        // Only compaction produces a batch without records, so a broker that appends one must be a follower.
        let is_replicated =
            cells.first().is_none_or(|first| leader_appends(first.rec, recording).any(|cell| cell == *first));
        let detail = if is_replicated {
            let from = recording.state().partition(&part).and_then(|it| it.leader).unwrap_or(broker);
            let gaps = (base..leo).filter(|at| cells.binary_search_by_key(at, |cell| cell.offset).is_err()).collect();
            Detail::Copied { part: part.clone(), broker, from, base, leo, epoch, gaps }
        } else {
            self.acknowledgements.on_batch_stored(&part, broker, &recs, recording);
            let twice = recs.iter().filter(|rec| self.logs.has(&part, broker, **rec, recording)).count();
            Detail::Appended { part: part.clone(), broker, base, leo, epoch, twice }
        };
        self.logs.of(&part, broker).extend(cells);
        recording.record_about(Id::Broker(broker), &recs, detail);
    }

    /// Handles the compaction of a broker's log up to offset `to` (exclusive).
    pub(super) fn compact(
        &mut self,
        part: Part,
        broker: i32,
        to: i64,
        is_removed: impl Fn(i64) -> bool,
        recording: &mut Recording,
    ) {
        let cells = self.logs.of(&part, broker);
        let recs: Vec<Rec> = cells.extract_if(.., |cell| is_removed(cell.offset)).map(|cell| cell.rec).collect();
        let tail = projection::tail(cells);
        recording.record_about(Id::Broker(broker), &recs, Detail::Compacted { part, broker, to, tail });
    }

    /// Handles a log that was opened, truncated or reset and now spans `offsets`.
    pub(crate) fn on_log_opened(&mut self, broker: i32, log: LogId, offsets: Range<Offset>, recording: &mut Recording) {
        let Some(part) = self.part_of(log) else { return };
        self.truncate(part.clone(), broker, offsets.end.get(), recording);
        self.expire(part, broker, offsets.start.get(), "leader", recording);
    }

    /// Handles the loss of a broker's disk.
    pub(crate) fn on_disk_wiped(&mut self, broker: i32, recording: &mut Recording) {
        let parts: Vec<Part> = recording.state().partitions().map(|(part, _)| part).collect();
        for part in parts {
            self.truncate(part, broker, 0, recording);
        }
    }

    fn truncate(&mut self, part: Part, broker: i32, to: i64, recording: &mut Recording) {
        let end = recording.state().partition(&part).and_then(|it| it.replica(broker)?.leo);
        let Some(from) = end.filter(|end| *end > to) else { return };
        let recs = self.logs.recs(&part, broker, to..from);
        let cells = self.logs.of(&part, broker);
        cells.retain(|cell| cell.offset < to);
        let tail = projection::tail(cells);
        recording.record_about(Id::Broker(broker), &recs, Detail::Truncated { part, broker, from, to, tail });
    }

    pub(super) fn expire(
        &mut self,
        part: Part,
        broker: i32,
        new_start: i64,
        reason: &'static str,
        recording: &mut Recording,
    ) {
        let replica = recording.state().partition(&part).and_then(|it| it.replica(broker));
        if replica.is_some_and(|replica| replica.start < new_start) {
            let recs = self.logs.recs(&part, broker, 0..new_start);
            self.logs.of(&part, broker).drain(..recs.len());
            recording.record_about(Id::Broker(broker), &recs, Detail::Expired { part, broker, new_start, reason });
        }
    }
}
