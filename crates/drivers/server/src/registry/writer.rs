//! Appends a decision's records to the registry's topic. A *decision* is the result of handling a request against the
//! local state: a response, and the records to write first.
//!
//! The append is conditional on the offset that the state had reached when the decision was made. Every batch in the
//! log is therefore based on exactly the records that precede it, no matter how many nodes write or how stale their
//! states are. Resending a batch is harmless, because it can be appended only at that one offset.
//!
//! The log, not the Produce response, determines the outcome: the writer waits until the follower has applied that
//! offset, and checks whether the batch there was its own.

use std::time::Duration;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, REGISTRY_CLIENT_ID, RecordHeader, conditional_base_offset};
use ottla_registry::{LogRecord, Response};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::external::ExternalCheck;
use super::follower::{Position, Progress};
use super::topic::{BROKER_TIMEOUT_MS, Topic, WRITE_HEADER, WriteId, error_code, send, unexpected_response};
use super::{NO_LEADER, NOT_PERMITTED, RETRY_BACKOFF, Registry, SCHEMA_TOO_LARGE, STORE_ERROR, TIMEOUT};
use crate::driver::wall;
use crate::peers::{Endpoints, Reconnecting};
use crate::random;

/// How long the writer waits for the follower before it resends a batch that the leader has acknowledged.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// The node closest to the leader wins every race for the next offset. So that it cannot starve the others, a node
/// pauses for `PAUSE` after it has been writing for `TIME_SLICE`.
const TIME_SLICE: Duration = Duration::from_millis(500);
const PAUSE: Duration = Duration::from_millis(25);

/// What happened to a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The batch is committed, and this node has applied it.
    Committed,
    /// The log has changed since the decision, so the batch will never be appended.
    Conflict,
}

/// Writes one batch at a time.
#[derive(Debug)]
pub(super) struct Writer {
    client: Reconnecting,
    external: ExternalCheck,
    slice_started: Instant,
    last_committed: Instant,
}

impl Writer {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        let (client, now) = (Reconnecting::new(REGISTRY_CLIENT_ID, endpoints), Instant::now());
        Self { client, external: ExternalCheck::default(), slice_started: now, last_committed: now }
    }

    /// Creates the topic if necessary, and waits until this node may write to it.
    ///
    /// # Errors
    /// The response for the client.
    pub(super) async fn prepare(&mut self, registry: &Registry, deadline: Instant) -> Result<(), Response> {
        self.take_turns().await;
        loop {
            let attempt = timeout_at(deadline, self.try_prepare(registry, deadline)).await;
            match attempt.unwrap_or_else(|_| Err("the request timed out".to_owned())) {
                Ok(verdict) => return verdict.map_err(|reason| Response::error(NOT_PERMITTED, &reason)),
                Err(reason) if Instant::now() + RETRY_BACKOFF * 2 >= deadline => {
                    let message =
                        format!("The schema registry cannot write to topic {}: {reason}", registry.topic.name());
                    return Err(Response::error(NO_LEADER, &message));
                }
                Err(_) => sleep(RETRY_BACKOFF).await,
            }
        }
    }

    /// Checks once whether this node may write. The outer error may be temporary. The inner error means that writing is
    /// not permitted.
    async fn try_prepare(&mut self, registry: &Registry, deadline: Instant) -> Result<Result<(), String>, String> {
        if registry.progress.borrow().position.is_none() {
            registry.topic.create(&mut self.client).await?;
            registry.catch_up(deadline).await?;
        }
        if let Err(reason) = registry.topic.check() {
            return Ok(Err(reason));
        }
        let foreign_records = registry.progress.borrow().foreign_records;
        self.external.run(&registry.topic, foreign_records).await
    }

    async fn take_turns(&mut self) {
        if self.last_committed.elapsed() >= PAUSE {
            self.slice_started = Instant::now();
        } else if self.slice_started.elapsed() >= TIME_SLICE {
            sleep(PAUSE).await;
            self.slice_started = Instant::now();
        }
    }

    /// Appends `records` at `basis`, the position of the state that they were derived from.
    ///
    /// # Errors
    /// The response for the client. After a timeout, the batch may still be committed.
    pub(super) async fn append(
        &mut self,
        registry: &Registry,
        basis: Option<Position>,
        records: &[LogRecord],
        deadline: Instant,
    ) -> Result<Outcome, Response> {
        let Some(basis) = basis else { return Ok(Outcome::Conflict) };
        let id = random::number().to_be_bytes();
        registry.progress.send_modify(|progress| progress.awaited_write = Some(id));
        let request = produce_request(registry.topic.name(), basis, id, records);
        let mut reason = "the request timed out".to_owned();
        let attempts = async {
            loop {
                let wait = match self.produce(&registry.topic, &request).await? {
                    Ok(()) => APPLY_TIMEOUT,
                    Err(error) => {
                        reason = error;
                        RETRY_BACKOFF
                    }
                };
                if let Ok(outcome) = timeout(wait, outcome(registry, basis)).await {
                    return Ok(outcome);
                }
            }
        };
        let outcome = timeout_at(deadline, attempts).await.unwrap_or_else(|_| {
            let topic = registry.topic.name();
            Err(Response::error(TIMEOUT, &format!("The write to topic {topic} may or may not take effect: {reason}")))
        })?;
        if outcome == Outcome::Committed {
            self.last_committed = Instant::now();
        }
        Ok(outcome)
    }

    /// Sends the batch once. The inner error may be temporary, and the outer one is final.
    async fn produce(&mut self, topic: &Topic, request: &RequestBody) -> Result<Result<(), String>, Response> {
        let (code, detail) = match self.exchange(topic, request).await {
            Ok(result) => result,
            Err(reason) => return Ok(Err(reason)),
        };
        let message = format!("The leader of topic {} responded with {code}{detail}", topic.name());
        if code == ErrorCode::None {
            Ok(Ok(()))
        } else if code == ErrorCode::NotEnoughReplicas {
            Ok(Err(format!("{message}. Start the brokers that hold its replicas, or lower its min.insync.replicas")))
        } else if code == ErrorCode::OffsetOutOfRange || code.is_retriable() {
            Ok(Err(message))
        } else if matches!(code, ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge) {
            Err(Response::error(SCHEMA_TOO_LARGE, &message))
        } else if code == ErrorCode::InvalidRecord {
            let advice = "The registry can write only while an Ottla broker leads this topic";
            Err(Response::error(STORE_ERROR, &format!("{advice}. {message}")))
        } else {
            Err(Response::error(STORE_ERROR, &message))
        }
    }

    async fn exchange(&mut self, topic: &Topic, request: &RequestBody) -> Result<(ErrorCode, String), String> {
        let leader = topic.leader()?.ok_or("the topic was deleted")?;
        let ResponseBody::Produce(response) = send(&mut self.client, &leader.endpoint, request).await? else {
            return Err(unexpected_response());
        };
        let result = response.responses.into_iter().flat_map(|topic| topic.partition_responses).next();
        let result = result.ok_or_else(unexpected_response)?;
        Ok((error_code(result.error_code), result.error_message.map(|it| format!(": {it}")).unwrap_or_default()))
    }
}

/// Waits until the log shows what happened to the awaited write, which was conditional on `basis`.
async fn outcome(registry: &Registry, basis: Position) -> Outcome {
    // While the follower reloads the topic, it is behind `basis`, and the outcome is still open.
    let is_past = |at: Position| at.topic_id != basis.topic_id || at.next_offset > basis.next_offset;
    let is_decided = |progress: &Progress| progress.position.is_none_or(is_past);
    let mut progress = registry.progress.subscribe();
    let is_committed = progress.wait_for(is_decided).await.is_ok_and(|progress| progress.awaited_write.is_none());
    if is_committed { Outcome::Committed } else { Outcome::Conflict }
}

fn produce_request(topic: &str, basis: Position, id: WriteId, records: &[LogRecord]) -> RequestBody {
    let mut batch = BatchBuilder::new().base_offset(conditional_base_offset(basis.next_offset));
    let (timestamp, headers) = (wall(), [RecordHeader { key: WRITE_HEADER, value: Some(&id) }]);
    for LogRecord { key, value } in records {
        batch.push(&NewRecord { timestamp, key: Some(key), value: value.as_deref(), headers: &headers });
    }
    let partition = PartitionProduceData { records: Some(batch.build().into()), ..Default::default() };
    let (name, topic_id) = (topic.to_owned(), basis.topic_id);
    let topic_data = vec![TopicProduceData { name, topic_id, partition_data: vec![partition], ..Default::default() }];
    ProduceRequest { acks: -1, timeout_ms: BROKER_TIMEOUT_MS, topic_data, ..Default::default() }.into()
}
