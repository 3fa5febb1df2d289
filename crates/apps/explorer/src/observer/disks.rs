//! Dispatches appended records by the kind of log.

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage_api::log::PendingBatch;

use super::Observer;
use super::batches::read_batches;
use crate::contract::{Detail, Id, Part};
use crate::recording::Recording;

impl Observer {
    /// Handles a batch that a node appended to a log.
    pub(crate) fn on_append(&mut self, node: i32, log: LogId, batch: &PendingBatch, recording: &mut Recording) {
        if log == LogId::METADATA {
            self.metadata_log.on_append(node, batch);
        } else if Some(log.topic_id) == self.offsets_topic {
            self.commits.on_append(node, batch, recording.state());
        } else if let Some(part) = self.part_of(log) {
            self.store(part, node, batch, recording);
        }
    }

    /// Handles the compaction of a log up to offset `to` (exclusive). `remaining` holds the batches that survived.
    pub(crate) fn on_compaction(
        &mut self,
        broker: i32,
        log: LogId,
        to: Offset,
        remaining: &Bytes,
        recording: &mut Recording,
    ) {
        let remaining = read_batches(remaining, |offset, _| offset);
        let is_removed = |offset: i64| offset < to.get() && remaining.binary_search(&offset).is_err();
        if Some(log.topic_id) == self.offsets_topic {
            super::commits::on_compaction(broker, log.partition.get(), is_removed, recording);
        } else if let Some(part) = self.part_of(log) {
            self.compact(part, broker, to.get(), is_removed, recording);
        }
    }

    /// Handles a flush of a log up to offset `to` (exclusive).
    pub(crate) fn on_flush(&self, broker: i32, log: LogId, to: Offset, recording: &mut Recording) -> Option<()> {
        let part = self.part_of(log)?;
        let to = to.get();
        let from = recording.state().partition(&part)?.replica(broker)?.flushed.filter(|from| *from < to)?;
        let recs = self.logs.recs(&part, broker, from..to);
        recording.record_about(Id::Broker(broker), &recs, Detail::Flushed { part, broker, to });
        Some(())
    }

    /// Returns the log of a partition.
    pub(crate) fn log_of(&self, part: &Part) -> Option<LogId> {
        Some(LogId { topic_id: *self.topics.get(&part.topic)?, partition: PartitionId::new(part.partition) })
    }

    /// Returns the partition of a log, or `None` for internal topics.
    pub(super) fn part_of(&self, log: LogId) -> Option<Part> {
        let (topic, _) = self.topics.iter().find(|(_, id)| **id == log.topic_id)?;
        Some(Part::of(topic, log.partition.get()))
    }
}
