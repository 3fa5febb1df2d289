//! Consumers replay more tiered partitions than the cache has chunks. The sizes are about 1/100 of the defaults.

use ottla_protocol::ids::{LogId, Offset, PartitionId, Timestamp};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{CreateTopicsRequest, FetchRequest, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, batches};

use super::super::machine::ADMIN;
use super::super::probes::Purpose;
use super::Simulation;
use super::tiering::plan;

const TOPIC: &str = "replay";
const RECORDS: i64 = 40;

/// The partitions that a consumer has not finished, in the order of its next request, with their positions.
type Positions = Vec<(i32, i64)>;

impl Simulation {
    /// Returns one node with a cache of `cache_chunks`. Each partition has three chunks, which are only remote.
    fn with_history(partitions: i32, cache_chunks: u64) -> Self {
        let mut plan = plan(1, &[]);
        let tiering = plan.tiering.as_mut().unwrap();
        tiering.chunk_bytes = 40_000;
        tiering.cache_bytes = cache_chunks * 40_000;
        let mut sim = Self::under_plan(0, plan);
        sim.stop_clients();
        let configs = [
            ("remote.storage.enable", "true"),
            ("local.retention.ms", "2000"),
            ("segment.ms", "1000000"),
            ("index.interval.bytes", "200"),
        ];
        let configs = configs.map(|(name, value)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
            ..Default::default()
        });
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: partitions,
            replication_factor: 1,
            configs: configs.into(),
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 5000, ..Default::default() };
        let ResponseBody::CreateTopics(created) = sim.exchange(7, &request.into()) else { panic!("wrong response") };
        for _ in 0..RECORDS {
            let mut batch = BatchBuilder::new();
            batch.push(&NewRecord {
                timestamp: Timestamp::new(sim.wall()),
                key: None,
                value: Some(&[7; 2300]),
                headers: &[],
            });
            let records = Some(batch.build().into());
            let data = |index| PartitionProduceData { index, records: records.clone(), ..Default::default() };
            let partition_data = (0..partitions).map(data).collect();
            let topic_data = vec![TopicProduceData { name: TOPIC.into(), partition_data, ..Default::default() }];
            sim.exchange(9, &ProduceRequest { acks: 1, timeout_ms: 5000, topic_data, ..Default::default() }.into());
        }
        for partition in (0..partitions).map(PartitionId::new) {
            let log = LogId { topic_id: created.topics[0].topic_id, partition };
            sim.run_until("all records are remote", |sim| {
                sim.machines[0].local_start_of(log) == Some(Offset::new(RECORDS))
            });
        }
        sim
    }

    fn exchange(&mut self, version: i16, request: &RequestBody) -> ResponseBody {
        self.probe(0, ADMIN, Purpose::Script, version, request);
        self.await_response()
    }

    /// Fetches once, checks the batches and advances the positions. Returns the number of bytes received.
    fn consume(&mut self, positions: &mut Positions) -> u64 {
        let partition = |&(partition, fetch_offset): &(i32, i64)| FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: 10_000,
            ..Default::default()
        };
        let partitions = positions.iter().map(partition).collect();
        let topics = vec![FetchTopic { topic: TOPIC.into(), partitions, ..Default::default() }];
        let request = FetchRequest { max_wait_ms: 500, min_bytes: 1, max_bytes: 500_000, topics, ..Default::default() };
        let ResponseBody::Fetch(response) = self.exchange(12, &request.into()) else { panic!("wrong response") };
        let mut size_bytes = 0;
        for data in &response.responses[0].partitions {
            for batch in batches(data.records.as_ref().unwrap().in_memory().unwrap()).map(Result::unwrap) {
                let at = positions.iter().position(|it| it.0 == data.partition_index).unwrap();
                let (partition, offset) = positions.remove(at);
                batch.check_crc().unwrap();
                assert_eq!(batch.header().base_offset.get(), offset);
                assert_eq!(batch.header().leader_epoch.unwrap().get(), 0);
                size_bytes += u64::from(batch.header().size_bytes);
                positions.push((partition, offset + 1));
            }
        }
        positions.retain(|(_, offset)| *offset < RECORDS);
        size_bytes
    }

    /// Consumes to the end. Returns the number of bytes received.
    fn replay(&mut self, mut positions: Positions) -> u64 {
        let mut size_bytes = 0;
        for _ in 0..2000 {
            size_bytes += self.consume(&mut positions);
            if positions.is_empty() {
                return size_bytes;
            }
        }
        panic!("the consumer is stuck at {positions:?}");
    }
}

#[test]
fn a_replay_downloads_each_byte_about_once_and_starves_no_other_consumer() {
    let mut sim = Simulation::with_history(100, 64);
    // The ranges overlap only where the cache has long evicted the records.
    for (partitions, from) in [(0..100, 0), (0..4, 0), (4..20, 0), (20..38, 0), (38..78, 1)] {
        let before = sim.tiering.bucket.store().downloaded_bytes;
        let received = sim.replay(partitions.clone().map(|partition| (partition, from)).collect());
        let downloaded = sim.tiering.bucket.store().downloaded_bytes - before;
        assert!(downloaded * 10 <= received * 12, "{partitions:?}: {downloaded} bytes for {received}");
    }
    // This consumer starts as many reads as it may, and does not collect their results.
    sim.consume(&mut (0..99).map(|partition| (partition, 0)).collect());
    assert!(sim.consume(&mut vec![(99, 0)]) > 0);
}

#[test]
fn a_damaged_batch_is_not_served_while_the_cache_is_short() {
    let mut sim = Simulation::with_history(6, 4);
    let intact = sim.tiering.bucket.store().objects.clone();
    let logs = intact.iter().filter(|(key, _)| key.contains(TOPIC) && key.contains(".log"));
    // The base offset, the leader epoch and a record, in a batch that starts a download and in one that does not.
    for ((key, object), (batch, byte)) in logs.zip([(4, 7), (5, 7), (4, 15), (5, 15), (4, 100), (5, 100)]) {
        let mut damaged = object.to_vec();
        damaged[batch * object.len() / usize::try_from(RECORDS).unwrap() + byte] ^= 1;
        sim.tiering.bucket.store().objects.insert(key.clone(), damaged.into());
    }
    sim.tiering.bucket.store().has_corrupted = true;
    let mut positions = (0..6).map(|partition| (partition, 0)).collect();
    for _ in 0..12 {
        sim.consume(&mut positions);
    }
    assert!(positions.iter().all(|(_, offset)| *offset == 4), "{positions:?}");
    sim.tiering.bucket.store().objects = intact;
    sim.replay(positions);
}
