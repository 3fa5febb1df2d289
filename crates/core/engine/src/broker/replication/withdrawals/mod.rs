//! Withdraws a replica from its partition while it is unusable, and restores it afterwards.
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
//! | none | a leader's repair takes long, and `min.insync.replicas` other replicas are in sync | `Repairing` |
//! | `Repairing` | the repair ends, no replica can help, the request fails, or there is no leader | `Restoring` |
//! | none | a leader hangs, is slow or is unreachable ([`stalls`](super::stalls)) | `Stalled` |
//! | `Stalled` | the stall has ended, or the partition needs the replica | `Restoring` |
//! | none | a replica goes offline because its log is corrupt or it has violated an invariant | `Corrupt` |
//! | `Corrupt` | the controller has accepted, and another replica leads | `Replacing`; the log is kept as a stray |
//! | `Replacing` | an empty log is open | `Refetching` |
//! | `Refetching` | the new log has reached the leader's high watermark, or the partition has no leader | `Restoring` |
//! | `Restoring` | the controller accepts the real directory | none |
//!
//! Every handover shrinks the ISR, so brokers with full disks cannot pass leadership back and forth forever. See
//! `docs/adr/0011-replica-withdrawal.md`.

mod transitions;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::Ticket;

use super::dir_assignments::Assignment;
use crate::broker::storage::tiered;
use crate::context::Context;
use crate::interface::event::StallKind;
use crate::metadata::LOST_DIRECTORY;
use crate::replica::Replicas;

pub(crate) use transitions::WithdrawalHandle;

/// Why a replica is withdrawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    DiskFull,
    Damaged,
    Corrupt,
    Stalled,
}

impl Reason {
    pub(crate) const fn message(self) -> &'static str {
        match self {
            Self::DiskFull => {
                "The disk is full, so the other in-sync replicas take over. This replica rejoins when space is freed."
            }
            Self::Damaged => {
                "The log is damaged, so another in-sync replica takes over. This replica rejoins when it has been \
                 repaired."
            }
            Self::Stalled => {
                "This broker has a stall, so another in-sync replica takes over. This replica rejoins when the stall \
                 has ended."
            }
            Self::Corrupt => {
                "The log is corrupt. It is kept as a -stray directory and replicated again from the leader."
            }
        }
    }
}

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
    /// The controller must reject the withdrawal unless `min_remaining` live in-sync replicas remain.
    Stalled {
        kind: StallKind,
        min_remaining: usize,
        is_accepted: bool,
    },
    Replacing,
    Refetching,
    Restoring,
}

/// The replicas that are being withdrawn, are withdrawn, or are being restored.
#[derive(Debug, Default)]
pub(crate) struct Withdrawals {
    states: OrdMap<LogId, State>,
    is_check_scheduled: bool,
    /// The pending measurement of free space.
    measurement: Option<Ticket>,
}

impl Withdrawals {
    /// Returns whether the replica should be assigned to the `LOST` directory.
    pub(crate) fn is_withdrawn(&self, log: LogId) -> bool {
        self.states.get(&log).is_some_and(|state| *state != State::Restoring)
    }

    /// Returns whether the replica's corrupt log is being replaced by an empty one.
    pub(crate) fn is_replacing(&self, log: LogId) -> bool {
        self.states.get(&log) == Some(&State::Replacing)
    }

    /// Returns the directory to report for a replica, if any. A withdrawn or tiered replica is reported as
    /// `LOST_DIRECTORY`. Otherwise the directory that a move is waiting for (`moved`) is reported, or that of an online
    /// replica if the metadata has a different one.
    fn assignment(&self, log: LogId, moved: Option<Uuid>, replicas: &Replicas, cx: &Context<'_>) -> Option<Assignment> {
        let replica = replicas.get(log);
        if let Some(State::Stalled { min_remaining, .. }) = self.states.get(&log) {
            return Some(Assignment {
                directory: LOST_DIRECTORY,
                is_retried: true,
                min_remaining: Some(*min_remaining),
            });
        }

        let is_withdrawn = self.is_withdrawn(log);
        if is_withdrawn || replica.is_some_and(|replica| tiered::must_withdraw(replica, cx)) {
            // The periodic check decides whether to retry a withdrawal.
            let is_retried = !is_withdrawn || moved.is_some();
            return Some(Assignment { directory: LOST_DIRECTORY, is_retried, min_remaining: None });
        }

        if let Some(directory) = moved {
            return Some(Assignment::to(directory));
        }

        let directory = replica.filter(|replica| replica.is_online())?.log_dir()?;
        let known = cx.image.partition(log)?.directory_of(cx.config.node_id);

        // Report a restored replica regardless of the local metadata, which is stale if the metadata log is on the same
        // full disk.
        let is_restoring = self.states.get(&log) == Some(&State::Restoring);
        (known != Some(directory) || is_restoring).then_some(Assignment::to(directory))
    }

    /// Returns whether the replica is waiting for disk space. Such a replica does not fetch. Otherwise it could rejoin
    /// the ISR of an idle partition and then stall the next write.
    pub(crate) fn is_awaiting_space(&self, log: LogId) -> bool {
        matches!(self.states.get(&log), Some(State::AwaitingSpace { .. }))
    }

    /// Returns the withdrawn replicas, each with the cause.
    pub(crate) fn reasons(&self) -> impl Iterator<Item = (LogId, &str)> {
        self.states.iter().filter_map(|(log, state)| match state {
            State::HandingOver { .. } | State::AwaitingSpace { .. } => Some((*log, "the disk is full")),
            State::Corrupt { .. } => Some((*log, "the log is corrupt, and is replaced once another replica leads")),
            State::Repairing { .. } => Some((*log, "damaged records are being repaired")),
            State::Stalled { .. } => Some((*log, "the broker has a stall")),
            State::Replacing | State::Refetching => Some((*log, "the log is being replicated again")),
            State::Restoring => None,
        })
    }

    /// Returns the replicas that are withdrawn because of a stall.
    pub(crate) fn stalled(&self) -> impl Iterator<Item = (LogId, StallKind)> {
        let kind_of = |state: &State| if let State::Stalled { kind, .. } = state { Some(*kind) } else { None };
        self.states.iter().filter_map(move |(log, state)| Some((*log, kind_of(state)?)))
    }

    pub(crate) fn requested(&self, ticket: Ticket) -> bool {
        self.measurement == Some(ticket)
    }

    pub(crate) fn forget(&mut self, log: LogId) {
        self.states.remove(&log);
    }
}
