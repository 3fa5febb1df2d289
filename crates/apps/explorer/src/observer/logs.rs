//! Tracks which record is at which offset on every broker.

use std::ops::Range;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::PendingBatch;

use ottla_protocol::records::{ControlType, TransactionResult};

use super::Observer;
use super::batches::records_of;
use crate::contract::{Cell, Detail, Fault, Id, Name, Part, Rec, TopKey};
use crate::projection;
use crate::recording::Recording;

/// The key of the header that carries a record's number, in decimal. It is the first header of every record.
pub(crate) const REC_HEADER: &str = "rec";

/// Decodes the record number from the value of `REC_HEADER`.
pub(crate) fn rec_of(value: &[u8]) -> Option<Rec> {
    str::from_utf8(value).ok()?.parse().ok()
}

#[derive(Debug, Default)]
pub(super) struct Logs {
    /// The records of each partition on each broker, in offset order.
    cells: OrdMap<(Part, i32), Vec<Cell>>,
    /// The offset and leader epoch of every marker that a leader has appended.
    markers: OrdSet<(Part, i64, i32)>,
    /// The number of records that leaders have appended with each key.
    key_counts: OrdMap<(Part, Name), usize>,
}

impl Logs {
    pub(super) fn at(&self, part: &Part, broker: i32, offset: i64) -> Option<&Cell> {
        self.range(part, broker, offset..offset + 1).next()
    }

    pub(super) fn recs(&self, part: &Part, broker: i32, offsets: Range<i64>) -> Vec<Rec> {
        self.range(part, broker, offsets).filter_map(|cell| cell.rec).collect()
    }

    /// Returns whether a broker's log contains `rec` at any of the offsets where a leader appended that record.
    pub(super) fn has(&self, part: &Part, broker: i32, rec: Rec, recording: &Recording) -> bool {
        leader_appends(rec, recording)
            .any(|cell| self.at(part, broker, cell.offset).is_some_and(|it| is_same(it, &cell)))
    }

    fn range(&self, part: &Part, broker: i32, offsets: Range<i64>) -> impl Iterator<Item = &Cell> + use<'_> {
        let cells = self.cells.get(&(part.clone(), broker)).map_or(&[][..], Vec::as_slice);
        cells[cells.partition_point(|cell| cell.offset < offsets.start)..]
            .iter()
            .take_while(move |cell| cell.offset < offsets.end)
    }

    /// Counts the keys of newly appended records, and returns the partition's most frequent key.
    fn count_keys(&mut self, part: &Part, cells: &[Cell], mut top: Option<TopKey>) -> Option<TopKey> {
        for key in cells.iter().filter_map(|cell| cell.key.clone()) {
            let records = self.key_counts.entry((part.clone(), key.clone())).or_default();
            *records += 1;
            if top.as_ref().is_none_or(|top| *records > top.records) {
                top = Some(TopKey { key, records: *records });
            }
        }
        top
    }

    fn of(&mut self, part: &Part, broker: i32) -> &mut Vec<Cell> {
        self.cells.entry((part.clone(), broker)).or_default()
    }
}

/// Returns whether two cells (log entries) result from the same append on a leader. The transaction status is ignored,
/// because the marker may have reached only one of the two logs.
fn is_same(one: &Cell, other: &Cell) -> bool {
    (one.offset, one.epoch, one.rec) == (other.offset, other.epoch, other.rec)
}

/// Returns every offset and epoch at which a leader appended a record.
pub(super) fn leader_appends(rec: Rec, recording: &Recording) -> impl Iterator<Item = Cell> {
    recording.record_events(rec).filter_map(move |event| {
        let Detail::Appended { base, epoch, .. } = event.detail else { return None };
        let (offset, _) = (base..).zip(&event.recs).find(|(_, it)| **it == rec)?;
        Some(Cell { offset, epoch, ..recording.cell_of(rec) })
    })
}

impl Observer {
    /// Handles a batch that a broker appended. The first broker to store the batch at this offset and epoch is the
    /// leader. Brokers that store it later are followers.
    pub(super) fn store(&mut self, part: Part, broker: i32, batch: &PendingBatch, recording: &mut Recording) {
        let base = batch.base_offset.get();
        let epoch = batch.leader_epoch.get();

        let leo = base + i64::from(batch.summary.offset_count);
        let txn_pid = if batch.summary.is_transactional { batch.summary.producer.map(|it| it.id.get()) } else { None };
        if batch.summary.is_control
            && batch.summary.record_count > 0
            && let Some(pid) = txn_pid
        {
            return self.store_marker(part, broker, pid, batch, recording);
        }

        let cells = records_of(batch, |offset, record| {
            let rec = record.headers().next().and_then(|header| rec_of(header.value?));
            let rec = rec.expect("simulated producers set the record number header");
            projection::written_cell(recording.cell_of(rec), offset, epoch, txn_pid)
        });
        let recs: Vec<Rec> = cells.iter().filter_map(|cell| cell.rec).collect();

        // Only compaction produces a batch without records, so a broker that appends one must be a follower.
        let is_replicated = (cells.first().zip(recs.first()))
            .is_none_or(|(first, rec)| leader_appends(*rec, recording).any(|cell| is_same(&cell, first)));
        let detail = if is_replicated {
            let from = recording.state().partition(&part).and_then(|it| it.leader).unwrap_or(broker);
            let gaps = (base..leo).filter(|at| cells.binary_search_by_key(at, |cell| cell.offset).is_err()).collect();
            Detail::Copied { part: part.clone(), broker, from, base, leo, epoch, gaps, txn_pid }
        } else {
            self.acknowledgements.on_batch_stored(&part, broker, &recs, recording);
            let twice = recs.iter().filter(|rec| self.logs.has(&part, broker, **rec, recording)).count();
            let top_key = recording.state().partition(&part).and_then(|it| it.top_key.clone());
            let top_key = self.logs.count_keys(&part, &cells, top_key);
            Detail::Appended { part: part.clone(), broker, base, leo, epoch, twice, txn_pid, top_key }
        };

        self.logs.of(&part, broker).extend(cells);
        recording.record_about(Id::Broker(broker), &recs, detail);
    }

    fn store_marker(&mut self, part: Part, broker: i32, pid: i64, batch: &PendingBatch, recording: &mut Recording) {
        let offset = batch.base_offset.get();
        let epoch = batch.leader_epoch.get();

        let results = records_of(batch, |_, record| TransactionResult::of_marker(ControlType::from_key(record.key?)?));
        let is_commit = results == [Some(TransactionResult::Commit)];
        let is_leader = self.logs.markers.insert((part.clone(), offset, epoch));
        let cells = self.logs.of(&part, broker);
        let recs = projection::end_transaction(cells, pid, is_commit);
        cells.push(projection::marker(offset, epoch, pid, is_commit));

        let detail = Detail::Marked { part, broker, offset, epoch, pid, is_commit, is_leader };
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
        let removed: Vec<Cell> = cells.extract_if(.., |cell| is_removed(cell.offset)).collect();
        let recs: Vec<Rec> = removed.iter().filter_map(|cell| cell.rec).collect();
        let tail = projection::tail(cells);
        let offsets = removed.iter().map(|cell| cell.offset).collect();
        recording.record_about(Id::Broker(broker), &recs, Detail::Compacted { part, broker, to, tail, offsets });
    }

    /// Handles a log that was opened, truncated or reset and now spans `offsets`.
    pub(crate) fn on_log_opened(&mut self, broker: i32, log: LogId, offsets: Range<Offset>, recording: &mut Recording) {
        let Some(part) = self.part_of(log) else { return };
        self.truncate(part.clone(), broker, offsets.end.get(), None, recording);
        self.expire(part, broker, offsets.start.get(), "leader", recording);
    }

    /// Handles the loss of a broker's disk.
    pub(crate) fn on_disk_wiped(&mut self, broker: i32, recording: &mut Recording) {
        let parts: Vec<Part> = recording.state().partitions().map(|(part, _)| part).collect();
        for part in parts {
            self.truncate(part, broker, 0, Some(Fault::Wipe), recording);
        }
    }

    /// Handles a power loss, after which a log ends at offset `end`.
    pub(crate) fn on_power_lost(&mut self, broker: i32, log: LogId, end: Offset, recording: &mut Recording) {
        let Some(part) = self.part_of(log) else { return };
        self.truncate(part, broker, end.get(), Some(Fault::PowerLoss), recording);
    }

    pub(crate) fn on_log_deleted(&mut self, broker: i32, log: LogId, recording: &mut Recording) {
        let Some(part) = self.part_of(log) else { return };
        self.logs.of(&part, broker).clear();
        recording.record(Id::Broker(broker), Detail::LogDeleted { part, broker });
    }

    /// Handles the truncation of a log to end offset `to`, by the broker or by a fault.
    fn truncate(&mut self, part: Part, broker: i32, to: i64, fault: Option<Fault>, recording: &mut Recording) {
        let end = recording.state().partition(&part).and_then(|it| it.replica(broker)?.leo);
        let Some(from) = end.filter(|end| *end > to) else { return };
        let recs = self.logs.recs(&part, broker, to..from);
        let cells = self.logs.of(&part, broker);
        projection::truncate(cells, to);

        let tail = projection::tail(cells);
        recording.record_about(Id::Broker(broker), &recs, Detail::Truncated { part, broker, from, to, tail, fault });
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
            self.logs.of(&part, broker).retain(|cell| cell.offset >= new_start);
            recording.record_about(Id::Broker(broker), &recs, Detail::Expired { part, broker, new_start, reason });
        }
    }
}
