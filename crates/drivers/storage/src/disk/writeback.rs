//! Starts writeback of a file's dirty pages while the file grows.
//!
//! By default the kernel accumulates gigabytes of dirty pages and then writes them all at once. During that writeback,
//! an append can block for several hundred milliseconds on the file's last page, and every fsync waits for the disk.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::fs::File;
use std::ops::Range;
use std::sync::Arc;

use super::background::Workers;
use super::platform;

/// Writeback is started in aligned chunks of this size.
const CHUNK_BYTES: u64 = 8 << 20;
/// Maximum number of queued chunks. A longer queue would mean that the disk is saturated and the kernel is already
/// writing back.
const MAX_QUEUED: usize = 64;

/// Queues writeback of the chunks that this write completed. Those chunks never include the page that the next append
/// writes to.
pub(super) fn on_write(worker: &Workers, file: &Arc<File>, written: Range<u64>) {
    let complete = completed_chunks(written);
    // If the queue is full, skip the chunk. The kernel eventually writes it back anyway.
    if complete.is_empty() || worker.queued() >= MAX_QUEUED {
        return;
    }

    // A queued chunk must not keep its file open.
    let file = Arc::downgrade(file);
    worker.run(Box::new(move || {
        if let Some(file) = file.upgrade() {
            platform::start_writeback(&file, &complete);
        }
    }));
}

const fn completed_chunks(written: Range<u64>) -> Range<u64> {
    written.start / CHUNK_BYTES * CHUNK_BYTES..written.end / CHUNK_BYTES * CHUNK_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_chunk_is_written_back_once_when_complete() {
        let mut end = 0;
        let mut written_out = 0;
        for len in [1, CHUNK_BYTES - 2, 1, 5, 3 * CHUNK_BYTES, CHUNK_BYTES - 5, 100_000] {
            let complete = completed_chunks(end..end + len);
            end += len;
            if !complete.is_empty() {
                assert_eq!(complete.start, written_out);
                written_out = complete.end;
            }
            assert!(written_out <= end && end - written_out < CHUNK_BYTES);
        }
    }
}
