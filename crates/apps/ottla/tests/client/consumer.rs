//! The consumer of the client library.

use std::collections::BTreeSet;
use std::sync::mpsc;
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _};
use ottla_client::{
    Assignor, AutoOffsetReset, Compression, ConsumeError, Consumer, ConsumerBuilder, ConsumerEvent, ConsumerRecord,
    Error, GroupProtocol, IsolationLevel, Offset, Producer, Rebalance, Record, SeekTo, Timestamp, TopicPartition,
    TopicPattern,
};

use crate::harness::unique;
use crate::testkit::{Cluster, TEST_TIMEOUT, eventually, exit};

fn builder(cluster: &Cluster) -> ConsumerBuilder {
    Consumer::builder(cluster.bootstrap())
        .auto_offset_reset(AutoOffsetReset::Earliest)
        .fetch_max_wait(Duration::from_millis(50))
        .set("heartbeat.interval.ms", "50")
}

fn subscribed(builder: ConsumerBuilder, topic: &str) -> Consumer {
    let mut consumer = builder.build().unwrap();
    consumer.subscribe([topic]).unwrap();
    consumer
}

/// Writes each number to the partition `number % partitions`, with the timestamp `start_ms + number`. Returns
/// `start_ms`.
pub(crate) async fn write(cluster: &Cluster, topic: &str, partitions: i32, numbers: std::ops::Range<i32>) -> i64 {
    let producer = Producer::builder(cluster.bootstrap()).compression(Compression::Lz4).build().unwrap();
    let start_ms = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap() - 60_000;
    for number in numbers {
        let value = number.to_string();
        let record = Record::new(topic).value(&value).partition(number % partitions);
        drop(producer.send(record.timestamp(start_ms + i64::from(number))).await.unwrap());
    }
    producer.close().await.unwrap();
    start_ms
}

fn number(record: &ConsumerRecord) -> i32 {
    str::from_utf8(record.value.as_ref().unwrap()).unwrap().parse().unwrap()
}

pub(crate) async fn in_time<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TEST_TIMEOUT, future).await.expect("the test timed out")
}

async fn read(consumer: &mut Consumer, count: usize) -> Vec<i32> {
    in_time(consumer.take(count).map(|record| number(&record.unwrap())).collect()).await
}

/// Returns the next assignment change that involves at least one partition.
async fn next_change(consumer: &mut Consumer) -> Rebalance {
    loop {
        if let ConsumerEvent::Rebalance(change) = in_time(consumer.recv_event()).await.unwrap()
            && change != Rebalance::Assigned(Vec::new())
        {
            return change;
        }
    }
}

/// Polls both consumers until each of them has one partition.
async fn share_two_partitions(first: &mut Consumer, second: &mut Consumer) {
    while (first.assignment().len(), second.assignment().len()) != (1, 1) {
        let event = async {
            tokio::select! { it = first.recv_event() => it, it = second.recv_event() => it }
        };
        in_time(event).await.unwrap();
    }
}

#[tokio::test]
async fn group_resumes_after_the_last_received_record() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..100).await;
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        let member = builder(&cluster).group_id(unique("group")).group_protocol(protocol);
        let mut first = subscribed(member.clone(), &topic);
        assert_eq!(read(&mut first, 3).await, [0, 1, 2]);
        first.close().await.unwrap();

        let mut second = subscribed(member.clone().auto_commit_interval(Duration::from_secs(3_600)), &topic);
        let record = in_time(second.recv()).await.unwrap();
        assert_eq!(read(&mut second, 2).await, [4, 5]);
        second.commit_offsets([record.next_offset()]).await.unwrap();
        // A dropped consumer leaves the group and does not commit records 4 and 5.
        drop(second);
        assert_eq!(read(&mut subscribed(member, &topic), 1).await, [4]);
    }
}

#[tokio::test]
async fn members_hand_partitions_over_without_loss_or_duplicates() {
    const COUNT: i32 = 400;
    let cluster = Cluster::start();
    let topic = cluster.create_topic(4);
    write(&cluster, &topic, 4, 0..COUNT).await;
    let classic = [Assignor::Range, Assignor::RoundRobin, Assignor::CooperativeSticky];
    let classic =
        classic.map(|assignor| (builder(&cluster).assignor(assignor), assignor != Assignor::CooperativeSticky));
    let modern = (builder(&cluster).group_protocol(GroupProtocol::Consumer), false);
    for (member, is_eager) in classic.into_iter().chain([modern]) {
        let member = member.group_id(unique("group"));
        let (sender, changes) = mpsc::channel();
        let mut first = subscribed(member.clone(), &topic);
        first.on_rebalance(move |consumer, change| {
            // Hold the remaining records back until the second member has joined.
            if let Rebalance::Assigned(partitions) = change {
                consumer.pause(partitions).unwrap();
            }
            sender.send(change.clone()).unwrap();
        });
        // With the consumer protocol, the first assignment is empty if it arrives before the topic's metadata.
        while first.assignment().len() < 4 {
            in_time(first.recv_event()).await.unwrap();
        }
        let all = first.assignment();
        first.resume(&all).unwrap();
        let mut numbers = read(&mut first, 150).await;
        first.pause(&all).unwrap();

        let mut second = subscribed(member, &topic);
        while numbers.len() < COUNT as usize {
            let event = async {
                tokio::select! { it = first.recv_event() => it, it = second.recv_event() => it }
            };
            if let ConsumerEvent::Record(record) = in_time(event).await.unwrap() {
                numbers.push(number(&record));
            } else if (first.assignment().len(), second.assignment().len()) == (2, 2) {
                first.resume(&first.assignment()).unwrap();
            }
        }
        numbers.sort_unstable();
        assert_eq!(numbers, Vec::from_iter(0..COUNT));
        first.close().await.unwrap();
        let revoked =
            changes.iter().filter_map(|it| if let Rebalance::Revoking(it) = it { Some(it.len()) } else { None });
        assert_eq!(revoked.collect::<Vec<_>>(), [if is_eager { 4 } else { 2 }, 2]);
    }
}

#[tokio::test]
async fn static_member_fences_its_predecessor() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..1).await;
    let member = builder(&cluster).group_id(unique("group")).group_instance_id("one").auto_commit(false);
    let mut old = subscribed(member.clone(), &topic);
    assert_eq!(read(&mut old, 1).await, [0]);
    let mut new = subscribed(member, &topic);
    assert_eq!(read(&mut new, 1).await, [0]);

    let error = in_time(old.recv()).await.unwrap_err();
    assert!(matches!(error, Error::Consume(ConsumeError::Fenced)) && error.is_fatal(), "{error}");
    assert!(in_time(old.next()).await.is_none());
    new.close_and_leave().await.unwrap();
}

#[tokio::test]
async fn static_member_restarts_without_disturbing_its_peer() {
    let cluster = Cluster::start();
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        let topic = cluster.create_topic(2);
        let member = builder(&cluster).group_id(unique("group")).group_protocol(protocol).auto_commit(false);
        let start = |id: &str| subscribed(member.clone().group_instance_id(id), &topic);
        let mut peer = start("peer");
        while peer.assignment().len() < 2 {
            in_time(peer.recv_event()).await.unwrap();
        }
        let mut old = start("restarting");
        share_two_partitions(&mut peer, &mut old).await;
        let before = (peer.assignment(), old.assignment());
        let (sender, changes) = mpsc::channel();
        peer.on_rebalance(move |_, change| drop(sender.send(change.clone())));

        old.close().await.unwrap();
        let mut new = start("restarting");
        share_two_partitions(&mut peer, &mut new).await;
        write(&cluster, &topic, 2, 0..2).await;
        for consumer in [&mut peer, &mut new] {
            assert_eq!(read(consumer, 1).await, [consumer.assignment()[0].partition.get()]);
        }
        assert_eq!((peer.assignment(), new.assignment()), before);
        assert_eq!(changes.try_iter().find(|it| !matches!(it, Rebalance::Assigned(_))), None);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn stalled_member_loses_its_partitions_and_rejoins() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..1).await;
    let partitions = vec![TopicPartition::new(&*topic, 0)];
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        let group = unique("group");
        let member = builder(&cluster).group_id(&group).group_protocol(protocol).auto_commit(false);
        let mut consumer = subscribed(member.max_poll_interval(Duration::from_millis(500)), &topic);
        assert_eq!(read(&mut consumer, 1).await, [0]);
        // Stop receiving until the member has left. Also accept `NOT_FOUND`, because the coordinator may
        // delete an empty group that has no offsets.
        eventually(|| {
            let described = cluster.ottla(&["group", "describe", &group, "-o", "json"]);
            (described.code == exit::NOT_FOUND || described.json()["items"][0]["members"] == serde_json::json!([]))
                .then_some(())
        });
        assert_eq!(next_change(&mut consumer).await, Rebalance::Lost(partitions.clone()));
        assert_eq!(next_change(&mut consumer).await, Rebalance::Assigned(partitions.clone()));
        assert_eq!(read(&mut consumer, 1).await, [0]);
    }
}

#[tokio::test]
async fn assigned_consumer_seeks_by_offset_and_time() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let start_ms = write(&cluster, &topic, 1, 0..10).await;
    let partition = TopicPartition::new(&*topic, 0);
    let missing = TopicPartition::new(&*topic, 1);
    let mut consumer = builder(&cluster).auto_offset_reset(AutoOffsetReset::None).connect().await.unwrap();
    consumer.assign([partition.clone()]).unwrap();
    assert!(matches!(in_time(consumer.recv()).await, Err(Error::Consume(ConsumeError::NoPosition { .. }))));

    let time = SeekTo::Time(Timestamp::new(start_ms + 4));
    for (to, expected) in [(SeekTo::Offset(Offset::new(7)), [7, 8]), (time, [4, 5]), (SeekTo::Earliest, [0, 1])] {
        consumer.seek(&partition, to).unwrap();
        assert_eq!(read(&mut consumer, 2).await, expected);
    }
    assert_eq!(consumer.end_offset(&partition), Some(Offset::new(10)));
    consumer.seek(&partition, SeekTo::Latest).unwrap();
    assert_eq!(consumer.position(&partition).await.unwrap(), Offset::new(10));

    assert!(matches!(consumer.seek(&missing, SeekTo::Latest), Err(Error::Consume(ConsumeError::NotAssigned { .. }))));
    assert!(matches!(consumer.subscribe([&topic]), Err(Error::InvalidArgument(_))));
    assert!(matches!(consumer.commit().await, Err(Error::InvalidArgument(_))));
}

#[tokio::test]
async fn cancelled_recv_loses_no_record() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..500).await;
    let mut consumer = subscribed(builder(&cluster), &topic);
    let mut numbers = Vec::new();
    in_time(async {
        while numbers.len() < 500 {
            match consumer.recv().now_or_never() {
                Some(record) => numbers.push(number(&record.unwrap())),
                None => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        }
    })
    .await;
    assert_eq!(numbers, Vec::from_iter(0..500));
}

#[tokio::test]
async fn pattern_subscription_finds_new_topics() {
    let cluster = Cluster::start();
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        let prefix = unique("pattern");
        let member = builder(&cluster).group_id(&prefix).group_protocol(protocol).set("metadata.max.age.ms", "100");
        let mut consumer = member.build().unwrap();
        consumer.subscribe_pattern(TopicPattern::new(&format!(r"{prefix}-\d")).unwrap()).unwrap();
        for (suffix, number) in [("ignored", 0), ("1", 1), ("2", 2)] {
            let topic = format!("{prefix}-{suffix}");
            cluster.ottla(&["topic", "create", &topic, "--partitions", "1"]).success();
            write(&cluster, &topic, 1, number..number + 1).await;
            if number > 0 {
                assert_eq!(read(&mut consumer, 1).await, [number]);
            }
        }
    }
}

#[tokio::test]
async fn read_committed_skips_aborted_transactions() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let producer = Producer::builder(cluster.bootstrap()).transactional_id(unique("id")).build().unwrap();
    producer.init_transactions().await.unwrap();
    for (value, commits) in [("0", true), ("1", false), ("2", true)] {
        producer.begin_transaction().unwrap();
        producer.send(Record::new(&topic).value(value)).await.unwrap().await.unwrap();
        if commits { producer.commit_transaction().await } else { producer.abort_transaction().await }.unwrap();
    }
    assert_eq!(read(&mut subscribed(builder(&cluster), &topic), 3).await, [0, 1, 2]);
    let committed = builder(&cluster).isolation_level(IsolationLevel::ReadCommitted);
    let mut consumer = subscribed(committed, &topic);
    let mut records = Vec::new();
    assert_eq!(in_time(consumer.recv_many(&mut records, 0)).await.unwrap(), 0);
    while records.len() < 2 {
        let before = records.len();
        let count = in_time(consumer.recv_many(&mut records, 10)).await.unwrap();
        assert!(count > 0 && records.len() == before + count);
    }
    assert_eq!(Vec::from_iter(records.iter().map(number)), [0, 2]);

    for (level, expected) in [("read-uncommitted", "0\n1\n"), ("read-committed", "0\n2\n")] {
        assert_eq!(cluster.ottla(&["consume", &topic, "-n", "2", "--isolation", level]).success(), expected);
    }
}

/// Each node is killed in turn, so the coordinator and every partition leader fail over.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn exclusive_groups_keep_reading_and_committing_while_brokers_are_killed() {
    let cluster = Cluster::exclusive();
    let topic = cluster.create_topic(3);
    let member = |protocol| builder(&cluster).group_id(unique("group")).group_protocol(protocol).auto_commit(false);
    let mut consumers = [GroupProtocol::Classic, GroupProtocol::Consumer].map(|it| subscribed(member(it), &topic));
    for victim in 0..=3 {
        if victim > 0 {
            cluster.kill(victim);
        }
        let numbers = victim * 30..(victim + 1) * 30;
        write(&cluster, &topic, 3, numbers.clone()).await;
        for consumer in &mut consumers {
            assert_eq!(BTreeSet::from_iter(read(consumer, 30).await), numbers.clone().collect());
            in_time(consumer.commit()).await.unwrap();
        }
        if (1..3).contains(&victim) {
            cluster.restart(victim);
        }
    }
}
