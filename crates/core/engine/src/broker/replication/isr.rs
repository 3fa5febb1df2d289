//! ISR management for the partitions that this broker leads. Proposals are batched into AlterPartition requests, with
//! one request in flight at a time (KIP-497).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::LOSS_REPORT_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId, PartitionEpoch, PartitionId};
use ottla_protocol::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use ottla_protocol::messages::alter_partition_response;
use ottla_protocol::messages::{AlterPartitionRequest, AlterPartitionResponse};

use crate::broker::channel::Purpose;
use crate::broker::shared::Shared;
use crate::context::{Context, Timer};
use crate::metadata::MetadataCause;
use crate::replica::{IsrOutcome, IsrProposal, Replica, Replicas};

/// The backoff before a proposal with an unknown outcome is sent again, in ms.
const RETRY_BACKOFF_MS: i64 = 50;

/// The queued and in-flight ISR proposals.
#[derive(Debug, Default)]
pub(crate) struct IsrProposals {
    waiting: OrdMap<LogId, IsrProposal>,
    sent: OrdMap<LogId, IsrProposal>,
    is_backing_off: bool,
    is_check_scheduled: bool,
    /// The partitions for the next ISR check to visit.
    unchecked: OrdSet<LogId>,
}

impl IsrProposals {
    pub(crate) fn on_replica_changed(&mut self, replica: &Replica) {
        if replica.needs_isr_check() {
            self.unchecked.insert(replica.log);
        }
    }

    /// Verifies that the next ISR check will visit every replica that needs checking. Returns a description of the
    /// first violation.
    pub(crate) fn find_lost_wakeup(&self, replicas: &Replicas) -> Option<String> {
        let skipped = replicas.iter().find(|it| it.needs_isr_check() && !self.unchecked.contains(&it.log))?;
        Some(format!("the ISR check would skip {}", skipped.name))
    }

    /// Proposes shrinking or expanding a partition's ISR, if needed.
    pub(crate) fn maybe_propose(&mut self, log: LogId, shared: &mut Shared, cx: &Context<'_>) {
        let (Some(epoch), Some(replica)) = (shared.epoch, shared.replicas.get_mut(log)) else { return };
        if let Some(proposal) = replica.propose_isr(epoch, cx.now) {
            self.waiting.insert(log, proposal);
            self.send(shared, cx);
        }
    }

    /// Starts the ISR check timer once this broker leads a partition with followers. A stalled follower sends no
    /// requests, so ISR shrinking needs a timer.
    pub(crate) fn schedule_check(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if !self.is_check_scheduled && replicas.get(log).is_some_and(Replica::has_followers) {
            self.is_check_scheduled = true;
            set_check_timer(cx);
        }
    }

    /// Schedules the next ISR check, and returns the partitions for this one to visit. A follower that has all of the
    /// leader's records stays in the ISR even if it stops fetching, until the controller fences its broker or the log
    /// grows. The check can therefore skip idle partitions.
    pub(crate) fn begin_check(&mut self, cx: &mut Context<'_>) -> OrdSet<LogId> {
        set_check_timer(cx);
        core::mem::take(&mut self.unchecked)
    }

    /// Resends the queued proposals when the backoff expires.
    pub(crate) fn on_backoff_expired(&mut self, shared: &mut Shared, cx: &Context<'_>) {
        self.is_backing_off = false;
        self.send(shared, cx);
    }

    fn send(&mut self, shared: &mut Shared, cx: &Context<'_>) {
        let Some(epoch) = shared.epoch_for(&Purpose::AlterPartition) else { return };
        if self.waiting.is_empty() || self.is_backing_off {
            return;
        }

        self.sent = core::mem::take(&mut self.waiting);
        let mut topics: Vec<TopicData> = Vec::new();
        for (log, proposal) in &self.sent {
            let partition = partition_data(proposal);
            match topics.last_mut() {
                Some(topic) if topic.topic_id == log.topic_id => topic.partitions.push(partition),
                _ => topics.push(TopicData {
                    topic_id: log.topic_id,
                    partitions: Vec::from([partition]),
                    ..Default::default()
                }),
            }
        }

        let broker_id = cx.config.node_id.get();
        let broker_epoch = epoch.get();
        let body = AlterPartitionRequest { broker_id, broker_epoch, topics, ..Default::default() };
        shared.channel.send(Purpose::AlterPartition, MetadataCause::Node, body);
    }

    /// Returns the outcomes in the controller's response, each with the partition epoch that its proposal was based on.
    /// The caller must apply them and then call [`Self::retry_unresolved`].
    pub(crate) fn on_response(
        &mut self,
        response: &AlterPartitionResponse,
    ) -> Vec<(LogId, PartitionEpoch, IsrOutcome)> {
        let mut outcomes = Vec::new();
        let topics = if response.error_code == ErrorCode::None.code() { response.topics.as_slice() } else { &[] };
        for topic in topics {
            for data in &topic.partitions {
                let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(data.partition_index) };
                if let Some(outcome) = isr_outcome(data)
                    && let Some(proposal) = self.sent.remove(&log)
                {
                    outcomes.push((log, proposal.partition_epoch, outcome));
                }
            }
        }

        outcomes
    }

    /// Queues the proposals whose outcome is unknown again. They stay in effect, because the controller may have
    /// committed a proposal, and may then elect any replica in the proposed ISR. If the leader dropped the proposal,
    /// the high watermark could advance past such a replica.
    pub(crate) fn retry_unresolved(&mut self, shared: &mut Shared, cx: &mut Context<'_>) {
        let mut unresolved = core::mem::take(&mut self.sent);
        unresolved.retain(|log, proposal| shared.replicas.get(*log).is_some_and(|it| it.awaits_outcome_of(proposal)));

        if !unresolved.is_empty() {
            self.waiting.extend(unresolved);
            self.is_backing_off = true;
            cx.timers.set(cx.now.mono.plus_ms(RETRY_BACKOFF_MS), Timer::IsrRetry);
        }

        self.send(shared, cx);
    }
}

fn set_check_timer(cx: &mut Context<'_>) {
    let interval_ms = (cx.config.replication.lag_time_max_ms / 2).max(1);
    cx.timers.set(cx.now.mono.plus_ms(interval_ms), Timer::IsrCheck);
}

/// Encodes a proposal for AlterPartition v3, which is available at every supported `metadata.version`.
fn partition_data(proposal: &IsrProposal) -> PartitionData {
    let member = |(node, epoch): &(NodeId, Option<BrokerEpoch>)| BrokerState {
        broker_id: node.get(),
        broker_epoch: epoch.map_or(-1, BrokerEpoch::get),
        ..Default::default()
    };

    let mut data = PartitionData {
        partition_index: proposal.log.partition.get(),
        leader_epoch: proposal.leader_epoch.get(),
        new_isr_with_epochs: proposal.isr.iter().map(member).collect(),
        partition_epoch: proposal.partition_epoch.get(),
        ..Default::default()
    };

    if let Some(loss) = proposal.loss {
        LOSS_REPORT_TAG.write(&loss, &mut data.unknown_tagged_fields);
    }
    data
}

/// Returns `None` if the outcome is unknown: the controller may have committed the proposal despite the error.
fn isr_outcome(data: &alter_partition_response::PartitionData) -> Option<IsrOutcome> {
    Some(match ErrorCode::from_code(data.error_code) {
        Some(ErrorCode::None) => IsrOutcome::Changed {
            leader_epoch: LeaderEpoch::new(data.leader_epoch),
            partition_epoch: PartitionEpoch::new(data.partition_epoch),
            isr: data.isr.iter().map(|id| NodeId::new(*id)).collect(),
        },
        Some(
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::InvalidUpdateVersion
            | ErrorCode::InvalidRequest
            | ErrorCode::NewLeaderElected,
        ) => IsrOutcome::Outdated,
        Some(ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted) => IsrOutcome::Rejected,
        _ => return None,
    })
}
