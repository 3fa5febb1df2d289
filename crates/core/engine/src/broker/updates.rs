//! Updates a replica, and propagates the result to parked requests, the fetcher and the coordinators.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::log::{LogId, StorageError};

use super::Broker;
use crate::context::{Context, Timer};
use crate::replica::{Advance, Completion, Replica, Replicas};

/// The result of an action on a replica.
struct Update {
    done: Vec<Completion>,
    advance: Advance,
    error: Option<StorageError>,
    went_offline: bool,
}

impl Update {
    /// Runs `action`. Returns `None` if the log has been deleted, in which case its waiters have already been failed.
    fn apply(
        replicas: &mut Replicas,
        log: LogId,
        cx: &mut Context<'_>,
        action: impl FnOnce(&mut Replica, &mut Vec<Completion>, &mut Context<'_>) -> (Advance, Option<StorageError>),
    ) -> Option<Self> {
        let replica = replicas.get_mut(log)?;
        let (was_online, mut done) = (replica.is_online(), Vec::new());
        let (advance, error) = action(replica, &mut done, cx);
        replica.follow_log_start(cx.effects);
        if let Some(due) = replica.flush_due() {
            cx.timers.set(due, Timer::Flush(log));
        }
        Some(Self { done, advance, error, went_offline: was_online && !replica.is_online() })
    }
}

impl Broker {
    /// Runs `action` on a replica, and propagates the result.
    pub(super) fn with_replica(
        &mut self,
        log: LogId,
        cx: &mut Context<'_>,
        action: impl FnOnce(&mut Replica, &mut Vec<Completion>, &mut Context<'_>) -> (Advance, Option<StorageError>),
    ) {
        if let Some(update) = Update::apply(&mut self.replicas, log, cx, action) {
            self.propagate_update(log, update, cx);
        }
    }

    /// Like [`Self::with_replica`], for an action that applies new metadata.
    pub(super) fn with_replica_metadata(
        &mut self,
        log: LogId,
        cx: &mut Context<'_>,
        action: impl FnOnce(&mut Replica, &mut Vec<Completion>, &mut Context<'_>) -> Advance,
    ) {
        if let Some(update) = Update::apply(&mut self.replicas, log, cx, |it, done, cx| (action(it, done, cx), None)) {
            self.propagate_metadata_changes(cx);
            self.propagate_update(log, update, cx);
        }
    }

    fn propagate_update(&mut self, log: LogId, update: Update, cx: &mut Context<'_>) {
        let Update { done, advance, error, went_offline } = update;
        self.complete(done, cx);
        self.propagate_replica_changes();
        self.fetches.on_log_advanced(log, advance, &self.replicas, cx);
        if advance.visible_bytes > 0 {
            self.continue_loading_shard(log, cx);
        }
        if went_offline {
            self.fetches.on_partition_changed(log, &self.replicas, cx);
            self.follow_leader(log);
            self.queries.fail_deletions(log, ErrorCode::KafkaStorageError, cx);
            self.update_shard(log, cx);
            self.on_replica_failed(log, cx);
        }
        if let Some(error) = error {
            self.on_storage_error(&error, cx);
        }
    }
}
