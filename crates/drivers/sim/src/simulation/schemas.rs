//! Registers schemas through any node, often through two at once, and produces records that must match them.
//!
//! - `schema-id-reused`: a schema always gets the same id, and no other schema gets that id.
//! - `wrong-validation`: a record passes validation if and only if its schema was registered before it was sent.

use ottla_collections::OrdMap;
use ottla_engine::metadata::Image;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;
use ottla_registry::{HttpRequest, Request, Response};
use serde_json::{Value, json};

use super::access::produce;
use super::machine::{ADMIN, host};
use super::probes::Purpose;
use super::{Anomaly, PlannedTopic, Simulation};
use crate::history::{Excuse, MachineFault};

const TOPIC: &str = "validated";
/// A schema id that no simulation reaches.
const UNREGISTERED_ID: i32 = 1_000_000;

/// The acknowledged registrations. Schemas are numbered from 1.
#[derive(Debug, Default)]
pub(super) struct Schemas {
    last: u64,
    ids: OrdMap<u64, i32>,
}

/// Returns the topic whose records are validated.
pub(super) fn validated_topic(replication_factor: i16) -> PlannedTopic {
    let configs = [("confluent.value.schema.validation", "true")];
    let configs = configs.map(|(name, value)| (name, value.to_owned())).into();
    PlannedTopic { name: TOPIC.into(), partitions: 1, replication_factor, configs }
}

impl Simulation {
    /// Registers new schemas, or earlier ones again.
    pub(super) fn register_schemas(&mut self) {
        for _ in 0..self.probe_random.below(3) {
            let Some(at) = self.pick_reachable() else { return };
            let is_new = self.schemas.last == 0 || self.probe_random.chance(2, 3);
            self.schemas.last += u64::from(is_new);

            let number = if is_new { self.schemas.last } else { self.probe_random.between(1, self.schemas.last) };
            let field = json!({ "name": format!("field{number}"), "type": "int", "default": 0 });
            let schema = json!({ "type": "record", "name": "Value", "fields": [field] });

            let path = format!("/subjects/{TOPIC}-value/versions");
            let body = json!({ "schema": schema.to_string() }).to_string();
            let http = HttpRequest {
                method: "POST",
                path: &path,
                query: "",
                content_type: None,
                accept: None,
                body: body.as_bytes(),
            };

            let request = Request::parse(&http).expect("the request is well-formed");
            self.machines[at].call_registry(self.now, self.epoch_ms, number, request);
        }
    }

    /// Checks the id of a schema, and uses it at once.
    pub(super) fn on_registered(&mut self, at: usize, number: u64, response: &Response) {
        let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
        let id = body["id"].as_i64().and_then(|id| i32::try_from(id).ok());
        let conflict =
            self.schemas.ids.iter().find(|(other, other_id)| (**other == number) != (Some(**other_id) == id));

        // A registry may be unavailable, but has no reason to reject these requests.
        if response.status < 500 && (id.is_none() || conflict.is_some()) {
            let detail =
                format!("{} responded to schema {number} with {body}, after (schema, id) {conflict:?}", host(at));
            self.anomalies.push(Anomaly { name: "schema-id-reused", detail });
        }

        let Some(id) = id else { return };
        self.schemas.ids.insert(number, id);

        let leader = self.metadata.partitions().find(|(_, topic, _)| *topic == TOPIC);
        let leader = leader.and_then(|(log, ..)| self.leader_of(log.topic_id, 0)).filter(|at| self.is_reachable(*at));
        if !self.is_draining
            && let Some(leader) = leader
        {
            let is_registered = self.probe_random.chance(3, 4);
            let value = [&[0][..], &if is_registered { id } else { UNREGISTERED_ID }.to_be_bytes(), &[0]].concat();
            let purpose = Purpose::Validation { sent_at: self.now, is_registered };
            self.probe(leader, ADMIN, purpose, 9, &produce(TOPIC, &value, self.wall()));
        }
    }

    pub(super) fn check_validation(&mut self, at: usize, sent_at: u64, is_registered: bool, body: &ResponseBody) {
        let ResponseBody::Produce(response) = body else { unreachable!("the probe is a Produce request") };
        let code = response.responses[0].partition_responses[0].error_code;

        // A deposed leader of the registry's topic reports a stale high watermark (ADR 0014).
        let topic =
            self.machines[at].node().map(|node| node.image()).and_then(|it: &Image| it.topics.by_name("_schemas"));

        let is_rejected = is_registered && code == ErrorCode::InvalidRecord.code();
        let is_wrongly_rejected =
            self.history.is_unexcused("wrong-validation", is_rejected, Excuse::LeaderChange, |circumstances| {
                let mut windows = circumstances.fault_windows.iter().filter(|window| window.until >= sent_at);
                windows.any(|window| match window.kind {
                    MachineFault::DeposedLeader(log) => topic.is_some_and(|topic| topic.id == log.topic_id),
                    _ => false,
                })
            });
        if is_wrongly_rejected || (!is_registered && code == 0) {
            let detail =
                format!("{} responded at {} us with {response:?} (registered: {is_registered})", host(at), self.now);
            self.anomalies.push(Anomaly { name: "wrong-validation", detail });
        }
    }
}
