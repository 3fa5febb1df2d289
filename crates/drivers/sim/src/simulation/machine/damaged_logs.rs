//! What the checks of damaged logs need to know about a machine.

use std::path::Path;

use ottla_engine::event::{DamageChange, PartitionName};
use ottla_extension::problem::{DamageProblem, NodeProblem, Outlook, ReplicaProblem};
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage::{Disk as _, MemDisk};
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use super::Machine;
use crate::checkers::Anomaly;

impl Machine {
    /// Returns the disk and the directory of an open log, unless a disk fault prevents access to its files.
    pub(crate) fn files_of(&self, log: LogId) -> Option<(&MemDisk, &Path)> {
        if self.has_failed_disk() {
            return None;
        }
        Some((&self.disk, self.opened(log)?.path.as_path()))
    }

    /// Removes a hint that must not decide whether a log may have gaps.
    pub(super) fn remove_cleaner_checkpoints(&self) {
        for log_dir in self.plan.log_dirs {
            // The file may not exist yet.
            let _ = self.disk.remove_file(&Path::new(log_dir).join("cleaner-offset-checkpoint"));
        }
    }

    /// Returns whether the disk is full or fails.
    pub(crate) const fn has_disk_fault(&self) -> bool {
        self.disk_faults.capacity_bytes.is_some() || self.has_failed_disk()
    }

    /// Records that the files of a log were damaged from `offset` on.
    pub(crate) fn on_damaged(&mut self, log: LogId, offset: Offset) {
        self.log_history.damaged.entry(log).and_modify(|first| *first = offset.min(*first)).or_insert(offset);
    }

    /// Returns whether the node's health reports that it cannot serve some records of a log.
    #[expect(clippy::wildcard_enum_match_arm, reason = "no other problem concerns the records of a replica")]
    pub(crate) fn reports_problem_with(&self, log: LogId) -> bool {
        let Some(node) = self.node() else { return false };
        let topic = node.image().topics.by_id(log.topic_id).map(|topic| &topic.name);
        node.problems().any(|problem| match problem {
            NodeProblem::Damage(DamageProblem {
                name, outlook: Outlook::Repairing | Outlook::Unrepairable, ..
            })
            | NodeProblem::ReplicaOffline(ReplicaProblem { name, .. }) => {
                (Some(&name.topic), name.partition) == (topic, log.partition)
            }
            _ => false,
        })
    }

    /// Returns the number of offsets that the node reports as damaged beyond repair.
    pub(crate) fn unrepairable_offsets(&self) -> u64 {
        let offsets = |problem| match problem {
            NodeProblem::Damage(DamageProblem { offsets, outlook: Outlook::Unrepairable, .. }) => {
                offsets.end.distance_from(offsets.start)
            }
            _ => 0,
        };
        self.node().map_or(0, |node| node.problems().map(offsets).sum())
    }

    /// Returns the error of a read that meets damage at `offset`.
    pub(crate) fn read_error(&self, log: LogId, offset: Offset) -> Option<StorageError> {
        let error = self.process.as_ref()?.manager.load_records(log, offset, 1).err()?;
        (error.kind == StorageErrorKind::Corrupt).then_some(error)
    }

    /// `false-health`: reports damage that the node has found although its disk was never damaged.
    pub(super) fn check_damage_event(&mut self, part: &PartitionName, change: &DamageChange) {
        if !matches!(change, DamageChange::Found { .. } | DamageChange::Rebuilt { .. }) {
            return;
        }

        // The event has only the topic's name, and the topic may have been deleted since.
        let is_named = |log: &LogId| {
            let topic = self.node().and_then(|node| node.image().topics.by_id(log.topic_id));
            log.partition == part.partition && topic.is_none_or(|topic| topic.name == part.topic)
        };
        if self.log_history.harmed().any(is_named) {
            return;
        }

        if self.plan.drops_fsyncs {
            // The losses in indexes and snapshots are not tracked.
            self.unverified_damage.insert(part.to_string());
        } else {
            let detail = format!("node {} reports damage in the intact log of {part}: {change:?}", self.node_id());
            self.anomalies.push(Anomaly { name: "false-health", detail });
        }
    }
}
