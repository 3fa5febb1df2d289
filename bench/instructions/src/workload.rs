//! The workloads. The client encodes its requests before the measurement, and decodes the responses after it.

use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use crate::cluster::{Cluster, Frame};
use crate::requests;

/// The number of operations that are measured. `bench/run instructions` divides the count by it.
const OPERATIONS: i32 = 1000;
/// The virtual time after each request. All of them fit between two heartbeats of a broker.
const INTERVAL_US: u64 = 100;

/// A cluster in a steady state, and the requests to send to it.
pub struct Workload {
    cluster: Cluster,
    topic_id: Uuid,
    /// The connection that has prepared the cluster.
    client: usize,
    /// Each request with its connection.
    requests: Vec<(usize, Frame)>,
}

impl Workload {
    /// One record is written to each of `partitions` partitions, on each of `replicas` nodes, and acknowledged. The
    /// count includes all nodes.
    pub fn produce(partitions: i32, replicas: usize) -> Self {
        let mut workload = Self::with_one_record(partitions, replicas);
        for sequence in 1..=OPERATIONS {
            workload.add(workload.client, requests::produce(workload.topic_id, partitions, sequence));
        }
        workload
    }

    /// A fetch waits at the end of the log, until a record is written. The count includes that write.
    pub fn tailing_fetch() -> Self {
        let mut workload = Self::with_one_record(1, 1);
        let consumer = workload.cluster.connect();
        let response = workload.cluster.call(consumer, requests::fetch(workload.topic_id, 0, 0));
        let ResponseBody::Fetch(first) = response else { unreachable!("a response matches its request") };

        for offset in 1..=OPERATIONS {
            workload.add(consumer, requests::fetch(workload.topic_id, first.session_id, offset));
            workload.add(workload.client, requests::produce(workload.topic_id, 1, offset));
        }
        workload
    }

    /// A group member commits one offset.
    pub fn commit() -> Self {
        let mut workload = Self::with_one_record(1, 1);
        let member_epoch = workload.join_group();
        for offset in 1..=OPERATIONS {
            workload.add(workload.client, requests::commit(workload.topic_id, member_epoch, offset));
        }
        workload
    }

    /// A member of a stable group sends a heartbeat.
    pub fn heartbeat() -> Self {
        let mut workload = Self::with_one_record(1, 1);
        let member_epoch = workload.join_group();
        for _ in 1..=OPERATIONS {
            workload.add(workload.client, requests::heartbeat(member_epoch));
        }
        workload
    }

    /// Sends the requests. This is the measured part.
    pub fn run(&mut self) {
        for (connection, frame) in &self.requests {
            self.cluster.send(*connection, frame.clone());
            self.cluster.advance(INTERVAL_US);
        }
    }

    /// Panics unless all requests have succeeded. A failure would take fewer instructions, and pass for a gain.
    pub fn check(self) {
        assert_eq!(self.cluster.received.len(), self.requests.len(), "every request has a response");
        for received in &self.cluster.received {
            let response = received.decode();
            assert!(is_success(&response), "{response:?}");
        }
    }

    fn with_one_record(partitions: i32, replicas: usize) -> Self {
        let mut cluster = Cluster::start(replicas);
        let client = cluster.connect();
        let response = cluster.call(client, requests::create_topic(partitions, replicas));
        let ResponseBody::CreateTopics(created) = response else { unreachable!("a response matches its request") };

        let topic_id = created.topics[0].topic_id;
        let mut workload = Self { cluster, topic_id, client, requests: Vec::new() };
        workload.retry(requests::produce(topic_id, partitions, 0));
        workload
    }

    /// Returns the epoch of the new member.
    fn join_group(&mut self) -> i32 {
        self.retry(requests::find_coordinator());
        let response = self.retry(requests::join());
        let ResponseBody::ConsumerGroupHeartbeat(joined) = response else {
            unreachable!("a response matches its request")
        };

        let assignment = joined.assignment.expect("the only member gets its assignment at once");
        assert_eq!(assignment.topic_partitions.len(), 1);
        joined.member_epoch
    }

    /// Repeats a request until the cluster is ready for it.
    fn retry(&mut self, request: impl Into<RequestBody> + Clone) -> ResponseBody {
        for _ in 0..100 {
            let response = self.cluster.call(self.client, request.clone());
            if is_success(&response) {
                return response;
            }
            self.cluster.advance(100_000);
        }
        panic!("the request keeps failing: {:?}", self.cluster.call(self.client, request));
    }

    fn add(&mut self, connection: usize, request: impl Into<RequestBody>) {
        self.requests.push((connection, Frame::of(&request.into())));
    }
}

fn is_success(response: &ResponseBody) -> bool {
    match response {
        ResponseBody::Produce(body) => body.responses[0].partition_responses.iter().all(|it| it.error_code == 0),
        ResponseBody::Fetch(body) => {
            let records = body.responses.first().and_then(|topic| topic.partitions[0].records.as_ref());
            records.is_some_and(|records| records.size_bytes() > 0)
        }
        ResponseBody::FindCoordinator(body) => body.coordinators[0].error_code == 0,
        ResponseBody::ConsumerGroupHeartbeat(body) => body.error_code == 0,
        ResponseBody::OffsetCommit(body) => body.topics[0].partitions[0].error_code == 0,
        other => unreachable!("no workload causes {other:?}"),
    }
}
