//! Moves withdrawals through the states that the parent module lists.

use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_storage_api::log::{DiskJob, LogDirUsage};

use super::{Reason, State, Withdrawals};
use crate::broker::channel::Purpose;
use crate::broker::replication::dir_assignments::DirAssignments;
use crate::broker::replication::fetchers::Fetchers;
use crate::broker::shared::Shared;
use crate::broker::storage::log_dirs::has_room;
use crate::broker::storage::logs::Logs;
use crate::broker::storage::moves::Moves;
use crate::broker::storage::repairs::Repairs;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind, StallKind};
use crate::metadata::LOST_DIRECTORY;
use crate::replica::Replica;

/// The interval for measuring free space and for retrying rejected requests and failed disk jobs.
const CHECK_INTERVAL_MS: i64 = 5_000;

/// The withdrawals, together with the components that a transition uses.
pub(crate) struct WithdrawalHandle<'a> {
    pub(crate) withdrawals: &'a mut Withdrawals,
    pub(crate) shared: &'a mut Shared,
    pub(crate) assignments: &'a mut DirAssignments,
    pub(crate) fetchers: &'a mut Fetchers,
    pub(crate) logs: &'a mut Logs,
    pub(crate) repairs: &'a Repairs,
    pub(crate) moves: &'a Moves,
}

impl WithdrawalHandle<'_> {
    /// Handles a write of `needed_bytes` that failed on a full disk. The replica leaves the ISR if the other
    /// replicas can accept `acks=all` writes without it.
    pub(crate) fn hand_over_full_replica(&mut self, log: LogId, needed_bytes: u64, cx: &mut Context<'_>) {
        let isr = cx.image.partition(log).map_or(&[][..], |partition| &partition.isr);
        let is_dispensable = |replica: &Replica| replica.is_dispensable() || replica.is_dispensable_follower(isr);
        if !self.withdrawals.states.contains_key(&log) && self.shared.replicas.get(log).is_some_and(is_dispensable) {
            if let Some(leader) = self.shared.replicas.get_mut(log).filter(|replica| replica.is_leader()) {
                leader.keep_records_for_successor(cx.now.mono);
            }

            self.enter(log, State::HandingOver { needed_bytes }, cx);
            self.report_directory(log, cx);
        }
    }

    /// Makes a leader with a damaged log give up its leadership, if the other replicas can accept `acks=all` writes
    /// without it.
    pub(crate) fn hand_over_damaged_replica(&mut self, log: LogId, cx: &mut Context<'_>) {
        if !self.withdrawals.states.contains_key(&log)
            && self.shared.replicas.get(log).is_some_and(Replica::is_dispensable)
        {
            self.enter(log, State::Repairing { is_accepted: false }, cx);
            self.report_directory(log, cx);
        }
    }

    /// Makes a leader give up its leadership because of a stall, if `min_remaining` other replicas are in sync. The
    /// caller must then call [`Self::send_assignments`].
    pub(crate) fn hand_over_stalled_replica(
        &mut self,
        log: LogId,
        kind: StallKind,
        min_remaining: usize,
        cx: &mut Context<'_>,
    ) {
        if !self.withdrawals.states.contains_key(&log) {
            self.enter(log, State::Stalled { kind, min_remaining, is_accepted: false }, cx);
            self.assignments.queue(log);
        }
    }

    /// Handles a replica that has gone offline.
    pub(crate) fn on_replica_failed(&mut self, log: LogId, cx: &mut Context<'_>) {
        // Replace a corrupt log only once. If the replacement is corrupt too, further attempts would only fill the disk
        // with stray logs.
        let is_replacement = self.withdrawals.states.remove(&log) == Some(State::Refetching);
        if self.shared.replicas.get(log).is_some_and(Replica::is_corrupt) && !is_replacement {
            self.enter(log, State::Corrupt { is_accepted: false }, cx);
            self.advance(log, cx);
        }
    }

    /// Moves a withdrawal to its next state, if the partition's current metadata allows it.
    pub(crate) fn advance(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(partition) = cx.image.partition(log) else { return };
        let node = cx.config.node_id;
        match self.withdrawals.states.get(&log).copied() {
            // Restore a healthy replica that is still assigned to `LOST`. The assignment is left over from before a
            // restart, or from a request whose response was lost.
            None if partition.is_lost(node) && self.shared.replicas.get(log).is_some_and(Replica::is_online) => {
                self.restore(log, cx);
            }
            Some(State::AwaitingSpace { .. } | State::Refetching) if partition.leader.is_none() => {
                self.restore(log, cx);
            }
            Some(State::Repairing { .. })
                if partition.leader.is_none() || !self.repairs.is_pending(log, &self.shared.replicas) =>
            {
                self.restore(log, cx);
            }
            Some(State::Corrupt { is_accepted }) => {
                // Do not replace the corrupt log without a live in-sync replica elsewhere: it may hold the only copy of
                // committed records.
                if partition.leader.is_none() || partition.isr == [node] {
                    return;
                }

                let is_electable = partition.isr.contains(&node) || partition.eligible_leader_replicas.contains(&node);
                if !is_accepted || is_electable {
                    self.report_directory(log, cx);
                } else if partition.is_lost(node) {
                    self.replace_log(log, cx);
                }
            }
            None | Some(_) => {}
        }
    }

    /// Called when the controller has accepted `directory` for a replica. Returns a reason if the replica must resign.
    pub(crate) fn on_directory_accepted(
        &mut self,
        log: LogId,
        directory: Uuid,
        cx: &mut Context<'_>,
    ) -> Option<Reason> {
        let (next, reason) = match (*self.withdrawals.states.get(&log)?, directory == LOST_DIRECTORY) {
            (State::HandingOver { needed_bytes }, true) => (State::AwaitingSpace { needed_bytes }, Reason::DiskFull),
            (State::Repairing { is_accepted: false }, true) => {
                (State::Repairing { is_accepted: true }, Reason::Damaged)
            }
            (State::Corrupt { is_accepted: false }, true) => (State::Corrupt { is_accepted: true }, Reason::Corrupt),
            (State::Stalled { kind, min_remaining, is_accepted: false }, true) => {
                (State::Stalled { kind, min_remaining, is_accepted: true }, Reason::Stalled)
            }
            (State::Restoring, false) => {
                self.withdrawals.forget(log);
                return None;
            }
            _ => return None,
        };
        self.enter(log, next, cx);
        Some(reason)
    }

    /// Measures free space and retries failed steps. Runs periodically while any replica is withdrawn or being
    /// restored.
    pub(crate) fn check(&mut self, cx: &mut Context<'_>) {
        self.withdrawals.is_check_scheduled = false;
        if self.shared.is_stopping() {
            return;
        }

        let is_request_pending = self.shared.channel.is_in_flight(&Purpose::Directories);
        let states: Vec<_> = self.withdrawals.states.iter().map(|(log, state)| (*log, *state)).collect();
        for (log, state) in states {
            self.schedule_check(cx);
            if self.withdrawals.is_awaiting_space(log) {
                self.fetchers.query_leader_log_start(log, &self.shared.replicas);
            }

            match state {
                State::HandingOver { .. } | State::Repairing { is_accepted: false } | State::Restoring
                    if !is_request_pending =>
                {
                    self.restore(log, cx)
                }
                State::AwaitingSpace { .. } if self.withdrawals.measurement.is_none() => {
                    let ticket = cx.tickets.next();
                    self.withdrawals.measurement = Some(ticket);
                    cx.effects.push(Effect::Disk(DiskJob::DescribeLogDirs(ticket)));
                }
                State::Repairing { .. } | State::Corrupt { .. } => self.advance(log, cx),
                State::HandingOver { .. }
                | State::AwaitingSpace { .. }
                | State::Stalled { .. }
                | State::Replacing
                | State::Refetching
                | State::Restoring => {}
            }
        }
    }

    /// Restores the replicas whose log directory has free space again.
    pub(crate) fn on_free_space_measured(&mut self, directories: &[LogDirUsage], cx: &mut Context<'_>) {
        self.withdrawals.measurement = None;

        let has_space = |(log, state): (&LogId, &State)| {
            let State::AwaitingSpace { needed_bytes } = *state else { return None };
            let id = self.shared.replicas.get(*log)?.log_dir();
            has_room(directories, id, needed_bytes).then_some(*log)
        };

        let logs: Vec<LogId> = self.withdrawals.states.iter().filter_map(has_space).collect();
        for log in logs {
            self.restore(log, cx);
        }
    }

    /// Continues after the log that should replace a corrupt one has opened as an empty log, or has failed to.
    pub(crate) fn on_replacement_opened(&mut self, log: LogId, is_empty: bool, cx: &mut Context<'_>) {
        self.enter(log, if is_empty { State::Refetching } else { State::Corrupt { is_accepted: true } }, cx);
    }

    /// Restores a replacement replica once it has reached the leader's high watermark.
    ///
    /// The replica stays withdrawn until then, because the leader may still be tracking the corrupt log's end offset.
    /// Based on that stale offset, the leader could add the replica to the ISR before it has caught up.
    pub(crate) fn restore_if_caught_up(&mut self, log: LogId, high_watermark: Offset, cx: &mut Context<'_>) {
        if self.withdrawals.states.get(&log) == Some(&State::Refetching)
            && self.shared.replicas.get(log).is_some_and(|replica| replica.next_offset() >= high_watermark)
        {
            self.restore(log, cx);
        }
    }

    /// Reports a replica's directory to the controller, if it differs from the metadata.
    pub(crate) fn report_directory(&mut self, log: LogId, cx: &Context<'_>) {
        self.assignments.queue(log);
        self.send_assignments(cx);
    }

    /// Sends the queued directory assignments.
    pub(crate) fn send_assignments(&mut self, cx: &Context<'_>) {
        let assign = |log, replicas: &_| {
            self.withdrawals.assignment(log, self.moves.directory_to_report(log, replicas), replicas, cx)
        };
        self.assignments.send(assign, self.shared, cx);
    }

    fn replace_log(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(replica) = self.shared.replicas.get(log) else { return };
        // Wait for the old log's flush, because its report is not ordered with the jobs below.
        if replica.is_flushing() || self.shared.is_stopping() {
            return;
        }

        // The offline replica stays until the new log is open, so that the results of the old log's pending disk jobs
        // do not reach the new replica.
        self.logs.replace(replica, cx);
        self.enter(log, State::Replacing, cx);
    }

    /// Puts a replica back into service.
    pub(crate) fn restore(&mut self, log: LogId, cx: &mut Context<'_>) {
        let previous = self.withdrawals.states.get(&log).copied();
        self.enter(log, State::Restoring, cx);

        if let (
            Some(
                State::AwaitingSpace { .. }
                | State::Repairing { is_accepted: true }
                | State::Stalled { is_accepted: true, .. }
                | State::Refetching,
            ),
            Some(replica),
        ) = (previous, self.shared.replicas.get(log))
        {
            let part = replica.name.clone();
            cx.events.report(Cause::Node, || EventKind::ReplicaRestored { part });
            self.fetchers.follow_leader(log, self.shared);
        }

        self.report_directory(log, cx);
    }

    fn enter(&mut self, log: LogId, state: State, cx: &mut Context<'_>) {
        self.withdrawals.states.insert(log, state);
        self.schedule_check(cx);
    }

    fn schedule_check(&mut self, cx: &mut Context<'_>) {
        if !core::mem::replace(&mut self.withdrawals.is_check_scheduled, true) {
            cx.timers.set(cx.now.mono.plus_ms(CHECK_INTERVAL_MS), Timer::Withdrawals);
        }
    }
}
