//! Keeps the latest messages on the network, so that the user can inspect them, and drops messages on command.
//!
//! TCP retransmits a lost packet, so a single message cannot go missing from a healthy connection. A message is lost
//! only with its connection. Dropping a message therefore resets the connection, which both ends notice at once.

mod fields;

use std::collections::VecDeque;

use bytes::Bytes;
use ottla_engine::input::ConnectionId;
use ottla_protocol::messages::ApiKey;
use ottla_sim::simulation::SentFrame;

use super::Simulation;
use crate::contract::{Author, Code, Detail, Message, MessageField, MessageFilter, Rec, RequestError, Seq, Target};
use crate::recording::Recording;

/// The oldest messages are forgotten beyond either limit. Tests reach the first one sooner.
const MESSAGES_MAX: usize = if cfg!(test) { 300 } else { 10_000 };
const BYTES_MAX: usize = 4 << 20;
const LENGTH_PREFIX_BYTES: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct MessageLog {
    /// Oldest first.
    entries: VecDeque<Entry>,
    bytes: usize,
    /// When the newest forgotten message was sent.
    forgotten_us: Option<u64>,
    /// The `drop` commands that wait for a matching message, each with its author and its event.
    pending_drops: Vec<(MessageFilter, Author, Option<Seq>)>,
}

/// A message and its frame, which is decoded only on demand.
#[derive(Debug)]
pub(crate) struct Entry {
    /// Has no `recs` or `keys`.
    summary: Message,
    api: ApiKey,
    frame: Bytes,
    connection: ConnectionId,
}

impl MessageLog {
    /// Returns whether the log still reaches back to `t_us`.
    pub(crate) fn covers(&self, t_us: u64) -> bool {
        self.forgotten_us.is_none_or(|forgotten_us| forgotten_us < t_us)
    }

    /// Returns the messages that were sent at or before `t_us`, newest first.
    pub(crate) fn sent_by(&self, t_us: u64) -> impl Iterator<Item = &Entry> {
        self.entries.range(..self.entries.partition_point(|it| it.summary.sent_us <= t_us)).rev()
    }

    /// Returns the messages that are in flight at `t_us`, newest first.
    pub(crate) fn in_flight(&self, t_us: u64) -> impl Iterator<Item = &Entry> {
        self.sent_by(t_us).filter(move |it| it.is_in_flight(t_us))
    }

    fn push(&mut self, entry: Entry) {
        self.bytes += entry.frame.len();
        self.entries.push_back(entry);

        while (self.entries.len() > MESSAGES_MAX || self.bytes > BYTES_MAX)
            && let Some(oldest) = self.entries.pop_front()
        {
            self.bytes -= oldest.frame.len();
            self.forgotten_us = Some(oldest.summary.sent_us);
        }
    }
}

impl Entry {
    pub(crate) fn message(&self, recording: &Recording) -> Message {
        let recs = self.recs();
        Message { keys: recording.first_keys(&recs), recs, ..self.summary.clone() }
    }

    pub(crate) fn fields(&self) -> Vec<MessageField> {
        self.decode().map(|it| it.fields()).unwrap_or_default()
    }

    pub(crate) fn matches(&self, MessageFilter { from, to, api, is_response, rec }: &MessageFilter) -> bool {
        let message = &self.summary;
        from.as_ref().is_none_or(|from| from.contains(&message.from))
            && to.as_ref().is_none_or(|to| to.contains(&message.to))
            && api.as_deref().is_none_or(|api| api == message.api)
            && is_response.is_none_or(|is_response| is_response == message.is_response)
            && rec.is_none_or(|rec| self.recs().contains(&rec))
    }

    fn is_in_flight(&self, t_us: u64) -> bool {
        t_us < self.summary.dropped_us.unwrap_or(self.summary.due_us)
    }

    fn recs(&self) -> Vec<Rec> {
        let may_have_records =
            matches!((self.api, self.summary.is_response), (ApiKey::Produce, false) | (ApiKey::Fetch, true));
        may_have_records.then(|| self.decode()).flatten().map(|it| it.recs()).unwrap_or_default()
    }

    fn decode(&self) -> Option<fields::Decoded> {
        let response_to = self.summary.is_response.then_some((self.api, self.summary.version));
        fields::Decoded::new(self.frame.clone(), response_to)
    }
}

impl Simulation {
    pub(crate) const fn messages(&self) -> &MessageLog {
        &self.messages
    }

    pub(super) fn validate_drop(
        &self,
        MessageFilter { from, to, api, .. }: &MessageFilter,
    ) -> Result<(), RequestError> {
        for id in from.iter().chain(to) {
            self.recording.state().resolve(&Target::Id(id.clone()))?;
        }

        match api {
            Some(name) if !ApiKey::ALL.iter().any(|api| api.name() == &**name) => {
                Err(Code::Rejected.error(format!("Kafka has no API named {name:.40}.")))
            }
            _ => Ok(()),
        }
    }

    /// Drops the newest matching message in flight. If there is none, drops the next one that is sent.
    pub(super) fn drop_message(&mut self, filter: MessageFilter, by: Author) {
        let found = self.messages.in_flight(self.now()).find(|it| it.matches(&filter));
        match found.map(|it| (it.message(&self.recording), it.connection)) {
            Some((message, connection)) => self.break_connection(message, connection, by),
            None => self.messages.pending_drops.push((filter, by, self.recording.command)),
        }
    }

    /// Adds the messages that were sent since the last call to the log. Those of the setup are left out.
    pub(super) fn log_messages(&mut self) {
        for frame in self.sim.take_sent_frames() {
            let Some(entry) = self.entry_of(frame) else { continue };
            let drops = &mut self.messages.pending_drops;
            let due = drops.iter().position(|(filter, ..)| entry.matches(filter)).map(|at| drops.remove(at));
            let due = due.map(|(_, by, command)| (entry.message(&self.recording), entry.connection, by, command));
            self.messages.push(entry);

            if let Some((message, connection, by, command)) = due {
                self.recording.command = command;
                self.break_connection(message, connection, by);
                self.recording.command = None;
            }
        }
    }

    fn entry_of(&self, frame: SentFrame) -> Option<Entry> {
        let SentFrame { connection, from, to, response_to, bytes, arrives_at, is_blocked } = frame;
        let (api, version) = response_to.or_else(|| {
            let [key @ .., high, low] = *bytes.first_chunk::<4>()?;
            Some((ApiKey::from_code(i16::from_be_bytes(key))?, i16::from_be_bytes([high, low])))
        })?;

        let summary = Message {
            due_us: arrives_at - self.started_at?,
            from: self.id_of(from)?,
            to: self.id_of(to)?,
            api: api.name(),
            version,
            is_response: response_to.is_some(),
            size_bytes: LENGTH_PREFIX_BYTES + bytes.len(),
            sent_us: self.now(),
            is_blocked,
            dropped_us: None,
            recs: Vec::new(),
            keys: Vec::new(),
        };
        Some(Entry { summary, api, frame: bytes, connection })
    }

    fn break_connection(&mut self, message: Message, connection: ConnectionId, by: Author) {
        let Message { from, to, api, is_response, recs, .. } = message;
        let now = self.now();
        self.recording.record_about(from.clone(), &recs, Detail::MessageDropped { from, to, api, is_response, by });
        self.sim.break_connection(connection);

        for lost in self.messages.entries.iter_mut().filter(|it| it.connection == connection && it.is_in_flight(now)) {
            lost.summary.dropped_us = Some(now);
        }
    }
}
