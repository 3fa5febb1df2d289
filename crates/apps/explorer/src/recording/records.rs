//! The Kafka records of a run, and how they derive from each other.

use super::{Recording, index};
use crate::contract::{Cell, Detail, Name, Rec, Seq};
use crate::projection::Content;

const KEYS_MAX: usize = 4;

#[derive(Debug)]
pub(super) struct Record {
    /// The producer or group that wrote the record.
    writer: Name,
    pub(super) content: Content,
    /// The later records that have this one as their origin.
    derived: Vec<Rec>,
    pub(super) events: Vec<Seq>,
}

/// A record that is about to be sent.
pub(crate) struct NewRecord {
    pub(crate) writer: Name,
    pub(crate) key: Option<Name>,
    /// `None` for a tombstone.
    pub(crate) value: Option<Name>,
    pub(crate) is_generated: bool,
    /// The input record from which this record was computed, or the original if this record is a duplicate.
    pub(crate) derives_from: Option<Rec>,
}

impl Recording {
    /// Returns the number that the next record will get.
    pub(crate) fn next_rec(&self) -> Rec {
        Rec::try_from(self.records.len() + 1).expect("the event limit bounds the number of records")
    }

    /// Registers a new record and returns its number.
    pub(crate) fn new_record(&mut self, record: NewRecord) -> Rec {
        let rec = self.next_rec();
        let NewRecord { writer, key, value, is_generated, derives_from } = record;
        let origin = derives_from.map_or(rec, |from| self.origin_of(from));
        let is_duplicate = self.records.get(index(origin)).is_some_and(|first| {
            let mut earlier = first.derived.iter().rev().chain([&origin]);
            earlier.any(|it| self.records[index(*it)].writer == writer && self.has_taken_effect(*it))
        });

        if let Some(first) = self.records.get_mut(index(origin)) {
            first.derived.push(rec);
        }

        let content = Content { origin, key, value, is_generated, schema_id: None, is_duplicate };
        self.records.push(Record { writer, content, derived: Vec::new(), events: Vec::new() });
        rec
    }

    pub(crate) fn set_schema_id(&mut self, rec: Rec, id: i32) {
        self.records[index(rec)].content.schema_id = Some(id);
    }

    pub(crate) fn origin_of(&self, rec: Rec) -> Rec {
        self.records[index(rec)].content.origin
    }

    pub(crate) fn key_of(&self, rec: Rec) -> Option<Name> {
        self.records.get(index(rec))?.content.key.clone()
    }

    /// Returns the keys of as many records as the page draws of a batch in flight.
    pub(crate) fn first_keys(&self, recs: &[Rec]) -> Vec<Option<Name>> {
        recs.iter().take(KEYS_MAX).map(|rec| self.key_of(*rec)).collect()
    }

    /// Returns the fields of a record's cell that are the same in every log.
    pub(crate) fn cell_of(&self, rec: Rec) -> Cell {
        self.records[index(rec)].content.cell(rec)
    }

    /// Returns whether a record was appended outside a transaction, or in one that has committed.
    fn has_taken_effect(&self, rec: Rec) -> bool {
        self.record_events(rec).any(|event| {
            matches!(event.detail, Detail::Appended { txn_pid: None, .. } | Detail::Marked { is_commit: true, .. })
        })
    }
}
