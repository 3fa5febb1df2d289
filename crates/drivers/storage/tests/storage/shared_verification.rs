//! Reads of the same batches within a second share their verification, and nothing else makes a read skip it.

use std::path::Path;

use ottla_storage::{LogManager, MemDisk};
use ottla_storage_api::log::{
    DiskJob, DiskReport, LogConfig, LogRead, ReadSlice, StorageError, StorageErrorKind, Ticket, Verification,
};

use crate::support::*;

const SEGMENT: &str = "/data/d0/t-0/00000000000000000000.log";
/// The number of batches. Each has one record.
const END: i64 = 12;
/// Far more than the headers that a read looks at to find its range.
const VALUE_BYTES: usize = 100_000;
const SECOND_US: u64 = 1_000_000;

struct Fixture {
    disk: MemDisk,
    node: LogManager,
    batch_bytes: u32,
}

impl Fixture {
    fn new() -> Self {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).start();
        open(&node, LogConfig::default());
        append(&node, (0..END).map(|offset| large(offset, VALUE_BYTES)).collect()).unwrap();
        Self { disk, node, batch_bytes: large(0, VALUE_BYTES).summary.size_bytes }
    }

    fn request(&self, from: i64, count: u32, now_us: u64) -> LogRead {
        LogRead {
            log: LOG,
            from: at(from),
            upper: at(END),
            max_bytes: count * self.batch_bytes,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Shared { now_us },
        }
    }

    fn read(&self, from: i64, count: u32, now_us: u64) -> Result<ReadSlice, StorageError> {
        self.node.read(&self.request(from, count, now_us))
    }

    /// Returns how many whole batches a read loads from the disk, apart from the copy that it returns.
    fn verified_by(&self, read: &LogRead) -> u64 {
        let before = self.disk.read_bytes();
        let slice = self.node.read(read).unwrap();
        let loaded_bytes = self.disk.read_bytes() - before - u64::from(read.max_bytes);

        assert_eq!(slice.records.size_bytes(), read.max_bytes as usize);
        assert_eq!(slice.next_offset.get() - read.from.get(), i64::from(read.max_bytes / self.batch_bytes));
        loaded_bytes / u64::from(self.batch_bytes)
    }

    fn damage(&self, offset: u64) {
        self.disk.flip_bit(Path::new(SEGMENT), offset * u64::from(self.batch_bytes) + 5000, 0).unwrap();
    }
}

#[test]
fn a_read_verifies_only_what_no_recent_read_has() {
    for (from, count, expected) in [(2, 4, 0), (3, 2, 0), (4, 4, 2), (6, 3, 3), (1, 2, 2)] {
        let f = Fixture::new();
        assert_eq!(f.verified_by(&f.request(2, 4, 0)), 4);
        assert_eq!(f.verified_by(&f.request(from, count, SECOND_US - 1)), expected, "{count} batches from {from}");
    }
}

#[test]
fn a_verification_expires_however_often_it_is_shared() {
    let f = Fixture::new();
    for now_us in [0, SECOND_US / 2, SECOND_US - 1] {
        f.read(0, 4, now_us).unwrap();
    }

    f.damage(0);
    assert_eq!(f.read(0, 4, SECOND_US).unwrap_err().kind, StorageErrorKind::Corrupt);
}

#[test]
fn reads_share_a_verification_whatever_their_isolation_unless_they_require_their_own() {
    let f = Fixture::new();
    let plain = f.request(0, 4, 0);
    let committed = LogRead { with_aborted: true, ..plain };
    let required = LogRead { verification: Verification::Required, ..plain };

    let verified = [plain, committed, committed, plain, required].map(|read| f.verified_by(&read));
    assert_eq!(verified, [4, 0, 0, 0, 4]);
}

#[test]
fn batches_that_replace_truncated_ones_are_verified() {
    let f = Fixture::new();
    f.read(0, 6, 0).unwrap();

    f.node.truncate(LOG, at(2)).unwrap();
    append(&f.node, (2..END).map(|offset| large(offset, VALUE_BYTES)).collect()).unwrap();
    f.damage(3);

    assert_eq!(f.read(0, 6, 0).unwrap().next_offset, at(3));
}

#[test]
fn no_sequence_of_reads_returns_a_batch_that_was_damaged_before_them() {
    const DAMAGED: i64 = 5;
    let reads = || (2..8).flat_map(|from| [(from, 1), (from, 3)]);

    for first in reads() {
        for second in reads() {
            let f = Fixture::new();
            f.damage(DAMAGED.unsigned_abs());

            for (from, count) in [first, second, first] {
                let end = from + i64::from(count);
                let expected = if from > DAMAGED { end } else { end.min(DAMAGED) };
                let next_offset = f.read(from, count, 0).map_or(from, |slice| slice.next_offset.get());
                assert_eq!(next_offset, expected, "{first:?}, {second:?}");
            }
        }
    }
}

#[test]
fn a_read_is_sequential_only_if_it_promptly_continues_another() {
    for (from, now_us, expected) in [(4, 0, true), (4, SECOND_US, false), (2, 0, false), (5, 0, false), (0, 0, false)] {
        let f = Fixture::new();
        assert!(!f.read(2, 2, 0).unwrap().is_sequential);
        assert_eq!(f.read(from, 2, now_us).unwrap().is_sequential, expected, "from {from} at {now_us} µs");
    }
}

/// Executes the reads of one fetch over TLS.
fn fetch_in_memory(node: &LogManager, read: LogRead, partitions: usize) -> Vec<ReadSlice> {
    let reads = vec![LogRead { verification: Verification::InMemory, ..read }; partitions];
    let Some(DiskReport::Read(_, results)) = node.execute(DiskJob::Read(Ticket(1), reads, u64::MAX)) else {
        panic!("a read reports its results")
    };
    results.into_iter().map(Result::unwrap).collect()
}

#[test]
fn a_verification_in_memory_reads_the_batches_once() {
    let f = Fixture::new();
    let before = f.disk.read_bytes();
    let slices = fetch_in_memory(&f.node, f.request(2, 4, 0), 1);

    assert_eq!((f.disk.read_bytes() - before) / u64::from(f.batch_bytes), 4);
    assert_eq!(slices[0].records, f.read(2, 4, 0).unwrap().records);
}

#[test]
fn a_verification_in_memory_ends_before_a_damaged_or_unreadable_batch() {
    for is_unreadable in [false, true] {
        let f = Fixture::new();
        let position = 5 * u64::from(f.batch_bytes) + 50_000;
        if is_unreadable {
            f.disk.make_unreadable(Path::new(SEGMENT), position..position + 1).unwrap();
        } else {
            f.damage(5);
        }

        let slices = fetch_in_memory(&f.node, f.request(2, 6, 0), 1);
        assert_eq!(slices[0].next_offset, at(5));
        assert_eq!(slices[0].records, f.read(2, 3, 0).unwrap().records);
    }
}

#[test]
fn unread_copies_take_limited_memory_and_do_not_shorten_a_fetch() {
    let harness = Harness::real("copies");
    let node = harness.start();
    open(&node, LogConfig::default());
    append(&node, (0..END).map(|offset| large(offset, VALUE_BYTES)).collect()).unwrap();
    let read = Fixture::new().request(0, 10, 0);
    let copies = |slices: &[ReadSlice]| slices.iter().filter(|slice| slice.records.in_memory().is_some()).count();

    let unread = fetch_in_memory(&node, read, 50);
    assert_eq!((unread.len(), copies(&unread)), (50, 16));
    assert_eq!(copies(&fetch_in_memory(&node, read, 50)), 0);

    drop(unread);
    assert_eq!(copies(&fetch_in_memory(&node, read, 1)), 1);
}
