//! Restores the workload's partitions from the bucket onto an empty disk, and compares them with the committed logs
//! (A50).

use std::sync::Arc;

use futures_util::FutureExt as _;
use ottla_collections::OrdMap;
use ottla_engine::restore::{Coverage, Source};
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::log::{
    CleanupPolicy, DiskJob, DiskReport, LogConfig, LogId, LogOpen, LogRead, ReadSlice, Ticket, Tiering,
};
use ottla_protocol::messages::fetch_response::AbortedTransaction;
use ottla_protocol::records::batches;
use ottla_protocol::remote::{RemoteJob, RemoteOutcome};
use ottla_storage::remote::{Backup, PartitionPlan, RemoteConfig, RemoteStorage};
use ottla_storage::{LogManager, MemDisk};

use super::super::executor::Inline;
use super::super::{Anomaly, Machine, PlannedTopic, Simulation};
use crate::client::value;
use crate::history::ReadRecord;

const NO_LATENCY: &str = "a restore has no latency";

impl Simulation {
    pub(in crate::simulation) fn check_restores(&self) -> Option<Anomaly> {
        self.metadata.partitions().find_map(|(log, topic, _)| {
            let topic = self.plan.topic(topic)?;
            let (backup, plan) = self.plan_restore(log, topic)?;
            let why = self.restore(&backup, &plan, topic).err()?;
            let detail = format!("{log}: a restore of {:?} at {} us {why}", plan.offsets, self.now);
            Some(Anomaly { code: "A50", name: "wrong-restore", detail })
        })
    }

    /// Checks that the backup has every batch that was committed before the time that a restore would show.
    pub(in crate::simulation) fn check_coverage(&self) -> Option<Anomaly> {
        let Coverage { complete_at, unconfirmed, expected } = self.coverage()?;
        let complete_at = complete_at?.get();
        self.metadata.partitions().find_map(|(log, topic, _)| {
            let (backup, mut plan) = self.plan_restore(log, self.plan.topic(topic)?)?;
            if let Some(confirmed) = expected.get(&log) {
                plan.expect_backup(&backup, *confirmed);
            }
            let missing = self.tiering.commit_times.range((log, plan.offsets.end)..).next();
            let why = match missing.filter(|((other, _), at)| *other == log && **at < complete_at) {
                _ if expected.contains_key(&log) && !plan.losses.is_empty() => format!("loses {:?}", plan.losses),
                Some(((_, offset), at)) if !unconfirmed.contains(&log) => format!("lacks offset {offset} from {at}"),
                _ => return None,
            };
            let detail = format!("{log}: at {} us, the backup is complete up to {complete_at}, but {why}", self.now);
            Some(Anomaly { code: "A50", name: "wrong-restore", detail })
        })
    }

    /// Returns `None` until the metadata has a backup.
    pub(in crate::simulation) fn coverage(&self) -> Option<Coverage> {
        let backup = self.backup()?;
        let (snapshot, end) = backup.read_metadata().now_or_never().expect(NO_LATENCY).expect("no request fails")?;
        let marks = backup.marks().now_or_never().expect(NO_LATENCY).expect("no request fails");
        Some(Source::read(&snapshot).expect("no stored object is damaged").coverage(&marks, end))
    }

    /// Returns `None` if no node is running, so that the cluster id is unknown.
    fn backup(&self) -> Option<Backup> {
        let cluster_id = self.machines.iter().find_map(Machine::cluster_id)?;
        Some(Backup::new(Arc::new(self.tiering.bucket.clone()), "", cluster_id))
    }

    pub(in crate::simulation) fn plan_restore(
        &self,
        log: LogId,
        topic: &PlannedTopic,
    ) -> Option<(Backup, PartitionPlan)> {
        let backup = self.backup()?;
        let plan = backup.plan(&topic.name, log).now_or_never().expect(NO_LATENCY).expect("no request fails");
        Some((backup, plan))
    }

    fn restore(&self, backup: &Backup, plan: &PartitionPlan, topic: &PlannedTopic) -> Result<(), String> {
        let log = plan.log;
        // A first backup writes its batches before it has a manifest. `check_coverage` detects a lost manifest.
        if let Some(loss) = plan.losses.iter().find(|it| it.offsets.is_some()) {
            return Err(format!("loses records: {loss:?}"));
        }
        if plan.offsets.start > self.highest_start(log) {
            return Err("omits records that no replica has deleted".to_owned());
        }
        let (disk, setup) = (Arc::new(MemDisk::new(0)), self.machines[0].setup());
        let mut ids = (1..).map(|id| Uuid::from_u128(id << 64));
        let logs = LogManager::start(disk, setup, &mut || ids.next().unwrap_or_default());
        let logs = Arc::new(logs.expect("a node starts on an empty disk"));
        let (key_prefix, cluster_id) = Default::default();
        let config =
            RemoteConfig { key_prefix, cluster_id, node_id: NodeId::new(1), chunk_bytes: 1, cache_bytes: 1 << 30 };
        let storage =
            RemoteStorage::new(config, Arc::new(self.tiering.bucket.clone()), Arc::new(Inline), Arc::clone(&logs));
        let config = Arc::new(LogConfig {
            cleanup_policy: CleanupPolicy { delete: !topic.is_compacted(), compact: topic.is_compacted() },
            tiering: topic.is_tiered().then(Tiering::default),
            ..LogConfig::default()
        });
        let open = LogOpen { log, topic: Arc::clone(&topic.name), config, log_dir: None, has_remote_leader: false };
        let leader = (LeaderEpoch::new(i32::MAX), Timestamp::new(self.wall()));
        let restored = storage.restore(backup, plan, open.clone(), leader, &|batch| batch).now_or_never();
        let restored = restored.expect(NO_LATENCY).map_err(|error| format!("fails: {error}"))?;
        let state = logs.open(&open).map_err(|error| format!("cannot be opened: {error}"))?;
        let data_end = Offset::new(state.log_end_offset.get() - restored.aborted_transactions.cast_signed() as i64);
        if (state.log_start_offset..data_end) != plan.offsets || restored.loss.is_some() {
            return Err(format!("gives {restored:?}"));
        }
        if let Some(open) = state.derived.producers().first_open_transaction() {
            return Err(format!("leaves the transaction {open:?} open"));
        }
        let (mut records, mut from) = (Vec::new(), plan.offsets.start);
        while from < plan.offsets.end {
            let (upper, max_bytes) = (plan.offsets.end, 1 << 20);
            let read =
                LogRead { log, from, upper, max_bytes, at_least_one: true, with_aborted: true, is_recent: false };
            let slice = if from < state.local_log_start_offset {
                let job = Arc::clone(&storage).execute(RemoteJob::Read(read, plan.lineage.clone()));
                let found = job.now_or_never().expect(NO_LATENCY);
                found.map(|it| if let RemoteOutcome::Read(slice) = it { slice } else { unreachable!("a read") })
            } else {
                let report = logs.execute(DiskJob::Load(Ticket(0), vec![read], max_bytes.into()));
                let Some(DiskReport::Read(_, mut results)) = report else { unreachable!("a read") };
                results.remove(0)
            };
            let slice = slice.map_err(|error| format!("cannot be read at {from}: {error}"))?;
            if slice.next_offset <= from {
                return Err(format!("has nothing at {from}"));
            }
            records.extend(visible(&slice).into_iter().filter(|record| record.offset >= from.get()));
            from = slice.next_offset;
        }
        compare(&records, &self.committed_records(plan), topic.is_compacted())
    }

    /// Returns the records of a plan, without those of the transactions that it does not commit.
    fn committed_records(&self, plan: &PartitionPlan) -> Vec<ReadRecord> {
        let bytes = self.tiering.committed(plan.log, Offset::ZERO..plan.offsets.end);
        let (mut records, mut is_committed) = (Vec::new(), OrdMap::new());
        for batch in batches(&bytes).flatten().collect::<Vec<_>>().into_iter().rev() {
            let header = batch.header();
            if let Some(is_commit) = value::is_commit_marker(&batch) {
                is_committed.insert(header.producer_id, is_commit);
            } else if !header.attributes.is_transactional() || is_committed.get(&header.producer_id) == Some(&true) {
                records.extend(value::read(batch.bytes()).0.into_iter().rev());
            }
        }
        records.into_iter().rev().filter(|record| record.offset >= plan.offsets.start.get()).collect()
    }
}

/// Returns the records that a `read_committed` consumer takes from a read.
fn visible(slice: &ReadSlice) -> Vec<ReadRecord> {
    let aborted = slice.aborted.iter().map(|it| AbortedTransaction {
        producer_id: it.producer_id.get(),
        first_offset: it.first_offset.get(),
        ..Default::default()
    });
    value::read_except(slice.records.in_memory().map_or(&[][..], |bytes| bytes), &aborted.collect::<Vec<_>>()).0
}

/// A compacted log needs only the latest record of each key.
fn compare(restored: &[ReadRecord], committed: &[ReadRecord], is_compacted: bool) -> Result<(), String> {
    let has = |records: &[ReadRecord], record: &ReadRecord| {
        records.binary_search_by_key(&record.offset, |it| it.offset).is_ok_and(|at| records[at] == *record)
    };
    let key = |it: &ReadRecord| match &it.value {
        Ok(value) if is_compacted => value::key_of(value.id),
        _ => it.offset.unsigned_abs(),
    };
    let required: OrdMap<_, _> = committed.iter().map(|it| (key(it), it)).collect();
    match (restored.iter().find(|it| !has(committed, it)), required.values().find(|it| !has(restored, it))) {
        (Some(extra), _) => Err(format!("shows {extra:?}, which was not committed")),
        (_, Some(missing)) => Err(format!("lacks {missing:?}")),
        (None, None) => Ok(()),
    }
}
