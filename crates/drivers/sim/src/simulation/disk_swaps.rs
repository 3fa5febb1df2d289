//! Faults that destroy part or all of one machine's data: an empty disk, an outdated disk, or damage to a file of the
//! metadata log. They are injected only while the other machines have intact copies, so no acknowledged
//! record may be lost.

use ottla_collections::OrdMap;
use ottla_engine::Node;
use ottla_engine::metadata::Partition;
use ottla_protocol::ids::LogId;

use super::machine::{FileDamage, VERIFY_METADATA_MS};
use super::{CLOSED_WITHIN_US, Machine, Simulation};
use crate::history::MachineFault;
use crate::random::Random;

/// The time after which a running node has certainly noticed damage to its metadata log, in µs.
const NOTICED_WITHIN_US: u64 = 2_000 * VERIFY_METADATA_MS;
/// The time that a node may take to learn that storage has opened a log, in µs.
const REPORTED_WITHIN_US: u64 = 2_000;

#[derive(Debug)]
pub(super) struct DiskSwaps {
    random: Random,
    /// The machine whose metadata log was damaged last, and when.
    last_damage: Option<(usize, u64)>,
    /// The machines that have had an empty disk, and whether their replicas are in log directories that are gone.
    emptied: OrdMap<usize, bool>,
    /// The logs with an open [`MachineFault::MissingLog`] window, each with its machine.
    missing_logs: Vec<(usize, LogId)>,
}

impl DiskSwaps {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            random: Random::stream(seed, "disk swaps"),
            last_damage: None,
            emptied: OrdMap::new(),
            missing_logs: Vec::new(),
        }
    }
}

impl Simulation {
    /// May swap a machine's disk or damage its metadata log. Returns whether a fault was injected.
    pub(super) fn maybe_swap_or_damage(&mut self, at: usize) -> bool {
        let is_planned = self.plan.swaps_disks || self.plan.damages_metadata;

        // A sole voter's log is the only one that the quorum can use.
        let is_sole_voter = self.plan.voters == 1 && at == 0;
        if !is_planned || is_sole_voter || !self.is_metadata_replicated() {
            return false;
        }

        let is_in_sync = self.metadata.partitions().all(|(.., it)| it.isr.len() == it.replicas.len().max(3));
        if self.plan.swaps_disks && is_in_sync && !self.damage.is_outstanding() && self.disk_swaps.random.chance(1, 2) {
            self.swap_disk(at);
        } else if self.plan.damages_metadata && self.disk_swaps.random.chance(2, 3) {
            self.damage_metadata(at);
        } else {
            return false;
        }

        true
    }

    /// Returns whether all nodes are serving and have the same, intact metadata log.
    pub(super) fn is_metadata_replicated(&self) -> bool {
        let status =
            |machine: &Machine| if machine.is_serving() { machine.node().map(Node::metadata_status) } else { None };
        let Some(first) = self.machines.first().and_then(status) else { return false };

        let is_noticed = self.disk_swaps.last_damage.is_none_or(|(at, damaged_at)| {
            let started_at = self.machines[at].started_at().unwrap_or(self.now);
            damaged_at.max(started_at) + NOTICED_WITHIN_US <= self.now && !self.pauses.is_paused(at)
        });
        is_noticed
            && self.machines.iter().map(status).all(|status| {
                status.is_some_and(|status| {
                    (status.quorum.epoch, status.quorum.log_end_offset) == (first.quorum.epoch, first.applied_offset)
                        && !status.quorum.is_recovering
                        && !status.quorum.is_damaged
                })
            })
    }

    /// Crashes a machine, or all machines, and restarts this one with an empty or an outdated disk.
    fn swap_disk(&mut self, at: usize) {
        let is_whole_cluster = self.disk_swaps.random.chance(1, 2);
        for machine in (0..self.machines.len()).filter(|machine| *machine == at || is_whole_cluster) {
            let downtime_us = self.disk_swaps.random.between(CLOSED_WITHIN_US, 2_500_000);
            self.crash_for(machine, downtime_us);
        }

        if self.disk_swaps.random.chance(1, 3) || !self.machines[at].restore_old_disk(self.now) {
            self.empty_disk(at);
        }
        self.disk_swaps.emptied.entry(at).and_modify(|is_gone| *is_gone = true);
    }

    /// Gives a stopped machine an empty disk.
    pub(super) fn empty_disk(&mut self, at: usize) {
        self.machines[at].log_fault(self.now, format_args!("the disk is empty"));
        self.machines[at].replace_disk();
        if self.plan.is_broker(at) {
            self.disk_swaps.emptied.insert(at, true);
        }
    }

    /// Counts a log directory that is gone as a failed disk, until the node has re-created its logs. Those replicas are
    /// offline until then, and return KAFKA_STORAGE_ERROR.
    pub(super) fn track_emptied_disks(&mut self) {
        let gone = self.disk_swaps.emptied.iter().filter(|(_, is_gone)| **is_gone).map(|(at, _)| *at);
        for at in gone.collect::<Vec<_>>() {
            self.open_fault_window(at, MachineFault::DiskFailed);

            let machine = &self.machines[at];
            let is_missing = |(log, _, partition): (_, _, &Partition)| {
                partition.replicas.contains(&machine.node_id()) && machine.end_of(log).is_none()
            };

            // A replica that has been deleted or moved away stays offline until the node learns of that.
            if machine.is_serving() && self.metadata.is_up_to_date(at) && !self.metadata.partitions().any(is_missing) {
                // The new disk may have failed in the meantime, which lasts until the next restart.
                if !machine.has_failed_disk() {
                    self.close_fault_windows(at, MachineFault::DiskFailed, self.now + REPORTED_WITHIN_US);
                }
                self.disk_swaps.emptied.insert(at, false);
            }
        }
    }

    /// Opens a fault window for each withdrawn replica that has no log when its node becomes ready. The node cannot
    /// tell whether it has lost that log, so it creates it only once another replica leads.
    pub(super) fn note_missing_logs(&mut self, at: usize) {
        let machine = &self.machines[at];
        let withdrawn = self.metadata.partitions().filter(|(.., partition)| partition.is_lost(machine.node_id()));
        for log in withdrawn.map(|(log, ..)| log).filter(|log| machine.end_of(*log).is_none()).collect::<Vec<_>>() {
            self.open_fault_window(at, MachineFault::MissingLog(log));
            self.disk_swaps.missing_logs.push((at, log));
        }
    }

    /// Closes those windows once the logs exist.
    pub(super) fn track_missing_logs(&mut self) {
        let created =
            self.disk_swaps.missing_logs.extract_if(.., |(at, log)| self.machines[*at].end_of(*log).is_some());
        for (at, log) in created.collect::<Vec<_>>() {
            self.close_fault_windows(at, MachineFault::MissingLog(log), self.now + REPORTED_WITHIN_US);
        }
    }

    /// Damages a file, after which the node keeps running, shuts down or crashes.
    fn damage_metadata(&mut self, at: usize) {
        let random = &mut self.disk_swaps.random;
        let files = self.machines[at].metadata_files();
        let file = random.pick(&files);
        let damage = *random.pick(&FileDamage::ALL);
        self.machines[at].damage_metadata(self.now, file, damage, random.next());
        self.disk_swaps.last_damage = Some((at, self.now));

        match random.below(3) {
            0 if !self.pauses.is_paused(at) => self.stop(at),
            1 => {
                let downtime_us = random.between(CLOSED_WITHIN_US, 800_000);
                self.crash_for(at, downtime_us);
            }
            _ => {}
        }
    }
}
