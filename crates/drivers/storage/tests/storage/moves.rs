//! Moves of a log between log directories.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{LogId, ProducerId, Timestamp, Uuid};
use ottla_protocol::records::BatchBuilder;
use ottla_protocol::records::TransactionResult;
use ottla_storage::{CrashKind, FaultPlan, FileMode, LogManager, MemDisk, Operation};
use ottla_storage_api::log::{
    AbortedTransaction, CleanupPolicy, LogConfig, LogMove, LogOpen, LogRead, LogRepair, LogScrub, LogState, LogWrite,
    MoveReport, MoveStep, PendingBatch, StorageError, StorageErrorKind, Verification,
};

use crate::support::*;

on_both_disks!(moved_log_equals_one_that_has_stayed, reads_and_flushes_succeed_during_swaps);

const FUTURE: &str = "t-0.0000000000000000000000000000004d-future";
const FIRST_SEGMENT: &str = "a/t-0/00000000000000000000.log";

/// A node with the log directories `a` and `b`.
struct Node {
    manager: LogManager,
    dirs: [Uuid; 2],
}

impl Node {
    fn start(harness: &Harness) -> Self {
        let manager = harness.start_on(&["a", "b"]);
        manager.scan().unwrap();
        let dirs = [0, 1].map(|index| manager.describe_log_dirs()[index].id);
        Self { manager, dirs }
    }

    /// Starts a node whose log is in `a`, and has several segments.
    fn with_log(harness: &Harness) -> Self {
        let node = Self::start(harness);
        node.open(0).unwrap();
        node.fill(0, 10).unwrap();
        node
    }

    fn open(&self, assigned: usize) -> Result<LogState, StorageError> {
        self.manager.open(&LogOpen { log_dir: Some(self.dirs[assigned]), ..open_request(LOG, "t", config()) })
    }

    fn fill(&self, from: i64, groups: i64) -> Result<i64, StorageError> {
        (0..groups).try_fold(from, |base, _| Ok(append(&self.manager, group(base))?.log_end_offset.get()))
    }

    fn step(&self, to: usize, step: MoveStep, max_bytes: u64) -> Result<MoveReport, StorageError> {
        self.manager.move_log(&LogMove { log: LOG, target: self.dirs[to], step, max_bytes })
    }

    fn catch_up(&self, to: usize) -> Result<(), StorageError> {
        while !matches!(self.step(to, MoveStep::Copy, 700)?, MoveReport::Copied(progress) if progress.is_caught_up) {}
        Ok(())
    }

    fn swap(&self, to: usize) -> Result<(), StorageError> {
        let MoveReport::Swapped { error, .. } = self.step(to, MoveStep::Swap, 1 << 20)? else { panic!("not swapped") };
        error.map_or(Ok(()), Err)
    }

    fn move_to(&self, to: usize) {
        self.catch_up(to).and_then(|()| self.swap(to)).unwrap();
    }

    /// Returns every batch of the log, with the aborted transactions that a read of it lists.
    fn contents(&self) -> Vec<(Bytes, Vec<AbortedTransaction>)> {
        let state = self.open(0).unwrap();
        let read = |from| {
            let from = at(from);
            let upper = state.log_end_offset;
            let read = LogRead {
                log: LOG,
                from,
                upper,
                max_bytes: 1,
                at_least_one: true,
                with_aborted: true,
                verification: Verification::Required,
            };
            self.manager.read(&read).map(|slice| (bytes(&slice.records), slice.aborted)).unwrap()
        };
        (state.log_start_offset.get()..state.log_end_offset.get()).map(read).collect()
    }

    /// Runs the scrubber over the whole log. Returns whether it has found everything intact.
    fn scrub(&self) -> bool {
        let mut is_intact = true;
        loop {
            let job = LogScrub { now: Timestamp::new(0), max_bytes: 1 << 20, interval_ms: 0 };
            let report = self.manager.scrub(&job).unwrap();
            is_intact &= report.examined.is_none();
            if report.next_pass_in_ms.is_some() && !report.is_urgent {
                return is_intact;
            }
        }
    }

    fn clean(&self) -> bool {
        let cleanup_policy = CleanupPolicy { delete: false, compact: true };
        self.manager.configure(LOG, LogConfig { cleanup_policy, ..config() }.into());
        self.manager.update_high_watermark(LOG, at(i64::MAX));
        let job = whole_round(Timestamp::new(0));
        self.manager.clean(&job).unwrap().cleaned.is_some()
    }
}

/// Returns the batches of four offsets: two plain records, and a transaction that is aborted every other time.
fn group(base: i64) -> Vec<PendingBatch> {
    let result = if base % 8 == 0 { TransactionResult::Abort } else { TransactionResult::Commit };
    let sequence = i32::try_from(base / 4).unwrap();
    let batches =
        [batch(base, &[base, base + 1]), idempotent(base + 2, 7, sequence, 1, true), marker(base + 3, 7, result)];
    batches.into_iter().map(|batch| pending(batch.base_offset.get(), sequence / 3, batch.bytes)).collect()
}

/// Returns the directories of the log in `a` and `b`, apart from deleted ones.
fn copies(harness: &Harness) -> Vec<String> {
    let names =
        ["a", "b"].into_iter().flat_map(|dir| harness.names(dir).into_iter().map(move |it| format!("{dir}/{it}")));
    names.filter(|name| name.contains("/t-0") && !name.ends_with("-delete")).collect()
}

fn moved_log_equals_one_that_has_stayed(harness: &Harness) {
    let other = Harness::memory();
    let node = Node::with_log(harness);
    let stayed = Node::with_log(&other);
    let derived = node.open(0).unwrap().derived;
    let changes: [&dyn Fn(&Node); 6] = [
        &|node| assert_eq!(node.fill(40, 5), Ok(60)),
        // Replace copied batches with others of the same size.
        &|node| {
            node.manager.truncate(LOG, at(44)).unwrap();
            append(&node.manager, vec![batch_of(44, 3, &[7, 8], Default::default())]).unwrap();
            append(&node.manager, group(44).split_off(1)).unwrap();
            node.fill(48, 3).unwrap();
        },
        &|node| {
            node.manager.update_high_watermark(LOG, at(56));
            node.manager.advance_log_start(LOG, at(22)).unwrap();
        },
        &|node| assert!(!node.manager.apply_retention(LOG, Timestamp::new(0)).unwrap().is_empty()),
        &|node| assert_eq!(node.fill(60, 1), Ok(64)),
        &|node| assert!(append(&node.manager, vec![pending(64, 5, idempotent(64, 9, 0, 1, true).bytes)]).is_ok()),
    ];
    for change in changes {
        node.catch_up(1).unwrap();
        [&node, &stayed].into_iter().for_each(change);
    }
    node.swap(1).unwrap();
    assert_eq!(copies(harness), ["b/t-0"]);
    assert_eq!(node.contents(), stayed.contents());
    assert!(node.scrub());
    [&node, &stayed].into_iter().for_each(|node| assert_eq!(node.fill(68, 2), Ok(76)));
    assert_eq!(derived.producers(), stayed.open(0).unwrap().derived.producers(), "the engine's handle stays valid");

    assert!(node.manager.run_housekeeping(Timestamp::new(0)).is_empty());
    let has_old_copy = || harness.names("a").iter().any(|name| name.starts_with("t-0"));
    assert!(node.manager.run_housekeeping_in(1, Timestamp::new(1 << 40)).is_empty());
    assert!(has_old_copy(), "one log directory's housekeeping does not wait for another");
    assert!(node.manager.run_housekeeping_in(0, Timestamp::new(1 << 40)).is_empty());
    assert!(!has_old_copy(), "the old copy is deleted");
}

#[test]
fn checkpoints_and_derived_state_move_with_the_log() {
    let harness = Harness::memory().journaled_if(true);
    let node = Node::with_log(&harness);
    assert!(node.clean());
    node.manager.advance_log_start(LOG, at(3)).unwrap();
    node.manager.update_high_watermark(LOG, at(36));
    let before = node.open(0).unwrap();
    let contents = node.contents();
    node.move_to(1);
    assert!(node.manager.run_housekeeping(Timestamp::new(0)).is_empty());
    for name in harness.names("a").iter().filter(|name| name.ends_with("-checkpoint")) {
        let len = |dir: &str| harness.disk.file_len(&harness.root.join(dir).join(name)).unwrap();
        assert!(len("a") == 4 && len("b") > 4, "{name} lists the log only in b");
    }
    let node = Node::start(&Harness::on(&harness.memory.as_ref().unwrap().crash(CRASHES[2])));
    let after = node.open(1).unwrap();
    let summary = |state: &LogState| {
        let last = state.derived.producer(ProducerId::new(7)).unwrap().batches.last().copied();
        (state.log_start_offset, state.high_watermark, state.log_end_offset, state.derived.epochs(), last)
    };
    assert_eq!((summary(&after), after.recovery_point), (summary(&before), at(40)));
    assert_eq!(node.contents(), contents);
    assert!(node.scrub(), "the gaps are known to come from compaction");
}

const CRASHES: [CrashKind; 3] = [
    CrashKind::Process,
    CrashKind::Power { reorders_dir_entries: false },
    CrashKind::Power { reorders_dir_entries: true },
];

/// What has been acknowledged before a crash.
#[derive(Debug, Default)]
struct Acked {
    start: i64,
    end: i64,
    assigned: usize,
}

/// Moves the log to `b` and back while it gets appends, with a cancelled move in between.
fn move_there_and_back(node: &Node, acked: &mut Acked) -> Result<(), StorageError> {
    let write = |acked: &mut Acked| {
        let end = node.fill(acked.end, 1)?;
        node.manager.flush(LOG, at(end)).map(|_| acked.end = end)
    };
    for to in [1, 0] {
        node.step(to, MoveStep::Copy, 700)?;
        if to == 0 {
            node.step(to, MoveStep::Discard, 0)?;
        }
        write(acked)?;
        node.catch_up(to)?;
        acked.assigned = to;
        acked.start = node.manager.advance_log_start(LOG, at(acked.start + 2))?.get();
        write(acked)?;
        node.swap(to)?;
        write(acked)?;
    }
    Ok(())
}

/// Runs the moves until the disk stops at the given mutation. Returns `None` if they have completed before.
fn crash_at(stop_after: u64) -> Option<(MemDisk, Acked)> {
    let disk = MemDisk::new(stop_after);
    let node = Node::start(&Harness::on(&disk).journaled_if(stop_after.is_multiple_of(2)));
    node.open(0).unwrap();
    let mut acked = Acked { end: node.fill(0, 4).unwrap(), ..Acked::default() };
    node.manager.flush(LOG, at(acked.end)).unwrap();
    disk.set_faults(FaultPlan { stop_after: Some(stop_after), ..FaultPlan::default() });
    move_there_and_back(&node, &mut acked).is_err().then_some((disk, acked))
}

fn assert_recovers(disk: &MemDisk, acked: &Acked, context: &str) {
    let harness = Harness::on(disk);
    let is_current = |name: &&String| name.ends_with("/t-0");
    assert!(copies(&harness).iter().filter(is_current).count() <= 1, "Apache Kafka would not start: {context}");
    let node = Node::start(&harness);
    let state = node.open(acked.assigned).unwrap_or_else(|error| panic!("{error}: {context}"));
    let start = state.log_start_offset.get();
    let end = state.log_end_offset.get();
    assert!(start >= acked.start && end >= acked.end && state.lost_below.is_none(), "{state:?}: {context}");
    let expected = (0..end).filter(|offset| offset % 4 != 1 && *offset >= start);
    assert_eq!(all(&node.manager, start), Vec::from_iter(expected), "{context}");
    let contents = node.contents();
    let is_in_a = state.log_dir == node.dirs[0];
    node.move_to(is_in_a.into());
    let served = copies(&harness).into_iter().filter(|name| state.kept_files.is_empty() || !name.ends_with("-stray"));
    assert_eq!(Vec::from_iter(served), [if is_in_a { "b/t-0" } else { "a/t-0" }], "{context}");
    assert!(node.contents() == contents && node.scrub(), "{context}");
}

#[test]
fn crash_at_any_point_leaves_exactly_one_complete_log() {
    for (stop_after, (disk, acked)) in (1..).map_while(|at| Some((at, crash_at(at)?))) {
        for kind in CRASHES {
            assert_recovers(&disk.crash(kind), &acked, &format!("{kind:?} at {stop_after}, {acked:?}"));
        }
        // Crash again while the future log is being promoted or demoted.
        let restarted = disk.crash(CrashKind::Process);
        let node = Node::start(&Harness::on(&restarted));
        restarted.set_faults(FaultPlan { stop_after: Some(1 + stop_after % 3), ..FaultPlan::default() });
        let _ = node.open(acked.assigned);
        assert_recovers(&restarted.crash(CRASHES[2]), &acked, &format!("twice at {stop_after}, {acked:?}"));
    }
}

#[test]
fn failure_of_either_log_dir_leaves_the_other_online_and_loses_nothing() {
    let operations = [Operation::Create, Operation::Write, Operation::Sync, Operation::SyncDir, Operation::Rename];
    let paths = ["/a", "/a/t-0", "/b", "/b/t-0", "/b/recovery-point", "partition.metadata"];
    for (operation, path, is_full) in operations
        .into_iter()
        .flat_map(|it| paths.map(|path| (it, path)))
        .flat_map(|(operation, path)| [false, true].map(|is_full| (operation, path, is_full)))
    {
        let disk = MemDisk::new(1);
        let context = format!("{operation:?} of {path}, full: {is_full}");
        let node = Node::with_log(&Harness::on(&disk));
        let mut acked = Acked { start: 0, end: 40, assigned: 1 };
        node.manager.flush(LOG, at(acked.end)).unwrap();
        node.catch_up(1).unwrap();
        let faults = vec![(operation, path.to_owned())];
        let (full, failing) = if is_full { (faults, Vec::new()) } else { (Vec::new(), faults) };
        disk.set_faults(FaultPlan { full, failing, ..FaultPlan::default() });
        let _ = node.swap(1);
        disk.set_faults(FaultPlan::default());
        let healthy = &node.manager.describe_log_dirs()[usize::from(path.starts_with("/a"))];
        assert!(healthy.is_online, "{context}");
        if let Ok(end) = node.fill(acked.end, 1) {
            acked.end = node.manager.flush(LOG, at(end)).unwrap().up_to.get();
        }
        assert_recovers(&disk.crash(CRASHES[2]), &acked, &context);
    }
}

#[test]
fn incomplete_future_log_neither_replaces_its_log_nor_lets_it_be_created_empty() {
    let harness = Harness::memory();
    let node = Node::with_log(&harness);
    node.catch_up(1).unwrap();
    node.fill(40, 1).unwrap();
    let target = node.dirs[1];
    node.manager.stop(1).unwrap();
    drop(node);
    let manager = harness.start_on(&["b"]);
    assert_eq!(manager.scan().unwrap().clean_broker_epoch, None);
    let open = LogOpen { log_dir: Some(target), ..open_request(LOG, "t", config()) };
    let error = manager.open(&open).unwrap_err();
    assert!(error.kind == StorageErrorKind::Offline && error.detail.contains(FUTURE), "{error}");
    assert!(manager.open(&LogOpen { has_remote_leader: true, ..open }).unwrap().created);
}

#[test]
fn a_moved_log_keeps_its_omissions_and_the_checksums_of_its_transaction_indexes() {
    let harness = Harness::memory();
    let node = Node::with_log(&harness);
    let source = Omissions::any_below(at(1000));
    let state = node.open(0).unwrap();
    let epoch = state.derived.epochs().latest().unwrap().get();
    let batches = vec![batch_of(state.log_end_offset.get(), epoch, &[1], BatchBuilder::new())];
    node.manager.append(&LogWrite { source, ..LogWrite::new(LOG, batches, Timestamp::new(0)) }).unwrap();
    let contents = node.contents();

    node.move_to(1);
    node.manager.stop(1).unwrap();
    drop(node);

    let node = Node::start(&harness);
    assert_eq!(node.open(1).unwrap().derived.omissions(), source);
    assert_eq!(node.contents(), contents);
    assert!(!node.open(1).unwrap().needs_examination);
}

#[test]
fn future_log_of_apache_kafka_is_promoted_only_if_its_log_is_gone() {
    for has_log in [false, true] {
        let harness = Harness::memory();
        let node = Node::with_log(&harness);
        let contents = node.contents();
        harness.disk.remove_file(&harness.root.join("a/t-0/ottla.bounds")).unwrap();
        node.move_to(1);
        node.manager.stop(1).unwrap();
        drop(node);
        let rename =
            |from: &str, to: &str| harness.disk.rename(&harness.root.join(from), &harness.root.join(to)).unwrap();
        rename("b/t-0", "b/t-0.0123456789abcdef0123456789abcdef-future");
        if has_log {
            rename(&format!("a/{}", FUTURE.replace("future", "delete")), "a/t-0");
        }
        let manager = harness.start_on(&["a", "b"]);
        assert!(matches!(&manager.scan().unwrap().futures[..], [future] if future.log == LOG));
        drop(manager);
        let node = Node::start(&harness);
        assert_eq!(node.open(1).unwrap().log_dir, node.dirs[usize::from(!has_log)]);
        // Without the bounds, the transaction indexes count only once the scrubber has confirmed them.
        node.scrub();
        assert_eq!(node.contents(), contents);
        if has_log {
            assert_eq!(copies(&harness), ["a/t-0".to_owned(), format!("b/{FUTURE}")]);
            assert!(!harness.names(&format!("b/{FUTURE}")).contains(&"partition.metadata".to_owned()));
        } else {
            assert_eq!(copies(&harness), ["b/t-0"]);
        }
    }
}

#[test]
fn steps_are_bounded_and_report_their_progress() {
    let harness = Harness::memory();
    let node = Node::with_log(&harness);
    let mut size_bytes = 0;
    let mut end_offset = at(0);
    for step in [MoveStep::Copy, MoveStep::Swap].into_iter().cycle().take(8) {
        let Ok(MoveReport::Copied(progress)) = node.step(1, step, 300) else { panic!("not copied") };
        assert_eq!((progress.copied_bytes, progress.size_bytes), (300, size_bytes + 300));
        assert!(!progress.is_caught_up && (end_offset..at(40)).contains(&progress.end_offset));
        size_bytes = progress.size_bytes;
        end_offset = progress.end_offset;
    }
    assert!(end_offset > at(0));
}

#[test]
fn old_directory_is_kept_if_recovery_has_left_bytes_in_it() {
    let harness = Harness::memory();
    let node = Node::with_log(&harness);
    harness.disk.open(&harness.root.join("a/t-0/00000000000000000040-0.cut"), FileMode::Create).unwrap();
    node.move_to(1);
    assert!(matches!(&node.manager.take_new_strays()[..], [stray] if stray.starts_with(harness.root.join("a"))));
}

#[test]
fn compaction_pauses_until_the_move_ends() {
    let harness = Harness::memory();
    let node = Node::with_log(&harness);
    node.catch_up(1).unwrap();
    assert!(!node.clean());
    assert_eq!(node.step(1, MoveStep::Discard, 0), Ok(MoveReport::Discarded));
    assert_eq!(copies(&harness), ["a/t-0"]);
    assert!(node.clean());
}

#[test]
fn move_to_a_log_dir_without_enough_space_fails_before_it_fills_up() {
    let disk = MemDisk::new(1);
    let node = Node::with_log(&Harness::on(&disk));
    disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + 2000), ..FaultPlan::default() });
    assert_eq!(node.step(1, MoveStep::Copy, 0).unwrap_err().kind, StorageErrorKind::Full);
    assert_eq!(node.fill(40, 1), Ok(44));
}

#[test]
fn moves_that_fit_only_one_at_a_time_do_not_start_together() {
    let disk = MemDisk::new(1);
    let node = Node::with_log(&Harness::on(&disk));
    let size_bytes = node.manager.describe_log_dirs()[0].logs[0].1;
    let other = LogId { topic_id: Uuid::from_u128(78), ..LOG };
    node.manager.open(&LogOpen { log_dir: Some(node.dirs[0]), ..open_request(other, "u", config()) }).unwrap();
    (0..10).fold(0, |base, _| append_to(&node.manager, other, group(base)).unwrap().log_end_offset.get());
    let start = |log| node.manager.move_log(&LogMove { log, target: node.dirs[1], step: MoveStep::Copy, max_bytes: 0 });
    start(LOG).unwrap();
    disk.set_faults(FaultPlan { capacity_bytes: Some(used(&disk) + size_bytes * 3 / 2), ..FaultPlan::default() });
    assert_eq!(start(other).unwrap_err().kind, StorageErrorKind::Full);
    node.step(1, MoveStep::Discard, 0).unwrap();
    start(other).unwrap();
}

#[test]
fn damage_that_was_copied_is_replaced_by_its_repair() {
    let disk = MemDisk::new(1);
    let intact = Node::with_log(&Harness::on(&MemDisk::new(1)));
    let harness = Harness::on(&disk);
    let node = Node::with_log(&harness);
    disk.flip_bit(&harness.root.join(FIRST_SEGMENT), 100, 0).unwrap();
    node.catch_up(1).unwrap();
    assert!(!node.scrub());
    assert_eq!(node.swap(1).unwrap_err().kind, StorageErrorKind::Corrupt);
    let records = read_all(&intact.manager, at(0));
    node.manager.repair(&LogRepair { log: LOG, from: at(0), records }).unwrap();
    node.scrub();
    node.move_to(1);
    assert!(node.contents() == intact.contents() && node.scrub());
}

fn reads_and_flushes_succeed_during_swaps(harness: &Harness) {
    let node = Node::with_log(harness);
    let expected = all(&node.manager, 0);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Acquire) {
                assert!(all(&node.manager, 0).starts_with(&expected));
                node.manager.flush(LOG, at(i64::MAX)).unwrap();
            }
        });
        let moved = (0..6).try_for_each(|round: u8| {
            let to = usize::from(1 - round % 2);
            node.fill(40 + 4 * i64::from(round), 1).and_then(|_| node.catch_up(to)).and_then(|()| node.swap(to))
        });
        is_done.store(true, Ordering::Release);
        moved.unwrap();
    });
    assert!(node.scrub() && node.manager.offline_log_dirs().is_empty());
}
