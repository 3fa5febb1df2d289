//! Derives the contract's events from node events and disk contents. The observer is read-only and never affects a
//! node.

mod acknowledgements;
mod batches;
mod commits;
mod damage;
mod disks;
mod groups;
mod logs;
mod metadata;
mod metadata_log;
mod share_groups;

use ottla_collections::OrdMap;
use ottla_engine::event::{Cause, ExpiryReason, PartitionName, TransactionChange};
use ottla_engine::metadata::MetadataEventKind;
use ottla_engine::node::LeaderReport;
use ottla_engine::{Event, EventKind};
use ottla_protocol::ids::{NodeId, Offset, TopicId};
use ottla_sim::simulation::ManualSimulation;

use self::acknowledgements::Acknowledgements;
pub(crate) use self::acknowledgements::CompletedBatch;
pub(crate) use self::batches::read_batches;
use self::commits::Commits;
pub(crate) use self::groups::finish_rebalance;
use self::logs::Logs;
pub(crate) use self::logs::{REC_HEADER, rec_of};
pub(crate) use self::metadata::newest_image;
use self::metadata_log::MetadataLog;
use crate::contract::{Detail, Id, Name, Part, Rec, State};
use crate::recording::Recording;

#[derive(Debug, Default)]
pub(crate) struct Observer {
    /// `replica.lag.time.max.ms`.
    lag_max_us: u64,
    topics: OrdMap<Name, TopicId>,
    offsets_topic: Option<TopicId>,
    /// The leader of each partition of `__consumer_offsets`.
    coordinators: Vec<Option<i32>>,
    /// The leader of each partition of `__transaction_state`.
    transaction_coordinators: Vec<Option<i32>>,
    schemas_topic: Option<TopicId>,
    /// The latest member id of each consumer.
    member_ids: OrdMap<Id, String>,
    /// The consumer behind each member id of a share group. Unlike in a consumer group, the id is only a UUID.
    share_members: OrdMap<String, Name>,
    metadata_log: MetadataLog,
    commits: Commits,
    logs: Logs,
    acknowledgements: Acknowledgements,
}

impl Observer {
    pub(crate) fn new(lag_max_us: u64) -> Self {
        Self { lag_max_us, ..Self::default() }
    }

    /// Handles an event emitted by a node.
    pub(crate) fn on_event(&mut self, event: &Event, sim: &ManualSimulation, recording: &mut Recording) -> Option<()> {
        let broker = event.node.get();
        let node = node_of(broker, recording.state());
        match &event.kind {
            EventKind::Metadata(MetadataEventKind::ControllerElected { node: ctrl, epoch }) => {
                recording.record(node, Detail::ControllerElected { ctrl: ctrl.get(), epoch: *epoch });
            }
            EventKind::Metadata(MetadataEventKind::BrokerFenced { node: fenced }) => {
                let fenced = recording.state().broker(fenced.get())?;
                let detail = match event.cause {
                    Cause::SessionExpired(_) => {
                        Detail::HeartbeatMissed { from: Id::Broker(fenced.id), session_us: fenced.session_us }
                    }
                    Cause::ProcessDied(_) => Detail::ConnectionClosed { broker: fenced.id },
                    _ => return None,
                };
                recording.record(node, detail);
            }
            EventKind::HighWatermarkAdvanced { part, to, .. } => {
                self.advance_high_watermark(self.user_partition(part)?, broker, *to, sim, recording);
            }
            EventKind::LogRolled { part, segment, .. } => {
                recording
                    .record(node, Detail::Rolled { part: self.user_partition(part)?, broker, segment: segment.get() });
            }
            EventKind::LogExpired { part, new_start, reason, .. } => {
                let reason = match reason {
                    ExpiryReason::Time => "time",
                    ExpiryReason::Size => "size",
                    ExpiryReason::DeleteRecords | ExpiryReason::Retention => "leader",
                };
                self.expire(self.user_partition(part)?, broker, new_start.get(), reason, recording);
            }
            EventKind::LogDamage { part, change, .. } => {
                self.on_damage(self.user_partition(part)?, broker, change, recording)?;
            }
            EventKind::ProducerAcked { part, base_offset, is_duplicate: true, .. } => {
                let part = self.user_partition(part)?;
                let base = base_offset.get();
                let recs = batch_containing(self.logs.at(&part, broker, base)?.rec?, recording)?;
                recording.record_about(node, &recs, Detail::Deduplicated { part, broker, base });
            }
            EventKind::OffsetCommitted { group, part, offset } => {
                let part = self.user_partition(part)?;
                let offset = offset.get();
                let recs = self.committed_by(group, &part, offset, recording.state());
                let log_offset = self.commits.on_commit_stored(broker, group, part.partition, offset);
                let detail = Detail::CommitStored { group: group.clone(), part, offset, log_offset };
                recording.record_about(node, &recs, detail);
            }
            EventKind::Group { group, change } => self.on_group_event(node, group, change, &event.kind, recording)?,
            EventKind::Transaction { id, change } => {
                let known = recording.state().transaction(id)?;
                let id = known.id.clone();

                let timeout_us = known.timeout_us;
                let detail = match change {
                    TransactionChange::State { state, producer } => Detail::TxnState {
                        id,
                        state: state.name(),
                        pid: producer.id.get(),
                        epoch: producer.epoch.get(),
                    },
                    TransactionChange::Fenced { .. } => Detail::TxnFenced { id },
                    TransactionChange::TimedOut { .. } => Detail::TxnTimedOut { id, timeout_us },
                    TransactionChange::Expired => return None,
                };
                recording.record(node, detail);
            }
            EventKind::InvariantViolated { name, detail } => {
                recording.record(
                    node,
                    Detail::NodeFailed { reason: format!("an invariant is violated ({name}): {detail}") },
                );
            }
            _ => {}
        }

        Some(())
    }

    /// Samples the leader state for which the engine emits no events. `started_at` is the time on `sim`'s clock at
    /// which setup ended and the run started.
    pub(crate) fn sample_leaders(&self, sim: &ManualSimulation, started_at: u64, recording: &mut Recording) {
        let led: Vec<_> = recording.state().partitions().filter_map(|(part, it)| Some((part, it.leader?))).collect();
        for (part, leader) in led {
            let Some((report, clock_origin)) = self.leader_report(&part, leader, sim) else { continue };
            self.advance_high_watermark(part.clone(), leader, report.high_watermark, sim, recording);

            for (follower, at) in report.caught_up {
                let broker = follower.get();
                let at_us = (clock_origin + at.as_micros()).saturating_sub(started_at);
                let known = recording.state().partition(&part).and_then(|it| it.replica(broker)?.caught_up_us);
                if known != Some(at_us) {
                    recording.record(Id::Broker(leader), Detail::CaughtUp { part: part.clone(), broker, at_us });
                }
            }
        }
    }

    /// Returns the records from the group's previous committed offset up to `offset` (exclusive).
    pub(crate) fn committed_by(&self, group: &str, part: &Part, offset: i64, state: &State) -> Vec<Rec> {
        let from =
            state.group(group).and_then(|it| it.offset(part.partition)).map(|at| at.committed.unwrap_or(at.began_at));
        let leader = state.partition(part).and_then(|it| it.leader);
        from.zip(leader).map(|(from, leader)| self.logs.recs(part, leader, from..offset)).unwrap_or_default()
    }

    /// Records an advance of the high watermark or the last stable offset, if `broker` is the current leader.
    fn advance_high_watermark(
        &self,
        part: Part,
        broker: i32,
        to: Offset,
        sim: &ManualSimulation,
        recording: &mut Recording,
    ) {
        let Some(known) = recording.state().partition(&part).filter(|it| it.leader == Some(broker)) else { return };
        let from = known.hw;
        let to = to.get().min(known.leo).max(known.hw);
        let lso = match self.leader_report(&part, broker, sim) {
            // No transaction is open. Never lower the last stable offset, even if a new leader's high watermark still
            // lags. Otherwise the page would appear to show an open transaction.
            Some((report, _)) if report.last_stable_offset == report.high_watermark => {
                known.lso.max(report.high_watermark.get()).min(to)
            }
            Some((report, _)) => report.last_stable_offset.get().min(to),
            // The broker lost its leadership in the same step.
            None if known.lso == from => to,
            None => known.lso,
        };

        if to > from || lso != known.lso {
            let recs = self.logs.recs(&part, broker, from..to);
            recording.record_about(Id::Broker(broker), &recs, Detail::HighWatermarkAdvanced { part, from, to, lso });
        }
    }

    /// Returns a broker's leader state for a partition, together with the origin of the broker's monotonic clock.
    /// Returns `None` if the broker is not acting as the leader.
    fn leader_report(&self, part: &Part, broker: i32, sim: &ManualSimulation) -> Option<(LeaderReport, u64)> {
        let (node, started_at) = sim.node(sim.machine_of(NodeId::new(broker))?)?;
        Some((node.leader_report(self.log_of(part)?)?, started_at))
    }

    /// Returns the partition, or `None` for internal topics.
    fn user_partition(&self, part: &PartitionName) -> Option<Part> {
        self.topics.contains_key(&part.topic).then(|| Part::of(&part.topic, part.partition.get()))
    }
}

/// Converts a numeric node id to an `Id::Controller` or an `Id::Broker`.
pub(crate) fn node_of(id: i32, state: &State) -> Id {
    if state.has(&Id::Controller(id)) { Id::Controller(id) } else { Id::Broker(id) }
}

/// Returns the records of the batch in which `rec` was sent.
fn batch_containing(rec: Rec, recording: &Recording) -> Option<Box<[Rec]>> {
    recording.record_events(rec).find(|it| matches!(it.detail, Detail::Request { .. })).map(|it| it.recs.clone())
}
