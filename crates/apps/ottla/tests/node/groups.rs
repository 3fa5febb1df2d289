//! Consumer groups against a real process: duplicate joins, unusual group ids, and deletion of the offsets topic.

use ottla_protocol::ErrorCode;
use ottla_protocol::frame::decode_response;
use ottla_protocol::messages::{ApiKey, DeleteTopicsRequest, JoinGroupResponse};

use super::members::{JOIN_VERSION, SoleMember, committed, expect_join_response, find_coordinator, join};
use crate::testkit::{Client, Node, TempDir, call};

const SETTINGS: [&str; 4] = ["--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=2"];

/// Reads the response to an earlier JoinGroup request.
fn read_join_response(client: &mut Client) -> JoinGroupResponse {
    expect_join_response(decode_response(ApiKey::JoinGroup, JOIN_VERSION, client.read_frame().unwrap()).unwrap().1)
}

#[test]
fn member_joining_on_two_connections_counts_once() {
    let node = Node::start_empty(&SETTINGS);
    let mut first_member = SoleMember::join(node.kafka, "group");
    let [mut older, mut newer] = [(); 2].map(|()| Client::connect(node.kafka));
    let id = expect_join_response(older.request(JOIN_VERSION, &join("group", "").into()).unwrap()).member_id;
    older.send(JOIN_VERSION, &join("group", &id).into()).unwrap();
    while first_member.heartbeat() != ErrorCode::RebalanceInProgress {}

    // The client retries on a new connection. The first request fails, and the member id stays valid.
    newer.send(JOIN_VERSION, &join("group", &id).into()).unwrap();
    let response = read_join_response(&mut older);
    assert_eq!((response.error_code, response.member_id), (ErrorCode::RebalanceInProgress.code(), id.clone()));

    let body = join("group", &first_member.member_id).into();
    let leader = expect_join_response(first_member.client.request(JOIN_VERSION, &body).unwrap());
    assert_eq!((leader.error_code, leader.members.len()), (0, 2), "{leader:?}");
    let response = read_join_response(&mut newer);
    assert_eq!((response.error_code, response.member_id, response.generation_id), (0, id, leader.generation_id));
}

#[test]
fn group_id_is_escaped_in_metrics() {
    let node = Node::start_empty(&SETTINGS);
    Client::connect(node.kafka).create_topic("target", &[]);
    SoleMember::join(node.kafka, "a\"b\\\nc").commit(7);
    let page = node.get("/metrics").1;
    let expected = r#"ottla_group_members{group="a\"b\\\nc"} 1"#;
    assert!(page.lines().any(|line| line.starts_with(expected)), "{page}");
}

#[test]
fn groups_are_reset_when_the_offsets_topic_is_deleted() {
    let dir = TempDir::new("recreated");
    let data = dir.join("data");
    let node = Node::start_on(&data, &[&SETTINGS[..], &["--set=ottla.delete.internal.topic.enable=true"]].concat());
    let mut client = Client::connect(node.kafka);
    client.create_topic("target", &[]);
    let mut member = SoleMember::join(node.kafka, "group");
    member.commit(5);

    let request = DeleteTopicsRequest { topic_names: vec!["__consumer_offsets".to_owned()], ..Default::default() };
    let response = call!(client, DeleteTopics, 5, request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    assert_eq!(member.heartbeat(), ErrorCode::NotCoordinator);
    // FindCoordinator re-creates the offsets topic.
    find_coordinator(&mut client, "group");
    assert_eq!(member.heartbeat(), ErrorCode::UnknownMemberId);
    assert_eq!(committed(&mut client, "group"), Ok(-1));

    SoleMember::join(node.kafka, "group").commit(7);
    node.kill();
    let node = Node::start_on(&data, &SETTINGS);
    let mut client = Client::connect(node.kafka);
    find_coordinator(&mut client, "group");
    assert_eq!(committed(&mut client, "group"), Ok(7));
}
