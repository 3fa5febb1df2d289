//! Which record lies where, on every broker's disk.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::{LogId, PendingBatch};
use ottla_protocol::records::{RecordIter, batches};

use super::Witness;
use crate::contract::{Cell, Detail, Id, Part, Rec};
use crate::projection;
use crate::recording::Recording;

/// Every record carries its number in a header of this name, and has no other header.
pub(crate) const REC_HEADER: &[u8] = b"rec";

/// The number in the value of that header.
pub(crate) fn rec_of(value: &[u8]) -> Option<Rec> {
    value.try_into().ok().map(Rec::from_be_bytes)
}

#[derive(Debug, Default)]
pub(super) struct Logs {
    /// Of each partition on each broker, in the order of offsets.
    cells: BTreeMap<(Part, i32), Vec<Cell>>,
}

impl Logs {
    pub(super) fn at(&self, part: &Part, broker: i32, offset: i64) -> Option<&Cell> {
        self.range(part, broker, offset..offset + 1).next()
    }

    pub(super) fn recs(&self, part: &Part, broker: i32, offsets: Range<i64>) -> Vec<Rec> {
        self.range(part, broker, offsets).map(|cell| cell.rec).collect()
    }

    /// Whether a broker has a record, at any offset that a leader has given it.
    pub(super) fn has(&self, part: &Part, broker: i32, rec: Rec, recording: &Recording) -> bool {
        places_of(rec, recording).any(|cell| self.at(part, broker, cell.offset) == Some(&cell))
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

/// Every place at which a leader has stored a record.
pub(super) fn places_of(rec: Rec, recording: &Recording) -> impl Iterator<Item = Cell> {
    recording.of_record(rec).filter_map(move |event| {
        let Detail::Appended { base, epoch, .. } = event.detail else { return None };
        let (offset, _) = (base..).zip(&event.recs).find(|(_, it)| **it == rec)?;
        Some(Cell { offset, rec, key: recording.key_of(rec), epoch })
    })
}

impl Witness {
    /// A broker's disk took a batch. Whoever stores it first at its offset in its epoch is the leader; the others copy.
    pub(crate) fn appended(
        &mut self,
        broker: i32,
        log: LogId,
        batch: &PendingBatch,
        recording: &mut Recording,
    ) -> Option<()> {
        let part = self.part_of(log)?;
        let recs = recs_in(batch).expect("the producers of a world number their records, and brokers keep them whole");
        let (base, epoch) = (batch.base_offset.get(), batch.leader_epoch.get());
        let leo = base.saturating_add_unsigned(recs.len() as u64);
        let is_copy = places_of(*recs.first()?, recording).any(|cell| (cell.offset, cell.epoch) == (base, epoch));
        let detail = if is_copy {
            let from = recording.state().partition(&part)?.leader.unwrap_or(broker);
            Detail::Copied { part: part.clone(), broker, from, base, leo, epoch }
        } else {
            self.promises.stored(&part, broker, &recs, recording);
            let twice = recs.iter().filter(|rec| self.logs.has(&part, broker, **rec, recording)).count();
            Detail::Appended { part: part.clone(), broker, base, leo, epoch, twice }
        };
        let cell = |(offset, rec): (i64, &Rec)| Cell { offset, rec: *rec, key: recording.key_of(*rec), epoch };
        self.logs.of(&part, broker).extend((base..).zip(&recs).map(cell));
        recording.record_about(Id::Broker(broker), &recs, detail);
        Some(())
    }

    /// A broker's log has these offsets now.
    pub(crate) fn opened(&mut self, broker: i32, log: LogId, offsets: Range<Offset>, recording: &mut Recording) {
        let Some(part) = self.part_of(log) else { return };
        self.truncate(part.clone(), broker, offsets.end.get(), recording);
        self.expire(part, broker, offsets.start.get(), "leader", recording);
    }

    /// A broker's disk is gone.
    pub(crate) fn wiped(&mut self, broker: i32, recording: &mut Recording) {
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
            self.promises.release(&part, &recs);
            recording.record_about(Id::Broker(broker), &recs, Detail::Expired { part, broker, new_start, reason });
        }
    }

    fn part_of(&self, log: LogId) -> Option<Part> {
        let (topic, _) = self.topics.iter().find(|(_, id)| **id == log.topic_id)?;
        Some(Part::of(topic, log.partition.get()))
    }
}

fn recs_in(batch: &PendingBatch) -> Option<Vec<Rec>> {
    let view = batches(&batch.bytes).next()?.ok()?;
    let body = view.decompressed(u32::MAX.into()).ok()?;
    RecordIter::new(view.header(), &body).map(|record| rec_of(record.ok()?.headers().next()?.value?)).collect()
}
