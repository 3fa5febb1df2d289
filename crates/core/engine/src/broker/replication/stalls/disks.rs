//! Finds the log directories that hang, from the disk jobs that have not been reported.
//!
//! A saturated disk makes single jobs wait for a long time, but keeps completing others. So a job that has waited for
//! the stall timeout counts only if no similar job has completed in its log directory either.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::Ticket;

use super::sample::{SAMPLES_PER_TIMEOUT, Sample};
use crate::primitives::disk_progress::{DiskProgress, PendingJob, ReadId, ReadInFlight};
use crate::primitives::hold_down::HoldDown;
use crate::primitives::time::Mono;

/// A job that has waited for this many samples may turn out to hang.
const SUSPECT_SAMPLES: u64 = SAMPLES_PER_TIMEOUT * 3 / 4;
/// Multiplies all limits while the disks of the other nodes are saturated too.
const SATURATION_FACTOR: u64 = 6;

/// The jobs that compete for a disk in the same way. Reads from the page cache, for example, say nothing about writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum JobClass {
    Writes,
    Opens,
    Reads,
}

/// When a job counts as hung, in stall timeouts.
struct Limits {
    class: JobClass,
    /// Applies if no job of the class has completed during that time.
    without_progress: u64,
    /// Applies in any case, because only one file or one kind of system call may hang.
    absolute: Option<u64>,
}

const fn limits_of(job: PendingJob) -> Limits {
    let (class, without_progress, absolute) = match job {
        PendingJob::Write => (JobClass::Writes, 1, Some(2)),
        // Neither clients nor the quorum wait for one node's flush, and it is the slowest job on a saturated disk.
        PendingJob::MetadataFlush => (JobClass::Writes, 1, Some(6)),
        // A truncation may read a whole segment.
        PendingJob::Truncation => (JobClass::Writes, 6, Some(6)),
        // Thousands of new logs wait for each other.
        PendingJob::Open => (JobClass::Opens, 1, None),
        PendingJob::FollowerRead => (JobClass::Reads, 1, None),
        // A consumer may request 50 MiB of old records, and writes do not wait for it.
        PendingJob::ConsumerRead => (JobClass::Reads, 6, None),
        // It reads old records, so it may hang while the page cache serves all other reads.
        PendingJob::Load => (JobClass::Reads, 1, Some(6)),
    };
    Limits { class, without_progress, absolute }
}

/// The progress of a log's jobs, and the number of the sample that has first seen it.
#[derive(Debug, Clone, Copy)]
struct Watch {
    progress: DiskProgress,
    since: u64,
}

/// A read that a sample has found in flight.
#[derive(Debug)]
struct PendingRead {
    job: PendingJob,
    /// The logs that it reads, each with its log directory.
    logs: Vec<(LogId, Uuid)>,
    since: u64,
}

/// A log directory that hangs, or has hung.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hang {
    /// The kind of job that has hung last.
    pub(super) job: PendingJob,
    /// For how many samples the directory has counted as hung, or 0 if it works again.
    pub(super) samples: u64,
    pub(super) hold_down: HoldDown,
}

/// The disk jobs that are being watched.
///
/// A log directory *hangs* while one of its jobs is overdue, and is *held down* from then until its [`HoldDown`] timer
/// expires. All times are sample numbers. Invariant: a job's `since` is at most the number of the next sample.
#[derive(Debug, Default)]
pub(super) struct Disks {
    /// The partition logs that had a pending job during the last interval.
    logs: OrdMap<LogId, Watch>,
    /// The queue of the metadata log, and its flush.
    metadata: [Option<Watch>; 2],
    reads: OrdMap<ReadId, PendingRead>,
    /// The last sample that has seen a job of a class complete in a log directory.
    completed_at: OrdMap<(Uuid, JobClass), u64>,
    /// The last sample before a log was deleted. Deletions share their threads with opens.
    deleted_at: u64,
    /// The deletions that have begun in a hung log directory, and have not completed. Once its replicas have moved
    /// away, they are the only sign that it still hangs.
    stuck_deletions: OrdMap<LogId, Uuid>,
    hangs: OrdMap<Uuid, Hang>,
    /// Whether the disks of the other nodes are saturated too.
    pub(super) is_saturated: bool,
}

impl Disks {
    pub(super) fn is_idle(&self) -> bool {
        self.logs.is_empty() && self.reads.is_empty() && self.metadata.iter().all(Option::is_none)
    }

    pub(super) fn is_watching(&self, log: LogId) -> bool {
        self.logs.contains_key(&log)
    }

    /// Starts to watch a log if it has a pending job. `next` is the number of the next sample.
    pub(super) fn watch(&mut self, log: LogId, progress: DiskProgress, next: u64) {
        if progress.pending.is_some() {
            self.logs.insert(log, Watch { progress, since: next });
        }
    }

    /// Updates the state of the metadata log's jobs.
    pub(super) fn watch_metadata(&mut self, jobs: [DiskProgress; 2], next: u64) {
        for (watch, progress) in self.metadata.iter_mut().zip(jobs) {
            if watch.is_some_and(|it| it.progress == progress) {
                continue;
            }

            if watch.is_some() {
                self.completed_at.insert((progress.log_dir, JobClass::Writes), next);
            }
            *watch = progress.pending.map(|_| Watch { progress, since: next });
        }
    }

    pub(super) fn on_read_done(&mut self, id: ReadId, next: u64) {
        for (_, log_dir) in self.reads.remove(&id).map(|read| read.logs).unwrap_or_default() {
            self.completed_at.insert((log_dir, JobClass::Reads), next);
        }
    }

    pub(super) fn on_deletion_started(&mut self, log: LogId, log_dir: Uuid) {
        if self.is_hung(log_dir) {
            self.stuck_deletions.insert(log, log_dir);
        }
    }

    pub(super) fn on_log_deleted(&mut self, log: LogId, next: u64) {
        self.stuck_deletions.remove(&log);
        self.deleted_at = next;
    }

    /// Compares the jobs with those of the previous sample, and decides which log directories hang.
    pub(super) fn sample(
        &mut self,
        sample: Sample,
        progress_of: impl Fn(LogId) -> Option<DiskProgress>,
        reads: Vec<ReadInFlight>,
    ) {
        self.update_logs(sample.number, &progress_of);

        for ReadInFlight { id, job, logs, .. } in reads {
            let logs = logs.into_iter().filter_map(|log| Some((log, progress_of(log)?.log_dir))).collect();
            self.reads.entry(id).or_insert(PendingRead { job, logs, since: sample.number });
        }

        let hung = self.find_hung(sample.number);
        self.update_hangs(hung, sample);
    }

    /// Restarts the wait of each log that has made progress, and stops watching those without a pending job.
    fn update_logs(&mut self, now: u64, progress_of: impl Fn(LogId) -> Option<DiskProgress>) {
        self.logs.retain(|log, watch| {
            let Some(progress) = progress_of(*log) else { return false };

            if let Some(job) = watch.progress.pending
                && progress != watch.progress
            {
                self.completed_at.insert((progress.log_dir, limits_of(job).class), now);
                *watch = Watch { progress, since: now };
            }

            progress.pending.is_some()
        });
    }

    /// Records that exactly the `hung` log directories hang, and extends their hold-down.
    fn update_hangs(&mut self, hung: OrdMap<Uuid, PendingJob>, sample: Sample) {
        for (log_dir, hang) in &mut self.hangs {
            if !hung.contains_key(log_dir) {
                hang.samples = 0;
            }
        }

        for (log_dir, job) in hung {
            let hang = self.hangs.entry(log_dir).or_insert(Hang { job, samples: 0, hold_down: HoldDown::default() });
            hang.job = job;
            hang.samples += 1;
            hang.hold_down.restart(sample.now, sample.timeout_ms);
        }
    }

    /// Returns the log directories that hang, each with a job that is overdue.
    fn find_hung(&self, now: u64) -> OrdMap<Uuid, PendingJob> {
        let mut hung = OrdMap::new();
        let mut waiting_dirs = Vec::new();
        for Watch { progress, since } in self.logs.values().chain(self.metadata.iter().flatten()) {
            let Some(job) = progress.pending else { continue };
            if self.is_overdue(job, progress.log_dir, *since, now) {
                hung.insert(progress.log_dir, job);
            }

            if now - since >= SUSPECT_SAMPLES && !waiting_dirs.contains(&progress.log_dir) {
                waiting_dirs.push(progress.log_dir);
            }
        }

        for read in self.reads.values() {
            // One job reads from several log directories. If the writes to one of them wait too, it is the cause.
            let is_explained = read.logs.iter().any(|(_, log_dir)| waiting_dirs.contains(log_dir));
            for (_, log_dir) in &read.logs {
                let is_suspect = !is_explained || waiting_dirs.contains(log_dir);
                if is_suspect && self.is_overdue(read.job, *log_dir, read.since, now) {
                    hung.entry(*log_dir).or_insert(read.job);
                }
            }
        }

        for log_dir in self.stuck_deletions.values() {
            hung.entry(*log_dir).or_insert(PendingJob::Write);
        }

        hung
    }

    /// Returns whether a job that has waited from sample `since` to sample `now` has exceeded one of its [`Limits`].
    fn is_overdue(&self, job: PendingJob, log_dir: Uuid, since: u64, now: u64) -> bool {
        let limits = limits_of(job);
        let timeout_samples = self.timeout_samples(log_dir);

        if limits.absolute.is_some_and(|timeouts| now - since >= timeouts * timeout_samples) {
            return true;
        }

        let progressed_at = since.max(self.last_completion(log_dir, limits.class));
        now - progressed_at >= limits.without_progress * timeout_samples
    }

    /// Returns the stall timeout for the jobs in a log directory, in samples.
    fn timeout_samples(&self, log_dir: Uuid) -> u64 {
        if self.is_saturated && !self.is_hung(log_dir) {
            return SATURATION_FACTOR * SAMPLES_PER_TIMEOUT;
        }

        // Disks can fail together, and a follower reads from the second only after the first has been handed over.
        let has_other_hung = self.hangs.iter().any(|(other, hang)| *other != log_dir && hang.samples > 0);
        if has_other_hung { SAMPLES_PER_TIMEOUT / 2 } else { SAMPLES_PER_TIMEOUT }
    }

    /// Returns the last sample that has seen the jobs of a class make progress in a log directory.
    fn last_completion(&self, log_dir: Uuid, class: JobClass) -> u64 {
        let completed_at = self.completed_at.get(&(log_dir, class)).copied().unwrap_or(0);
        match class {
            JobClass::Opens => completed_at.max(self.deleted_at),
            JobClass::Writes | JobClass::Reads => completed_at,
        }
    }

    /// Returns the log directories that have ever hung.
    pub(super) const fn hangs(&self) -> &OrdMap<Uuid, Hang> {
        &self.hangs
    }

    pub(super) fn is_hung(&self, log_dir: Uuid) -> bool {
        self.hangs.get(&log_dir).is_some_and(|hang| hang.samples > 0)
    }

    /// Returns whether a log directory hangs, or has hung recently.
    pub(super) fn is_held_down(&self, log_dir: Uuid, now: Mono) -> bool {
        self.hangs.get(&log_dir).is_some_and(|hang| hang.hold_down.is_running(now))
    }

    /// Returns whether a partition's write has waited for a whole interval, in a log directory that does not hang.
    pub(super) fn has_late_write(&self, now: u64) -> bool {
        self.logs.values().any(|Watch { progress, since }| {
            progress.pending == Some(PendingJob::Write) && *since < now && !self.is_hung(progress.log_dir)
        })
    }

    /// Returns whether a log's job has waited for most of the stall timeout.
    pub(super) fn may_hang(&self, log: LogId, now: u64) -> bool {
        self.logs.get(&log).is_some_and(|watch| now - watch.since >= SUSPECT_SAMPLES)
    }

    /// Returns whether a job of the metadata log has waited for a whole interval. The node's metadata may be outdated.
    pub(super) fn is_metadata_log_late(&self, now: u64) -> bool {
        self.metadata.iter().flatten().any(|watch| watch.since < now)
    }

    /// Returns whether the metadata log's directory hangs, and one of its jobs has waited for a whole interval.
    pub(super) fn is_metadata_log_hung(&self, now: u64) -> bool {
        self.metadata.iter().flatten().any(|watch| watch.since < now && self.is_hung(watch.progress.log_dir))
    }

    /// Returns the reads of fetches that wait for a log in a hung directory, and for which `has_moved` is true.
    pub(super) fn obsolete_reads(&self, now: u64, has_moved: impl Fn(LogId) -> bool) -> Vec<Ticket> {
        let mut tickets = Vec::new();
        for (id, read) in &self.reads {
            if let ReadId::Fetch(ticket) = id
                && read.since < now
                && read.logs.iter().any(|(log, log_dir)| self.is_hung(*log_dir) && has_moved(*log))
            {
                tickets.push(*ticket);
            }
        }

        tickets
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::PartitionId;

    use super::*;
    use crate::primitives::time::Mono;

    /// Returns after how many samples a write to the metadata log hangs, while a partition in its directory works.
    fn samples_until_hung(has_other_hung: bool) -> u64 {
        let [busy, stuck] = [0, 1].map(|index| LogId { partition: PartitionId::new(index + 1), ..LogId::METADATA });
        let write = |log_dir, position| DiskProgress {
            log_dir: Uuid::from_u128(log_dir),
            pending: Some(PendingJob::Write),
            position,
        };
        let mut disks = Disks::default();
        disks.watch(busy, write(100, 0), 0);
        if has_other_hung {
            disks.watch(stuck, write(101, 0), 0);
        }
        let issued_at = 2 * SAMPLES_PER_TIMEOUT;
        for number in 0..10 * SAMPLES_PER_TIMEOUT {
            if number == issued_at {
                disks.watch_metadata([write(100, 0), DiskProgress { pending: None, ..write(100, 0) }], number);
            }
            let progress_of = |log| Some(if log == busy { write(100, number.cast_signed()) } else { write(101, 0) });
            disks.sample(Sample { number, now: Mono::default(), timeout_ms: 5000 }, progress_of, Vec::new());
            if disks.is_metadata_log_hung(number) {
                return number - issued_at;
            }
        }
        panic!("the metadata log never counts as hung");
    }

    #[test]
    fn a_single_job_gets_half_the_time_while_another_log_dir_hangs() {
        assert_eq!([false, true].map(samples_until_hung), [2 * SAMPLES_PER_TIMEOUT, SAMPLES_PER_TIMEOUT]);
    }
}
