//! The default reset of test mode, and the waits for a group.

use std::fs;
use std::net::TcpStream;

use ottla_client::admin::NewTopic;
use ottla_client::{
    Admin, AutoOffsetReset, Consumer, GroupProtocol, IsolationLevel, Offset, Producer, Record, TopicPartition,
};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::{FetchRequest, FetchResponse, ResponseBody};
use serde_json::json;

use crate::test_cluster::TestCluster;
use crate::testkit::{Client, TEST_TIMEOUT, TempDir, exit, http, run_json};

/// Declares a compacted topic `orders` with a schema and one record.
fn write_init(dir: &TempDir) -> String {
    let contents = json!({
        "schemas": [{ "subject": "orders-value", "schema": "\"int\"" }],
        "topics": [{
            "name": "orders",
            "partitions": 1,
            "configs": { "cleanup.policy": "compact" },
            "records": [{ "key": "k", "value": 1, "partition": 0 }],
        }],
    });
    fs::write(dir.join("init.json"), contents.to_string()).unwrap();
    format!("--init={}", dir.join("init.json"))
}

/// Runs a command, which must succeed.
fn run(cluster: &TestCluster, line: &str) {
    let (code, _) = run_json(&Vec::from_iter(line.split(' ').chain(["-b", cluster.field("bootstrap_servers")])));
    assert_eq!(code, exit::SUCCESS, "{line}");
}

/// Fetches from the partition 0 of `orders`. Without an offset, the fetch session supplies it.
fn fetch(client: &mut Client, session_id: i32, session_epoch: i32, offset: Option<i64>) -> FetchResponse {
    let partition = |fetch_offset| FetchPartition { fetch_offset, partition_max_bytes: 1024, ..Default::default() };
    let topic = |it| FetchTopic { topic: "orders".into(), partitions: vec![partition(it)], ..Default::default() };
    let topics = Vec::from_iter(offset.map(topic));
    let request = FetchRequest { session_id, session_epoch, topics, ..Default::default() };
    let ResponseBody::Fetch(response) = client.request(11, &request.into()).unwrap() else { panic!("not a Fetch") };
    response
}

#[test]
fn a_consumer_that_is_behind_skips_only_what_a_reset_has_deleted() {
    let cluster = TestCluster::start("orders", &[]);
    let client = &mut cluster.connect(0);
    cluster.append(0);
    let session_id = fetch(client, 0, 0, Some(1)).session_id;
    cluster.append(0);
    cluster.fault("reset");
    assert_eq!(fetch(client, session_id, 1, None).error_code, ErrorCode::FetchSessionIdNotFound.code());
    assert_eq!(cluster.append(0), 2);
    assert_eq!(client.fetch("orders", 1).unwrap(), [(2, "x".into())]);
    cluster.fault("delete-records orders");
    assert_eq!(fetch(client, 0, 0, Some(1)).responses[0].partitions[0].error_code, ErrorCode::OffsetOutOfRange.code());
}

#[test]
fn a_reset_starts_the_nodes_and_refills_a_compacted_topic_that_has_grown() {
    let dir = TempDir::new("resets");
    let cluster = TestCluster::start("", &["--nodes=3", &write_init(&dir)]);
    run(&cluster, "topic add-partitions orders --total 2 --yes");
    cluster.fault("stop-node 1");
    cluster.fault("add hold");
    cluster.fault("reset");
    cluster.fault("move-leader orders 0 --node 1");
    assert_eq!(Vec::from_iter(cluster.connect(0).fetch_all("orders").unwrap().iter().map(|it| it.0)), [1]);
    assert_ne!(cluster.try_fault("delete-records orders").0, exit::SUCCESS, "the policy is compact again");
}

#[test]
fn contents_and_resets_need_no_access_through_the_listeners_of_the_application() {
    let dir = TempDir::new("resets");
    let init = write_init(&dir);
    let authorizer = "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let scram = ["--set=listeners=SASL_PLAINTEXT://localhost:0", "--set=sasl.enabled.mechanisms=SCRAM-SHA-256"];
    let controller = "--set=listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0";
    for args in
        [&[authorizer][..], &[authorizer, controller, "--nodes=2"], &[authorizer, scram[0], scram[1], "--nodes=3"]]
    {
        let cluster = TestCluster::start("other", &[args, &[&init]].concat());
        cluster.fault("reset");
        cluster.fault("delete-records other");
        assert_eq!(cluster.http("GET /cluster", &[], ""), (200, cluster.addresses.clone()));
        let visible = cluster.connect(0).metadata().map_or(0, |it| it.topics.len());
        assert_eq!(visible, 0, "an anonymous client gains no access");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn open_clients_continue_after_a_reset_and_a_group_catches_up_despite_markers() {
    let cluster = TestCluster::start("orders", &[]);
    let servers = cluster.field("bootstrap_servers");
    let builder =
        Consumer::builder(servers).group_id("g").auto_commit(false).auto_offset_reset(AutoOffsetReset::Latest);
    let mut consumer = builder.isolation_level(IsolationLevel::ReadCommitted).connect().await.unwrap();
    consumer.subscribe(["orders"]).unwrap();
    let url = cluster.field("fault_url").to_owned();
    tokio::select! {
        record = consumer.recv() => panic!("{record:?}"),
        wait = tokio::task::spawn_blocking(move || run_json(&["fault", "wait-assigned", "g", "--url", &url])) => {
            assert_eq!(wait.unwrap().0, exit::SUCCESS);
        }
    }
    assert_ne!(cluster.try_fault("wait-assigned g --members 2 --timeout-ms 0").0, exit::SUCCESS);
    let connect = async |id| {
        let producer = Producer::builder(servers).transactional_id(id).connect().await.unwrap();
        producer.init_transactions().await.unwrap();
        producer
    };
    let begin = async |producer: &Producer, value| {
        producer.begin_transaction().unwrap();
        producer.send(Record::new("orders").value(value)).await.unwrap().await.unwrap();
    };
    let producer = connect("open").await;
    let abandoned = connect("abandoned").await;
    for value in ["first", "second"] {
        begin(&producer, value).await;
        producer.commit_transaction().await.unwrap();
        let record = tokio::time::timeout(TEST_TIMEOUT, consumer.recv()).await.unwrap().unwrap();
        assert_eq!(record.value.unwrap(), value);
        assert_ne!(cluster.try_fault("wait-caught-up g --timeout-ms 0").0, exit::SUCCESS);
        consumer.commit().await.unwrap();
        cluster.fault("wait-caught-up g");
        if value == "first" {
            begin(&abandoned, "never committed").await;
            cluster.fault("reset");
        }
    }
    abandoned.commit_transaction().await.unwrap_err();

    // After a truncation, an offset beyond the end of the log says nothing about the records in it.
    consumer.close().await.unwrap();
    let admin = Admin::builder(servers).connect().await.unwrap();
    let results = admin.alter_group_offsets("g", [(TopicPartition::new("orders", 0), Offset::new(1000))]).await;
    results.into_values().for_each(Result::unwrap);
    assert_ne!(cluster.try_fault("wait-caught-up g --timeout-ms 0").0, exit::SUCCESS);
    cluster.fault("reset");
    let committed = admin.list_group_offsets(["g".to_owned()]).await.remove("g").unwrap().unwrap();
    assert_eq!(committed[&TopicPartition::new("orders", 0)].get(), cluster.append(0));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fetches_of_another_group_with_the_same_client_id_are_not_a_position() {
    let cluster = TestCluster::start("orders", &[]);
    let consume = async |group| {
        let builder = Consumer::builder(cluster.field("bootstrap_servers")).group_id(group).auto_commit(false);
        let mut consumer = builder.auto_offset_reset(AutoOffsetReset::Latest).connect().await.unwrap();
        consumer.subscribe(["orders"]).unwrap();
        tokio::spawn(async move { consumer.recv().await });
    };
    consume("first").await;
    cluster.fault("wait-assigned first");
    let rule = &cluster.fault("add hold --api ListOffsets")["id"];
    consume("second").await;
    assert_eq!(cluster.http(&format!("GET /rules/{rule}?hits=1"), &[], "").0, 200);
    assert_ne!(cluster.try_fault("wait-assigned second --timeout-ms 2000").0, exit::SUCCESS);
    cluster.http("DELETE /rules", &[], "");
    cluster.fault("wait-assigned second");
}

#[test]
fn a_consumed_record_gets_the_new_schema_id_and_keeps_its_protobuf_message() {
    let dir = TempDir::new("resets");
    let schema = r#"syntax = "proto3"; message A { int32 n = 1; } message B { int32 n = 2; }"#;
    fs::write(dir.join("orders.proto"), schema).unwrap();
    let header = json!({ "key": "__value_schema_id", "value": "\0\0\0\0\x63\x02\x02" });
    let contents = json!({
        "schemas": [{ "subject": "orders-value", "file": "orders.proto" }],
        "topics": [{ "name": "orders", "records": [
            { "offset": 7, "value": "\0\0\0\0\x63\x02\x02\x10\x05", "decoded_value": { "n": 5 } },
            { "offset": 8, "value": "\x10\x05", "headers": [header], "decoded_value": { "n": 5 } },
            { "offset": 9, "value": "not decodable" },
        ] }],
    });
    fs::write(dir.join("init.json"), contents.to_string()).unwrap();
    let cluster = TestCluster::start("", &["--init", &dir.join("init.json")]);
    let values = Vec::from_iter(cluster.connect(0).fetch_all("orders").unwrap().into_iter().map(|it| it.1));
    let expected = "\0\0\0\0\x01\x02\x02\x10\x05";
    assert_eq!(values, [expected, expected, "not decodable"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_evicted_consumer_without_a_commit_gets_only_the_records_after_the_reset() {
    let cluster = TestCluster::start("orders", &[]);
    let builder = Consumer::builder(cluster.field("bootstrap_servers")).group_id("g").auto_commit(false);
    let builder = builder.group_protocol(GroupProtocol::Consumer).auto_offset_reset(AutoOffsetReset::Latest);
    let mut consumer = builder.connect().await.unwrap();
    let fetches = &cluster.fault("add hold --api Fetch")["id"];
    consumer.subscribe(["orders"]).unwrap();
    let record = tokio::spawn(async move { consumer.recv().await.unwrap() });
    assert_eq!(cluster.http(&format!("GET /rules/{fetches}?hits=1"), &[], "").0, 200);
    cluster.append(0);
    let lookups = &cluster.fault("add hold --api OffsetFetch")["id"];
    cluster.fault("evict-member g");
    assert_eq!(cluster.http(&format!("GET /rules/{lookups}?hits=1"), &[], "").0, 200);
    assert_ne!(cluster.try_fault("wait-assigned g --timeout-ms 0").0, exit::SUCCESS);
    cluster.fault("reset");
    let offset = cluster.append(0);
    assert_eq!(tokio::time::timeout(TEST_TIMEOUT, record).await.unwrap().unwrap().offset.get(), offset);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_is_no_position_for_a_consumer_that_is_out_of_range() {
    // The first rule fails the whole Fetch, and the second only a part.
    for selector in ["--topic orders", "--topic orders --partition 0"] {
        let cluster = TestCluster::start("orders:2", &[]);
        run(&cluster, "produce orders first -p 0");
        run(&cluster, "produce orders second -p 1");
        run(&cluster, "consume orders --group g --limit 2");
        let builder = Consumer::builder(cluster.field("bootstrap_servers")).group_id("g");
        let mut consumer = builder.auto_offset_reset(AutoOffsetReset::Latest).connect().await.unwrap();
        let lookups = &cluster.fault("add hold --api ListOffsets")["id"];
        cluster.fault(&format!("add error --api Fetch --error OFFSET_OUT_OF_RANGE --times 1 {selector}"));
        consumer.subscribe(["orders"]).unwrap();
        let record = tokio::spawn(async move { consumer.recv().await.unwrap() });
        assert_eq!(cluster.http(&format!("GET /rules/{lookups}?hits=1"), &[], "").0, 200);
        assert_ne!(cluster.try_fault("wait-assigned g --timeout-ms 0").0, exit::SUCCESS);
        cluster.http("DELETE /rules", &[], "");
        cluster.fault("wait-assigned g");
        let offset = cluster.append(0);
        assert_eq!(tokio::time::timeout(TEST_TIMEOUT, record).await.unwrap().unwrap().offset.get(), offset);
    }
}

#[test]
fn a_reset_fails_if_a_topic_is_recreated_under_an_open_consumer() {
    for commands in [&["topic delete orders --yes"][..], &["topic delete orders --yes", "topic create orders"]] {
        let cluster = TestCluster::start("orders", &[]);
        commands.iter().for_each(|line| run(&cluster, line));
        cluster.fault("reset");
        let client = &mut cluster.connect(0);
        fetch(client, 0, 0, Some(0));
        commands.iter().for_each(|line| run(&cluster, line));
        assert_ne!(cluster.try_fault("reset").0, exit::SUCCESS);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_succeeds_while_topics_and_groups_are_deleted() {
    let cluster = TestCluster::start("", &[]);
    let admin = Admin::builder(cluster.field("bootstrap_servers")).connect().await.unwrap();
    let cleanups = tokio::spawn(async move {
        for test in 0..50 {
            let name = format!("test-{test}");
            admin.create_topic(NewTopic::new(&name)).await.unwrap();
            // An offset beyond the end of the log makes the reset write to the group.
            let offset = (TopicPartition::new(name.as_str(), 0), Offset::new(1));
            admin.alter_group_offsets(&name, [offset]).await;
            admin.delete_groups([name.clone()]).await;
            admin.delete_topic(&name).await.unwrap();
        }
    });

    while !cleanups.is_finished() {
        let (status, body) = cluster.http("POST /reset", &["Content-Type: application/json"], "{}");
        assert!(matches!(status, 200 | 204), "{status}: {body}");
    }
    cleanups.await.unwrap();
}

#[test]
fn the_quotas_of_the_application_do_not_apply_to_a_reset() {
    let dir = TempDir::new("resets");
    let topics = ["a", "b"].map(|name| json!({ "name": name, "records": [{ "value": "x".repeat(500_000) }] }));
    fs::write(dir.join("init.json"), json!({ "topics": topics }).to_string()).unwrap();
    let cluster = TestCluster::start("", &["--init", &dir.join("init.json")]);
    run(&cluster, "quota set --default-user --produce 1KiB");
    cluster.fault("reset");
    let stream = TcpStream::connect(cluster.field("http_url").trim_start_matches("http://")).unwrap();
    let (_, _, metrics) = http::exchange(stream, "GET /metrics", &[], "").unwrap();
    assert!(metrics.contains("\nottla_requests_throttled_total 0\n"), "{metrics}");
}
