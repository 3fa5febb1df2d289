//! The downstream system to which a group writes its processed records. It detects duplicates and reordering.

use ottla_collections::{OrdMap, OrdSet};

use crate::contract::{Name, Rec};

#[derive(Debug, Default)]
pub(super) struct Sink {
    records: OrdSet<Rec>,
    latest_by_key: OrdMap<Name, Rec>,
    latest_by_partition: OrdMap<i32, Rec>,
}

/// How a record relates to those processed before it. A duplicate is neither out of order nor overtaken.
#[derive(Debug, Default)]
pub(super) struct Arrival {
    pub(super) is_again: bool,
    /// A record with the same key was sent later but processed earlier.
    pub(super) is_out_of_order: bool,
    /// A record of another partition was sent later but processed earlier.
    pub(super) is_overtaken: bool,
}

impl Sink {
    pub(super) fn contains(&self, rec: Rec) -> bool {
        self.records.contains(&rec)
    }

    pub(super) fn accept(&mut self, rec: Rec, key: Option<Name>, partition: i32) -> Arrival {
        if !self.records.insert(rec) {
            return Arrival { is_again: true, ..Arrival::default() };
        }

        let raise = |latest: &mut Rec| std::mem::replace(latest, rec.max(*latest));
        raise(self.latest_by_partition.entry(partition).or_default());

        Arrival {
            is_again: false,
            is_out_of_order: key.is_some_and(|key| raise(self.latest_by_key.entry(key).or_default()) > rec),
            is_overtaken: self.latest_by_partition.iter().any(|(other, latest)| *other != partition && *latest > rec),
        }
    }
}
