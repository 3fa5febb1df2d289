//! Tiered storage, backups and `ottla restore`, with a directory as the store.

mod disasters;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::testkit::{Client, Node, Process, TempDir, batch, command, eventually, exit, run_json, wait_until};

/// The test records have old timestamps, which must not roll a segment.
const TIERED: &[(&str, &str)] = &[
    ("remote.storage.enable", "true"),
    ("segment.bytes", "1048576"),
    ("segment.ms", "9000000000000"),
    ("local.retention.bytes", "1"),
];
/// The number of records that fill three segments.
const RECORDS: u8 = 30;

/// A store, and the data directories of the nodes that use it.
struct Site(TempDir);

impl Site {
    fn new() -> Self {
        let site = Self(TempDir::new("remote"));
        fs::create_dir(site.0.join("bucket")).unwrap();
        site
    }

    fn start(&self, data: &str, args: &[&str]) -> Node {
        let url = format!("--set=ottla.remote.storage.url={}", self.0.join("bucket"));
        let settings = [
            "--set=log.retention.check.interval.ms=100",
            "--set=log.retention.ms=-1",
            "--set=remote.log.manager.task.interval.ms=100",
            "--set=offsets.topic.num.partitions=2",
            "--set=rlmm.config.remote.log.metadata.topic.num.partitions=2",
        ];
        Node::start_on(&self.0.join(data), &[&[&*url], &settings[..], args].concat())
    }

    /// Starts a node with the topics `tiered` and `plain`, and waits until the first records are only remote.
    fn start_source(&self) -> Node {
        let node = self.start("source", &["--set=ottla.backup.interval.ms=200"]);
        let mut client = Client::connect(node.kafka);
        for (topic, configs) in [("tiered", TIERED), ("plain", &[])] {
            client.create_topic(topic, configs);
            for value in 0..RECORDS {
                client.produce(topic, batch(&[vec![value; 100_000]])).unwrap().unwrap();
            }
        }
        wait_until(|| describe(&node, "tiered")["local_log_start_offset"].as_i64() >= Some(20));
        node
    }

    /// Returns the exit code and all output of `ottla restore`.
    fn restore(&self, data: &str, args: &[&str]) -> (i32, String) {
        self.on_store(&["restore", "--data", &self.0.join(data)], args)
    }

    /// Returns the exit code and all output of a command that takes the store's URL.
    fn on_store(&self, name: &[&str], args: &[&str]) -> (i32, String) {
        let output = command(name).arg(self.0.join("bucket")).args(args).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    /// Returns the size of each object.
    fn objects(&self) -> BTreeMap<PathBuf, u64> {
        fn list(dir: &Path, objects: &mut BTreeMap<PathBuf, u64>) {
            for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
                match entry.metadata() {
                    Ok(file) if file.is_file() => drop(objects.insert(entry.path(), file.len())),
                    _ => list(&entry.path(), objects),
                }
            }
        }
        let mut objects = BTreeMap::new();
        list(Path::new(&self.0.join("bucket")), &mut objects);
        // A kill can leave the temporary file of an upload.
        objects.retain(|path, _| !path.to_str().unwrap().contains('#'));
        objects
    }

    /// Returns the objects with batches whose key contains `text`.
    fn logs(&self, text: &str) -> Vec<PathBuf> {
        let is_match = |path: &PathBuf| path.to_str().is_some_and(|it| it.contains(text) && it.ends_with(".log"));
        self.objects().into_keys().filter(is_match).collect()
    }
}

fn run(node: &Node, args: &[&str]) -> (i32, Value) {
    run_json(&[args, &["-b", &node.kafka.to_string()]].concat())
}

fn describe(node: &Node, topic: &str) -> Value {
    run(node, &["topic", "describe", topic]).1[0]["partitions"][0].clone()
}

/// Counts the records, after checking that the first byte of each is its offset.
fn count_records(node: &Node, topic: &str) -> u8 {
    let mut client = Client::connect(node.kafka);
    let end = describe(node, topic)["high_watermark"].as_u64().unwrap();
    let mut next = 0;
    wait_until(|| {
        for (offset, value) in client.fetch(topic, next.into()).unwrap() {
            assert_eq!((offset, value[0]), (next.into(), next));
            next += 1;
        }
        u64::from(next) == end
    });
    next
}

/// Waits until the backup has everything that was written so far.
fn await_backup(node: &Node) {
    let started = std::time::Instant::now();
    wait_until(|| {
        let elapsed = started.elapsed().as_secs_f64();
        node.metrics().get("ottla_backup_lag_seconds").is_some_and(|lag| *lag < elapsed)
    });
}

/// Returns the problems that `ottla cluster health` lists, as JSON text.
fn problems(node: &Node) -> String {
    let (_, items) = run(node, &["cluster", "health"]);
    assert!(items.is_array(), "the health check has no result");
    items.to_string()
}

#[test]
fn remote_records_are_served_after_a_restart_and_deleted_with_their_topic() {
    let site = Site::new();
    assert!(site.start_source().stop().success());
    // The backup would hold the segments.
    fs::remove_dir_all(site.0.join("bucket/ottla")).unwrap();
    // A tiered topic does not inherit compaction, which would end its tiering.
    let node = site.start("source", &["--set=log.cleanup.policy=compact,delete", "--set=ottla.backup.interval.ms=0"]);
    wait_until(|| describe(&node, "tiered")["uploaded_end_offset"].as_i64() >= Some(20));
    // The time lag needs a remote record.
    assert_eq!(run(&node, &["group", "seek", "late", "--create", "--to", "0", "-t", "tiered", "--yes"]).0, 0);
    wait_until(|| run(&node, &["group", "lag", "late"]).1[0]["lag_ms"].is_i64());
    assert_eq!(count_records(&node, "tiered"), RECORDS);
    // The plans of destructive changes count the remote records too.
    let plan = |change: &[&str]| {
        let args = ["config", "set", "-t", "tiered", "--dry-run", "-b", &node.kafka.to_string()];
        String::from_utf8(command(&args).args(change).output().unwrap().stdout).unwrap()
    };
    wait_until(|| plan(&["retention.bytes=2MiB", "cleanup.policy=delete"]).contains("will now delete up to"));
    assert!(
        plan(&["remote.storage.enable=false", "remote.log.delete.on.disable=true"]).contains("tiering off deletes")
    );
    assert_eq!(run(&node, &["topic", "delete", "tiered", "--yes"]).0, 0);
    wait_until(|| site.logs("/tiered-").is_empty());
}

#[test]
fn a_failing_store_is_reported_and_deletes_no_local_segment() {
    let site = Site::new();
    let node = site.start_source();
    let bucket = site.0.join("bucket");
    let moved = site.0.join("moved");
    // The node is paused, so that it cannot create the directory again in between.
    let paused = |change: &dyn Fn() -> std::io::Result<()>| {
        node.signal(Signal::STOP);
        change().unwrap();
        node.signal(Signal::CONT);
    };
    paused(&|| fs::rename(&bucket, &moved).and_then(|()| fs::write(&bucket, "")));
    let mut client = Client::connect(node.kafka);
    for value in RECORDS..2 * RECORDS {
        client.produce("tiered", batch(&[vec![value; 100_000]])).unwrap().unwrap();
    }
    wait_until(|| ["remote_storage_failing", "backup_overdue"].iter().all(|kind| problems(&node).contains(kind)));
    assert_eq!(run(&node, &["doctor"]).0, 10);
    assert_eq!(describe(&node, "tiered")["local_log_start_offset"], 20);
    paused(&|| fs::remove_file(&bucket).and_then(|()| fs::rename(&moved, &bucket)));
    wait_until(|| describe(&node, "tiered")["local_log_start_offset"].as_i64() >= Some(50));
    assert_eq!(count_records(&node, "tiered"), 2 * RECORDS);
    wait_until(|| problems(&node) == "[]");
}

#[test]
fn a_store_without_the_earlier_segments_gets_no_uploads() {
    let site = Site::new();
    assert!(site.start_source().stop().success());
    fs::rename(site.0.join("bucket"), site.0.join("unmounted")).unwrap();
    fs::create_dir(site.0.join("bucket")).unwrap();
    let node = site.start("source", &[]);
    let mut client = Client::connect(node.kafka);
    for value in RECORDS..2 * RECORDS {
        client.produce("tiered", batch(&[vec![value; 100_000]])).unwrap().unwrap();
    }
    wait_until(|| problems(&node).contains("Check ottla.remote.storage.url"));
    assert_eq!(site.logs("/tiered-"), [] as [PathBuf; 0]);

    assert!(node.stop().success());
    fs::remove_dir_all(site.0.join("bucket")).unwrap();
    fs::rename(site.0.join("unmounted"), site.0.join("bucket")).unwrap();
    assert_eq!(count_records(&site.start("source", &[]), "tiered"), 2 * RECORDS);
}

#[test]
fn a_restored_cluster_has_the_same_offsets_and_modifies_the_store_only_once_the_source_is_gone() {
    let site = Site::new();
    let source = site.start_source();
    assert_eq!(run(&source, &["group", "seek", "g", "--create", "--topic", "plain", "--to", "7", "--yes"]).0, 0);
    let id = run(&source, &["topic", "describe", "plain"]).1[0]["id"].clone();
    await_backup(&source);
    source.kill();
    let objects = site.objects();

    assert_eq!(site.restore("restored", &["--dry-run"]).0, exit::SUCCESS);
    assert!(!Path::new(&site.0.join("restored")).exists());
    let (code, output) = site.restore("restored", &["--brokers=2"]);
    assert_eq!(code, exit::SUCCESS, "{output}");
    assert!(site.restore("restored", &[]).1.contains("the data directory is in use"));
    let node = site.start("restored", &["--controller-port=0", "--set=ottla.backup.interval.ms=200"]);
    let _second = site.start("second", &["--join", &node.join_address()]);
    wait_until(|| describe(&node, "tiered")["uploaded_end_offset"].is_i64());
    assert_eq!(["tiered", "plain"].map(|topic| count_records(&node, topic)), [RECORDS; 2]);
    assert_eq!(run(&node, &["topic", "describe", "plain"]).1[0]["id"], id);
    assert_eq!(run(&node, &["group", "lag", "g"]).1[0]["lag_records"], json!(RECORDS - 7));
    let mut client = Client::connect(node.kafka);
    assert_eq!(client.produce("plain", batch(&[[RECORDS]])).unwrap(), Ok(RECORDS.into()));
    assert_eq!(run(&node, &["topic", "delete", "tiered", "--yes"]).0, 0);
    assert!(problems(&node).contains("remote_storage_read_only"));
    assert_eq!(site.objects(), objects);

    assert_eq!(run(&node, &["config", "set", "--cluster", "ottla.remote.storage.read.only=false"]).0, 0);
    wait_until(|| site.restore("other", &["--dry-run"]).1.contains("several clusters"));
    let later = site.objects();
    assert!(objects.iter().all(|(path, size)| later.get(path) == Some(size)), "the source's backup holds its objects");
}

#[test]
fn a_restore_names_lost_records_and_finishes_only_if_their_loss_is_accepted() {
    let site = Site::new();
    let source = site.start_source();
    assert_eq!(run(&source, &["group", "seek", "g", "--create", "--topic", "plain", "--to", "@latest", "--yes"]).0, 0);
    assert_eq!(run(&source, &["user", "create", "alice", "--generate"]).0, 0);
    await_backup(&source);
    // A running cluster replaces a backup that has disappeared.
    source.signal(Signal::STOP);
    fs::rename(site.0.join("bucket/ottla"), site.0.join("deleted")).unwrap();
    source.signal(Signal::CONT);
    await_backup(&source);
    wait_until(|| site.restore("restored", &["--dry-run"]).0 == exit::SUCCESS);
    source.kill();

    // Topics share packs, but only their first records consist of zeros.
    for pack in site.logs("/logs/") {
        let mut content = fs::read(&pack).unwrap();
        content.as_chunks_mut().0.iter_mut().filter(|chunk| **chunk == [0; 1000]).for_each(|chunk| chunk.fill(1));
        fs::write(pack, content).unwrap();
    }
    assert!(site.on_store(&["backup", "verify"], &[]).1.contains("Damaged: "));
    let (code, output) = site.restore("restored", &[]);
    assert!(code == exit::FAILURE && output.contains("Lost: plain-0, offsets 0 to 29"), "{output}");
    Process::start(&["--data", &site.0.join("restored")]).assert_fails(exit::FAILURE, "unfinished restore");

    fs::remove_file(&site.logs("/tiered-")[0]).unwrap();
    let (code, output) = site.restore("restored", &["--dry-run"]);
    assert!(code == exit::FAILURE && output.contains("Lost: tiered-0, offsets 0 to 9"), "{output}");
    assert_eq!(site.restore("restored", &["--accept-loss"]).0, exit::SUCCESS);
    Process::start(&["--data", &site.0.join("restored")]).assert_fails(exit::FAILURE, "no authorizer is set");
    fs::remove_file(site.0.join("restored/ottla.restricted")).unwrap();
    let node = site.start("restored", &[]);
    assert_eq!(describe(&node, "tiered")["log_start_offset"], 10);
    // The group must not skip the records that get the lost offsets.
    Client::connect(node.kafka).produce("plain", batch(&["new"])).unwrap().unwrap();
    assert_eq!(eventually(|| run(&node, &["group", "lag", "g"]).1[0]["lag_records"].as_i64()), 1);
}
