//! Where the consumers of a group put what they have processed. It notices repeats and disorder.

use std::collections::{BTreeMap, BTreeSet};

use crate::contract::{Name, Rec};

#[derive(Debug, Default)]
pub(super) struct Sink {
    records: BTreeSet<Rec>,
    newest_of_key: BTreeMap<Name, Rec>,
    newest_of_partition: BTreeMap<i32, Rec>,
}

/// How a record stands to those that came before it. A repeat is neither out of order nor overtaken.
#[derive(Debug, Default)]
pub(super) struct Arrival {
    pub(super) is_again: bool,
    /// A record with its key was sent later, and came sooner.
    pub(super) is_out_of_order: bool,
    /// A record of another partition was sent later, and came sooner.
    pub(super) is_overtaken: bool,
}

impl Sink {
    pub(super) fn has(&self, rec: Rec) -> bool {
        self.records.contains(&rec)
    }

    pub(super) fn take(&mut self, rec: Rec, key: Option<Name>, partition: i32) -> Arrival {
        if !self.records.insert(rec) {
            return Arrival { is_again: true, ..Arrival::default() };
        }
        let raise = |newest: &mut Rec| std::mem::replace(newest, rec.max(*newest));
        raise(self.newest_of_partition.entry(partition).or_default());
        Arrival {
            is_again: false,
            is_out_of_order: key.is_some_and(|key| raise(self.newest_of_key.entry(key).or_default()) > rec),
            is_overtaken: self.newest_of_partition.iter().any(|(other, newest)| *other != partition && *newest > rec),
        }
    }
}
