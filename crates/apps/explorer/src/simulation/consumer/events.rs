//! Records what a consumer receives and what its client reports.

use ottla_client_core::{ConsumerEvent, ConsumerRecord, PositionReason, TopicPartition};
use ottla_protocol::ids::Offset;

use super::{ConsumerApp, Polled};
use crate::contract::{CommitMode, Detail, MemberState};
use crate::observer::finish_rebalance;
use crate::simulation::app::{ClientApp as _, part_of};
use crate::simulation::context::Context;

impl ConsumerApp {
    pub(super) fn receive(&mut self, records: &[ConsumerRecord], cx: &mut Context<'_>) {
        let Some(first) = records.first() else { return };
        let recs = self.member.record_poll(records, cx);

        let part = part_of(&first.partition);
        self.unprocessed.extend(records.iter().zip(&recs).map(|(record, rec)| Polled {
            part: part.clone(),
            offset: record.offset.get(),
            rec: *rec,
            value: record.value.clone(),
            deserialized: None,
        }));
        self.uncommitted_from.entry(first.partition.clone()).or_insert(first.offset);
    }

    pub(super) fn drain_events(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.consumer.poll_event() {
            if let Some(detail) = self.handle(event, cx) {
                cx.recording.record(self.id(), detail);
                finish_rebalance(&self.member.group, cx.recording);
            }
        }
    }

    fn handle(&mut self, event: ConsumerEvent, cx: &mut Context<'_>) -> Option<Detail> {
        let (group, member) = self.member.names();
        let numbers = |all: &[TopicPartition]| all.iter().map(|it| it.partition.get()).collect::<Vec<_>>();
        if let ConsumerEvent::Committed { commit } | ConsumerEvent::CommitFailed { commit, .. } = event {
            self.commit.take_if(|awaited| *awaited == commit);
        }

        match event {
            ConsumerEvent::Assigned { partitions } => {
                Some(Detail::Assigned { group, member, partitions: numbers(&partitions) })
            }
            ConsumerEvent::Revoked { partitions, is_lost } => {
                let partitions = numbers(&partitions);
                // Drop the unprocessed records of the revoked partitions, except in `Background` mode: a background
                // thread is unaware of rebalances and keeps its queued records.
                if self.mode != CommitMode::Background {
                    self.unprocessed.retain(|it| !partitions.contains(&it.part.partition));
                }
                self.uncommitted_from.retain(|it, _| !partitions.contains(&it.partition.get()));

                // Abort the open transaction, because the partitions' next owner will process the same input again.
                self.abort(cx.now);
                Some(Detail::Revoked { group, member, partitions, is_lost })
            }
            ConsumerEvent::Positioned { partition, offset, reason } => Some(Detail::Positioned {
                group,
                member,
                part: part_of(&partition),
                offset: offset.get(),
                why: reason_name(reason),
            }),
            ConsumerEvent::Joined { member_id, .. } => {
                cx.observer.joined(self.id(), member_id);
                None
            }
            // The state shows the member as removed, but its heartbeat succeeded, so it is still in the group. This
            // happens if the coordinator that removed the member was replaced before the removal was committed.
            ConsumerEvent::HeartbeatAcked
                if cx.recording.state().group(&group)?.member(&member)?.state == MemberState::Out =>
            {
                let partitions = self.consumer.assignment().map(|it| it.partition.get()).collect();
                Some(Detail::Assigned { group, member, partitions })
            }
            ConsumerEvent::Stalled => Some(Detail::ConsumerStalled { group, member }),
            ConsumerEvent::CommitRequested { offsets, .. } => {
                self.record_commit(offsets.iter().map(|(partition, offset)| (partition, *offset)), false, cx);
                None
            }
            ConsumerEvent::CommitFailed { error, .. } => {
                Some(Detail::CommitFailed { group, member, code: error.name() })
            }
            ConsumerEvent::LogTruncated { .. } => Some(Detail::NodeFailed { reason: "LOG_TRUNCATION".to_owned() }),
            ConsumerEvent::Error { error, .. } => Some(Detail::NodeFailed { reason: error.name().to_owned() }),
            _ => None,
        }
    }

    /// Records an event for each position that a poll has moved past markers or aborted records. Returns whether any
    /// position has moved in this way.
    pub(super) fn record_advances(&self, cx: &mut Context<'_>) -> bool {
        let mut has_advanced = false;
        for position in self.consumer.positions() {
            let part = part_of(&position.partition);
            let next = position.offset.get();
            let known = cx.recording.state().group(&self.member.group).and_then(|it| it.offset(part.partition));
            if known.is_some_and(|at| {
                at.owner.as_ref() == Some(&self.member.name) && at.position.is_some_and(|at| at < next)
            }) {
                let (group, member) = self.member.names();
                cx.recording.record(self.id(), Detail::Advanced { group, member, part, next });
                has_advanced = true;
            }
        }

        has_advanced
    }

    pub(super) fn record_commit<'a>(
        &self,
        offsets: impl Iterator<Item = (&'a TopicPartition, Offset)>,
        is_transactional: bool,
        cx: &mut Context<'_>,
    ) {
        for (part, offset) in offsets.map(|(partition, offset)| (part_of(partition), offset.get())) {
            let (group, member) = self.member.names();
            let recs = cx.observer.committed_by(&group, &part, offset, cx.recording.state());
            let detail = Detail::CommitRequested { group, member, part, offset, is_transactional };
            cx.recording.record_about(self.id(), &recs, detail);
        }
    }
}

const fn reason_name(reason: PositionReason) -> &'static str {
    match reason {
        PositionReason::Committed => "committed",
        PositionReason::Earliest => "earliest",
        PositionReason::Latest => "latest",
        PositionReason::OutOfRange | PositionReason::Truncated => "out_of_range",
        PositionReason::Seek => "seek",
    }
}
