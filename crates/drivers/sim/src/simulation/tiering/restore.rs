//! Restores the workload's partitions from the bucket onto an empty disk, and compares them with the committed logs
//! (`wrong-restore` and `lost-restore-point`).

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::fetch_response::AbortedTransaction;
use ottla_protocol::records::batches;
use ottla_storage::remote::{
    At, Backup, OpenTransactions, PartitionPlan, RemoteConfig, RemoteStorage, RestorePoint, SelectError,
};
use ottla_storage::{LogManager, MemDisk};
use ottla_storage_api::log::{
    CleanupPolicy, DiskJob, DiskReport, LogConfig, LogOpen, LogRead, ReadSlice, Ticket, Tiering, Verification,
};
use ottla_storage_api::remote::{RemoteJob, RemoteOutcome};

use super::super::backup_requests::SeenPoint;
use super::super::executor::{Inline, at_once};
use super::super::{Anomaly, Machine, PlannedTopic, Simulation};
use crate::client::value;
use crate::history::{Excuse, ReadRecord};

impl Simulation {
    /// Restores the latest restore point, and the oldest one that must remain.
    pub(in crate::simulation) fn check_restores(&self) -> Option<Anomaly> {
        let backup = self.backup()?;
        let retention_ms = self.plan.tiering?.backup_retention_ms;

        let mut points = Vec::from_iter(self.latest_point());
        let is_retained = |seen: &&SeenPoint| self.tiering.requests.retains(**seen, retention_ms, self.now);
        if let Some(seen) = self.tiering.seen_points.iter().find(is_retained) {
            match at_once(backup.load(At::Point(seen.number))) {
                Ok(point) => points.push(point),
                Err(error) => {
                    let detail = format!("{seen:?} cannot be restored at {} us: {error}", self.now);
                    return Some(Anomaly { name: "lost-restore-point", detail });
                }
            }
        }

        points.iter().find_map(|point| self.restore_point(&backup, point).err().map(|why| self.wrong(point, &why)))
    }

    /// Checks that the backup has every batch that was committed before the time that a restore would show, or before
    /// a request that counts as fulfilled.
    pub(in crate::simulation) fn check_coverage(&mut self) -> Option<Anomaly> {
        let backup = self.backup()?;
        let point = self.latest_point()?;
        let summary = point.summary();
        let requested_at = self.epoch_ms + (self.tiering.requests.fulfilled_until(&summary) / 1000).cast_signed();
        let shown_at = summary.complete?.wall.get();
        let complete_at = shown_at.max(requested_at);
        self.tiering.seen_points.push(SeenPoint::new(&summary, self.now));

        for (log, ..) in self.metadata.partitions().filter(|(_, topic, _)| self.plan.topic(topic).is_some()) {
            let plan = at_once(backup.plan(&point, log)).expect("no request fails");
            if !plan.losses.is_empty() {
                return Some(self.wrong(&point, &format!("{log} loses {:?}", plan.losses)));
            }

            let committed = self.tiering.commit_times.range((log, Offset::ZERO)..(log, Offset::new(i64::MAX)));
            for ((_, offset), at) in committed.filter(|(_, at)| **at < complete_at) {
                // A restore point shows the time of a broker's clock.
                if self.history.is_unexcused("wrong-restore", *offset >= plan.offsets.end, Excuse::WrongClock, |_| {
                    *at >= requested_at.max(shown_at - self.max_clock_error_ms())
                }) {
                    let why = format!("it is complete up to {complete_at}, but {log} lacks offset {offset} from {at}");
                    return Some(self.wrong(&point, &why));
                }
            }
        }

        None
    }

    fn wrong(&self, point: &RestorePoint, why: &str) -> Anomaly {
        let detail = format!("restore point {} at {} us: {why}", point.summary().entry, self.now);
        Anomaly { name: "wrong-restore", detail }
    }

    /// Returns `None` if no node is running, so that the cluster id is unknown.
    pub(in crate::simulation) fn backup(&self) -> Option<Backup> {
        let cluster_id = self.machines.iter().find_map(Machine::cluster_id)?;
        Some(Backup::new(Arc::new(self.tiering.bucket.clone()), "", cluster_id))
    }

    /// Returns `None` if no node is running, or if the backup has no catalog yet.
    pub(in crate::simulation) fn latest_point(&self) -> Option<RestorePoint> {
        match at_once(self.backup()?.load(At::Latest)) {
            Err(SelectError::NotFound(_)) => None,
            loaded => Some(loaded.expect("a catalog always has an intact checkpoint")),
        }
    }

    pub(in crate::simulation) fn plan_restore(&self, log: LogId) -> Option<PartitionPlan> {
        Some(at_once(self.backup()?.plan(&self.latest_point()?, log)).expect("no request fails"))
    }

    fn restore_point(&self, backup: &Backup, point: &RestorePoint) -> Result<(), String> {
        let commit_point = at_once(backup.load_commit_point(point)).map_err(|error| error.to_string())?;
        if let Some(damage) = point.damage.clone().or(commit_point.damage) {
            return Err(damage);
        }

        at_once(backup.read_metadata(point)).map_err(|error| error.to_string())?;
        for (log, _) in point.leader_epochs() {
            let Some(topic) = point.topic_of(log).and_then(|name| self.plan.topic(name)) else { continue };
            let plan = at_once(backup.plan(point, log)).expect("no request fails");
            self.restore(backup, &plan, topic).map_err(|why| format!("{:?} of {log} {why}", plan.offsets))?;
        }

        Ok(())
    }

    fn restore(&self, backup: &Backup, plan: &PartitionPlan, topic: &PlannedTopic) -> Result<(), String> {
        let log = plan.log;
        if let Some(loss) = plan.losses.first() {
            return Err(format!("loses records: {loss:?}"));
        }
        if plan.offsets.start > self.highest_start(log) {
            return Err("omits records that no replica has deleted".to_owned());
        }

        let disk = Arc::new(MemDisk::new(0));
        let setup = self.machines[0].setup();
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
        let ending = (OpenTransactions::Abort(LeaderEpoch::new(i32::MAX)), Timestamp::new(self.wall()));
        let restored = storage.restore(backup, plan, open.clone(), ending, &|batch| batch);
        let restored = at_once(restored).map_err(|error| format!("fails: {error}"))?;

        let state = logs.open(&open).map_err(|error| format!("cannot be opened: {error}"))?;
        let data_end = Offset::new(state.log_end_offset.get() - restored.aborted_transactions.cast_signed() as i64);
        if (state.log_start_offset..data_end) != plan.offsets || restored.loss.is_some() {
            return Err(format!("gives {restored:?}"));
        }
        if let Some(open) = state.derived.producers().first_open_transaction() {
            return Err(format!("leaves the transaction {open:?} open"));
        }

        let mut records = Vec::new();
        let mut from = plan.offsets.start;
        while from < plan.offsets.end {
            let upper = plan.offsets.end;
            let max_bytes = 1 << 20;
            let read = LogRead {
                log,
                from,
                upper,
                max_bytes,
                at_least_one: true,
                with_aborted: true,
                verification: Verification::Required,
            };

            let slice = if from < state.local_log_start_offset {
                let job = Arc::clone(&storage).execute(RemoteJob::Read(read, plan.lineage.clone()));
                let found = at_once(job);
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
        let mut records = Vec::new();
        let mut is_committed = OrdMap::new();
        for batch in batches(&bytes).flatten().collect::<Vec<_>>().into_iter().rev() {
            let header = batch.header();
            if let Some(is_commit) = value::is_commit_marker(&batch) {
                is_committed.insert(header.producer_id, is_commit);
            } else if !header.attributes.is_transactional() || is_committed.get(&header.producer_id) == Some(&true) {
                records.extend(value::read(batch.bytes()).0.into_iter().rev());
            }
        }

        records.into_iter().rev().filter(|record| plan.offsets.contains(&Offset::new(record.offset))).collect()
    }
}

/// Returns the records that a `read_committed` consumer takes from a read.
fn visible(slice: &ReadSlice) -> Vec<ReadRecord> {
    let aborted = slice.aborted.iter().map(|transaction| AbortedTransaction {
        producer_id: transaction.producer_id.get(),
        first_offset: transaction.first_offset.get(),
        ..Default::default()
    });
    value::read_except(slice.records.in_memory().map_or(&[][..], |bytes| bytes), &aborted.collect::<Vec<_>>()).0
}

/// A compacted log needs only the latest record of each key.
fn compare(restored: &[ReadRecord], committed: &[ReadRecord], is_compacted: bool) -> Result<(), String> {
    let has = |records: &[ReadRecord], record: &ReadRecord| {
        records.binary_search_by_key(&record.offset, |it| it.offset).is_ok_and(|at| records[at] == *record)
    };
    let key = |record: &ReadRecord| match &record.value {
        Ok(value) if is_compacted => value::key_of(value.id),
        _ => record.offset.unsigned_abs(),
    };

    let required: OrdMap<_, _> = committed.iter().map(|it| (key(it), it)).collect();
    match (restored.iter().find(|it| !has(committed, it)), required.values().find(|it| !has(restored, it))) {
        (Some(extra), _) => Err(format!("shows {extra:?}, which was not committed")),
        (_, Some(missing)) => Err(format!("lacks {missing:?}")),
        (None, None) => Ok(()),
    }
}
