use std::net::Ipv4Addr;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Timestamp, TopicId};
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::{
    ApiVersionsRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, EndTxnRequest, EndTxnResponse,
    HeartbeatRequest, HeartbeatResponse, OffsetCommitRequest, OffsetCommitResponse, ProduceRequest, ProduceResponse,
    RequestBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord};

use crate::*;

const MAX_BYTES: usize = 64 << 10;
const ORDERS_ID: TopicId = TopicId::from_u128(7);

/// Only `orders` exists.
struct Topics;

impl Catalog for Topics {
    fn topic_name(&self, topic: &TopicKey) -> Option<String> {
        match topic {
            TopicKey::Name(name) => Some(name.clone()),
            TopicKey::Id(id) => (*id == ORDERS_ID).then(|| "orders".to_owned()),
        }
    }

    fn exists(&self, topic: &str) -> bool {
        topic == "orders"
    }

    fn has_leader_only_acks(&self, _topic: &str) -> bool {
        false
    }
}

struct Broker {
    tracker: Tracker,
    topics: Topics,
    connection: u64,
    now_ms: i64,
}

impl Broker {
    fn new() -> Self {
        let mut broker = Self { tracker: Tracker::new(MAX_BYTES), topics: Topics, connection: 0, now_ms: 1 };
        broker.connect("librdkafka", "2.3.0");
        broker
    }

    fn connect(&mut self, name: &str, version: &str) {
        self.connection += 1;
        self.tracker.open(self.connection);
        let request = ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: version.into(),
            ..Default::default()
        };
        self.send("", &request.into(), Outcome::Silent);
    }

    fn send(&mut self, client_id: &str, request: &RequestBody, outcome: Outcome<'_>) -> Option<Rejection> {
        let sender = Sender { connection: self.connection, user: "User:ann", address: Ipv4Addr::LOCALHOST.into() };
        let rejection =
            self.tracker.record(sender, &RequestSummary::new(Some(client_id), request), outcome, 0, self.now_ms);
        assert!(self.tracker.stats().used_bytes <= MAX_BYTES);
        rejection
    }

    /// Writes one record per result, each to its own partition. An empty name stands for the id of `orders`.
    fn produce(&mut self, client_id: &str, name: &str, acks: i16, results: &[ErrorCode]) -> Option<Rejection> {
        let mut topic = TopicProduceData { name: name.into(), topic_id: ORDERS_ID, ..Default::default() };
        let mut result = TopicProduceResponse { name: name.into(), topic_id: ORDERS_ID, ..Default::default() };
        for (index, error) in (0..).zip(results) {
            let mut batch = BatchBuilder::new();
            batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
            topic.partition_data.push(PartitionProduceData {
                index,
                records: Some(batch.build().into()),
                ..Default::default()
            });
            result
                .partition_responses
                .insert(0, PartitionProduceResponse { index, error_code: error.code(), ..Default::default() });
        }
        let request = ProduceRequest { acks, topic_data: vec![topic], ..Default::default() };
        let response = ProduceResponse { responses: vec![result], ..Default::default() };
        self.send(client_id, &request.into(), Outcome::Response(&response.into()))
    }

    fn heartbeat(&mut self, client_id: &str, group: &str) {
        let request = HeartbeatRequest { group_id: group.into(), ..Default::default() };
        self.send(client_id, &request.into(), Outcome::Response(&HeartbeatResponse::default().into()));
    }

    fn clients(&self, id: i32) -> Vec<Client> {
        let first = self.tracker.client_before(u64::MAX);
        let all = std::iter::successors(first, |(number, _)| self.tracker.client_before(*number));
        all.map(|(_, client)| client.describe(id, &self.topics, self.now_ms, 0)).collect()
    }

    fn client(&self, client_id: &str) -> Option<Client> {
        merge(self.clients(1)).into_iter().find(|it| it.client_id == client_id)
    }
}

fn settings(client: &Client) -> Vec<&String> {
    client.produces[0].acks.iter().chain(&client.libraries).collect()
}

#[test]
fn only_accepted_batches_count_whether_the_topic_has_a_name_or_an_id() {
    let mut broker = Broker::new();
    for name in ["orders", ""] {
        let results = [ErrorCode::None, ErrorCode::NotLeaderOrFollower, ErrorCode::MessageTooLarge];
        assert_eq!(broker.produce("shop", name, -1, &results).unwrap().error, ErrorCode::MessageTooLarge);
        assert_eq!(broker.produce("shop", name, -1, &results), None, "a repeated rejection is not logged");
    }
    let client = broker.client("shop").unwrap();
    assert_eq!(Vec::from_iter(client.produces.iter().map(|it| (&*it.topic, it.records))), [("orders", 4)]);
    assert!(client.errors.iter().all(|it| it.count == 4 && it.topic.as_deref() == Some("orders")));
    let too_large = client.errors.iter().find(|error| error.code() == Some(ErrorCode::MessageTooLarge));
    assert_eq!(too_large.unwrap().batch_bytes.map(u64::from), Some(client.produces[0].bytes / 4));
}

#[test]
fn a_fixed_mistake_disappears_even_if_another_broker_remembers_it() {
    let mut brokers = [Broker::new(), Broker::new()];
    for broker in &mut brokers {
        broker.connect("confluent-kafka-python", "1.9.2-rdkafka-1.9.2");
        broker.produce("shop", "orders", 0, &[ErrorCode::None]);
        broker.tracker.close(broker.connection);
        assert_eq!(settings(&broker.client("shop").unwrap()), ["0", "confluent-kafka-python 1.9.2-rdkafka-1.9.2"]);
        broker.now_ms += 3_600_000;
    }
    brokers[0].connect("apache-kafka-java", "4.0.0");
    brokers[0].produce("shop", "orders", 1, &[ErrorCode::None]);
    let [client] = &merge([brokers[0].clients(1), brokers[1].clients(2)].concat())[..] else { panic!() };
    assert_eq!(settings(client), ["1", "apache-kafka-java 4.0.0"]);
    assert_eq!((client.connections, client.produces[0].records), (1, 3));
}

#[test]
fn an_error_names_its_group_or_transactional_id() {
    let mut broker = Broker::new();
    let request = EndTxnRequest { transactional_id: "pay".into(), ..Default::default() };
    let response = EndTxnResponse { error_code: ErrorCode::ProducerFenced.code(), ..Default::default() };
    broker.send("shop", &request.into(), Outcome::Response(&response.into()));

    let request = HeartbeatRequest { group_id: "billing".into(), ..Default::default() };
    let response = HeartbeatResponse { error_code: ErrorCode::FencedInstanceId.code(), ..Default::default() };
    broker.send("shop", &request.into(), Outcome::Response(&response.into()));

    let client = broker.client("shop").unwrap();
    let names = client.errors.iter().map(|error| (error.group.as_deref(), error.transactional_id.as_deref()));
    assert_eq!(Vec::from_iter(names), [(Some("billing"), None), (None, Some("pay"))]);
    assert!(client.groups.is_empty());
}

#[test]
fn a_client_is_compared_with_the_present_topics() {
    let mut broker = Broker::new();
    broker.now_ms = 1_000_000;
    broker.produce("shop", "orders", 1, &[ErrorCode::None, ErrorCode::UnknownTopicOrPartition]);
    broker.produce("shop", "ordres", 1, &[ErrorCode::UnknownTopicOrPartition]);

    let client = broker.client("shop").unwrap();
    let missing = client.errors.iter().filter(|error| error.is_topic_missing);
    assert_eq!(Vec::from_iter(missing.map(|error| error.topic.as_deref())), [Some("ordres")]);
}

#[test]
fn only_the_latest_subscription_in_a_group_can_be_missing() {
    let mut broker = Broker::new();
    let mut missing_after = |topics: Option<&[&str]>| {
        let subscribed_topic_names = topics.map(|topics| topics.iter().map(ToString::to_string).collect());
        let request =
            ConsumerGroupHeartbeatRequest { group_id: "billing".into(), subscribed_topic_names, ..Default::default() };
        broker.send("shop", &request.into(), Outcome::Response(&ConsumerGroupHeartbeatResponse::default().into()));
        Vec::from_iter(broker.client("shop").unwrap().missing_subscriptions.into_iter().map(|missing| missing.topic))
    };

    assert_eq!(missing_after(Some(&["orders", "ordres"])), ["ordres"]);
    assert_eq!(missing_after(None), ["ordres"]);
    assert!(missing_after(Some(&["orders"])).is_empty());
}

#[test]
fn a_flood_of_client_ids_spares_connected_clients_and_admits_what_it_displaces() {
    let mut broker = Broker::new();
    broker.heartbeat("connected", "billing");
    broker.connect("librdkafka", "2.3.0");
    broker.produce("left", "orders", 1, &[ErrorCode::None]);
    broker.now_ms = 50;
    (0..5_000).for_each(|number| broker.heartbeat(&format!("{number:é<300}"), "flood"));
    assert!(broker.client("left").is_some());
    assert_eq!(broker.tracker.empty_report(50, 0).tracked_since_ms, 0);
    (0..5_000).for_each(|number| _ = broker.produce(&number.to_string(), "orders", 1, &[ErrorCode::None]));
    assert!(broker.client("left").is_none() && broker.client("connected").is_some());
    assert_eq!(broker.tracker.empty_report(50, 0).tracked_since_ms, 50);
    assert_eq!(broker.tracker.stats().connected, 2);
}

#[test]
fn one_client_cannot_take_all_memory_and_a_full_tracker_says_so() {
    let mut broker = Broker::new();
    (0..1_000).for_each(|number| _ = broker.produce("greedy", &number.to_string(), 1, &[ErrorCode::None]));
    assert!(broker.client("greedy").unwrap().is_truncated);
    for number in 0..1_000 {
        broker.connect("librdkafka", "2.3.0");
        broker.heartbeat(&number.to_string(), "billing");
    }
    assert!(!broker.client("9").unwrap().is_truncated);
    assert!(broker.tracker.empty_report(1, 0).is_full);
}

#[test]
fn a_failed_commit_names_the_topic_or_the_group_that_caused_it() {
    for (code, topic, group) in [
        (ErrorCode::UnknownTopicOrPartition, Some("deleted"), None),
        (ErrorCode::TopicAuthorizationFailed, Some("deleted"), None),
        (ErrorCode::UnknownMemberId, None, Some("billing")),
    ] {
        let partitions = vec![OffsetCommitResponsePartition { error_code: code.code(), ..Default::default() }; 3];
        let topics = vec![OffsetCommitResponseTopic { name: "deleted".into(), partitions, ..Default::default() }];
        let request = OffsetCommitRequest { group_id: "billing".into(), ..Default::default() };
        let response = OffsetCommitResponse { topics, ..Default::default() };

        let mut broker = Broker::new();
        broker.send("shop", &request.into(), Outcome::Response(&response.into()));

        let [error] = &broker.client("shop").unwrap().errors[..] else { panic!("{code}") };
        assert_eq!((error.topic.as_deref(), error.group.as_deref(), error.count), (topic, group, 1));
    }
}
