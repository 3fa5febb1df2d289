//! Runs the rounds of a single broker, in place of the engine.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Timestamp, Uuid};
use ottla_protocol::records::{BatchBuilder, NewRecord, batches};
use ottla_storage::LogManager;
use ottla_storage::remote::{At, Backup, Outcome, RemoteConfig, RemoteStorage};
use ottla_storage_api::log::{DeletedLog, DeletedPartition, DeletedTopic, LogConfig};
use ottla_storage_api::remote::{
    BackupJob, BackupProgress, BackupRequests, BackupRound, BackupStep, BackupSummary, BackupTime, DeletedLogBackup,
    HistoryId, Lineage, LocalLog, LogBackup, MetadataBackup, RemoteJob, RemoteOutcome,
};

use super::bucket::{Inline, MemoryBucket, at_once};
use crate::support::{Harness, append_to, at, open_request, pending};

pub(super) const ROUND_MS: i64 = 75_000;
const NODE: NodeId = NodeId::new(1);

/// A key with its value.
pub(super) type Record = (String, Option<String>);

pub(super) struct Broker {
    pub(super) bucket: Arc<MemoryBucket>,
    pub(super) node: Arc<LogManager>,
    pub(super) logs: BTreeMap<LogId, Range<i64>>,
    pub(super) history: HistoryId,
    pub(super) now: BackupTime,
    pub(super) requests: BackupRequests,
    pub(super) delays_purge: bool,
    pub(super) retention_ms: i64,
    pub(super) is_compacted: bool,
    /// Makes the logs tiered up to this offset, in segments that the broker does not know yet.
    pub(super) uploaded_end: Option<i64>,
    /// The logs that the jobs have reported as truncated.
    pub(super) truncated: Vec<(LogId, u64)>,
    /// The deleted partitions that have not been released.
    pub(super) deleted: Vec<DeletedLogBackup>,
    storage: Arc<RemoteStorage>,
    jobs: u32,
}

fn connect(bucket: &Arc<MemoryBucket>, node: &Arc<LogManager>) -> Arc<RemoteStorage> {
    let cluster_id = "c".to_owned();
    let config =
        RemoteConfig { key_prefix: String::new(), cluster_id, node_id: NODE, chunk_bytes: 32 << 10, cache_bytes: 0 };
    RemoteStorage::new(config, Arc::<MemoryBucket>::clone(bucket), Arc::new(Inline), Arc::clone(node))
}

impl Broker {
    pub(super) fn new(logs: impl IntoIterator<Item = LogId>, config: &LogConfig) -> Self {
        let bucket = Arc::default();
        let node = Arc::new(Harness::memory().start());
        node.open(&open_request(LogId::METADATA, "__cluster_metadata", LogConfig::default())).unwrap();
        let logs: BTreeMap<_, _> = logs.into_iter().map(|log| (log, 0..0)).collect();
        for (index, log) in logs.keys().enumerate() {
            node.open(&open_request(*log, &format!("t{index}"), config.clone())).unwrap();
        }
        Self {
            storage: connect(&bucket, &node),
            bucket,
            node,
            logs,
            history: HistoryId(Uuid::from_u128(7 << 100)),
            now: BackupTime::default(),
            requests: BackupRequests::default(),
            delays_purge: false,
            retention_ms: 86_400_000,
            is_compacted: config.cleanup_policy.compact,
            truncated: Vec::new(),
            uploaded_end: None,
            deleted: Vec::new(),
            jobs: 0,
        }
    }

    /// Forgets all that the broker knows about its backup.
    pub(super) fn restart(&mut self) {
        self.storage = connect(&self.bucket, &self.node);
    }

    /// Commits a batch with one record, and returns its size.
    pub(super) fn write(&mut self, log: LogId, key: &str, value: Option<&str>) -> usize {
        self.write_batch(log, BatchBuilder::new(), &[(key, value)])
    }

    /// Commits a batch with the `records`, and returns its size.
    pub(super) fn write_batch(
        &mut self,
        log: LogId,
        mut builder: BatchBuilder,
        records: &[(&str, Option<&str>)],
    ) -> usize {
        for (key, value) in records {
            let value = value.map(str::as_bytes);
            builder.push(&NewRecord { timestamp: self.now.wall, key: Some(key.as_bytes()), value, headers: &[] });
        }

        let bytes = builder.build();
        let offsets = self.logs.get_mut(&log).unwrap();
        append_to(&self.node, log, vec![pending(offsets.end, 0, bytes.clone())]).unwrap();
        offsets.end += i64::try_from(records.len()).unwrap();
        self.node.update_high_watermark(log, at(offsets.end));
        bytes.len()
    }

    /// Deletes the records below `start`.
    pub(super) fn trim(&mut self, log: LogId, start: i64) {
        self.logs.get_mut(&log).unwrap().start = start;
        self.node.advance_log_start(log, at(start)).unwrap();
    }

    /// Deletes a topic with one partition, and keeps its log.
    pub(super) fn delete(&mut self, log: LogId) {
        let topic = Arc::new(DeletedTopic {
            name: "t".into(),
            partitions: 1,
            is_restorable: true,
            metadata_offset: self.jobs.into(),
            purge_request: self.requests.purge,
            ..DeletedTopic::default()
        });
        let partition = Some(DeletedPartition {
            topic,
            leader_epoch: LeaderEpoch::new(0),
            replicas: vec![NODE],
            is_unclean: false,
        });
        let deleted = DeletedLog { log, partition };

        self.logs.remove(&log);
        self.node.keep_deleted(&deleted).unwrap();
        self.deleted.push(DeletedLogBackup { deleted, local: LocalLog::KeptByLeader, first_entry: 0 });
    }

    pub(super) fn step(&mut self, step: BackupStep) -> Outcome<BackupProgress> {
        self.jobs += 1;
        let id = self.history.issue(Uuid::from_u128(self.jobs.into()));
        let job = RemoteJob::BackUp(BackupJob { history: self.history, id, now: self.now, step });
        let RemoteOutcome::BackedUp(progress) = at_once(Arc::clone(&self.storage).execute(job))? else { panic!() };
        assert_eq!(progress.errors, []);
        self.truncated.extend(&progress.truncated);
        self.deleted.retain(|item| !progress.released_logs.contains(&item.deleted.log));
        Ok(*progress)
    }

    pub(super) fn round(&mut self) -> Outcome<BackupSummary> {
        self.now.clock_ms += ROUND_MS;
        self.now.wall = Timestamp::new(self.now.wall.get() + ROUND_MS);
        let entry = self.step(BackupStep::Read { audits: false })?.summary.entry;
        let round = Arc::new(self.scan(entry));
        for _ in 0..1000 {
            if !self.step(BackupStep::Copy { round: Arc::clone(&round), max_bytes: u64::MAX })?.has_more {
                return Ok(self.step(BackupStep::Sweep)?.summary);
            }
        }
        panic!("the round does not end");
    }

    pub(super) fn rounds(&mut self, count: usize) -> BackupSummary {
        (0..count).map(|_| self.round().unwrap()).fold(BackupSummary::default(), |_, last| last)
    }

    fn scan(&self, entry: u64) -> BackupRound {
        let leader_epoch = LeaderEpoch::new(0);
        let state_of = |(log, offsets): (&LogId, &Range<i64>)| LogBackup {
            log: *log,
            leader_epoch,
            offsets: at(offsets.start)..at(offsets.end),
            is_high_watermark_current: true,
            is_compacted: self.is_compacted,
            lineage: self.uploaded_end.map(|_| Lineage::default()),
            uploaded_end: at(self.uploaded_end.unwrap_or(offsets.start)),
        };
        let metadata = MetadataBackup {
            end_offset: at(self.jobs.into()),
            snapshot: Bytes::from_static(b"metadata"),
            partitions: self.logs.keys().map(|log| (*log, "t".into(), leader_epoch)).collect(),
            brokers: vec![NODE],
            next_producer_id: 0,
            defaults: BTreeMap::new(),
        };
        BackupRound {
            entry,
            started: self.now,
            requests: self.requests,
            delays_purge: self.delays_purge,
            logs: self.logs.iter().map(state_of).collect(),
            retention_ms: self.retention_ms,
            metadata_end: metadata.end_offset,
            metadata: Some(metadata),
            deleted: self.deleted.clone(),
            transactions: Vec::new(),
        }
    }

    pub(super) fn backup(&self) -> Backup {
        Backup::new(Arc::<MemoryBucket>::clone(&self.bucket), "", "c")
    }

    /// Returns the records that a restore point has, which must be intact.
    pub(super) fn restored(&self, log: LogId, at: At) -> Vec<Record> {
        let backup = self.backup();
        let point = at_once(backup.load(at)).unwrap();
        assert_eq!(point.damage, None);
        assert!(at_once(backup.read_metadata(&point)).unwrap().is_some());
        let plan = at_once(backup.plan(&point, log)).unwrap();
        assert_eq!(plan.losses, []);
        let bytes = at_once(backup.batches(&plan).try_collect::<Vec<_>>()).unwrap().concat();
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        let records = batches(&bytes).flat_map(|batch| batch.unwrap().records().unwrap()).map(Result::unwrap);
        records.map(|record| (text(record.key.unwrap()), record.value.map(text))).collect()
    }
}
