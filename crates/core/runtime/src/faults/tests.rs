use std::net::Ipv4Addr;
use std::sync::Arc;

use ottla_access::Principal;
use ottla_engine::input::{ConnectionId, Origin, RequestId};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{FetchRequest, HeartbeatRequest, ProduceRequest};

use super::*;

const ORDERS: TopicId = TopicId::from_u128(7);

fn rule(json: &str) -> Result<Rules, String> {
    let mut rules = Rules::default();
    let rule = serde_json::from_str(&format!("{{{}}}", json.replace('\'', "\""))).map_err(|it| it.to_string())?;
    rules.add(rule).map_err(|it| it.0)?;
    Ok(rules)
}

fn intercept(rules: &mut Rules, body: impl Into<RequestBody>) -> (Option<Fault>, RequestBody) {
    let origin = Arc::new(Origin {
        connection: ConnectionId(1),
        listener: "PLAINTEXT".into(),
        dialled: ("localhost".into(), 9092),
        peer: "client".into(),
        address: Ipv4Addr::LOCALHOST.into(),
        principal: Principal::anonymous(),
    });
    let mut request = Request {
        id: RequestId(1),
        origin,
        client_id: Some("app".into()),
        version: 13,
        body: body.into(),
        prechecked: Vec::new(),
    };
    let fault = rules.intercept(NodeId::new(1), &mut request, &|name| (name == "orders").then_some(ORDERS));
    (fault, request.body)
}

/// Lists the partitions 0 and 1 of "orders", and of another topic.
fn produce(acks: i16) -> ProduceRequest {
    let partition_data = Vec::from([0, 1].map(|index| PartitionProduceData { index, ..Default::default() }));
    let topic = |topic_id| TopicProduceData { topic_id, partition_data: partition_data.clone(), ..Default::default() };
    ProduceRequest { acks, topic_data: vec![topic(ORDERS), topic(TopicId::from_u128(8))], ..Default::default() }
}

fn error_codes(body: &ResponseBody) -> Vec<Vec<(i32, i16)>> {
    let ResponseBody::Produce(body) = body else { panic!("{body:?}") };
    let topics = body.responses.iter().map(|it| &it.partition_responses);
    topics.map(|partitions| partitions.iter().map(|it| (it.index, it.error_code)).collect()).collect()
}

#[test]
fn invalid_rules_are_explained() {
    for (json, message) in [
        ("'effect': 'error', 'api': 'Produce'", "needs `api` and `error`"),
        ("'effect': 'error', 'registry_path': '/'", "needs `status`"),
        ("'effect': 'error', 'registry_path': '/', 'status': 200", "from 400 to 599"),
        ("'effect': 'hold', 'registry_path': '/', 'topic': 'orders'", "the only selector"),
        ("'effect': 'throttle', 'ms': 1, 'registry_path': '/'", "no throttle time"),
        ("'effect': 'throttle', 'ms': 1, 'api': 'SaslAuthenticate'", "no throttle time"),
        ("'effect': 'error', 'api': 'Heartbeat', 'error': 'NOT_LEADER_FOR_PARTITION'", "return NOT_LEADER_OR_FOLLOWER"),
        ("'effect': 'error', 'api': 'Fetch', 'error': 'NOT_COORDINATOR'", "Fetch cannot return NOT_COORDINATOR"),
        ("'effect': 'error', 'api': 'Produce', 'error': 'MESSAGE_TOO_LARGE', 'when': 'after'", "nothing was applied"),
        ("'effect': 'error', 'api': 'ListGroups', 'error': 'NOT_COORDINATOR'", "but only into Produce"),
        ("'effect': 'error', 'api': 'Produce', 'error': 'OOPS'", "the name of an error code"),
        ("'effect': 'delay'", "needs `ms`"),
        ("'effect': 'hold', 'ms': 5", "`ms` applies only"),
        ("'effect': 'hold', 'api': 'Vote'", "APIs that clients use"),
        ("'effect': 'hold', 'api': 'Fetch', 'group': 'g'", "`group` selects only"),
        ("'effect': 'hold', 'api': 'Metadata', 'topic': 't', 'partition': 0", "`partition` selects only"),
        ("'effect': 'hold', 'partition': 0", "needs `topic`"),
        ("'effect': 'hold', 'probability': 0", "above 0"),
        ("'effect': 'hold', 'times': 0", "at least 1"),
        ("'effect': 'hold', 'topics': 't'", "unknown field"),
    ] {
        let error = rule(json).unwrap_err();
        assert!(error.contains(message), "{json}: {error}");
    }
}

#[test]
fn a_rule_fires_only_if_all_selectors_match() {
    for (selector, fires) in [
        ("'node': 1, 'client_id': 'app', 'api': 'produce', 'topic': 'orders', 'partition': 1", true),
        ("'node': 2", false),
        ("'client_id': 'other'", false),
        ("'api': 'Fetch'", false),
        ("'topic': 'unknown'", false),
        ("'topic': 'orders', 'partition': 2", false),
        ("'group': 'g'", false),
        ("'transactional_id': 't'", false),
    ] {
        let mut rules = rule(&format!("'effect': 'disconnect', {selector}")).unwrap();
        assert_eq!(intercept(&mut rules, produce(1)).0.is_some(), fires, "{selector}");
    }
}

#[test]
fn an_error_fails_only_the_selected_partitions() {
    for (when, served) in [("before", 3), ("after", 4)] {
        let selector = "'api': 'Produce', 'topic': 'orders', 'partition': 0";
        let mut rules =
            rule(&format!("'effect': 'error', 'error': 'REQUEST_TIMED_OUT', 'when': '{when}', {selector}")).unwrap();
        let (Some(Fault::Amend(amendment)), rest) = intercept(&mut rules, produce(-1)) else { panic!("no amendment") };
        let success = failure(&rest, 13, ErrorCode::None);
        assert_eq!(error_codes(&success).concat().len(), served);
        let mut response = Response::Body(Box::new(success));
        amendment.apply(&mut response);
        let Response::Body(body) = response else { panic!("{response:?}") };
        assert_eq!(error_codes(&body), [[(1, 0), (0, ErrorCode::RequestTimedOut.code())], [(0, 0), (1, 0)]]);
    }
}

#[test]
fn an_error_closes_the_connection_of_a_producer_that_expects_no_response() {
    let mut rules = rule("'effect': 'error', 'api': 'Produce', 'error': 'MESSAGE_TOO_LARGE'").unwrap();
    assert!(matches!(intercept(&mut rules, produce(0)).0, Some(Fault::Respond(Response::Close(_)))));
}

#[test]
fn a_fetch_session_ends_before_a_rule_looks_for_its_topic() {
    let mut rules =
        rule("'effect': 'error', 'api': 'Fetch', 'topic': 'orders', 'error': 'OFFSET_OUT_OF_RANGE'").unwrap();
    let mut respond = |request| match intercept(&mut rules, request).0 {
        Some(Fault::Respond(Response::Body(body))) if matches!(*body, ResponseBody::Fetch(_)) => *body,
        other => panic!("{other:?}"),
    };
    let ResponseBody::Fetch(incremental) = respond(FetchRequest { session_epoch: 3, ..Default::default() }) else {
        unreachable!()
    };
    assert_eq!(incremental.error_code, ErrorCode::FetchSessionIdNotFound.code());
    let topic = FetchTopic { topic_id: ORDERS, partitions: vec![FetchPartition::default()], ..Default::default() };
    let ResponseBody::Fetch(full) = respond(FetchRequest { topics: vec![topic], ..Default::default() }) else {
        unreachable!()
    };
    assert_eq!((full.error_code, full.responses[0].topic_id), (0, ORDERS));
    assert_eq!(full.responses[0].partitions[0].error_code, ErrorCode::OffsetOutOfRange.code());
    assert!(full.responses[0].partitions[0].records.is_some());
    assert_eq!(rules.list()[0].hits, 1);
}

#[test]
fn triggers_are_counted_and_repeatable() {
    let pattern = |trigger: &str| {
        let mut rules = rule(&format!("'effect': 'hold', 'group': 'g', {trigger}")).unwrap();
        let heartbeat = HeartbeatRequest { group_id: "g".into(), ..Default::default() };
        let mut fired = Vec::new();
        for index in 0..1000 {
            if intercept(&mut rules, heartbeat.clone()).0.is_some() {
                fired.push(index);
            }
        }
        assert_eq!(rules.list()[0].hits, fired.len() as u64);
        fired
    };
    assert_eq!(pattern("'skip': 2, 'times': 3"), [2, 3, 4]);
    let seeded = pattern("'probability': 0.25, 'seed': 1");
    assert!((200..300).contains(&seeded.len()));
    assert_eq!(seeded, pattern("'probability': 0.25, 'seed': 1"));
    assert_ne!(seeded, pattern("'probability': 0.25, 'seed': 2"));
}
