//! Lets the application inspect and move its positions, and pause partitions.

use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::ids::Offset;

use super::Consumer;
use super::event::PositionReason;
use super::partition::{FetchState, SeekTo};
use super::record::Position;
use crate::driver::{Client, Input, Now};
use crate::group::PartitionOffset;
use crate::topic::TopicPartition;

impl Consumer {
    /// Moves a partition's position and discards its buffered records. Returns false if the partition is not assigned
    /// or the offset is negative.
    pub fn seek(&mut self, now: Now, partition: &TopicPartition, to: SeekTo) -> bool {
        self.seek_all(now, &[(partition.clone(), to)])
    }

    /// Like [`Self::seek`], for many partitions in one step. If it returns false, no position has moved.
    pub fn seek_all(&mut self, now: Now, targets: &[(TopicPartition, SeekTo)]) -> bool {
        let is_negative = |to: &SeekTo| matches!(to, SeekTo::Offset(offset) if *offset < Offset::ZERO);
        if targets.iter().any(|(name, to)| is_negative(to) || !self.is_assigned(name)) {
            return false;
        }

        for (name, to) in targets {
            let Some(slot) = self.partitions.slot_of(name) else { continue };
            let spec = match *to {
                SeekTo::Offset(offset) => {
                    self.set_position(slot, Position { offset, epoch: None }, PositionReason::Seek);
                    continue;
                }
                SeekTo::Earliest => OffsetSpec::Earliest,
                SeekTo::Latest => OffsetSpec::Latest,
                SeekTo::Time(time) => OffsetSpec::Timestamp(time),
            };
            self.partitions.at_mut(slot).1.transition_to(FetchState::Resetting(spec, PositionReason::Seek));
        }

        self.step(now, Input::Tick);
        true
    }

    /// Stops fetching and returning the records of these partitions, until they are resumed or revoked. Buffered
    /// records are kept. Returns false, and pauses nothing, if a partition is not assigned.
    pub fn pause(&mut self, now: Now, partitions: &[TopicPartition]) -> bool {
        self.set_paused(now, partitions, true)
    }

    /// Undoes [`Self::pause`].
    pub fn resume(&mut self, now: Now, partitions: &[TopicPartition]) -> bool {
        self.set_paused(now, partitions, false)
    }

    /// Returns the next offset to consume, or `None` if the partition is not assigned or has no position yet.
    #[must_use]
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        Some(self.partitions.get(partition)?.position()?.offset)
    }

    /// Returns the position of every assigned partition that has one, for
    /// [`Producer::send_offsets_to_transaction`](crate::Producer::send_offsets_to_transaction).
    pub fn positions(&self) -> impl Iterator<Item = PartitionOffset> {
        self.partitions.iter().filter_map(|(name, partition)| {
            let Position { offset, epoch } = partition.position()?;
            let topic_id = (!partition.topic_id.is_zero()).then_some(partition.topic_id);
            Some(PartitionOffset { partition: name.clone(), topic_id, offset, leader_epoch: epoch })
        })
    }

    /// Returns whether the partition is waiting for the application to set its position with a seek.
    #[must_use]
    pub fn awaits_seek(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(partition).is_some_and(|it| it.state == FetchState::AwaitingSeek)
    }

    /// Returns the partition's high watermark or, with `read_committed`, its last stable offset, as of the latest
    /// fetch. Returns `None` before the first fetch after an assignment, a seek or a leader change.
    #[must_use]
    pub fn end_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.partitions.get(partition)?.end_offset
    }

    fn set_paused(&mut self, now: Now, partitions: &[TopicPartition], is_paused: bool) -> bool {
        if !partitions.iter().all(|name| self.is_assigned(name)) {
            return false;
        }

        let mut has_records = false;
        for name in partitions {
            if let Some(partition) = self.partitions.get_mut(name) {
                partition.is_paused = is_paused;
                has_records |= partition.has_records();
            }
        }

        // A step is expensive, because it visits every partition. Pausing partitions without buffered records needs no
        // step: its only effect is that the next fetch omits them.
        if has_records || !is_paused {
            self.step(now, Input::Tick);
        }

        true
    }
}
