//! Fuzzes journal replay with a corrupted journal file.
//!
//! Input: four-byte edits, each consisting of kind, position (two bytes) and value. The edits are applied to a fixed
//! log directory, left by a node that crashed after appending through the journal.

use std::io::IoSlice;
use std::path::Path;
use std::sync::OnceLock;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::batches;
use ottla_storage::{Disk, FileMode, JournalConfig, MemDisk};
use ottla_storage_api::log::{LogWrite, PendingBatch};

use crate::recovery::{LOG, batch, open_request, start};

const FILE: &str = "/data/d0/ottla.journal";
const BATCHES: i64 = 24;
const MAX_EDITS: usize = 32;

/// # Panics
/// If the log serves data that was never appended.
pub fn run(input: &[u8]) {
    static CRASHED: OnceLock<MemDisk> = OnceLock::new();
    let disk = CRASHED.get_or_init(crashed_disk).copy();
    let edits = input.as_chunks::<4>().0;
    edits.iter().take(MAX_EDITS).for_each(|edit| apply(&disk, *edit));
    let Ok(node) = start(&disk, JournalConfig::NONE) else {
        assert!(!edits.is_empty(), "an unmodified journal was rejected");
        // If startup rejects the journal, it must not delete the file.
        assert!(disk.file_len(Path::new(FILE)).is_ok());
        return;
    };
    let state = node.open(&open_request(false)).expect("recovery succeeds for any file content");
    let mut next = Offset::new(0);
    while next < state.log_end_offset {
        // Read in a loop, because each call returns the batches of only one segment.
        let held = node.load_records(LOG, next, 1 << 20).expect("recovery validated the whole log");
        for found in batches(&held) {
            let found = found.expect("recovery validated the whole log");
            found.check_crc().expect("recovery validated the whole log");
            assert_eq!(found.header().base_offset, next);
            let written = batch(next.get() / 2);
            assert_eq!(found.bytes()[21..], written.bytes[21..], "at {next}");
            next = found.header().next_offset();
        }
    }
    assert!(next.get() <= 2 * BATCHES);
    assert!(
        !edits.is_empty() || next.get() == 2 * BATCHES,
        "an unmodified journal lost the records from offset {next}"
    );
}

fn apply(disk: &MemDisk, [kind, high, low, value]: [u8; 4]) {
    let file = disk.open(Path::new(FILE), FileMode::Write).expect("the crash left a journal");
    let len = file.len().expect("the disk has no faults");
    let position = u64::from(u16::from_be_bytes([high, low])).checked_rem(len).unwrap_or(0);
    let done = match kind % 3 {
        0 => file.write_at(position, &[IoSlice::new(&[value])]),
        1 => file.set_len(position),
        _ => file.write_at(position, &[IoSlice::new(&vec![0; usize::from(value)])]),
    };
    done.expect("the disk has no faults");
}

fn crashed_disk() -> MemDisk {
    let disk = MemDisk::new(1);
    let plan = JournalConfig { areas: 3, area_bytes: 4000, block_bytes: 2000 };
    let node = start(&disk, plan).expect("the log directory is new");
    node.open(&open_request(false)).expect("a new log can be opened");
    for n in 0..BATCHES {
        let batch = PendingBatch { base_offset: Offset::new(2 * n), ..batch(n) };
        let write = LogWrite::new(LOG, vec![batch], Timestamp::new(1_000_000));
        node.append(&write).expect("the disk has no faults");
    }
    disk.copy()
}
