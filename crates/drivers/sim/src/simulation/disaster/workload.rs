//! The requests that a cluster receives. None is retried, because the checks rely only on what has been committed.

use ottla_client_core::{CoordinatorType, requests};
use ottla_engine::metadata::OFFSETS_TOPIC;
use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest, InitProducerIdRequest, OffsetCommitRequest,
    ProduceRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};

use super::super::PlannedTopic;
use super::cluster::Cluster;
use super::records::{COMPACTED, PLAIN, TIERED};
use crate::random::Random;

const GROUP: &str = "group";
const TIMEOUT_MS: i32 = 2_000;
/// The age of all records, in ms. A node with the default retention would delete them.
const AGE_MS: i64 = 30 * 86_400_000;

impl Cluster {
    pub(super) fn send_random_request(&mut self, random: &mut Random) {
        let topic = *random.pick(&[PLAIN, TIERED, TIERED, COMPACTED]);
        let Some(log) = self.pick_log(topic, random) else { return self.create_topic(topic, random) };
        match random.below(100) {
            // A restore changes the offset commits of a deleted topic, so the group's topic stays.
            0..2 if topic != PLAIN => self.delete_topic(log),
            2..12 if topic != COMPACTED => self.trim(topic, log, random),
            12 if self.may_purge => self.sim.tiering.requests.request_purge(),
            13 => self.sim.tiering.requests.request_backup(self.sim.now),
            14..20 => self.send_to_any(4, InitProducerIdRequest { transactional_id: None, ..Default::default() }),
            20..40 => self.commit(random),
            _ => self.produce(topic, log, random),
        }
    }

    pub(super) fn pick_log(&self, topic: &str, random: &mut Random) -> Option<LogId> {
        let logs = Vec::from_iter(self.sim.metadata.partitions().filter(|it| it.1 == topic).map(|(log, ..)| log));
        (!logs.is_empty()).then(|| *random.pick(&logs))
    }

    fn create_topic(&mut self, name: &str, random: &mut Random) {
        let mut configs = vec![("segment.ms", "300")];
        let mut partitions = 1;
        if name == TIERED {
            configs.extend([("remote.storage.enable", "true"), ("local.retention.ms", "1")]);
            partitions = *random.pick(&[1, 1, 2]);
        } else if name == COMPACTED {
            configs.extend([("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")]);
            configs.push(("delete.retention.ms", *random.pick(&["0", "1000"])));
        } else if random.chance(1, 2) {
            // Only the hold keeps these records, in the cluster, in its backup and after a restore.
            configs.extend([("retention.ms", "1"), ("ottla.retention.hold.groups", "absent")]);
        }

        let topic = PlannedTopic {
            name: name.into(),
            partitions,
            replication_factor: if self.sim.machines.len() == 1 { 1 } else { *random.pick(&[1, 2, 3]) },
            configs: configs.into_iter().map(|(name, value)| (name, value.to_owned())).collect(),
        };

        let topics = vec![topic.to_wire()];
        self.send_to_any(7, CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, ..Default::default() });
    }

    pub(super) fn delete_topic(&mut self, log: LogId) {
        self.written.deletions.entry(log.topic_id).or_insert(self.sim.now);
        let topics = vec![DeleteTopicState { name: None, topic_id: log.topic_id, ..Default::default() }];
        self.send_to_any(6, DeleteTopicsRequest { topics, timeout_ms: TIMEOUT_MS, ..Default::default() });
    }

    fn trim(&mut self, topic: &str, log: LogId, random: &mut Random) {
        let offset = random.below(self.written.end(log).next().get().unsigned_abs()).cast_signed();
        self.written.trims.push((log, Offset::new(offset), self.sim.now));

        let partitions =
            vec![DeleteRecordsPartition { partition_index: log.partition.get(), offset, ..Default::default() }];
        let topics = vec![DeleteRecordsTopic { name: topic.to_owned(), partitions, ..Default::default() }];
        self.send_to_leader(log, 2, DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS, ..Default::default() });
    }

    fn commit(&mut self, random: &mut Random) {
        let Some(coordinator) = self.pick_log(OFFSETS_TOPIC, random) else {
            return self.send_to_any(3, requests::find_coordinator(CoordinatorType::Group, vec![GROUP.to_owned()], 3));
        };
        let Some(log) = self.pick_log(PLAIN, random) else { return };
        let partitions = vec![OffsetCommitRequestPartition {
            committed_offset: self.written.end(log).get(),
            committed_metadata: Some(self.sim.now.to_string()),
            ..Default::default()
        }];

        let topics = vec![OffsetCommitRequestTopic { name: PLAIN.to_owned(), partitions, ..Default::default() }];
        self.send_to_leader(
            coordinator,
            8,
            OffsetCommitRequest { group_id: GROUP.to_owned(), topics, ..Default::default() },
        );
    }

    fn produce(&mut self, topic: &str, log: LogId, random: &mut Random) {
        let timestamp = Timestamp::new(self.sim.wall() - AGE_MS);
        let mut batch = BatchBuilder::new();
        for _ in 0..random.between(1, 4) {
            let key = random.below(5).to_string();
            let value = format!("{:x}", random.next());
            let is_tombstone = topic == COMPACTED && random.chance(1, 4);
            let value = if is_tombstone { None } else { Some(value.as_bytes()) };
            batch.push(&NewRecord { timestamp, key: Some(key.as_bytes()), value, headers: &[] });
        }

        let records = Some(Records::Memory(batch.build()));
        let partition_data = vec![PartitionProduceData { index: log.partition.get(), records, ..Default::default() }];
        let topic_data = vec![TopicProduceData { name: topic.to_owned(), partition_data, ..Default::default() }];
        self.send_to_leader(
            log,
            9,
            ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data, ..Default::default() },
        );
    }
}
