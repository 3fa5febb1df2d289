//! `ottla txn`, and transactions in the lag of a group.

use ottla_client::protocol::ids::{ProducerEpoch, ProducerId, Sequence};
use ottla_client::protocol::messages::ProduceRequest;
use ottla_client::protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_client::protocol::records::{BatchBuilder, NewRecord, ProducerBatch, Records};
use ottla_client::{Producer, Record, Target, Timestamp};
use serde_json::json;

use crate::harness::unique;
use crate::testkit::{Cluster, exit, poll_until, wait_until};

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_open_transaction_blocks_a_group_until_it_is_aborted() {
    let cluster = Cluster::with_three_brokers();
    let id = unique("checkout");
    let group = unique("billing");
    let topic = cluster.topic_with("-p 1 -r 3");
    cluster.run(&format!("group seek {group} --to 0 -t {topic} --create --yes")).success();
    let producer = Producer::builder(cluster.bootstrap()).transactional_id(&id).connect().await.unwrap();
    producer.init_transactions().await.unwrap();
    cluster.run(&format!("txn abort {id} --yes")).failure(exit::CONFLICT);
    producer.begin_transaction().unwrap();
    producer.send(Record::new(&topic).value("v")).await.unwrap().await.unwrap();

    assert!(cluster.run("txn list --open -o name").success().lines().any(|line| line == id));
    let described = &cluster.items(&format!("txn describe {id}"))[0];
    assert_eq!((&described["state"], &described["partitions"]), (&json!("Ongoing"), &json!({ &topic: [0] })));
    assert!(cluster.run(&format!("txn describe {id}x")).failure(exit::NOT_FOUND).contains("did you mean"));
    assert!(!cluster.run("txn list --hanging").success().contains(&topic));
    cluster.run(&format!("txn abort -t {topic} -p 0 --start-offset 0 --yes")).failure(exit::UNSAFE);

    let mut consumer = cluster.member(&group, "classic", &topic).await;
    tokio::spawn(async move { consumer.recv().await });
    let wait_for = |verdict| {
        let measure = || cluster.items(&format!("group lag {group}"))[0]["partitions"][0].take();
        poll_until(measure, |lag| lag["verdict"] == verdict)
    };
    assert_eq!(wait_for("open_transaction")["blocked_by"]["transactional_id"], id);

    cluster.run(&format!("txn abort {id} --yes")).success();
    assert!(producer.commit_transaction().await.is_err());
    // The aborted record and the marker do not count as lag.
    let lag = wait_for("caught_up");
    assert_eq!(
        (&lag["committed_offset"], &lag["high_watermark"], &lag["lag_records"]),
        (&json!(0), &json!(2), &json!(0))
    );
}

impl Cluster {
    /// Leaves a transaction open in partition 0. The brokers must not verify transactions.
    pub(super) async fn hang_transaction(&self, topic: &str, producer_id: i64) {
        /// The last Produce version at which the broker does not implicitly add the partition to the transaction
        /// (KIP-890).
        const OLD_VERSION: i16 = 11;
        let admin = self.admin_client().await;
        let leader = admin.describe_topic(topic).await.unwrap().partitions[0].leader.unwrap();
        // Wait until the leader serves the partition, because the raw request is not retried.
        wait_until(|| self.partitions(topic, "offsets")[0].is_u64());
        let producer = ProducerBatch {
            id: ProducerId::new(producer_id),
            epoch: ProducerEpoch::new(0),
            base_sequence: Some(Sequence::new(0)),
        };
        let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap();
        let mut batch = BatchBuilder::new().producer(Some(producer)).transactional(true);
        batch.push(&NewRecord { timestamp: Timestamp::new(now_ms), key: None, value: None, headers: &[] });
        let partition_data =
            vec![PartitionProduceData { records: Some(Records::Memory(batch.build())), ..Default::default() }];
        let topic_data = vec![TopicProduceData { name: topic.to_owned(), partition_data, ..Default::default() }];
        let request = ProduceRequest {
            transactional_id: Some("lost".into()),
            acks: -1,
            timeout_ms: 10_000,
            topic_data,
            ..Default::default()
        };
        let response = admin.call_with(Target::Broker(leader), OLD_VERSION, move |_| request.clone()).await.unwrap();
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }
}

#[tokio::test]
async fn exclusive_hanging_transaction_is_found_and_aborted() {
    let cluster = Cluster::exclusive_with(&["--set", "transaction.partition.verification.enable=false"]);
    let topic = cluster.topic_with("-p 1 -r 1");
    cluster.hang_transaction(&topic, 77).await;

    let hanging = &cluster.items("txn list --hanging")[0];
    assert_eq!((&hanging["producer_id"], &hanging["first_offset"]), (&json!(77), &json!(0)));
    cluster.run(&format!("txn abort -t {topic} -p 0 --start-offset 1 --yes")).failure(exit::NOT_FOUND);
    cluster.run(&format!("txn abort -t {topic} -p 0 --start-offset 0 --yes")).failure(exit::UNSAFE);
    cluster.run(&format!("txn abort -t {topic} -p 0 --start-offset 0 --yes --force")).success();
    assert_eq!(cluster.items("txn list --hanging"), json!([]));
    assert_eq!(cluster.partitions(&topic, "last_stable_offset"), json!([2]));
}
