//! The Kafka records of a run, and how they derive from each other.

use super::{Recording, index};
use crate::contract::{Cell, Detail, Name, Rec, Seq};

#[derive(Debug)]
pub(super) struct Record {
    /// The producer or group that wrote the record.
    writer: Name,
    key: Option<Name>,
    schema_id: Option<i32>,
    /// The original record from which this one derives, directly or indirectly. An original is its own origin.
    origin: Rec,
    /// The later records that have this one as their origin.
    derived: Vec<Rec>,
    is_duplicate: bool,
    pub(super) events: Vec<Seq>,
}

/// A record that is about to be sent.
pub(crate) struct NewRecord {
    pub(crate) writer: Name,
    pub(crate) key: Option<Name>,
    /// The input record from which this record was computed, or the original if this record is a duplicate.
    pub(crate) derives_from: Option<Rec>,
}

impl Recording {
    /// Registers a new record and returns its number.
    pub(crate) fn new_record(&mut self, NewRecord { writer, key, derives_from }: NewRecord) -> Rec {
        let rec = Rec::try_from(self.records.len() + 1).expect("the event limit bounds the number of records");
        let origin = derives_from.map_or(rec, |from| self.origin_of(from));
        let is_duplicate = self.records.get(index(origin)).is_some_and(|first| {
            let mut earlier = first.derived.iter().rev().chain([&origin]);
            earlier.any(|it| self.records[index(*it)].writer == writer && self.has_taken_effect(*it))
        });
        if let Some(first) = self.records.get_mut(index(origin)) {
            first.derived.push(rec);
        }
        let (derived, events) = (Vec::new(), Vec::new());
        self.records.push(Record { writer, key, schema_id: None, origin, derived, is_duplicate, events });
        rec
    }

    pub(crate) fn set_schema_id(&mut self, rec: Rec, id: i32) {
        self.records[index(rec)].schema_id = Some(id);
    }

    pub(crate) fn origin_of(&self, rec: Rec) -> Rec {
        self.records[index(rec)].origin
    }

    pub(crate) fn key_of(&self, rec: Rec) -> Option<Name> {
        self.records.get(index(rec))?.key.clone()
    }

    /// Returns the fields of a record's cell that are the same in every log.
    pub(crate) fn cell_of(&self, rec: Rec) -> Cell {
        cell_of(&self.records, rec)
    }

    /// Returns whether a record was appended outside a transaction, or in one that has committed.
    fn has_taken_effect(&self, rec: Rec) -> bool {
        self.record_events(rec).any(|event| {
            matches!(event.detail, Detail::Appended { txn_pid: None, .. } | Detail::Marked { is_commit: true, .. })
        })
    }
}

pub(super) fn cell_of(records: &[Record], rec: Rec) -> Cell {
    let Record { ref key, schema_id, is_duplicate, .. } = records[index(rec)];
    Cell { rec: Some(rec), key: key.clone(), schema_id, is_duplicate, ..Cell::default() }
}
