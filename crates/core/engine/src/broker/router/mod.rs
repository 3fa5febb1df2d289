//! Routes the broker's inputs to its components, with one file per kind of input. The order of the calls here decides
//! the order of effects and events.

mod changes;
mod damage;
mod deletions;
mod holds;
mod moves;
mod remote;
mod reports;
mod requests;
mod responses;
mod stalls;
mod status;
#[cfg(test)]
mod tests;
mod transitions;
mod updates;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{BrokerEpoch, Uuid};
use ottla_storage_api::log::DiskJob;

use super::heartbeats::Heartbeats;
use super::lifecycle::Lifecycle;
use super::replication::dir_assignments::DirAssignments;
use super::replication::fetchers::Fetchers;
use super::replication::isr::IsrProposals;
use super::replication::stalls::Stalls;
use super::replication::withdrawals::{WithdrawalHandle, Withdrawals};
use super::requests::auto_create::AutoTopicCreation;
use super::requests::coordinators::{Coordinators, request_producer_ids};
use super::requests::markers::MarkerRequests;
use super::shared::Shared;
use super::storage::cleaner::Cleaner;
use super::storage::log_dirs::LogDirs;
use super::storage::logs::Logs;
use super::storage::moves::Moves;
use super::storage::remote::Remote;
use super::storage::repairs::Repairs;
use super::storage::retention::Retention;
use super::storage::scrubber::Scrubber;
use super::storage::strays::Strays;
use crate::calls::persister::{Persister, StateRequester};
use crate::calls::verifier::{Verifier, WriteRequest};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::metadata::CoordinatorTopic;
use crate::partitions::fetch::Fetches;
use crate::partitions::produce::Produces;
use crate::partitions::query::Queries;
use crate::partitions::share::Shares;
use crate::primitives::disk_progress::DiskProgress;
use crate::primitives::log_limiter::{LogLimit, LogLimiter};
use crate::primitives::time::Mono;
use crate::replica::{Completion, Replica};

/// A warning about a topic is repeated every ten minutes, for about 100 topics. Clients choose the names.
const WARNING_LIMIT: LogLimit = LogLimit { repeat_ms: 600_000, lines_per_second: 100.0 / 600.0, burst_seconds: 600.0 };

/// The broker of one node.
#[derive(Debug)]
pub(crate) struct Broker {
    /// The static configuration, without dynamic overrides.
    static_config: Arc<NodeConfig>,
    shared: Shared,
    lifecycle: Lifecycle,
    heartbeats: Heartbeats,
    warning_limiter: LogLimiter,
    // Requests.
    produces: Produces,
    fetches: Fetches,
    shares: Shares,
    queries: Queries,
    markers: MarkerRequests,
    auto_create: AutoTopicCreation,
    coordinators: Coordinators,
    verifier: Verifier,
    persister: Persister,
    /// An empty buffer for the appends that an update of a replica completes.
    completions: Vec<Completion>,
    // Replication.
    fetchers: Fetchers,
    isr: IsrProposals,
    stalls: Stalls,
    withdrawals: Withdrawals,
    dir_assignments: DirAssignments,
    // Storage.
    logs: Logs,
    log_dirs: LogDirs,
    retention: Retention,
    cleaner: Cleaner,
    scrubber: Scrubber,
    repairs: Repairs,
    moves: Moves,
    strays: Strays,
    remote: Remote,
    /// Whether a controlled shutdown waits for the last backup.
    is_stop_deferred: bool,
    /// Whether a restore or a mirror was hiding a topic at the last metadata change.
    has_hidden_topics: bool,
}

impl Broker {
    /// Creates a broker that has not started yet. `seed` must differ for each incarnation.
    pub(crate) fn new(static_config: Arc<NodeConfig>, incarnation_id: Uuid, seed: u128) -> Self {
        let mut broker = Self {
            static_config: static_config.clone(),
            shared: Shared::default(),
            lifecycle: Lifecycle::new(static_config.clone(), incarnation_id),
            heartbeats: Heartbeats::default(),
            warning_limiter: LogLimiter::new(WARNING_LIMIT),
            produces: Produces::default(),
            fetches: Fetches::new(&static_config, seed),
            shares: Shares::new(seed),
            queries: Queries::default(),
            markers: MarkerRequests::default(),
            auto_create: AutoTopicCreation::default(),
            coordinators: Coordinators::new(seed),
            verifier: Verifier::default(),
            persister: Persister::default(),
            completions: Vec::new(),
            fetchers: Fetchers::default(),
            isr: IsrProposals::default(),
            stalls: Stalls::default(),
            withdrawals: Withdrawals::default(),
            dir_assignments: DirAssignments::default(),
            logs: Logs::default(),
            log_dirs: LogDirs::default(),
            retention: Retention::default(),
            cleaner: Cleaner::default(),
            scrubber: Scrubber::default(),
            repairs: Repairs::default(),
            moves: Moves::default(),
            strays: Strays::default(),
            remote: Remote::new(static_config.remote_storage.is_enabled(), seed),
            is_stop_deferred: false,
            has_hidden_topics: false,
        };
        broker.configure_rates(&static_config);
        broker
    }

    /// Applies the throttles and the number of fetchers, which can change at runtime.
    pub(crate) fn configure_rates(&mut self, config: &NodeConfig) {
        self.fetches.throttle.set_rate(config.replication.leader_throttled_rate as f64);
        self.fetches.remote.throttle.set_rate(config.remote_storage.fetch_rate as f64);
        self.remote.configure(&config.remote_storage);
        self.fetchers.configure(&config.replication);
    }

    /// Returns the broker epoch, or `None` until the controller accepts the registration.
    pub(crate) const fn epoch(&self) -> Option<BrokerEpoch> {
        self.shared.epoch
    }

    /// Returns when a coordinator or a share-partition next needs [`Self::tick`]. All other broker deadlines are in
    /// the node's timers.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        Mono::earliest(self.coordinators.next_deadline(), self.shares.next_deadline())
    }

    /// Returns the log directories that have failed since the last call.
    pub(crate) fn take_failed_log_dirs(&mut self) -> Vec<Uuid> {
        self.log_dirs.take_failed()
    }

    /// Returns whether the rest of the node must act, because the broker has queued controller requests, has a newly
    /// failed log directory, or is stopping.
    pub(crate) fn affects_other_roles(&self) -> bool {
        self.has_controller_requests() || self.log_dirs.has_failed() || self.is_stopping()
    }

    /// Runs all expired timers.
    pub(crate) fn tick(&mut self, cx: &mut Context<'_>) {
        self.coordinators.tick(&self.shared.replicas, cx);
        self.shares.tick(cx);

        while let Some(timer) = cx.timers.take_due(cx.now.mono) {
            match timer {
                Timer::Retention => {
                    if self.retention.is_between_rounds() {
                        self.log_dirs.reset_needed_bytes();
                        self.fetches.expire_sessions(cx.now.mono);
                    }
                    self.retention.on_timer(&mut self.shared.replicas, &self.log_dirs, cx);
                }
                Timer::Clean(log) => {
                    self.cleaner.on_timer(log);
                    self.cleaner.start_jobs(&self.shared, cx);
                }
                Timer::CleanerThrottle => {
                    self.cleaner.on_throttle_timer();
                    self.cleaner.start_jobs(&self.shared, cx);
                }
                Timer::Positions => self.on_positions_timer(cx),
                Timer::HoldSpace => self.retention.holds.on_measurement_timer(cx),
                Timer::Scrub => self.scrubber.resume(&self.shared, cx),
                Timer::Strays => self.strays.on_timer(&self.shared, cx),
                Timer::Repair(log) => self.on_repair_timer(log, cx),
                Timer::Move(log) => self.advance_move(log, cx),
                Timer::MoveThrottle => self.continue_moves(cx),
                Timer::Flush(log) => {
                    if let Some(replica) = self.shared.replicas.get_mut(log) {
                        replica.on_flush_timer(cx.now, cx.effects);
                    }
                }
                Timer::Open(log) => {
                    let is_waiting = |replica: &&Replica| replica.is_opening() || replica.is_reopening();
                    if let Some(replica) = self.shared.replicas.get(log).filter(is_waiting) {
                        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
                    }
                }
                Timer::DeadLetters => self.shares.on_dead_letters_timer(cx),
                Timer::Produce(id) => self.produces.expire(id, cx),
                Timer::Fetch(id) => self.fetches.wake(id, &self.shared.replicas, cx),
                Timer::Query(id) => self.queries.on_timeout(id, &self.shared.replicas, cx),
                Timer::RemoteReads => self.fetches.remote.expire(cx),
                Timer::Remote(timer) => self.remote.on_timer(timer, cx),
                Timer::WriteTxnMarkers(id) => self.markers.expire(id, cx),
                Timer::Markers => self.coordinators.transactions.on_markers_timer(cx),
                Timer::Verifications => self.verifier.on_timer(cx),
                Timer::ShareState => self.persister.on_timer(cx),
                Timer::Backlogs => self.coordinators.groups.on_backlog_timer(cx),
                Timer::Register => self.lifecycle.register(&self.log_dirs, &mut self.shared),
                Timer::Heartbeat => self.maybe_send_heartbeat(cx),
                Timer::ControlledShutdown if self.is_stop_deferred => self.resume_stop(cx),
                Timer::ControlledShutdown => self.check_controlled_shutdown_timeout(cx),
                Timer::IsrCheck => self.maybe_shrink_isr(cx),
                Timer::FreeSpace => self.log_dirs.measure(cx),
                Timer::Withdrawals => self.withdrawals().check(cx),
                Timer::Stalls => self.check_stalls(cx),
                Timer::DirAssignmentRetry => {
                    self.dir_assignments.queue_unaccepted();
                    self.withdrawals().send_assignments(cx);
                }
                Timer::IsrRetry => self.isr.on_backoff_expired(&mut self.shared, cx),
                Timer::Fetcher(id) => self.fetchers.on_timer(id),
            }
        }
    }

    /// Does the work that was queued during this step: sends verifications and markers, and appends the coordinators'
    /// records. Requests that this node sends to itself can queue more work, so the caller repeats this call until no
    /// work is left.
    pub(crate) fn flush_coordinators(&mut self, cx: &mut Context<'_>) {
        if self.has_queued_work() {
            self.do_queued_work(cx);
        } else if cfg!(debug_assertions) {
            let effect_count = cx.effects.len();
            self.do_queued_work(cx);
            assert_eq!(cx.effects.len(), effect_count, "`has_queued_work` has missed a queue");
        }
    }

    /// Returns whether [`Self::do_queued_work`] may have anything to do. After most steps it has not.
    fn has_queued_work(&self) -> bool {
        self.coordinators.has_queued_work()
            || self.verifier.has_queued_work()
            || self.persister.has_queued_work()
            || self.shares.has_queued_work()
            || self.remote.may_have_work()
    }

    #[inline(never)]
    fn do_queued_work(&mut self, cx: &mut Context<'_>) {
        let replicas = &mut self.shared.replicas;
        let coordinators = &mut self.coordinators;
        while let Some((requester, verdicts)) = self.verifier.poll(cx) {
            match requester {
                WriteRequest::Produce(id) => self.produces.on_verified(id, verdicts, replicas, &mut self.verifier, cx),
                WriteRequest::TxnOffsetCommit(id) => coordinators.groups.on_verified(id, verdicts, replicas, cx),
            }
        }

        coordinators.groups.submit_to(&mut self.persister);
        loop {
            self.shares.flush(replicas, &mut self.persister, cx);
            let Some(outcome) = self.persister.poll(cx) else { break };
            match outcome.requester {
                StateRequester::Leader(number) => self.shares.on_state_result(number, outcome.result, replicas, cx),
                StateRequester::Group(number) => {
                    coordinators.groups.on_state_changed(number, outcome.key.log, outcome.result.map(drop), cx)
                }
                StateRequester::Offsets(entry) => coordinators.groups.on_state_summary(entry, outcome, cx),
            }
        }

        coordinators.flush(replicas, cx);
        for (slot, result) in coordinators.groups.take_marker_results() {
            self.markers.on_written(slot, result, cx);
        }

        if coordinators.transactions.shared.producer_ids.take_need() {
            request_producer_ids(&mut self.shared, cx);
        }
        if self.persister.take_need_for_topic() {
            self.auto_create.create_internal(CoordinatorTopic::ShareState, &self.static_config, &mut self.shared, cx);
        }

        while let Some((name, configs)) = self.shares.pop_topic_to_create() {
            self.auto_create.create_dead_letter_topic(&name, configs, &self.static_config, &mut self.shared, cx);
        }
        self.flush_remote(cx);
    }

    /// Sends the next request of every fetcher that is ready, and starts the checks that the step calls for.
    /// `metadata_jobs` is the state of the metadata log's disk jobs, if it may have changed.
    pub(crate) fn finish_step(&mut self, metadata_jobs: Option<[DiskProgress; 2]>, cx: &mut Context<'_>) {
        if self.log_dirs.take_has_filled() && !self.is_stopping() {
            self.retention.start_early(&mut self.shared.replicas, &self.log_dirs, cx);
        }
        if !self.is_stopping() {
            self.retention.check_producers(&mut self.shared.replicas, &self.log_dirs, cx);
        }

        self.propagate_replica_changes();
        self.fetchers.send_requests(&mut self.shared, cx);

        if let Some(jobs) = metadata_jobs {
            self.stalls.on_metadata_progress(jobs);
        }

        let has_reads = || self.fetches.has_reads_in_flight() || self.coordinators.logs_being_read().next().is_some();
        self.stalls.schedule(has_reads, cx);
    }

    fn maybe_shrink_isr(&mut self, cx: &mut Context<'_>) {
        self.propagate_replica_changes();
        for log in self.isr.begin_check(cx) {
            if self.shared.replicas.get(log).is_some_and(Replica::needs_isr_check) {
                // A follower that is about to rejoin the ISR holds back the high watermark. Stop waiting for it if it
                // has stalled.
                self.maybe_advance_high_watermark(log, cx);
                self.isr.maybe_propose(log, &mut self.shared, cx);
            }
        }
    }

    const fn withdrawals(&mut self) -> WithdrawalHandle<'_> {
        let Self { withdrawals, shared, dir_assignments: assignments, fetchers, logs, repairs, moves, .. } = self;
        WithdrawalHandle { withdrawals, shared, assignments, fetchers, logs, repairs, moves }
    }
}
