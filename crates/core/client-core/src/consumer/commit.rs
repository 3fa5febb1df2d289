//! Offset commits. They are sent one at a time and in order, so that a retry never overwrites a later commit. All
//! commits queued behind the oldest one are merged, which keeps the queue short even if the application commits often.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::{ApiKey, OffsetCommitRequest, ResponseBody};

use super::event::{CommitId, ConsumerEvent};
use super::member::{Commit, Phase};
use super::partition::Partition;
use super::queries::epoch_to_wire;
use super::record::Position;
use super::{Consumer, Request};
use crate::clock::add_ms;
use crate::driver::{Input, Now};
use crate::error::INCOMPLETE_RESPONSE;
use crate::group::PartitionOffset;
use crate::network::{Call, Peer, Response};
use crate::topic::{TopicPartition, by_topic};

/// The generation in a commit from a consumer that is not a member. Only an empty group accepts such a commit.
const NO_GENERATION: i32 = -1;

impl Consumer {
    /// Commits the current positions, retrying for up to `default.api.timeout.ms`. The outcome is reported as an event.
    pub fn commit(&mut self, now: Now) -> CommitId {
        self.begin_step(now, Input::Tick);
        let commit = self.commit_positions();
        self.end_step();
        commit
    }

    /// Like [`Self::commit`], for the given offsets. Returns `None` if an offset is negative or its partition is not
    /// assigned. A commit for an unassigned partition could overwrite the offset of the partition's new owner.
    pub fn commit_offsets(&mut self, now: Now, offsets: &[PartitionOffset]) -> Option<CommitId> {
        let offsets = offsets.iter().map(|commit| {
            if commit.offset < Offset::ZERO {
                return None;
            }

            let assigned = self.partitions.get(&commit.partition)?;
            let position = Position { offset: commit.offset, epoch: commit.leader_epoch };
            Some((&commit.partition, (commit.topic_id.unwrap_or(assigned.topic_id), position)))
        });

        let offsets: OrdMap<_, _> = offsets.collect::<Option<_>>()?;
        self.begin_step(now, Input::Tick);

        let commit = self.request_commit(offsets.into_iter().map(|(name, (id, at))| (name.clone(), id, at)).collect());
        self.end_step();
        Some(commit)
    }

    fn commit_positions(&mut self) -> CommitId {
        let offsets =
            self.partitions.iter().filter_map(|(name, it)| Some((name.clone(), it.topic_id, uncommitted(it)?)));
        let offsets = offsets.collect();
        self.request_commit(offsets)
    }

    fn request_commit(&mut self, offsets: Vec<(TopicPartition, TopicId, Position)>) -> CommitId {
        self.commit_count += 1;
        let id = CommitId(self.commit_count);
        for (name, ..) in &offsets {
            if let Some(partition) = self.partitions.get_mut(name) {
                partition.committed = None;
            }
        }

        let reported = offsets.iter().map(|(name, _, position)| (name.clone(), position.offset)).collect();
        self.events.push_back(ConsumerEvent::CommitRequested { commit: id, offsets: reported });

        if !self.config.has_group() {
            self.report_commit(id, Err(ErrorCode::InvalidGroupId));
        } else if offsets.is_empty() {
            self.report_commit(id, Ok(()));
        } else if self.member.is_lost {
            self.report_commit(id, Err(ErrorCode::UnknownMemberId));
        } else if let Some(waiting) = self.member.commits.get_mut(1) {
            waiting.merge(id, offsets);
        } else {
            let since_us = self.network.clock.now_us();
            self.member.commits.push_back(Commit {
                id,
                merged: Vec::new(),
                offsets,
                since_us,
                is_in_flight: false,
                failures: 0,
                retry_us: 0,
            });
        }

        id
    }

    pub(super) fn auto_commit(&mut self) {
        if self.needs_auto_commit() {
            self.commit_positions();
        }
    }

    /// Commits the positions if auto-commit is enabled, `auto.commit.interval.ms` has elapsed and no commit is pending.
    /// Call this only while the application is polling, because only then is the application known to have processed
    /// all records returned so far.
    pub(super) fn auto_commit_if_due(&mut self) {
        let clock = &self.network.clock;
        let interval_us = add_ms(0, self.config.auto_commit_interval_ms.max(1));

        // While there is nothing to commit, no step is scheduled for the auto-commit deadline, so it may have passed
        // long ago. Advance it by a whole number of intervals, so that commits keep their original schedule.
        let next_us = match clock.now_us().checked_sub(self.auto_commit_us) {
            Some(late_us) => clock.now_us().saturating_add(interval_us - late_us % interval_us),
            None => self.auto_commit_us,
        };

        if self.member.commits.is_empty() && self.needs_auto_commit() && self.network.clock.is_due(self.auto_commit_us)
        {
            self.commit_positions();
        }

        self.auto_commit_us = next_us;
    }

    pub(super) fn expire_commits(&mut self) {
        while let Some(oldest) = self.member.commits.front()
            && !oldest.is_in_flight
            && self.network.clock.has_elapsed(oldest.since_us, self.config.default_api_timeout_ms)
        {
            self.complete_commit(Err(ErrorCode::RequestTimedOut));
        }
    }

    /// Sends the oldest pending commit. During a rebalance, commits wait for the new generation.
    pub(super) fn send_commit(&mut self, coordinator: Peer) {
        let generation = match (&self.member.phase, self.member.generation) {
            (Phase::Stable, Some(generation)) => generation,
            _ if self.joins_group() => return,
            _ => NO_GENERATION,
        };

        let Some(commit) = self.member.commits.front_mut() else { return };
        if commit.is_in_flight || !self.network.clock.is_due(commit.retry_us) {
            return;
        }

        commit.is_in_flight = true;

        let entries = commit.offsets.iter().map(|(name, topic_id, position)| {
            let entry = OffsetCommitRequestPartition {
                partition_index: name.index(),
                committed_offset: position.offset.get(),
                committed_leader_epoch: epoch_to_wire(position.epoch),
                ..Default::default()
            };
            (name, *topic_id, entry)
        });

        let topic =
            |name, topic_id, partitions| OffsetCommitRequestTopic { name, topic_id, partitions, ..Default::default() };

        let lacks_id = commit.offsets.iter().any(|(_, topic_id, _)| topic_id.is_zero());
        let call = Call::new(coordinator, ApiKey::OffsetCommit).by_name_if(lacks_id);
        self.network.send(call, Request::Commit(commit.id), |_| OffsetCommitRequest {
            group_id: self.config.group_id.clone(),
            generation_id_or_member_epoch: generation,
            member_id: self.member.id.clone(),
            group_instance_id: self.member.generation.and(self.config.group_instance_id.clone()),
            topics: by_topic(entries, topic),
            ..Default::default()
        });
    }

    pub(super) fn handle_commit_response(&mut self, id: CommitId, response: Response) {
        let Some(commit) = self.member.commits.front_mut().filter(|commit| commit.id == id) else { return };
        self.member.has_unanswered_commit |= response.is_err();

        let result = response.and_then(|body| check_response(&body, commit.offsets.len()));
        self.coordinator.observe(&mut self.network, result.err());

        let Err(error) = result else { return self.complete_commit(result) };
        // Do not retry for a deleted topic: that would block all later commits.
        let is_deleted = matches!(error, ErrorCode::UnknownTopicId | ErrorCode::UnknownTopicOrPartition);
        if (error.is_retriable() && !is_deleted) || error == ErrorCode::StaleMemberEpoch {
            commit.is_in_flight = false;
            commit.failures = commit.failures.saturating_add(1);
            commit.retry_us = self.network.retry_at(commit.failures);
        } else {
            self.complete_commit(result);
        }

        self.handle_membership_error(error);
    }

    pub(super) fn fail_commits(&mut self, error: ErrorCode) {
        while !self.member.commits.is_empty() {
            self.complete_commit(Err(error));
        }
    }

    fn needs_auto_commit(&self) -> bool {
        self.config.enable_auto_commit
            && self.config.has_group()
            && !self.member.is_lost
            && self.partitions.iter().any(|(_, it)| uncommitted(it).is_some())
    }

    fn complete_commit(&mut self, result: Result<(), ErrorCode>) {
        let Some(commit) = self.member.commits.pop_front() else { return };
        // Record the offsets as committed only if no other commit may overwrite them.
        if result.is_ok() && self.member.commits.is_empty() && !self.member.has_unanswered_commit {
            for (name, topic_id, position) in commit.offsets {
                if let Some(partition) = self.partitions.get_mut(&name).filter(|it| it.topic_id == topic_id) {
                    partition.committed = Some(position.offset);
                }
            }
        }

        [commit.id].into_iter().chain(commit.merged).for_each(|id| self.report_commit(id, result));
    }

    fn report_commit(&mut self, commit: CommitId, result: Result<(), ErrorCode>) {
        self.events.push_back(match result {
            Ok(()) => ConsumerEvent::Committed { commit },
            Err(error) => ConsumerEvent::CommitFailed { commit, error },
        });
    }
}

fn uncommitted(partition: &Partition) -> Option<Position> {
    partition.position().filter(|position| Some(position.offset) != partition.committed)
}

fn check_response(body: &ResponseBody, partition_count: usize) -> Result<(), ErrorCode> {
    let ResponseBody::OffsetCommit(response) = body else { return Err(INCOMPLETE_RESPONSE) };
    let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.clone().try_for_each(|it| check(it.error_code))?;
    if partitions.count() == partition_count { Ok(()) } else { Err(INCOMPLETE_RESPONSE) }
}
