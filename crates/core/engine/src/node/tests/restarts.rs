//! What a coordinator reports about consumers that keep restarting.

use alloc::format;
use alloc::vec;

use ottla_extension::tags::RESTARTS_TAG;

use super::brief_responses::brief_offset_fetch;
use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, origin};
use super::groups::{stable_single_member, test_node};
use super::uncommitted_topics::look_up;
use crate::interface::input::{ConnectionId, Input};

/// Joins on `connection` with the consumer protocol, and looks up the offsets on `lookup_connection`.
fn start(m: &mut TestNode, connection: u64, lookup_connection: u64) {
    let id = m.send_on(ConnectionId(connection), 1, join_heartbeat_request(&format!("member-{connection}")));
    m.run();
    m.response(id);
    look_up(m, lookup_connection, &["orders"], false);
}

fn kill(m: &mut TestNode, connection: u64) {
    m.step(Input::ConnectionClosed(ConnectionId(connection)));
    m.run();
}

/// Returns the span of the restarts in `orders`, in which the group has no offset.
fn span_ms(m: &mut TestNode) -> Option<i64> {
    let topic = m.call(8, brief_offset_fetch(vec!["readers".into()])).groups.remove(0).topics.pop()?;
    assert_eq!(topic.name, "orders");
    Some(RESTARTS_TAG.read(&topic.unknown_tagged_fields)?.span_ms)
}

#[test]
fn restarts_are_reported_until_three_of_their_periods_have_passed() {
    for (delay_ms, quiet_ms) in [(0, 60_000), (3000, 60_000), (120_000, 360_000)] {
        let mut m = test_node();
        start(&mut m, 11, 11);
        kill(&mut m, 11);
        m.advance(delay_ms);

        // This client looks up its offsets on a second connection.
        start(&mut m, 12, 13);
        assert_eq!(span_ms(&mut m), None);
        kill(&mut m, 12);

        m.advance(quiet_ms - 1000);
        assert!(span_ms(&mut m).is_some_and(|ms| ms.unsigned_abs().abs_diff(delay_ms + quiet_ms - 1000) < 500));
        m.advance(2000);
        assert_eq!(span_ms(&mut m), None);
    }
}

#[test]
fn a_classic_member_that_joins_anew_on_its_connection_has_restarted() {
    let mut m = test_node();
    for _ in 0..2 {
        stable_single_member(&mut m);
        look_up(&mut m, origin().connection.0, &["orders"], false);
        assert_eq!(span_ms(&mut m), None);
        m.advance(60_000);
    }

    stable_single_member(&mut m);
    assert!(span_ms(&mut m).is_some());
}

#[test]
fn members_that_ran_together_are_no_restarts() {
    let mut m = test_node();
    (11..15).for_each(|connection| start(&mut m, connection, connection));
    for connection in 11..15 {
        m.advance(1000);
        kill(&mut m, connection);
    }
    assert_eq!(span_ms(&mut m), None);
}

#[test]
fn the_lookups_of_tools_are_no_restarts() {
    let mut m = test_node();
    start(&mut m, 11, 11);
    for connection in 12..16 {
        look_up(&mut m, connection, &["orders"], false);
        m.advance(1000);
        kill(&mut m, connection);
    }
    assert_eq!(span_ms(&mut m), None);
}
