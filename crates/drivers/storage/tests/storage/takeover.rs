//! Files that Apache Kafka leaves and Ottla does not use. A takeover preserves them, or fails without changing any
//! file.

use std::io::IoSlice;
use std::path::Path;

use ottla_protocol::ids::{LogId, Timestamp};
use ottla_storage::{FileMode, LogManager, LogManagerConfig, StartError, inspect_takeover};
use ottla_storage_api::log::StoredMetadata;

use crate::kafka_log_dir::{self, content, kafka_log_dir};
use crate::support::*;

const SEGMENT: &str = "log-0/00000000000000000000.log";

fn write(harness: &Harness, name: &str, bytes: &[u8]) {
    let path = harness.root.join("d0").join(name);
    harness.disk.create_dir_all(path.parent().unwrap()).unwrap();
    harness.disk.open(&path, FileMode::CreateEmpty).unwrap().write_at(0, &[IoSlice::new(bytes)]).unwrap();
}

fn inspect(harness: &Harness) -> Result<Option<StoredMetadata>, StartError> {
    let mutations = || harness.memory.as_ref().unwrap().mutation_count();
    let before = mutations();
    let result = inspect_takeover(harness.disk.as_ref(), &harness.manager_config(&["d0"]));
    assert_eq!(mutations(), before);
    result
}

#[test]
fn metadata_is_read_only_if_ottla_was_not_the_last_to_use_the_directory() {
    let harness = Harness::memory();
    assert_eq!(inspect(&harness), Ok(None));
    let config = LogManagerConfig { reserve_bytes: 1000, ..harness.manager_config(&["d0"]) };
    let node = LogManager::start(harness.disk.clone(), config, &mut ids()).unwrap();
    node.open(&open_request(LogId::METADATA, "__cluster_metadata", small_config())).unwrap();
    append_to(&node, LogId::METADATA, (0..30).map(|offset| batch(offset, &[1])).collect()).unwrap();
    node.write_snapshot(at(4), 1, b"snapshot").unwrap();
    assert_eq!(inspect(&harness), Ok(None));
    for name in [".lock", "ottla.reserve"] {
        harness.disk.remove_file(&harness.root.join("d0").join(name)).unwrap();
        let stored = inspect(&harness).unwrap().unwrap();
        assert_eq!(stored.snapshot, Some((at(4), 1, "snapshot".into())));
        assert_eq!(bases(&stored.batches.concat()), (4..30).collect::<Vec<_>>());
        write(&harness, name, b"");
    }
}

#[test]
fn old_message_formats_are_rejected_but_a_corrupt_magic_is_not() {
    // Messages without a key and with the value "a". The checksums are from zlib.
    let v0 = b"\0\0\0\0\0\0\0\0\0\0\0\x0f\x51\xdf\x3a\x32\0\0\xff\xff\xff\xff\0\0\0\x01a";
    let v1 = b"\0\0\0\0\0\0\0\0\0\0\0\x17\xd1\x9b\x09\xad\x01\0\0\0\0\0\0\0\0\x05\xff\xff\xff\xff\0\0\0\x01a";
    for message in [&v0[..], &v1[..]] {
        let harness = kafka_log_dir(&[]);
        write(&harness, SEGMENT, message);
        assert!(inspect(&harness).unwrap_err().0.contains("0.log has records in the message format v0 or v1"));
    }
    let harness = kafka_log_dir(&[]);
    harness.memory.as_ref().unwrap().flip_bit(&Path::new("/data/d0").join(SEGMENT), 16, 1).unwrap();
    assert!(inspect(&harness).is_ok());
    write(&harness, SEGMENT, &[0; 100]);
    assert!(inspect(&harness).is_ok(), "a preallocated segment is filled with zeros");
}

#[test]
fn unknown_files_and_the_files_of_unopened_logs_are_preserved() {
    let harness = kafka_log_dir(&[]);
    let names = [
        "bootstrap.checkpoint",
        "remote-log-index-cache/0_5kbnDM3fRXaoDD8lNwkTqw.index",
        "log-0/notes.txt",
        "log-0/remote_log_snapshot",
        "tiered-0/00000000000000000500.log",
        "tiered-0/00000000000000000400.index",
    ];
    names.iter().for_each(|name| write(&harness, name, b"kept"));
    write(&harness, "log-start-offset-checkpoint", b"0\n1\ntiered 0 0\n");
    let (node, _) = kafka_log_dir::open(&harness);
    assert_eq!(node.run_housekeeping(Timestamp::new(i64::MAX)), []);
    node.stop(1).unwrap();
    let read = |name| content(harness.disk.as_ref(), &harness.root.join("d0").join(name));
    assert_eq!(names.map(read), [b"kept"; 6]);
    assert_eq!(read("log-start-offset-checkpoint"), b"0\n1\ntiered 0 0\n");
}
