//! Holds the batches that a machine has appended until its high watermark passes them.

use ottla_collections::OrdMap;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{DiskJob, DiskReport, PendingBatch};

#[derive(Debug)]
pub(super) struct UncommittedBatches {
    /// Whether all batches are tracked, or only transactional ones.
    tracks_all: bool,
    /// Each log's batches, in offset order. They are kept across a crash, because they may still be in the recovered
    /// log.
    logs: OrdMap<LogId, Vec<PendingBatch>>,
    /// The batches that the high watermark has passed.
    pub(super) committed: Vec<(LogId, PendingBatch)>,
}

impl UncommittedBatches {
    pub(super) fn new(tracks_all: bool) -> Self {
        Self { tracks_all, logs: OrdMap::new(), committed: Vec::new() }
    }

    /// Handles a job that is about to run. An append is tracked even if it fails, because it may still reach the disk.
    pub(super) fn on_job(&mut self, job: &DiskJob) {
        match job {
            DiskJob::Append(write) => {
                let batches = self.logs.entry(write.log).or_default();
                let first = write.batches.first();
                batches.retain(|earlier| first.is_none_or(|first| earlier.base_offset < first.base_offset));
                batches
                    .extend(write.batches.iter().filter(|it| self.tracks_all || it.summary.is_transactional).cloned());
            }
            DiskJob::UpdateHighWatermark(log, to) => {
                let Some(batches) = self.logs.get_mut(log) else { return };
                self.committed.extend(batches.extract_if(.., |it| it.base_offset < *to).map(|batch| (*log, batch)));
            }
            // The batches are discarded, and the log continues at a later offset.
            DiskJob::TruncateFully(log, _) => drop(self.logs.remove(log)),
            DiskJob::Restart(restart) => drop(self.logs.remove(&restart.log)),
            _ => {}
        }
    }

    /// Forgets the batches that recovery or a truncation has removed.
    pub(super) fn on_report(&mut self, report: &DiskReport) {
        if let DiskReport::Opened(log, Ok(state)) = report
            && let Some(batches) = self.logs.get_mut(log)
        {
            batches.retain(|batch| batch.base_offset < state.log_end_offset);
        }
    }
}
