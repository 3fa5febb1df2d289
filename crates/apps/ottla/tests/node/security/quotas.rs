//! Quotas report a throttle time, and hold back a client that ignores it.

use std::time::{Duration, Instant};

use ottla_access::acl::Operation;
use ottla_protocol::messages::{ApiVersionsRequest, MetadataRequest, RequestBody};

use super::admin::set_quota;
use super::cluster::{CLEAR, MUTUAL, Secured};
use crate::testkit::{
    FETCH_VERSION, PRODUCE_VERSION, batch, error_codes, eventually, fetch_request, produce_request, wait_until,
};

#[test]
fn quotas_throttle_and_mute_only_their_own_clients() {
    // The allowed burst is one second of quota, so each record throttles the client for about a second.
    let cluster = Secured::start(&["--set=quota.window.num=2"]);
    let produce = produce_request("orders", -1, batch(&[[0; 10_000]]));
    let metadata = MetadataRequest { topics: None, ..Default::default() }.into();
    cluster.create_topic("orders", &[1]);
    cluster.while_healthy(|| {
        is_throttled(&cluster, ("producer_byte_rate", 5000.0), PRODUCE_VERSION, &produce);
        is_throttled(&cluster, ("consumer_byte_rate", 5000.0), FETCH_VERSION, &fetch_request("orders", 0, 0));
        is_throttled(&cluster, ("request_percentage", 0.001), 9, &metadata);
        assert!(cluster.metric("ottla_requests_throttled_total") >= 3.0);
        connection_rate_is_limited(&cluster);
    });
}

/// Sets the quota `key` for a user who is also named `key`, then repeats `request` as that user.
fn is_throttled(cluster: &Secured, (key, value): (&str, f64), version: i16, request: &RequestBody) {
    set_quota(&mut cluster.admin(), ("user", key), key, Some(value));
    cluster.allow(key, Operation::All, "orders");
    let mut client = cluster.certified(0, MUTUAL, key);
    let (sent_at, throttle_time_ms) = eventually(|| {
        let sent_at = Instant::now();
        let response = client.request(version, request).unwrap();
        assert!(error_codes(&response).is_empty(), "{key}: a throttled request is still served");
        (response.throttle_time_ms() > 0).then(|| (sent_at, response.throttle_time_ms()))
    });
    assert_eq!(cluster.admin().request(version, request).unwrap().throttle_time_ms(), 0, "{key}");
    client.metadata().unwrap();
    // Subtract 1 ms, because the throttle time is rounded up.
    assert!(sent_at.elapsed() >= Duration::from_millis((throttle_time_ms - 1).into()), "{key}: not muted");
}

fn connection_rate_is_limited(cluster: &Secured) {
    let is_burst_served = || {
        let clients: Vec<_> = (0..20).map(|_| cluster.connect_in_clear(CLEAR)).collect();
        clients.into_iter().all(|mut client| client.request(0, &ApiVersionsRequest::default().into()).is_ok())
    };
    assert!(is_burst_served());
    let mut admin = cluster.admin();
    let address = ("ip", "127.0.0.1");
    set_quota(&mut admin, address, "connection_creation_rate", Some(1.0));
    wait_until(|| !is_burst_served());
    set_quota(&mut admin, address, "connection_creation_rate", None);
    wait_until(is_burst_served);
    assert!(cluster.metric("ottla_connections_throttled_total") > 0.0);
}
