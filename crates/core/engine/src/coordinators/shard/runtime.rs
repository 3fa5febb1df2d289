//! The shards that this node leads: their lifecycle, their timers, and access to them.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};

use super::pacer::Pacer;
use super::writes::WriteQueue;
use super::{Shard, ShardHandle};
use crate::context::Context;
use crate::metadata::Image;
use crate::primitives::deadlines::Deadlines;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// The lifecycle state of a shard.
#[derive(Debug)]
pub(super) enum Phase {
    Loading(Loader),
    Active,
    /// The log could not be loaded, for this reason.
    Failed(String),
}

/// One partition of the coordinator's topic that this node leads.
#[derive(Debug)]
pub(super) struct Slot<S: Shard> {
    pub(super) phase: Phase,
    pub(super) state: S,
    pub(super) writes: WriteQueue<S>,
    timers: Deadlines<S::Timer>,
    /// The shard's entry in [`Runtime::deadlines`].
    wakes_at: Option<Mono>,
    epoch: LeaderEpoch,
}

/// Runs the shards of one coordinator.
#[derive(Debug)]
pub(crate) struct Runtime<S: Shard> {
    pub(crate) shared: S::Shared,
    pub(super) slots: OrdMap<LogId, Slot<S>>,
    /// The pending read of each log that is being loaded. Not part of the slot, since a read can outlive its shard.
    pub(super) reads: OrdMap<LogId, PendingRead>,
    /// The shards that have work for [`Self::flush`].
    pub(super) unflushed: OrdSet<LogId>,
    /// The number of the latest batch. Numbers are not reused, since an append can outlive its shard.
    pub(super) last_batch: u64,
    /// For each shard, a time at or before its earliest timer or write timeout.
    deadlines: Deadlines<LogId>,
    pub(super) pacer: Pacer<S>,
    pub(super) is_stopping: bool,
}

impl<S: Shard> Runtime<S> {
    pub(crate) fn with_shared(shared: S::Shared) -> Self {
        Self {
            shared,
            slots: OrdMap::new(),
            reads: OrdMap::new(),
            unflushed: OrdSet::new(),
            last_batch: 0,
            deadlines: Deadlines::default(),
            pacer: Pacer::default(),
            is_stopping: false,
        }
    }

    /// Returns the shard that owns `key`, such as a group id, together with its log.
    ///
    /// # Errors
    ///
    /// If that shard is not active on this node, returns the error code to send to the client.
    pub(crate) fn find(&self, key: &str, image: &Image) -> Result<(LogId, &S), ErrorCode> {
        let log = self.log_of(key, image)?;
        Ok((log, self.active_shard(log)?))
    }

    /// Returns the log of the shard that owns `key`, wherever that shard is.
    ///
    /// # Errors
    ///
    /// NOT_COORDINATOR if the coordinator's topic does not exist yet.
    pub(crate) fn log_of(&self, key: &str, image: &Image) -> Result<LogId, ErrorCode> {
        // Any shard knows the topic's id, which is cheaper to look up than its name.
        let by_id = self.slots.first_key_value().and_then(|(log, _)| image.topics.by_id(log.topic_id));
        let topic = by_id.or_else(|| image.topics.by_name(S::TOPIC));
        topic.and_then(|topic| topic.coordinator_log(key)).ok_or(ErrorCode::NotCoordinator)
    }

    fn active_shard(&self, log: LogId) -> Result<&S, ErrorCode> {
        match self.slots.get(&log) {
            _ if self.is_stopping => Err(ErrorCode::CoordinatorNotAvailable),
            Some(Slot { phase: Phase::Active, state, .. }) => Ok(state),
            Some(Slot { phase: Phase::Loading(_), .. }) => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(Slot { phase: Phase::Failed(_), .. }) | None => Err(ErrorCode::NotCoordinator),
        }
    }

    /// Returns the active shards.
    pub(crate) fn shards(&self) -> impl Iterator<Item = (LogId, &S)> {
        let active = self.slots.iter().filter(|(_, slot)| matches!(slot.phase, Phase::Active));
        active.map(|(log, slot)| (*log, &slot.state))
    }

    /// Returns the shards that could not be loaded, each with the reason.
    pub(crate) fn failed_shards(&self) -> impl Iterator<Item = (LogId, &str)> {
        self.slots.iter().filter_map(|(log, slot)| match &slot.phase {
            Phase::Failed(reason) => Some((*log, reason.as_str())),
            Phase::Loading(_) | Phase::Active => None,
        })
    }

    /// Fails if a shard is still loading or the runtime is stopping. Without this check, a response that lists the
    /// contents of all shards could be incomplete without the client noticing.
    pub(crate) fn check_all_loaded(&self) -> Result<(), ErrorCode> {
        if self.is_stopping {
            Err(ErrorCode::CoordinatorNotAvailable)
        } else if self.slots.values().any(|slot| matches!(slot.phase, Phase::Loading(_))) {
            Err(ErrorCode::CoordinatorLoadInProgress)
        } else {
            Ok(())
        }
    }

    /// Runs an operation on the shard that owns `key`.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::find`], or with the operation's error.
    pub(crate) fn execute<T>(
        &mut self,
        key: &str,
        cx: &mut Context<'_>,
        operation: impl FnOnce(&mut ShardHandle<'_, S>, &mut Context<'_>) -> Result<T, ErrorCode>,
    ) -> Result<T, ErrorCode> {
        let log = self.log_of(key, cx.image)?;
        self.execute_on(log, cx, operation)?
    }

    /// Runs an operation on the shard of a log.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::find`].
    pub(crate) fn execute_on<T>(
        &mut self,
        log: LogId,
        cx: &mut Context<'_>,
        operation: impl FnOnce(&mut ShardHandle<'_, S>, &mut Context<'_>) -> T,
    ) -> Result<T, ErrorCode> {
        self.active_shard(log).map_err(|code| cx.coordinator_error(code))?;
        self.visit(log, cx, operation).ok_or(ErrorCode::NotCoordinator)
    }

    /// Runs `action` on a shard in any phase, and then schedules the shard's writes and timers.
    pub(super) fn visit<T>(
        &mut self,
        log: LogId,
        cx: &mut Context<'_>,
        action: impl FnOnce(&mut ShardHandle<'_, S>, &mut Context<'_>) -> T,
    ) -> Option<T> {
        let Slot { state, writes, timers, wakes_at, epoch, .. } = self.slots.get_mut(&log)?;
        let Self { shared, pacer, .. } = self;
        let result = action(&mut ShardHandle { state, shared, timers, writes, pacer, log, epoch: *epoch }, cx);
        if writes.needs_flush() {
            self.unflushed.insert(log);
        }

        let timeout = writes.oldest_waiter_since().map(|since| since.plus_ms(S::write_options(cx.config).timeout_ms));
        if let Some(at) = Mono::earliest(timers.next(), timeout)
            && wakes_at.is_none_or(|scheduled| at < scheduled)
        {
            *wakes_at = Some(at);
            self.deadlines.set(log, at);
        }

        Some(result)
    }

    /// Returns when [`Self::tick`] must be called next.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        Mono::earliest(self.deadlines.next(), self.pacer.resume_at())
    }

    /// Continues paused loads, runs the timers that are due, and times out writes.
    pub(crate) fn tick(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.pacer.resume(cx.now.mono) {
            for log in self.slots.keys().copied().collect::<Vec<_>>() {
                self.continue_loading(log, replicas, cx);
            }
        }

        while let Some(log) = self.deadlines.pop_due(cx.now.mono) {
            if let Some(slot) = self.slots.get_mut(&log) {
                slot.wakes_at = None;
            }

            self.visit(log, cx, |shard, cx| {
                while let Some(timer) = shard.timers.pop_due(cx.now.mono) {
                    S::on_timer(shard, timer, cx);
                }

                for completion in shard.writes.take_overdue(S::write_options(cx.config).timeout_ms, cx.now.mono) {
                    S::on_write_complete(shard, completion, Err(ErrorCode::CoordinatorNotAvailable), cx);
                }
            });
        }
    }

    /// Must be called when a partition comes online, goes offline, changes leader or is deleted.
    pub(crate) fn on_partition_changed(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let is_served = |it: &&Replica| &*it.name.topic == S::TOPIC && it.is_online() && it.is_leader();
        let epoch = replicas.get(log).filter(is_served).map(Replica::leader_epoch);

        // Reload on any leader epoch change, even if this node remains the leader: another node may have led the
        // partition between the two epochs.
        if epoch != self.slots.get(&log).map(|slot| slot.epoch) {
            self.unload(log, cx);
            if epoch.is_some() {
                self.load(log, replicas, cx);
            }
        }
    }

    /// Loads a shard again if its log could not be replayed. Called once the log has no known damage.
    pub(crate) fn retry_loading(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.slots.get(&log).is_some_and(|slot| matches!(slot.phase, Phase::Failed(_))) {
            self.load(log, replicas, cx);
        }
    }

    /// Creates an empty shard and starts to replay its log.
    pub(super) fn load(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.is_stopping {
            return;
        }

        let Some(replica) = replicas.get(log) else { return };
        let slot = Slot {
            phase: Phase::Loading(Loader::new(replica, cx.now.mono)),
            state: S::default(),
            writes: WriteQueue::default(),
            timers: Deadlines::default(),
            wakes_at: None,
            epoch: replica.leader_epoch(),
        };

        self.slots.insert(log, slot);
        self.start_loading(log, replicas, cx);
    }

    /// Drops a shard. Its pending writes fail, although records that are already in flight may still be committed.
    pub(super) fn unload(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.visit(log, cx, |shard, cx| {
            S::on_unloaded(shard, cx);
            for write in shard.writes.take_all() {
                write.fail(ErrorCode::NotCoordinator, shard, cx);
            }
        });

        self.slots.remove(&log);
        self.deadlines.cancel(&log);
    }

    /// Starts shutdown. Parked requests and queued writes fail with NOT_COORDINATOR, but requests whose records are in
    /// flight still complete normally.
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        self.is_stopping = true;
        for log in self.slots.keys().copied().collect::<Vec<_>>() {
            self.visit(log, cx, |shard, cx| {
                S::on_unloaded(shard, cx);
                *shard.timers = Deadlines::default();
                shard.fail_queued(ErrorCode::NotCoordinator, cx);
            });
        }
    }
}

/// An in-flight read of a shard's log. Each log has at most one read in flight, because a read's result identifies only
/// the log, not the read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PendingRead {
    /// Issued by the shard's current loader.
    Current,
    /// Issued by an earlier loader. Its result is discarded, because replaying it would make the current loader skip
    /// ahead to the earlier loader's position.
    Stale,
}

/// The progress of a shard's replay.
#[derive(Debug)]
pub(super) struct Loader {
    pub(super) next: Offset,
    /// The batches from `next` on that have been read, and wait for the [`Pacer`].
    pub(super) buffered: Bytes,
    /// The log end offset at the start of loading. The shard becomes active only once all records below this offset are
    /// committed, because the previous leader may have acknowledged those records.
    pub(super) end: Offset,
    pub(super) started_at: Mono,
}
