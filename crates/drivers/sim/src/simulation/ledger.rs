//! Collects every transactional batch and marker once it is below a high watermark, in user topics and in
//! `__consumer_offsets`. The result shows how each transaction really ended. It does not depend on the response that
//! the producer got, or on what retention and compaction remove later.
//!
//! - `marker-missing`: the batches of a producer between two of its markers have the same epoch.
//! - `fenced-write`: no data batch has a lower epoch than an earlier batch or marker of its producer.
//! - `hanging-transaction`: every transaction ends soon after the faults stop, so the last stable offset reaches the
//!   high watermark.

use std::ops::Range;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::BatchView;
use ottla_storage_api::log::PendingBatch;

use super::{Anomaly, Machine, Simulation};
use crate::client::{TRANSACTION_TIMEOUT_MS_MAX, value};
use crate::history::{Marker, ProducerIdentity, TransactionLog, TransactionalBatch};

/// Time allowed for transactions to end once all nodes are serving and all producers have finished, in µs.
const ENDED_WITHIN_US: u64 = (TRANSACTION_TIMEOUT_MS_MAX as u64 + 2_000) * 1000;

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// Each log's entries, with the offset after its last entry.
    logs: OrdMap<LogId, (TransactionLog, Offset)>,
    /// The highest epoch of each producer id in each log.
    epochs: OrdMap<(LogId, i64), i16>,
    /// For each producer id with an open transaction in a log, the indexes of the transaction's batches.
    open: OrdMap<(LogId, i64), Vec<usize>>,
    /// The first time at which all nodes were serving and all producers had finished.
    quiet_since: Option<u64>,
}

impl Ledger {
    /// Adds a batch that is below the high watermark of some replica, unless another replica has already reported it.
    pub(super) fn add(&mut self, log: LogId, batch: &PendingBatch) -> Option<Anomaly> {
        let (entries, end) = self.logs.entry(log).or_default();
        if batch.base_offset < *end {
            return None;
        }

        let producer = batch.summary.producer?;
        let producer = ProducerIdentity { id: producer.id.get(), epoch: producer.epoch.get() };
        let offsets = batch.base_offset.get()..batch.base_offset.get() + i64::from(batch.summary.offset_count);
        *end = Offset::new(offsets.end);

        let highest = self.epochs.entry((log, producer.id)).or_insert(producer.epoch);
        *highest = producer.epoch.max(*highest);

        if batch.summary.is_control {
            let is_commit = value::is_commit_marker(&BatchView::parse(&batch.bytes).ok()?)?;
            entries.markers.push(offsets.start);

            for index in self.open.remove(&(log, producer.id)).unwrap_or_default() {
                entries.batches[index].marker = Some(Marker { offset: offsets.start, is_commit });
            }
            return None;
        }

        let open = self.open.entry((log, producer.id)).or_default();
        let previous = open.last().map_or(producer, |index| entries.batches[*index].producer);
        let anomaly = |name, why| Anomaly { name, detail: format!("{log}@{}: {why}", offsets.start) };
        let found = if producer.epoch < *highest {
            Some(anomaly("fenced-write", format!("{producer} follows epoch {highest}")))
        } else {
            (previous != producer)
                .then(|| anomaly("marker-missing", format!("{producer} continues a transaction of {previous}")))
        };

        open.push(entries.batches.len());
        let values = value::read(&batch.bytes).0.into_iter().filter_map(|it| Some(it.value.ok()?.id)).collect();
        entries.batches.push(TransactionalBatch { offsets, producer, values, marker: None });
        found
    }

    pub(super) fn has_open_transaction(&self) -> bool {
        !self.open.is_empty()
    }

    /// Returns whether a batch within `offsets` belongs to an open transaction.
    pub(super) fn has_open_batch(&self, log: LogId, offsets: Range<i64>) -> bool {
        let indexes = self.open.iter().filter(|((other, _), _)| *other == log).flat_map(|(_, indexes)| indexes);
        indexes
            .map(|index| &self.logs[&log].0.batches[*index].offsets)
            .any(|it| it.start < offsets.end && offsets.start < it.end)
    }

    /// Returns the log and first offset of each open transaction.
    #[cfg(test)]
    pub(super) fn open_transactions(&self) -> ottla_collections::OrdSet<(LogId, i64)> {
        self.open.iter().map(|((log, _), indexes)| (*log, self.logs[log].0.batches[indexes[0]].offsets.start)).collect()
    }

    pub(super) fn take(&mut self, log: LogId) -> TransactionLog {
        self.logs.remove(&log).map(|(entries, _)| entries).unwrap_or_default()
    }

    fn describe_open_transaction(&self) -> Option<String> {
        let ((log, _), indexes) = self.open.first_key_value()?;
        let first = self.logs.get(log)?.0.batches.get(*indexes.first()?)?;
        Some(format!("the transaction of {} at {log}@{} has no marker", first.producer, first.offsets.start))
    }
}

impl Simulation {
    /// Checks `hanging-transaction`. Call it only in the drain phase.
    pub(super) fn find_hanging_transaction(&mut self) -> Option<Anomaly> {
        let is_writing = self.clients.iter().any(|entry| entry.client.is_writing());

        // An unclean recovery may wait for a corrupt replica. `no-progress` reports a partition that stays without a
        // leader.
        let has_leaders = self.metadata.partitions().all(|(.., partition)| partition.leader.is_some());
        if !is_writing && has_leaders && self.machines.iter().all(Machine::is_serving) {
            self.ledger.quiet_since.get_or_insert(self.now);
        }
        self.ledger.quiet_since.filter(|since| self.now > since + ENDED_WITHIN_US)?;

        let open = self.ledger.describe_open_transaction()?;
        let detail = format!("{open}, {} s after the last producer finished", ENDED_WITHIN_US / 1_000_000);
        Some(Anomaly { name: "hanging-transaction", detail })
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{LeaderEpoch, ProducerEpoch, ProducerId, Timestamp};
    use ottla_protocol::records::{BatchBuilder, ControlType, NewRecord, ProducerBatch};

    use super::*;

    const ABORT: Option<ControlType> = Some(ControlType::Abort);
    const COMMIT: Option<ControlType> = Some(ControlType::Commit);

    /// Builds a ledger with one batch per entry, all from the same producer id. An entry gives the producer epoch and,
    /// for a marker, the marker type. Every batch is reported twice, as if by two replicas.
    fn ledger(entries: &[(i16, Option<ControlType>)]) -> (Ledger, Vec<&'static str>) {
        let mut ledger = Ledger::default();
        let mut anomalies = Vec::new();
        for (offset, (epoch, marker)) in (0..).zip(entries) {
            let producer =
                ProducerBatch { id: ProducerId::new(7), epoch: ProducerEpoch::new(*epoch), base_sequence: None };
            let builder = BatchBuilder::new().producer(Some(producer)).transactional(true);
            let mut builder = if marker.is_some() { builder.control() } else { builder };
            let key = marker.map(ControlType::to_key).unwrap_or_default();
            builder.push(&NewRecord { timestamp: Timestamp::new(0), key: Some(&key), value: None, headers: &[] });
            let bytes = builder.build();
            let summary = BatchView::parse(&bytes).unwrap().header().to_summary().unwrap();
            let batch =
                PendingBatch { bytes, summary, base_offset: Offset::new(offset), leader_epoch: LeaderEpoch::new(0) };
            anomalies.extend((0..2).filter_map(|_| ledger.add(LogId::METADATA, &batch)).map(|anomaly| anomaly.name));
        }
        (ledger, anomalies)
    }

    #[test]
    fn the_next_marker_determines_whether_a_batch_is_committed() {
        let (mut ledger, anomalies) = ledger(&[(0, None), (0, None), (0, COMMIT), (0, None), (1, ABORT), (1, None)]);
        assert_eq!((anomalies, ledger.has_open_transaction()), (vec![], true));
        let log = ledger.take(LogId::METADATA);
        assert_eq!((0..7).filter(|offset| log.is_uncommitted(*offset)).collect::<Vec<_>>(), [3, 5]);
        assert_eq!(log.markers, [2, 4]);
    }

    #[test]
    fn epoch_changes_without_a_marker_and_fenced_writes_are_detected() {
        assert_eq!(ledger(&[(0, None), (1, None)]).1, ["marker-missing"]);
        assert_eq!(ledger(&[(0, None), (1, ABORT), (0, None)]).1, ["fenced-write"]);
    }
}
