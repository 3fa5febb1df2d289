//! Injects faults into the object store, and checks tiered storage and backups against the committed logs.
//!
//! - `remote-gap`: every record that is only remote is in a finished segment, whose objects exist ([`segments`]).
//! - `wrong-segment`: a segment equals the committed log, and ends below the last stable offset ([`segments`]).
//! - `unsafe-write`: no object changes, and none is deleted while it is needed ([`segments`]).
//! - `wrong-restore`: a restore gives the committed log up to the time that it shows, without open transactions
//!   ([`restore`]).
//! - `lost-restore-point`: a restore point remains for the retention period, unless it is purged ([`restore`]).
//! - `epochs-differ`, `producers-differ`: a log that starts after remote records has the state of a full replay
//!   ([`segments`]).
//! - `cache-overflow`: the downloads of a node fit in its cache.
//! - `tiering-behind`: after the faults, uploads, deletions and backups catch up ([`progress`]).

mod progress;
mod restore;
mod segments;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::BatchView;
use ottla_storage_api::log::{LogSearch, PendingBatch, StorageErrorKind};
use ottla_storage_api::remote::{
    REMOTE_LOG_METADATA_TOPIC, RemoteJob, RemoteRecord, RemoteReport, RemoteSegment, SegmentState,
};

use super::backup_requests::{BackupRequests, SeenPoint};
use super::bucket::{SimBucket, StoreFault};
use super::{Anomaly, ScheduledEvent, Simulation};
use crate::history::{FaultWindow, MachineFault};
use crate::random::Random;

/// The mean interval of the checks, in µs.
const CHECK_INTERVAL_US: u64 = 250_000;
/// The longest fault of the store, in µs.
const FAULT_MAX_US: u64 = 6_000_000;
/// How long a node may return the error of a remote read, in µs.
const ERROR_RETURNED_WITHIN_US: u64 = 600_000;

#[derive(Debug)]
pub(super) struct Tiering {
    pub(super) bucket: SimBucket,
    random: Random,
    /// Every batch that has been below a high watermark, as it is stored.
    pub(super) committed: OrdMap<(LogId, Offset), Bytes>,
    /// The wall-clock time at which each was committed, in ms.
    pub(super) commit_times: OrdMap<(LogId, Offset), i64>,
    /// The segments in `__remote_log_metadata`, by the key of their objects without the suffix.
    segments: OrdMap<String, ListedSegment>,
    /// The objects that were written after the deletion of their segment or topic had started.
    pub(super) late_objects: OrdSet<String>,
    pub(super) requests: BackupRequests,
    /// Some of the complete restore points, oldest first.
    pub(super) seen_points: Vec<SeenPoint>,
}

#[derive(Debug)]
struct ListedSegment {
    segment: Arc<RemoteSegment>,
    state: SegmentState,
    was_finished: bool,
}

impl Tiering {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            bucket: SimBucket::new(seed),
            random: Random::stream(seed, "store faults"),
            committed: OrdMap::new(),
            commit_times: OrdMap::new(),
            segments: OrdMap::new(),
            late_objects: OrdSet::new(),
            requests: BackupRequests::default(),
            seen_points: Vec::new(),
        }
    }

    /// Returns the committed batches that start within `offsets`.
    fn committed(&self, log: LogId, offsets: Range<Offset>) -> Bytes {
        let batches = self.committed.range((log, offsets.start)..(log, offsets.end));
        batches.map(|(_, batch)| &batch[..]).collect::<Vec<_>>().concat().into()
    }

    /// Returns the segments that a reader may use, in offset order.
    fn finished(&self, log: LogId) -> impl Iterator<Item = (&String, &RemoteSegment)> {
        let is_finished = move |it: &ListedSegment| it.segment.log == log && it.state == SegmentState::CopyFinished;
        self.segments.iter().filter(move |(_, it)| is_finished(it)).map(|(stem, it)| (stem, &*it.segment))
    }

    /// Returns the key, without its suffix, of an upload that is being deleted without having finished.
    #[cfg(test)]
    pub(super) fn abandoned(&self) -> Option<&String> {
        self.segments.iter().find(|(_, it)| it.state == SegmentState::DeleteStarted && !it.was_finished).map(|it| it.0)
    }

    fn apply(&mut self, record: RemoteRecord) {
        match record {
            RemoteRecord::Added { segment, .. } => {
                let RemoteSegment { topic, log, offsets, id, .. } = &*segment;
                let stem = format!("{topic}-{}/{}/{:020}-{id}", log.topic_id, log.partition, offsets.start.get());
                let listed = ListedSegment { segment, state: SegmentState::CopyStarted, was_finished: false };
                self.segments.entry(stem).or_insert(listed);
            }
            RemoteRecord::Updated { id, state, .. } => {
                for listed in self.segments.values_mut().filter(|it| it.segment.id == id && it.state < state) {
                    listed.state = state;
                    listed.was_finished |= state == SegmentState::CopyFinished;
                }
            }
        }
    }
}

impl Simulation {
    /// Records a batch that is below the high watermark of some replica.
    pub(super) fn on_committed(&mut self, log: LogId, batch: &PendingBatch) {
        if log == LogId::METADATA || self.tiering.committed.contains_key(&(log, batch.base_offset)) {
            return;
        }

        let mut bytes = batch.bytes.to_vec();
        bytes[..8].copy_from_slice(&batch.base_offset.get().to_be_bytes());
        bytes[12..16].copy_from_slice(&batch.leader_epoch.get().to_be_bytes());

        if self.metadata.topic_of(log) == Some(REMOTE_LOG_METADATA_TOPIC) {
            let records = BatchView::parse(&bytes).ok().and_then(|view| view.records()).into_iter().flatten();
            let values = records.filter_map(|record| Some(Bytes::copy_from_slice(record.ok()?.value?)));
            values.filter_map(|value| RemoteRecord::from_value(value).ok()?).for_each(|it| self.tiering.apply(it));
        }

        self.tiering.committed.insert((log, batch.base_offset), bytes.into());
        self.tiering.commit_times.insert((log, batch.base_offset), self.wall());
    }

    /// Checks what a machine's remote jobs and tiered logs have done in the current event.
    pub(super) fn check_remote_output(&mut self, at: usize) {
        for (log, state) in std::mem::take(&mut self.machines[at].remote.opened) {
            self.check_state_after_remote_records(at, log, &state);
        }

        for report in std::mem::take(&mut self.machines[at].remote.failures) {
            let windows = &self.history.excuses.record().fault_windows;
            let has_had_fault = windows.iter().any(|window| !matches!(window.kind, MachineFault::RemoteReadFailed(_)));
            if let Some(log) = self.explained_read(&report, has_had_fault) {
                let kind = MachineFault::RemoteReadFailed(log);
                let until = self.now + ERROR_RETURNED_WITHIN_US;
                self.history.excuses.record().fault_windows.push(FaultWindow {
                    machine: at,
                    kind,
                    from: self.now,
                    until,
                });
            }
        }
    }

    /// Returns the log of a failed read, if a fault or a deletion explains the failure.
    fn explained_read(&self, report: &RemoteReport, has_had_machine_fault: bool) -> Option<LogId> {
        let (log, from) = match &report.job {
            RemoteJob::Read(read, _) => (read.log, read.from),
            RemoteJob::FindOffset(LogSearch { log, .. }, lineage) => {
                (*log, lineage.from(Offset::ZERO).first().map_or(Offset::ZERO, |link| link.offsets.start))
            }
            _ => return None,
        };

        let has_fault = match report.result.as_ref().err()?.kind {
            // Without its leader, a node cannot load `__remote_log_metadata`, so any fault may be the cause.
            StorageErrorKind::Remote => self.tiering.bucket.store().fault.is_some() || has_had_machine_fault,
            StorageErrorKind::RemoteCorrupt => self.tiering.bucket.store().has_corrupted,
            _ => return None,
        };
        (has_fault || from < self.highest_start(log) || !self.metadata.has_topic(log.topic_id)).then_some(log)
    }

    /// Returns the highest start offset that any replica has had. `retention-overreach` checks that it is justified.
    fn highest_start(&self, log: LogId) -> Offset {
        self.machines.iter().filter_map(|it| it.remote.highest_starts.get(&log)).copied().max().unwrap_or_default()
    }

    /// Runs the periodic checks, may inject a fault, and schedules the next call.
    pub(super) fn on_tiering_timer(&mut self) {
        let Some(planned) = self.plan.tiering() else { return };
        self.queue.push(self.now + self.tiering.random.below(2 * CHECK_INTERVAL_US), ScheduledEvent::Tiering);

        let has_backups = planned.backup_interval_ms > 0;
        let restores = has_backups && !self.is_draining && self.tiering.random.chance(1, 16);
        let wrong_restore = restores.then(|| self.check_restores()).flatten();
        let wrong_time = (has_backups && self.tiering.random.chance(1, 3)).then(|| self.check_coverage()).flatten();

        if has_backups {
            self.operate_backups();
        }

        for anomaly in [self.check_caches(planned.cache_bytes), self.find_remote_gap(), wrong_restore, wrong_time]
            .into_iter()
            .flatten()
        {
            if self.anomalies.iter().all(|earlier| earlier.name != anomaly.name) {
                self.anomalies.push(anomaly);
            }
        }

        let is_healthy = self.tiering.bucket.store().fault.is_none_or(|(.., until)| until <= self.now);
        let random = &mut self.tiering.random;
        if self.plan.has_faults && !self.is_draining && is_healthy && random.chance(1, 12) {
            let fault = StoreFault::random(random);
            let only = usize::try_from(random.below(3 * self.machines.len() as u64)).ok();
            let us = random.below(FAULT_MAX_US);
            self.break_store(fault, only.filter(|at| *at < self.machines.len()), us);
        }
    }

    /// Sometimes requests a backup or a purge.
    fn operate_backups(&mut self) {
        match self.tiering.random.below(64) {
            _ if self.is_draining => {}
            0 => self.tiering.requests.request_purge(),
            1..4 => self.tiering.requests.request_backup(self.now),
            _ => {}
        }

        self.send_backup_requests();
    }

    pub(super) fn check_caches(&self, max_bytes: u64) -> Option<Anomaly> {
        let machine = self.machines.iter().find(|it| it.cached_bytes() > max_bytes)?;
        let detail = format!("node {} holds {} bytes of downloads", machine.node_id(), machine.cached_bytes());
        Some(Anomaly { name: "cache-overflow", detail })
    }

    /// Makes the requests of one machine, or of all, fail for `us` µs or until the drain phase.
    pub(super) fn break_store(&mut self, fault: StoreFault, only: Option<usize>, us: u64) {
        self.machines[only.unwrap_or(0)].log_fault(self.now, format_args!("store: {fault:?} of {only:?} for {us} us"));
        self.tiering.bucket.store().fault = Some((fault, only, self.now + us));
    }

    pub(super) fn heal_store(&self) {
        self.tiering.bucket.store().fault.iter_mut().for_each(|(.., until)| *until = self.now);
    }
}
