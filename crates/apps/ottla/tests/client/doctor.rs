//! `ottla doctor`.

use serde_json::{Value, json};

use crate::failures::{closed_port, other_server, run};
use crate::harness::Outcome;
use crate::testkit::{Cluster, exit, free_port, poll_until, proxy};

/// Returns the broker id and the failed step of each address.
fn failed_steps(outcome: &Outcome) -> Value {
    let report: Value = serde_json::from_slice(&outcome.stdout).unwrap();
    report["items"].as_array().unwrap().iter().map(|item| json!([item["broker_id"], item["failed_step"]])).collect()
}

#[test]
fn every_broker_of_a_healthy_cluster_passes() {
    let output = Cluster::with_three_brokers().ottla(&["doctor"]).success();
    assert!(output.contains("is reachable from this machine: 3 brokers") && !output.contains("FAILED"), "{output}");
}

#[test]
fn each_bootstrap_address_fails_at_its_own_step() {
    let cluster = Cluster::start();
    let other = Cluster::own(1);
    let first = cluster.bootstrap().split(',').next().unwrap();
    let http = other_server("HTTP/1.1 400 Bad Request\r\n\r\n");
    // `no..host` has an empty label, so the resolver rejects it without querying a name server.
    let addresses = ["no..host:9092", &closed_port(), &http, first, other.bootstrap()].join(",");
    let outcome = run(&["doctor", "-b", &addresses, "-o", "json"]);
    let steps = [Some("dns"), Some("tcp"), Some("kafka"), None, Some("identity")].map(|step| json!([null, step]));
    let ids = cluster.ottla(&["broker", "list", "-o", "name"]).success();
    let brokers = ids.lines().map(|id| id.parse::<i32>().unwrap()).map(|id| json!([id, null]));
    let expected: Value = steps.into_iter().chain(brokers).collect();
    assert_eq!((outcome.code, failed_steps(&outcome)), (exit::CHECK_FAILED, expected));
}

#[test]
fn unreachable_advertised_address_is_blamed_on_its_broker() {
    let advertised = closed_port();
    let cluster = Cluster::own_process(1, &["--set", &format!("advertised.listeners=PLAINTEXT://{advertised}")]);
    let error = cluster.ottla(&["doctor"]).failure(exit::CHECK_FAILED);
    assert!(error.contains(&format!("broker 1 advertises {advertised}, which does not accept connections")), "{error}");
}

#[test]
fn advertised_address_of_another_broker_fails_the_identity_step() {
    // The nodes advertise three consecutive ports, and proxies forward all three to broker 1.
    let port = free_port();
    let cluster = Cluster::own_process(3, &["--set", &format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}")]);
    let first = cluster.bootstrap().split(',').next().unwrap();
    (port..port + 3).for_each(|port| proxy::start(&format!("127.0.0.1:{port}"), first, |_, _| {}));
    // Retry, because the other brokers can report that they are ready before they appear in broker 1's metadata.
    let doctor = || run(&["doctor", "-b", first, "-o", "json"]);
    let outcome = poll_until(doctor, |it| failed_steps(it).get(3).is_some());
    let expected = json!([[null, null], [1, null], [2, "identity"], [3, "identity"]]);
    assert_eq!((outcome.code, failed_steps(&outcome)), (exit::CHECK_FAILED, expected));
    let message = format!("broker 2 advertises 127.0.0.1:{}, which leads to another broker", port + 1);
    assert!(outcome.stderr.contains(&message), "{}", outcome.stderr);
}
