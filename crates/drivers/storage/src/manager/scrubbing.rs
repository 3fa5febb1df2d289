//! The scrubber and repair jobs (ADR 0019).
//!
//! The background pass visits the logs in the order of their ids. Its position is saved in `ottla.scrub`, so that a
//! restart does not make it start over.

use std::ops::Bound;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Offset, PartitionId, Timestamp, Uuid};
use ottla_storage_api::log::{LogRepair, LogScrub, ScrubReport, StorageError, StorageErrorKind};

use super::LogManager;
use crate::disk::{read_file, replace_file};
use crate::error::IoResultExt;
use crate::log::{Log, LogScrubber};

const FILE_NAME: &str = "ottla.scrub";
/// The interval for saving the position, in ms.
const SAVE_INTERVAL_MS: i64 = 60_000;
/// The minimum that a step counts as, in bytes. It limits the files opened per second if the segments are small.
const MIN_STEP_BYTES: u64 = 64 << 10;

/// The logs that wait to be examined. They take turns, so that one log's long rebuild does not delay the others.
#[derive(Debug, Default)]
pub(super) struct Suspects {
    logs: OrdSet<LogId>,
    last: Option<LogId>,
}

impl Suspects {
    fn pop(&mut self) -> Option<LogId> {
        let mut later = self.logs.range((self.last.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        self.last = later.next().or(self.logs.first()).copied();
        self.logs.take(&self.last?)
    }
}

/// The state of the background pass.
#[derive(Debug, Default)]
pub(super) struct Pass {
    /// `None` until the file has been read.
    position: Option<Position>,
    /// The log at `position` and the progress within it. Holding the log tells it from a re-created log with its id.
    current: Option<(Arc<Log>, LogScrubber)>,
    saved_at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    /// The pass continues with the segment that contains this offset, or with the next log.
    At(LogId, Offset),
    /// The last pass ended at this time.
    Ended(Timestamp),
}

impl Position {
    const START: Self = Self::At(LogId { topic_id: Uuid::ZERO, partition: PartitionId::new(0) }, Offset::ZERO);

    fn parse(text: &str) -> Option<Self> {
        match *text.split_whitespace().collect::<Vec<_>>() {
            ["at", topic_id, partition, offset] => {
                let topic_id = Uuid::parse(topic_id)?;
                let partition = PartitionId::new(partition.parse().ok()?);
                Some(Self::At(LogId { topic_id, partition }, Offset::new(offset.parse().ok()?)))
            }
            ["ended", at] => Some(Self::Ended(Timestamp::new(at.parse().ok()?))),
            _ => None,
        }
    }

    fn encode(self) -> String {
        match self {
            Self::At(log, offset) => format!("at {} {} {offset}\n", log.topic_id, log.partition),
            Self::Ended(at) => format!("ended {}\n", at.get()),
        }
    }
}

impl LogManager {
    /// Runs one step of the scrubber. Appends and reads run concurrently.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the disk is too full for a rebuilt file. The next step then tries again.
    pub fn scrub(&self, job: &LogScrub) -> Result<ScrubReport, StorageError> {
        let suspect = self.suspects.lock().pop();
        let report = match suspect {
            Some(log) => ScrubReport { examined: Some(log), rebuilt: self.examine(log)?, ..ScrubReport::default() },
            None if job.max_bytes > 0 => self.continue_pass(job)?,
            None => ScrubReport::default(),
        };
        Ok(ScrubReport { is_urgent: !self.suspects.lock().logs.is_empty(), ..report })
    }

    /// Replaces damaged records with another replica's. Returns the number of bytes written, which is 0 if the batches
    /// do not fit the range. Appends and reads run concurrently.
    ///
    /// # Errors
    /// Fails if the log is not open, its log directory is offline or full, or on an I/O error.
    pub fn repair(&self, job: &LogRepair) -> Result<u64, StorageError> {
        self.modify_log(job.log, |log_dir, log| {
            self.check_space_for_data(log_dir)?;
            // The source may have compacted less, so the next round has to consider the new records.
            self.maybe_truncate_cleaner_checkpoint(log_dir, &(Arc::clone(&log.topic), log.partition()), job.from)?;
            let written = log.repair(job, &|| self.checkpoint_log(log_dir, log));
            self.track_suspicion(log);

            // The source may not have erased the deleted records yet.
            self.track_erasure(log);
            written
        })
    }

    /// Queues a log for the scrubber if it has a suspect segment, or derived state to rebuild.
    pub(super) fn track_suspicion(&self, log: &Log) {
        // The quorum verifies and repairs the metadata log.
        if log.id != LogId::METADATA && log.needs_examination() {
            self.suspects.lock().logs.insert(log.id);
        }
    }

    fn examine(&self, log: LogId) -> Result<Option<String>, StorageError> {
        ignore_closed(self.modify_log(log, |log_dir, log| {
            let rebuilt = log.examine(&|| self.checkpoint_log(log_dir, log));
            self.track_suspicion(log);

            // The producer snapshot of a checkpoint must not use up the reserve.
            if rebuilt.is_ok() && !log_dir.reserve.is_short() && log.checkpoint_damage()? {
                self.checkpoint_log(log_dir, log)?;
            }
            rebuilt
        }))
    }

    fn continue_pass(&self, job: &LogScrub) -> Result<ScrubReport, StorageError> {
        let mut pass = self.pass.lock();
        let mut position = pass.position.unwrap_or_else(|| self.read_position());
        if let Position::Ended(at) = position {
            // Do not wait longer than one interval if the clock has moved backwards.
            let due = Timestamp::new(at.get().saturating_add(job.interval_ms));
            if (at..due).contains(&job.now) {
                pass.position = Some(position);
                let next_pass_in_ms = Some(due.get().saturating_sub(job.now.get()));
                return Ok(ScrubReport { next_pass_in_ms, ..ScrubReport::default() });
            }

            position = Position::START;
        }

        let mut report = ScrubReport::default();
        let mut scrubbed = Ok(0);
        position = match self.next_scrubber(position, pass.current.take()) {
            Some((log, mut scrubber)) => {
                scrubbed = ignore_closed(self.with_log(log.id, |_, _| scrubber.advance(&log, job.max_bytes)));
                self.track_suspicion(&log);

                // Leave a log after an error, or it could keep the scrubber from ever reaching the others.
                let is_left = scrubber.is_done() || scrubbed.is_err();
                let next = Position::At(log.id, if is_left { Offset::new(i64::MAX) } else { scrubber.next_offset });
                pass.current = (!is_left).then_some((log, scrubber));
                next
            }
            None => {
                report.next_pass_in_ms = Some(job.interval_ms);
                Position::Ended(job.now)
            }
        };
        pass.position = Some(position);

        if report.next_pass_in_ms.is_some()
            || job.now.get().abs_diff(pass.saved_at.get()) >= SAVE_INTERVAL_MS.unsigned_abs()
        {
            pass.saved_at = job.now;
            self.write_position(position)?;
        }

        Ok(ScrubReport { scrubbed_bytes: scrubbed?.max(MIN_STEP_BYTES), ..report })
    }

    /// Returns the first log with records at or after `position`, and the progress in it.
    fn next_scrubber(
        &self,
        position: Position,
        current: Option<(Arc<Log>, LogScrubber)>,
    ) -> Option<(Arc<Log>, LogScrubber)> {
        let Position::At(id, offset) = position else { return None };
        let logs = self.logs.read();
        let (_, (_, log)) = logs.range((Bound::Included(id), Bound::Unbounded)).find(|(at, (log_dir, log))| {
            let offsets = log.offsets();
            let from = if **at == id { offset.max(offsets.start) } else { offsets.start };
            **at != LogId::METADATA && from < offsets.end && log_dir.is_online()
        })?;

        let from = if log.id == id { offset } else { Offset::ZERO };
        let current = current.filter(|(current, _)| Arc::ptr_eq(current, log));
        current.or_else(|| Some((Arc::clone(log), LogScrubber::new(log, from.max(log.offsets().start)))))
    }

    /// Saves the position of a pass that is in progress, at a clean shutdown.
    pub(super) fn save_scrub_position(&self) -> Result<(), StorageError> {
        let position = self.pass.lock().position.filter(|position| matches!(position, Position::At(..)));
        position.map_or(Ok(()), |position| self.write_position(position))
    }

    /// Starts a new pass if the file is missing or unreadable.
    fn read_position(&self) -> Position {
        let content = read_file(self.disk.as_ref(), &self.position_file(), 4096).ok().flatten();
        content.and_then(|content| Position::parse(&String::from_utf8_lossy(&content))).unwrap_or(Position::START)
    }

    /// Ignores a full disk, because an old position only repeats some work.
    fn write_position(&self, position: Position) -> Result<(), StorageError> {
        let path = self.position_file();
        match replace_file(self.disk.as_ref(), &path, position.encode().as_bytes()).context("write", &path) {
            Err(error) if error.kind != StorageErrorKind::Full => {
                Err(self.handle_error(self.metadata_log_dir(), error))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn position_file(&self) -> PathBuf {
        self.metadata_log_dir().path.join(FILE_NAME)
    }
}

/// Treats a step as done if its log was deleted or is being truncated.
fn ignore_closed<T: Default>(result: Result<T, StorageError>) -> Result<T, StorageError> {
    result.or_else(|error| if error.kind == StorageErrorKind::Missing { Ok(T::default()) } else { Err(error) })
}
