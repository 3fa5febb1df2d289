//! Processes one record: deserializes it, applies it to the external system, and writes its output.

use std::task::Poll;

use super::{ConsumerApp, Polled};
use crate::contract::{Cell, Detail, ErrorPolicy, Rec};
use crate::simulation::app::ClientApp as _;
use crate::simulation::context::Context;
use crate::simulation::member::AfterStop;
use crate::simulation::registry::SerdeError;
use crate::simulation::writer::{Outgoing, Provenance};

/// How long a consumer waits before it calls an unavailable registry again.
const REGISTRY_BACKOFF_US: u64 = 1_000_000;

impl ConsumerApp {
    /// Deserializes the first unprocessed record. Returns whether the record is ready to be processed. The result is
    /// false while the deserializer waits for the registry.
    pub(super) fn deserialize(&mut self, cx: &mut Context<'_>) -> bool {
        let node = self.id();
        let now = cx.now.mono_us;

        let Some((record, reader)) = self.unprocessed.front_mut().zip(self.schema) else { return true };
        let Some(value) = &record.value else { return true };
        if record.deserialized.is_none() && now >= self.registry_retry_us {
            match self.registry.deserialize(value, reader, &node, cx) {
                Poll::Ready(Err(SerdeError::Unavailable)) => self.registry_retry_us = now + REGISTRY_BACKOFF_US,
                Poll::Ready(result) => record.deserialized = Some(result),
                Poll::Pending => {}
            }
        }

        record.deserialized.is_some()
    }

    /// Processes the first unprocessed record.
    pub(in crate::simulation) fn process(&mut self, cx: &mut Context<'_>) {
        if !self.can_write() {
            return;
        }
        let Some(record) = self.unprocessed.pop_front() else { return };

        let interval_us = cx.recording.state().group(&self.member.group).map_or(0, |group| group.commit_interval_us);
        self.commit_due_us.get_or_insert(cx.now.mono_us + interval_us);

        if let Some(Err(error)) = record.deserialized.clone() {
            return self.reject(record, &error, cx);
        }

        let Polled { part, offset, rec, .. } = record;
        self.member.apply(part, offset, rec, cx);
        self.begin_transaction(cx.now);

        if let Some(output) = self.output.clone() {
            let Cell { value, is_tombstone, .. } = cx.recording.cell_of(rec);
            // A given value is copied, unless it would have to match a schema.
            let value = if is_tombstone {
                Some(None)
            } else if output.schema.is_none() {
                value.map(Some)
            } else {
                None
            };
            self.write(rec, Outgoing { topic: output.topic, value, schema: output.schema, ..Outgoing::default() }, cx);
        }
    }

    /// Applies the group's policy to a record that cannot be deserialized.
    fn reject(&mut self, record: Polled, error: &SerdeError, cx: &mut Context<'_>) {
        let settings = cx.recording.state().group(&self.member.group).map(|it| (it.on_error, it.dead_letters.clone()));
        let (policy, dead_letters) = settings.unwrap_or_default();
        let (group, member) = self.member.names();
        let part = record.part.clone();
        let rec = record.rec;
        let detail = Detail::Poisoned { group, member, part, offset: record.offset, reason: error.to_string(), policy };
        cx.recording.record_about(self.id(), &[rec], detail);

        match (policy, dead_letters) {
            (ErrorPolicy::Crash, _) => {
                self.unprocessed.push_front(record);
                self.fail();
            }
            (ErrorPolicy::DeadLetter, Some(topic)) => {
                self.begin_transaction(cx.now);
                let value = Some(record.value.as_deref().map(|bytes| String::from_utf8_lossy(bytes).into()));
                self.write(rec, Outgoing { topic, value, bytes: record.value, ..Outgoing::default() }, cx);
            }
            (ErrorPolicy::Skip | ErrorPolicy::DeadLetter, _) => {}
        }
    }

    /// Makes the application exit with an error, without processing any further record.
    pub(super) fn fail(&mut self) {
        self.has_failed = true;
        self.member.after_stop.get_or_insert(AfterStop::RestartLater);
    }

    fn write(&mut self, input: Rec, record: Outgoing, cx: &mut Context<'_>) {
        let key = cx.recording.key_of(input);
        let provenance = Provenance::Input(input);
        if let Some(writer) = &mut self.writer {
            writer.send(Outgoing { key, provenance, ..record }, &mut self.registry, cx);
        }
    }
}
