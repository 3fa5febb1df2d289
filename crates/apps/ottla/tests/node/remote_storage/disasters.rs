//! Backups that outlast the mistakes of their operator.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch};

use super::{RECORDS, Site, TIERED, await_backup, count_records, describe, problems, run};
use crate::testkit::{Client, Node, batch, exit, wait_until};

const BACKUPS: &str = "--set=ottla.backup.interval.ms=200";

fn cluster_id(node: &Node) -> String {
    Client::connect(node.kafka).metadata().unwrap().cluster_id.unwrap()
}

#[test]
fn a_backup_outlasts_an_empty_restart_and_an_abandoned_restore_until_it_is_deleted() {
    let site = Site::new();
    let source = site.start_source();
    let id = cluster_id(&source);
    let replace = ["--source-is-gone", "--cluster-id", &id];
    await_backup(&source);
    source.kill();
    let objects = site.objects();

    let same_id = format!("--set=ottla.cluster.id={id}");
    let empty = site.start("empty", &[BACKUPS, &same_id]);
    wait_until(|| problems(&empty).contains("another cluster with the same id"));
    assert!(empty.stop().success());
    assert!(site.restore("abandoned", &[&same_id]).1.contains("needs an id of its own"));

    // This attempt writes other records at the same offsets, and then deletes all that it can.
    assert_eq!(site.restore("abandoned", &replace).0, exit::SUCCESS);
    let abandoned = site.start("abandoned", &["--set=ottla.backup.retention.ms=0"]);
    let mut client = Client::connect(abandoned.kafka);
    (0..RECORDS).for_each(|_| _ = client.produce("tiered", batch(&[vec![0; 100_000]])).unwrap().unwrap());
    wait_until(|| describe(&abandoned, "tiered")["uploaded_end_offset"].as_i64() >= Some(50));
    assert_eq!(run(&abandoned, &["topic", "delete", "tiered", "--yes"]).0, 0);
    wait_until(|| site.logs("/tiered-").iter().all(|path| objects.contains_key(path)));
    abandoned.kill();

    // This node lacks the source's unlimited retention, and its records are years old.
    assert_eq!(site.restore("restored", &replace).0, exit::SUCCESS);
    let restored = site.start("restored", &["--set=log.retention.ms=1000"]);
    await_backup(&restored);
    let (code, output) = site.on_store(&["backup", "delete", "--yes"], &["--cluster-id", &id]);
    assert_eq!(code, exit::SUCCESS, "{output}");
    assert!(site.objects().keys().all(|path| !path.to_str().unwrap().contains(&id)));
    assert_eq!(["tiered", "plain"].map(|topic| count_records(&restored, topic)), [RECORDS; 2]);

    let own = ["--cluster-id", &cluster_id(&restored)];
    assert!(site.on_store(&["backup", "delete", "--yes"], &own).1.contains("may be the only copy"));
    assert_eq!(site.on_store(&["backup", "verify"], &own).0, exit::SUCCESS);
    let segment = &site.logs("/tiered-")[0];
    let mut content = fs::read(segment).unwrap();
    content[5000] ^= 1;
    fs::write(segment, content).unwrap();
    assert!(site.on_store(&["backup", "verify"], &own).1.contains("wrong checksum"));
    fs::remove_file(segment).unwrap();
    assert_eq!(run(&restored, &["config", "set", "--cluster", "ottla.backup.request=1", "--yes"]).0, 0);
    wait_until(|| problems(&restored).contains("has disappeared"));
}

#[test]
fn a_running_source_is_not_replaced_but_an_earlier_time_can_be_restored() {
    let site = Site::new();
    let source = site.start_source();
    await_backup(&source);
    let before = format!("--at=@{}", SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis());
    await_backup(&source);
    assert_eq!(run(&source, &["topic", "delete", "tiered", "plain", "--yes"]).0, 0);
    await_backup(&source);

    assert!(site.restore("restored", &["--source-is-gone"]).1.contains("is not gone"));
    assert!(!site.restore("restored", &["--dry-run"]).1.contains("plain"));
    assert!(site.restore("restored", &["--at=-1h"]).1.contains("The earliest time"));
    assert_eq!(site.restore("restored", &[&before]).0, exit::SUCCESS);
    let restored = site.start("restored", &[]);
    wait_until(|| describe(&restored, "tiered")["uploaded_end_offset"].is_i64());
    assert_eq!(["tiered", "plain"].map(|topic| count_records(&restored, topic)), [RECORDS; 2]);
}

#[test]
fn a_graceful_stop_backs_up_the_last_records_and_offsets_whatever_their_producer_id() {
    let site = Site::new();
    let source = site.start("source", &["--set=ottla.backup.interval.ms=86400000"]);
    wait_until(|| site.restore("restored", &["--dry-run"]).0 == exit::SUCCESS);
    let mut client = Client::connect(source.kafka);
    client.create_topic("plain", &[]);
    client.produce("plain", batch(&[[0], [1]])).unwrap().unwrap();
    let id = ProducerId::new((1 << 62) - 1);
    let producer = ProducerBatch { id, epoch: ProducerEpoch::new(0), base_sequence: Some(Sequence::new(0)) };
    let mut forged = BatchBuilder::new().producer(Some(producer));
    forged.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    client.produce("plain", forged.build()).unwrap().unwrap();
    assert_eq!(run(&source, &["group", "seek", "g", "--create", "--topic", "plain", "--to", "1", "--yes"]).0, 0);
    assert!(source.stop().success());

    assert_eq!(site.restore("restored", &[]).0, exit::SUCCESS);
    let restored = site.start("restored", &[]);
    assert_eq!(run(&restored, &["group", "lag", "g"]).1[0]["lag_records"], 2);
    assert_eq!(run(&restored, &["produce", "plain", "new", "-Xenable.idempotence=true"]).0, 0);
}

#[test]
fn a_broker_with_no_store_or_with_another_one_fails_the_health_check() {
    let site = Site::new();
    let first = site.start("first", &["--controller-port=0"]);
    assert_eq!(run(&first, &["config", "set", "--cluster", "ottla.backup.interval.ms=1000"]).0, 0);
    let join = ["--join", &first.join_address()];
    let second = Node::start_empty(&join);
    wait_until(|| problems(&first).contains("has no store"));
    assert!(second.stop().success());

    let elsewhere = Site::new();
    let _third = elsewhere.start("third", &join);
    wait_until(|| problems(&first).contains("does not write to the store"));
}

#[test]
fn a_follower_with_another_store_keeps_its_segments() {
    let sites = [Site::new(), Site::new()];
    let first = sites[0].start("data", &["--controller-port=0"]);
    let second = sites[1].start("data", &["--join", &first.join_address()]);
    let configs = Vec::from_iter(TIERED.iter().map(|(name, value)| format!("-c{name}={value}")));
    let mut create = vec!["topic", "create", "tiered", "--replication-factor=2"];
    create.extend(configs.iter().map(String::as_str));
    assert_eq!(run(&first, &create).0, 0);
    let (leader, follower) =
        if describe(&first, "tiered")["leader"] == 1 { (&first, &sites[1]) } else { (&second, &sites[0]) };
    let mut client = Client::connect(leader.kafka);
    for value in 0..RECORDS {
        wait_until(|| client.produce("tiered", batch(&[vec![value; 100_000]])).unwrap().is_ok());
    }
    wait_until(|| problems(&first).contains("names the same store"));
    assert!(fs::exists(follower.0.join("data/tiered-0/00000000000000000000.log")).unwrap());
}
