//! Recognizes an operator's work in the changes with which the commands carry it out.
//!
//! Maintenance, removals and backups are requested through configs, and a password is set with one request for each
//! SCRAM mechanism. The operator has seen neither.

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::{DECOMMISSIONING_BROKERS, MAINTENANCE_BROKERS};
use ottla_config::broker;
use ottla_extension::access::ACCESS_HOLD;
use ottla_extension::event::{Id, Record, names};

const BACKUP_REQUEST: &str = broker::OTTLA_BACKUP_REQUEST.name;
const PURGE_REQUEST: &str = broker::OTTLA_BACKUP_PURGE_REQUEST.name;
const CORDONED_LOG_DIRS: &str = broker::CORDONED_LOG_DIRS.name;

/// The requests for the mechanisms of one password follow each other within this time.
const PASSWORD_MS: i64 = 10_000;

/// A step of planned work. The numbers are node ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Work {
    Maintenance { began: Vec<i32>, ended: Vec<i32> },
    RemovalStarted(Vec<i32>),
    RemovalCancelled(Vec<i32>),
    RemovalFinished(Vec<i32>),
    Cordon(i32),
    Uncordon(i32),
    Backup,
    Purge,
    AccessConfirmed,
}

impl Work {
    /// Returns the work that a changed config stands for.
    pub(crate) fn of(record: &Record) -> Option<Self> {
        if record.kind != names::CONFIG_CHANGED {
            return None;
        }

        match (&record.on, record.text("key")?, record.text("new")) {
            (Id::Cluster, MAINTENANCE_BROKERS, _) => {
                let began = only_in(record, "new", "old");
                let ended = only_in(record, "old", "new");
                (!began.is_empty() || !ended.is_empty()).then_some(Self::Maintenance { began, ended })
            }
            (Id::Cluster, DECOMMISSIONING_BROKERS, _) => Self::of_removal(record),
            (Id::Cluster, BACKUP_REQUEST, Some(_)) => Some(Self::Backup),
            (Id::Cluster, PURGE_REQUEST, Some(_)) => Some(Self::Purge),
            (Id::Cluster, ACCESS_HOLD, None) => Some(Self::AccessConfirmed),
            (Id::Broker(node), CORDONED_LOG_DIRS, Some("*")) => Some(Self::Cordon(*node)),
            (Id::Broker(node), CORDONED_LOG_DIRS, None | Some("")) => Some(Self::Uncordon(*node)),
            _ => None,
        }
    }

    fn of_removal(record: &Record) -> Option<Self> {
        let added = only_in(record, "new", "old");
        let removed = only_in(record, "old", "new");
        match (added.is_empty(), removed.is_empty()) {
            (false, true) => Some(Self::RemovalStarted(added)),
            (true, false) if record.requester()?.api == "UnregisterBroker" => Some(Self::RemovalFinished(removed)),
            (true, false) => Some(Self::RemovalCancelled(removed)),
            (true, true) | (false, false) => None,
        }
    }

    /// Returns whether the work concerns a node that is not the subject of its event.
    pub(crate) fn involves(&self, node: i32) -> bool {
        match self {
            Self::Maintenance { began, ended } => began.contains(&node) || ended.contains(&node),
            Self::RemovalStarted(nodes) | Self::RemovalCancelled(nodes) | Self::RemovalFinished(nodes) => {
                nodes.contains(&node)
            }
            Self::Cordon(_) | Self::Uncordon(_) | Self::Backup | Self::Purge | Self::AccessConfirmed => false,
        }
    }
}

/// Returns whether the event puts `node` into maintenance.
pub(crate) fn begins_maintenance(record: &Record, node: i32) -> bool {
    matches!(Work::of(record), Some(Work::Maintenance { began, .. }) if began.contains(&node))
}

/// Returns whether the event takes `node` out of maintenance.
pub(crate) fn ends_maintenance(record: &Record, node: i32) -> bool {
    matches!(Work::of(record), Some(Work::Maintenance { ended, .. }) if ended.contains(&node))
}

/// Returns the node ids that the field `name` lists, but the field `other` does not.
fn only_in(record: &Record, name: &str, other: &str) -> Vec<i32> {
    record.nodes(name).filter(|node| !record.lists(other, *node)).collect()
}

/// Returns the pairs of events that change the same password for different mechanisms, by their indexes.
pub(crate) fn same_passwords(records: &[Record]) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    let mut unpaired = OrdMap::<_, usize>::new();
    for (at, record) in records.iter().enumerate().filter(|(_, record)| is_credential(record)) {
        let change = (&record.kind, record.text("user"), record.requester().map(|requester| &requester.user));
        let is_other_half = |earlier: &usize| {
            let earlier = &records[*earlier];
            earlier.text("mechanism") != record.text("mechanism")
                && record.key.time_ms.saturating_sub(earlier.key.time_ms) <= PASSWORD_MS
        };

        match unpaired.remove(&change).filter(is_other_half) {
            Some(earlier) => pairs.push((earlier, at)),
            None => _ = unpaired.insert(change, at),
        }
    }
    pairs
}

/// Returns the users whose passwords the events change, if they all do that in the same way.
pub(crate) fn users_of_passwords<'a>(records: &[&'a Record]) -> Option<OrdSet<&'a str>> {
    let first = records.first().filter(|record| is_credential(record))?;
    if records.iter().any(|record| record.kind != first.kind) {
        return None;
    }
    records.iter().map(|record| record.text("user")).collect()
}

fn is_credential(record: &Record) -> bool {
    record.kind.starts_with("credential.")
}
