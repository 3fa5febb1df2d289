//! Tests of the library's producer.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::admin::NewTopic;
use ottla_client::{
    Acks, Admin, Compression, Consumer, ConsumerRecord, ErrorCode, Producer, ProducerBuilder, Record, RecordMetadata,
    TransactionState,
};

use crate::harness::unique;
use crate::testkit::Cluster;

/// A linger time so long that only a full batch, a full buffer or a flush causes a request.
const NEVER: Duration = Duration::from_secs(100);

async fn create(cluster: &Cluster, configure: impl FnOnce(NewTopic) -> NewTopic) -> String {
    let name = unique("producer");
    let admin = Admin::builder(cluster.bootstrap()).build().unwrap();
    admin.create_topic(configure(NewTopic::new(&name).partitions(1))).await.unwrap();
    name
}

fn builder(cluster: &Cluster) -> ProducerBuilder {
    Producer::builder(cluster.bootstrap())
}

async fn transactional(builder: ProducerBuilder, id: &str) -> Producer {
    let producer = builder.transactional_id(id).build().unwrap();
    producer.init_transactions().await.unwrap();
    producer
}

async fn deliver(producer: &Producer, record: Record<'_>) -> ottla_client::Result<RecordMetadata> {
    producer.send(record).await?.await
}

fn consumer(cluster: &Cluster, topic: &str) -> Consumer {
    let settings = [("auto.offset.reset", "earliest"), ("isolation.level", "read_committed")];
    let mut consumer = Consumer::builder(cluster.bootstrap()).set_all(settings).build().unwrap();
    consumer.subscribe([topic]).unwrap();
    consumer
}

/// Returns the first `count` committed records.
async fn read(cluster: &Cluster, topic: &str, count: usize) -> Vec<ConsumerRecord> {
    let mut consumer = consumer(cluster, topic);
    let mut records = Vec::new();
    while records.len() < count {
        records.push(consumer.recv().await.unwrap());
    }
    records
}

fn text(record: &ConsumerRecord) -> &str {
    std::str::from_utf8(record.value.as_ref().unwrap()).unwrap()
}

#[tokio::test]
async fn records_arrive_unchanged_with_every_codec_and_acks_setting() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it).await;
    let codecs = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
    let settings = codecs.map(|codec| (codec, Acks::All)).into_iter().chain([(Compression::None, Acks::None)]);
    let large = vec![7; 900_000];
    let mut reported = Vec::new();
    for (codec, acks) in settings {
        let producer = builder(&cluster).compression(codec).acks(acks).linger(NEVER).connect().await.unwrap();
        let mut deliveries = Vec::new();
        for record in
            [Record::new(&topic), Record::new(&topic).key("k").header("h", "v"), Record::new(&topic).value(&large)]
        {
            deliveries.push(producer.send(record).await.unwrap());
        }
        producer.close().await.unwrap();
        for delivery in deliveries {
            reported.push((acks, delivery.await.unwrap()));
        }
    }
    let records = read(&cluster, &topic, reported.len()).await;
    for (record, (acks, metadata)) in records.iter().zip(reported) {
        assert_eq!(metadata.offset, (acks != Acks::None).then_some(record.offset));
        assert_eq!(metadata.timestamp, record.timestamp);
    }
    for [empty, keyed, with_value] in records.as_chunks().0 {
        assert_eq!((&empty.key, &empty.value), (&None, &None));
        assert_eq!((keyed.key.as_deref(), keyed.headers[0].value.as_deref()), (Some(&b"k"[..]), Some(&b"v"[..])));
        assert!(with_value.value.as_deref() == Some(&large));
    }
}

#[tokio::test]
async fn keys_are_partitioned_as_in_java_and_log_append_time_is_returned() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it.partitions(3).config("message.timestamp.type", "LogAppendTime")).await;
    let producer = builder(&cluster).build().unwrap();
    assert_eq!(producer.partition_count(&topic).await.unwrap(), 3);
    for (key, partition) in [("user-42", 1), ("user-1", 2), ("order-1001", 0)] {
        let stored = deliver(&producer, Record::new(&topic).key(key).timestamp(1)).await.unwrap();
        assert_eq!(stored.partition.get(), partition);
        assert!(stored.timestamp.get() > 1);
    }
}

#[tokio::test]
async fn full_buffer_makes_concurrent_senders_wait_and_keeps_their_order() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it).await;
    let producer = builder(&cluster).buffer_memory(2_000).linger(NEVER).build().unwrap();
    let senders = ["a", "b", "c"].map(|key| {
        let producer = producer.clone();
        let topic = topic.clone();
        tokio::spawn(async move {
            for number in 0..200 {
                producer.send(Record::new(&topic).key(key).value(&number.to_string())).await.unwrap();
            }
        })
    });
    for sender in senders {
        sender.await.unwrap();
    }
    producer.flush().await.unwrap();
    let mut next = BTreeMap::new();
    for record in read(&cluster, &topic, 600).await {
        let expected = next.entry(record.key.clone()).or_insert(0);
        assert_eq!(text(&record), expected.to_string());
        *expected += 1;
    }
}

#[tokio::test]
async fn rejected_record_fails_its_delivery_and_only_the_next_flush() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it.config("max.message.bytes", "1000")).await;
    let producer = builder(&cluster).build().unwrap();
    let error = deliver(&producer, Record::new(&topic).value(&[0; 2000])).await.unwrap_err();
    assert_eq!(
        (error.code(), error.is_retriable(), error.is_fatal()),
        (Some(ErrorCode::MessageTooLarge), false, false)
    );
    assert_eq!(producer.flush().await.unwrap_err().code(), Some(ErrorCode::MessageTooLarge));
    assert_eq!(deliver(&producer, Record::new(&topic)).await.unwrap().offset.unwrap().get(), 0);
    producer.close().await.unwrap();
}

#[tokio::test]
async fn dropped_producer_still_delivers() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it).await;
    let producer = builder(&cluster).linger(NEVER).build().unwrap();
    let delivery = producer.send(Record::new(&topic)).await.unwrap();
    drop(producer);
    delivery.await.unwrap();
}

#[tokio::test]
async fn only_committed_transactions_are_visible() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it.config("max.message.bytes", "1000")).await;
    let id = unique("transactional");
    let record = |value: &'static str| Record::new(&topic).value(value);
    let producer = transactional(builder(&cluster), &id).await;

    producer.begin_transaction().unwrap();
    deliver(&producer, record("aborted")).await.unwrap();
    producer.abort_transaction().await.unwrap();

    producer.begin_transaction().unwrap();
    deliver(&producer, record("failed")).await.unwrap();
    producer.send(Record::new(&topic).value(&[0; 2000])).await.unwrap();
    let error = producer.commit_transaction().await.unwrap_err();
    assert!(error.is_abortable() && error.code() == Some(ErrorCode::MessageTooLarge), "{error:?}");
    producer.abort_transaction().await.unwrap();

    // A commit continues after its future is dropped. Calling `commit_transaction` again reports the outcome, even if
    // the commit has already completed.
    producer.begin_transaction().unwrap();
    producer.send(record("first")).await.unwrap();
    tokio::select! {
        biased;
        _ = producer.commit_transaction() => panic!("a commit needs a response"),
        () = std::future::ready(()) => {}
    }
    while producer.transaction_state() == Some(TransactionState::Committing) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    producer.commit_transaction().await.unwrap();
    assert!(producer.commit_transaction().await.is_err(), "no transaction is open");

    producer.begin_transaction().unwrap();
    deliver(&producer, record("fenced")).await.unwrap();
    let successor = transactional(builder(&cluster), &id).await;
    assert!(producer.commit_transaction().await.unwrap_err().is_fatal());

    successor.begin_transaction().unwrap();
    successor.send(record("second")).await.unwrap();
    successor.commit_transaction().await.unwrap();
    assert_eq!(read(&cluster, &topic, 2).await.iter().map(text).collect::<Vec<_>>(), ["first", "second"]);
}

#[tokio::test]
async fn offsets_are_committed_with_their_transaction() {
    let cluster = Cluster::start();
    let topic = create(&cluster, |it| it).await;
    let group = unique("group");
    let producer = builder(&cluster).build().unwrap();
    for value in ["a", "b"] {
        deliver(&producer, Record::new(&topic).value(value)).await.unwrap();
    }
    let processor = transactional(builder(&cluster), &group).await;
    for (expected, commits) in [("a", false), ("a", true), ("b", true)] {
        let settings = [("group.id", &*group), ("auto.offset.reset", "earliest"), ("enable.auto.commit", "false")];
        let mut consumer = Consumer::builder(cluster.bootstrap()).set_all(settings).build().unwrap();
        consumer.subscribe([&topic]).unwrap();
        assert_eq!(text(&consumer.recv().await.unwrap()), expected);
        processor.begin_transaction().unwrap();
        processor.send_offsets_to_transaction(consumer.positions(), consumer.group_metadata().unwrap()).await.unwrap();
        if commits { processor.commit_transaction().await } else { processor.abort_transaction().await }.unwrap();
        consumer.close().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn exclusive_killed_leader_causes_no_loss_duplicate_or_reordering() {
    const COUNT: usize = 3_000;
    let cluster = Cluster::exclusive();
    let topic = create(&cluster, |it| it.partitions(3).replication_factor(3).config("min.insync.replicas", "2")).await;
    let admin = Admin::builder(cluster.bootstrap()).build().unwrap();
    let leader = admin.describe_topic(&topic).await.unwrap().partitions[0].leader.unwrap();
    // Small batches keep several requests in flight.
    let producer = builder(&cluster).batch_size(200).build().unwrap();
    let mut deliveries = Vec::new();
    for (number, partition) in (0..COUNT).zip((0..3).cycle()) {
        let value = number.to_string();
        deliveries.push(producer.send(Record::new(&topic).partition(partition).value(&value)).await.unwrap());
        if number == COUNT / 2 {
            (&mut deliveries[30]).await.unwrap();
            cluster.kill(leader.get());
        }
    }
    producer.close().await.unwrap();
    for (number, delivery) in (0..).zip(deliveries) {
        assert_eq!(delivery.await.unwrap().offset.unwrap().get(), number / 3);
    }
    for record in read(&cluster, &topic, COUNT).await {
        let number = record.offset.get() * 3 + i64::from(record.partition.partition.get());
        assert_eq!(text(&record), number.to_string());
    }
}

#[tokio::test]
async fn delivery_timeout_reports_why_the_broker_is_unreachable() {
    // The test stops the whole cluster, so it cannot use a shared one.
    let cluster = Cluster::own_process(1, &[]);
    let topic = create(&cluster, |it| it).await;
    let producer = builder(&cluster).delivery_timeout(Duration::from_secs(1)).build().unwrap();
    producer.partition_count(&topic).await.unwrap();
    drop(cluster);
    let error = deliver(&producer, Record::new(&topic)).await.unwrap_err();
    assert!(error.is_retriable() && error.connection_error().is_some(), "{error:?}");
    assert!(producer.close().await.is_err());
}
