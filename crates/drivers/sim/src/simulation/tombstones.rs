//! Writes keys to a compacted topic and deletes them again, while tombstones expire within a second (ADR 0046).
//!
//! No key is written twice. So a replica that misses a tombstone keeps that key for good, and the comparison of the
//! replicas reports `divergence`.

use ottla_protocol::ids::{LogId, Timestamp};
use ottla_protocol::messages::ProduceRequest;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};

use super::{Plan, PlannedTopic, Simulation};

const TOPIC: &str = "tombstones";
/// `delete.retention.ms` of all compacted topics that clients write to.
pub(super) const RETENTION_MS: &str = "500";
/// The number of requests between a key's value and its tombstone.
const KEY_LIFETIME: u64 = 4;

/// Returns the topic, if the plan has it.
pub(super) fn topic(plan: &Plan) -> Option<PlannedTopic> {
    let configs = [
        ("cleanup.policy", "compact"),
        ("delete.retention.ms", RETENTION_MS),
        ("min.cleanable.dirty.ratio", "0"),
        ("segment.ms", "200"),
    ];

    plan.expires_tombstones.then(|| PlannedTopic {
        name: TOPIC.into(),
        partitions: 1,
        replication_factor: plan.replication_factor(),
        configs: configs.into_iter().map(|(name, value)| (name, value.to_owned())).collect(),
    })
}

impl Simulation {
    pub(super) fn tombstones_log(&self) -> Option<LogId> {
        self.metadata.partitions().find(|(_, topic, _)| *topic == TOPIC).map(|(log, ..)| log)
    }

    /// Writes a new key, and the tombstone of an earlier one. The request is not retried.
    pub(super) fn write_and_delete_key(&mut self) {
        let Some(leader) = self.tombstones_log().and_then(|log| self.leader_of(log.topic_id, 0)) else { return };
        if !self.is_reachable(leader) {
            return;
        }

        self.probes.written_keys += 1;
        let new_key = (self.probes.written_keys + KEY_LIFETIME).to_string();
        let old_key = self.probes.written_keys.to_string();

        let timestamp = Timestamp::new(self.wall());
        let mut batch = BatchBuilder::new();
        batch.push(&NewRecord { timestamp, key: Some(new_key.as_bytes()), value: Some(b"value"), headers: &[] });
        batch.push(&NewRecord { timestamp, key: Some(old_key.as_bytes()), value: None, headers: &[] });

        let data = PartitionProduceData { records: Some(Records::Memory(batch.build())), ..Default::default() };
        let topic_data =
            vec![TopicProduceData { name: TOPIC.into(), partition_data: vec![data], ..Default::default() }];
        self.send_to(leader, 9, ProduceRequest { acks: 1, timeout_ms: 1000, topic_data, ..Default::default() }.into());
    }
}
