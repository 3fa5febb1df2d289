use std::net::Ipv4Addr;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Timestamp, TopicId};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::{
    ApiVersionsRequest, HeartbeatRequest, HeartbeatResponse, ProduceRequest, ProduceResponse, RequestBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord};

use crate::*;

const MAX_BYTES: usize = 64 << 10;
const ORDERS_ID: TopicId = TopicId::from_u128(7);

/// Knows only the id of `orders`.
struct Reader;

impl Viewer for Reader {
    fn topic_name(&self, topic: &TopicKey) -> Option<String> {
        match topic {
            TopicKey::Name(name) => Some(name.clone()),
            TopicKey::Id(id) => (*id == ORDERS_ID).then(|| "orders".to_owned()),
        }
    }
}

struct Broker {
    tracker: Tracker,
    connection: u64,
    now_ms: i64,
}

impl Broker {
    fn new() -> Self {
        let mut broker = Self { tracker: Tracker::new(MAX_BYTES), connection: 0, now_ms: 1 };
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
        all.map(|(_, client)| client.describe(id, &Reader, self.now_ms, 0)).collect()
    }

    fn client(&self, client_id: &str) -> Option<Client> {
        merge(self.clients(1)).into_iter().find(|it| it.client_id == client_id)
    }
}

fn findings(client: &Client) -> Vec<&str> {
    client.findings.iter().map(|it| &*it.kind).collect()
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
    assert_eq!(findings(&client), ["rejected", "not_idempotent"]);
}

#[test]
fn a_fixed_mistake_disappears_even_if_another_broker_remembers_it() {
    let mut brokers = [Broker::new(), Broker::new()];
    for broker in &mut brokers {
        broker.connect("confluent-kafka-python", "1.9.2-rdkafka-1.9.2");
        broker.produce("shop", "orders", 0, &[ErrorCode::None]);
        broker.tracker.close(broker.connection);
        assert_eq!(findings(&broker.client("shop").unwrap()), ["acks_0", "old_library"]);
        broker.now_ms += 3_600_000;
    }
    brokers[0].connect("apache-kafka-java", "4.0.0");
    brokers[0].produce("shop", "orders", 1, &[ErrorCode::None]);
    let [client] = &merge([brokers[0].clients(1), brokers[1].clients(2)].concat())[..] else { panic!() };
    assert_eq!((findings(client), client.connections, client.produces[0].records), (vec!["acks_1"], 1, 3));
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
