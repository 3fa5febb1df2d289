//! Recent writes must be readable from the page cache, because most topics are consumed soon after they are produced.

use std::io::IoSliceMut;

use ottla_protocol::records::Records;
use ottla_storage::{FileSlice, JournalConfig};
use ottla_storage_api::log::{LogConfig, LogRead, Verification};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

use crate::support::*;

/// Small enough for the journal.
const VALUE_BYTES: usize = 100_000;
const BATCHES: i64 = 480;
const ATTEMPTS: usize = 5;

/// The bytes that were read directly from segment files, and how many of them were in the page cache.
struct Reads {
    file_bytes: usize,
    cached_bytes: usize,
}

/// Writes a log and reads it back with `RWF_NOWAIT`, which stops at the first page cache miss.
fn write_and_read(flush_messages: Option<u64>) -> Reads {
    let harness = Harness::real("page-cache");
    let node = harness.start_with(JournalConfig::default());
    open(&node, LogConfig { flush_messages, ..LogConfig::default() });
    append(&node, vec![large(0, VALUE_BYTES)]).unwrap();
    // Wait for the journal, which the first append creates in the background.
    while flush_messages.is_some() && !harness.names("d0").iter().any(|name| name == "ottla.journal") {
        std::thread::yield_now();
    }
    for n in 1..BATCHES {
        append(&node, vec![large(n, VALUE_BYTES)]).unwrap();
    }
    let mut next = at(0);
    let mut reads = Reads { file_bytes: 0, cached_bytes: 0 };
    while next < at(BATCHES) {
        let max_bytes = 1 << 20;
        let read = LogRead {
            log: LOG,
            from: next,
            upper: at(BATCHES),
            max_bytes,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        let slice = node.read(&read).unwrap();
        next = slice.next_offset;
        let Records::External(held) = &slice.records else { panic!("the read must return a file slice") };
        let range = held.as_any().downcast_ref::<FileSlice>().unwrap();
        let end = range.position + u64::from(range.len_bytes);
        // Skip data that is still only in the journal.
        let Some(file) = range.file.descriptor(range.position..end) else { continue };
        let mut buffer = vec![0; range.len_bytes as usize];
        let read = preadv2(file, &mut [IoSliceMut::new(&mut buffer)], range.position, ReadWriteFlags::NOWAIT);
        reads.file_bytes += buffer.len();
        reads.cached_bytes += if read == Err(Errno::AGAIN) { 0 } else { read.unwrap() };
    }
    reads
}

#[test]
fn recent_writes_are_served_from_the_page_cache() {
    // Without flushes, all data is in the segment files. With flushes, appends go to the journal, and only the data
    // that no longer fits there is certain to be in the segment files.
    for (flush_messages, min_file_bytes) in [(None, VALUE_BYTES * 480), (Some(1), VALUE_BYTES)] {
        // Try several times, because the kernel may evict any clean page at any time. If the storage layer bypassed the
        // cache or dropped written pages, most of the log would be uncached in every attempt.
        let is_cached = (0..ATTEMPTS).any(|_| {
            let Reads { file_bytes, cached_bytes } = write_and_read(flush_messages);
            assert!(file_bytes > min_file_bytes, "only {file_bytes} bytes are in the segment files");
            println!("{cached_bytes} of {file_bytes} bytes were cached");
            cached_bytes >= file_bytes / 4 * 3
        });
        assert!(is_cached, "with flush.messages={flush_messages:?}");
    }
}
