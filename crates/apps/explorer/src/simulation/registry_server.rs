//! Drives the registry's state machine, as `ottla_server::registry` does in a real node (ADR 0014).
//!
//! For each call, the driver reads `_schemas` up to the high watermark and passes the request to the state machine. It
//! appends any resulting records on the condition that the log has not changed. If the outcome of the append is
//! unknown, it starts over. That is safe, because every call is idempotent.

use std::collections::VecDeque;

use bytes::Bytes;
use ottla_client_core::{Admin, Client, Target};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Timestamp, TopicId};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{FetchRequest, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records, conditional_base_offset};
use ottla_registry::{Change, Decision, HttpRequest, LogRecord, Request, Response, State};
use serde_json::{Value, json};

use super::app::ClientApp;
use super::context::Context;
use super::registry::{Call, Reply};
use crate::contract::{Detail, Id, OrderSchema, SCHEMAS_TOPIC};
use crate::observer::read_batches;

/// A call fails if the registry cannot read or write its topic for this long.
const CALL_TIMEOUT_US: u64 = 5_000_000;
const RETRY_BACKOFF_US: u64 = 200_000;
const PRODUCE_TIMEOUT_MS: i32 = 1_000;
const FETCH_MAX_BYTES: i32 = 1 << 20;
/// The status of the response to an incompatible schema.
const CONFLICT: u16 = 409;

#[derive(Default)]
pub(in crate::simulation) struct RegistryApp {
    /// `None` while the registry is down.
    instance: Option<Instance>,
    calls: VecDeque<PendingCall>,
    replies: Vec<(usize, Reply)>,
    /// The records below this offset have been reported as events. A restarted registry reads them again.
    reported_to: i64,
}

/// The state that a crash loses.
struct Instance {
    client: Admin,
    state: State,
    next_offset: Offset,
    /// Whether a fetch has reached the high watermark for the first pending call. Every append clears this flag.
    is_caught_up: bool,
    is_in_flight: bool,
    /// Incremented whenever the first call in the queue finishes. It identifies the call that a broker's response
    /// belongs to.
    call_number: u64,
    retry_at_us: u64,
}

struct PendingCall {
    caller: usize,
    call: Call,
    request: Request,
    arrives_us: u64,
    /// The response, held until the call's records have been appended and read back. Cleared if either step fails.
    response: Option<Response>,
}

impl RegistryApp {
    pub(in crate::simulation) const fn is_running(&self) -> bool {
        self.instance.is_some()
    }

    pub(super) fn start(&mut self, client: Admin) {
        let (state, next_offset) = (State::default(), Offset::new(0));
        self.instance = Some(Instance {
            client,
            state,
            next_offset,
            is_caught_up: false,
            is_in_flight: false,
            call_number: 0,
            retry_at_us: 0,
        });
    }

    pub(super) fn crash(&mut self) {
        self.instance = None;
        self.replies.extend(self.calls.drain(..).map(|pending| (pending.caller, None)));
    }

    pub(super) fn accept(&mut self, caller: usize, call: Call, arrives_us: u64) {
        self.calls.push_back(PendingCall { caller, request: http_request(&call), call, arrives_us, response: None });
    }

    pub(super) fn take_replies(&mut self) -> Vec<(usize, Reply)> {
        std::mem::take(&mut self.replies)
    }

    /// Handles the brokers' responses.
    fn receive(&mut self, cx: &mut Context<'_>) -> Option<()> {
        let instance = self.instance.as_mut()?;
        while let Some(event) = instance.client.poll_event() {
            instance.is_in_flight = false;
            let is_current = event.token == instance.call_number;
            let succeeded = match event.result {
                Ok(ResponseBody::Fetch(response)) => {
                    let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
                    let has_lost_records = data.as_ref().is_some_and(|data| match data.error_code {
                        0 => data.high_watermark < self.reported_to,
                        code => code == ErrorCode::OffsetOutOfRange.code(),
                    });
                    if has_lost_records {
                        (instance.state, instance.next_offset, self.reported_to) =
                            (State::default(), Offset::new(0), 0);
                        cx.recording.record(Id::Registry, Detail::RegistryReloaded {});
                    }
                    let data = data.filter(|data| data.error_code == 0 && !has_lost_records);
                    if let Some(data) = &data {
                        let records = data.records.as_ref().and_then(Records::in_memory).cloned().unwrap_or_default();
                        instance.apply(&records, &mut self.reported_to, cx);
                        instance.is_caught_up = is_current && instance.next_offset.get() >= data.high_watermark;
                    }
                    data.is_some()
                }
                Ok(ResponseBody::Produce(response)) => {
                    response.responses.iter().flat_map(|it| &it.partition_responses).any(|it| it.error_code == 0)
                }
                _ => false,
            };
            if !succeeded {
                instance.retry_at_us = cx.now.mono_us + RETRY_BACKOFF_US;
                self.calls.front_mut().into_iter().for_each(|pending| pending.response = None);
            }
        }
        Some(())
    }

    /// Replies to the calls that need no access to the topic, and to those that have timed out.
    fn reply_immediately(&mut self, now_us: u64) -> Option<()> {
        let instance = self.instance.as_mut()?;
        let mut is_first = true;
        self.calls.retain(|pending| {
            let response =
                pending.request.respond_immediately(&instance.state).filter(|_| pending.arrives_us <= now_us);
            let is_done = response.is_some() || now_us >= pending.arrives_us + CALL_TIMEOUT_US;
            if is_done {
                self.replies.push((pending.caller, response));
                if is_first {
                    instance.finish_call();
                }
            }
            is_first &= is_done;
            !is_done
        });
        Some(())
    }

    /// Advances the first call. Returns `Some` if that call is complete.
    fn serve(&mut self, cx: &mut Context<'_>) -> Option<()> {
        let now_us = cx.now.mono_us;
        let instance = self.instance.as_mut().filter(|it| !it.is_in_flight && it.retry_at_us <= now_us)?;
        let pending = self.calls.front_mut().filter(|it| it.arrives_us <= now_us)?;
        let Some(topic_id) = cx.observer.schemas_topic() else {
            instance.retry_at_us = now_us + RETRY_BACKOFF_US;
            return None;
        };
        if !instance.is_caught_up {
            instance.send(fetch_request(topic_id, instance.next_offset), cx);
            return None;
        }
        let Decision { records, response } =
            pending.response.take().map_or_else(|| pending.request.handle(&instance.state), Decision::from);
        if !records.is_empty() {
            (pending.response, instance.is_caught_up) = (Some(response), false);
            instance.send(produce_request(topic_id, instance.next_offset, &records, cx.now.wall), cx);
            return None;
        }
        let PendingCall { caller, call, .. } = self.calls.pop_front()?;
        if let (Call::Register { subject, schema }, CONFLICT) = (call, response.status) {
            let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
            let message = body["message"].as_str().unwrap_or_default().to_owned();
            cx.recording.record(Id::Registry, Detail::SchemaRejected { subject, schema, message });
        }
        instance.finish_call();
        self.replies.push((caller, Some(response)));
        Some(())
    }
}

impl Instance {
    const fn finish_call(&mut self) {
        (self.call_number, self.is_caught_up) = (self.call_number + 1, false);
    }

    /// Sends a request to the leader of the topic. A real node finds the leader in its own metadata image.
    fn send(&mut self, request: RequestBody, cx: &Context<'_>) {
        let leader = cx.recording.state().registry.as_ref().and_then(|registry| registry.leader);
        self.client.send(
            cx.now,
            self.call_number,
            leader.map_or(Target::Any, |id| Target::Broker(NodeId::new(id))),
            request,
        );
        self.is_in_flight = true;
    }

    fn apply(&mut self, batches: &Bytes, reported_to: &mut i64, cx: &mut Context<'_>) {
        let records = read_batches(batches, |offset, record| {
            let change = Change::decode(record.key.unwrap_or_default(), record.value, record.timestamp.get());
            (offset, change.expect("only the registry writes to its topic"), record.value.and_then(describe))
        });
        let start = self.next_offset.get();
        for (offset, change, detail) in records.into_iter().filter(|(offset, ..)| *offset >= start) {
            self.state.apply(change);
            self.next_offset = Offset::new(offset + 1);
            if let Some(detail) = detail.filter(|_| offset >= *reported_to) {
                *reported_to = offset + 1;
                cx.recording.record(Id::Registry, detail);
            }
        }
    }
}

impl ClientApp for RegistryApp {
    fn id(&self) -> Id {
        Id::Registry
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        self.instance.iter_mut().map(|it| &mut it.client as &mut dyn Client).collect()
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        let now_us = cx.now.mono_us;
        self.receive(cx);
        self.reply_immediately(now_us);
        while self.serve(cx).is_some() {}
        let retry_at_us = self.instance.as_ref()?.retry_at_us;
        let deadlines = self.calls.iter().flat_map(|it| [it.arrives_us, it.arrives_us + CALL_TIMEOUT_US, retry_at_us]);
        deadlines.filter(|at| *at > now_us).min()
    }

    fn has_exited(&self) -> bool {
        false
    }
}

fn http_request(call: &Call) -> Request {
    let (method, path, body) = match call {
        Call::Register { subject, schema } => {
            ("POST", format!("/subjects/{subject}/versions"), json!({ "schema": schema.text() }).to_string())
        }
        Call::Lookup { id } => ("GET", format!("/schemas/ids/{id}"), String::new()),
        Call::Configure(level) => ("PUT", "/config".to_owned(), json!({ "compatibility": level }).to_string()),
    };
    let http = HttpRequest { method, path: &path, query: "", content_type: None, accept: None, body: body.as_bytes() };
    Request::parse(&http).expect("topic names need no escaping, so every call is well-formed")
}

/// Returns the event for the value of a record in the registry's topic.
fn describe(value: &[u8]) -> Option<Detail> {
    let mut value: Value = serde_json::from_slice(value).ok()?;
    if let Ok(compatibility) = serde_json::from_value(value["compatibilityLevel"].take()) {
        return Some(Detail::RegistryConfigured { compatibility });
    }
    let number = |field: &str| i32::try_from(value[field].as_i64()?).ok();
    Some(Detail::SchemaRegistered {
        subject: value["subject"].as_str()?.into(),
        version: number("version")?,
        id: number("id")?,
        schema: OrderSchema::from_text(value["schema"].as_str()?)?,
    })
}

fn fetch_request(topic_id: TopicId, offset: Offset) -> RequestBody {
    let partition =
        FetchPartition { fetch_offset: offset.get(), partition_max_bytes: FETCH_MAX_BYTES, ..Default::default() };
    let topic =
        FetchTopic { topic: SCHEMAS_TOPIC.to_owned(), topic_id, partitions: vec![partition], ..Default::default() };
    FetchRequest { max_bytes: FETCH_MAX_BYTES, topics: vec![topic], ..Default::default() }.into()
}

fn produce_request(topic_id: TopicId, expected: Offset, records: &[LogRecord], timestamp: Timestamp) -> RequestBody {
    let mut batch = BatchBuilder::new().base_offset(conditional_base_offset(expected));
    for LogRecord { key, value } in records {
        batch.push(&NewRecord { timestamp, key: Some(key), value: value.as_deref(), headers: &[] });
    }
    let partition_data = vec![PartitionProduceData { records: Some(batch.build().into()), ..Default::default() }];
    let topic = TopicProduceData { name: SCHEMAS_TOPIC.to_owned(), topic_id, partition_data, ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: PRODUCE_TIMEOUT_MS, topic_data: vec![topic], ..Default::default() }.into()
}
