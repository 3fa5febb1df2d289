//! The checks on a Produce request that precede the validation of its batches.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::extension::tags::PREVIOUS_END_TAG;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::{ProduceRequest, ProduceResponse};
use ottla_protocol::records::{REGISTRY_CLIENT_ID, SchemaRules, ValidationRules, split_condition};
use ottla_protocol::remote::{REMOTE_LOG_METADATA_TOPIC, is_writer_client_id};

use super::{PendingProduce, Slot, Stage};
use crate::config::{MemoryConfig, TopicConfig};
use crate::context::Context;
use crate::interface::effect::CheckJob;
use crate::interface::input::{ConnectionId, Request};
use crate::metadata::{TopicIds, TopicRef, Viewer, is_internal, locate_for};
use crate::replica::{Acks, Replicas, TransactionCheck};

/// Kafka lets clients with this id write to internal topics.
const ADMIN_CLIENT_ID: &str = "__admin_client";

/// A request in which each partition is either rejected or has a validation job.
pub(super) struct Admission {
    pub(super) pending: Box<PendingProduce>,
    pub(super) jobs: Vec<CheckJob>,
}

pub(super) fn admit(request: &Request, body: ProduceRequest, replicas: &Replicas, cx: &mut Context<'_>) -> Admission {
    let acks = Acks::from_wire(body.acks);
    let partition_count = body.topic_data.iter().map(|topic| topic.partition_data.len()).sum();
    let mut pending = Box::new(PendingProduce {
        id: request.id,
        origin: request.origin.clone(),
        client_id: None,
        has_predecessor: false,
        successor: None,
        version: request.version,
        // Treat an invalid `acks` value as `acks=1`, so that the client receives the error response.
        acks: acks.unwrap_or(Acks::Leader),
        timeout_ms: body.timeout_ms,
        transactional_id: body.transactional_id,
        producer: None,
        arrived: cx.now.mono,
        slots: Vec::with_capacity(partition_count),
        jobs: Vec::with_capacity(partition_count),
        open_slots: 0,
        has_failed: false,
        response: ProduceResponse { responses: Vec::with_capacity(body.topic_data.len()), ..Default::default() },
        stage: Stage::Checking,
    });

    let is_registry = request.client_id.as_deref() == Some(REGISTRY_CLIENT_ID);
    let jobs = Vec::with_capacity(partition_count);

    let logs = (partition_count > 1).then(OrdSet::new);
    let mut admitter =
        Admitter { pending: &mut pending, jobs, logs, replicas, is_registry, viewer: Viewer::of(request) };
    for topic in body.topic_data {
        admitter.topic(topic, acks.is_some(), request, cx);
    }

    let jobs = admitter.jobs;
    Admission { pending, jobs }
}

/// Keeps clients out of the topics with the brokers' own state. Any client can claim a client id, so only ACLs stop one
/// that does.
fn may_write(request: &Request, topic: &str) -> bool {
    let client_id = request.client_id.as_deref().unwrap_or_default();
    if topic == REMOTE_LOG_METADATA_TOPIC {
        return request.origin.connection == ConnectionId::LOCAL || is_writer_client_id(client_id);
    }
    !is_internal(topic) || client_id == ADMIN_CLIENT_ID
}

struct Admitter<'a> {
    pending: &'a mut PendingProduce,
    jobs: Vec<CheckJob>,
    /// The logs seen so far; `None` if the request has only one partition.
    logs: Option<OrdSet<LogId>>,
    replicas: &'a Replicas,
    /// Whether the request is from a schema registry, whose appends are conditional.
    is_registry: bool,
    viewer: Viewer<'a>,
}

/// A partition that has passed the checks.
struct Admitted {
    job: CheckJob,
    expected_offset: Option<Offset>,
}

impl Admitter<'_> {
    fn topic(&mut self, topic: TopicProduceData, acks_are_valid: bool, request: &Request, cx: &mut Context<'_>) {
        let named = TopicIds::PRODUCE.topic(self.pending.version, &topic.name, topic.topic_id);
        let is_writable = match named {
            TopicRef::Name(name) => may_write(request, name),
            TopicRef::Id(id) => cx.image.topics.by_id(id).is_none_or(|found| may_write(request, &found.name)),
        };

        let topic_index = self.pending.response.responses.len();
        let count = topic.partition_data.len();
        self.pending
            .response
            .responses
            .push(TopicProduceResponse { partition_responses: Vec::with_capacity(count), ..Default::default() });

        for partition in topic.partition_data {
            let located = locate_for(self.viewer, cx.image, named, partition.index);
            let result = if !acks_are_valid {
                located.and(Err(ErrorCode::InvalidRequiredAcks))
            } else if !is_writable {
                Err(ErrorCode::InvalidTopicException)
            } else {
                located.and_then(|log| self.admit(log, &partition, cx))
            };
            self.slot(topic_index, partition.index, located.ok(), result, cx);
        }

        let response = &mut self.pending.response.responses[topic_index];
        response.name = topic.name;
        response.topic_id = topic.topic_id;
    }

    fn admit(&mut self, log: LogId, data: &PartitionProduceData, cx: &Context<'_>) -> Result<Admitted, ErrorCode> {
        // Reject a second entry for the same partition, because the two results would be indistinguishable in the
        // response.
        if self.logs.as_mut().is_some_and(|logs| !logs.insert(log)) {
            return Err(ErrorCode::InvalidRecord);
        }

        let replica = self.replicas.get_leader(log, None)?;
        let records = data.records.as_ref().and_then(|records| records.in_memory()).ok_or(ErrorCode::InvalidRecord)?;

        let rules = rules(&replica.config, &cx.config.memory, self.pending.version, cx.now.wall);
        let conditional = if self.is_registry { split_condition(records) } else { None };
        let (expected_offset, records) = match conditional {
            Some((expected, records)) => (Some(expected), records),
            None if self.viewer.is_restore() => (Some(previous_end(data)?), records.clone()),
            None => (None, records.clone()),
        };

        let schema_rules = schema_rules(&replica.config, &replica.name.topic);
        Ok(Admitted { job: CheckJob { records, rules, schema_rules }, expected_offset })
    }

    fn slot(
        &mut self,
        topic_index: usize,
        index: i32,
        log: Option<LogId>,
        result: Result<Admitted, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let topic = &mut self.pending.response.responses[topic_index];
        let position = (topic_index, topic.partition_responses.len());
        topic.partition_responses.push(PartitionProduceResponse { index, base_offset: -1, ..Default::default() });

        let slot = self.pending.slots.len();
        let expected_offset = result.as_ref().ok().and_then(|admitted| admitted.expected_offset);
        self.pending.slots.push(Slot { position, log, is_open: true, check: TransactionCheck::None, expected_offset });
        self.pending.open_slots += 1;

        match result {
            Ok(Admitted { job, .. }) => {
                self.pending.jobs.push(slot);
                self.jobs.push(job);
            }
            Err(code) => self.pending.reject(slot, code, cx),
        }
    }
}

/// Reads the offset that the batches of a restore follow.
fn previous_end(data: &PartitionProduceData) -> Result<Offset, ErrorCode> {
    let field = data.unknown_tagged_fields.iter().find(|(tag, _)| *tag == PREVIOUS_END_TAG);
    let bytes = field.and_then(|(_, bytes)| bytes.first_chunk()).ok_or(ErrorCode::InvalidRequest)?;
    Offset::from_wire(i64::from_be_bytes(*bytes)).ok_or(ErrorCode::InvalidRequest)
}

fn rules(config: &TopicConfig, memory: &MemoryConfig, produce_version: i16, now: Timestamp) -> ValidationRules {
    let log = &config.log;
    ValidationRules {
        produce_version,
        requires_keys: log.cleanup_policy.compact,
        timestamp_type: log.timestamp_type,
        timestamp_before_max_ms: log.timestamp_before_max_ms,
        timestamp_after_max_ms: log.timestamp_after_max_ms,
        max_message_bytes: log.max_message_bytes,
        segment_bytes: log.segment_bytes,
        compression: log.compression,
        max_decompressed_bytes: config.decompression_limit(memory),
        now,
    }
}

fn schema_rules(config: &TopicConfig, topic: &str) -> Option<Box<SchemaRules>> {
    let key = config.key_schema;
    let value = config.value_schema;
    (key.is_some() || value.is_some()).then(|| Box::new(SchemaRules { topic: topic.to_string(), key, value }))
}
