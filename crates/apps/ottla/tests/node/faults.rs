//! The fault API of test mode, and `ottla fault`.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, TcpStream};

use ottla_client::{Assignor, AutoOffsetReset, Consumer, ConsumerEvent, GroupProtocol, Producer, Rebalance, Record};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{InitProducerIdRequest, MetadataRequest, ResponseBody};
use serde_json::{Value, json};

use crate::test_cluster::TestCluster;
use crate::testkit::{
    Client, Process, TEST_TIMEOUT, batch, command, eventually, exit, http, produce_request, run_json,
};

#[test]
fn a_rule_fires_before_or_after_the_append() {
    let cluster = TestCluster::start("orders", &[]);
    let mut next_offset = cluster.append(0) + 1;
    for (rule, expected, is_applied) in [
        ("error --error NOT_ENOUGH_REPLICAS", Some(ErrorCode::NotEnoughReplicas), false),
        ("error --error REQUEST_TIMED_OUT --when after", Some(ErrorCode::RequestTimedOut), true),
        ("disconnect", None, false),
        ("disconnect --when after", None, true),
    ] {
        cluster.fault(&format!("add {rule} --api Produce --topic orders --times 1"));
        let outcome = cluster.connect(0).produce("orders", batch(&["x"])).ok();
        assert_eq!(outcome, expected.map(|code| Err(code.code())), "{rule}");
        next_offset += i64::from(is_applied);
        assert_eq!(cluster.connect(0).produce("orders", batch(&["x"])).unwrap(), Ok(next_offset), "{rule}");
        next_offset += 1;
        assert_eq!(cluster.fault("remove")["hits"], 1);
    }
    cluster.fault("add throttle --ms 20 --times 1");
    let response = cluster.connect(0).request(9, &produce_request("orders", 1, batch(&["x"]))).unwrap();
    assert_eq!(response.throttle_time_ms(), 20);
}

#[test]
fn a_held_request_continues_in_order_when_its_rule_is_removed() {
    let cluster = TestCluster::start("orders", &[]);
    cluster.append(0);
    for (when, visible) in [("before", 0), ("after", 1)] {
        let start = cluster.append(0) + 1;
        let id = &cluster.fault(&format!("add hold --api Produce --times 1 --when {when}"))["id"];
        assert_eq!(cluster.http(&format!("GET /rules/{id}?hits=1&timeout_ms=1"), &[], "").0, 409);
        let mut client = cluster.connect(0);
        for value in ["first", "second"] {
            client.send(9, &produce_request("orders", 1, batch(&[value]))).unwrap();
        }
        assert_eq!(cluster.http(&format!("GET /rules/{id}?hits=1"), &[], "").0, 200);
        let values = || Vec::from_iter(cluster.connect(0).fetch("orders", start).unwrap().into_iter().map(|it| it.1));
        eventually(|| (values().len() == visible).then_some(()));
        cluster.fault(&format!("remove {id}"));
        (0..2).for_each(|_| drop(client.read_frame().unwrap()));
        assert_eq!(values(), ["first", "second"]);
    }
    cluster.fault("add hold");
    let mut client = cluster.connect(0);
    client.send(9, &produce_request("orders", 1, batch(&["x"]))).unwrap();
    assert!(cluster.process.stop().success());
}

#[test]
fn mistakes_are_explained_and_only_test_mode_has_the_api() {
    let cluster = TestCluster::start("orders", &[]);
    for (line, body, status, message) in [
        ("POST /rules", r#"{"effect": "error", "api": "Fetch", "error": "PRODUCER_FENCED"}"#, 400, "cannot return"),
        ("POST /rules", r#"{"effect": "hold", "node": 2}"#, 400, "node 2 does not exist"),
        ("POST /actions", r#"{"action": "kill_node", "id": 1}"#, 400, "unknown field `id`"),
        ("POST /actions", r#"{"action": "move_leader", "topic": "orders", "partition": 0}"#, 409, "another node"),
        ("POST /actions", r#"{"action": "evict_member", "group": "typo"}"#, 409, "typo"),
        ("POST /actions", r#"{"action": "fence_producer", "transactional_id": "typo"}"#, 409, "typo"),
        ("POST /actions", r#"{"action": "explode"}"#, 400, "kill_node, start_node, move_leader"),
        ("POST /actions", r#"{"action": "move_coordinator"}"#, 400, "either a group"),
        ("POST /wait", r#"{"until": "assigned", "group": "typo", "timeout_ms": 0}"#, 409, "typo"),
        ("POST /reset", r#"{"ful": true}"#, 400, "unknown field `ful`"),
        ("GET /reset", "", 405, "expected POST"),
        ("DELETE /rules/7", "", 404, "rule 7 does not exist"),
    ] {
        let (actual, response) = cluster.http(line, &[http::JSON], body);
        assert!(actual == status && response["error"].as_str().unwrap().contains(message), "{body}: {response}");
    }
    // A web page could send this one.
    assert_eq!(cluster.http("POST /reset", &["Content-Type: text/plain"], "{}").0, 400);
    assert_eq!(cluster.try_fault("add delay").0, exit::USAGE);
    let normal = ["start", "--ephemeral", "--log-format=json", "--fault-port=0"];
    Process::spawn(&mut command(&normal)).assert_fails(exit::USAGE, "only test mode has a fault API");
}

#[test]
fn a_full_reset_restores_the_declared_contents_and_reuses_no_producer_id() {
    for args in [&[][..], &["--nodes=3"]] {
        let cluster = TestCluster::start("orders:1:1", args);
        let producer_id = || {
            let request = InitProducerIdRequest { transactional_id: None, ..Default::default() }.into();
            eventually(|| {
                let ResponseBody::InitProducerId(it) = cluster.connect(0).request(4, &request).unwrap() else {
                    return None;
                };
                (it.error_code == 0).then_some(it.producer_id)
            })
        };
        let first_id = producer_id();
        cluster.fault("move-leader orders 0 --node 1");
        cluster.append(0);
        cluster.connect(0).create_topic("other", &[]);
        cluster.fault("add disconnect");
        cluster.fault("kill-node 1");
        let address: SocketAddr = cluster.addresses["nodes"][0]["kafka"].as_str().unwrap().parse().unwrap();
        assert_eq!(TcpStream::connect(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);
        if cfg!(target_os = "linux") {
            assert_eq!(TcpListener::bind(address).unwrap_err().kind(), ErrorKind::AddrInUse);
        }

        cluster.fault("reset --full");
        assert_eq!(cluster.fault("list"), Value::Null);
        cluster.fault("move-leader orders 0 --node 1");
        assert_eq!(cluster.append(0), 0);
        let metadata = cluster.connect(0).metadata().unwrap();
        assert_eq!(Vec::from_iter(metadata.topics.iter().flat_map(|it| it.name.as_deref())), ["orders"]);
        assert_eq!(metadata.cluster_id.as_deref(), Some(cluster.field("cluster_id")));
        assert!(producer_id() > first_id);
    }
}

#[test]
fn a_client_cannot_create_a_declared_topic_during_a_full_reset() {
    let cluster = TestCluster::start("orders:3", &[]);
    let topics = Some(vec![MetadataRequestTopic { name: Some("orders".into()), ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() }.into();
    let address = cluster.field("bootstrap_servers").parse().unwrap();
    std::thread::scope(|scope| {
        let resets = scope.spawn(|| (0..5).for_each(|_| drop(cluster.fault("reset --full"))));
        while !resets.is_finished() {
            if let Ok(ResponseBody::Metadata(it)) =
                Client::try_connect(address).and_then(|mut it| it.request(9, &request))
            {
                assert_eq!(it.topics[0].partitions.len(), 3);
            }
        }
    });
}

#[test]
fn a_secured_cluster_can_be_reset_and_keeps_its_fault_api_on_loopback() {
    let cluster = TestCluster::start("orders", &["--secure"]);
    assert!(cluster.field("fault_url").starts_with("http://127.0.0.1:"));
    cluster.fault("reset --full");
    assert_eq!(cluster.fault("delete-records orders")["message"], "orders-0 starts at offset 0.");
}

#[test]
fn leaders_and_coordinators_move_and_nodes_return_with_their_data() {
    let cluster = TestCluster::start("orders:1:2", &["--nodes=3"]);
    // The rule does not affect the actions or the replication.
    cluster.fault("add disconnect --api Fetch");
    for node in 1..=3 {
        let moved = cluster.fault(&format!("move-leader orders 0 --node {node}"));
        assert_eq!(moved, json!({ "message": format!("Node {node} leads orders-0.") }));
        assert_eq!(cluster.append(node - 1), i64::try_from(node).unwrap() - 1);
    }
    assert_eq!(cluster.fault("remove")["hits"], 0);
    for id in ["--group", "--transactional-id"] {
        assert_ne!(
            cluster.fault(&format!("move-coordinator {id} a")),
            cluster.fault(&format!("move-coordinator {id} a"))
        );
    }
    for action in ["stop-node 3", "start-node 3", "move-leader orders 0 --node 3"] {
        cluster.fault(action);
    }
    assert_eq!(eventually(|| cluster.connect(2).fetch_all("orders").ok().filter(|it| !it.is_empty())).len(), 3);
    for (offset, start) in [(2, 2), (99, 3)] {
        let deleted = cluster.fault(&format!("delete-records orders --offset {offset}"));
        assert_eq!(deleted["message"], format!("orders-0 starts at offset {start}."));
    }
    cluster.fault("kill-node 1");
    assert_ne!(cluster.try_fault("move-leader orders 0 --node 1").0, exit::SUCCESS);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_and_producers_notice_the_actions() {
    let cluster = TestCluster::start("orders:2", &[]);
    let servers = cluster.field("bootstrap_servers");
    let producer = Producer::builder(servers).transactional_id("t").connect().await.unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send(Record::new("orders").value("x")).await.unwrap().await.unwrap();
    cluster.fault("fence-producer t");
    producer.commit_transaction().await.unwrap_err();

    let groups = [("eager", Some(Assignor::Range)), ("cooperative", Some(Assignor::CooperativeSticky)), ("new", None)];
    for (group, assignor) in groups {
        let builder = Consumer::builder(servers).group_id(group);
        let builder = match assignor {
            Some(it) => builder.group_protocol(GroupProtocol::Classic).assignor(it).set("heartbeat.interval.ms", "50"),
            None => builder.group_protocol(GroupProtocol::Consumer),
        };
        let mut consumer = builder.auto_offset_reset(AutoOffsetReset::Earliest).connect().await.unwrap();
        consumer.subscribe(["orders"]).unwrap();
        let mut expect = async |action: Option<&str>, is_expected: fn(&Rebalance) -> bool| {
            action.into_iter().for_each(|action| drop(cluster.fault(&format!("{action} {group}"))));
            let event = async {
                while !matches!(consumer.recv_event().await.unwrap(), ConsumerEvent::Rebalance(it) if is_expected(&it))
                {
                }
            };
            assert!(tokio::time::timeout(TEST_TIMEOUT, event).await.is_ok(), "{group}: {action:?}");
        };
        let is_assigned = |it: &Rebalance| matches!(it, Rebalance::Assigned(partitions) if !partitions.is_empty());
        expect(None, is_assigned).await;
        expect(Some("rebalance"), |it| matches!(it, Rebalance::Revoking(partitions) if !partitions.is_empty())).await;
        expect(None, is_assigned).await;
        expect(Some("evict-member"), |it| matches!(it, Rebalance::Lost(_))).await;
        expect(None, is_assigned).await;
        consumer.close().await.unwrap();
        let seek = ["group", "seek", group, "--to", "@latest", "--topic", "orders", "--yes", "--bootstrap", servers];
        assert_eq!(run_json(&seek).0, exit::SUCCESS);
        cluster.fault(&format!("expire-offsets {group}"));
        assert_ne!(cluster.try_fault(&format!("expire-offsets {group}")).0, exit::SUCCESS);
    }
}

#[test]
fn the_schema_registry_fails_before_or_after_a_registration() {
    let cluster = TestCluster::start("orders", &[]);
    let status = |line: &str, body| {
        let stream = TcpStream::connect(cluster.field("registry_url").trim_start_matches("http://")).unwrap();
        http::exchange(stream, line, &[http::JSON], body).map(|(status, ..)| status)
    };
    for (subject, rule, expected, is_applied) in [
        ("a", "error --status 429", Some(429), false),
        ("b", "error --status 503 --when after", Some(503), true),
        ("c", "disconnect", None, false),
        ("d", "disconnect --when after", None, true),
        ("e", "delay --ms 1", Some(200), true),
    ] {
        cluster.fault(&format!("add {rule} --registry-path /subjects/{subject}"));
        cluster.append(0);
        assert_eq!(status("GET /subjects", ""), Some(200));
        let path = format!("/subjects/{subject}/versions");
        assert_eq!(status(&format!("POST {path}"), r#"{"schema": "\"int\""}"#), expected, "{rule}");
        assert_eq!(cluster.fault("remove")["hits"], 1);
        assert_eq!(status(&format!("GET {path}"), "") == Some(200), is_applied, "{rule}");
    }
}

#[test]
fn a_rule_fails_the_logins_of_clients_but_not_those_of_the_actions() {
    let cluster = TestCluster::start("orders", &["--secure"]);
    let properties = cluster.addresses["client_properties"].as_object().unwrap();
    let settings = Vec::from_iter(properties.iter().map(|(key, it)| format!("-X{key}={}", it.as_str().unwrap())));
    let list_topics = || command(&["topic", "list"]).args(&settings).output().unwrap().status;
    cluster.fault("add error --api SaslAuthenticate --error SASL_AUTHENTICATION_FAILED");
    cluster.fault("delete-records orders");
    assert_eq!(cluster.fault("list")["hits"], 0);
    assert!(!list_topics().success());
    cluster.fault("reset");
    assert!(list_topics().success());
}
