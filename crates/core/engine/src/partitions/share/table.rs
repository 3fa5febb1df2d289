//! The share-partitions that this broker's sessions refer to, or that have unfinished work.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LeaderEpoch, LogId};
use ottla_storage_api::log::Ticket;

use super::partition::SharePartition;
use crate::calls::persister::SharePartitionKey;
use crate::interface::input::RequestId;

#[derive(Debug, Default)]
pub(super) struct Table {
    by_log: OrdMap<LogId, OrdMap<Arc<str>, Entry>>,
}

#[derive(Debug, Default)]
pub(super) struct Entry {
    /// The number of sessions that have this partition.
    pub(super) sessions: usize,
    /// The requests that wait for records. Ids grow over time, so the oldest request is the first.
    pub(super) waiting: OrdSet<RequestId>,
    pub(super) phase: Phase,
}

/// The ticket of a load identifies it to the jobs that outlive it.
#[derive(Debug, Default)]
pub(super) enum Phase {
    #[default]
    Unloaded,
    Loading(Ticket, LeaderEpoch),
    Active(Ticket, Box<SharePartition>),
}

impl Entry {
    pub(super) fn active(&mut self) -> Option<&mut SharePartition> {
        if let Phase::Active(_, partition) = &mut self.phase { Some(partition) } else { None }
    }

    /// Returns the ticket of the current load.
    pub(super) const fn load(&self) -> Option<Ticket> {
        match self.phase {
            Phase::Unloaded => None,
            Phase::Loading(load, _) | Phase::Active(load, _) => Some(load),
        }
    }
}

impl Table {
    pub(super) fn get_mut(&mut self, log: LogId, group: &str) -> Option<&mut Entry> {
        self.by_log.get_mut(&log)?.get_mut(group)
    }

    /// Returns an entry, unless it has been unloaded since the load with this ticket began.
    pub(super) fn of_load(&mut self, key: &SharePartitionKey, load: Ticket) -> Option<&mut Entry> {
        self.get_mut(key.log, &key.group).filter(|entry| entry.load() == Some(load))
    }

    pub(super) fn get_or_insert(&mut self, log: LogId, group: &Arc<str>) -> &mut Entry {
        self.by_log.entry(log).or_default().entry(group.clone()).or_default()
    }

    pub(super) fn remove(&mut self, key: &SharePartitionKey) {
        let Some(groups) = self.by_log.get_mut(&key.log) else { return };
        groups.remove(&key.group);
        if groups.is_empty() {
            self.by_log.remove(&key.log);
        }
    }

    /// Returns the share-partitions of all groups in one partition.
    pub(super) fn of_log(&self, log: LogId) -> impl Iterator<Item = (SharePartitionKey, &Entry)> {
        let groups = self.by_log.get(&log).into_iter().flatten();
        groups.map(move |(group, entry)| (SharePartitionKey { group: group.clone(), log }, entry))
    }

    pub(super) fn loaded(&self) -> impl Iterator<Item = (SharePartitionKey, &SharePartition)> {
        self.by_log.keys().flat_map(|log| self.of_log(*log)).filter_map(|(key, entry)| match &entry.phase {
            Phase::Active(_, partition) => Some((key, &**partition)),
            Phase::Unloaded | Phase::Loading(..) => None,
        })
    }
}
