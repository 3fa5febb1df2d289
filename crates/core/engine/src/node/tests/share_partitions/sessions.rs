//! Share sessions, and the end of waiting requests.

use alloc::vec;

use ottla_access::Principal;
use ottla_access::acl::{Operation, ResourceType};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ShareAcknowledgeRequest;

use super::*;
use crate::config::STANDARD_AUTHORIZER;
use crate::node::tests::authorization::allow;

fn error(m: &mut TestNode, member: &mut Member, change: fn(&mut ShareFetchRequest)) -> ErrorCode {
    let mut request = member.request(&[]);
    change(&mut request);
    let id = member.send(m, request);
    m.advance(1);
    code(response(m, id).error_code)
}

#[test]
fn invalid_requests_get_the_errors_of_the_protocol() {
    let (mut m, log) = start(&[("group.share.max.share.sessions", "1")], &[]);
    let mut member = Member::new(1, log);
    assert_eq!(error(&mut m, &mut member, |it| it.group_id = None), ErrorCode::InvalidRequest);
    assert_eq!(error(&mut m, &mut member, |it| it.member_id = Some("x".repeat(37))), ErrorCode::InvalidRequest);
    assert_eq!(error(&mut m, &mut member, |it| it.is_renew_ack = true), ErrorCode::InvalidRequest);
    assert_eq!(error(&mut m, &mut member, |_| {}), ErrorCode::ShareSessionNotFound);
    assert_eq!(error(&mut m, &mut member, |it| it.share_session_epoch = 0), ErrorCode::None);
    assert_eq!(error(&mut m, &mut member, |it| it.share_session_epoch = 2), ErrorCode::InvalidShareSessionEpoch);
    assert_eq!(error(&mut m, &mut Member::new(2, log), |_| {}), ErrorCode::ShareSessionLimitReached);
    for (share_session_epoch, expected) in
        [(0, ErrorCode::InvalidShareSessionEpoch), (-1, ErrorCode::None), (-1, ErrorCode::ShareSessionNotFound)]
    {
        let group_id = Some(GROUP.into());
        let member_id = member.template.member_id.clone();
        let request = ShareAcknowledgeRequest { group_id, member_id, share_session_epoch, ..Default::default() };
        assert_eq!(code(m.call(2, request).error_code), expected);
    }
    assert_eq!(error(&mut m, &mut Member::new(2, log), |_| {}), ErrorCode::None);
}

/// KAFKA-19389.
#[test]
fn nothing_remains_of_a_closed_session() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 10);
    let mut crashed = Member::new(1, log);
    let mut closing = Member::new(2, log);
    crashed.fetch(&mut m);
    let abandoned = crashed.wait(&mut m, &[]);
    let waiting = closing.wait(&mut m, &[]);
    m.step(Input::Disconnected(vec![abandoned]));
    crashed.disconnect(&mut m);
    assert_eq!(acquired(&mut m, waiting), [(0, 9, 2)]);
    closing.template.share_session_epoch = -1;
    assert_eq!(closing.ack(&mut m, &[(0, 4, ACCEPT)]), ErrorCode::None);
    assert_eq!(m.node.share_partitions(m.now().mono), []);
    assert!(!format!("{:?}", m.node).contains("member-"));
    assert_eq!(Member::new(3, log).fetch(&mut m), [(5, 9, 3)]);
}

#[test]
fn a_request_acquires_nothing_once_its_session_has_moved_on() {
    let (mut m, log) = start(&[], &[]);
    let mut member = Member::new(1, log);
    let superseded = member.wait(&mut m, &[]);
    let old_connection = core::mem::replace(&mut member.connection, ConnectionId(7));
    let current = member.wait(&mut m, &[]);
    append(&mut m, 0, 1);
    assert_eq!((acquired(&mut m, superseded), acquired(&mut m, current)), (vec![], vec![(0, 0, 1)]));
    m.step(Input::ConnectionClosed(old_connection));
    assert_eq!(member.ack(&mut m, &[(0, 0, ACCEPT)]), ErrorCode::None);
}

/// KAFKA-19567.
#[test]
fn a_waiting_request_ends_with_its_partition_or_the_node() {
    let (mut m, log) = start(&[], &[]);
    let waiting = Member::new(1, log).wait(&mut m, &[]);
    m.delete_topic("jobs");
    assert_eq!(code(response(&mut m, waiting).responses[0].partitions[0].error_code), ErrorCode::UnknownTopicId);
    assert_eq!(m.node.share_partitions(m.now().mono), []);

    let (mut m, log) = start(&[], &[]);
    let waiting = Member::new(1, log).wait(&mut m, &[]);
    m.step(Input::StopWithCluster);
    m.run();
    assert_eq!(acquired(&mut m, waiting), []);
    assert!(m.seen.iter().any(|effect| matches!(effect, Effect::Stopped { .. })));
}

#[test]
fn a_member_needs_read_on_the_group_and_on_each_topic_of_its_session() {
    let (mut m, log) = start(&[("authorizer.class.name", STANDARD_AUTHORIZER), ("super.users", "User:ANONYMOUS")], &[]);
    append(&mut m, 0, 2);
    let mut member = Member::new(1, log).limited(1);
    member.fetch(&mut m);
    m.principal = Principal::user("ann");
    assert_eq!(error(&mut m, &mut Member::new(2, log), |_| {}), ErrorCode::GroupAuthorizationFailed);
    allow(&mut m, Operation::Read, ResourceType::Group, GROUP);
    assert_eq!(member.ack(&mut m, &[(0, 0, ACCEPT)]), ErrorCode::TopicAuthorizationFailed);
    let request = ShareFetchRequest { topics: vec![], ..member.request(&[]) };
    let id = member.send(&mut m, request);
    let data = response(&mut m, id).responses.remove(0).partitions.remove(0);
    assert_eq!((code(data.error_code), data.acquired_records), (ErrorCode::TopicAuthorizationFailed, vec![]));
    allow(&mut m, Operation::Read, ResourceType::Topic, "jobs");
    assert_eq!(member.fetch(&mut m), [(1, 1, 1)]);
}

#[test]
fn a_negative_limit_of_records_is_rejected() {
    let (mut m, log) = start(&[], &[]);
    assert_eq!(error(&mut m, &mut Member::new(1, log).limited(-1), |_| {}), ErrorCode::InvalidRequest);
}
