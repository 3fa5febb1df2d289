//! What all clients share, seen through the admin client.

use ottla_client_core::{Admin, ClientConfig, Input, Target};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{DescribeQuorumRequest, ListGroupsRequest, ListGroupsResponse};
use proptest::prelude::*;

use crate::script::Script;

/// An admin client that has been given so many requests.
fn admin(count: u64, target: Target) -> Script<Admin> {
    let mut config = ClientConfig::default();
    config.set("bootstrap.servers", "one:9092").unwrap();
    let mut it = Script::new(Admin::new(config, 1).unwrap());
    (0..count).for_each(|token| it.client.send(it.now, token, target, ListGroupsRequest::default().into()));
    it
}

fn ended(it: &mut Script<Admin>) -> Vec<(u64, Option<ErrorCode>)> {
    std::iter::from_fn(|| it.client.poll_event()).map(|event| (event.token, event.result.err())).collect()
}

#[test]
fn responses_find_their_requests_in_any_order() {
    let mut it = admin(2, Target::Broker(NodeId::new(1)));
    it.pass(0);
    while let Some(asked) = it.asked.pop_back() {
        it.answer(&asked, ListGroupsResponse::default());
    }
    assert_eq!(ended(&mut it), [(1, None), (0, None)]);
}

#[test]
fn an_old_broker_is_spoken_to_in_its_versions() {
    let mut it = Script { max_version: 1, ..admin(1, Target::Any) };
    it.client.send(it.now, 7, Target::Any, DescribeQuorumRequest::default().into());
    it.pass(0);
    assert_eq!(it.asked[0].1.header.version, 1);
    assert_eq!(ended(&mut it), [(7, Some(ErrorCode::UnsupportedVersion))]);
}

#[test]
fn a_request_ends_at_its_timeout_whether_it_was_sent_or_not() {
    for (node, error) in [(1, ErrorCode::RequestTimedOut), (9, ErrorCode::BrokerNotAvailable)] {
        let mut it = admin(1, Target::Broker(NodeId::new(node)));
        it.pass(29_999);
        assert_eq!(ended(&mut it), []);
        it.pass(1);
        assert_eq!(ended(&mut it), [(0, Some(error))]);
        assert_eq!(it.asked, [], "the connection is closed");
    }
}

#[test]
fn only_so_many_requests_wait_for_a_connection() {
    assert_eq!(ended(&mut admin(1025, Target::Any)), [(1024, Some(ErrorCode::BrokerNotAvailable))]);
}

#[test]
fn the_pause_between_connections_doubles_up_to_its_maximum() {
    let mut it = Script { is_down: true, ..admin(0, Target::Any) };
    it.pass(10_000);
    for (at, expected) in [50, 100, 200, 400, 800, 1000, 1000].into_iter().enumerate() {
        assert!((it.connects[at + 1] - it.connects[at]).abs_diff(expected) <= expected / 5, "{:?}", it.connects);
    }
    it.is_down = false;
    it.pass(1_200);
    assert_eq!(it.client.brokers().count(), 1);
}

proptest! {
    #[test]
    fn any_frame_ends_a_request_once(is_correlated: bool, rest: Vec<u8>) {
        let mut it = admin(1, Target::Any);
        it.pass(0);
        let (connection, request) = it.asked.pop_front().unwrap();
        let id = request.header.correlation_id.to_be_bytes().into_iter().filter(|_| is_correlated);
        it.step(Input::Frame { connection, frame: id.chain(rest).collect() });
        prop_assert_eq!(ended(&mut it).len(), 1);
        it.pass(60_000);
        prop_assert_eq!(ended(&mut it), []);
    }
}
