//! Updates a replica, and propagates the result to the components that depend on it.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use super::Broker;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::metadata::is_internal;
use crate::partitions::fetch::{Fetches, View};
use crate::replica::{Advance, Completion, Replica, Replicas, Waiter};

/// The result of an action on a replica.
struct Update {
    done: Vec<Completion>,
    advance: Advance,
    error: Option<StorageError>,
    went_offline: bool,
    has_loss_to_report: bool,
    /// Whether records have been committed that a coordinator may be waiting to load.
    may_continue_loading: bool,
}

impl Update {
    /// Runs `action`. Returns `None` if the log has been deleted, in which case its waiters have already been failed.
    fn apply(
        broker: &mut Broker,
        log: LogId,
        cx: &mut Context<'_>,
        action: impl FnOnce(&mut Replica, &mut Vec<Completion>, &mut Context<'_>) -> (Advance, Option<StorageError>),
    ) -> Option<Self> {
        let replica = broker.shared.replicas.get_mut(log)?;
        let was_online = replica.is_online();
        let mut done = core::mem::take(&mut broker.completions);
        let (mut advance, error) = action(replica, &mut done, cx);
        replica.save_log_start(cx.effects);

        if let Some(due) = replica.flush_due() {
            cx.timers.set(due, Timer::Flush(log));
        }

        // Only followers wait for records that are not committed.
        if !replica.has_followers() {
            advance.written_bytes = 0;
        }

        let went_offline = was_online && !replica.is_online();
        let has_loss_to_report = replica.has_loss_to_report();
        let may_continue_loading = advance.visible_bytes > 0 && is_internal(&replica.name.topic);
        Some(Self { done, advance, error, went_offline, has_loss_to_report, may_continue_loading })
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
        if let Some(update) = Update::apply(self, log, cx, action) {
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
        if let Some(update) = Update::apply(self, log, cx, |it, done, cx| (action(it, done, cx), None)) {
            self.propagate_metadata_changes(cx);
            self.propagate_update(log, update, cx);
        }
    }

    pub(super) fn maybe_advance_high_watermark(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| {
            (replica.maybe_advance_high_watermark(cx.now, done, cx.effects, &mut cx.events), None)
        });
    }

    fn propagate_update(&mut self, log: LogId, update: Update, cx: &mut Context<'_>) {
        let Update { mut done, advance, error, went_offline, has_loss_to_report, may_continue_loading } = update;
        self.complete(&mut done, cx);
        self.completions = done;

        self.propagate_replica_changes();
        if advance != Advance::default() {
            self.fetches.on_log_advanced(log, advance, &self.shared.replicas, cx);
            self.shares.on_log_advanced(log);
        }

        if may_continue_loading {
            self.coordinators.continue_loading(log, &self.shared.replicas, cx);
        }

        if has_loss_to_report {
            self.isr.maybe_propose(log, &mut self.shared, cx);
        }

        if went_offline {
            self.fetches.on_partition_changed(log, &self.shared.replicas, cx);
            self.shares.on_partition_changed(log, &self.shared.replicas);
            self.follow_leader(log);
            self.queries.fail_deletions(log, ErrorCode::KafkaStorageError, cx);
            self.coordinators.on_partition_changed(log, &self.shared.replicas, cx);
            self.withdrawals().on_replica_failed(log, cx);
            self.advance_move(log, cx);
        }

        if let Some(error) = error {
            self.on_storage_error(&error, cx);
        }
    }

    /// Dispatches append completions to their requests or coordinators.
    pub(super) fn complete(&mut self, done: &mut Vec<Completion>, cx: &mut Context<'_>) {
        for completion in done.drain(..) {
            match completion.waiter {
                Waiter::Produce(_) => self.produces.complete([completion], &self.shared.replicas, cx),
                Waiter::Marker(slot) => {
                    self.markers.on_written(slot, completion.outcome.map(|_| ()).map_err(|error| error.code), cx);
                }
                Waiter::Coordinator { log, batch } => {
                    self.coordinators.on_append_complete(log, batch, &completion.outcome, cx)
                }
            }
        }
    }

    /// Notifies fetch sessions, fetchers and the ISR check of the replicas that have changed since the last call. Must
    /// be called before a request joins its fetch session, before the ISR is evaluated, and at the end of each step.
    pub(super) fn propagate_replica_changes(&mut self) {
        self.propagate_with(|fetches, log, _| fetches.on_replica_changed(log));
    }

    /// Like [`Self::propagate_replica_changes`], but does not wake an idle partition in a fetch session unless the
    /// change affects that session. This saves work when a broker fails: the ISRs of all its partitions change, but
    /// most sessions are unaffected.
    fn propagate_metadata_changes(&mut self, cx: &Context<'_>) {
        self.propagate_with(|fetches, log, replicas| fetches.recheck_idle(log, View::of(replicas, cx)));
    }

    fn propagate_with(&mut self, notify_sessions: impl Fn(&mut Fetches, LogId, &Replicas)) {
        while let Some((log, replica)) = self.shared.replicas.pop_changed() {
            self.logs.on_replica_changed(log, replica);
            if let Some(replica) = replica {
                self.isr.on_replica_changed(replica);
                self.stalls.on_replica_changed(replica, self.shared.state);
            }

            notify_sessions(&mut self.fetches, log, &self.shared.replicas);
            self.fetchers.on_replica_changed(log);
        }

        while let Some(fetch) = self.fetches.pop_idle_fetch() {
            self.shared.replicas.record_idle_fetch(fetch);
        }
    }

    /// Updates everything that depends on a partition's leader or leader epoch.
    pub(super) fn on_leader_changed(&mut self, log: LogId, cx: &mut Context<'_>) {
        if !self.shared.replicas.get(log).is_some_and(Replica::is_leader) {
            self.queries.on_leadership_lost(log, cx);
        }

        self.coordinators.on_partition_changed(log, &self.shared.replicas, cx);
        self.fetches.on_partition_changed(log, &self.shared.replicas, cx);
        self.shares.on_partition_changed(log, &self.shared.replicas);
        self.remote.touch(log);
        self.serve_early_followers(log, cx);
        self.follow_leader(log);
    }

    /// Starts or stops fetching a partition. A replica that waits for disk space does not fetch.
    pub(super) fn follow_leader(&mut self, log: LogId) {
        if self.withdrawals.is_awaiting_space(log) {
            self.fetchers.follow(log, None);
        } else {
            self.fetchers.follow_leader(log, &self.shared);
        }
    }

    /// Updates the state of the log directory in which a storage error occurred.
    pub(super) fn on_storage_error(&mut self, error: &StorageError, cx: &mut Context<'_>) {
        match error.kind {
            StorageErrorKind::Full => self.log_dirs.on_unsized_write_failed(error, cx),
            StorageErrorKind::Io | StorageErrorKind::Offline => self.on_log_dir_failed(error, cx),
            StorageErrorKind::Corrupt => self.scrubber.examine_suspects(&self.shared, cx),
            StorageErrorKind::Missing | StorageErrorKind::Remote | StorageErrorKind::RemoteCorrupt => {}
        }
    }

    /// Takes every log in the failed directory offline until the node restarts, and notifies the controller. The node
    /// exits when its last log directory fails.
    fn on_log_dir_failed(&mut self, error: &StorageError, cx: &mut Context<'_>) {
        if !error.log_dir.is_some_and(|log_dir| self.log_dirs.fail(log_dir)) {
            return;
        }

        let affected = self.shared.replicas.iter().filter(|replica| replica.log_dir() == error.log_dir);
        for log in affected.map(|replica| replica.log).collect::<Vec<_>>() {
            self.with_replica(log, cx, |replica, done, cx| {
                if !replica.is_opening() {
                    replica.on_storage_error(error, done, &mut cx.events);
                }
                (Advance::default(), None)
            });
        }

        // Report where these replicas really are before the heartbeat makes the controller take them offline.
        self.moves.on_log_dir_failed(error, &self.shared.replicas, cx);
        self.continue_moves(cx);

        if self.log_dirs.online().is_empty() {
            cx.effects.push(Effect::Fatal(
                "all log directories have failed; fix the storage errors logged above and restart the node".to_string(),
            ));
        }

        self.maybe_send_heartbeat(cx);
    }
}
