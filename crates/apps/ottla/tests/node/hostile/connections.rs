//! Large numbers of idle, slow and half-closed connections.

use std::io::Write as _;

use ottla_protocol::messages::{MetadataRequest, RequestBody};

use super::{BASE_MIB, Harness};
use crate::testkit::{Client, request_frame, wait_until};

#[test]
fn node_survives_thousands_of_idle_slow_and_half_closed_connections() {
    const COUNT: usize = 1000;
    let harness = Harness::start(&[]);
    let frame = request_frame(1, 9, &RequestBody::Metadata(MetadataRequest { topics: None, ..Default::default() }));
    let connect = || Client::connect(harness.node.kafka);
    let idle: Vec<Client> = (0..COUNT).map(|_| connect()).collect();
    let mut slow: Vec<Client> = (0..COUNT).map(|_| connect()).collect();
    let (early, late) = frame.split_at(frame.len() - 3);
    for client in &mut slow {
        client.stream.write_all(early).unwrap();
    }
    let mut half_closed: Vec<Client> = (0..COUNT).map(|_| connect()).collect();
    for client in &mut half_closed {
        client.stream.write_all(&frame).unwrap();
        client.half_close();
    }
    for client in half_closed {
        assert!(client.wait_for_close() > 0, "a request sent before the half-close gets a response");
    }
    // The slow clients take turns sending their remaining bytes one at a time.
    for at in 0..late.len() {
        for client in &mut slow {
            client.stream.write_all(&late[at..=at]).unwrap();
        }
    }
    for client in &mut slow {
        client.read_frame().unwrap();
    }
    drop((idle, slow));
    wait_until(|| harness.node.metrics()["ottla_connections"] <= 1.0);
    harness.finish("thousands of connections", BASE_MIB);
}

#[test]
fn idle_timeout_and_per_ip_limit_are_enforced() {
    let harness = Harness::start(&["--set", "connections.max.idle.ms=1500", "--set", "max.connections.per.ip=3"]);
    let first = Client::connect(harness.node.kafka);
    let second = Client::connect(harness.node.kafka);
    // These two connections and the harness's own healthy client use up the limit of three.
    assert_eq!(Client::connect(harness.node.kafka).wait_for_close(), 0);
    assert!(harness.node.lines.find("max.connections.per.ip").is_some());
    assert_eq!(first.wait_for_close() + second.wait_for_close(), 0);
    harness.finish("idle connections", BASE_MIB);
}
