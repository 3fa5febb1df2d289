//! Withdraws a replica from its partition while its disk is full or its log is corrupt, and restores it afterwards.
//!
//! A leader cannot remove itself from the ISR with AlterPartition. Instead the broker assigns the replica to the `LOST`
//! directory (AssignReplicasToDirs, KIP-858). The controller then removes the replica from the ISR and elects another
//! leader. Until the broker reports the real directory again, the replica cannot be elected, even as preferred leader.
//!
//! | state | event | next |
//! |---|---|---|
//! | none | an ISR member's disk is full, and `min.insync.replicas` other replicas are in sync | `HandingOver` |
//! | `HandingOver` | the controller accepts | `AwaitingSpace`; the replica stops leading and does not fetch |
//! | `HandingOver` | the periodic check finds that the request has failed | `Restoring` |
//! | `AwaitingSpace` | the disk has free space, or the partition has no leader | `Restoring` |
//! | none | the repair of a leader's log takes long, and `min.insync.replicas` other replicas are in sync | `Repairing` |
//! | `Repairing` | the repair ends, no replica can help, the request has failed, or the partition has no leader | `Restoring` |
//! | none | a replica goes offline because its log is corrupt or it has violated an invariant | `Corrupt` |
//! | `Corrupt` | the controller has accepted, and another replica leads | `Replacing`; the log is kept as a stray |
//! | `Replacing` | an empty log is open | `Refetching` |
//! | `Refetching` | the new log has reached the leader's high watermark, or the partition has no leader | `Restoring` |
//! | `Restoring` | the controller accepts the real directory | none |
//!
//! Every handover shrinks the ISR, so brokers with full disks cannot pass leadership back and forth forever. See
//! `docs/adr/0011-replica-withdrawal.md`.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use ottla_protocol::ids::{Offset, Uuid};
use ottla_protocol::log::{DiskJob, LogDirUsage, LogId, LogState, StorageError, Ticket};

use super::Broker;
use super::channel::Purpose;
use super::lifecycle::BrokerState;
use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::event::{Cause, EventKind};
use crate::metadata::{HostedPartition, LOST_DIRECTORY, Partition, topic_config};
use crate::replica::{Advance, Replica};

/// The interval for measuring free space and for retrying rejected requests and failed disk jobs.
const CHECK_INTERVAL_MS: i64 = 5_000;
/// A replica is restored once the disk has space for the failed write plus some headroom. The headroom is 1% of the
/// volume's size, but at most this many bytes. Without headroom, the replica would soon have to withdraw again.
const MAX_HEADROOM_BYTES: u64 = 64 << 20;

const DISK_FULL: &str =
    "The disk is full, so the other in-sync replicas take over. This replica rejoins when space is freed.";
const LOG_DAMAGED: &str =
    "The log is damaged, so another in-sync replica takes over. This replica rejoins when it has been repaired.";
const LOG_CORRUPT: &str = "The log is corrupt. It is kept as a -stray directory and replicated again from the leader.";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// `needed_bytes` is the size of the write that failed.
    HandingOver {
        needed_bytes: u64,
    },
    AwaitingSpace {
        needed_bytes: u64,
    },
    Repairing {
        is_accepted: bool,
    },
    Corrupt {
        is_accepted: bool,
    },
    Replacing,
    Refetching,
    Restoring,
}

/// The replicas that are being withdrawn, are withdrawn, or are being restored.
#[derive(Debug, Default)]
pub(super) struct Withdrawals {
    states: BTreeMap<LogId, State>,
    is_check_scheduled: bool,
    /// The pending measurement of free space.
    measurement: Option<Ticket>,
}

impl Withdrawals {
    /// Returns whether the replica should be assigned to the `LOST` directory.
    pub(super) fn is_withdrawn(&self, log: LogId) -> bool {
        self.states.get(&log).is_some_and(|state| *state != State::Restoring)
    }

    /// Returns whether the replica's real directory must be reported regardless of the local metadata. The local
    /// metadata is stale if the metadata log is on the same full disk.
    pub(super) fn is_restoring(&self, log: LogId) -> bool {
        self.states.get(&log) == Some(&State::Restoring)
    }

    /// Returns whether the replica is waiting for disk space. Such a replica does not fetch. Otherwise it could rejoin
    /// the ISR of an idle partition and then stall the next write.
    pub(super) fn is_awaiting_space(&self, log: LogId) -> bool {
        matches!(self.states.get(&log), Some(State::AwaitingSpace { .. }))
    }

    /// Returns the withdrawn replicas, each with the cause.
    pub(super) fn reasons(&self) -> impl Iterator<Item = (LogId, &str)> {
        self.states.iter().filter_map(|(log, state)| match state {
            State::HandingOver { .. } | State::AwaitingSpace { .. } => Some((*log, "the disk is full")),
            State::Corrupt { .. } => Some((*log, "the log is corrupt, and is replaced once another replica leads")),
            State::Repairing { .. } => Some((*log, "damaged records are being repaired")),
            State::Replacing | State::Refetching => Some((*log, "the log is being replicated again")),
            State::Restoring => None,
        })
    }

    pub(super) fn requested(&self, ticket: Ticket) -> bool {
        self.measurement == Some(ticket)
    }

    pub(super) fn forget(&mut self, log: LogId) {
        self.states.remove(&log);
    }
}

impl Broker {
    /// Handles a write of `needed_bytes` that failed on a full disk. The replica leaves the ISR if the other
    /// replicas can accept `acks=all` writes without it.
    pub(super) fn hand_over_full_replica(&mut self, log: LogId, needed_bytes: u64, cx: &mut Context<'_>) {
        let isr = partition_of(log, cx).map_or(&[][..], |partition| &partition.isr);
        let is_dispensable = |replica: &Replica| replica.is_dispensable() || replica.is_dispensable_follower(isr);
        if !self.withdrawals.states.contains_key(&log) && self.replicas.get(log).is_some_and(is_dispensable) {
            self.enter(log, State::HandingOver { needed_bytes }, cx);
            self.report_directory(log, cx);
        }
    }

    /// Makes a leader with a damaged log give up its leadership, if the other replicas can accept `acks=all` writes
    /// without it.
    pub(super) fn hand_over_damaged_replica(&mut self, log: LogId, cx: &mut Context<'_>) {
        if !self.withdrawals.states.contains_key(&log) && self.replicas.get(log).is_some_and(Replica::is_dispensable) {
            self.enter(log, State::Repairing { is_accepted: false }, cx);
            self.report_directory(log, cx);
        }
    }

    /// Handles a replica that has gone offline.
    pub(super) fn on_replica_failed(&mut self, log: LogId, cx: &mut Context<'_>) {
        // Replace a corrupt log only once. If the replacement is corrupt too, further attempts would only fill the disk
        // with stray logs.
        let is_replacement = self.withdrawals.states.remove(&log) == Some(State::Refetching);
        if self.replicas.get(log).is_some_and(Replica::is_corrupt) && !is_replacement {
            self.enter(log, State::Corrupt { is_accepted: false }, cx);
            self.advance_withdrawal(log, cx);
        }
    }

    /// Moves a withdrawal to its next state, if the partition's current metadata allows it.
    pub(super) fn advance_withdrawal(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(partition) = partition_of(log, cx) else { return };
        match self.withdrawals.states.get(&log).copied() {
            // Restore a healthy replica that is still assigned to `LOST`. The assignment is left over from before a
            // restart, or from a request whose response was lost.
            None if partition.is_lost(self.node) && self.replicas.get(log).is_some_and(Replica::is_online) => {
                self.restore(log, cx);
            }
            Some(State::AwaitingSpace { .. } | State::Refetching) if partition.leader.is_none() => {
                self.restore(log, cx);
            }
            Some(State::Repairing { .. }) if partition.leader.is_none() || !self.is_repair_pending(log) => {
                self.restore(log, cx);
            }
            Some(State::Corrupt { is_accepted }) => {
                // Do not replace the corrupt log without a live in-sync replica elsewhere: it may hold the only copy of
                // committed records.
                if partition.leader.is_none() || partition.isr == [self.node] {
                    return;
                }
                let is_electable =
                    partition.isr.contains(&self.node) || partition.eligible_leader_replicas.contains(&self.node);
                if !is_accepted || is_electable {
                    self.report_directory(log, cx);
                } else if partition.is_lost(self.node) {
                    self.replace_log(log, cx);
                }
            }
            None | Some(_) => {}
        }
    }

    /// Called when the controller has accepted `directory` for a replica.
    pub(super) fn on_directory_accepted(&mut self, log: LogId, directory: Uuid, cx: &mut Context<'_>) {
        match (self.withdrawals.states.get(&log).copied(), directory == LOST_DIRECTORY) {
            (Some(State::HandingOver { needed_bytes }), true) => {
                self.enter(log, State::AwaitingSpace { needed_bytes }, cx);
                self.resign(log, DISK_FULL, cx);
            }
            (Some(State::Repairing { is_accepted: false }), true) => {
                self.enter(log, State::Repairing { is_accepted: true }, cx);
                self.resign(log, LOG_DAMAGED, cx);
            }
            (Some(State::Corrupt { is_accepted: false }), true) => {
                self.enter(log, State::Corrupt { is_accepted: true }, cx);
                self.resign(log, LOG_CORRUPT, cx);
                self.advance_withdrawal(log, cx);
            }
            (Some(State::Restoring), false) => self.withdrawals.forget(log),
            _ => {}
        }
    }

    /// Measures free space and retries failed steps. Runs periodically while any replica is withdrawn or being
    /// restored.
    pub(super) fn check_withdrawals(&mut self, cx: &mut Context<'_>) {
        self.withdrawals.is_check_scheduled = false;
        if self.state == BrokerState::Stopping {
            return;
        }
        let is_request_pending = self.channel.is_in_flight(&Purpose::Directories);
        let states: Vec<_> = self.withdrawals.states.iter().map(|(log, state)| (*log, *state)).collect();
        for (log, state) in states {
            self.schedule_withdrawal_check(cx);
            if self.withdrawals.is_awaiting_space(log) {
                self.query_leader_log_start(log);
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
                State::Repairing { .. } | State::Corrupt { .. } => self.advance_withdrawal(log, cx),
                State::HandingOver { .. }
                | State::AwaitingSpace { .. }
                | State::Replacing
                | State::Refetching
                | State::Restoring => {}
            }
        }
    }

    /// Restores the replicas whose log directory has free space again.
    pub(super) fn on_free_space_measured(&mut self, directories: &[LogDirUsage], cx: &mut Context<'_>) {
        self.withdrawals.measurement = None;
        let has_space = |(log, state): (&LogId, &State)| {
            let State::AwaitingSpace { needed_bytes } = *state else { return None };
            let id = self.replicas.get(*log)?.log_dir();
            let usage = directories.iter().find(|directory| Some(directory.id) == id);
            // If free space cannot be measured, restore the replica and let the next write test it.
            let space = usage.and_then(|usage| usage.total_bytes.zip(usage.usable_bytes));
            let is_enough = |(total, usable): (u64, u64)| usable >= needed_bytes + MAX_HEADROOM_BYTES.min(total / 100);
            space.is_none_or(is_enough).then_some(*log)
        };
        let logs: Vec<LogId> = self.withdrawals.states.iter().filter_map(has_space).collect();
        for log in logs {
            self.restore(log, cx);
        }
    }

    /// If `result` is the empty log that replaces a corrupt log, creates a new replica in the `Opening` state.
    pub(super) fn adopt_replacement(
        &mut self,
        log: LogId,
        result: &Result<LogState, StorageError>,
        cx: &mut Context<'_>,
    ) {
        if self.withdrawals.states.get(&log) != Some(&State::Replacing) {
            return;
        }
        let topic = cx.image.topics.by_id(log.topic_id);
        let replica = topic.and_then(|topic| {
            let hosted = HostedPartition::of(topic, log.partition, self.node)?;
            Some(self.new_replica(&hosted, topic_config(cx.image, &self.properties, topic), cx))
        });
        match (replica, result) {
            (Some(replica), Ok(state)) if state.created => {
                cx.effects.push(Effect::Disk(DiskJob::Configure(log, replica.config.log.clone())));
                self.cleaner.forget(log, cx.timers);
                self.repairs.forget(log);
                self.replicas.insert(replica);
                self.enter(log, State::Refetching, cx);
            }
            (_, Ok(_)) => self.enter(log, State::Corrupt { is_accepted: true }, cx),
            (_, Err(error)) => {
                self.enter(log, State::Corrupt { is_accepted: true }, cx);
                self.on_storage_error(error, cx);
            }
        }
    }

    /// Restores a replacement replica once it has reached the leader's high watermark.
    ///
    /// The replica stays withdrawn until then, because the leader may still be tracking the corrupt log's end offset.
    /// Based on that stale offset, the leader could add the replica to the ISR before it has caught up.
    pub(super) fn restore_if_caught_up(&mut self, log: LogId, high_watermark: Offset, cx: &mut Context<'_>) {
        if self.withdrawals.states.get(&log) == Some(&State::Refetching)
            && self.replicas.get(log).is_some_and(|replica| replica.next_offset() >= high_watermark)
        {
            self.restore(log, cx);
        }
    }

    /// Marks withdrawn and offline followers as ineligible, so that the leader neither waits for them nor proposes them
    /// for the ISR.
    pub(super) fn exclude_withdrawn_followers(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(partition) = partition_of(log, cx) else { return };
        let image = cx.image;
        for node in partition.replicas.iter().filter(|node| !image.is_log_dir_online(**node, partition)) {
            self.with_replica(log, cx, |replica, done, cx| {
                (replica.on_broker_changed(*node, |_| false, cx.now, done, cx.effects, &mut cx.events), None)
            });
        }
    }

    /// Stops leading without waiting for the leader change to appear in the metadata. If the metadata log shares the
    /// full disk, this node cannot store that change.
    fn resign(&mut self, log: LogId, reason: &'static str, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| {
            let part = replica.name.clone();
            cx.events.report(Cause::Storage, || EventKind::ReplicaWithdrawn { part, reason });
            replica.resign(done);
            (Advance::default(), None)
        });
        self.on_leader_changed(log, cx);
    }

    fn replace_log(&mut self, log: LogId, cx: &mut Context<'_>) {
        // Wait for the old log's flush, because its report is not ordered with the jobs below.
        let replica = self.replicas.get(log).filter(|replica| !replica.is_flushing());
        let Some(replica) = replica.filter(|_| self.state != BrokerState::Stopping) else { return };
        // The offline replica stays until the new log is open, so that the results of the old log's pending disk jobs
        // do not reach the new replica.
        cx.effects.push(Effect::Disk(DiskJob::MarkStray(log)));
        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
        self.opening.insert(log);
        self.enter(log, State::Replacing, cx);
    }

    fn restore(&mut self, log: LogId, cx: &mut Context<'_>) {
        let previous = self.withdrawals.states.get(&log).copied();
        self.enter(log, State::Restoring, cx);
        if let Some(replica) = self.replicas.get_mut(log) {
            replica.was_withdrawn = true;
        }
        if let (
            Some(State::AwaitingSpace { .. } | State::Repairing { is_accepted: true } | State::Refetching),
            Some(replica),
        ) = (previous, self.replicas.get(log))
        {
            let part = replica.name.clone();
            cx.events.report(Cause::Node, || EventKind::ReplicaRestored { part });
            self.follow_leader(log);
        }
        self.report_directory(log, cx);
    }

    fn report_directory(&mut self, log: LogId, cx: &Context<'_>) {
        self.unreported_dirs.insert(log);
        self.send_dir_assignments(cx);
    }

    fn enter(&mut self, log: LogId, state: State, cx: &mut Context<'_>) {
        self.withdrawals.states.insert(log, state);
        self.schedule_withdrawal_check(cx);
    }

    fn schedule_withdrawal_check(&mut self, cx: &mut Context<'_>) {
        if !core::mem::replace(&mut self.withdrawals.is_check_scheduled, true) {
            cx.timers.set(cx.now.mono.plus_ms(CHECK_INTERVAL_MS), Timer::Withdrawals);
        }
    }
}

fn partition_of<'a>(log: LogId, cx: &Context<'a>) -> Option<&'a Partition> {
    cx.image.topics.by_id(log.topic_id)?.partition(log.partition)
}
