use std::io::IoSlice;
use std::path::Path;

use ottla_protocol::ids::{LeaderEpoch, Timestamp};
use ottla_protocol::records::{BatchBuilder, NewRecord};

use super::cases::{CASES, MAX_EPOCH_STEP};
use super::*;
use crate::{Disk as _, FileMode, MemDisk};

/// How a segment differs from one without gaps, whose checksums match and whose epochs are unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Setup {
    Plain,
    Gaps,
    /// The second batch has a flipped bit in its record.
    Flipped,
    /// The log has recorded epoch 1 for the offsets below this one.
    Recorded(i64),
}
use Setup::{Flipped, Gaps, Plain, Recorded};

/// The offset and the epoch of each batch. The segment covers the offsets 10 to 19.
type Batches<'a> = &'a [(i64, i32)];
/// A case, a segment, the index of the batch that the case decides, and the offsets that a scan accepts.
type Example = (&'static str, Setup, Batches<'static>, usize, &'static [i64]);

const HUGE: i32 = MAX_EPOCH_STEP + 1;

#[rustfmt::skip]
const EXAMPLES: &[Example] = &[
    ("wrong base offset",          Plain,        &[(10, 1), (15, 1), (12, 1)],                 1, &[10, 12]),
    ("wrong base offset",          Plain,        &[(10, 1), (15, 1), (16, 1)],                 1, &[10, 15, 16]),
    ("wrong base offset",          Gaps,         &[(10, 1), (3, 1), (14, 1)],                  1, &[10, 14]),
    ("beyond the segment",         Gaps,         &[(10, 1), (20, 1), (14, 1)],                 1, &[10, 14]),
    ("wrong checksum",             Flipped,      &[(10, 1), (11, 1), (12, 1)],                 1, &[10, 12]),
    ("gap and overlap",            Gaps,         &[(10, 1), (15, 1), (13, 1), (17, 1)],        1, &[10, 17]),
    ("before foreign batches",     Plain,        &[(10, 1), (11, 1), (3, 1), (4, 1), (14, 1)], 1, &[10, 14]),
    ("epoch of a neighbor",        Gaps,         &[(12, 1), (15, 1)],                          1, &[12, 15]),
    ("epoch of a neighbor",        Recorded(20), &[(10, 2), (11, 2)],                          0, &[10, 11]),
    ("epoch between neighbors",    Plain,        &[(10, 1), (11, 2), (12, 3)],                 1, &[10, 11, 12]),
    ("epoch between neighbors",    Recorded(10), &[(10, 1), (11, 3)],                          0, &[10, 11]),
    ("epoch outside neighbors",    Plain,        &[(10, 1), (11, 4), (12, 3)],                 1, &[10, 12]),
    ("epoch outside neighbors",    Recorded(10), &[(10, 0), (11, 3)],                          0, &[11]),
    ("first epoch above the next", Recorded(20), &[(10, 2), (11, 1)],                          0, &[11]),
    ("first epoch above the next", Plain,        &[(10, HUGE), (11, 1)],                       0, &[11]),
    ("epoch as recorded",          Recorded(20), &[(10, 1)],                                   0, &[10]),
    ("epoch not as recorded",      Recorded(20), &[(10, 1), (11, 2)],                          1, &[10]),
    ("last epoch falls",           Plain,        &[(10, 2), (11, 1)],                          1, &[10]),
    ("epoch jumps",                Plain,        &[(10, 1), (11, HUGE)],                       1, &[10]),
    ("nothing contradicts",        Plain,        &[(10, 1), (11, 2)],                          1, &[10, 11]),
];

fn verifier_of(setup: Setup, batches: Batches<'_>) -> Verifier {
    let mut bytes = Vec::new();
    for (index, &(offset, epoch)) in batches.iter().enumerate() {
        let mut batch = BatchBuilder::new().base_offset(Offset::new(offset)).leader_epoch(LeaderEpoch::new(epoch));
        batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(b"value"), headers: &[] });
        bytes.extend_from_slice(&batch.build());
        if setup == Flipped && index == 1 {
            *bytes.last_mut().unwrap() ^= 1;
        }
    }
    let file = MemDisk::new(0).open(Path::new("/log"), FileMode::Create).unwrap();
    file.write_at(0, &[IoSlice::new(&bytes)]).unwrap();

    let mut expected = Expected {
        size_bytes: bytes.len() as u64,
        end_offset: Offset::new(20),
        is_end_exact: false,
        allows_gaps: setup == Gaps,
        epochs: EpochCache::default(),
        epochs_end: Offset::ZERO,
    };
    if let Recorded(end) = setup {
        expected.epochs.assign(LeaderEpoch::new(1), Offset::ZERO);
        expected.epochs_end = Offset::new(end);
    }
    Verifier::new(file, expected, Boundary::new(0, Offset::new(10)))
}

fn intact_offsets(verifier: Verifier) -> Vec<i64> {
    let mut offsets = Vec::new();
    for found in verifier {
        if let Found::Batch(batch) = found {
            offsets.push(batch.header.base_offset.get());
        }
    }
    offsets
}

#[test]
fn every_case_decides_its_examples() {
    let mut names: Vec<_> = EXAMPLES.iter().map(|(name, ..)| *name).collect();
    names.dedup();
    assert_eq!(names, Vec::from_iter(CASES.iter().map(|case| case.name)));

    for &(name, setup, batches, index, intact) in EXAMPLES {
        let mut verifier = verifier_of(setup, batches);
        for _ in 0..index {
            verifier.next_batch().unwrap();
        }

        let case = verifier.gather_evidence(verifier.at, Purpose::Accept).unwrap().case();
        assert_eq!(case.name, name, "{setup:?} {batches:?}");
        assert_eq!(intact_offsets(verifier_of(setup, batches)), intact, "{setup:?} {batches:?}");
    }
}

#[test]
fn skipping_ordinary_batches_stops_where_the_table_does() {
    let mut skipped_bytes = 0;
    let examples = EXAMPLES.iter().map(|&(_, setup, batches, ..)| (setup, batches.to_vec()));

    // Each example also follows ordinary batches, and precedes them.
    let shifted = examples.clone().map(|(setup, batches)| {
        let later = batches.iter().map(|(offset, epoch)| (offset + 2, *epoch));
        (setup, [(10, 1), (11, 1)].into_iter().chain(later).collect())
    });
    let extended = examples.clone().map(|(setup, batches)| (setup, [&batches[..], &[(13, 1), (14, 1)]].concat()));

    for (setup, batches) in examples.chain(shifted).chain(extended) {
        let mut table = verifier_of(setup, &batches);
        while let Ok(Some(_)) = table.next_batch() {}

        let mut skipping = verifier_of(setup, &batches);
        while let Ok(Some(batch)) = skipping.next_batch() {
            skipping.skip_ordinary_batches(u64::MAX);
            skipped_bytes += skipping.at.position - batch.end();
        }
        assert_eq!(skipping.at.position, table.at.position, "{setup:?} {batches:?}");
    }
    assert!(skipped_bytes > 0);
}

#[test]
fn no_case_rejects_any_combination_of_gaps_and_leader_changes() {
    // Two bits per batch: whether a gap precedes it, and whether it starts an epoch.
    for pattern in 0..1 << 10 {
        let mut batches = Vec::new();
        let mut offset = 9;
        let mut epoch = 0;
        for index in 0..5 {
            offset += 1 + i64::from((pattern >> (2 * index)) & 1);
            epoch += (pattern >> (2 * index + 1)) & 1;
            batches.push((offset, epoch));
        }

        assert_eq!(intact_offsets(verifier_of(Gaps, &batches)).len(), batches.len(), "{batches:?}");
    }
}
