//! Truncation concurrent with flushes, compaction, offset lookups and reads, and appends concurrent with flushes.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_protocol::ids::Timestamp;
use ottla_storage::{
    CrashKind, Disk, DiskFile, DiskLock, DiskSpace, Entry, FileMode, JournalConfig, LogManager, MemDisk,
};
use ottla_storage_api::log::{CleanupPolicy, DiskReport, LogConfig, LogRead, OffsetQuery, Verification};

use crate::support::*;

/// Limits how long `SlowDisk` pauses a sync. The pause normally ends when the test's truncation is done. Without a
/// limit, the test would deadlock if the truncation waited for the paused job.
const MAX_YIELDS: u32 = 20_000;

/// A disk that pauses during the sync of a chosen file, so that another thread can run.
#[derive(Debug)]
struct SlowDisk {
    disk: MemDisk,
    watch: Arc<Watch>,
}

#[derive(Debug)]
struct Watch {
    /// Selects the files whose path contains this string.
    name: &'static str,
    is_armed: AtomicBool,
    is_reached: AtomicBool,
    is_done: AtomicBool,
}

#[derive(Debug)]
struct SlowFile {
    file: Arc<dyn DiskFile>,
    watch: Option<Arc<Watch>>,
}

impl Watch {
    fn wait(&self) {
        if self.is_armed.swap(false, Ordering::AcqRel) {
            self.is_reached.store(true, Ordering::Release);
            let mut yields = 0;
            while yields < MAX_YIELDS && !self.is_done.load(Ordering::Acquire) {
                std::thread::yield_now();
                yields += 1;
            }
        }
    }

    /// Runs `job`, and calls `meanwhile` when that has synced a watched file.
    fn interleave(&self, job: impl FnOnce() + Send, meanwhile: impl FnOnce()) {
        std::thread::scope(|scope| {
            self.is_armed.store(true, Ordering::Release);
            let job = scope.spawn(job);
            while !self.is_reached.load(Ordering::Acquire) {
                assert!(!job.is_finished() || self.is_reached.load(Ordering::Acquire), "the job synced no such file");
                std::thread::yield_now();
            }

            meanwhile();
            self.is_done.store(true, Ordering::Release);
        });
    }
}

fn watching(disk: &MemDisk, name: &'static str) -> (Harness, Arc<Watch>) {
    let [is_armed, is_reached, is_done] = [false; 3].map(AtomicBool::new);
    let watch = Arc::new(Watch { name, is_armed, is_reached, is_done });
    let mut harness = Harness::on(disk);
    harness.disk = Arc::new(SlowDisk { disk: disk.clone(), watch: Arc::clone(&watch) });
    (harness, watch)
}

impl Disk for SlowDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.disk.list(path)
    }

    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>> {
        let is_watched = path.to_string_lossy().contains(self.watch.name);
        let watch = is_watched.then(|| Arc::clone(&self.watch));
        Ok(Arc::new(SlowFile { file: self.disk.open(path, mode)?, watch }))
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.disk.file_len(path)
    }

    fn modified(&self, path: &Path) -> io::Result<Timestamp> {
        self.disk.modified(path)
    }

    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        self.disk.set_modified(path, time)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.disk.lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<DiskSpace> {
        self.disk.space(path)
    }
}

impl DiskFile for SlowFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.file.write_at(position, bufs)
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.file.set_len(len_bytes)
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.file.reserve(len_bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()?;
        if let Some(watch) = &self.watch {
            watch.wait();
        }
        Ok(())
    }

    fn descriptor(&self, range: Range<u64>) -> Option<BorrowedFd<'_>> {
        self.file.descriptor(range)
    }
}

fn compacted() -> LogConfig {
    let cleanup_policy = CleanupPolicy { delete: false, compact: true };
    LogConfig { cleanup_policy, min_cleanable_dirty_ratio_ppm: 0, ..config() }
}

/// Fills a log and runs `job`. Calls `truncate` while the job is syncing a file that matches `name`. Then simulates
/// several power losses, and returns one restarted node for each.
fn truncate_during(
    name: &'static str,
    settings: &LogConfig,
    job: impl FnOnce(&LogManager) + Send,
    truncate: impl FnOnce(&LogManager),
) -> Vec<LogManager> {
    let disk = MemDisk::new(1);
    let (harness, watch) = watching(&disk, name);
    let node = harness.start();
    open(&node, settings.clone());
    let end = fill(&node, 0, 40);
    node.update_high_watermark(LOG, at(end));
    watch.interleave(|| job(&node), || truncate(&node));
    assert_eq!(all(&node, 0).last(), Some(&(open(&node, settings.clone()).log_end_offset.get() - 2)));
    let flushed = open(&node, settings.clone()).recovery_point;
    let after_crash = |_| Harness::on(&disk.crash(CrashKind::Power { reorders_dir_entries: true })).start();
    let after_crash: Vec<LogManager> = (0..20).map(after_crash).collect();
    for after_crash in &after_crash {
        let state = open(after_crash, settings.clone());
        assert!(state.log_end_offset >= flushed, "offset {flushed} was reported as flushed: {state:?}");
    }
    after_crash
}

#[test]
fn flush_does_not_cover_batches_appended_after_a_concurrent_truncation() {
    let flush = |node: &LogManager| assert!(node.flush(LOG, at(80)).is_ok());
    let truncate = |node: &LogManager| {
        let end = node.truncate(LOG, at(70)).unwrap().log_end_offset.get();
        fill(node, end, 5);
    };
    // Pause the flush while it syncs the leader epoch checkpoint. The truncation then starts after the batches are
    // synced, but before the recovery point advances.
    truncate_during("leader-epoch", &LogConfig { segment_bytes: 1 << 20, ..config() }, flush, truncate);
}

/// Covering them would take another fsync for each log, before any of the flushes is reported.
#[test]
fn a_shared_flush_does_not_wait_for_appends_that_arrive_during_its_fsync() {
    let (harness, watch) = watching(&MemDisk::new(1), "ottla.journal");
    let node = harness.start_with(JournalConfig { areas: 3, area_bytes: 1 << 20, block_bytes: 64 << 10 });
    let logs = [1, 2, 3].map(|number| log_id(100 + number));
    for (log, name) in logs.iter().zip(["a", "b", "c"]) {
        node.open(&open_request(*log, name, flush_config())).unwrap();
    }

    let append_to_all =
        |offset| logs.iter().for_each(|log| _ = append_to(&node, *log, vec![large(offset, 9)]).unwrap());
    append_to_all(0);
    append_to_all(1);

    let flush = || {
        for report in node.flush_all(&logs.map(|log| (log, at(2)))) {
            assert!(matches!(report, DiskReport::Flushed(_, Ok(flushed)) if flushed.up_to == at(2)), "{report:?}");
        }
    };
    watch.interleave(flush, || append_to_all(2));
}

#[test]
fn compaction_does_not_restore_truncated_records() {
    let clean = |node: &LogManager| {
        node.clean(&whole_round(Timestamp::new(0))).unwrap();
    };
    let truncate = |node: &LogManager| {
        let end = node.truncate(LOG, at(3)).unwrap().log_end_offset.get();
        fill(node, end, 3);
    };
    for after_crash in truncate_during(".cleaned", &compacted(), clean, truncate) {
        assert!(open(&after_crash, compacted()).log_end_offset <= at(8));
    }
}

/// Sets the flag on drop, so that the other threads stop even if the test panics.
struct DoneGuard<'a>(&'a AtomicBool);

impl Drop for DoneGuard<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs reads, lookups, flushes, housekeeping and compaction during truncations. They must see neither errors nor
/// partial state.
#[test]
fn concurrent_operations_are_unaffected_by_truncation() {
    for is_compacted in [false, true] {
        let harness = Harness::memory().journaled_if(!is_compacted);
        let node = harness.start();
        let settings = if is_compacted { compacted() } else { config() };
        open(&node, settings.clone());
        let is_done = AtomicBool::new(false);
        let repeat = |job: &(dyn Fn(i64) + Sync)| {
            let mut round = 0;
            while !is_done.load(Ordering::Relaxed) {
                job(round);
                round += 1;
            }
        };
        let read = |round: i64| {
            let from = at(round % 50);
            let upper = at(i64::MAX);
            let read = LogRead {
                log: LOG,
                from,
                upper,
                max_bytes: 3000,
                at_least_one: true,
                with_aborted: true,
                verification: Verification::Required,
            };
            let slice = node.read(&read).unwrap();
            let mut next = None;
            for header in headers(&bytes(&slice.records)) {
                assert!(next.is_none_or(|next| header.base_offset == next) || is_compacted);
                // The read must not see an offset gap. A gap would show up as a synthesized empty batch without a
                // timestamp.
                assert!(header.max_timestamp.get() >= 0, "a gap at {}", header.base_offset);
                next = Some(header.next_offset());
            }
            assert_eq!(next.unwrap_or(from), slice.next_offset);
            find_offset(&node, OffsetQuery::AtOrAfter(Timestamp::new(round % 600)), upper).unwrap();
            find_offset(&node, OffsetQuery::MaxTimestamp, upper).unwrap();
        };
        std::thread::scope(|scope| {
            let _done = DoneGuard(&is_done);
            scope.spawn(|| repeat(&read));
            scope.spawn(|| {
                repeat(&|round| {
                    node.flush(LOG, at(round % 100)).unwrap();
                    assert_eq!(node.run_housekeeping(Timestamp::new(round * 70_000)), []);
                    if is_compacted {
                        let now = Timestamp::new(round);
                        node.clean(&whole_round(now)).unwrap();
                    }
                });
            });
            let mut end = 0;
            for round in 0..120 {
                end = fill(&node, end, 20 + round % 7);
                node.update_high_watermark(LOG, at(end - round % 30));
                let state = if round % 20 == 19 {
                    node.truncate_fully(LOG, at(round % 4)).unwrap()
                } else {
                    node.truncate(LOG, at(end - 38 + round % 5)).unwrap()
                };
                end = state.log_end_offset.get();
                // Everything reported as flushed must survive a power loss.
                let flushed = open(&node, settings.clone()).recovery_point;
                let after_crash =
                    harness.memory.as_ref().unwrap().copy().crash(CrashKind::Power { reorders_dir_entries: true });
                let after_crash = open(&Harness::on(&after_crash).start(), settings.clone());
                assert!(
                    after_crash.log_end_offset >= flushed && after_crash.lost_below.is_none(),
                    "{flushed} of {after_crash:?}"
                );
            }
        });
        let state = open(&node, settings.clone());
        let found = read_all(&node, state.log_start_offset);
        drop(node);
        let node = harness.start();
        let again = open(&node, settings);
        assert_eq!((again.log_start_offset, again.log_end_offset), (state.log_start_offset, state.log_end_offset));
        assert_eq!(read_all(&node, again.log_start_offset), found);
    }
}
