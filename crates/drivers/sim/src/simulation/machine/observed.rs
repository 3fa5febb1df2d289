//! The machine operations used only by manual simulations.

use std::ops::Range;

use ottla_engine::config::Properties;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage::{Disk as _, FileMode, MemDisk};
use ottla_storage_api::log::{DiskJob, DiskReport};

use super::super::raw;
use super::recovery::LogHistory;
use super::{Machine, Observation};

/// The position of the CRC in a record batch.
const CRC_POSITION: u64 = 17;

impl Machine {
    /// Uses these properties and Kafka's defaults instead of the simulator's shortened timeouts.
    pub(crate) fn with_properties(self, properties: Properties) -> Self {
        Self { custom_properties: Some(properties), ..self }
    }

    /// Returns the origin of the node's monotonic clock if it is running.
    pub(crate) fn started_at(&self) -> Option<u64> {
        self.process.as_ref().map(|process| process.started_at)
    }

    /// Replaces the disk with an empty one for the next incarnation.
    pub(crate) fn replace_disk(&mut self) {
        self.disk = MemDisk::new(self.ids.next());
        self.log_history = LogHistory::default();
    }

    /// Removes the unflushed batches from each partition's active segment, and returns the new end offset of each log
    /// that had any. A power loss alone would keep a random part of them.
    pub(crate) fn discard_unflushed(&self) -> Vec<(LogId, Offset)> {
        let logs = self.process.iter().flat_map(|process| &process.opened).filter(|(log, _)| **log != LogId::METADATA);
        logs.filter_map(|(log, opened)| {
            let (active, _) = raw::segments(&self.disk, &opened.path).pop()?;
            let flushed = self.log_history.flushed.get(log).copied().unwrap_or_default().max(active);
            let first =
                raw::stored(&self.disk, &opened.path).into_iter().find(|it| it.header.base_offset >= flushed)?;
            self.disk.open(&first.file, FileMode::Write).and_then(|file| file.set_len(first.bytes.start)).ok()?;
            Some((*log, first.header.base_offset))
        })
        .collect()
    }

    /// Flips a bit in the stored batch that contains `offset`, and returns the batch's offsets. The bit is in the CRC,
    /// so that the records can still be identified.
    pub(crate) fn corrupt(&mut self, log: LogId, offset: Offset) -> Option<Range<Offset>> {
        let (disk, dir) = self.files_of(log)?;
        let batch = raw::stored(disk, dir).into_iter().find(|it| it.header.next_offset() > offset)?;
        disk.flip_bit(&batch.file, batch.bytes.start + CRC_POSITION, 0).ok()?;
        self.on_damaged(log, batch.header.base_offset);
        Some(batch.header.base_offset..batch.header.next_offset())
    }

    pub(crate) fn move_observations(&mut self, to: &mut Vec<Observation>) {
        to.append(&mut self.observations);
    }

    pub(super) fn observe(&mut self, observations: impl IntoIterator<Item = Observation>) {
        if self.plan.is_manual {
            self.observations.extend(observations);
        }
    }

    /// Records the effect of a disk job as soon as the job has run, so the observation exists even if the node
    /// crashes before it receives the `DiskReport`.
    pub(super) fn observe_job(&mut self, job: DiskJob, report: &DiskReport) {
        if !self.plan.is_manual {
            return;
        }

        match (job, report) {
            (DiskJob::Append(write), DiskReport::Appended(log, Ok(_))) => {
                self.observe([Observation::Appended(self.at, *log, write.batches)]);
            }
            (_, DiskReport::Opened(log, Ok(state))) => {
                let flushed = self.log_history.flushed.entry(*log).or_default();
                *flushed = state.recovery_point.max(*flushed).min(state.log_end_offset);

                let flushed = Observation::Flushed(self.at, *log, *flushed);
                self.observe([
                    Observation::Opened(self.at, *log, state.log_start_offset..state.log_end_offset),
                    flushed,
                ]);
            }
            (_, DiskReport::Flushed(log, Ok(done))) => self.observe([Observation::Flushed(self.at, *log, done.up_to)]),
            (_, DiskReport::Deleted(log, Ok(()))) => self.observe([Observation::Deleted(self.at, *log)]),
            _ => {}
        }
    }
}
