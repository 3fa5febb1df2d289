//! `ottla backup`, and `ottla restore` with the settings of static voters.

use std::fs;
use std::process::Command;

use crate::testkit::{Node, TempDir, command, exit, run_json, wait_until};

/// Runs a command, and checks its exit code and that its output contains `text`. Returns that output.
#[track_caller]
fn expect(line: &str, code: i32, text: &str) -> String {
    let output = command(&Vec::from_iter(line.split_whitespace())).output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && printed.contains(text), "{line}: {}\n{printed}", output.status);
    printed
}

fn start(store: &TempDir, args: &[&str]) -> Node {
    let url = format!("--set=ottla.remote.storage.url={}", store.path().display());
    Node::start(&[&[&url, "--set=rlmm.config.remote.log.metadata.topic.num.partitions=1"], args].concat())
}

#[test]
fn requests_return_once_they_are_served_and_otherwise_name_the_obstacle() {
    let store = TempDir::new("store");
    let data = TempDir::new("data");
    let node = start(&store, &["--data", &data.join("1"), "--controller-port=0", "--set=ottla.backup.interval.ms=0"]);
    let client = |line: &str, code, text| expect(&format!("{line} -b {}", node.kafka), code, text);
    let plan = format!("restore {} --dry-run", store.path().display());
    for line in ["backup", "backup status", "backup now", "backup purge --yes"] {
        client(line, exit::CHECK_FAILED, "backups are off");
    }
    client("config set --cluster ottla.backup.interval.ms=1h", exit::SUCCESS, "");
    for topic in ["first", "second"] {
        client(&format!("produce {topic} x --create"), exit::SUCCESS, "");
        client("backup now", exit::SUCCESS, "Complete up to");
        expect(&plan, exit::SUCCESS, topic);
    }
    let (code, status) = run_json(&["backup", "-b", &node.kafka.to_string()]);
    assert_eq!(code, exit::SUCCESS);
    let earlier = format!("{plan} --at @{}", status[0]["latest_at_ms"]);
    client("topic delete first --yes", exit::SUCCESS, "");
    client("backup purge", exit::UNSAFE, "--yes");
    client("backup purge --dry-run", exit::SUCCESS, "nothing was changed");
    client("backup now", exit::SUCCESS, "");
    expect(&earlier, exit::SUCCESS, "first");
    client("backup purge --yes", exit::SUCCESS, "");
    expect(&earlier, exit::FAILURE, "earliest time");

    let other_store = TempDir::new("store");
    let _second = start(&other_store, &["--data", &data.join("2"), "--join", &node.join_address()]);
    client("config set --cluster ottla.backup.interval.ms=500", exit::SUCCESS, "");
    wait_until(|| {
        let (code, status) = run_json(&["backup", "-b", &node.kafka.to_string()]);
        code == exit::CHECK_FAILED && status[0]["obstacles"].to_string().contains("broker 2 does not write")
    });
    client("backup now --max-wait 100ms", exit::TIMED_OUT, "broker");
}

#[test]
fn no_object_has_a_dynamic_password_and_a_restore_names_it() {
    let store = TempDir::new("store");
    let data = TempDir::new("data");
    let node = start(&store, &["--data", &data.join("source")]);
    let client = |line: &str| expect(&format!("{line} -b {}", node.kafka), exit::SUCCESS, "");
    client("config set --broker 1 listener.name.plaintext.ssl.key.password=hunter2 --force --yes");
    client("backup now");

    assert!(is_stored(&store, "ssl.key.password") && !is_stored(&store, "hunter2"));

    // The file is that of a node with --secure.
    fs::write(data.join("settings"), "listeners=SASL_SSL://:9092").unwrap();
    let restore = format!("restore {} --config {}", store.path().display(), data.join("settings"));
    let notice = "Set them again:\n  listener.name.plaintext.ssl.key.password of broker 1\n";
    expect(&format!("{restore} --data {}", data.join("restored")), exit::SUCCESS, notice);
}

#[test]
fn only_the_first_static_voter_is_restored_and_only_once() {
    let store = TempDir::new("store");
    let data = TempDir::new("data");
    let source = start(
        &store,
        &["--data", &data.join("source"), "--set=ottla.cluster.id=old", "--set=ottla.backup.interval.ms=500"],
    );
    wait_until(|| run_json(&["backup", "now", "-b", &source.kafka.to_string()]).0 == exit::SUCCESS);
    source.kill();
    let settings = "controller.quorum.voters=0@a:9093,1@b:9093,2@c:9093\n\
                    listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
                    controller.listener.names=CONTROLLER\nottla.cluster.id=new";
    fs::write(data.join("settings"), settings).unwrap();
    let restore = |id: i32, dir: &str, flags: &str, code, text| {
        let node = format!("--config {} --set node.id={id} --data {}", data.join("settings"), data.join(dir));
        expect(
            &format!("restore {} {node} --cluster-id old --source-is-gone {flags}", store.path().display()),
            code,
            text,
        );
    };
    restore(1, "1", "", exit::FAILURE, "restore only node 0");
    restore(1, "1", "--init", exit::SUCCESS, "Nothing to restore");
    restore(1, "source", "--init", exit::FAILURE, "in use");
    restore(0, "0", "--init --set ottla.cluster.id=old", exit::FAILURE, "id of its own");
    restore(0, "0", "", exit::FAILURE, "--set ottla.cluster.id=");
    restore(0, "0", "--init", exit::SUCCESS, "Restored as the cluster new");
    restore(0, "0", "", exit::FAILURE, "already restored");
    fs::remove_dir_all(store.join("ottla")).unwrap();
    restore(0, "0", "--init", exit::SUCCESS, "Nothing to restore");
}

/// A node with a backup, and otherwise the default intervals.
struct Site {
    node: Node,
    store: TempDir,
    data: TempDir,
}

impl Site {
    fn start(args: &[&str]) -> Self {
        let store = TempDir::new("store");
        let data = TempDir::new("data");
        let own = ["--data", &data.join("source"), "--set=ottla.backup.interval.ms=3600000"];
        Self { node: start(&store, &[&own, args].concat()), store, data }
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32, text: &str) -> String {
        expect(&format!("{line} -b {}", self.node.kafka), code, text)
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.expect(line, exit::SUCCESS, "")
    }

    /// Writes the values as one uncompressed batch.
    fn produce(&self, topic: &str, values: &str) {
        self.run(&format!("produce {topic} {values} --create -X linger.ms=1000 -X compression.type=none"));
    }

    /// Restores the cluster into the directory `restored`.
    #[track_caller]
    fn restore(&self, flags: &str, code: i32, text: &str) -> String {
        expect(
            &format!("restore {} --data {} {flags}", self.store.path().display(), self.data.join("restored")),
            code,
            text,
        )
    }

    fn start_restored(&self) -> Node {
        start(&self.store, &["--data", &self.data.join("restored"), FAST_RETENTION])
    }
}

const FAST_RETENTION: &str = "--set=log.retention.check.interval.ms=100";

fn is_stored(store: &TempDir, text: &str) -> bool {
    Command::new("grep").args(["-rq", text]).arg(store.path()).status().unwrap().success()
}

/// Returns the offsets and the values of a topic's records.
fn records(node: &Node, topic: &str) -> String {
    expect(&format!("consume {topic} -e -q -f %o=%v, -b {}", node.kafka), exit::SUCCESS, "")
}

#[test]
fn a_purge_removes_a_record_from_its_batch_and_the_rest_can_be_restored() {
    let site = Site::start(&[]);
    site.produce("orders", "CARD-4111 second third");
    site.run("backup now");
    site.run("topic trim orders --before 1 --yes");
    assert!(is_stored(&site.store, "CARD-4111"));

    site.expect("backup purge --yes", exit::SUCCESS, "No deleted record is left");

    assert!(!is_stored(&site.store, "CARD-4111"));
    site.run("restore --topic orders --as copy");
    assert_eq!(records(&site.node, "copy"), "1=second,2=third,");
    site.restore("", exit::SUCCESS, "");
    assert_eq!(records(&site.start_restored(), "orders"), "1=second,2=third,");
}

#[test]
fn a_purge_removes_the_values_of_tombstones_or_names_what_keeps_them() {
    let site = Site::start(&[]);
    site.run("topic create customers -c cleanup.policy=compact -c min.compaction.lag.ms=1d");
    site.produce("customers", "--key 42 CARD-4111");
    site.produce("customers", "--key 43 kept");
    site.run("backup purge --yes");

    site.run("produce customers --key 42 --tombstone");
    site.expect("backup purge --yes --max-wait 2s", exit::TIMED_OUT, "customers-0, and the topic's min.compaction");
    assert!(is_stored(&site.store, "CARD-4111"));

    site.run("config unset --topic customers min.compaction.lag.ms --yes");
    site.expect("backup purge --yes", exit::SUCCESS, "No deleted record is left");
    assert!(!is_stored(&site.store, "CARD-4111") && is_stored(&site.store, "kept"));
}

#[test]
fn a_purge_deletes_whole_tiered_segments_and_names_one_that_has_later_records() {
    let site = Site::start(&[FAST_RETENTION]);
    for topic in ["orders", "dropped"] {
        site.run(&format!("topic create {topic} -c remote.storage.enable=true -c local.retention.ms=1"));
    }
    let tier = |topic: &str, values: &str, end: i64| {
        site.produce(topic, values);
        wait_until(|| {
            let (_, topics) = run_json(&["topic", "describe", topic, "-b", &site.node.kafka.to_string()]);
            topics[0]["partitions"][0]["local_log_start_offset"] == end
        });
    };
    tier("dropped", "CARD-dropped", 1);
    tier("orders", "CARD-whole", 1);
    tier("orders", "CARD-shared second third", 4);
    tier("orders", "fourth", 5);
    site.run("topic delete dropped --yes");
    site.run("topic trim orders --before 2 --yes");

    let text = "offsets 1 to 1 of orders-0 share a tiered segment with 2 later records";
    let output = site.expect("backup purge --yes", exit::CHECK_FAILED, text);

    assert!(!is_stored(&site.store, "CARD-whole") && !is_stored(&site.store, "CARD-dropped"));
    let remedy = output.split("`ottla ").nth(1).unwrap().split('`').next().unwrap();
    expect(&format!("{remedy} --yes"), exit::SUCCESS, "");
    site.run("backup purge --yes");
    assert!(!is_stored(&site.store, "CARD"));
    assert_eq!(records(&site.node, "orders"), "4=fourth,");
}

#[test]
fn a_restore_stops_until_the_operator_keeps_or_drops_the_expired_records() {
    // The source has not run its retention yet.
    let site =
        Site::start(&["--set=log.initial.task.delay.ms=3600000", "--set=log.retention.check.interval.ms=3600000"]);
    site.produce("orders", "--timestamp -30d a b c");
    site.produce("orders", "d");
    site.run("config set --topic orders retention.bytes=1 --yes");
    site.produce("backfill", "--timestamp -30d e");
    site.run("backup now");
    let listed = "records, by retention.bytes";

    site.restore("--dry-run", exit::SUCCESS, listed);
    let output = site.restore("", exit::FAILURE, "--keep-expired to keep them, or --drop-expired");
    assert!(output.contains(listed) && !output.contains("backfill:"), "{output}");
    site.restore("--keep-expired", exit::SUCCESS, listed);
    let restored = site.start_restored();
    expect(&format!("config get retention.bytes --topic orders -b {}", restored.kafka), exit::SUCCESS, "-1");
    assert_eq!(records(&restored, "orders"), "0=a,1=b,2=c,3=d,");

    site.expect("restore --topic orders --as copy", exit::FAILURE, listed);
    site.expect("topic describe copy", exit::NOT_FOUND, "");
    site.expect("restore --topic orders --as copy --keep-expired", exit::SUCCESS, listed);
    site.expect("config get retention.bytes --topic copy", exit::SUCCESS, "-1");
    site.expect("restore --topic orders --as dropping --drop-expired", exit::SUCCESS, listed);
    assert!(!site.run("config get retention.bytes --topic dropping").contains("-1"));
    assert!(
        !site.run("restore --topic orders --as longer -c retention.bytes=1000000").contains("past their retention")
    );
}

#[test]
fn a_restored_topic_leaves_the_list_but_a_re_created_or_replaced_one_does_not() {
    let site = Site::start(&[]);
    let listed = || {
        site.run("backup now");
        let (_, topics) = run_json(&["backup", "deleted", "-b", &site.node.kafka.to_string()]);
        Vec::from_iter(topics.as_array().unwrap().iter().map(|topic| topic["offsets"].as_i64().unwrap()))
    };
    site.produce("orders", "a b");
    site.run("backup now");
    let output = site.run("topic delete orders --yes");
    let undo = output.split("To undo: ottla ").nth(1).unwrap().lines().next().unwrap();
    site.run("backup now");
    for line in ["topic describe orders", "consume orders", "config get --topic orders"] {
        site.expect(line, exit::NOT_FOUND, undo);
    }

    site.produce("orders", "c");
    assert_eq!(listed(), [2]);

    expect(&format!("{undo} --yes"), exit::SUCCESS, "");

    assert_eq!(listed(), [1]);
}
