//! Disk jobs that are slow or hang.

use ottla_runtime::disk::{FlushGroup, require_verification};
use ottla_storage_api::log::DiskJob;

use super::{Machine, Task};

/// How often a hung job checks whether the fault is over, in µs.
const POLL_US: u64 = 200_000;

/// The system calls that a disk fault affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Calls {
    All,
    /// Reads still work, as on a frozen file system.
    WritesAndFlushes,
    Flushes,
    Reads,
}

/// A disk that is slow or hangs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DiskStall {
    pub(crate) calls: Calls,
    /// The index of the affected log directory, or `None` for all of them.
    pub(crate) log_dir: Option<usize>,
    /// The disk completes its calls only at the multiples of this many µs, or never (`None`).
    pub(crate) period_us: Option<u64>,
    /// When the fault ends, unless the node restarts or the disk is healed first.
    pub(crate) until: u64,
}

/// How long a slow disk works at the start of each period, in µs.
const WORKING_US: u64 = 20_000;

impl Machine {
    pub(crate) fn stall_disk(&mut self, now: u64, stall: DiskStall) {
        self.log_fault(now, format_args!("{stall:?}"));
        self.disk_stall = Some(stall);
    }

    pub(crate) fn is_disk_stalled(&self, now: u64) -> bool {
        self.disk_stall.is_some_and(|stall| now < stall.until)
    }

    /// Schedules `task` again if it would wait for the disk now. Otherwise returns it.
    pub(super) fn hold_if_stalled(&mut self, now: u64, mut task: Task) -> Option<Task> {
        let Some(stall) = self.disk_stall.filter(|stall| now < stall.until) else { return Some(task) };
        let retry_at = match stall.period_us {
            Some(period_us) if now % period_us < WORKING_US => return Some(task),
            Some(period_us) => now.next_multiple_of(period_us),
            None => now + POLL_US,
        };

        let is_affected = match &task {
            Task::Job(job) => self.affects(stall, job),
            Task::Queue(owner) => owner.next_job().is_some_and(|job| self.affects(stall, job)),
            Task::Flush(group, reports) => !reports.is_empty() && self.affects_flush(stall, *group),
            Task::Housekeeping => stall.calls != Calls::Reads,
            _ => false,
        };

        if !is_affected {
            return Some(task);
        }

        if let Task::Job(job) = &mut task {
            require_verification(job);
        }

        self.tasks.push((retry_at.min(stall.until), task));
        None
    }

    fn affects(&self, stall: DiskStall, job: &DiskJob) -> bool {
        let Some(process) = &self.process else { return false };

        let calls: &[Calls] = match job {
            DiskJob::Flush(..) | DiskJob::UpdateHighWatermark(..) | DiskJob::Configure(..) => &[],
            DiskJob::DescribeLogDirs(_) => &[Calls::All],
            DiskJob::Append(_) => &[Calls::All, Calls::WritesAndFlushes],
            DiskJob::Read(..)
            | DiskJob::Load(..)
            | DiskJob::LoadRecords { .. }
            | DiskJob::FindOffset(..)
            | DiskJob::FindUpload(..)
            | DiskJob::Forecast(..)
            | DiskJob::ReadSnapshot { .. }
            | DiskJob::VerifyMetadata { .. }
            | DiskJob::InspectStray(_)
            | DiskJob::Scrub(_) => &[Calls::All, Calls::Reads],
            // It usually finds nothing to delete.
            DiskJob::ApplyRetention { .. } => &[Calls::All],
            _ => &[Calls::All, Calls::WritesAndFlushes, Calls::Flushes],
        };

        let is_in_log_dir = |job: &DiskJob| process.manager.log_dir_of(job).is_none_or(|it| Some(it) == stall.log_dir);
        let is_on_disk = match job {
            _ if stall.log_dir.is_none() => true,
            DiskJob::Read(ticket, reads, _) | DiskJob::Load(ticket, reads, _) => {
                reads.iter().any(|read| is_in_log_dir(&DiskJob::Read(*ticket, vec![*read], 0)))
            }
            job => is_in_log_dir(job),
        };
        calls.contains(&stall.calls) && is_on_disk
    }

    fn affects_flush(&self, stall: DiskStall, group: FlushGroup) -> bool {
        let Some(process) = &self.process else { return false };
        let log_dir = match group {
            FlushGroup::Journal(id) => process
                .manager
                .log_dir_path(id)
                .and_then(|path| self.plan.log_dirs.iter().position(|it| path.as_os_str() == *it)),
            FlushGroup::Log(log) => process.manager.log_dir_of(&DiskJob::Flush(log, Default::default())),
        };
        stall.calls != Calls::Reads && stall.log_dir.is_none_or(|it| Some(it) == log_dir)
    }
}
