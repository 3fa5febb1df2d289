//! The driver's thread pools. Each kind of work has its own, so that a backlog of one kind cannot delay another.
//! Each log directory has its own too, because a disk that hangs keeps every thread that it gets.

use ottla_protocol::ids::LogId;
use ottla_runtime::disk::FlushGroup;
use ottla_storage_api::log::DiskJob;
use tokio::runtime::Handle;

use super::Pool;
use super::job::is_traffic;

/// The minimum size of the pools for slow disk jobs.
const MIN_JOB_THREADS: usize = 8;
/// The size of the flush pool. Additional threads would barely increase a disk's throughput.
const FLUSH_THREADS: usize = 16;
/// One thread for the metadata log's queue, and one for its flush.
const QUORUM_THREADS: usize = 2;

/// The pools of one log directory.
#[derive(Debug)]
struct DiskPools {
    /// Runs the appends and reads that are too slow for a network thread.
    records: Pool,
    /// Runs all other disk jobs, such as opening or deleting thousands of logs.
    jobs: Pool,
    /// Flushes partition logs.
    flush: Pool,
}

/// All pools of a node.
#[derive(Debug)]
pub(super) struct Pools {
    /// One entry per log directory, unless there is only one.
    by_log_dir: Vec<DiskPools>,
    /// For the jobs that may use any log directory.
    shared: DiskPools,
    /// Runs the jobs and flushes of the metadata log. If they queued behind partition jobs on a saturated disk, they
    /// could wait long enough to cause an election.
    quorum: Pool,
    /// Runs compaction, the scrubber, repairs and moves, which take much longer than other disk jobs. This pool has
    /// no limit of its own, because the core limits the number of these jobs.
    cleaning: Pool,
    /// Builds large Metadata responses, encodes snapshots and plans the balancer's moves.
    pub(super) metadata: Pool,
    /// Validates batches that are too expensive for a network thread.
    pub(super) light_checks: Pool,
    /// Validates batches that are too expensive for `light_checks`.
    pub(super) heavy_checks: Pool,
    /// Validates batches against parsed schemas.
    pub(super) schema_checks: Pool,
}

impl Pools {
    pub(super) fn new(cores: usize, log_dirs: usize, runtime: &Handle) -> Self {
        let pool = |name, limit| Pool::new(name, limit, runtime.clone());
        let disk_pools = || DiskPools {
            records: pool("records", MIN_JOB_THREADS.max(cores)),
            jobs: pool("jobs", MIN_JOB_THREADS.max(cores)),
            flush: pool("flush", FLUSH_THREADS),
        };
        Self {
            by_log_dir: if log_dirs > 1 { (0..log_dirs).map(|_| disk_pools()).collect() } else { Vec::new() },
            shared: disk_pools(),
            quorum: pool("quorum", QUORUM_THREADS),
            cleaning: pool("cleaning", Pool::UNLIMITED),
            metadata: pool("metadata", cores / 2),
            light_checks: pool("check", cores),
            heavy_checks: pool("heavy-check", cores / 2),
            schema_checks: pool("schema-check", cores),
        }
    }

    /// Returns the pool for consecutive disk jobs of one log that do not run inline.
    pub(super) fn for_jobs<'a>(&self, jobs: impl IntoIterator<Item = &'a DiskJob>, log_dir: Option<usize>) -> &Pool {
        let is_metadata = |job: &DiskJob| job.ordering_key() == Some(LogId::METADATA);
        match jobs.into_iter().find(|job| is_metadata(job) || !is_traffic(job)) {
            None => &self.of(log_dir).records,
            Some(job) if is_metadata(job) => &self.quorum,
            Some(
                DiskJob::Clean(_)
                | DiskJob::Scrub(_)
                | DiskJob::Repair(_)
                | DiskJob::Move(_)
                | DiskJob::InspectStray(_)
                | DiskJob::DeleteStray(..),
            ) => &self.cleaning,
            Some(_) => &self.of(log_dir).jobs,
        }
    }

    pub(super) fn for_flush(&self, group: FlushGroup, log_dir: Option<usize>) -> &Pool {
        if group == FlushGroup::METADATA { &self.quorum } else { &self.of(log_dir).flush }
    }

    pub(super) fn for_housekeeping(&self, log_dir: usize) -> &Pool {
        &self.of(Some(log_dir)).jobs
    }

    fn of(&self, log_dir: Option<usize>) -> &DiskPools {
        log_dir.and_then(|index| self.by_log_dir.get(index)).unwrap_or(&self.shared)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Pool> {
        let Self { by_log_dir, shared, quorum, cleaning, metadata, light_checks, heavy_checks, schema_checks } = self;
        let for_disks = by_log_dir.iter().chain([shared]).flat_map(|it| [&it.records, &it.jobs, &it.flush]);
        for_disks.chain([quorum, cleaning, metadata, light_checks, heavy_checks, schema_checks])
    }
}
