//! Tests of the shared network layer, using the admin client.

use ottla_client_core::{Admin, ClientConfig, Input, Target};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{DescribeQuorumRequest, ListGroupsRequest, ListGroupsResponse};
use proptest::prelude::*;

use crate::harness::Harness;

/// Returns an admin client with `count` queued requests.
fn admin(count: u64, target: Target) -> Harness<Admin> {
    let mut config = ClientConfig::default();
    config.set("bootstrap.servers", "one:9092").unwrap();
    let mut it = Harness::new(Admin::new(config, 1).unwrap());
    (0..count).for_each(|token| it.client.send(it.now, token, target, ListGroupsRequest::default().into()));
    it
}

fn completed(it: &mut Harness<Admin>) -> Vec<(u64, Option<ErrorCode>)> {
    std::iter::from_fn(|| it.client.poll_event()).map(|event| (event.token, event.result.err())).collect()
}

#[test]
fn out_of_order_responses_are_matched_by_correlation_id() {
    let mut it = admin(2, Target::Broker(NodeId::new(1)));
    it.advance(0);
    while let Some(request) = it.requests.pop_back() {
        it.respond(&request, ListGroupsResponse::default());
    }
    assert_eq!(completed(&mut it), [(1, None), (0, None)]);
}

#[test]
fn versions_are_negotiated_with_an_old_broker() {
    let mut it = Harness { max_version: 1, ..admin(1, Target::Any) };
    it.client.send(it.now, 7, Target::Any, DescribeQuorumRequest::default().into());
    it.advance(0);
    assert_eq!(it.requests[0].1.header.version, 1);
    assert_eq!(completed(&mut it), [(7, Some(ErrorCode::UnsupportedVersion))]);
}

#[test]
fn sent_and_unsent_requests_time_out() {
    for (is_down, error) in [(false, ErrorCode::RequestTimedOut), (true, ErrorCode::BrokerNotAvailable)] {
        let mut it = Harness { is_down, ..admin(1, Target::Broker(NodeId::new(1))) };
        it.advance(29_999);
        assert_eq!(completed(&mut it), []);
        it.advance(1);
        assert_eq!(completed(&mut it), [(0, Some(error))]);
        assert_eq!(it.requests, [], "the connection is closed");
    }
}

#[test]
fn a_request_for_a_broker_that_the_metadata_lacks_fails_in_time_for_a_retry() {
    let mut it = admin(1, Target::Broker(NodeId::new(9)));
    it.advance(999);
    assert_eq!(completed(&mut it), [], "the broker may have just joined");
    it.advance(2_000);
    assert_eq!(completed(&mut it), [(0, Some(ErrorCode::BrokerNotAvailable))]);
}

#[test]
fn pending_requests_are_bounded() {
    assert_eq!(completed(&mut admin(1025, Target::Any)), [(1024, Some(ErrorCode::BrokerNotAvailable))]);
}

#[test]
fn reconnect_backoff_doubles_up_to_its_maximum() {
    let mut it = Harness { is_down: true, ..admin(0, Target::Any) };
    it.advance(10_000);
    for (at, expected) in [50, 100, 200, 400, 800, 1000, 1000].into_iter().enumerate() {
        assert!((it.connects[at + 1] - it.connects[at]).abs_diff(expected) <= expected / 5, "{:?}", it.connects);
    }
    it.is_down = false;
    it.advance(1_200);
    assert_eq!(it.client.brokers().count(), 1);
}

proptest! {
    #[test]
    fn arbitrary_frame_completes_request_exactly_once(is_correlated: bool, rest: Vec<u8>) {
        let mut it = admin(1, Target::Any);
        it.advance(0);
        let (connection, request) = it.requests.pop_front().unwrap();
        let id = request.header.correlation_id.to_be_bytes();
        let frame = if is_correlated { [&id[..], &rest].concat() } else { rest };
        it.step(Input::Frame { connection, frame: frame.into() });
        prop_assert_eq!(completed(&mut it).len(), 1);
        it.advance(60_000);
        prop_assert_eq!(completed(&mut it), []);
    }
}
