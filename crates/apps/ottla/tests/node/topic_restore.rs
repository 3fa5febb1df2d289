//! `ottla restore --topic` on three nodes, with a directory as the store.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use ottla_client::{AutoOffsetReset, Consumer, Producer, Record};
use serde_json::Value;

use crate::testkit::{Cluster, Process, TempDir, command, eventually, exit, http, run_json, wait_until};

struct Site {
    cluster: Cluster,
    dir: TempDir,
}

impl Site {
    fn start() -> Self {
        let dir = TempDir::new("topic-restore");
        fs::create_dir(dir.join("bucket")).unwrap();
        let args = [
            "--ephemeral",
            &format!("--set=ottla.remote.storage.url={}", dir.join("bucket")),
            "--set=ottla.backup.interval.ms=0",
            "--set=log.retention.check.interval.ms=100",
            "--set=log.cleaner.backoff.ms=100",
            "--set=remote.log.manager.task.interval.ms=100",
            "--set=group.initial.rebalance.delay.ms=0",
            "--set=default.replication.factor=3",
            "--set=offsets.topic.num.partitions=1",
            "--set=transaction.state.log.num.partitions=1",
            "--set=share.coordinator.state.topic.num.partitions=1",
            "--set=rlmm.config.remote.log.metadata.topic.num.partitions=1",
        ];
        Self { cluster: Cluster::launch(3, &args).await_brokers(), dir }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = command(&Vec::from_iter(line.split(' ')));
        if line.starts_with("restore") {
            command.arg(self.dir.join("bucket"));
        }
        command.args(["-b", self.cluster.bootstrap()]);
        command
    }

    /// Checks a command's exit code, and returns all its output.
    #[track_caller]
    fn expect(&self, code: i32, line: &str) -> String {
        let output = self.command(line).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {text}");
        text
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.expect(exit::SUCCESS, line)
    }

    fn json(&self, line: &str) -> Value {
        run_json(&Vec::from_iter(line.split(' ').chain(["-b", self.cluster.bootstrap()]))).1
    }

    /// Returns a field of each partition.
    fn partitions(&self, topic: &str, field: &str) -> Vec<i64> {
        eventually(|| {
            let topics = self.json(&format!("topic describe {topic}"));
            topics[0]["partitions"].as_array()?.iter().map(|it| it[field].as_i64()).collect()
        })
    }

    /// Returns the committed records, and the offsets of the partitions.
    fn contents(&self, topic: &str) -> (Vec<String>, [Vec<i64>; 2]) {
        let records = self.run(&format!("consume {topic} -e -q --isolation read-committed -f %p,%o,%d,%k,%v\\n"));
        let mut records = Vec::from_iter(records.lines().map(str::to_owned));
        records.sort();
        (records, ["log_start_offset", "high_watermark"].map(|field| self.partitions(topic, field)))
    }

    fn group_offset(&self, group: &str, topic: &str) -> Value {
        let plan = self.json(&format!("group seek {group} -t {topic} -p 0 --to @earliest --dry-run"));
        plan[0]["committed_offset"].clone()
    }

    /// Waits until the backup has everything that was written so far. The first call turns backups on, so that they
    /// lack the records that compaction has removed by then.
    fn await_backup(&self) {
        // With a short interval, a slow machine would report the completed backup as late.
        self.run("config set --cluster ottla.backup.interval.ms=60000 --yes");
        self.run("backup now --max-wait 2m");
    }

    /// Deletes a topic, and returns the arguments of the command that undoes it.
    fn delete(&self, topic: &str) -> String {
        let output = self.run(&format!("topic delete {topic} --yes"));
        output.split("To undo: ottla ").nth(1).unwrap().split(" -b ").next().unwrap().to_owned()
    }

    fn is_unfinished(&self) -> bool {
        self.json("cluster health").to_string().contains("unfinished_restores")
    }

    /// Returns the leader of the hidden topic that is being restored, which is the only node that reports it.
    fn leader_of_unfinished(&self) -> i32 {
        let ready = self.cluster.process().lines.expect("nodes are ready");
        for (id, address) in (1..).zip(ready["http"].as_str().unwrap().split(',')) {
            let (_, _, metrics) = http::get(address.parse().unwrap(), "/metrics", &[]);
            if metrics.contains(r#"kind="unfinished_restores""#) {
                return id;
            }
        }
        panic!("no node reports an unfinished restore");
    }
}

/// Returns the objects with the batches of tiered segments, in offset order.
fn segments(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path()) {
        if path.extension().is_some_and(|it| it == "log") {
            found.push(path);
        } else if !path.ends_with("ottla") {
            found.extend(segments(&path));
        }
    }
    found.sort();
    found
}

#[test]
fn a_restored_group_starts_at_the_beginning_of_the_partitions_that_were_new_to_it() {
    let site = Site::start();
    site.run("topic create orders -p 1");
    site.run("group seek early --create -t orders --to @latest --yes");
    site.run("topic add-partitions orders --total 2 --yes");
    site.run("group seek late --create -t orders -p 0 --to @latest --yes");
    site.run("produce orders -p 1 a");
    site.await_backup();

    site.run(&site.delete("orders"));

    let offset = |group| site.json(&format!("group seek {group} -t orders -p 1 --to @latest --dry-run"))[0].take();
    assert_eq!(offset("early")["committed_offset"], 0);
    assert_eq!(offset("late")["committed_offset"], Value::Null);
}

#[test]
fn an_interrupted_restore_stays_hidden_and_continues_after_a_failover() {
    let site = Site::start();
    let tiered = "-c remote.storage.enable=true -c internal.segment.bytes=1024 -c local.retention.bytes=1";
    site.run(&format!("topic create orders -p 3 {tiered}"));
    for value in 0..6 {
        site.run(&format!(
            "produce orders -p 0 --timestamp -2h -X compression.type=none -X linger.ms=100 {value:0300} {value:0301}"
        ));
    }
    site.run("produce orders -p 1 a b c");
    // The first log then starts inside a batch, the second is empty at offset 3, and the third was never used.
    site.run("topic trim orders -p 0,1 --before 3 --yes");
    site.run("group seek readers --create -t orders -p 0 --to 5 --yes");
    wait_until(|| site.partitions("orders", "local_log_start_offset")[0] >= 10);
    let original = site.contents("orders");
    assert_eq!(original.0.len(), 9);
    site.await_backup();
    assert!(site.expect(exit::FAILURE, "restore --topic orders").contains("--replace"));
    assert!(site.expect(exit::FAILURE, "restore --topic __consumer_offsets --as copy").contains("is internal"));
    assert!(site.expect(exit::FAILURE, "restore --topic missing").contains("no deleted topic"));
    site.run("topic delete orders --yes");
    assert!(site.run("restore --topic orders --dry-run -c retention.bytes=1").contains("--keep-expired"));
    assert!(!site.run("restore --topic orders --dry-run").contains("Warning"));
    assert!(!site.is_unfinished());

    // A damaged segment stops each attempt after the first records.
    let segment = segments(Path::new(&site.dir.join("bucket"))).pop().unwrap();
    let intact = fs::read(&segment).unwrap();
    fs::write(&segment, vec![0; intact.len()]).unwrap();
    assert!(site.run("restore --topic orders --as partial --accept-loss").contains("Lost: orders-0"));
    let (partial, _) = site.contents("partial");
    assert!((1..9).contains(&partial.len()) && partial.iter().all(|record| original.0.contains(record)));
    let interrupt = || {
        assert!(site.expect(exit::FAILURE, "restore --topic orders").contains("Run the command again"));
        assert!(site.is_unfinished());
        assert!(!site.run("topic list").contains("orders"));
        // The next attempt must not mistake the backup of this one for the topic.
        site.await_backup();
    };
    interrupt();
    site.run("topic delete orders --yes");
    wait_until(|| !site.is_unfinished());
    interrupt();
    fs::write(&segment, intact).unwrap();

    // Without its first leader, the partition has too few replicas, so this attempt waits until it is killed.
    let leader = site.leader_of_unfinished();
    site.cluster.kill(leader);
    let mut attempt = site.command("restore --topic orders -c min.insync.replicas=3");
    let attempt = Process::spawn_unread(attempt.stdout(Stdio::null()).stderr(Stdio::null()));
    wait_until(|| site.json("config get -t orders min.insync.replicas")[0]["value"] == "3");
    attempt.kill();
    site.cluster.start_node(leader);
    assert!(site.run("restore --topic orders").contains("Continuing"));
    assert_eq!(site.contents("orders"), original);
    assert_eq!(site.group_offset("readers", "orders"), 5);
    assert!(!site.is_unfinished());

    // The restored topic is tiered and backed up like any other.
    site.run("produce orders -p 1 d");
    wait_until(|| site.partitions("orders", "local_log_start_offset")[0] >= 10);
    site.await_backup();
    let output = site.expect(exit::FAILURE, "restore --topic orders --as copy");
    let ids = Vec::from_iter(output.lines().skip(1).take(2).map(|row| &row[..22]));
    site.run(&format!("restore --topic orders --as copy --topic-id {}", ids[1]));
    let copy = site.contents("copy");
    assert_eq!(copy.1, [[3, 3, 0], [12, 4, 0]]);
    assert_eq!(copy, site.contents("orders"));

    site.run(&format!("restore --topic orders --as earlier --topic-id {}", ids[0]));
    assert_eq!(site.group_offset("readers", "earlier"), Value::Null);
    assert_eq!(site.contents("earlier"), original);
}

#[tokio::test(flavor = "multi_thread")]
async fn transactions_and_compacted_ranges_are_restored_next_to_running_clients() {
    let site = Site::start();
    site.run("topic create accounts -p 1 -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0");
    for record in ["a:1", "b:1", "b:2", "a:2", "b:3", "c:1"] {
        site.run(&format!("produce accounts -K : {record}"));
    }
    wait_until(|| site.contents("accounts").0.len() == 3);

    site.run("topic create orders -p 1");
    let bootstrap = site.cluster.bootstrap();
    let record = |topic, value: &'static str| Record { value: Some(value.as_bytes()), ..Record::new(topic) };
    let idempotent = Producer::builder(bootstrap).connect().await.unwrap();
    idempotent.send(record("orders", "plain")).await.unwrap().await.unwrap();
    let producer = Producer::builder(bootstrap).transactional_id("writer").connect().await.unwrap();
    producer.init_transactions().await.unwrap();
    let consumer = Consumer::builder(bootstrap).group_id("readers").auto_offset_reset(AutoOffsetReset::Earliest);
    let mut consumer = consumer.auto_commit(false).build().unwrap();
    consumer.subscribe(["orders"]).unwrap();
    for outcome in ["committed", "aborted", "open"] {
        consumer.recv().await.unwrap();
        producer.begin_transaction().unwrap();
        producer.send(record("orders", outcome)).await.unwrap().await.unwrap();
        producer.send_offsets_to_transaction(consumer.positions(), consumer.group_metadata().unwrap()).await.unwrap();
        match outcome {
            "committed" => producer.commit_transaction().await.unwrap(),
            "aborted" => producer.abort_transaction().await.unwrap(),
            _ => {}
        }
    }
    site.run("group seek workers --create --share -t orders --to 0 --yes");
    site.run("consume orders --share-group workers -n 1");
    site.await_backup();

    site.run("restore --topic accounts --as accounts2");
    assert_eq!(site.contents("accounts2"), site.contents("accounts"));
    assert!(site.run("topic describe accounts2").contains("compact"));

    assert!(site.run("restore --topic orders --as copy --with-offsets").contains("Aborted 1 open transaction"));
    producer.commit_transaction().await.unwrap();
    // This batch has the same producer id and sequence as the source's first one.
    idempotent.send(record("copy", "new")).await.unwrap().await.unwrap();
    assert_eq!(site.run("consume copy -e -q --isolation read-committed -f %o:%v,"), "0:plain,1:committed,7:new,");
    assert_eq!(site.group_offset("readers", "copy"), 1);
    assert_eq!(site.group_offset("workers", "copy"), 1);

    // The restore does not finish while a consumer may have a position in the deleted one.
    site.run("topic delete orders --yes");
    let mut attempt = site.command("restore --topic orders");
    let attempt = Process::spawn_unread(attempt.stdout(Stdio::null()).stderr(Stdio::piped()));
    let mut lines = BufReader::new(attempt.child().stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("old positions: readers")));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_has_all_records_offsets_and_transactions_although_the_store_and_the_brokers_have_failed() {
    let site = Site::start();
    site.run("topic create scratch -p 1");
    assert!(site.run("topic delete scratch --yes").contains("cannot be undone"));
    site.await_backup();

    // The backup has nothing of this topic before its deletion.
    let backups = site.dir.join("bucket/ottla");
    fs::rename(&backups, site.dir.join("unmounted")).unwrap();
    fs::write(&backups, "").unwrap();
    site.run("topic create orders -p 3 -c max.message.bytes=123456");
    site.run("produce orders -p 0 first second");
    site.run("group seek readers --create -t orders -p 0 --to 1 --yes");
    let mut producers = Vec::new();
    for id in ["committed", "aborted"] {
        let producer = Producer::builder(site.cluster.bootstrap()).transactional_id(id).connect().await.unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        producer.send(Record { value: Some(id.as_bytes()), ..Record::new("orders") }).await.unwrap().await.unwrap();
        producers.push(producer);
    }

    let undo = site.delete("orders");
    site.run("topic create orders -p 1");
    site.run("produce orders re-created");
    producers[0].commit_transaction().await.unwrap();
    producers[1].abort_transaction().await.unwrap();
    wait_until(|| site.json("cluster health").to_string().contains("the last records of orders"));
    assert_eq!(site.json("backup deleted")[0]["state"], "uploading");

    // Each broker loses what it has in memory.
    for id in 1..=3 {
        site.cluster.kill(id);
        site.cluster.start_node(id);
        wait_until(|| {
            site.json("topic describe orders")[0]["partitions"][0]["isr"].as_array().is_some_and(|isr| isr.len() == 3)
        });
    }
    fs::remove_file(&backups).unwrap();
    fs::rename(site.dir.join("unmounted"), &backups).unwrap();

    assert!(site.expect(exit::FAILURE, "restore --topic orders").contains("has been re-created"));
    assert!(site.expect(exit::FAILURE, "restore --topic orders --as copy").contains("several topics"));
    assert!(site.expect(exit::FAILURE, &undo).contains("Pass --yes"));
    let output = site.run(&format!("{undo} --yes"));
    assert!(output.contains("max.message.bytes=123456"));

    let values = site.run("consume orders -e -q --isolation read-committed");
    assert_eq!(BTreeSet::from_iter(values.lines()), ["first", "second", "committed"].into());
    assert_eq!(site.group_offset("readers", "orders"), 1);

    // The topic that the undo has replaced is in the backup too.
    let replaced = &output.split("--topic-id ").nth(1).unwrap()[..22];
    site.run(&format!("restore --topic orders --topic-id {replaced} --as later"));
    assert_eq!(site.run("consume later -e -q"), "re-created\n");
}

#[test]
fn the_only_replica_completes_a_topic_that_was_deleted_while_it_was_down() {
    let site = Site::start();
    site.await_backup();
    site.run("topic create accounts -p 1 -r 1 -c cleanup.policy=compact");
    site.run("produce accounts -K : a:1 a:2");
    let leader = site.partitions("accounts", "leader")[0].try_into().unwrap();
    site.cluster.kill(leader);
    wait_until(|| site.json("topic describe accounts")[0]["partitions"][0].get("leader") == Some(&Value::Null));

    let last_epoch = site.partitions("accounts", "leader_epoch");
    let undo = site.delete("accounts");
    let reason = format!("broker {leader} is down, and uploads them when it returns");
    wait_until(|| site.json("cluster health").to_string().contains(&reason));
    assert!(site.expect(exit::FAILURE, &undo).contains(&reason));

    site.cluster.start_node(leader);
    wait_until(|| site.json("backup deleted")[0]["state"] == "complete");
    site.run(&undo);
    assert!(site.partitions("accounts", "leader_epoch") > last_epoch, "librdkafka would ignore the leader");

    // The superseded value does not wait for `segment.ms`.
    wait_until(|| site.run("consume accounts -e -q") == "2\n");
}
