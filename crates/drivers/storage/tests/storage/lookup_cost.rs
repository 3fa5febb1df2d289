//! Lookups by timestamp read only a small part of a healthy segment.

use std::cmp::Reverse;

use ottla_protocol::ids::Timestamp;
use ottla_storage::{LogManager, MemDisk};
use ottla_storage_api::log::{LogConfig, OffsetQuery};

use crate::support::*;

/// The number of records. Together they have 8 MB.
const COUNT: i64 = 800;
const MAX_READ_BYTES: u64 = 3 << 19;

/// A log of one segment, with two records per batch.
struct Fixture {
    disk: MemDisk,
    node: LogManager,
    /// The offset and the timestamp of each record.
    records: Vec<(i64, i64)>,
}

impl Fixture {
    fn new(timestamp_at: fn(i64) -> i64) -> Self {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).start();
        open(&node, LogConfig::default());

        let mut fixture = Self { disk, node, records: Vec::new() };
        fixture.rewrite_from(0, timestamp_at);
        fixture
    }

    fn rewrite_from(&mut self, from: i64, timestamp_at: fn(i64) -> i64) {
        self.node.truncate(LOG, at(from)).unwrap();
        self.records.retain(|(offset, _)| *offset < from);

        for base in (from..COUNT).step_by(2) {
            let timestamps = [timestamp_at(base), timestamp_at(base + 1)];
            let content = Content { value_bytes: 10_000, ..Content::with_timestamps(&timestamps) };
            append(&self.node, vec![content.batch(at(base), 0)]).unwrap();
            self.records.extend((base..).zip(timestamps));
        }
    }

    fn delete_below(&mut self, start: i64) {
        self.node.advance_log_start(LOG, at(start)).unwrap();
        self.records.retain(|(offset, _)| *offset >= start);
    }

    /// Checks the result of a lookup, and returns the number of bytes that it has read.
    fn cost(&self, query: OffsetQuery) -> u64 {
        let expected = match query {
            OffsetQuery::MaxTimestamp => self.records.iter().min_by_key(|(_, timestamp)| Reverse(*timestamp)),
            OffsetQuery::AtOrAfter(target) => self.records.iter().find(|(_, timestamp)| *timestamp >= target.get()),
        };

        let before = self.disk.read_bytes();
        let found = find_offset(&self.node, query, at(COUNT)).unwrap();
        assert_eq!(found.map(|found| (found.offset.get(), found.timestamp.get())), expected.copied(), "{query:?}");
        self.disk.read_bytes() - before
    }

    fn assert_lookups_are_cheap(&self) {
        let by_time = [0, 400, 799, 2000].map(|time| OffsetQuery::AtOrAfter(Timestamp::new(time)));
        for query in [OffsetQuery::MaxTimestamp].into_iter().chain(by_time) {
            let read_bytes = self.cost(query);
            assert!(read_bytes < MAX_READ_BYTES, "{query:?} from {:?}: {read_bytes} bytes", self.records.first());
        }
    }
}

#[test]
fn no_lookup_scans_a_segment_that_still_has_its_largest_timestamp() {
    for timestamp_at in [|offset| offset, |_| 7, |offset| offset % 500] {
        let mut log = Fixture::new(timestamp_at);
        for start in [0, 1, 2, 301] {
            log.delete_below(start);
            log.assert_lookups_are_cheap();
        }
    }
}

#[test]
fn a_segment_is_read_only_once_after_its_largest_timestamp_was_deleted() {
    let outlier = |offset| if offset == 0 { 5000 } else { offset };
    for timestamp_at in [outlier, |offset| COUNT - offset, |offset| (offset * 37 + 900) % 901] {
        let mut log = Fixture::new(timestamp_at);
        log.delete_below(1);
        log.cost(OffsetQuery::MaxTimestamp);

        for start in [1, 2, 27, 301] {
            log.delete_below(start);
            log.assert_lookups_are_cheap();
        }

        log.rewrite_from(400, |offset| if offset == 555 { 799 } else { 1 });
        log.cost(OffsetQuery::MaxTimestamp);
        log.assert_lookups_are_cheap();
    }
}
