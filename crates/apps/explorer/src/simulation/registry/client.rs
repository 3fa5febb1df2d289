//! The registry client inside a serializer or deserializer. It makes one call at a time and caches the results, so an
//! application needs the registry only for a schema that it has not seen yet.

use std::task::{Poll, ready};

use ottla_collections::OrdMap;
use serde_json::Value;

use super::schemas::{SerdeError, unframe};
use super::{Call, Reply};
use crate::contract::{Detail, Id, Name, OrderSchema};
use crate::simulation::context::Context;

#[derive(Debug, Default)]
pub(in crate::simulation) struct RegistryClient {
    ids: OrdMap<(Name, OrderSchema), i32>,
    schemas: OrdMap<i32, OrderSchema>,
    /// The call in flight.
    call: Option<Call>,
    is_sent: bool,
    /// The reply, and when it arrives.
    reply: Option<(Reply, u64)>,
}

impl RegistryClient {
    /// Returns the id of a topic's value schema and registers the schema if necessary (`auto.register.schemas`).
    pub(in crate::simulation) fn id_of(
        &mut self,
        topic: &str,
        schema: OrderSchema,
        node: &Id,
        cx: &mut Context<'_>,
    ) -> Poll<Result<i32, SerdeError>> {
        let key = (Name::from(format!("{topic}-value")), schema);
        if !self.ids.contains_key(&key) {
            ready!(self.resolve(Call::Register { subject: key.0.clone(), schema }, node, cx))?;
        }
        Poll::Ready(Ok(self.ids[&key]))
    }

    /// Checks that a record value can be read with the `reader` schema.
    pub(in crate::simulation) fn deserialize(
        &mut self,
        value: &[u8],
        reader: OrderSchema,
        node: &Id,
        cx: &mut Context<'_>,
    ) -> Poll<Result<(), SerdeError>> {
        let (id, payload) = unframe(value)?;
        if !self.schemas.contains_key(&id) {
            ready!(self.resolve(Call::Lookup { id }, node, cx))?;
        }
        Poll::Ready(reader.read(self.schemas[&id], payload))
    }

    /// Returns a call that has to be sent.
    pub(in crate::simulation) fn take_call(&mut self) -> Option<Call> {
        if self.is_sent {
            return None;
        }

        let call = self.call.clone()?;
        self.is_sent = true;
        Some(call)
    }

    pub(in crate::simulation) fn receive(&mut self, reply: Reply, arrives_us: u64) {
        self.reply = Some((reply, arrives_us));
    }

    /// Returns the arrival time of the reply, if that time is still in the future.
    pub(in crate::simulation) fn next_deadline(&self, now_us: u64) -> Option<u64> {
        self.reply.as_ref().map(|(_, at)| *at).filter(|at| *at > now_us)
    }

    /// Sends the call `wanted`, unless a call is already in flight. Returns `Ready(Ok(()))` once the result of `wanted`
    /// is cached.
    fn resolve(&mut self, wanted: Call, node: &Id, cx: &mut Context<'_>) -> Poll<Result<(), SerdeError>> {
        if let Some((reply, _)) = self.reply.take_if(|(_, at)| *at <= cx.now.mono_us)
            && let Some(call) = self.call.take()
        {
            let result = self.complete(&call, reply, node, cx);
            if call == wanted {
                return Poll::Ready(result);
            }
        }

        if self.call.is_none() {
            let (subject, schema, id) = match &wanted {
                Call::Register { subject, schema } => (Some(subject.clone()), Some(*schema), None),
                Call::Lookup { id } => (None, None, Some(*id)),
                Call::Configure(_) => unreachable!("only the admin client configures the registry"),
            };
            cx.recording.record(node.clone(), Detail::SchemaRequested { subject, schema, id });
            self.call = Some(wanted);
            self.is_sent = false;
        }

        Poll::Pending
    }

    fn complete(&mut self, call: &Call, reply: Reply, node: &Id, cx: &mut Context<'_>) -> Result<(), SerdeError> {
        let Some(response) = reply else {
            cx.recording.record(node.clone(), Detail::SchemaUnavailable {});
            return Err(SerdeError::Unavailable);
        };

        let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
        let message = || body["message"].as_str().unwrap_or_default().to_owned();
        let (id, schema) = match call {
            Call::Register { subject, schema } => {
                let id = body["id"].as_i64().and_then(|id| i32::try_from(id).ok());
                let id = id.ok_or_else(|| SerdeError::Incompatible(message()))?;
                self.ids.insert((subject.clone(), *schema), id);
                (id, *schema)
            }
            Call::Lookup { id } => {
                let schema = body["schema"].as_str().and_then(OrderSchema::from_text);
                (*id, schema.ok_or_else(|| SerdeError::Invalid(message()))?)
            }
            Call::Configure(_) => return Ok(()),
        };

        self.schemas.insert(id, schema);
        cx.recording.record(node.clone(), Detail::SchemaResolved { id, schema });
        Ok(())
    }
}
