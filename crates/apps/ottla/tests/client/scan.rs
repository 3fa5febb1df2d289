//! The record scans behind the console's search.

use ottla_client::admin::NewTopic;
use ottla_client::{Admin, IsolationLevel, Offset, Producer, Record, TopicPartition};
use ottla_operations::offsets::Position;
use ottla_operations::records::Order::{self, NewestFirst, OldestFirst};
use ottla_operations::records::{Filter, Formats, Match, Origin, Query, Scan, Step, TransactionOutcome, Versions};
use ottla_operations::registry::{Decoder, unexpected_response};

use crate::consumer::write;
use crate::harness::unique;
use crate::testkit::{Cluster, eventually};

fn query(topic: &str, order: Order) -> Query {
    let position = if order == NewestFirst { Position::Latest } else { Position::Earliest };
    let origin = Origin::Position { position, partition: None };
    Query {
        topic: topic.to_owned(),
        origin,
        order,
        isolation: IsolationLevel::ReadCommitted,
        filter: Filter::default(),
        formats: Formats::default(),
        until_ms: None,
        versions: Versions::All,
    }
}

fn admin(cluster: &Cluster) -> Admin {
    Admin::builder(cluster.bootstrap()).build().unwrap()
}

async fn start(cluster: &Cluster, query: Query) -> Scan {
    Scan::start(admin(cluster), Decoder::new(Err(unexpected_response())), query).await.unwrap()
}

async fn take(scan: &mut Scan, limit: usize) -> Vec<Match> {
    let mut matches = Vec::new();
    while matches.len() < limit && !scan.is_finished() {
        if let Step::Match(found) = scan.step().await.unwrap() {
            matches.push(found);
        }
    }
    matches
}

/// Returns the remaining matches, and checks that the scan reports full coverage.
async fn finish(scan: &mut Scan) -> Vec<Match> {
    let matches = take(scan, usize::MAX).await;
    assert!(scan.coverage().iter().all(|it| it.remaining.is_empty() && it.error.is_none()), "{:?}", scan.coverage());
    matches
}

fn numbers(matches: &[Match]) -> Vec<i32> {
    let digits = matches.iter().map(|it| it.record.value.as_ref().unwrap().split(|byte| *byte == b' ').next().unwrap());
    digits.map(|digits| str::from_utf8(digits).unwrap().parse().unwrap()).collect()
}

async fn assert_both_orders(cluster: &Cluster, topic: &str, mut expected: Vec<i32>) {
    for order in [OldestFirst, NewestFirst] {
        assert_eq!(numbers(&finish(&mut start(cluster, query(topic, order)).await).await), expected, "{order:?}");
        expected.reverse();
    }
}

#[tokio::test]
async fn pages_are_merged_by_time_without_gaps_or_duplicates() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(3);
    write(&cluster, &topic, 3, 0..20_000).await;
    let mut expected = Vec::from_iter((0..20_000).filter(|number: &i32| number.to_string().contains('7')));
    for order in [OldestFirst, NewestFirst] {
        let mut origin = query(&topic, order).origin;
        let mut found = Vec::new();
        for _ in 0..=expected.len() / 1000 {
            let mut scan =
                start(&cluster, Query { origin, filter: "7".parse().unwrap(), ..query(&topic, order) }).await;
            found.extend(numbers(&take(&mut scan, 1000).await));
            origin = Origin::Ranges(scan.coverage().into_iter().map(|it| (it.partition, it.remaining)).collect());
        }
        assert_eq!(found, expected, "{order:?}");
        expected.reverse();
    }
}

#[tokio::test]
async fn scan_from_a_timestamp_returns_later_or_earlier_records_depending_on_the_order() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(2);
    let position = Position::Time(write(&cluster, &topic, 2, 0..6).await + 3);
    for (order, expected) in [(OldestFirst, [3, 4, 5]), (NewestFirst, [2, 1, 0])] {
        let query = Query { origin: Origin::Position { position, partition: None }, ..query(&topic, order) };
        assert_eq!(numbers(&finish(&mut start(&cluster, query).await).await), expected);
    }
}

/// Writes records with these numbers as their values, each with its partition, key and timestamp.
async fn write_dated(cluster: &Cluster, topic: &str, records: impl IntoIterator<Item = (i32, i32, String, i64)>) {
    let producer = Producer::builder(cluster.bootstrap()).build().unwrap();
    let mut deliveries = Vec::new();
    for (number, partition, key, timestamp_ms) in records {
        let value = number.to_string();
        let record = Record::new(topic).key(&key).value(&value).partition(partition).timestamp(timestamp_ms);
        deliveries.push(producer.send(record).await.unwrap());
    }

    for delivery in deliveries {
        delivery.await.unwrap();
    }
}

#[tokio::test]
async fn a_wrong_timestamp_neither_hides_its_partition_nor_the_others() {
    const DAY_MS: i64 = 86_400_000;
    let cluster = Cluster::start();
    let start_ms = ottla_operations::now_ms() - 900_000;

    // Each case changes the timestamps of some records in partition 0, which has every third number.
    for (order, misdated, error_ms) in [
        (NewestFirst, 897..900, -DAY_MS),
        (NewestFirst, 870..873, -DAY_MS),
        (NewestFirst, 810..813, 1_800_000),
        (OldestFirst, 9..12, 1_800_000),
    ] {
        let topic = cluster.create_topic(3);
        let records = (0..900).map(|number| {
            let is_misdated = number % 3 == 0 && misdated.contains(&number);
            let timestamp_ms = start_ms + i64::from(number) * 1000 + if is_misdated { error_ms } else { 0 };
            (number, number % 3, String::new(), timestamp_ms)
        });
        write_dated(&cluster, &topic, records).await;

        let mut page = numbers(&take(&mut start(&cluster, query(&topic, order)).await, 99).await);
        page.sort_unstable();
        let expected = if order == NewestFirst { 801..900 } else { 0..99 };
        assert_eq!(page, Vec::from_iter(expected), "{order:?}, {misdated:?}");
    }
}

#[tokio::test]
async fn a_long_replay_at_the_end_of_a_partition_counts_as_new() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(2);
    let now_ms = ottla_operations::now_ms();
    let live = [(0, 1, String::new(), now_ms - 2000), (1, 0, String::new(), now_ms - 1000)];
    write_dated(&cluster, &topic, live).await;

    // Each record is a batch of its own, so that the first read from the end sees only replayed ones.
    for number in 2..100 {
        write_dated(&cluster, &topic, [(number, 0, String::new(), now_ms - 86_400_000)]).await;
    }

    let found = finish(&mut start(&cluster, query(&topic, NewestFirst)).await).await;
    assert_eq!(numbers(&found), Vec::from_iter((0..100).rev()));
}

#[tokio::test]
async fn a_period_ends_before_its_end_time_in_both_orders() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(2);
    let start_ms = write(&cluster, &topic, 2, 0..8).await;

    let origin = Origin::Position { position: Position::Time(start_ms + 2), partition: None };
    let period = Query { origin, until_ms: Some(start_ms + 5), ..query(&topic, OldestFirst) };
    assert_eq!(numbers(&finish(&mut start(&cluster, period).await).await), [2, 3, 4]);

    let newest = Query { until_ms: Some(start_ms + 3), ..query(&topic, NewestFirst) };
    assert_eq!(numbers(&finish(&mut start(&cluster, newest).await).await), [2, 1, 0]);
}

#[tokio::test]
async fn a_filter_sees_only_the_latest_record_of_each_key() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(2);
    let start_ms = ottla_operations::now_ms();
    let records =
        (0..1000).map(|number| (number, number % 2, format!("k{}", number % 4), start_ms + i64::from(number)));
    write_dated(&cluster, &topic, records).await;

    for (filter, expected) in [("", vec![999, 998, 997, 996]), ("value = 997", vec![997]), ("value = 995", vec![])] {
        let latest =
            Query { versions: Versions::Latest, filter: filter.parse().unwrap(), ..query(&topic, NewestFirst) };
        assert_eq!(numbers(&finish(&mut start(&cluster, latest).await).await), expected, "{filter}");
    }
}

#[tokio::test]
async fn records_that_exceed_the_memory_bounds_are_all_returned() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(22);
    let producer = Producer::builder(cluster.bootstrap()).build().unwrap();
    let start_ms = ottla_operations::now_ms();
    // Use records so large that the scan's merge buffer cannot hold one match from every partition. The last partition
    // also gets more data than one backward read can hold.
    for number in 0..35 {
        let value = format!("{number}{}", " ".repeat(900_000));
        let record =
            Record::new(&topic).value(&value).partition(number.min(21)).timestamp(start_ms + i64::from(number));
        producer.send(record).await.unwrap().await.unwrap();
    }
    assert_both_orders(&cluster, &topic, (0..35).collect()).await;
}

#[tokio::test]
async fn aborted_and_open_transactions_are_hidden_or_labelled() {
    use TransactionOutcome::{Aborted, Committed, Pending};
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    let producer = Producer::builder(cluster.bootstrap()).transactional_id(unique("scan")).build().unwrap();
    producer.init_transactions().await.unwrap();
    let outcomes = [Committed, Aborted, Committed, Aborted, Pending];
    for (number, outcome) in outcomes.into_iter().enumerate() {
        producer.begin_transaction().unwrap();
        producer.send(Record::new(&topic).value(&number.to_string())).await.unwrap().await.unwrap();
        match outcome {
            Committed => producer.commit_transaction().await.unwrap(),
            Aborted => producer.abort_transaction().await.unwrap(),
            Pending => {}
        }
    }
    assert_both_orders(&cluster, &topic, vec![0, 2]).await;
    assert_eq!(start(&cluster, query(&topic, NewestFirst)).await.coverage()[0].unstable_offsets, 1);
    let query = Query { isolation: IsolationLevel::ReadUncommitted, ..query(&topic, NewestFirst) };
    let all = finish(&mut start(&cluster, query).await).await;
    assert_eq!(Vec::from_iter(all.iter().rev().map(|it| it.transaction)), outcomes.map(Some));
}

#[tokio::test]
async fn gaps_from_compaction_are_crossed() {
    let cluster = Cluster::own_process(1, &["--set", "log.cleaner.backoff.ms=20"]);
    let topic = NewTopic::new("t").partitions(1).config("cleanup.policy", "compact").config("segment.ms", "1000");
    admin(&cluster).create_topic(topic.config("min.cleanable.dirty.ratio", "0")).await.unwrap();
    let producer = Producer::builder(cluster.bootstrap()).build().unwrap();
    let start_ms = ottla_operations::now_ms();
    // The last record's timestamp is late enough to roll the segment, so that the earlier records can be compacted.
    for (key, numbers, timestamp) in
        [("a", 0..10, start_ms), ("b", 10..5000, start_ms), ("c", 5000..5001, start_ms + 5000)]
    {
        for number in numbers {
            drop(
                producer.send(Record::new("t").key(key).value(&number.to_string()).timestamp(timestamp)).await.unwrap(),
            );
        }
        producer.flush().await.unwrap();
    }
    eventually(|| {
        (cluster.ottla(&["consume", "t", "--from", "@earliest", "--to", "@latest"]).success().lines().count() == 3)
            .then_some(())
    });
    assert_both_orders(&cluster, "t", vec![9, 4999, 5000]).await;
}

#[tokio::test]
async fn records_that_are_deleted_during_a_scan_are_skipped() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..10).await;
    let mut scan = start(&cluster, query(&topic, NewestFirst)).await;
    admin(&cluster).delete_records([(TopicPartition::new(&*topic, 0), Offset::new(8))]).await;
    assert_eq!(numbers(&finish(&mut scan).await), [9, 8]);
}

#[tokio::test]
async fn following_returns_only_new_records_and_counts_the_skipped_ones() {
    let cluster = Cluster::start();
    let topic = cluster.create_topic(1);
    write(&cluster, &topic, 1, 0..10).await;
    let mut scan = start(&cluster, query(&topic, NewestFirst)).await;
    for (written, expected) in [(10..15, [14, 13]), (15..17, [16, 15])] {
        write(&cluster, &topic, 1, written).await;
        scan.follow().await.unwrap();
        assert_eq!(numbers(&take(&mut scan, 2).await), expected);
    }
    assert_eq!(scan.skipped_offsets(), 3);
}

#[tokio::test]
async fn exclusive_a_dead_leader_fails_only_its_partition() {
    let cluster = Cluster::exclusive();
    admin(&cluster).create_topic(NewTopic::new("t").partitions(3).replication_factor(1)).await.unwrap();
    cluster.await_topic("t");
    write(&cluster, "t", 3, 0..3).await;
    let mut scan = start(&cluster, query("t", OldestFirst)).await;
    cluster.kill(admin(&cluster).describe_topic("t").await.unwrap().partitions[1].leader.unwrap().get());
    assert_eq!(numbers(&take(&mut scan, usize::MAX).await), [0, 2]);
    let failed = scan.coverage().into_iter().filter(|it| it.error.is_some());
    assert_eq!(Vec::from_iter(failed.map(|it| (it.partition, it.remaining))), [(1, 0..1)]);
}
