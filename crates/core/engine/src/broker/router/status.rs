//! Describes the broker's state for health checks, metrics and the simulator.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::iter;

use ottla_extension::activity::{Fetching, STALL_THRESHOLD_MS};
use ottla_extension::mirror::MirrorStatus;
use ottla_extension::problem::{NodeProblem, Outlook, ReplicaProblem};
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_storage_api::memory::StateKind;

use super::Broker;
use crate::broker::shared::BrokerState;
use crate::broker::storage::remote::RemoteStatus;
use crate::config::NodeConfig;
use crate::coordinators::group::{GroupReport, MonitoredGroups};
use crate::coordinators::transaction::TransactionReport;
use crate::metadata::{Image, is_internal};
use crate::partitions::fetch::View;
use crate::partitions::share::SharePartitionStatus;
use crate::primitives::cluster_clock::ClusterClock;
use crate::primitives::time::Mono;
use crate::replica::{LeaderReport, Replica, ReplicaReport};

/// The maximum number of replicas that are listed per kind of problem. This bounds how long the core lock is held.
const MAX_PER_KIND: usize = 1000;

impl Broker {
    /// Describes the replicas whose log id follows `after`, in order.
    pub(crate) fn replica_reports(&self, after: Option<LogId>) -> impl Iterator<Item = ReplicaReport> {
        self.shared.replicas.iter_after(after).map(|it| it.report(self.withdrawals.is_withdrawn(it.log)))
    }

    /// Returns when the broker's session expires, unless the controller accepts another heartbeat.
    pub(crate) fn session_deadline(&self, config: &NodeConfig) -> Mono {
        self.heartbeats.last_contact().plus_ms(config.lifecycle.session_timeout_ms)
    }

    /// Returns the time according to the last controller.
    pub(crate) const fn cluster_clock(&self) -> ClusterClock {
        self.heartbeats.cluster_clock()
    }

    /// Takes that from the node's own controller, so that it stays known once that has resigned.
    pub(crate) const fn set_cluster_clock(&mut self, clock: ClusterClock, error_ms: Option<i64>) {
        self.heartbeats.set_cluster_clock(clock, error_ms);
    }

    /// Returns how far the wall clock was ahead of that at the last heartbeat, if it was wrong.
    pub(crate) const fn clock_error_ms(&self) -> Option<i64> {
        self.heartbeats.clock_error_ms()
    }

    /// Returns whether the broker is asking the controller to move its leaderships.
    pub(crate) fn is_in_controlled_shutdown(&self) -> bool {
        self.shared.state == BrokerState::ControlledShutdown
    }

    /// Returns this broker's transaction metrics.
    pub(crate) fn transactions(&self) -> TransactionReport {
        self.coordinators.transactions.report()
    }

    /// Returns the memory of each kind of state that the broker admits.
    pub(crate) fn state_bytes(&self) -> [(StateKind, u64); 6] {
        [
            (StateKind::ProducerIds, self.shared.replicas.producer_bytes()),
            (StateKind::TransactionalIds, self.coordinators.transactions.shared.memory.reserved_bytes()),
            (StateKind::GroupMembers, self.coordinators.groups.shared.member_memory.reserved_bytes()),
            (StateKind::Offsets, self.coordinators.groups.shared.offset_memory.reserved_bytes()),
            (StateKind::FetchSessions, self.fetches.session_bytes()),
            (StateKind::ShareSessions, self.shares.session_bytes()),
        ]
    }

    /// Returns the leader's view of a partition, or `None` unless this broker leads it.
    pub(crate) fn leader_report(&self, log: LogId) -> Option<LeaderReport> {
        let mut report = self.shared.replicas.get(log)?.leader_report()?;
        for fetch in self.fetches.idle_fetches(log) {
            let times = report.caught_up.iter_mut().filter(|(node, _)| *node == fetch.node);
            times.for_each(|(_, at)| *at = fetch.at.max(*at));
        }
        Some(report)
    }

    /// Selects the groups to monitor, of which at most `max_empty` have no members.
    pub(crate) fn monitored_groups(&self, max_empty: u32) -> MonitoredGroups {
        self.coordinators.groups.monitored(max_empty)
    }

    /// Describes one group, or returns `None` unless this broker coordinates it.
    pub(crate) fn group(&self, id: &str, image: &Image) -> Option<GroupReport> {
        self.coordinators.groups.report(id, image)
    }

    pub(crate) fn share_partitions(&self, config: &NodeConfig, image: &Image, now: Mono) -> Vec<SharePartitionStatus> {
        self.shares.status(&self.shared.replicas, config, image, now)
    }

    /// Returns whether a member's client has recently received records from a partition.
    pub(crate) fn fetch_activity(&self, log: LogId, client_id: &str, host: &str, now: Mono) -> Fetching {
        let last = self.fetches.last_delivery(log, client_id, host);

        // With follower fetching (KIP-392) even the leader does not see every consumer.
        let sees_all = !self.static_config.replication.has_rack_aware_selector
            && self.shared.replicas.get(log).is_some_and(Replica::is_leader);
        match last {
            Some(at) if now < at.plus_ms(STALL_THRESHOLD_MS) => Fetching::Yes,
            Some(_) | None if sees_all => Fetching::No,
            Some(_) | None => Fetching::Unknown,
        }
    }

    /// Scans all replicas for a missed change notification, and describes the first one found.
    pub(crate) fn find_lost_wakeup(&self, image: &Image, config: &NodeConfig) -> Option<String> {
        let view = View { replicas: &self.shared.replicas, image, config, may_be_fenced: false };
        let in_session = self.fetches.find_lost_wakeup(view);
        let may_correct_epochs = self.scrubber.is_running() || self.repairs.is_running();
        in_session
            .or_else(|| self.fetchers.find_lost_wakeup(&self.shared.replicas, may_correct_epochs))
            .or_else(|| self.isr.find_lost_wakeup(&self.shared.replicas))
    }

    /// Lists the broker's problems without visiting its healthy replicas.
    pub(crate) fn problems(&self, config: &NodeConfig) -> impl Iterator<Item = NodeProblem> {
        let offline =
            self.logs.offline().filter_map(|log| Some((log, self.shared.replicas.get(log)?.offline_reason()?)));
        let uncleanable = self.cleaner.uncleanable().take(MAX_PER_KIND).filter_map(|log| self.shared.replicas.get(log));
        let holds = self.retention.holds.problems(&self.shared.replicas, &self.log_dirs, config);
        let tiering = self.remote.failures().take(MAX_PER_KIND).filter_map(|(log, reason, awaited)| {
            Some(ReplicaProblem { awaited, ..self.describe_replica(log, reason)? })
        });

        self.stalls
            .findings()
            .cloned()
            .map(NodeProblem::Stall)
            .chain(self.log_dirs.full().map(|id| NodeProblem::LogDirFull(self.log_dirs.path(id, config).into())))
            .chain(holds.into_iter().take(MAX_PER_KIND))
            .chain(self.describe(self.coordinators.failed_shards()).map(NodeProblem::CoordinatorFailed))
            .chain(self.describe(offline).map(NodeProblem::ReplicaOffline))
            .chain(self.describe(self.withdrawals.reasons()).map(NodeProblem::ReplicaWithdrawn))
            .chain(iter::once_with(|| self.worst_damage(config)).flatten())
            .chain(uncleanable.map(|replica| NodeProblem::LogUncleanable(replica.name.clone())))
            .chain(self.shares.problems(MAX_PER_KIND))
            .chain(self.coordinators.groups.waiting_dead_letters().take(MAX_PER_KIND))
            .chain(self.remote.problems())
            .chain(tiering.map(NodeProblem::Tiering))
            .chain(iter::once_with(|| self.missing_backup(config)).flatten())
    }

    /// Visits the replicas only up to the first one that has an application's records.
    fn missing_backup(&self, config: &NodeConfig) -> Option<NodeProblem> {
        let remote = &config.remote_storage;
        if config.is_temporary || remote.is_backup_chosen || remote.backup_interval_ms.is_some() || remote.is_read_only
        {
            return None;
        }

        let has_records = |replica: &Replica| {
            replica.high_watermark() > replica.log_start_offset() && !is_internal(&replica.name.topic)
        };
        self.shared.replicas.iter().any(has_records).then_some(NodeProblem::NoBackup { has_store: remote.is_enabled() })
    }

    /// Lists the losses that were detected after `acknowledged_until`, in the partitions that this broker leads.
    pub(crate) fn losses(&self, acknowledged_until: Timestamp) -> impl Iterator<Item = NodeProblem> {
        let replicas = self.logs.with_losses().filter_map(|log| self.shared.replicas.get(log));
        let losses = replicas.filter(|replica| replica.is_leader()).flat_map(move |replica| {
            let unseen = replica.losses().iter().filter(move |loss| loss.detected_at > acknowledged_until);
            unseen.map(|loss| NodeProblem::RecordsLost { name: replica.name.clone(), loss: *loss })
        });
        losses.take(MAX_PER_KIND)
    }

    /// Returns the status of the mirror whose state is in `log`, if this broker leads that log.
    pub(crate) fn mirror_status(&self, log: LogId, now: Mono) -> Option<MirrorStatus> {
        self.produces.mirror_reports.status(self.shared.replicas.get(log)?, now)
    }

    pub(crate) fn remote_status(&self) -> RemoteStatus {
        self.remote.status(&self.shared.replicas)
    }

    fn worst_damage(&self, config: &NodeConfig) -> impl Iterator<Item = NodeProblem> {
        let damage = self.repairs.problems(&self.shared.replicas, |id| self.log_dirs.path(id, config).into());
        let (repairing, others): (Vec<_>, Vec<_>) = damage.into_iter().partition(|it| it.outlook == Outlook::Repairing);
        [others, repairing].into_iter().flat_map(|found| found.into_iter().take(MAX_PER_KIND)).map(NodeProblem::Damage)
    }

    fn describe<'a>(&self, logs: impl Iterator<Item = (LogId, &'a str)>) -> impl Iterator<Item = ReplicaProblem> {
        logs.take(MAX_PER_KIND).filter_map(|(log, reason)| self.describe_replica(log, reason))
    }

    fn describe_replica(&self, log: LogId, reason: &str) -> Option<ReplicaProblem> {
        let replica = self.shared.replicas.get(log)?;
        let name = replica.name.clone();
        Some(ReplicaProblem { name, is_leader: replica.is_leader(), reason: Arc::from(reason), awaited: None })
    }
}
