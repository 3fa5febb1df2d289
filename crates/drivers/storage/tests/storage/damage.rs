//! A damaged log never returns wrong records, and becomes identical to an intact replica again.

mod bounds;
mod fixture;
mod search;

use std::io::IoSlice;
use std::path::Path;

use ottla_protocol::ids::{LeaderEpoch, Timestamp};
use ottla_protocol::records::patch;
use ottla_storage::damage::{Boundary, Expected, Found, Verifier, give_up};
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage::{CrashKind, Disk as _, FaultPlan, FileMode, MemDisk, Operation};
use ottla_storage_api::log::{
    CleanupPolicy, LogConfig, LogOpen, LogRepair, LogScrub, LogWrite, PendingBatch, StorageErrorKind,
};

use self::fixture::{END, Harm, Moment, Replica, Topic};
use crate::support::*;

/// Returns a sample of the positions in a file of `len` bytes. It covers each field of some batch's header.
fn positions(len: u64) -> impl Iterator<Item = u64> {
    (0..len).filter(move |at| at % 97 == 0 || [7, 11, 12, 16, 22, 26, 50].contains(at) || at + 1 == len)
}

#[test]
fn any_damage_to_a_segment_is_repaired_from_another_replica() {
    for topic in [Topic::Plain, Topic::Compacted] {
        let source = Replica::new(topic);
        for moment in [Moment::Running, Moment::Stopped, Moment::Crashed] {
            let segments = source.files(".log");
            for file in [&segments[0], &segments[2], &segments[segments.len() - 1]] {
                let is_active = Some(file) == segments.last();
                let len = source.len(file);
                let local = positions(len)
                    .flat_map(|at| [Harm::Flip(at), Harm::Zero(at), Harm::Foreign(at), Harm::Unreadable(at)]);
                let truncations = positions(len).chain(source.boundaries(file)).map(Harm::Truncate);
                for harm in local.chain(truncations).chain([Harm::Delete]) {
                    // Recovery truncates a damaged end of the log, and replication fetches it again.
                    let may_truncate = is_active && moment != Moment::Running;
                    let context = format!("{topic:?}, {moment:?}, {harm:?} in {file}");
                    let mut replica = source.damaged(moment, |it| it.harm(file, harm));
                    replica.assert_reads_are_right(&source, &context);
                    replica.heal(&[&source]);
                    if may_truncate {
                        replica.catch_up(&source);
                    }
                    replica.assert_matches(&source, &context);
                }
            }
        }
    }
}

#[test]
fn recovery_does_not_accept_a_wrong_leader_epoch_that_no_checkpoint_covers() {
    for damaged in 0..3 {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).start();
        open(&node, config());
        let batches = [0, 1, 2].map(|offset| batch(offset, &[1]));
        let epoch_at = (damaged * batches[0].bytes.len() + 12) as u64;
        append(&node, batches.into()).unwrap();
        disk.flip_bit(Path::new("/data/d0/t-0/00000000000000000000.log"), epoch_at, 6).unwrap();
        let node = Harness::on(&disk.crash(CrashKind::Process)).start();
        let state = open(&node, config());
        assert_eq!(state.derived.epochs().latest(), Some(LeaderEpoch::new(0)));
        let read = node.load_records(LOG, at(damaged.try_into().unwrap()), 1);
        assert_eq!(read.map_err(|error| error.kind), Err(StorageErrorKind::Corrupt), "batch {damaged}");
    }
}

#[test]
fn wrong_leader_epoch_at_either_end_of_a_segment_does_not_change_the_epochs_of_other_batches() {
    let batch_bytes = batch(0, &[1]).bytes.len() as u64;
    let config = LogConfig { segment_bytes: (2 * batch_bytes).try_into().unwrap(), ..config() };
    let leader_epoch = LeaderEpoch::new(2);
    for (damaged, position) in [(2, 0), (3, batch_bytes)] {
        // The last flip lowers the epoch, and the others raise it.
        for (byte, bit) in [(12, 0), (13, 0), (14, 0), (15, 0), (15, 1)] {
            let context = format!("bit {bit} of byte {byte} at offset {damaged}");
            let disk = MemDisk::new(1);
            let node = Harness::on(&disk).start();
            open(&node, config.clone());
            for offset in 0..6 {
                append(&node, vec![PendingBatch { leader_epoch, ..batch(offset, &[1]) }]).unwrap();
            }
            disk.flip_bit(Path::new("/data/d0/t-0/00000000000000000002.log"), position + byte, bit).unwrap();
            let node = Harness::on(&disk.crash(CrashKind::Process)).start();
            let state = open(&node, config.clone());
            assert_eq!(state.derived.epochs().entries(), [(leader_epoch, at(0))], "{context}");
            assert_eq!(state.derived.damage().ranges[0].offsets, at(damaged)..at(damaged + 1), "{context}");
            let read = node.load_records(LOG, at(damaged), 1);
            assert_eq!(read.map_err(|error| error.kind), Err(StorageErrorKind::Corrupt), "{context}");
        }
    }
}

#[test]
fn damaged_header_of_an_old_batch_does_not_corrupt_a_read_of_recent_ones() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[1];
    for (start, next) in source.boundaries(file).into_iter().zip(&headers(&source.content(file))[1..]) {
        let expected = source.read_recent(next.base_offset.get()).unwrap();
        for position in start..start + 61 {
            let replica = source.damaged(Moment::Running, |it| it.disk.flip_bit(&it.path(file), position, 1).unwrap());
            let read = replica.read_recent(next.base_offset.get());
            assert!(read.ok().is_none_or(|read| read == expected), "byte {position}");
        }
    }
}

#[test]
fn damage_to_any_other_file_is_repaired_without_another_replica() {
    let source = Replica::new(Topic::Plain);
    for suffix in [".index", ".timeindex", ".txnindex", ".snapshot", "leader-epoch-checkpoint"] {
        for moment in [Moment::Running, Moment::Stopped, Moment::Crashed] {
            let files = source.files(suffix);
            for file in [&files[0], &files[files.len() / 2], &files[files.len() - 1]] {
                let len = source.len(file);
                let flips = (0..len.min(40)).map(Harm::Flip);
                for harm in flips.chain([Harm::Zero(0), Harm::Truncate(len / 2), Harm::Truncate(0), Harm::Delete]) {
                    let context = format!("{moment:?}, {harm:?} in {file}");
                    let mut replica = source.damaged(moment, |it| it.harm(file, harm));
                    replica.assert_reads_are_right(&source, &context);
                    replica.heal(&[]);
                    replica.assert_matches(&source, &context);
                    if suffix == "leader-epoch-checkpoint" && matches!(harm, Harm::Zero(_)) {
                        assert_eq!(replica.content(file), source.content(file), "{context}");
                    }
                }
            }
        }
    }
}

#[test]
fn replicas_that_are_damaged_in_different_places_repair_each_other() {
    let intact = Replica::new(Topic::Plain);
    let file = &intact.files(".log")[1];
    let batches = intact.boundaries(file);
    for moment in [Moment::Running, Moment::Stopped, Moment::Crashed] {
        let [mut a, mut b, mut c] =
            [1, 2, 3].map(|n| intact.damaged(moment, |it| it.harm(file, Harm::Flip(batches[n] + 65))));
        a.heal(&[&b, &c]);
        b.heal(&[&c, &a]);
        c.heal(&[&b]);
        for replica in [a, b, c] {
            replica.assert_matches(&intact, &format!("{moment:?}"));
        }
    }
}

/// Both damaged ranges include the offsets that compaction has removed between the two batches.
#[test]
fn compacted_replicas_that_are_damaged_on_either_side_of_a_gap_repair_each_other() {
    let intact = Replica::new(Topic::Compacted);
    for file in intact.files(".log") {
        for pair in intact.boundaries(&file).windows(2) {
            let [mut a, mut b] =
                [0, 1].map(|n| intact.damaged(Moment::Running, |it| it.harm(&file, Harm::Flip(pair[n] + 40))));
            b.heal(&[]);
            a.heal(&[&b]);
            b.heal(&[&a]);
            for replica in [a, b] {
                replica.assert_matches(&intact, &format!("{pair:?} in {file}"));
            }
        }
    }
}

/// A Kafka broker sends its batches without verifying them.
#[test]
fn a_copy_that_is_damaged_too_is_not_written() {
    let intact = Replica::new(Topic::Plain);
    let file = &intact.files(".log")[1];
    let mut replica = intact.damaged(Moment::Running, |it| it.harm(file, Harm::Flip(intact.boundaries(file)[1] + 65)));
    replica.heal(&[]);
    let from = replica.damage()[0].start;
    let (copy, _) = intact.read(from, false).unwrap();
    // The base offset, the leader epoch, which the CRC does not cover either, and a record.
    for (position, is_written) in [(Some(6), false), (Some(14), false), (Some(65), false), (None, true)] {
        let mut records = copy.to_vec();
        position.into_iter().for_each(|position| records[position] ^= 4);
        let written = replica.node().repair(&LogRepair { log: LOG, from: at(from), records: records.into() }).unwrap();
        assert_eq!(written > 0, is_written, "byte {position:?}");
    }
}

#[test]
fn a_replica_that_has_compacted_more_or_less_can_be_the_source() {
    let compacted = Replica::new(Topic::Compacted);
    let mut dirty = Replica::new(Topic::NotYetCompacted);
    for (source, target) in [(&compacted, &dirty), (&dirty, &compacted)] {
        for file in &target.files(".log")[..2] {
            for harm in positions(target.len(file)).flat_map(|at| [Harm::Flip(at), Harm::Truncate(at)]) {
                let mut replica = target.damaged(Moment::Running, |it| it.harm(file, harm));
                replica.heal(&[source]);
                assert_eq!(replica.damage(), [], "{harm:?} in {file}");
                assert_eq!(replica.committed_values(), compacted.committed_values(), "{harm:?} in {file}");
            }
        }
    }
    dirty.heal(&[]);
    assert_eq!(dirty.damage(), []);
}

/// Where offset gaps are normal, nothing else shows that the second batch has lost its base offset.
#[test]
fn a_lost_write_that_ends_in_the_base_offset_of_a_compacted_batch_loses_no_record() {
    let source = Replica::new(Topic::Compacted);
    let file = &source.files(".log")[0];
    for boundary in source.boundaries(file).into_iter().skip(1) {
        let mut content = source.content(file);
        content[30..usize::try_from(boundary).unwrap() + 8].fill(0);
        let mut replica = source.damaged(Moment::Running, |it| it.overwrite(file, &content));
        replica.heal(&[&source]);
        replica.assert_matches(&source, &format!("byte {boundary}"));
    }
}

/// A batch's CRC does not cover its first 17 bytes, so a write that begins there can leave a valid batch.
#[test]
fn a_misdirected_write_does_not_give_a_batch_the_records_of_another() {
    let source = Replica::new(Topic::Plain);
    let files = source.files(".log");
    let file = &files[2];
    // The write covers two batches and part of a third.
    let batches_of = |file| {
        let starts = source.boundaries(file).into_iter().map(|start| usize::try_from(start).unwrap());
        let starts = Vec::from_iter(starts);
        Vec::from_iter(starts.windows(3).map(|it| (it[0], it[1] - it[0], it[2] - it[0])))
    };
    let mut cases = 0;
    for other_file in &files[1..4] {
        let other_content = source.content(other_file);
        for (start, size, _) in batches_of(file) {
            for (other_start, other_size, two_batches) in batches_of(other_file) {
                if size != other_size || (file == other_file && start == other_start) {
                    continue;
                }
                for (from, to) in [(8, two_batches + 61), (12, two_batches + 64), (17, two_batches + 70)] {
                    let mut content = source.content(file);
                    let to = to.min(content.len() - start);
                    content[start + from..start + to].copy_from_slice(&other_content[other_start..][from..to]);
                    for moment in [Moment::Running, Moment::Stopped, Moment::Crashed] {
                        let context = format!("{moment:?}, {from}..{to} of {start} from {other_start} in {other_file}");
                        let mut replica = source.damaged(moment, |it| it.overwrite(file, &content));
                        replica.assert_reads_are_right(&source, &context);
                        replica.assert_lookups_are_right(&source, &context);
                        replica.heal(&[&source]);
                        replica.assert_matches(&source, &context);
                        cases += 1;
                    }
                }
            }
        }
    }
    assert!(cases > 0);
}

#[test]
fn a_wrong_base_offset_does_not_discredit_the_previous_batch() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[2];
    for (boundary, header) in source.boundaries(file).into_iter().zip(headers(&source.content(file))) {
        for (byte, bit) in [(3, 6), (7, 0), (7, 1), (7, 3), (7, 4)] {
            let flip = |it: &Replica| it.disk.flip_bit(&it.path(file), boundary + byte, bit).unwrap();
            let mut replica = source.damaged(Moment::Running, flip);
            replica.heal(&[]);
            let offsets = header.base_offset.get()..header.next_offset().get();
            assert_eq!(replica.damage(), [offsets], "bit {bit} of byte {}", boundary + byte);
        }
    }
}

#[test]
fn a_base_offset_beyond_a_compacted_segment_does_not_discredit_the_next_batch() {
    let source = Replica::new(Topic::Compacted);
    let file = &source.files(".log")[0];
    for boundary in source.boundaries(file) {
        // A flip in the checksum damages exactly one batch.
        let [by_offset, by_checksum] = [3, 18].map(|at| {
            let mut replica = source.damaged(Moment::Running, |it| it.harm(file, Harm::Flip(boundary + at)));
            replica.heal(&[]);
            replica.damage()
        });
        assert_eq!(by_offset, by_checksum, "byte {boundary}");
    }
}

#[test]
fn a_bad_sector_does_not_prevent_the_start_after_a_failed_flush() {
    let source = Replica::new(Topic::Plain);
    let file = source.files(".log").pop().unwrap();
    let mut replica = source.damaged(Moment::Crashed, |it| {
        it.overwrite("../ottla.flush.failed", b"");
        it.harm(&file, Harm::Unreadable(70));
    });
    replica.heal(&[&source]);
    replica.catch_up(&source);
    replica.assert_matches(&source, "");
}

#[test]
fn a_crash_at_any_step_of_a_repair_loses_nothing_else() {
    let source = Replica::new(Topic::Compacted);
    let file = &source.files(".log")[1];
    for harm in [Harm::Flip(100), Harm::Unreadable(100), Harm::Truncate(0), Harm::Delete] {
        for steps in 1.. {
            let mut replica = source.damaged(Moment::Stopped, |it| it.harm(file, harm));
            replica.disk.set_faults(FaultPlan { stop_after: Some(steps), ..FaultPlan::default() });
            let is_complete = replica.try_heal(&[&source]).is_ok();
            let mut replica = replica.restart(CrashKind::Power { reorders_dir_entries: true });
            let context = format!("{harm:?} after {steps} steps");
            replica.assert_reads_are_right(&source, &context);
            replica.heal(&[&source]);
            replica.assert_matches(&source, &context);
            if is_complete {
                break;
            }
        }
    }
}

#[test]
fn batches_that_an_interrupted_repair_has_restored_survive_a_power_loss() {
    let source = Replica::new(Topic::Plain);
    let file = &source.files(".log")[1];
    let assert_durable = |replica: &Replica, context: &str| {
        let before = replica.content(file);
        let after = replica.restart(CrashKind::Power { reorders_dir_entries: false });
        assert!(after.content(file) == before, "{context}");
    };
    for harm in [Harm::Zero(100), Harm::Truncate(100)] {
        for steps in 1.. {
            let mut replica = source.damaged(Moment::Stopped, |it| it.harm(file, harm));
            replica.disk.set_faults(FaultPlan { stop_after: Some(steps), ..FaultPlan::default() });
            let is_complete = replica.try_heal(&[&source]).is_ok();
            assert_durable(&replica.restart(CrashKind::Process), &format!("{harm:?}, killed after {steps} steps"));
            if is_complete {
                break;
            }
        }
    }
    for free_bytes in (0..400).step_by(20) {
        let mut replica = source.damaged(Moment::Stopped, |it| it.harm(file, Harm::Truncate(100)));
        replica.heal(&[]);
        let capacity_bytes = Some(used(&replica.disk) + free_bytes);
        replica.disk.set_faults(FaultPlan { capacity_bytes, ..FaultPlan::default() });
        replica.try_heal(&[&source]).ok();
        assert_durable(&replica, &format!("{free_bytes} bytes free"));
    }
}

#[test]
fn damage_without_a_copy_is_remembered_and_the_rest_stays_readable() {
    let intact = Replica::new(Topic::Plain);
    let file = &intact.files(".log")[1];
    let at = intact.boundaries(file)[2];
    // Damage the magic byte, so that the batch's length cannot be used to skip it.
    let mut replica = intact.damaged(Moment::Running, |it| it.harm(file, Harm::Flip(at + 16)));
    replica.heal(&[]);
    let damage = replica.damage();
    assert_eq!(damage.len(), 1);
    let replica = replica.restart(CrashKind::Process);
    assert_eq!(replica.damage(), damage, "the damage is known before anything reads it");
    for offset in 0..END {
        let is_damaged = damage[0].contains(&offset);
        assert_eq!(
            replica.read(offset, false).err().map(|it| it.kind),
            is_damaged.then_some(StorageErrorKind::Corrupt)
        );
    }
    let wrong =
        LogRepair { log: LOG, from: crate::support::at(damage[0].start), records: intact.read(0, false).unwrap().0 };
    assert_eq!(replica.node().repair(&LogRepair { records: wrong.records.slice(..70), ..wrong }), Ok(0));
    assert_eq!(replica.damage(), damage);
}

#[test]
fn derived_state_is_rebuilt_once_retention_has_deleted_the_damage() {
    let intact = Replica::new(Topic::Plain);
    let segments = intact.files(".log");
    let mut replica = intact.damaged(Moment::Stopped, |it| {
        it.harm(&segments[0], Harm::Delete);
        it.files(".snapshot").iter().for_each(|snapshot| it.harm(snapshot, Harm::Delete));
    });
    replica.heal(&[]);
    assert!(replica.state.derived.damage().rebuild_from.is_some());
    replica.node().update_high_watermark(LOG, at(END));
    replica.node().advance_log_start(LOG, at(segments[1][..20].parse().unwrap())).unwrap();
    replica.node().apply_retention(LOG, Timestamp::new(0)).unwrap();
    // The background pass is off.
    let job = LogScrub { now: Timestamp::new(0), max_bytes: 0, interval_ms: 0 };
    assert!((0..100).any(|_| !replica.node().scrub(&job).unwrap().is_urgent));
    assert_eq!(replica.state.derived.damage(), Default::default());
}

#[test]
fn records_that_were_given_up_leave_a_readable_log_and_a_copy_of_their_bytes() {
    let intact = Replica::new(Topic::Plain);
    let files = intact.files(".log");
    let at = intact.boundaries(&intact.files(".log")[1]);
    let [base, end_offset] = [1, 2].map(|n| crate::support::at(files[n][..20].parse().unwrap()));
    let mut replica = intact.damaged(Moment::Stopped, |it| {
        it.harm(&files[1], Harm::Flip(at[2] + 70));
        let file = it.disk.open(&it.path(&files[1]), FileMode::Read).unwrap();
        let size_bytes = file.len().unwrap();
        let epochs = Default::default();
        let expected =
            Expected { size_bytes, end_offset, is_end_exact: true, allows_gaps: false, epochs, epochs_end: base };
        for found in Verifier::new(file, expected, Boundary::new(0, base)).collect::<Vec<_>>() {
            if let Found::Damage(damage) = found {
                let epoch = intact.state.derived.epochs().epoch_at(damage.offsets.start).unwrap();
                let kept = give_up(&it.disk, &it.path(""), base, &damage, epoch).unwrap();
                assert_eq!(it.disk.file_len(&kept).unwrap(), at[3] - at[2]);
            }
        }
    });
    replica.heal(&[]);
    assert!(!replica.state.derived.has_damage());
    assert!((0..END).all(|offset| replica.read(offset, true).is_ok()));
}

#[test]
fn recovery_keeps_what_it_truncates_after_a_torn_write() {
    let harness = Harness::memory();
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 18);
    let disk = harness.memory.as_ref().unwrap().copy();
    let dir = harness.root.join("d0/t-0");
    let harness = Harness::on(&disk);
    let logs = || harness.names("d0/t-0").into_iter().filter(|name| name.ends_with(".log") || name.ends_with(".cut"));
    let total_bytes = || logs().map(|name| disk.file_len(&dir.join(name)).unwrap()).sum::<u64>();
    let before = total_bytes();
    let first = disk.open(&dir.join("00000000000000000000.log"), FileMode::Write).unwrap();
    first.write_at(512, &[IoSlice::new(&[0; 200])]).unwrap();
    first.write_at(0, &[IoSlice::new(&[0; 512])]).unwrap();
    let state = open(&harness.start(), config());
    assert_eq!((state.log_end_offset, state.kept_files.len(), total_bytes()), (at(0), 3, before));
}

/// The sector with the start of a batch was lost, so its header parses but has a wrong base offset.
#[test]
fn a_torn_base_offset_does_not_discredit_the_previous_batch() {
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    let config = LogConfig { segment_bytes: 1 << 20, ..config() };
    for torn_bytes in 8..=10 {
        let start = 1024 - torn_bytes;
        let first = (0..start).map(|size| large(0, size)).find(|batch| batch.bytes.len() == start).unwrap();
        // Each bit says whether one of the later sectors was lost too.
        for (lost, len) in (0..16).flat_map(|lost| [1100, 1800, 2500, 3072].map(|len| (lost, len))) {
            let disk = MemDisk::new(1);
            let node = Harness::on(&disk).start();
            open(&node, config.clone());
            append(&node, vec![first.clone(), large(1, 700), large(2, 700), large(3, 700)]).unwrap();
            let file = disk.open(path, FileMode::Write).unwrap();
            file.write_at(start as u64, &[IoSlice::new(&vec![0; torn_bytes])]).unwrap();
            for sector in (0..4).filter(|sector| lost >> sector & 1 == 1) {
                file.write_at(1024 + 512 * sector, &[IoSlice::new(&[0; 512])]).unwrap();
            }
            file.set_len(len).unwrap();
            let state = open(&Harness::on(&disk.crash(CrashKind::Process)).start(), config.clone());
            let recovered = (state.log_end_offset, state.lost_below, state.derived.damage().ranges);
            assert_eq!(recovered, (at(1), None, vec![]), "{torn_bytes} torn, sectors {lost:b}, {len} bytes");
        }
    }
}

#[test]
fn a_lost_write_that_was_found_before_a_crash_is_not_taken_for_a_torn_write() {
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    for is_at_the_end in [false, true] {
        let disk = MemDisk::new(1);
        let node = Harness::on(&disk).start();
        let state = open(&node, LogConfig { segment_bytes: 1 << 20, ..config() });
        fill(&node, 0, 36);
        let zeros =
            vec![0; if is_at_the_end { usize::try_from(disk.file_len(path).unwrap()).unwrap() - 512 } else { 512 }];
        disk.open(path, FileMode::Write).unwrap().write_at(512, &[IoSlice::new(&zeros)]).unwrap();
        let job = LogScrub { now: Timestamp::new(0), max_bytes: 1 << 20, interval_ms: 1000 };
        (0..3).for_each(|_| drop(node.scrub(&job).unwrap()));
        let found = state.derived.damage().ranges;
        assert_eq!(found.len(), 1);
        for kind in [CrashKind::Process, CrashKind::Power { reorders_dir_entries: true }] {
            let state = open(&Harness::on(&disk.crash(kind)).start(), config());
            assert_eq!(state.log_end_offset, at(72), "{kind:?}");
            assert_eq!(state.derived.damage().ranges[0].offsets, found[0].offsets, "{kind:?}");
        }
    }
}

#[test]
fn the_background_pass_is_paced_and_continues_after_a_restart() {
    let replica = Replica::new(Topic::Plain);
    let step = |replica: &Replica, now_ms| {
        replica.node().scrub(&LogScrub { now: Timestamp::new(now_ms), max_bytes: 200, interval_ms: 1000 }).unwrap()
    };
    let steps_left = |replica: &Replica| (0..).take_while(|_| step(replica, 5000).next_pass_in_ms.is_none()).count();
    let total = steps_left(&Replica::new(Topic::Plain));
    assert!(total > 3 * replica.files(".log").len(), "a segment takes several steps");
    (0..total / 2).for_each(|_| drop(step(&replica, 0)));
    let replica = replica.damaged(Moment::Stopped, |_| {});
    assert!((total / 2..total * 3 / 4).contains(&steps_left(&replica)));
    let replica = replica.restart(CrashKind::Process);
    assert_eq!(step(&replica, 5999).next_pass_in_ms, Some(1));
    assert_eq!(step(&replica, 6000).next_pass_in_ms, None);
}

#[test]
fn a_device_that_fails_every_read_takes_the_log_directory_offline() {
    let replica = Replica::new(Topic::Plain);
    replica.disk.set_faults(FaultPlan { failing: vec![(Operation::Read, "t-0".to_owned())], ..FaultPlan::default() });
    assert_eq!(replica.read(0, false).unwrap_err().kind, StorageErrorKind::Io);
}

/// Apache Kafka starts a follower's segment at its first batch, which may follow a gap that the leader's compaction has
/// left. Its preallocated index shows that Kafka was the last writer.
#[test]
fn recovery_accepts_a_gap_between_segments_only_from_a_killed_kafka_follower() {
    for is_from_kafka in [true, false] {
        let disk = MemDisk::new(1);
        let harness = Harness::on(&disk);
        let config = || LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..config() };
        let node = harness.start();
        open(&node, config());
        fill(&node, 0, 2);
        drop(node);
        let create = |name: &str| disk.open(&harness.root.join("d0/t-0").join(name), FileMode::CreateEmpty).unwrap();
        let mut bytes = batch(50, &[1, 2]).bytes.to_vec();
        patch(&mut bytes, at(50), LeaderEpoch::new(0)).unwrap();
        create("00000000000000000050.log").write_at(0, &[IoSlice::new(&bytes)]).unwrap();
        if is_from_kafka {
            disk.remove_file(&harness.root.join("d0/t-0/ottla.bounds")).unwrap();
            create("00000000000000000050.index").set_len((config().segment_index_bytes / 8 * 8).into()).unwrap();
        }
        let state = open(&harness.start(), config());
        assert_eq!(
            (state.log_end_offset, state.kept_files.len()),
            if is_from_kafka { (at(52), 0) } else { (at(4), 1) }
        );
    }
}

#[test]
fn a_damaged_topic_id_never_empties_the_only_copy_of_a_log() {
    let log = log_id(0x9f3c_77d1_5be2_4a68_b7f0_13cd_e9a5_86f3);
    let request = |has_remote_leader| LogOpen {
        log,
        topic: "t".into(),
        config: config().into(),
        log_dir: None,
        has_remote_leader,
    };
    let original = MemDisk::new(1);
    let node = Harness::on(&original).start();
    node.open(&request(false)).unwrap();
    node.append(&LogWrite::new(log, vec![batch(0, &[1, 2])], Timestamp::new(0))).unwrap();
    node.stop(1).unwrap();
    let path = Path::new("/data/d0/t-0/partition.metadata");
    let end_after = |has_remote_leader, harm: &dyn Fn(&MemDisk)| {
        let disk = original.copy();
        harm(&disk);
        let state = Harness::on(&disk).start().open(&request(has_remote_leader));
        state.map(|state| state.log_end_offset).map_err(|error| error.kind)
    };
    for position in 0..original.file_len(path).unwrap() {
        assert_eq!(end_after(false, &|disk| disk.flip_bit(path, position, 2).unwrap()), Ok(at(2)), "{position}");
    }
    let remove = |disk: &MemDisk| disk.remove_file(path).unwrap();
    assert_eq!((end_after(false, &remove), end_after(true, &remove)), (Err(StorageErrorKind::Corrupt), Ok(at(0))));
}

#[test]
fn a_stopped_log_is_verified_by_the_same_rule_for_torn_writes_as_in_recovery() {
    let original = MemDisk::new(1);
    let node = Harness::on(&original).start();
    open(&node, config());
    fill(&node, 0, 2);
    let path = Path::new("/data/d0/t-0/00000000000000000000.log");
    let len = original.file_len(path).unwrap();
    let has_damage = |harm: &dyn Fn(&MemDisk)| {
        let disk = original.crash(CrashKind::Process);
        harm(&disk);
        let logs = StoppedLogs::open(&disk, path, OpenOptions::default()).unwrap();
        logs.segments[0].scan(&disk).unwrap().any(|found| matches!(found, Found::Damage(_)))
    };
    assert!(has_damage(&|disk| disk.flip_bit(path, len - 5, 0).unwrap()));
    assert!(!has_damage(&|disk| disk.open(path, FileMode::Write).unwrap().set_len(len - 5).unwrap()));
}

#[test]
fn a_changed_index_interval_is_not_reported_as_damage() {
    let harness = Harness::memory();
    let node = harness.start();
    let with_interval = |index_interval_bytes| LogConfig { index_interval_bytes, ..config() };
    open(&node, with_interval(0));
    let end = fill(&node, 0, 2);
    node.configure(LOG, with_interval(4096).into());
    fill(&node, end, 10);
    node.configure(LOG, with_interval(0).into());
    let index_bytes = || harness.disk.file_len(Path::new("/data/d0/t-0/00000000000000000000.index")).unwrap();
    let before = index_bytes();
    let job = LogScrub { now: Timestamp::new(0), max_bytes: 1 << 20, interval_ms: 1000 };
    for _ in 0..10 {
        assert_eq!(node.scrub(&job).unwrap().rebuilt, None);
    }
    assert!(index_bytes() > before);
}
