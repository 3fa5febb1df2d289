//! Runs a node's jobs on remote storage, and collects what the checks of tiered logs need.

use std::sync::Arc;
use std::task::Waker;

use futures_util::FutureExt as _;
use ottla_collections::OrdMap;
use ottla_engine::Input;
use ottla_engine::config::NodeConfig;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage::LogManager;
use ottla_storage::remote::{RemoteConfig, RemoteStorage};
use ottla_storage_api::log::{DiskJob, DiskReport, LogState, Ticket};
use ottla_storage_api::remote::{RemoteJob, RemoteReport};

use super::super::bucket::SimBucket;
use super::super::executor::Futures;
use super::super::raw;
use super::{Machine, Task};
use crate::random::Random;

/// The jobs of one incarnation.
pub(super) struct RemoteJobs {
    storage: Arc<RemoteStorage>,
    futures: Futures<RemoteReport>,
}

/// What a machine keeps across incarnations.
#[derive(Debug, Default)]
pub(in crate::simulation) struct RemoteHistory {
    pub(in crate::simulation) bucket: Option<SimBucket>,
    /// The highest start offset that each log has ever had.
    pub(in crate::simulation) highest_starts: OrdMap<LogId, Offset>,
    /// The jobs that have failed, and the logs that were opened or restarted after remote records.
    pub(in crate::simulation) failures: Vec<RemoteReport>,
    pub(in crate::simulation) opened: Vec<(LogId, LogState)>,
}

impl Machine {
    pub(super) fn connect_to_bucket(&self, config: &NodeConfig, logs: &Arc<LogManager>) -> Option<RemoteJobs> {
        if !self.plan.has_workload() {
            return None;
        }

        let bucket = self.remote.bucket.as_ref()?;
        let futures = Futures::new(Random::stream(self.seed, &format!("remote jobs {} {}", self.at, self.incarnation)));
        let config = self.remote_config(config, logs);
        let bucket = bucket.connect(self.at, futures.scheduler.clone());
        let executor = futures.scheduler.clone();
        let storage = RemoteStorage::new(config, Arc::new(bucket), Arc::new(executor), Arc::clone(logs));
        Some(RemoteJobs { storage, futures })
    }

    pub(crate) fn remote_config(&self, config: &NodeConfig, logs: &LogManager) -> RemoteConfig {
        RemoteConfig {
            key_prefix: String::new(),
            cluster_id: logs.cluster_id().to_owned(),
            node_id: self.node_id(),
            chunk_bytes: config.remote_storage.chunk_bytes,
            cache_bytes: config.memory.remote_cache_bytes,
        }
    }

    pub(super) fn start_remote_job(&mut self, now: u64, ticket: Ticket, job: RemoteJob) {
        let RemoteJobs { storage, futures } = self.remote_jobs().expect("only a node with a store has remote jobs");
        futures.push(Arc::clone(storage).execute(job.clone()).map(move |result| RemoteReport { ticket, job, result }));
        self.wake_remote_job(now, Waker::noop());
    }

    pub(super) fn wake_remote_job(&mut self, now: u64, waker: &Waker) {
        let Some(jobs) = self.remote_jobs() else { return };
        waker.wake_by_ref();

        let (reports, timers) = jobs.futures.run(now);
        self.tasks.extend(timers.into_iter().map(|(at, waker)| (at, Task::Wake(waker))));

        for report in reports {
            if let Err(error) = &report.result {
                self.log_fault(now, format_args!("remote job {} fails: {error}", report.ticket.0));
                self.remote.failures.push(report.clone());
            }
            self.schedule_report(now, Input::Remote(Box::new(report)));
        }
    }

    fn remote_jobs(&mut self) -> Option<&mut RemoteJobs> {
        if !self.plan.has_workload() {
            return None;
        }
        self.process.as_mut()?.remote.as_mut()
    }

    pub(super) fn track_tiered_log(&mut self, job: &DiskJob, report: &DiskReport) {
        use DiskReport::{LogStartAdvanced, Opened, RetentionApplied};

        if let Opened(log, _) | LogStartAdvanced(log, _) | RetentionApplied(log, _) = report
            && let Some(start) = self.start_of(*log)
        {
            let highest = self.remote.highest_starts.entry(*log).or_default();
            *highest = start.max(*highest);
        }

        if let Opened(log, Ok(state)) = report
            && state.log_start_offset < state.local_log_start_offset
            && (matches!(job, DiskJob::Restart(_)) || !self.log_history.damaged.contains_key(log))
        {
            self.remote.opened.push((*log, LogState::clone(state)));
        }
    }

    /// Returns the first offset on the disk if the log is open.
    pub(crate) fn local_start_of(&self, log: LogId) -> Option<Offset> {
        self.opened(log).map(|opened| opened.local_start.max(opened.start))
    }

    /// Returns the size that a log would have without its first segment, or `None` if it has no batches.
    pub(crate) fn bytes_after_first_segment(&self, log: LogId) -> Option<u64> {
        let (disk, dir) = self.files_of(log)?;
        let batches = raw::stored(disk, dir);
        let first = &batches.first()?.file;
        Some(batches.iter().filter(|it| it.file != *first).map(|it| u64::from(it.header.size_bytes)).sum())
    }

    /// Returns the timestamp of the first batch in the last segment of a log that has batches.
    pub(crate) fn last_segment_timestamp(&self, log: LogId) -> Option<i64> {
        let (disk, dir) = self.files_of(log)?;
        let batches = raw::stored(disk, dir);
        let last = &batches.last()?.file;
        batches.iter().find(|it| it.file == *last).map(|it| it.header.max_timestamp.get())
    }

    /// Returns the largest timestamp in the first local segment of a log.
    pub(crate) fn first_segment_timestamp(&self, log: LogId) -> Option<i64> {
        let (disk, dir) = self.files_of(log)?;
        let batches = raw::stored(disk, dir);
        let first = &batches.first()?.file;
        batches.iter().filter(|it| it.file == *first).map(|it| it.header.max_timestamp.get()).max()
    }

    /// Returns the size of the node's downloads that are cached or in flight.
    pub(crate) fn cached_bytes(&self) -> u64 {
        self.process.as_ref().and_then(|process| process.remote.as_ref()).map_or(0, |it| it.storage.cached_bytes())
    }

    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.process.as_ref().map(|process| process.manager.cluster_id())
    }
}
