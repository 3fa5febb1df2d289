//! All brokers go down, and one of them returns with data loss or does not return. Or they lose the controller.

use std::path::Path;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{EndTxnRequest, ResponseBody};
use rustix::process::Signal;

use super::cluster::{create_topic, wait_for_isr};
use crate::testkit::{Client, Node, TempDir, batch, call, exit, fetch_request, retry, wait_until};

const RECORDS: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    LosesLogTail,
    LosesDisk,
    NeverReturns,
}

/// Starts node 1, the controller. It holds no replica of the test topic and stays up, so that the other nodes can
/// rejoin through it on new ports and in any order.
fn start_controller(dir: &TempDir, timeout_ms: u64) -> Node {
    let timeout = format!("ottla.unclean.recovery.timeout.ms={timeout_ms}");
    Node::start_on(&dir.join("1"), &["--controller-port", "0", "--set", "min.insync.replicas=2", "--set", &timeout])
}

fn start_broker(controller: &Node, dir: &TempDir, id: i32) -> Node {
    let address = controller.kafka.to_string();
    let node_id = format!("node.id={id}");
    Node::start_on(&dir.join(&id.to_string()), &["--join", &address, "--set", &node_id, "--set=process.roles=broker"])
}

/// Produces a batch and returns its base offset. Retries on errors, because a broker applies metadata slightly later
/// than the controller.
fn produce(client: &mut Client, values: &[&str]) -> usize {
    usize::try_from(retry(|| client.produce("orders", batch(values)).unwrap())).unwrap()
}

/// Broker 2 is the leader and is killed last, so an election based only on metadata would choose it.
fn no_acknowledged_record_is_lost(damage: Damage) {
    let dir = TempDir::new("outage");
    let controller = start_controller(&dir, if damage == Damage::NeverReturns { 100 } else { 600_000 });
    let brokers = [2, 3, 4].map(|id| start_broker(&controller, &dir, id));
    let mut observer = Client::connect(controller.kafka);
    create_topic(&mut observer, "orders", &[2, 3, 4]);
    let mut producer = Client::connect(brokers[0].kafka);
    assert_eq!(produce(&mut producer, &["a"; RECORDS]), 0);
    brokers.iter().for_each(|broker| broker.signal(Signal::STOP));
    for (broker, in_sync) in brokers.into_iter().rev().zip([2, 1, 0]) {
        broker.kill();
        wait_for_isr(&mut observer, "orders", in_sync);
    }
    let segment = Path::new(&dir.join("2")).join("orders-0/00000000000000000000.log");
    match damage {
        Damage::LosesLogTail => std::fs::write(segment, b"").unwrap(),
        Damage::LosesDisk => std::fs::remove_dir_all(dir.join("2")).unwrap(),
        Damage::NeverReturns => {}
    }

    let ids: &[i32] = if damage == Damage::NeverReturns { &[3, 4] } else { &[3, 4, 2] };
    let brokers: Vec<Node> = ids.iter().map(|id| start_broker(&controller, &dir, *id)).collect();
    let elected = controller.lines.find("recovery.elected").unwrap().to_string();
    assert!(elected.contains("leader=3"), "{elected}");
    wait_for_isr(&mut observer, "orders", ids.len());
    let mut client = Client::connect(brokers[0].kafka);
    assert_eq!(produce(&mut client, &["b"]), RECORDS);
    assert_eq!(client.fetch_all("orders").unwrap().len(), RECORDS + 1);
}

#[test]
fn records_survive_if_the_last_leader_returns_without_its_log_tail() {
    no_acknowledged_record_is_lost(Damage::LosesLogTail);
}

#[test]
fn records_survive_if_the_last_leader_returns_with_an_empty_disk() {
    no_acknowledged_record_is_lost(Damage::LosesDisk);
}

#[test]
fn records_survive_if_the_last_leader_never_returns() {
    no_acknowledged_record_is_lost(Damage::NeverReturns);
}

#[test]
fn records_survive_if_the_last_leader_loses_its_log_after_a_clean_shutdown() {
    for removes_directory in [false, true] {
        let dir = TempDir::new("outage-clean");
        let controller = start_controller(&dir, 600_000);
        let brokers = [2, 3].map(|id| start_broker(&controller, &dir, id));
        let mut observer = Client::connect(controller.kafka);
        create_topic(&mut observer, "orders", &[2, 3]);
        let mut producer = Client::connect(brokers[0].kafka);
        assert_eq!(produce(&mut producer, &["a"; RECORDS]), 0);
        brokers.into_iter().rev().for_each(|broker| assert_eq!(broker.stop().code(), Some(exit::SUCCESS)));
        let log = Path::new(&dir.join("2")).join("orders-0");
        if removes_directory {
            std::fs::remove_dir_all(log).unwrap();
        } else {
            std::fs::write(log.join("00000000000000000000.log"), b"").unwrap();
        }

        let brokers = [2, 3].map(|id| start_broker(&controller, &dir, id));
        wait_for_isr(&mut observer, "orders", 2);
        let mut client = Client::connect(brokers[1].kafka);
        assert_eq!(produce(&mut client, &["b"]), RECORDS);
    }
}

/// Such a leader cannot know whether it has a successor, from which the consumer has read more records.
#[test]
fn a_leader_without_a_controller_does_not_make_a_consumer_reset_its_position() {
    let dir = TempDir::new("outage");
    let controller = start_controller(&dir, 100);
    let leader = start_broker(&controller, &dir, 2);
    create_topic(&mut Client::connect(controller.kafka), "orders", &[2, 1]);
    let mut client = Client::connect(leader.kafka);
    produce(&mut client, &["a"]);
    let mut fetches = |offset, expected: ErrorCode| {
        let response = client.request(11, &fetch_request("orders", offset, 0)).unwrap();
        let ResponseBody::Fetch(response) = response else { panic!("{response:?}") };
        response.responses[0].partitions[0].error_code == expected.code()
    };
    wait_until(|| fetches(2, ErrorCode::OffsetOutOfRange));
    controller.signal(Signal::STOP);
    wait_until(|| fetches(2, ErrorCode::NotLeaderOrFollower));
    assert!(fetches(0, ErrorCode::None), "the leader still serves its records");
    controller.signal(Signal::CONT);
}

/// Such a coordinator cannot know whether it has a successor, with which the producer has begun a transaction.
#[test]
fn a_coordinator_without_a_controller_does_not_fail_a_producer() {
    let dir = TempDir::new("outage");
    let controller = start_controller(&dir, 100);
    let coordinator = start_broker(&controller, &dir, 2);
    create_topic(&mut Client::connect(controller.kafka), "__transaction_state", &[2, 1]);
    let mut client = Client::connect(coordinator.kafka);
    let request = EndTxnRequest { transactional_id: "unknown".into(), committed: true, ..Default::default() };
    let mut ends = |expected: ErrorCode| call!(client, EndTxn, 5, request.clone()).error_code == expected.code();
    wait_until(|| ends(ErrorCode::InvalidProducerIdMapping));
    controller.signal(Signal::STOP);
    wait_until(|| ends(ErrorCode::NotCoordinator));
    controller.signal(Signal::CONT);
}
