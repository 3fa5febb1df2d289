//! Drives the schema registry's service, as a node does (ADR 0014), but in a process of its own.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_client_core::{Admin, Client, Target};
use ottla_collections::OrdMap;
use ottla_engine::{Mono, Now};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::records::Records;
use ottla_registry::{HttpRequest, Request, Response, State};
use ottla_runtime::registry::{Component, Effect, Metadata, Notice, Replica, RequestId, Service, Topic};
use serde_json::{Value, json};

use super::app::ClientApp;
use super::context::Context;
use super::registry::{Call, Reply};
use crate::contract::{Detail, Id, OrderSchema, SCHEMAS_TOPIC};
use crate::observer::read_batches;

/// A call fails if the registry cannot read or write its topic for this long.
const CALL_TIMEOUT_MS: i64 = 5_000;
/// The status of the response to an incompatible schema.
const CONFLICT: u16 = 409;
/// The lowest status of a response that says that the registry is unavailable.
const SERVER_ERROR: u16 = 500;

#[derive(Default)]
pub(in crate::simulation) struct RegistryApp {
    /// `None` while the registry is down.
    instance: Option<Instance>,
    /// The calls that have not arrived yet, each with its arrival time and its caller.
    arriving: VecDeque<(u64, usize, Call)>,
    /// The calls that the service is handling, with their callers.
    pending: OrdMap<RequestId, (usize, Call)>,
    last_id: RequestId,
    replies: Vec<(usize, Reply)>,
    /// The records below this offset have been reported as events. A restarted registry reads them again.
    reported_to: i64,
}

/// The state that a crash loses.
struct Instance {
    /// One client for each [`Component`].
    clients: [Admin; 3],
    service: Service,
    replica: Replica,
}

impl RegistryApp {
    pub(in crate::simulation) const fn is_running(&self) -> bool {
        self.instance.is_some()
    }

    pub(super) fn start(&mut self, clients: [Admin; 3], seed: u64) {
        let service = Service::new(u128::from(seed) << 64);
        let replica = Replica::default();
        self.instance = Some(Instance { clients, service, replica });
    }

    pub(super) fn crash(&mut self) {
        self.instance = None;
        let pending = std::mem::take(&mut self.pending).into_values().map(|(caller, _)| caller);
        let callers = pending.chain(self.arriving.drain(..).map(|(_, caller, _)| caller));
        self.replies.extend(callers.map(|caller| (caller, None)));
    }

    pub(super) fn accept(&mut self, caller: usize, call: Call, arrives_us: u64) {
        self.arriving.push_back((arrives_us, caller, call));
    }

    pub(super) fn take_replies(&mut self) -> Vec<(usize, Reply)> {
        std::mem::take(&mut self.replies)
    }

    /// Passes the calls and the brokers' responses to the service.
    fn receive(&mut self, instance: &mut Instance, now: Mono, cx: &mut Context<'_>) {
        while self.arriving.front().is_some_and(|(at, ..)| *at <= now.as_micros())
            && let Some((_, caller, call)) = self.arriving.pop_front()
        {
            let request = http_request(&call);
            if let Some(response) = instance.replica.respond_immediately(&request, None) {
                self.replies.push((caller, Some(response)));
                continue;
            }

            self.last_id += 1;
            self.pending.insert(self.last_id, (caller, call));

            let handler = Arc::new(move |state: &State| request.handle(state));
            instance.service.handle(self.last_id, handler, now.plus_ms(CALL_TIMEOUT_MS));
        }

        for (component, client) in Component::ALL.into_iter().zip(&mut instance.clients) {
            while let Some(event) = client.poll_event() {
                event.result.iter().for_each(|response| self.report_records(response, cx));
                instance.service.on_response(component, event.result.map_err(|code| code.to_string()));
            }
        }
    }

    fn report_records(&mut self, response: &ResponseBody, cx: &mut Context<'_>) {
        let ResponseBody::Fetch(response) = response else { return };
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions).filter(|it| it.error_code == 0);
        for data in partitions {
            // The topic may also have lost records while the registry was down.
            if data.high_watermark < self.reported_to && data.diverging_epoch.end_offset < 0 {
                self.on_lost_records(cx);
            }

            let batches = data.records.as_ref().and_then(Records::in_memory).cloned().unwrap_or_default();
            for (offset, detail) in read_batches(&batches, |offset, record| (offset, record.value.and_then(describe))) {
                if offset >= self.reported_to
                    && let Some(detail) = detail
                {
                    self.reported_to = offset + 1;
                    cx.recording.record(Id::Registry, detail);
                }
            }
        }
    }

    fn on_lost_records(&mut self, cx: &mut Context<'_>) {
        self.reported_to = 0;
        cx.recording.record(Id::Registry, Detail::RegistryReloaded {});
    }

    fn execute(&mut self, effect: Effect, instance: &mut Instance, cx: &mut Context<'_>) {
        match effect {
            Effect::Call(call) => {
                let target = call.to.map_or(Target::Any, Target::Broker);
                instance.clients[call.component as usize].send(cx.now, 0, target, call.body);
            }
            Effect::Run(job) => instance.service.on_finished(job.run(&instance.replica)),
            Effect::Respond(id, response) => self.respond(id, response, cx),
            Effect::Notify(Notice::LostRecords) => self.on_lost_records(cx),
            Effect::Notify(_) | Effect::CaughtUp(..) => {}
        }
    }

    fn respond(&mut self, id: RequestId, response: Response, cx: &mut Context<'_>) {
        let (caller, call) = self.pending.remove(&id).expect("the service responds once");
        if let (Call::Register { subject, schema }, CONFLICT) = (call, response.status) {
            let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
            let message = body["message"].as_str().unwrap_or_default().to_owned();
            cx.recording.record(Id::Registry, Detail::SchemaRejected { subject, schema, message });
        }

        self.replies.push((caller, (response.status < SERVER_ERROR).then_some(response)));
    }
}

impl ClientApp for RegistryApp {
    fn id(&self) -> Id {
        Id::Registry
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        self.instance.iter_mut().flat_map(|it| &mut it.clients).map(|it| it as &mut dyn Client).collect()
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        let mut instance = self.instance.take()?;
        let now = Now { mono: Mono::from_micros(cx.now.mono_us), wall: cx.now.wall };
        loop {
            self.receive(&mut instance, now.mono, cx);
            let effects = instance.service.poll(now, &metadata(cx));
            if effects.is_empty() {
                break;
            }

            effects.into_iter().for_each(|effect| self.execute(effect, &mut instance, cx));
        }

        let deadline = self.instance.insert(instance).service.next_deadline().map(Mono::as_micros);
        deadline.into_iter().chain(self.arriving.front().map(|(at, ..)| *at)).min()
    }

    fn has_exited(&self) -> bool {
        false
    }
}

/// Returns what a real node reads from its own metadata image.
fn metadata(cx: &Context<'_>) -> Metadata {
    let leader = cx.recording.state().registry.as_ref().and_then(|registry| registry.leader).map(NodeId::new);
    let topic = |id| Topic { id, leader, leader_epoch: None, delete_retention_ms: u64::MAX, problem: None };
    Metadata { name: SCHEMAS_TOPIC.to_owned(), topic: cx.observer.schemas_topic().map(topic), ..Metadata::default() }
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
