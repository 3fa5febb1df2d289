//! Injects random faults and tracks their fault windows.

use ottla_engine::metadata::SHARE_STATE_TOPIC;
use ottla_storage::{CrashKind, Operation};
use ottla_storage_api::remote::REMOTE_LOG_METADATA_TOPIC;

use super::machine::{Calls, DiskStall};
use super::plan::{DEAD_LETTER_TOPIC, IsolationFaults};
use super::{CLOSED_WITHIN_US, Machine, SPACE_SEEN_WITHIN_US, ScheduledEvent, Simulation};
use crate::client::ClientEvent;
use crate::history::{FaultWindow, MachineFault};

/// Time allowed for delayed requests to arrive after an isolation ends.
const CATCH_UP_WITHIN_US: u64 = 3_000_000;
/// The longest time for which a disk is slow or hangs in the work phase, in µs.
const DISK_STALL_MAX_US: u64 = 6_000_000;

impl Simulation {
    pub(super) fn schedule_fault(&mut self, end: u64) {
        let at = self.now + self.faults.between(self.plan.fault_every_us / 4, self.plan.fault_every_us * 2);
        if self.plan.has_faults && at < end {
            self.queue.push(at, ScheduledEvent::Fault);
        }
    }

    pub(super) fn inject_fault(&mut self) {
        if self.is_draining {
            return;
        }

        let at = self.random_machine();
        if !self.maybe_swap_or_damage(at)
            && !self.maybe_target_coordinator()
            && !self.maybe_lose_node(at)
            && !self.maybe_stall_disk(at)
            && !self.maybe_isolate(at)
            && !self.maybe_lose_power(at)
            && !self.maybe_black_out()
        {
            self.inject_machine_fault(at);
        }

        let end = self.now + self.plan.work_us;
        self.schedule_fault(end);
    }

    /// Makes a disk slow or lets it hang, if the plan allows it. Returns whether a fault was injected.
    fn maybe_stall_disk(&mut self, at: usize) -> bool {
        if !self.plan.stalls_disks || !self.faults.chance(1, 3) {
            return false;
        }

        let until = self.now + self.faults.between(100_000, DISK_STALL_MAX_US);
        let period_us = self.faults.chance(1, 3).then(|| self.faults.between(50_000, 700_000));
        let stall = DiskStall { period_us, ..self.random_hang(until) };
        self.machines[at].stall_disk(self.now, stall);
        self.history.excuses.record().fault_windows.push(FaultWindow {
            machine: at,
            kind: MachineFault::DiskStalled,
            from: self.now,
            until,
        });

        true
    }

    /// Picks a kind of system call and a log directory that hang.
    pub(super) fn random_hang(&mut self, until: u64) -> DiskStall {
        let calls = *self.faults.pick(&[Calls::All, Calls::WritesAndFlushes, Calls::Flushes, Calls::Reads]);
        let log_dirs: Vec<Option<usize>> = (0..self.plan.log_dirs.len()).map(Some).chain([None]).collect();
        DiskStall { calls, log_dir: *self.faults.pick(&log_dirs), period_us: None, until }
    }

    /// Pauses a machine or disrupts its network at random, if the plan allows it. Returns whether a fault was injected.
    fn maybe_isolate(&mut self, at: usize) -> bool {
        let IsolationFaults { pauses, partitions, delays } = self.plan.isolation;
        if !(pauses || partitions || delays) || self.faults.chance(1, 2) {
            return false;
        }

        match self.faults.below(3) {
            0 if pauses => self.pause(at),
            1 if partitions => self.inject_network_fault(at, true),
            2 if delays => self.inject_network_fault(at, false),
            _ => return false,
        }

        true
    }

    /// May cut a machine's power, so that it loses unflushed data. In two thirds of the power losses, all other nodes
    /// crash too and restart in any order. Returns whether a fault was injected.
    fn maybe_lose_power(&mut self, at: usize) -> bool {
        // Require at least two in-sync replicas everywhere, because a record that exists only on this machine could
        // legitimately be lost.
        let is_replicated = self.metadata.partitions().all(|(.., partition)| partition.isr.len() > 1);
        let is_possible = self.plan.loses_unflushed && is_replicated && self.machines.iter().all(Machine::is_serving);
        if !is_possible || self.damage.is_outstanding() || !self.faults.chance(1, 3) {
            return false;
        }

        let is_whole_cluster = self.faults.chance(2, 3);
        for machine in (0..self.machines.len()).filter(|machine| *machine == at || is_whole_cluster) {
            let kind =
                if machine == at { CrashKind::Power { reorders_dir_entries: false } } else { CrashKind::Process };
            self.machines[machine].log_fault(self.now, format_args!("crash: {kind:?}"));
            self.crash_as(machine, kind);

            let pause = self.faults.between(CLOSED_WITHIN_US, 2_500_000);
            self.queue.push(self.now + pause, ScheduledEvent::Boot { machine });
        }

        true
    }

    /// May cut the power of all machines, or of a random set of them, in the same instant. Returns whether a fault was
    /// injected.
    fn maybe_black_out(&mut self) -> bool {
        if self.plan.crash == CrashKind::Process || !self.plan.is_cluster() || !self.faults.chance(1, 3) {
            return false;
        }

        let is_total = self.faults.chance(1, 2);
        for at in 0..self.machines.len() {
            if self.machines[at].is_running() && (is_total || self.faults.chance(1, 2)) {
                let downtime_us = self.faults.between(CLOSED_WITHIN_US, 2_500_000);
                self.crash_for(at, downtime_us);
            }
        }

        true
    }

    /// Injects a disk fault, a graceful shutdown or a crash.
    fn inject_machine_fault(&mut self, at: usize) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        let is_serving = machine.is_serving() && !self.pauses.is_paused(at);
        let has_topics = is_serving && self.plan.is_broker(at);
        if has_topics && self.plan.drops_fsyncs && self.faults.chance(1, 2) {
            let ppm = u32::try_from(self.faults.between(50_000, 1_500_000)).unwrap_or(0);
            machine.drop_fsyncs(self.now, ppm);
        } else if is_serving && self.plan.fills_up && self.faults.chance(1, 2) {
            self.fill_disk(at);
        } else if has_topics && self.plan.has_disk_errors && self.faults.chance(1, 3) {
            self.break_disk(at);
        } else if is_serving && self.plan.has_crashes && self.faults.chance(1, 5) {
            self.stop(at);
        } else if machine.is_running() && self.plan.has_crashes {
            let pause = self.faults.between(CLOSED_WITHIN_US, 800_000);
            self.crash_for(at, pause);
        }
    }

    /// Crashes a machine's node, and starts it again after `downtime_us`.
    pub(super) fn crash_for(&mut self, at: usize, downtime_us: u64) {
        self.crash(at);
        self.queue.push(self.now + downtime_us, ScheduledEvent::Boot { machine: at });
    }

    /// Crashes a machine's node with the plan's crash kind.
    pub(super) fn crash(&mut self, at: usize) {
        self.crash_as(at, self.plan.crash);
    }

    /// Crashes a machine's node with the given crash kind.
    pub(super) fn crash_as(&mut self, at: usize, kind: CrashKind) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        machine.crash(kind);
        self.open_fault_window(at, MachineFault::Down);
        self.close_all(at);
        self.resume(at);
    }

    /// Starts a graceful shutdown of a machine's node.
    pub(super) fn stop(&mut self, at: usize) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        machine.stop(self.now, self.epoch_ms);
        self.open_fault_window(at, MachineFault::Down);
    }

    /// Picks the machine for the next fault.
    fn random_machine(&mut self) -> usize {
        match self.machines.len() {
            1 => 0,
            several => usize::try_from(self.faults.below(several as u64)).unwrap_or(0),
        }
    }

    pub(super) fn fill_disk(&mut self, at: usize) {
        let Some(machine) = self.machines.get_mut(at) else { return };
        let spare_bytes = self.faults.below(5_000);
        machine.fill_disk(self.now, spare_bytes);

        let freed_at = self.now + self.faults.between(100_000, 5_000_000);
        self.queue.push(freed_at, ScheduledEvent::SpaceFreed { machine: at, incarnation: machine.incarnation() });
        self.open_fault_window(at, MachineFault::DiskFull);
    }

    pub(super) fn free_disk(&mut self, at: usize, incarnation: u32) {
        if let Some(machine) = self.machines.get_mut(at).filter(|machine| machine.incarnation() == incarnation) {
            machine.free_disk(self.now);
            self.close_fault_windows(at, MachineFault::DiskFull, self.now + SPACE_SEEN_WITHIN_US);
        }
    }

    fn break_disk(&mut self, at: usize) {
        let operation = *self.faults.pick(&[Operation::Write, Operation::Sync, Operation::Read]);
        let mut logs = vec!["topic-", "topic-", "__consumer_offsets-"];
        logs.extend(self.plan.transactions.map(|_| "__transaction_state-"));
        logs.extend(self.plan.share_group.into_iter().flat_map(|_| [SHARE_STATE_TOPIC, DEAD_LETTER_TOPIC]));
        logs.extend(self.plan.tiering.map(|_| REMOTE_LOG_METADATA_TOPIC));

        let log = *self.faults.pick(&logs);
        let path = match self.plan.log_dirs {
            [_, others @ ..] if !others.is_empty() && self.faults.chance(3, 4) => {
                format!("{}/{log}", self.faults.pick(others))
            }
            _ => log.to_owned(),
        };
        if let Some(machine) = self.machines.get_mut(at) {
            machine.break_disk(self.now, operation, &path);
        }

        self.open_fault_window(at, MachineFault::DiskFailed);
    }

    pub(super) fn open_fault_window(&mut self, machine: usize, kind: MachineFault) {
        // If a window of the same kind is still open, extend it instead of opening a new one. The original start time
        // matters: the checkers excuse read errors on a topic that was created after a `DiskFull` window started,
        // because the topic's log may still be waiting for free space.
        let now = self.now;
        let mut last = self.fault_windows_mut(machine, kind).filter(|window| window.until >= now);
        if let Some(window) = last.next() {
            window.until = u64::MAX;
            return;
        }

        drop(last);
        self.history.excuses.record().fault_windows.push(FaultWindow { machine, kind, from: now, until: u64::MAX });
    }

    /// Records an `Isolated` fault window that ends `CATCH_UP_WITHIN_US` after `until`.
    pub(super) fn record_isolation(&mut self, machine: usize, until: u64) {
        let until = until + CATCH_UP_WITHIN_US;
        self.history.excuses.record().fault_windows.push(FaultWindow {
            machine,
            kind: MachineFault::Isolated,
            from: self.now,
            until,
        });
    }

    pub(super) fn close_fault_windows(&mut self, machine: usize, kind: MachineFault, until: u64) {
        for window in self.fault_windows_mut(machine, kind) {
            window.until = window.until.min(until);
        }
    }

    fn fault_windows_mut(&mut self, machine: usize, kind: MachineFault) -> impl Iterator<Item = &mut FaultWindow> {
        self.history
            .excuses
            .record()
            .fault_windows
            .iter_mut()
            .filter(move |window| window.machine == machine && window.kind == kind)
    }

    /// Starts the drain phase and ends all faults. A node with an offline log directory is restarted, as an operator
    /// would do.
    pub(super) fn drain(&mut self) {
        self.is_draining = true;
        self.broker_tasks.cancel_stop();
        self.network_faults.heal();
        self.heal_store();
        self.correct_clocks();

        for machine in 0..self.machines.len() {
            self.resume(machine);
        }

        for at in 0..self.machines.len() {
            let Some(machine) = self.machines.get_mut(at) else { continue };
            let has_failed = machine.has_failed_disk();
            machine.heal_disk();

            if has_failed {
                // A flush that has failed in the background takes its log directory offline only now.
                machine.run_housekeeping(self.now, self.epoch_ms);
            }

            if machine.has_offline_log_dir() && machine.is_serving() {
                self.stop(at);
            }
        }

        for machine in 0..self.machines.len() {
            self.close_fault_windows(machine, MachineFault::DiskFull, self.now + SPACE_SEEN_WITHIN_US);
        }

        for client in 0..self.clients.len() {
            self.deliver(client, ClientEvent::Wake);
        }
    }
}
