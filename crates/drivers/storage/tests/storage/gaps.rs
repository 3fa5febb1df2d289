//! Follower logs with offset gaps, which occur when the leader's log is compacted.

use std::io::IoSlice;

use ottla_storage::{CrashKind, Disk as _, FileMode, MemDisk};
use ottla_storage_api::log::{CleanupPolicy, LogConfig};

use crate::support::*;

/// The maximum relative offset in a segment.
const SPAN: i64 = i32::MAX as i64;

fn compacted() -> LogConfig {
    LogConfig { cleanup_policy: CleanupPolicy { delete: false, compact: true }, ..small_config() }
}

#[test]
fn gap_of_any_size_survives_any_crash() {
    let kinds = [
        CrashKind::Process,
        CrashKind::Power { reorders_dir_entries: false },
        CrashKind::Power { reorders_dir_entries: true },
    ];
    for gap in [1, 10, SPAN - 2, SPAN - 1, SPAN, SPAN + 1, SPAN + 2, 3 * SPAN] {
        for (first, batches_per_append) in [(0, 1), (gap, 1), (0, 3), (gap, 12)] {
            let disk = MemDisk::new(gap.unsigned_abs());
            let node = Harness::on(&disk).start();
            open(&node, compacted());
            let mut end = first;
            let mut expected = Vec::new();
            // Some of the gaps fall between segments.
            let mut batches = Vec::new();
            for n in 0..12 {
                batches.push(batch(end, &[n, n]));
                if batches.len() == batches_per_append {
                    append(&node, std::mem::take(&mut batches)).unwrap();
                }
                expected.push(end);
                end += if n % 3 == 0 { 2 + gap } else { 2 };
            }
            let end = expected[11] + 2;
            node.flush(LOG, at(end)).unwrap();
            for kind in kinds {
                let after_crash = Harness::on(&disk.copy().crash(kind));
                for _ in 0..2 {
                    let node = after_crash.start();
                    let state = open(&node, compacted());
                    assert_eq!((state.log_end_offset, state.lost_below), (at(end), None), "{gap} {first} {kind:?}");
                    let found = headers(&read_all(&node, at(0)));
                    let found: Vec<_> = found.iter().filter(|header| header.record_count > 0).collect();
                    assert!(found.iter().map(|header| header.base_offset.get()).eq(expected.iter().copied()));
                    node.stop(1).unwrap();
                }
            }
        }
    }
}

#[test]
fn recovery_is_idempotent_for_a_corrupt_batch_after_a_gap() {
    let disk = MemDisk::new(1);
    let node = Harness::on(&disk).start();
    open(&node, compacted());
    let far = SPAN + 5;
    append(&node, vec![batch(0, &[1, 1])]).unwrap();
    append(&node, vec![batch(far, &[2, 2])]).unwrap();
    drop(node);
    let path = Harness::on(&disk).root.join(format!("d0/t-0/{far:020}.log"));
    let len = disk.file_len(&path).unwrap();
    for position in 0..len {
        let disk = disk.copy();
        let file = disk.open(&path, FileMode::Write).unwrap();
        let mut byte = [0];
        file.read_exact_at(position, &mut byte).unwrap();
        file.write_at(position, &[IoSlice::new(&[!byte[0]])]).unwrap();
        let ends = [(); 3].map(|()| open(&Harness::on(&disk).start(), compacted()).log_end_offset);
        assert!(ends.iter().all(|end| *end == ends[0]), "byte {position}: {ends:?}");
    }
}
