//! Tests for brokers whose heartbeat connection closes.

use alloc::boxed::Box;
use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    ApiVersionsResponse, BrokerHeartbeatRequest, BrokerRegistrationRequest, RequestBody, broker_registration_request,
};

use super::cluster::{CONTROLLER, Cluster};
use crate::interface::input::{ConnectionId, Input};
use crate::interface::peer::CallId;

/// Builds the registration of an incarnation of broker 2 that listens on `port`.
fn registration(incarnation: u128, port: u16) -> BrokerRegistrationRequest {
    let listener = broker_registration_request::Listener {
        name: "PLAINTEXT".into(),
        host: "other".into(),
        port,
        ..Default::default()
    };
    BrokerRegistrationRequest { listeners: vec![listener], ..Cluster::registration(2, incarnation) }
}

/// Returns a cluster in which broker 2 leads a partition and sends heartbeats over connection 20.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(&[3]);
    cluster.register(registration(7, 9092));
    heartbeat_over(&mut cluster, 20);
    cluster.create("orders", &[&[2, 3]]);
    cluster
}

fn heartbeat_over(cluster: &mut Cluster, connection: u64) {
    let request = BrokerHeartbeatRequest {
        broker_id: 2,
        broker_epoch: cluster.brokers[&2].epoch,
        current_metadata_offset: cluster.node.image().end_offset.get() - 1,
        ..Default::default()
    };
    let id = cluster.node.send_over(ConnectionId(connection), CONTROLLER, 2, request);
    cluster.node.take_response(id).expect("a response");
}

fn close(cluster: &mut Cluster, connection: u64) {
    cluster.node.step(Input::ConnectionClosed(ConnectionId(connection)));
}

/// Returns the liveness probe sent to broker 2 since the last call, if any.
fn take_probe(cluster: &mut Cluster) -> Option<CallId> {
    let call = cluster.node.calls.pop()?;
    assert!(matches!(call.body, RequestBody::ApiVersions(_)), "{call:?}");
    assert_eq!((call.to.host.as_str(), call.to.port), ("other", 9092));
    Some(call.id)
}

#[test]
fn disconnected_broker_that_refuses_connections_is_fenced_immediately() {
    let mut cluster = cluster();
    close(&mut cluster, 20);
    let id = take_probe(&mut cluster).expect("a probe");
    assert_eq!(cluster.state("orders", 0), (Some(2), vec![2, 3], vec![]), "the broker may still be alive");
    cluster.node.step(Input::ConnectionRefused(id));
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3], vec![2]));
    assert_eq!(
        cluster.register_new_incarnation(2, false).error_code,
        0,
        "a new incarnation can register before the session timeout"
    );
}

#[test]
fn broker_that_responds_to_probes_keeps_its_session() {
    let mut cluster = cluster();
    close(&mut cluster, 20);
    for _ in 0..17 {
        let id = take_probe(&mut cluster).expect("a probe");
        cluster.node.step(Input::peer_response(id, Box::new(ApiVersionsResponse::default().into())));
        assert_eq!(cluster.state("orders", 0).0, Some(2));
        cluster.send_heartbeat(3);
        cluster.node.advance_with_ticks(500);
    }
    heartbeat_over(&mut cluster, 21);
    take_probe(&mut cluster);
    cluster.send_heartbeat(3);
    cluster.node.advance_with_ticks(8000);
    assert_eq!(take_probe(&mut cluster), None);
    assert_eq!(cluster.state("orders", 0).0, Some(2));
}

/// A broker that does not respond may still be alive: it could be paused, or partitioned from the controller.
#[test]
fn unresponsive_broker_is_probed_until_its_session_expires() {
    let mut cluster = cluster();
    close(&mut cluster, 20);
    for _ in 0..8 {
        let id = take_probe(&mut cluster).expect("a probe");
        cluster.node.advance_with_ticks(1000);
        cluster.send_heartbeat(3);
        cluster.node.step(Input::PeerResponse(id, None));
        assert_eq!(cluster.state("orders", 0).0, Some(2));
        cluster.node.advance_with_ticks(20);
    }
    let id = take_probe(&mut cluster).expect("a probe");
    cluster.node.advance_with_ticks(1000);
    assert_eq!(cluster.state("orders", 0).0, Some(3), "the session has expired");
    cluster.node.step(Input::PeerResponse(id, None));
    cluster.node.advance_with_ticks(20);
    assert_eq!(take_probe(&mut cluster), None);
}

#[test]
fn heartbeat_on_new_connection_cancels_probe() {
    let mut cluster = cluster();
    close(&mut cluster, 20);
    let id = take_probe(&mut cluster).expect("a probe");
    heartbeat_over(&mut cluster, 21);
    cluster.node.step(Input::ConnectionRefused(id));
    assert_eq!(cluster.state("orders", 0).0, Some(2));
    close(&mut cluster, 20);
    assert_eq!(take_probe(&mut cluster), None, "the broker now sends heartbeats over connection 21");
}

#[test]
fn restarted_broker_registers_before_its_old_session_expires() {
    let mut cluster = cluster();
    let duplicate = ErrorCode::DuplicateBrokerRegistration.code();
    assert_eq!(
        cluster.register(registration(8, 9092)).error_code,
        duplicate,
        "the previous incarnation is still connected"
    );
    close(&mut cluster, 20);
    assert_eq!(
        cluster.register(registration(8, 9093)).error_code,
        duplicate,
        "the previous incarnation may still be listening on its port"
    );
    assert_eq!(cluster.register(registration(8, 9092)).error_code, 0);
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3], vec![]));
}

/// A failed probe would prove nothing, because the brokers may be healthy but unreachable from this node.
#[test]
fn new_controller_does_not_probe_or_fence_brokers_before_their_first_heartbeat() {
    let mut cluster = cluster();
    cluster.node.crash(false);
    assert_eq!(take_probe(&mut cluster), None);
    assert_eq!(cluster.state("orders", 0).0, Some(2));
}

/// The other broker may have died in the same outage, and may return with a disk that lacks committed records.
#[test]
fn new_controller_does_not_leave_a_dead_brokers_partition_to_an_unconfirmed_one() {
    let mut cluster = cluster();
    cluster.node.crash(false);
    heartbeat_over(&mut cluster, 20);
    close(&mut cluster, 20);
    let id = take_probe(&mut cluster).expect("a probe");
    cluster.node.step(Input::ConnectionRefused(id));
    assert_eq!(cluster.state("orders", 0), (None, vec![], vec![2, 3]));
    cluster.send_heartbeat(3);
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3], vec![2]));
}
