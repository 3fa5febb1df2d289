//! Finds a group's dead-letter topic, and sends batches to its leaders.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::TargetCompression;
use ottla_storage_api::log::Ticket;

use crate::calls::leader_calls::CallItem;
use crate::calls::persister::SharePartitionKey;
use crate::config::share_partition::{DEAD_LETTER_AUTO_CREATE, DEAD_LETTER_PREFIX, DEAD_LETTERS_ALLOWED};
use crate::config::{NodeConfig, TopicConfig};
use crate::context::{Context, Timer};
use crate::interface::peer::Link;
use crate::metadata::share_settings::accepts_dead_letters;
use crate::metadata::{Image, topic_config};

/// The size from which a Produce request takes no further batch.
const MAX_REQUEST_BYTES: usize = 4 << 20;
const PRODUCE_TIMEOUT_MS: i32 = 10_000;

/// The partition that takes a share-partition's dead letters.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) topic: Arc<str>,
    pub(super) log: LogId,
    /// The size up to which the topic accepts any uncompressed batch.
    pub(super) max_bytes: u32,
}

/// A batch of dead letters from the load with this ticket.
#[derive(Debug)]
pub(super) struct Write {
    pub(super) key: SharePartitionKey,
    pub(super) load: Ticket,
    pub(super) target: Target,
    pub(super) offsets: Vec<Offset>,
    /// The records below this offset were deleted before they could be copied. `None` if the group wants no copies.
    pub(super) copies_from: Option<Offset>,
    /// The records that were too large to copy.
    pub(super) omitted: Vec<Offset>,
    pub(super) batch: Bytes,
}

impl Target {
    /// Returns whether the topic only needs to be created.
    pub(super) fn is_missing(name: &str, cx: &Context<'_>) -> bool {
        Self::has_allowed_name(name, cx) && cx.image.topics.by_name(name).is_none()
    }

    fn has_allowed_name(name: &str, cx: &Context<'_>) -> bool {
        !name.starts_with("__") && name.starts_with(&cx.config.share_partitions.dead_letter_prefix)
    }

    /// Returns `Ok(None)` if the topic must be created first. An error says what the operator has to change.
    pub(super) fn find(name: &str, source: PartitionId, cx: &Context<'_>) -> Result<Option<Self>, String> {
        let config = &cx.config.share_partitions;
        if !Self::has_allowed_name(name, cx) {
            let prefix = &config.dead_letter_prefix;
            return Err(format!(
                "the name {name} is reserved, or does not start with '{prefix}' ({DEAD_LETTER_PREFIX})"
            ));
        }

        let Some(topic) = cx.image.topics.by_name(name) else {
            if config.creates_dead_letter_topics {
                return Ok(None);
            }

            return Err(format!(
                "the topic {name} does not exist; create it with {DEAD_LETTERS_ALLOWED}=true, or set \
                 {DEAD_LETTER_AUTO_CREATE}"
            ));
        };

        if !accepts_dead_letters(name, cx.image) {
            return Err(format!(
                "the topic {name} does not accept dead letters; set {DEAD_LETTERS_ALLOWED}=true on it"
            ));
        }

        let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX).max(1);
        Ok(Some(Self {
            topic: topic.name.clone(),
            log: LogId { topic_id: topic.id, partition: PartitionId::new(source.get() % partitions) },
            max_bytes: max_batch_bytes(&topic_config(cx.image, cx.config, topic)),
        }))
    }
}

fn max_batch_bytes(config: &TopicConfig) -> u32 {
    let limit = config.log.max_message_bytes;
    // The limit also applies after the leader has compressed the batch, which makes random bytes slightly larger.
    let margin = if config.log.compression == TargetCompression::Producer { 0 } else { limit / 100 + 64 };
    limit.saturating_sub(margin).min(config.max_decompressed_message_bytes)
}

impl Write {
    /// Finds this write's result in a Produce response. `None` stands for a failed request.
    pub(super) fn result(&self, response: Option<&ResponseBody>) -> Result<(), String> {
        let Target { topic, log, .. } = &self.target;
        let topics = if let Some(ResponseBody::Produce(response)) = response { &response.responses[..] } else { &[] };
        let own = topics.iter().filter(|it| it.topic_id == log.topic_id || it.name == **topic);
        match own.flat_map(|it| &it.partition_responses).find(|it| it.index == log.partition.get()) {
            Some(result) if result.error_code == 0 => Ok(()),
            Some(result) => {
                let code = ErrorCode::from_code(result.error_code).unwrap_or(ErrorCode::UnknownServerError);
                let detail = result.error_message.as_ref().map(|message| format!(": {message}")).unwrap_or_default();

                let advice = if code == ErrorCode::InvalidRecord {
                    "; a dead-letter topic must neither be compacted nor validate schemas"
                } else {
                    ""
                };

                let detail = detail.trim_end_matches('.');
                Err(format!("the leader of {topic}/{} returned {}{detail}{advice}", log.partition, code.name()))
            }
            None => Err(format!("the leader of {topic}/{} is unavailable", log.partition)),
        }
    }
}

impl CallItem for Write {
    const LINK: Link = Link::DeadLetters;
    const TIMER: Timer = Timer::DeadLetters;
    const TIMEOUT_MS: i64 = PRODUCE_TIMEOUT_MS as i64 + 5000;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        500
    }

    fn log(&self, _image: &Image) -> Option<LogId> {
        Some(self.target.log)
    }

    /// Takes at most one write per partition, because a Produce request carries one batch for each (KAFKA-20771).
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let mut batch = Vec::new();
        let mut logs = OrdSet::new();
        let mut size_bytes = 0;
        for write in core::mem::take(queue) {
            if size_bytes < MAX_REQUEST_BYTES && logs.insert(write.target.log) {
                size_bytes += write.batch.len();
                batch.push(write);
            } else {
                queue.push_back(write);
            }
        }

        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let mut topic_data = Vec::<TopicProduceData>::new();
        for Self { target, batch, .. } in batch {
            let index = target.log.partition.get();
            let records = Some(batch.clone().into());
            let data = PartitionProduceData { index, records, ..Default::default() };
            match topic_data.iter_mut().find(|topic| topic.topic_id == target.log.topic_id) {
                Some(topic) => topic.partition_data.push(data),
                None => topic_data.push(TopicProduceData {
                    name: target.topic.to_string(),
                    topic_id: target.log.topic_id,
                    partition_data: Vec::from([data]),
                    ..Default::default()
                }),
            }
        }

        ProduceRequest { acks: -1, timeout_ms: PRODUCE_TIMEOUT_MS, topic_data, ..Default::default() }.into()
    }
}
