//! Reads the batches that disks take, and hands their records to whoever follows that kind of log.

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{LogId, PendingBatch};
use ottla_protocol::records::{Record, RecordIter, batches};

use super::Witness;
use crate::contract::Part;
use crate::recording::Recording;

const WHOLE: &str = "the disks of a world keep their batches whole";

impl Witness {
    /// A node's disk took a batch.
    pub(crate) fn appended(&mut self, node: i32, log: LogId, batch: &PendingBatch, recording: &mut Recording) {
        if log == LogId::METADATA {
            self.metadata_log.appended(node, batch);
        } else if Some(log.topic_id) == self.offsets_topic {
            self.commits.appended(node, batch, recording.state());
        } else if let Some(part) = self.part_of(log) {
            self.store(part, node, batch, recording);
        }
    }

    /// A broker has compacted a log up to an offset, and these batches are left.
    pub(crate) fn cleaned(&mut self, broker: i32, log: LogId, to: Offset, left: &Bytes, recording: &mut Recording) {
        let left = read(left, None, |offset, _| offset);
        let is_removed = |offset: i64| offset < to.get() && left.binary_search(&offset).is_err();
        if Some(log.topic_id) == self.offsets_topic {
            super::commits::compacted(broker, log.partition.get(), is_removed, recording);
        } else if let Some(part) = self.part_of(log) {
            self.compact(part, broker, to.get(), is_removed, recording);
        }
    }

    /// `None` for internal topics.
    pub(super) fn part_of(&self, log: LogId) -> Option<Part> {
        let (topic, _) = self.topics.iter().find(|(_, id)| **id == log.topic_id)?;
        Some(Part::of(topic, log.partition.get()))
    }
}

/// Makes something of each record of a batch, and of its offset.
pub(super) fn records_of<T>(batch: &PendingBatch, make: impl Fn(i64, Record<'_>) -> T) -> Vec<T> {
    read(&batch.bytes, Some(batch.base_offset), make)
}

/// `base` is for a batch that is not written yet: its bytes do not have their offset.
fn read<T>(bytes: &Bytes, base: Option<Offset>, make: impl Fn(i64, Record<'_>) -> T) -> Vec<T> {
    let mut made = Vec::new();
    for view in batches(bytes).map(|view| view.expect(WHOLE)) {
        let shift = base.map_or(0, |base| base.get() - view.header().base_offset.get());
        let body = view.decompressed(u32::MAX.into()).expect(WHOLE);
        let records = RecordIter::new(view.header(), &body).map(|record| record.expect(WHOLE));
        made.extend(records.map(|record| make(record.offset.get() + shift, record)));
    }
    made
}
