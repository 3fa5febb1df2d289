//! Recovery compares a log with its `ottla.bounds`, and is safe without that file (ADR 0030).

use ottla_protocol::ids::{LeaderEpoch, LogId, PartitionId, Timestamp};
use ottla_protocol::records::BatchBuilder;
use ottla_storage::damage::Found;
use ottla_storage::stopped::{OpenOptions, StoppedLogs};
use ottla_storage::{CrashKind, FaultPlan, Operation};
use ottla_storage_api::log::{LogConfig, LogRepair};

use super::fixture::{END, Harm, Moment, Replica, Topic};
use crate::support::*;

const BOUNDS: &str = "ottla.bounds";
const POWER_LOSS: CrashKind = CrashKind::Power { reorders_dir_entries: true };

/// Deletes the `.log` file `segment` and all other files with its base offset.
fn delete_segment(replica: &Replica, segment: &str) {
    for name in replica.files("").iter().filter(|name| name.starts_with(&segment[..20])) {
        replica.harm(name, Harm::Delete);
    }
}

fn base_of(segment: &str) -> i64 {
    segment[..20].parse().unwrap()
}

fn is_damaged_while_stopped(replica: &Replica) -> bool {
    let disk = replica.disk.copy();
    let logs = StoppedLogs::open(&disk, &replica.path(""), OpenOptions::default()).unwrap();
    logs.segments.iter().flat_map(|it| it.scan(&disk).unwrap()).any(|found| matches!(found, Found::Damage(_)))
}

#[test]
fn segments_that_are_missing_with_all_their_files_are_fetched_again() {
    for topic in [Topic::Plain, Topic::Compacted] {
        let source = Replica::new(topic);
        let segments = source.files(".log");
        for moment in [Moment::Stopped, Moment::Crashed] {
            for missing in [0..1, 0..3, 1..2, 1..4] {
                let context = format!("{topic:?}, {moment:?}, {missing:?}");
                let mut replica = source.damaged(moment, |it| {
                    segments[missing].iter().for_each(|segment| delete_segment(it, segment));
                    assert!(is_damaged_while_stopped(it), "{context}");
                });
                assert_eq!(replica.state.log_start_offset, at(0), "{context}");
                replica.assert_reads_are_right(&source, &context);
                replica.heal(&[&source]);
                replica.assert_matches(&source, &context);
                assert!(replica.files(".log").starts_with(&segments));
            }
        }
    }
}

#[test]
fn a_compacted_segment_that_was_truncated_between_batches_is_detected_without_its_indexes() {
    let source = Replica::new(Topic::Compacted);
    for moment in [Moment::Stopped, Moment::Crashed] {
        for file in &source.files(".log")[..3] {
            for len in source.boundaries(file) {
                let context = format!("{moment:?}, {len} bytes of {file}");
                let replica = source.damaged(moment, |it| {
                    it.harm(file, Harm::Truncate(len));
                    it.harm(&file.replace(".log", ".index"), Harm::Delete);
                    it.harm(&file.replace(".log", ".timeindex"), Harm::Delete);
                    assert!(is_damaged_while_stopped(it), "{context}");
                });
                // The first start has replaced the bounds.
                let mut replica = replica.restart(POWER_LOSS);
                replica.assert_reads_are_right(&source, &context);
                replica.heal(&[&source]);
                replica.assert_matches(&source, &context);
            }
        }
    }
}

#[test]
fn a_damaged_log_start_offset_checkpoint_neither_deletes_nor_restores_records() {
    for start in [0, 3] {
        let source = Replica::new(Topic::Plain);
        source.node().advance_log_start(LOG, at(start)).unwrap();
        for moment in [Moment::Stopped, Moment::Crashed] {
            for wrong in [1, 5, END - 1, END + 100] {
                let replica = source.damaged(moment, |it| {
                    it.overwrite("../log-start-offset-checkpoint", format!("0\n1\nt 0 {wrong}\n").as_bytes());
                });
                assert_eq!(replica.state.log_start_offset, at(start));
                replica.assert_matches(&source, &format!("{moment:?}, {wrong} instead of {start}"));
            }
        }
    }
}

#[test]
fn damaged_or_missing_bounds_change_nothing_and_are_written_again() {
    let source = Replica::new(Topic::Compacted);
    source.node().advance_log_start(LOG, at(3)).unwrap();
    let len = source.len(BOUNDS);
    for moment in [Moment::Running, Moment::Stopped, Moment::Crashed] {
        let local = (0..len).step_by(3).flat_map(|at| [Harm::Flip(at), Harm::Truncate(at)]);
        for harm in local.chain([Harm::Zero(0), Harm::Unreadable(0), Harm::Delete]) {
            let context = format!("{moment:?}, {harm:?}");
            let mut replica = source.damaged(moment, |it| it.harm(BOUNDS, harm));
            assert_eq!((replica.state.log_start_offset, replica.damage()), (at(3), vec![]), "{context}");
            replica.heal(&[]);
            replica.assert_matches(&source, &context);
            let replica = replica.damaged(Moment::Crashed, |it| delete_segment(it, &it.files(".log")[1]));
            assert_ne!(replica.damage(), [], "{context}");
        }
    }
}

/// Apache Kafka removes the `.deleted` files when it loads a log, and leaves `ottla.bounds` as it is.
#[test]
fn bounds_are_ignored_after_another_broker_has_used_the_log() {
    let outdated = Replica::new(Topic::NotYetCompacted).content(BOUNDS);
    let source = Replica::new(Topic::Compacted);
    let start = at(base_of(&source.files(".log")[1]) + 1);
    source.node().advance_log_start(LOG, start).unwrap();
    source.node().apply_retention(LOG, Timestamp::new(0)).unwrap();
    for moment in [Moment::Stopped, Moment::Crashed] {
        source.damaged(moment, |it| {
            it.overwrite(BOUNDS, &outdated);
            it.files(".deleted").iter().for_each(|name| it.harm(name, Harm::Delete));
            assert!(!is_damaged_while_stopped(it));
            for steps in 1.. {
                let disk = it.disk.copy();
                disk.set_faults(FaultPlan { stop_after: Some(steps), ..FaultPlan::default() });
                let node = Harness::on(&disk).try_start_on(&["d0"]);
                let is_complete = node.is_ok_and(|node| node.open(&open_request(LOG, "t", config())).is_ok());
                let replica = Replica::start(disk.crash(CrashKind::Process), Topic::Compacted);
                assert_eq!((replica.state.log_start_offset, replica.damage()), (start, vec![]), "{steps} steps");
                assert_eq!(read_all(replica.node(), start), read_all(source.node(), start));
                if is_complete {
                    break;
                }
            }
        });
    }
}

#[test]
fn a_deletion_is_durable_without_the_checkpoints_of_other_logs() {
    let replica = Replica::new(Topic::Plain);
    let failing = vec![(Operation::Write, "offset-checkpoint".to_owned())];
    replica.disk.set_faults(FaultPlan { failing, ..FaultPlan::default() });
    replica.node().advance_log_start(LOG, at(3)).unwrap();
    assert_eq!(replica.restart(POWER_LOSS).state.log_start_offset, at(3));
    let mut replica = Replica::new(Topic::Plain);
    let failing = vec![(Operation::Write, "offset-checkpoint".to_owned())];
    replica.disk.set_faults(FaultPlan { failing, ..FaultPlan::default() });
    replica.node().configure(LOG, LogConfig { retention_bytes: Some(2000), ..config() }.into());
    let start = replica.node().apply_retention(LOG, Timestamp::new(0)).unwrap()[0].log_start_offset;
    replica = replica.restart(POWER_LOSS);
    assert_eq!((replica.state.log_start_offset, replica.damage()), (start, vec![]));
}

#[test]
fn a_crash_during_retention_on_a_full_disk_neither_undoes_a_deletion_nor_looks_like_damage() {
    let source = Replica::new(Topic::Plain);
    for steps in 1.. {
        let replica = source.damaged(Moment::Running, |_| {});
        replica.node().advance_log_start(LOG, at(3)).unwrap();
        replica.node().configure(LOG, LogConfig { retention_bytes: Some(2000), ..config() }.into());
        let capacity_bytes = Some(used(&replica.disk));
        replica.disk.set_faults(FaultPlan { capacity_bytes, stop_after: Some(steps), ..FaultPlan::default() });
        let removed = replica.node().apply_retention(LOG, Timestamp::new(0));
        let replica = replica.restart(POWER_LOSS);
        let start = replica.state.log_start_offset;
        assert!(start >= at(3) && replica.damage().is_empty(), "{steps} steps: {:?}", replica.state);
        assert_eq!(read_all(replica.node(), start), read_all(source.node(), start));
        if let Ok(removed) = removed {
            assert_eq!(start, removed[0].log_start_offset);
            break;
        }
    }
}

#[test]
fn an_emptied_log_keeps_the_epoch_of_its_last_record() {
    // Epoch 3 starts at offset 54.
    for (start, epoch) in [(END, 3), (60, 3), (54, 2)] {
        let replica = Replica::new(Topic::Plain);
        replica.node().advance_log_start(LOG, at(start)).unwrap();
        replica.node().truncate(LOG, at(start)).unwrap();
        let expected = [(LeaderEpoch::new(epoch), at(start - 1))];
        assert_eq!(replica.state.derived.epochs().entries(), expected);
        replica.harm("leader-epoch-checkpoint", Harm::Delete);
        assert_eq!(replica.restart(POWER_LOSS).state.derived.epochs().entries(), expected);
    }
}

#[test]
fn a_missing_first_segment_is_damage_even_if_it_was_not_flushed() {
    let replica = Replica::start(ottla_storage::MemDisk::new(1), Topic::Plain);
    let end = fill(replica.node(), 0, 18);
    let segments = replica.files(".log");
    delete_segment(&replica, &segments[0]);
    let replica = replica.restart(CrashKind::Process);
    assert_eq!((replica.state.log_start_offset, replica.state.log_end_offset), (at(0), at(end)));
    assert_eq!(replica.damage().first(), Some(&(0..base_of(&segments[1]))));
}

#[test]
fn a_changed_leader_epoch_checkpoint_never_reaches_the_engine() {
    let source = Replica::new(Topic::Plain);
    let file = "leader-epoch-checkpoint";
    for moment in [Moment::Stopped, Moment::Crashed] {
        for position in 0..source.len(file) {
            let mut replica = source.damaged(moment, |it| it.disk.flip_bit(&it.path(file), position, 0).unwrap());
            assert_eq!(replica.state.derived.epochs(), source.state.derived.epochs(), "{moment:?}, byte {position}");
            replica.heal(&[]);
            assert_eq!(replica.content(file), source.content(file), "{moment:?}, byte {position}");
        }
    }
}

#[test]
fn without_bounds_the_indexes_reveal_a_missing_first_segment() {
    let source = Replica::new(Topic::Plain);
    let mut replica = source.damaged(Moment::Crashed, |it| {
        it.harm(BOUNDS, Harm::Delete);
        it.harm(&it.files(".log")[0], Harm::Delete);
        it.overwrite("../recovery-point-offset-checkpoint", b"0\n1\nt 0 0\n");
    });
    assert_eq!(replica.state.log_start_offset, at(0));
    replica.heal(&[&source]);
    replica.assert_matches(&source, "after the repair");
}

#[test]
fn an_old_copy_of_the_bounds_does_not_undo_a_deletion() {
    for start in [3, 30, END] {
        let source = Replica::new(Topic::Plain);
        let old = source.content(BOUNDS);
        source.node().advance_log_start(LOG, at(start)).unwrap();
        source.node().apply_retention(LOG, Timestamp::new(0)).unwrap();
        let replica = source.damaged(Moment::Stopped, |it| {
            it.overwrite(BOUNDS, &old);
            assert!(!is_damaged_while_stopped(it));
        });
        assert_eq!((replica.state.log_start_offset, replica.damage()), (at(start), vec![]));
    }
}

#[test]
fn the_bounds_of_another_log_delete_nothing() {
    for (topic, log) in [("u", log_id(5)), ("t", LogId { partition: PartitionId::new(1), ..LOG })] {
        let source = Replica::new(Topic::Plain);
        source.node().open(&open_request(log, topic, config())).unwrap();
        source.node().truncate_fully(log, at(30)).unwrap();
        let foreign = source.content(&format!("../{topic}-{}/{BOUNDS}", log.partition));
        source.damaged(Moment::Crashed, |it| it.overwrite(BOUNDS, &foreign)).assert_matches(&source, topic);
    }
}

#[test]
fn gaps_that_a_repair_has_copied_outlast_the_policy() {
    let source = Replica::new(Topic::Compacted);
    for topic in [Topic::NotYetCompacted, Topic::Plain] {
        let mut replica =
            Replica::new(topic).damaged(Moment::Stopped, |replica| delete_segment(replica, &replica.files(".log")[1]));
        replica.heal(&[&source]);

        if topic == Topic::Plain {
            // This replica has missed the compaction. The broker confirms the gap once it has asked all replicas.
            let from = at(replica.damage()[0].start);
            let records = BatchBuilder::new().base_offset(from).last_offset_delta(0).build();
            replica.node().repair(&LogRepair { log: LOG, from, records }).unwrap();
            replica.heal(&[&source]);
        }

        let mut replica = Replica::start(replica.disk.crash(POWER_LOSS), Topic::Plain);
        replica.heal(&[]);
        assert_eq!((replica.damage(), replica.committed_values()), (vec![], source.committed_values()), "{topic:?}");
    }
}
