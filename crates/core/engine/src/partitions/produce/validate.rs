//! The checks on a Produce request that precede the validation of its batches.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::vec::{self, Vec};

use ottla_collections::OrdSet;
use ottla_extension::tags::PREVIOUS_END_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_protocol::messages::ProduceRequest;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::records::{
    CheckedRecords, PrecheckedBatch, REGISTRY_CLIENT_ID, SchemaRules, ValidationRules, split_condition,
};
use ottla_storage_api::remote::{REMOTE_LOG_METADATA_TOPIC, is_writer_client_id};

use super::slot::{Progress, Slot};
use super::{PendingProduce, Stage};
use crate::config::{MemoryConfig, TopicConfig};
use crate::context::Context;
use crate::interface::effect::{CheckJob, CheckRules};
use crate::interface::input::{ConnectionId, Request};
use crate::metadata::{READ_ONLY_COPY, TopicIds, TopicRef, Viewer, is_internal};
use crate::replica::{Acks, Replicas, TransactionCheck};

/// Kafka lets clients with this id write to internal topics.
const ADMIN_CLIENT_ID: &str = "__admin_client";

/// A request in which each partition is rejected, has a valid batch, or has a validation job.
pub(super) struct Admission {
    pub(super) pending: Box<PendingProduce>,
    pub(super) jobs: Vec<CheckJob>,
}

pub(super) fn admit(
    request: &mut Request,
    mut body: ProduceRequest,
    replicas: &Replicas,
    cx: &mut Context<'_>,
) -> Admission {
    let prechecked = core::mem::take(&mut request.prechecked).into_iter();
    let viewer = Viewer::of(request);
    let acks = Acks::from_wire(body.acks).filter(|acks| *acks == Acks::All || !viewer.is_restore());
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
        topics: Vec::new(),
        slots: Vec::with_capacity(partition_count),
        open_slots: partition_count,
        stage: Stage::Checking,
    });

    let mut admitter = Admitter {
        pending: &mut pending,
        jobs: Vec::new(),
        prechecked,
        logs: (partition_count > 1).then(OrdSet::new),
        replicas,
        is_registry: request.client_id.as_deref() == Some(REGISTRY_CLIENT_ID),
        viewer,
    };
    for topic in &mut body.topic_data {
        admitter.topic(topic, acks.is_some(), request, cx);
    }

    let jobs = admitter.jobs;
    pending.topics = body.topic_data;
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
    /// The prechecked batches of the remaining partitions, and of those that the authorizer has removed.
    prechecked: vec::IntoIter<PrecheckedBatch>,
    /// The logs seen so far; `None` if the request has only one partition.
    logs: Option<OrdSet<LogId>>,
    replicas: &'a Replicas,
    /// Whether the request is from a schema registry, whose appends are conditional.
    is_registry: bool,
    viewer: Viewer<'a>,
}

impl Admitter<'_> {
    /// Adds a slot for each partition of a topic, and leaves only their indexes in `topic`.
    fn topic(&mut self, topic: &mut TopicProduceData, acks_are_valid: bool, request: &Request, cx: &mut Context<'_>) {
        let image = cx.image;
        let named = TopicIds::PRODUCE.topic(self.pending.version, &topic.name, topic.topic_id);
        let found = self.viewer.find(image, named);
        let found = found.and_then(|found| self.viewer.check_write(image, &found.name).map(|()| found));
        let is_writable = match (named, found) {
            (_, Ok(found)) => may_write(request, &found.name),
            (TopicRef::Name(name), Err(_)) => may_write(request, name),
            (TopicRef::Id(id), Err(_)) => image.topics.by_id(id).is_none_or(|hidden| may_write(request, &hidden.name)),
        };

        for entry in &mut topic.partition_data {
            // The rest of the entry would keep the request's buffer alive until the response.
            let index = entry.index;
            let data = core::mem::replace(entry, PartitionProduceData { index, ..Default::default() });

            let located = found.and_then(|found| found.log(index));
            let result = if !acks_are_valid {
                located.and(Err(ErrorCode::InvalidRequiredAcks))
            } else if !is_writable {
                Err(ErrorCode::InvalidTopicException)
            } else {
                located.and_then(|log| self.admit(log, data, cx))
            };

            if let Err(code) = result {
                self.add_slot(located.ok(), Progress::Checking, None);
                let slot = self.pending.slots.len() - 1;
                self.pending.reject(slot, code, cx);
                if code == ErrorCode::PolicyViolation {
                    self.pending.set_error_message(slot, Some(READ_ONLY_COPY));
                }
            }
        }
    }

    /// Adds a slot for a partition, unless it fails the checks.
    fn admit(&mut self, log: LogId, data: PartitionProduceData, cx: &Context<'_>) -> Result<(), ErrorCode> {
        // Reject a second entry for the same partition, because the two results would be indistinguishable in the
        // response.
        if self.logs.as_mut().is_some_and(|logs| !logs.insert(log)) {
            return Err(ErrorCode::InvalidRecord);
        }

        let replica = self.replicas.get_leader(log, None)?;
        let records = data.records.as_ref().and_then(|records| records.in_memory()).ok_or(ErrorCode::InvalidRecord)?;
        if self.viewer.is_restore() {
            let previous_end = PREVIOUS_END_TAG.read(&data.unknown_tagged_fields).ok_or(ErrorCode::InvalidRequest)?;
            self.jobs.push(CheckJob { records: records.clone(), rules: CheckRules::Copy });
            self.add_slot(Some(log), Progress::Checking, Some(previous_end));
            return Ok(());
        }

        let rules = rules(&replica.config, &cx.config.memory, self.pending.version, cx.now.wall);
        let schema_rules = schema_rules(&replica.config, &replica.name.topic);

        let is_ordinary = schema_rules.is_none() && !self.is_registry;
        if is_ordinary
            && let Some(prechecked) = self.prechecked.find(|batch| batch.is_from(records))
            && let Some(batch) = prechecked.accept(&rules)
        {
            self.add_slot(Some(log), Progress::Checked(Ok(CheckedRecords::Produced(batch))), None);
            return Ok(());
        }

        let conditional = if self.is_registry { split_condition(records) } else { None };
        let (expected_offset, records) = match conditional {
            Some((expected, records)) => (Some(expected), records),
            None => (None, records.clone()),
        };

        self.jobs.push(CheckJob { records, rules: CheckRules::Topic(rules, schema_rules) });
        self.add_slot(Some(log), Progress::Checking, expected_offset);
        Ok(())
    }

    fn add_slot(&mut self, log: Option<LogId>, progress: Progress, expected_offset: Option<Offset>) {
        self.pending.slots.push(Slot { log, progress, check: TransactionCheck::None, expected_offset });
    }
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
