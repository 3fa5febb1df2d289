//! The sans-IO consumer, and the events queued for the application.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ottla_client_core::{
    self as client_core, CommitId, ConsumerEvent as CoreEvent, Now, PositionReason, TopicPartition,
};
use ottla_protocol::ErrorCode;
use tokio::sync::oneshot;
use tracing::{debug, info, warn};

use super::commit::Commit;
use super::event::{ConsumerEvent, Rebalance};
use crate::driver::{Machine, Status};
use crate::error::{ConsumeError, Error, Result};

/// Either an error or a non-record event.
pub(super) type Notice = Result<ConsumerEvent, ConsumeError>;

pub(super) struct State {
    pub(super) core: client_core::Consumer,
    /// The application gets all notices before any further record. Duplicate notices are merged, so the length of the
    /// queue is bounded by the size of the assignment.
    pub(super) notices: VecDeque<Notice>,
    /// The partitions that were reported as assigned, and not yet as revoking or lost.
    reported: BTreeSet<TopicPartition>,
    commits: BTreeMap<CommitId, oneshot::Sender<Result<()>>>,
}

impl State {
    pub(super) const fn new(core: client_core::Consumer) -> Self {
        Self { core, notices: VecDeque::new(), reported: BTreeSet::new(), commits: BTreeMap::new() }
    }

    pub(super) fn await_commit(&mut self, id: CommitId) -> Commit {
        let (sender, commit) = Commit::pending();
        self.commits.insert(id, sender);
        commit
    }

    /// Returns the error for a call that the core rejected: either one of `partitions` is not assigned, or an offset
    /// was negative.
    pub(super) fn explain_rejection<'a>(&self, mut partitions: impl Iterator<Item = &'a TopicPartition>) -> Error {
        match partitions.find(|it| !self.core.is_assigned(it)) {
            Some(partition) => ConsumeError::NotAssigned { partition: partition.clone() }.into(),
            None => Error::InvalidArgument("an offset must not be negative".into()),
        }
    }

    /// Removes and returns an authorization failure that keeps the consumer from finding the partition's position.
    pub(super) fn take_denial(&mut self, partition: &TopicPartition) -> Option<ConsumeError> {
        let is_denial = |error: &ConsumeError| {
            let is_other_topic = matches!(error, ConsumeError::Topic { topic, .. } if *topic != partition.topic);
            matches!(error.code(), Some(ErrorCode::TopicAuthorizationFailed | ErrorCode::GroupAuthorizationFailed))
                && error.partition().is_none_or(|it| it == partition)
                && !is_other_topic
        };

        let index = self.notices.iter().position(|notice| notice.as_ref().is_err_and(is_denial))?;
        self.notices.remove(index)?.err()
    }

    /// Drops the notices about partitions whose positions the application has replaced.
    pub(super) fn drop_notices(&mut self, is_outdated: impl Fn(&TopicPartition) -> bool) {
        self.notices.retain(|notice| match notice {
            Ok(ConsumerEvent::PartitionEnd { partition, .. } | ConsumerEvent::PositionReset { partition, .. }) => {
                !is_outdated(partition)
            }
            Ok(ConsumerEvent::Record(_) | ConsumerEvent::Rebalance(_)) => true,
            Err(error) => !error.partition().is_some_and(&is_outdated),
        });
    }

    /// Reports that the consumer gives up all its partitions, because it is about to close.
    pub(super) fn release_all(&mut self) {
        let change = if self.core.has_lost_partitions() { Rebalance::Lost } else { Rebalance::Revoking };
        self.release(self.reported.iter().cloned().collect(), change);
    }

    fn handle(&mut self, event: CoreEvent, status: &Status) {
        match event {
            CoreEvent::Assigned { mut partitions } => {
                partitions.retain(|it| self.reported.insert(it.clone()));
                self.report_rebalance(Rebalance::Assigned(partitions));
            }
            CoreEvent::Revoking { partitions } => self.release(partitions, Rebalance::Revoking),
            // An orderly revocation has already released its partitions as `Revoking`, so only lost ones are left.
            CoreEvent::Revoked { partitions, .. } => self.release(partitions, Rebalance::Lost),
            CoreEvent::PartitionEnd { partition, offset } => {
                self.notices.retain(|notice| !is_end_of(notice, &partition));
                self.notices.push_back(Ok(ConsumerEvent::PartitionEnd { partition, offset }));
            }
            CoreEvent::Committed { commit } => self.complete_commit(commit, Ok(())),
            CoreEvent::CommitFailed { commit, error } => {
                self.complete_commit(commit, Err(self.commit_error(error, status)))
            }
            CoreEvent::TopicUnavailable { topic, error } => {
                crate::error::unavailable_topic(topic, error).into_iter().for_each(|it| self.report_error(it));
            }
            CoreEvent::LogTruncated { partition, fetch_offset: position, divergent_offset } => {
                self.report_error(ConsumeError::LogTruncated { partition, position, divergent_offset });
            }
            CoreEvent::Error { partition, error } => self.report_error(match (partition, error) {
                (Some(partition), ErrorCode::OffsetOutOfRange) => ConsumeError::NoPosition { partition },
                (Some(partition), code) => ConsumeError::Partition { partition, code },
                (None, ErrorCode::FencedInstanceId) => ConsumeError::Fenced,
                (None, code) => ConsumeError::Group { group: self.core.config().group_id.clone(), code },
            }),
            CoreEvent::Stalled => warn!("Leaving the group, because the application exceeded max.poll.interval.ms"),
            CoreEvent::Joined { member_id, generation } => info!(member_id, generation, "Joined the group"),
            CoreEvent::Positioned {
                partition,
                offset,
                reason: reason @ (PositionReason::OutOfRange | PositionReason::Truncated),
            } => {
                warn!(%partition, %offset, ?reason, "Reset the position");
                self.report(Ok(ConsumerEvent::PositionReset { partition, offset }));
            }
            CoreEvent::Positioned { partition, offset, reason } => {
                debug!(%partition, %offset, ?reason, "Set the position")
            }
            CoreEvent::CoordinatorFound { coordinator } => debug!(%coordinator, "Found the group coordinator"),
            CoreEvent::HeartbeatAcked | CoreEvent::CommitRequested { .. } => {}
        }
    }

    fn release(&mut self, mut partitions: Vec<TopicPartition>, change: fn(Vec<TopicPartition>) -> Rebalance) {
        partitions.retain(|it| self.reported.remove(it));
        if !partitions.is_empty() {
            self.report_rebalance(change(partitions));
        }
    }

    fn report_rebalance(&mut self, rebalance: Rebalance) {
        self.notices.push_back(Ok(ConsumerEvent::Rebalance(rebalance)));
    }

    fn report_error(&mut self, error: ConsumeError) {
        self.report(Err(error));
    }

    fn report(&mut self, notice: Notice) {
        if !self.notices.contains(&notice) {
            self.notices.push_back(notice);
        }
    }

    fn complete_commit(&mut self, id: CommitId, result: Result<()>) {
        let unclaimed = match self.commits.remove(&id) {
            Some(sender) => sender.send(result).err(),
            None => Some(result),
        };
        if let Some(Err(error)) = unclaimed {
            warn!(%error, "An offset commit failed");
        }
    }

    fn commit_error(&self, code: ErrorCode, status: &Status) -> Error {
        if !self.core.config().has_group() {
            Error::InvalidArgument("committing offsets requires a group.id".into())
        } else if code == ErrorCode::RequestTimedOut {
            Error::TimedOut { operation: "committing the offsets", connection: status.connection_error() }
        } else {
            Error::Broker { code, message: Some("the group did not accept the offsets".into()) }
        }
    }
}

impl Machine for State {
    type Core = client_core::Consumer;

    fn core(&mut self) -> &mut Self::Core {
        &mut self.core
    }

    fn dispatch(&mut self, status: &Status) -> bool {
        let mut has_events = false;
        while let Some(event) = self.core.poll_event() {
            self.handle(event, status);
            has_events = true;
        }
        has_events
    }

    fn close(&mut self, now: Now) {
        self.core.disable_auto_commit();
        self.core.close(now);
    }

    fn is_closed(&self) -> bool {
        self.core.is_closed()
    }

    fn abandon(&mut self) {
        self.commits.clear();
    }
}

fn is_end_of(notice: &Notice, name: &TopicPartition) -> bool {
    matches!(notice, Ok(ConsumerEvent::PartitionEnd { partition, .. }) if partition == name)
}
