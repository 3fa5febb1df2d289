//! Moves replicas between this broker's log directories (KIP-113, KIP-858).
//!
//! The storage copies a log to a *future log* in steps ([`jobs`]), while the replica stays online.
//!
//! | phase | event | next |
//! |---|---|---|
//! | `Creating` | the future log exists, so that a restart resumes the move | `Copying` |
//! | `Copying` | a step reaches the end of the log | `Assigning` |
//! | `Assigning` | the controller accepts the target directory | `Assigned` |
//! | `Assigned` | the future log has caught up again, and has replaced the log | none |
//! | `Assigning`, `Assigned` | the replica goes offline | `Reverting` |
//! | any of the above | another directory is requested, or the move fails | `Reverting` |
//! | `Reverting` | the controller accepts the replica's own directory | `Discarding`, or `Copying` if still requested |
//! | any | the replica is deleted | `Discarding` |
//! | `Discarding` | the future log is deleted | none, or `Creating` for the requested directory |
//!
//! The future log must outlive an assignment to its directory. After a crash, only the future log shows that the log is
//! elsewhere, and must not be created empty. The future log of an offline replica is kept, because it may hold the only
//! readable copy of some records. See `docs/adr/0022-replica-moves.md`.

mod jobs;
mod requests;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::{MoveProgress, MoveStep, ScannedFuture, StorageError};

use crate::context::Context;
use crate::interface::event::{Cause, EventKind, MoveChange, PartitionName};
use crate::metadata::LOST_DIRECTORY;
use crate::partitions::query::FutureReplica;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas, Throttle};

/// The moves of one broker.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    moves: OrdMap<LogId, Move>,
    /// The future logs found at startup, until the broker knows its replicas.
    found: Vec<ScannedFuture>,
    /// The directories that were requested for replicas which do not exist yet.
    preferred: OrdMap<PartitionName, Uuid>,
    /// The moves that wait to create or discard their future log, which is not throttled.
    urgent: OrdSet<LogId>,
    /// The moves that wait to copy. They take turns, so that one which cannot catch up does not block the others.
    ready: OrdSet<LogId>,
    last_turn: Option<LogId>,
    running_jobs: usize,
    /// The logs whose directory must be reported to the controller.
    unreported: Vec<LogId>,
    throttle: Throttle,
    throttle_timer: Option<Mono>,
}

#[derive(Debug)]
struct Move {
    /// The log directory of the future log.
    target: Directory,
    /// The directory of the latest request, which may be the replica's own. `None` if the move has failed, or if the
    /// replica was deleted.
    requested: Option<Directory>,
    phase: Phase,
    /// The job in flight.
    running: Option<MoveStep>,
    /// Whether the last step has failed because the log has damage.
    is_paused: bool,
    progress: MoveProgress,
}

/// A log directory.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Directory {
    id: Uuid,
    path: Arc<str>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Creating,
    Copying,
    Assigning,
    Assigned,
    Reverting,
    Discarding,
}

impl Move {
    fn new(target: Directory, phase: Phase) -> Self {
        let requested = (phase != Phase::Discarding).then(|| target.clone());
        Self { target, requested, phase, running: None, is_paused: false, progress: MoveProgress::default() }
    }

    fn is_cancelled(&self) -> bool {
        self.requested.as_ref() != Some(&self.target)
    }

    fn report(&self, replica: &Replica, change: MoveChange, cx: &mut Context<'_>) {
        let part = replica.name.clone();
        let node = cx.config.node_id;
        let log_dir = self.target.path.clone();
        cx.events.report(Cause::Node, || EventKind::ReplicaMove { part, node, log_dir, change });
    }
}

impl Moves {
    pub(crate) fn start(&mut self, found: Vec<ScannedFuture>) {
        self.found = found;
    }

    /// Resumes the moves that a restart has interrupted, and discards the future logs that have no replica.
    pub(crate) fn resume(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        for ScannedFuture { log, log_dir: id, path } in core::mem::take(&mut self.found) {
            let target = Directory { id, path: path.into() };
            // If a log has several future logs, the storage discards all but the one that is used.
            match replicas.get(log) {
                Some(_) if self.moves.contains_key(&log) => {}
                Some(replica) => self.begin(replica, target, cx),
                None => drop(self.moves.insert(log, Move::new(target, Phase::Discarding))),
            }

            self.advance(log, replicas, cx);
        }
    }

    fn begin(&mut self, replica: &Replica, target: Directory, cx: &mut Context<'_>) {
        let started = Move::new(target, Phase::Creating);
        started.report(replica, MoveChange::Started, cx);
        self.moves.insert(replica.log, started);
    }

    /// Enters the next phase of a log's move if it is due, and queues its next job. Must be called when the replica has
    /// been opened or has gone offline.
    pub(crate) fn advance(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(dir_move) = self.moves.get_mut(&log).filter(|it| it.running.is_none()) else { return };
        let previous = dir_move.phase;
        dir_move.phase = match (previous, replicas.get(log).filter(|replica| replica.is_online())) {
            (Phase::Reverting | Phase::Discarding, _) | (Phase::Creating | Phase::Copying, None) => previous,
            (Phase::Assigning | Phase::Assigned, None) => Phase::Reverting,
            // The storage has promoted the future log when it opened the log, or has re-created the log next to it.
            (Phase::Creating | Phase::Copying, Some(replica)) if replica.log_dir() == Some(dir_move.target.id) => {
                dir_move.report(replica, MoveChange::Completed, cx);
                Phase::Discarding
            }
            (_, Some(_)) if dir_move.is_cancelled() => Phase::Reverting,
            (Phase::Copying, Some(_)) if dir_move.progress.is_caught_up => Phase::Assigning,
            (_, Some(_)) => previous,
        };

        self.urgent.remove(&log);
        self.ready.remove(&log);

        let is_online = replicas.get(log).is_some_and(Replica::is_online);
        match dir_move.phase {
            Phase::Assigning | Phase::Reverting => {
                if dir_move.phase != previous {
                    self.unreported.push(log);
                }
            }
            Phase::Discarding => self.urgent.extend([log]),
            Phase::Creating => {
                if is_online {
                    self.urgent.insert(log);
                }
            }
            Phase::Copying | Phase::Assigned => {
                if is_online {
                    self.ready.insert(log);
                }
            }
        }
    }

    /// Discards the future log of a deleted replica.
    pub(crate) fn on_replica_deleted(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if let Some(dir_move) = self.moves.get_mut(&log) {
            dir_move.requested = None;
            dir_move.phase = Phase::Discarding;
            self.advance(log, replicas, cx);
        }
    }

    /// Gives up the moves to the log directory that `error` has taken offline.
    pub(crate) fn on_log_dir_failed(&mut self, error: &StorageError, replicas: &Replicas, cx: &mut Context<'_>) {
        let is_affected = |it: &Move| Some(it.target.id) == error.log_dir;
        for log in Vec::from_iter(self.moves.iter().filter(|(_, it)| is_affected(it)).map(|(log, _)| *log)) {
            self.fail(log, error, replicas, cx);
        }
    }

    fn fail(&mut self, log: LogId, error: &StorageError, replicas: &Replicas, cx: &mut Context<'_>) {
        if let Some((dir_move, replica)) =
            self.moves.get_mut(&log).filter(|it| !it.is_cancelled()).zip(replicas.get(log))
        {
            dir_move.requested = None;
            dir_move.report(replica, MoveChange::Failed { reason: error.detail.clone() }, cx);
        }

        self.advance(log, replicas, cx);
    }

    /// Returns the logs whose [directory](Self::directory_to_report) has changed since the last call.
    pub(crate) fn take_unreported(&mut self) -> Vec<LogId> {
        core::mem::take(&mut self.unreported)
    }

    /// Returns the directory that a move needs the controller to accept, whatever the local metadata says.
    pub(crate) fn directory_to_report(&self, log: LogId, replicas: &Replicas) -> Option<Uuid> {
        let dir_move = self.moves.get(&log)?;
        match dir_move.phase {
            Phase::Assigning | Phase::Assigned => Some(dir_move.target.id),
            Phase::Reverting => replicas.get(log)?.log_dir(),
            Phase::Creating | Phase::Copying | Phase::Discarding => None,
        }
    }

    /// Called when the controller has accepted `directory` for a replica. A withdrawn replica is assigned to neither
    /// directory, so it can move too, for example off a full disk.
    pub(crate) fn on_directory_accepted(
        &mut self,
        log: LogId,
        directory: Uuid,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        if directory != LOST_DIRECTORY && self.directory_to_report(log, replicas) != Some(directory) {
            return;
        }

        let Some((dir_move, replica)) = self.moves.get_mut(&log).zip(replicas.get(log)) else { return };
        dir_move.phase = match dir_move.phase {
            Phase::Assigning => Phase::Assigned,
            Phase::Reverting if dir_move.is_cancelled() && replica.is_online() => {
                if dir_move.requested.is_some() {
                    dir_move.report(replica, MoveChange::Cancelled, cx);
                }
                Phase::Discarding
            }
            Phase::Reverting => Phase::Copying,
            Phase::Creating | Phase::Copying | Phase::Assigned | Phase::Discarding => return,
        };
        self.advance(log, replicas, cx);
    }

    /// Describes the moves that are requested and have not completed.
    pub(crate) fn future_replicas(&self, replicas: &Replicas) -> impl Iterator<Item = FutureReplica> {
        self.moves.iter().filter_map(|(log, dir_move)| {
            let replica = replicas.get(*log)?;
            let log_dir = dir_move.requested.as_ref()?.id;

            let is_copying = !dir_move.is_cancelled() && dir_move.phase != Phase::Discarding;
            let progress = if is_copying { dir_move.progress } else { MoveProgress::default() };
            let end_offset = progress.end_offset.max(replica.log_start_offset());
            let offset_lag = replica.is_online().then(|| (replica.log_end_offset().get() - end_offset.get()).max(0));
            let future = FutureReplica { log: *log, log_dir, size_bytes: progress.size_bytes, offset_lag };
            (replica.log_dir() != Some(log_dir)).then_some(future)
        })
    }
}
