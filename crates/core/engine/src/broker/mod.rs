//! The broker role: registers with the controller, hosts replicas and serves clients.
//!
//! State transitions:
//!
//! - `New` to `Starting`, when the node starts.
//! - `Starting` to `Registering`, when the metadata has caught up. The broker sends BrokerRegistration.
//! - `Registering` to `Recovering`, when the registration appears in the metadata. The broker opens all hosted logs and
//!   marks any other logs on disk as stray.
//! - `Recovering` to `Unfencing`, when every log has opened or failed. The broker requests unfencing with
//!   BrokerHeartbeat and sends AllocateProducerIds.
//! - `Unfencing` to `Serving`, when the metadata shows this broker as unfenced. The broker emits `Ready`.
//! - `Serving` to `ControlledShutdown`, when the node stops and a controlled shutdown is possible. The broker requests
//!   shutdown with BrokerHeartbeat.
//! - `ControlledShutdown` to `Stopping`, when leadership has moved or cannot move, or the wait times out.
//! - Any state to `Stopping`, when the node stops without a controlled shutdown.
//!
//! On entering `Stopping`, the broker completes parked fetches and the requests that wait for a coordinator,
//! topic auto-creation or a producer id. The broker reads cluster state only from committed metadata, and changes it
//! only through controller requests ([`channel`]), whether the controller is local or remote. Parked requests are plain
//! data, kept per API with a completion condition and an optional deadline. Replicas return completions and never call
//! back into the broker.

mod auto_create;
mod changes;
mod channel;
mod cleaner;
mod cleaning;
mod coordinators;
mod deletions;
mod dir_assignments;
mod disk_space;
mod fetchers;
mod heartbeats;
mod isr;
mod lifecycle;
mod log_dirs;
mod markers;
mod problems;
mod producer_ids;
mod repairs;
mod reports;
mod requests;
mod responses;
mod retention;
mod scrubbing;
#[cfg(test)]
mod tests;
mod tiered;
mod updates;
mod wakeups;
mod warning_limiter;
mod withdrawals;

use alloc::collections::{BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{BrokerEpoch, NodeId, Uuid};
use ottla_protocol::log::{DiskJob, LogId, ScannedLog};

use crate::config::{NodeConfig, ReplicationConfig};
use crate::context::{Context, PartialResponses, Timer};
use crate::effect::Effect;
use crate::fetch::Fetches;
use crate::group::GroupReport;
use crate::group::coordinator::GroupCoordinator;
use crate::group::lag::{Fetching, Member, STALL_THRESHOLD_MS};
use crate::input::RequestId;
use crate::metadata::Image;
use crate::produce::Produces;
use crate::query::Queries;
use crate::replica::{Completion, LeaderReport, Replica, ReplicaReport, Replicas, Waiter};
use crate::time::Mono;
use crate::transaction::{TransactionCoordinator, TransactionReport};
use crate::verifier::Verifier;

use auto_create::AutoTopicCreation;
use channel::ControllerChannel;
use cleaner::Cleaner;
use deletions::Deletions;
use disk_space::FullLogDirs;
use fetchers::Fetchers;
use heartbeats::Heartbeats;
use isr::IsrProposals;
use lifecycle::BrokerState;
use markers::PendingMarkers;
use repairs::Repairs;
use responses::DelayedResponse;
use retention::RetentionRound;
use scrubbing::Scrubber;
use warning_limiter::WarningLimiter;
use withdrawals::Withdrawals;

/// The broker of one node.
#[derive(Debug)]
pub(crate) struct Broker {
    node: NodeId,
    /// Identifies this run of the broker process (KIP-631).
    incarnation_id: Uuid,
    /// The static configuration, without dynamic overrides.
    properties: Arc<NodeConfig>,
    state: BrokerState,
    /// The broker epoch; `None` until the controller accepts the registration.
    epoch: Option<BrokerEpoch>,
    /// The broker epoch of the previous incarnation, if it shut down cleanly (KIP-966).
    previous_broker_epoch: Option<i64>,
    /// Whether the broker is registering a second time, because it lost records despite a clean shutdown.
    is_reregistering: bool,
    /// When the first registration response arrived. The registration timeout starts here.
    registering_since: Option<Mono>,
    channel: ControllerChannel,
    heartbeats: Heartbeats,
    /// The time at which the broker gives up on a controlled shutdown.
    controlled_shutdown_deadline: Mono,
    replicas: Replicas,
    produces: Produces,
    fetches: Fetches,
    queries: Queries,
    groups: GroupCoordinator,
    transactions: TransactionCoordinator,
    verifier: Verifier,
    marker_requests: PartialResponses<RequestId, PendingMarkers>,
    cleaner: Cleaner,
    scrubber: Scrubber,
    repairs: Repairs,
    retention_round: Option<RetentionRound>,
    /// The InitProducerId requests without a transactional id that wait for a block of ids.
    awaiting_producer_id: VecDeque<RequestId>,
    auto_create: AutoTopicCreation,
    warning_limiter: WarningLimiter,
    /// Logs being opened.
    opening: BTreeSet<LogId>,
    /// The replicas that are offline, so that listing them needs no scan.
    offline: BTreeSet<LogId>,
    /// Logs whose log directory is no longer configured. Each log is re-created as an empty log once another broker
    /// leads its partition.
    missing_log_dir: BTreeSet<LogId>,
    deletions: Deletions,
    /// Fetches the partitions that this broker follows.
    fetchers: Fetchers,
    isr_proposals: IsrProposals,
    /// Logs whose directory assignment may have to be sent to the controller.
    unreported_dirs: BTreeSet<LogId>,
    /// Logs whose directory assignment is in flight or was rejected.
    unaccepted_dirs: BTreeSet<LogId>,
    withdrawals: Withdrawals,
    delayed_responses: Vec<DelayedResponse>,
    /// The logs found on disk at startup. Recovery opens them or marks them as stray.
    found_logs: Vec<ScannedLog>,
    /// Log directories that have not failed.
    online_log_dirs: BTreeSet<Uuid>,
    /// Log directories that have failed since the last call to `take_failed_log_dirs`.
    failed_log_dirs: Vec<Uuid>,
    /// Log directories that are online but full.
    full_log_dirs: FullLogDirs,
}

impl Broker {
    /// Creates a broker that has not started yet. `seed` must differ for each incarnation.
    pub(crate) fn new(properties: Arc<NodeConfig>, incarnation_id: Uuid, seed: u128) -> Self {
        let mut broker = Self {
            node: properties.node_id,
            incarnation_id,
            state: BrokerState::New,
            epoch: None,
            previous_broker_epoch: None,
            is_reregistering: false,
            registering_since: None,
            channel: ControllerChannel::default(),
            heartbeats: Heartbeats::default(),
            controlled_shutdown_deadline: Mono::default(),
            replicas: Replicas::default(),
            produces: Produces::default(),
            fetches: Fetches::new(properties.max_incremental_fetch_session_cache_slots, seed),
            queries: Queries::default(),
            groups: GroupCoordinator::new(seed),
            transactions: TransactionCoordinator::new(),
            verifier: Verifier::default(),
            marker_requests: PartialResponses::default(),
            cleaner: Cleaner::default(),
            scrubber: Scrubber::default(),
            repairs: Repairs::default(),
            retention_round: None,
            awaiting_producer_id: VecDeque::new(),
            auto_create: AutoTopicCreation::default(),
            warning_limiter: WarningLimiter::default(),
            opening: BTreeSet::new(),
            offline: BTreeSet::new(),
            missing_log_dir: BTreeSet::new(),
            deletions: Deletions::default(),
            fetchers: Fetchers::default(),
            isr_proposals: IsrProposals::default(),
            unreported_dirs: BTreeSet::new(),
            unaccepted_dirs: BTreeSet::new(),
            withdrawals: Withdrawals::default(),
            delayed_responses: Vec::new(),
            found_logs: Vec::new(),
            online_log_dirs: BTreeSet::new(),
            failed_log_dirs: Vec::new(),
            full_log_dirs: FullLogDirs::default(),
            properties: properties.clone(),
        };
        broker.configure_replication(&properties.replication);
        broker
    }

    /// Applies the replication settings that can change at runtime.
    pub(crate) fn configure_replication(&mut self, config: &ReplicationConfig) {
        self.fetches.throttle.set_rate(config.leader_throttled_rate as f64);
        self.fetchers.throttle.set_rate(config.follower_throttled_rate as f64);
        self.fetchers.resize(config.fetchers_per_leader);
    }

    /// Returns the broker epoch, or `None` until the controller accepts the registration.
    pub(crate) const fn epoch(&self) -> Option<BrokerEpoch> {
        self.epoch
    }

    /// Returns when a coordinator next needs [`Self::tick`]. All other broker deadlines are in the node's
    /// timers.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        [self.groups.next_deadline(), self.transactions.next_deadline()].into_iter().flatten().min()
    }

    /// Describes the replicas whose log id follows `after`, in order.
    pub(crate) fn replica_reports(&self, after: Option<LogId>, image: &Image) -> impl Iterator<Item = ReplicaReport> {
        self.replicas.iter_after(after).map(move |it| it.report(image, self.withdrawals.is_withdrawn(it.log)))
    }

    /// Returns this broker's transaction metrics.
    pub(crate) fn transactions(&self) -> TransactionReport {
        self.transactions.report()
    }

    /// Returns the leader's view of a partition, or `None` unless this broker leads it.
    pub(crate) fn leader_report(&self, log: LogId) -> Option<LeaderReport> {
        let mut report = self.replicas.get(log)?.leader_report()?;
        for fetch in self.fetches.idle_fetches(log) {
            let times = report.caught_up.iter_mut().filter(|(node, _)| *node == fetch.node);
            times.for_each(|(_, at)| *at = fetch.at.max(*at));
        }
        Some(report)
    }

    /// Describes all groups that this broker coordinates.
    pub(crate) fn groups(&self) -> Vec<GroupReport> {
        self.groups.reports()
    }

    /// Describes one group, or returns `None` unless this broker coordinates it.
    pub(crate) fn group(&self, id: &str, image: &Image) -> Option<GroupReport> {
        self.groups.report(id, image)
    }

    /// Returns whether a member's client has recently received records from a partition.
    pub(crate) fn fetch_activity(&self, log: LogId, member: &Member, now: Mono) -> Fetching {
        let last = self.fetches.last_delivery(log, &member.client_id, &member.client_host);
        // With follower fetching (KIP-392) even the leader does not see every consumer.
        let sees_all = !self.properties.replication.has_rack_aware_selector
            && self.replicas.get(log).is_some_and(Replica::is_leader);
        match last {
            Some(at) if now < at.plus_ms(STALL_THRESHOLD_MS) => Fetching::Yes,
            Some(_) | None if sees_all => Fetching::No,
            Some(_) | None => Fetching::Unknown,
        }
    }

    /// Returns the log directories that have failed since the last call.
    pub(crate) fn take_failed_log_dirs(&mut self) -> Vec<Uuid> {
        core::mem::take(&mut self.failed_log_dirs)
    }

    /// Returns whether the rest of the node must act, because the broker has queued controller requests, has a newly
    /// failed log directory, or is stopping.
    pub(crate) fn affects_other_roles(&self) -> bool {
        self.has_controller_requests() || !self.failed_log_dirs.is_empty() || self.is_stopping()
    }

    /// Drops a parked request whose client has disconnected. Produce requests are not cancelled.
    pub(crate) fn forget(&mut self, id: RequestId, cx: &mut Context<'_>) {
        self.groups.cancel_request(id, cx);
        self.fetches.forget(id, cx);
        self.queries.forget(id, cx);
        self.auto_create.forget(id);
        self.awaiting_producer_id.retain(|waiting| *waiting != id);
        self.delayed_responses.retain(|reply| reply.request != id);
    }

    /// Runs all expired timers.
    pub(crate) fn tick(&mut self, cx: &mut Context<'_>) {
        self.groups.tick(cx);
        self.transactions.tick(cx);
        while let Some(timer) = cx.timers.take_due(cx.now.mono) {
            match timer {
                Timer::Retention => self.apply_retention(cx),
                Timer::Clean(log) => {
                    self.cleaner.on_timer(log);
                    self.start_due_cleanings(cx);
                }
                Timer::CleanerThrottle => {
                    self.cleaner.on_throttle_timer();
                    self.start_due_cleanings(cx);
                }
                Timer::Scrub => self.continue_scrubbing(cx),
                Timer::Repair(log) => self.on_repair_timer(log, cx),
                Timer::Flush(log) => {
                    if let Some(replica) = self.replicas.get_mut(log) {
                        replica.on_flush_timer(cx.now, cx.effects);
                    }
                }
                Timer::Open(log) => {
                    let is_waiting = |replica: &&Replica| replica.is_opening() || replica.is_reopening();
                    if let Some(replica) = self.replicas.get(log).filter(is_waiting) {
                        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
                    }
                }
                Timer::Produce(id) => self.produces.expire(id, cx),
                Timer::Fetch(id) => self.fetches.wake(id, &self.replicas, cx),
                Timer::DeleteRecords(id) => self.queries.on_delete_records_timeout(id, cx),
                Timer::WriteTxnMarkers(id) => self.expire_marker_request(id, cx),
                Timer::Markers => self.transactions.on_markers_timer(cx),
                Timer::Verifications => self.verifier.on_timer(cx),
                Timer::Register => self.register(),
                Timer::Heartbeat => self.maybe_send_heartbeat(cx),
                Timer::ControlledShutdown => self.check_controlled_shutdown_timeout(cx),
                Timer::IsrCheck => self.maybe_shrink_isr(cx),
                Timer::Withdrawals => self.check_withdrawals(cx),
                Timer::DirAssignmentRetry => self.retry_dir_assignments(cx),
                Timer::IsrRetry => self.retry_isr_proposals(),
                Timer::Fetcher(id) => self.fetchers.on_timer(id),
            }
        }
    }

    /// Dispatches append completions to their requests or coordinators.
    fn complete(&mut self, done: Vec<Completion>, cx: &mut Context<'_>) {
        for completion in done {
            match completion.waiter {
                Waiter::Produce(_) => self.produces.complete([completion], &self.replicas, cx),
                Waiter::Marker(slot) => {
                    self.on_marker_written(slot, completion.outcome.map(|_| ()).map_err(|error| error.code), cx);
                }
                Waiter::Coordinator { log, batch } => {
                    self.groups.on_append_complete(log, batch, &completion.outcome, cx);
                    self.transactions.on_append_complete(log, batch, &completion.outcome, cx);
                }
            }
        }
    }
}
