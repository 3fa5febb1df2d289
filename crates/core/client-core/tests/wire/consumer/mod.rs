//! Tests of the consumer. The mock broker leads the three partitions of the topic "t".
#![allow(clippy::wildcard_enum_match_arm, reason = "each test expects one API")]

mod commits;
mod fetches;
mod recreated_topics;
mod subscriptions;

use bytes::Bytes;
use ottla_client_core::{Consumer, ConsumerConfig, ConsumerEvent, SeekTo, TopicPartition};
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use ottla_protocol::messages::{ApiKey, FetchResponse};
use ottla_protocol::records::{BatchBuilder, NewRecord};

use crate::harness::Harness;

const SESSION_ID: i32 = 7;

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

/// `settings` are `key=value` pairs, separated by spaces.
fn consumer(settings: &str) -> Harness<Consumer> {
    let mut config = ConsumerConfig::default();
    for setting in ["bootstrap.servers=one:9092"].into_iter().chain(settings.split_whitespace()) {
        let (key, value) = setting.split_once('=').unwrap();
        config.set(key, value).unwrap();
    }
    Harness::new(Consumer::new(config, 1).unwrap())
}

/// Returns a consumer that has sent its first fetch, for offset 0 of all partitions.
fn assigned(settings: &str) -> Harness<Consumer> {
    let mut it = consumer(settings);
    assert!(it.client.assign(it.now, (0..3).map(partition)));
    it.seek_to_zero();
    it
}

/// Returns a batch of `count` records.
pub(crate) fn batch(base_offset: i64, count: usize) -> BatchBuilder {
    let mut batch = BatchBuilder::new().base_offset(Offset::new(base_offset));
    let record = NewRecord { timestamp: Timestamp::new(0), key: None, value: Some(b"v"), headers: &[] };
    (0..count).for_each(|_| batch.push(&record));
    batch
}

fn data(partition_index: i32, records: Bytes) -> PartitionData {
    PartitionData { partition_index, high_watermark: 100, records: Some(records.into()), ..Default::default() }
}

fn fetch_response(partitions: Vec<PartitionData>) -> FetchResponse {
    let responses = vec![FetchableTopicResponse { topic: "t".into(), partitions, ..Default::default() }];
    FetchResponse { session_id: SESSION_ID, responses, ..Default::default() }
}

impl Harness<Consumer> {
    fn seek_to_zero(&mut self) {
        let targets: Vec<_> = (0..3).map(|index| (partition(index), SeekTo::Offset(Offset::ZERO))).collect();
        assert!(self.client.seek_all(self.now, &targets));
        self.advance(200);
    }

    /// Responds to the pending fetch. The partitions that are not in `listed` have no records.
    fn serve_fetch(&mut self, mut listed: Vec<PartitionData>) {
        let request = self.take(ApiKey::Fetch).expect("a fetch is pending");
        let others: Vec<_> = (0..3).filter(|index| listed.iter().all(|it| it.partition_index != *index)).collect();
        listed.extend(others.into_iter().map(|index| data(index, Bytes::new())));
        let session_id = if request.1.header.version >= 7 { SESSION_ID } else { 0 };
        self.respond(&request, FetchResponse { session_id, ..fetch_response(listed) });
    }

    /// Drops the queued events, and returns the partition and offset of up to `max_records` records.
    fn receive(&mut self, max_records: usize) -> Vec<(i32, i64)> {
        let mut records = Vec::new();
        self.events();
        self.client.receive(self.now, max_records, |it| records.push((it.partition.partition.get(), it.offset.get())));
        self.advance(0);
        records
    }

    fn events(&mut self) -> Vec<ConsumerEvent> {
        std::iter::from_fn(|| self.client.poll_event()).collect()
    }
}
