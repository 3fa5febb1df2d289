//! Log placement, and log directories that are unreadable or no longer configured.

use std::cell::RefCell;
use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage::{FaultPlan, LogManager, LogManagerConfig, MemDisk, Operation};
use ottla_storage_api::log::{LogOpen, StorageErrorKind};

use crate::support::*;

on_both_disks!(opening_an_open_log_does_not_recreate_it, deleted_topic_in_another_log_dir_is_not_mistaken_for_the_log);

fn opening_an_open_log_does_not_recreate_it(harness: &Harness) {
    let manager = harness.start();
    open(&manager, small_config());
    append_to(&manager, LOG, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
    let all = read_all(&manager, Offset::ZERO);
    let state = open(&manager, small_config());
    assert_eq!((state.created, state.log_end_offset.get()), (false, 1));
    assert_eq!(read_all(&manager, Offset::ZERO), all);
}

/// Starts a node with `LOG` in log directory `a` and another log in `b`.
fn two_log_dirs() -> (Harness, LogManager, LogId) {
    let harness = Harness::on(&MemDisk::new(3));
    let manager = harness.try_start_on(&["a", "b"]).unwrap();
    open(&manager, small_config());
    let other = log_id(2);
    manager.open(&open_request(other, "other", small_config())).unwrap();
    append_to(&manager, LOG, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
    (harness, manager, other)
}

#[test]
fn unreadable_log_dir_is_offline_at_startup() {
    let (harness, manager, other) = two_log_dirs();
    let log_dir = manager.describe_log_dirs()[1].id;
    manager.stop(1).unwrap();
    drop(manager);
    let memory = harness.memory.as_ref().unwrap();
    memory.set_faults(FaultPlan { failing: vec![(Operation::Open, "/b/".to_owned())], ..FaultPlan::default() });
    let manager = harness.try_start_on(&["a", "b"]).unwrap();
    assert_eq!(manager.describe_log_dirs().iter().map(|it| it.is_online).collect::<Vec<_>>(), [true, false]);
    for is_led_elsewhere in [false, true] {
        let open_other = LogOpen {
            log_dir: Some(log_dir),
            has_remote_leader: is_led_elsewhere,
            ..open_request(other, "other", small_config())
        };
        let error = manager.open(&open_other).unwrap_err();
        assert_eq!(error.kind, StorageErrorKind::Offline, "the log must not be re-created in another directory");
    }
    assert_eq!(open(&manager, small_config()).log_end_offset.get(), 1);
}

#[test]
fn reordering_log_dirs_does_not_create_a_second_metadata_log() {
    let harness = Harness::memory();
    let metadata = open_request(LogId::METADATA, "__cluster_metadata", small_config());
    harness.start_on(&["a", "b"]).open(&metadata).unwrap();
    assert!(harness.start_on(&["a", "b"]).scan().is_ok());
    let reason = harness.start_on(&["b", "a"]).scan().unwrap_err().detail;
    assert!(reason.contains("set metadata.log.dir=/data/a"), "{reason}");
    let manager_config =
        LogManagerConfig { metadata_log_dir: Some(harness.root.join("a")), ..harness.manager_config(&["b", "a"]) };
    assert!(LogManager::start(Arc::clone(&harness.disk), manager_config, &mut ids()).unwrap().scan().is_ok());
}

#[test]
fn log_is_not_recreated_while_its_log_dir_is_not_configured() {
    let (harness, manager, other) = two_log_dirs();
    let log_dir = Some(manager.describe_log_dirs()[1].id);
    append_to(&manager, other, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
    manager.stop(1).unwrap();
    drop(manager);
    let open_other = LogOpen { log_dir, ..open_request(other, "other", small_config()) };
    let manager = harness.start_on(&["a"]);
    let error = manager.open(&open_other).unwrap_err();
    assert!(error.kind == StorageErrorKind::Offline && error.detail.contains("log.dirs"), "{error:?}");
    drop(manager);
    assert_eq!(harness.start_on(&["a", "b"]).open(&open_other).unwrap().log_end_offset.get(), 1);
}

#[test]
fn follower_recreates_log_whose_log_dir_is_not_configured() {
    let (harness, manager, other) = two_log_dirs();
    let log_dir = Some(manager.describe_log_dirs()[1].id);
    append_to(&manager, other, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
    manager.stop(1).unwrap();
    drop(manager);
    let open_other = LogOpen { log_dir, has_remote_leader: true, ..open_request(other, "other", small_config()) };
    let manager = harness.start_on(&["a"]);
    let state = manager.open(&open_other).unwrap();
    assert_eq!((state.created, state.log_dir), (true, manager.describe_log_dirs()[0].id));
}

#[test]
fn outdated_copy_of_a_recreated_log_becomes_a_stray_when_its_log_dir_returns() {
    for order in [["a", "b"], ["b", "a"]] {
        let (harness, manager, other) = two_log_dirs();
        let [a, b] = [0, 1].map(|index| manager.describe_log_dirs()[index].id);
        let open_in =
            |id| LogOpen { log_dir: Some(id), has_remote_leader: true, ..open_request(other, "other", small_config()) };
        manager.stop(1).unwrap();
        drop(manager);
        let manager = harness.start_on(&["a"]);
        manager.open(&open_in(b)).unwrap();
        append_to(&manager, other, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
        manager.stop(2).unwrap();
        drop(manager);

        let manager = harness.start_on(&order);
        manager.scan().unwrap();
        let state = manager.open(&open_in(a)).unwrap();
        assert_eq!((state.log_dir, state.log_end_offset.get()), (a, 1), "{order:?}");
        let strays = manager.take_new_strays();
        assert!(matches!(&strays[..], [stray] if stray.starts_with(harness.root.join("b"))), "{strays:?}");
    }
}

/// A topic is deleted and re-created while one log directory is absent. When that directory comes back, it still holds
/// the deleted topic's log.
fn deleted_topic_in_another_log_dir_is_not_mistaken_for_the_log(harness: &Harness) {
    // The order of `log.dirs` must not matter.
    for (at, order) in [["a", "b", "c"], ["a", "c", "b"], ["b", "a", "c"], ["c", "b", "a"]].into_iter().enumerate() {
        let log_dirs = order.map(|log_dir| format!("{at}{log_dir}"));
        let [_, b, c] = ["a", "b", "c"].map(|log_dir| format!("{at}{log_dir}"));
        let fresh = RefCell::new(ids());
        let start = |with: &[&String]| {
            let log_dirs: Vec<&str> =
                log_dirs.iter().filter(|candidate| with.contains(candidate)).map(String::as_str).collect();
            let manager_config = LogManagerConfig {
                metadata_log_dir: Some(harness.root.join(format!("{at}a"))),
                ..harness.manager_config(&log_dirs)
            };
            LogManager::start(Arc::clone(&harness.disk), manager_config, &mut *fresh.borrow_mut()).unwrap()
        };
        let id_of = |node: &LogManager, name: &str| {
            node.describe_log_dirs()
                .into_iter()
                .find(|candidate| candidate.path.ends_with(name))
                .map(|candidate| candidate.id)
        };
        let a = format!("{at}a");
        let put = |without: &str, log, log_dir: &str| {
            let with: Vec<&String> = log_dirs.iter().filter(|candidate| *candidate != without).collect();
            let node = start(&with);
            node.open(&LogOpen { log_dir: id_of(&node, log_dir), ..open_request(log, "t", small_config()) }).unwrap();
            append_to(&node, log, vec![Content::with_timestamps(&[1]).batch(Offset::ZERO, 0)]).unwrap();
            node.stop(1).unwrap();
        };
        let deleted = log_id(2);
        let log = log_id(3);
        put(&c, deleted, &b);
        put(&b, log, &c);
        // It must not matter whether the controller has assigned a directory, or whether the old log is already a
        // stray.
        for is_assigned in [true, false] {
            let node = start(&[&a, &b, &c]);
            let log_dir = if is_assigned { id_of(&node, &c) } else { None };
            let state = node.open(&LogOpen { log_dir, ..open_request(log, "t", small_config()) }).unwrap();
            assert_eq!((state.created, state.log_end_offset.get()), (false, 1), "{order:?}");
            assert_eq!(Some(state.log_dir), id_of(&node, &c));
            node.stop(1).unwrap();
        }
        let node = start(&[&a, &b, &c]);
        node.scan().unwrap();
        node.mark_stray(deleted).unwrap();
        let state = node.open(&open_request(log, "t", small_config())).unwrap();
        assert_eq!((state.created, state.log_end_offset.get()), (false, 1), "{order:?}");
    }
}

#[test]
fn directory_with_a_metadata_log_is_not_formatted_again() {
    let harness = Harness::memory();
    drop(harness.start());
    let dir = harness.root.join("d0");
    harness.disk.create_dir_all(&dir.join("__cluster_metadata-0")).unwrap();
    harness.disk.open(&dir.join("__cluster_metadata-0/quorum-state"), ottla_storage::FileMode::Create).unwrap();
    harness.disk.remove_file(&dir.join("meta.properties")).unwrap();
    let error = harness.try_start_on(&["d0"]).map(drop).unwrap_err();
    assert!(error.0.contains("no meta.properties"), "{error}");
    assert!(harness.disk.file_len(&dir.join("meta.properties")).is_err());
}

#[test]
fn separate_metadata_log_dir_holds_no_partitions() {
    let harness = Harness::memory();
    let config =
        LogManagerConfig { metadata_log_dir: Some(harness.root.join("meta")), ..harness.manager_config(&["a"]) };
    let start = || LogManager::start(Arc::clone(&harness.disk), config.clone(), &mut ids()).unwrap();
    let node = start();
    node.open(&open_request(LogId::METADATA, "__cluster_metadata", small_config())).unwrap();
    for (id, topic) in [(2, "x"), (3, "y"), (4, "z")] {
        node.open(&open_request(log_id(id), topic, small_config())).unwrap();
    }
    assert_eq!(node.describe_log_dirs().iter().map(|it| it.logs.len()).collect::<Vec<_>>(), [3]);
    node.stop(7).unwrap();
    drop(node);
    // Apache Kafka writes no marker in that directory.
    harness.disk.remove_file(&harness.root.join("meta/.kafka_cleanshutdown")).unwrap();
    let scan = start().scan().unwrap();
    assert_eq!((scan.log_dirs.len(), scan.logs.len(), scan.clean_broker_epoch), (1, 3, Some(7)));
    assert!(harness.names("meta").contains(&"__cluster_metadata-0".to_owned()));
}

#[test]
fn log_moved_by_hand_keeps_its_checkpointed_offsets() {
    let (harness, manager, _) = two_log_dirs();
    let [a, b] = [0, 1].map(|index| manager.describe_log_dirs()[index].id);
    let end = fill(&manager, 1, 20);
    manager.update_high_watermark(LOG, at(end - 2));
    manager.advance_log_start(LOG, at(3)).unwrap();
    manager.stop(1).unwrap();
    drop(manager);
    harness.disk.rename(&harness.root.join("a/t-0"), &harness.root.join("b/t-0")).unwrap();
    // The second start follows a crash.
    for _ in 0..2 {
        let manager = harness.start_on(&["a", "b"]);
        let state = manager.open(&LogOpen { log_dir: Some(a), ..open_request(LOG, "t", small_config()) }).unwrap();
        let found = (state.log_dir, state.log_start_offset, state.high_watermark, state.log_end_offset);
        assert_eq!(found, (b, at(3), at(end - 2), at(end)));
    }
}
