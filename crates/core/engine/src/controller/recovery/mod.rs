//! Unclean recovery (modeled on KIP-966). When no available replica is known to have every committed record, the
//! controller elects a leader by comparing logs.
//!
//! A broker that restarts after a crash may have lost the unflushed end of its logs, so it leaves the ISR and the ELR.
//! Once that has happened to every available replica, the metadata cannot identify a safe leader. The controller then
//! queries each replica for the end of its log, and elects the replica with the best log ([`choice`]).
//!
//! | reports | election |
//! |---|---|
//! | from every replica | immediately |
//! | from at least half, including a member of the last known ELR | after `ottla.unclean.recovery.timeout.ms` |
//! | fewer | none, until a replica returns or an operator requests an unclean election |
//! | that show a divergence, and not which side is committed | none, until an operator requests an unclean election |
//!
//! The timeout does not run while the controller awaits a report from a starting broker. The reports are not persisted;
//! a new controller queries again. See `docs/adr/0009-unclean-recovery.md`.

mod choice;
#[cfg(test)]
mod model;
mod partition;
mod queries;

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, NodeId, PartitionId};
use ottla_protocol::messages::{MetadataRecord, OffsetForLeaderEpochResponse};

use super::Controller;
use super::leadership::Excluded;
use super::partition_change::Preference;
use crate::config::ElectionConfig;
use crate::interface::peer::CallId;
use crate::metadata::{MetadataEventKind, Partition, Topic};
use crate::primitives::coverage;
use crate::primitives::time::Mono;

use partition::{Next, PartitionRecovery};
pub(crate) use queries::LogRequest;
use queries::{Queries, Query};

/// How long a recovery waits before warning the operator, in ms. Brokers that restart together report sooner than this.
const WARN_AFTER_MS: i64 = 5000;
/// Poll interval, in ms, while a recovery waits for a starting broker or for the metadata log to accept appends again.
const POLL_MS: i64 = 1000;

/// All recoveries in progress.
#[derive(Debug)]
pub(super) struct Recoveries {
    partitions: OrdMap<LogId, PartitionRecovery>,
    queries: Queries,
    events: Vec<MetadataEventKind>,
    /// When [`Controller::recover_partitions`] is due.
    due: Option<Mono>,
}

impl Recoveries {
    pub(super) fn new(quorum_epoch: i32) -> Self {
        Self { partitions: OrdMap::new(), queries: Queries::new(quorum_epoch), events: Vec::new(), due: None }
    }

    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Postpones `recover_partitions` if it is due. Called while the metadata log does not accept appends.
    pub(super) fn postpone(&mut self, now: Mono) {
        self.due = self.due.map(|due| if due <= now { now.plus_ms(POLL_MS) } else { due });
    }

    /// Makes `recover_partitions` due immediately, if any recovery is in progress.
    pub(super) fn wake(&mut self) {
        if !self.partitions.is_empty() {
            self.due = Some(Mono::default());
        }
    }

    /// Starts, restarts or ends a partition's recovery according to its state.
    fn track(&mut self, log: LogId, partition: &Partition) {
        if !needs_recovery(partition) {
            self.partitions.remove(&log);
            if self.partitions.is_empty() {
                self.due = None;
            }
            return;
        }

        if self.partitions.get(&log).is_none_or(|known| known.leader_epoch != partition.leader_epoch) {
            self.partitions.insert(log, PartitionRecovery::new(partition.leader_epoch));
        }
        self.wake();
    }
}

/// Returns whether a partition needs unclean recovery. A partition with one replica never needs it:
/// [`change`](super::partition_change::change) elects that replica directly if it is in the ELR or the last known ELR.
fn needs_recovery(partition: &Partition) -> bool {
    partition.leader.is_none() && partition.isr.is_empty() && partition.replicas.len() > 1
}

/// State accumulated during one call of `recover_partitions`.
#[derive(Debug, Default)]
struct Run {
    queries: OrdMap<NodeId, Vec<Query>>,
    deadlines: Vec<Mono>,
    /// Partitions that have waited for `WARN_AFTER_MS`, so the operator must be warned about them.
    overdue: Vec<LogId>,
    election_config: Option<ElectionConfig>,
}

impl Controller {
    /// Updates the recoveries after the controller has emitted `record`.
    #[expect(clippy::wildcard_enum_match_arm, reason = "other records change neither partitions nor brokers")]
    pub(super) fn track_recoveries(&mut self, record: &MetadataRecord) {
        match record {
            MetadataRecord::PartitionChangeRecord(change) => {
                let log = LogId { topic_id: change.topic_id, partition: PartitionId::new(change.partition_id) };
                let topic = self.image.topics.by_id(log.topic_id);
                if let Some(partition) = topic.and_then(|topic| topic.partition(log.partition)) {
                    self.recoveries.track(log, partition);
                }
            }
            MetadataRecord::RegisterBrokerRecord(_) | MetadataRecord::BrokerRegistrationChangeRecord(_) => {
                self.recoveries.wake()
            }
            _ => {}
        }
    }

    /// Scans the whole image for partitions that need recovery. Used on activation and after a rollback, when the image
    /// contains changes that `track_recoveries` has not seen.
    pub(super) fn find_recoveries(&mut self) {
        for topic in self.image.topics.iter() {
            for (id, partition) in topic.iter() {
                self.recoveries.track(LogId { topic_id: topic.id, partition: id }, partition);
            }
        }
    }

    /// If the recovery timer has expired, advances every recovery: queries logs, elects leaders, and warns about
    /// partitions that have waited for `WARN_AFTER_MS`.
    pub(super) fn recover_partitions(&mut self, now: Mono) {
        if self.recoveries.due.is_none_or(|due| due > now) {
            return;
        }

        self.recoveries.due = None;
        let mut run = Run::default();
        for (log, mut recovery) in core::mem::take(&mut self.recoveries.partitions) {
            let Some(topic) = self.image.topics.by_id(log.topic_id).cloned() else { continue };
            if !self.advance_recovery(&topic, log, &mut recovery, now, &mut run) {
                self.recoveries.partitions.insert(log, recovery);
            }
        }

        self.warn_about_overdue(&run.overdue);
        for (broker, queries) in run.queries {
            let epoch = self.image.brokers[&broker].epoch;
            run.deadlines.extend(self.recoveries.queries.send(broker, epoch, queries, now));
        }

        self.recoveries.due = run.deadlines.into_iter().min();
    }

    /// Advances one partition's recovery. Returns whether the recovery has ended.
    fn advance_recovery(
        &mut self,
        topic: &Topic,
        log: LogId,
        recovery: &mut PartitionRecovery,
        now: Mono,
        run: &mut Run,
    ) -> bool {
        let Some(partition) = topic.partition(log.partition) else { return true };
        recovery.drop_stale_reports(&self.image);

        let current_epoch = partition.leader_epoch;
        let query = |up_to_epoch| Query { log, topic: topic.name.clone(), current_epoch, up_to_epoch };

        // The timeout applies only to brokers that are down. A broker that is still loading its logs will report
        // eventually.
        let is_awaited = recovery.missing(partition).any(|node| self.is_starting(node, now));
        if is_awaited {
            run.deadlines.push(now.plus_ms(POLL_MS));
        }

        let timeout_ms = (!is_awaited).then_some(self.config.unclean_recovery_timeout_ms);
        match recovery.next(partition, &self.image, now, timeout_ms) {
            Next::Elect(leader) => {
                if self.elect_best_log(topic, log.partition, leader, recovery, run) {
                    return true;
                }
            }
            Next::Dispute(best) if !recovery.has_disputed => {
                coverage::UNCLEAN_RECOVERY_IS_DISPUTED.hit();
                recovery.has_warned = true;
                recovery.has_disputed = true;

                self.recoveries.events.push(MetadataEventKind::RecoveryDisputed {
                    topic: topic.name.clone(),
                    partition: log.partition,
                    leader_epoch: current_epoch,
                    best,
                    logs: recovery.describe(partition),
                });
            }
            Next::Query(node, epoch) => {
                coverage::UNCLEAN_RECOVERY_QUERIES_PREFIX.hit();
                run.queries.entry(node).or_default().push(query(epoch));
            }
            Next::WaitUntil(deadline) => run.deadlines.push(deadline),
            Next::Dispute(_) | Next::Wait => {}
        }

        for node in recovery.missing(partition).filter(|node| self.image.is_active(*node) && self.is_running(*node)) {
            run.queries.entry(node).or_default().push(query(current_epoch));
        }

        self.schedule_warning(log, partition, recovery, now, run);
        false
    }

    /// Elects `leader` and reports the logs that were compared. Returns `false` if that replica cannot lead now.
    fn elect_best_log(
        &mut self,
        topic: &Topic,
        id: PartitionId,
        leader: NodeId,
        recovery: &PartitionRecovery,
        run: &mut Run,
    ) -> bool {
        let next = topic.partition(id).expect("the caller has found the partition").clone();
        let logs = recovery.describe(&next);
        let has_complete = recovery.has_complete_log(&next, &self.image);
        let preference = if has_complete { Preference::CompleteLog(leader) } else { Preference::BestLog(leader) };

        let config = self.election_config(topic, &mut run.election_config);
        let change = self.plan_change(topic, id, next, config, preference, Excluded::default());
        let Some(change) = change else { return false };

        coverage::UNCLEAN_RECOVERY_ELECTS.hit();
        let event = MetadataEventKind::UncleanRecovery { topic: topic.name.clone(), partition: id, leader, logs };
        self.recoveries.events.push(event);
        self.emit(change);
        true
    }

    /// Adds a recovery to the run's warning once it has waited for [`WARN_AFTER_MS`], and only once.
    fn schedule_warning(
        &self,
        log: LogId,
        partition: &Partition,
        recovery: &mut PartitionRecovery,
        now: Mono,
        run: &mut Run,
    ) {
        // With every replica down, the partition is simply offline. A separate event reports that.
        let has_replica = partition.replicas.iter().any(|node| self.image.is_active(*node));
        let Some(since) = recovery.waiting_since(has_replica, now) else { return };
        if recovery.has_warned {
            return;
        }

        let warn_at = since.plus_ms(WARN_AFTER_MS);
        if warn_at <= now {
            recovery.has_warned = true;
            run.overdue.push(log);
        } else {
            run.deadlines.push(warn_at);
        }
    }

    /// Returns whether a broker is running but still fenced.
    fn is_starting(&self, node: NodeId, now: Mono) -> bool {
        let is_fenced = self.image.brokers.get(&node).is_some_and(|broker| broker.is_fenced);
        is_fenced && (node == self.node() || self.sessions.is_alive(node, now))
    }

    /// Logs one warning for all of these partitions, with the first one as an example.
    fn warn_about_overdue(&mut self, overdue: &[LogId]) {
        let Some(log) = overdue.first() else { return };
        let Some(topic) = self.image.topics.by_id(log.topic_id) else { return };
        let Some(partition) = topic.partition(log.partition) else { return };
        let Some(recovery) = self.recoveries.partitions.get(log) else { return };

        self.recoveries.events.push(MetadataEventKind::RecoveryWaiting {
            topic: topic.name.clone(),
            partition: log.partition,
            logs: recovery.describe(partition),
            partitions: overdue.len(),
        });
    }

    /// Returns the replica with the best log reported so far. Used when an operator requests an unclean election.
    pub(super) fn best_reported_log(&self, log: LogId, partition: &Partition) -> Option<NodeId> {
        self.recoveries.partitions.get(&log)?.best(partition, &self.image)
    }

    /// Takes the requests to send to brokers. The caller passes each outcome to [`Self::on_log_response`].
    pub(crate) fn take_log_requests(&mut self) -> Vec<LogRequest> {
        self.recoveries.queries.take_outgoing()
    }

    /// Handles a broker's response to a [`LogRequest`], or the request's failure (`None`).
    pub(crate) fn on_log_response(&mut self, id: CallId, response: Option<&OffsetForLeaderEpochResponse>, now: Mono) {
        let Some(results) = self.recoveries.queries.complete(id, response, now) else { return };
        for (query, log) in results.logs {
            if let Some(recovery) = self.recoveries.partitions.get_mut(&query.log)
                && recovery.leader_epoch == query.current_epoch
            {
                recovery.record((results.broker, results.broker_epoch), query.up_to_epoch, log);
            }
        }

        self.recoveries.wake();
    }

    /// Takes the recovery events emitted since the last call.
    pub(crate) fn take_recovery_events(&mut self) -> Vec<MetadataEventKind> {
        core::mem::take(&mut self.recoveries.events)
    }
}
