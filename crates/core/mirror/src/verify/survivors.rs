//! Decides whether compaction explains the records that only the copy has.
//!
//! A hidden topic is not compacted, so it keeps records that the source has removed. That is harmless if they are
//! aborted, or if a later record with the same key replaces them. Any other one is a deleted key that has survived.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::TransactionResult;

use crate::log::{Entry, Kind};

/// The keys whose latest committed value only the copy has.
#[derive(Debug, Default)]
pub(super) struct Survivors {
    by_key: OrdMap<Vec<u8>, Offset>,
    /// The offset of the first record without a key. No record replaces it.
    keyless: Option<Offset>,
    /// The writes of each open transaction.
    open: OrdMap<ProducerId, Vec<Write>>,
}

#[derive(Debug)]
struct Write {
    key: Option<Vec<u8>>,
    offset: Offset,
    /// Whether it is a value that only the copy has.
    is_extra: bool,
}

impl Survivors {
    /// Adds a record or a marker that the source has.
    pub(super) fn on_shared(&mut self, entry: &Entry) {
        // Until the copy has an extra record, there is nothing to replace.
        if !self.by_key.is_empty() || !self.open.is_empty() {
            self.add(entry, false);
        }
    }

    /// Adds a record or a marker that only the copy has.
    pub(super) fn on_extra(&mut self, entry: &Entry) {
        self.add(entry, entry.value.is_some());
    }

    /// Returns the offset of a survivor that retention has not removed from the source, which now starts at `start`.
    pub(super) fn first(&self, start: Offset) -> Option<Offset> {
        self.by_key.values().chain(&self.keyless).copied().find(|offset| *offset >= start)
    }

    fn add(&mut self, entry: &Entry, is_extra: bool) {
        let write = Write { key: entry.key.as_deref().map(<[u8]>::to_vec), offset: entry.offset, is_extra };
        match (entry.kind, entry.producer) {
            (Kind::Transactional, Some((producer, _))) => self.open.entry(producer).or_default().push(write),
            (Kind::Control(Some(result)), Some((producer, _))) => {
                let writes = self.open.remove(&producer).unwrap_or_default();
                if result == TransactionResult::Commit {
                    writes.into_iter().for_each(|write| self.apply(write));
                }
            }
            (Kind::Control(_), _) => {}
            (Kind::Plain | Kind::Transactional, _) => self.apply(write),
        }
    }

    fn apply(&mut self, write: Write) {
        let Some(key) = write.key else {
            if write.is_extra {
                self.keyless.get_or_insert(write.offset);
            }
            return;
        };

        // A transaction takes effect at its marker, but compaction orders its records by their offsets.
        for earlier in self.open.values_mut().flatten() {
            earlier.is_extra &= earlier.offset > write.offset || earlier.key.as_ref() != Some(&key);
        }
        if self.by_key.get(&key).is_some_and(|latest| *latest > write.offset) {
            return;
        }

        if write.is_extra {
            self.by_key.insert(key, write.offset);
        } else {
            self.by_key.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{ProducerEpoch, Timestamp};

    use super::*;

    const COMMIT: Kind = Kind::Control(Some(TransactionResult::Commit));
    const ABORT: Kind = Kind::Control(Some(TransactionResult::Abort));
    const EXTRA: bool = true;
    const SHARED: bool = false;

    /// Returns the first survivor of a log whose records all have the same key.
    fn survivor(log: &[(bool, Kind, Option<&'static str>)]) -> Option<i64> {
        let mut survivors = Survivors::default();
        for (offset, (is_extra, kind, value)) in (0..).zip(log) {
            let entry = Entry {
                offset: Offset::new(offset),
                timestamp: Timestamp::new(0),
                key: Some("key".into()),
                value: value.map(Into::into),
                headers: Vec::new(),
                producer: Some((ProducerId::new(1), ProducerEpoch::new(0))),
                kind: *kind,
            };
            if *is_extra { survivors.on_extra(&entry) } else { survivors.on_shared(&entry) }
        }
        survivors.first(Offset::ZERO).map(Offset::get)
    }

    #[test]
    fn an_extra_record_survives_unless_it_is_aborted_or_replaced() {
        let old = (EXTRA, Kind::Plain, Some("old"));
        let in_transaction = (EXTRA, Kind::Transactional, Some("old"));

        assert_eq!(survivor(&[old]), Some(0));
        assert_eq!(survivor(&[old, (SHARED, Kind::Plain, Some("new"))]), None);
        assert_eq!(survivor(&[old, (EXTRA, Kind::Plain, None)]), None);
        assert_eq!(survivor(&[old, (SHARED, Kind::Transactional, Some("new")), (SHARED, ABORT, None)]), Some(0));

        assert_eq!(survivor(&[in_transaction, (EXTRA, ABORT, None)]), None);
        assert_eq!(survivor(&[in_transaction, (SHARED, COMMIT, None)]), Some(0));
        assert_eq!(survivor(&[in_transaction, (SHARED, Kind::Plain, Some("new")), (SHARED, COMMIT, None)]), None);
    }
}
