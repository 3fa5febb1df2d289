//! A producer application. It sends records at a configured rate and on command.
//!
//! With a `source`, it stands in for a Kafka Connect source task: it sends the rows of an external table, periodically
//! stores the source offset of the acknowledged rows, and rewinds to that offset after a failure.

use ottla_client_core::{Client, Now, Producer};
use ottla_collections::OrdMap;

use super::app::ClientApp;
use super::context::Context;
use super::registry::RegistryClient;
use super::workload::Workload;
use super::writer::{Outgoing, Provenance, Writer};
use crate::contract::{Detail, Id, Name, Part, ProducerSpec, Rec};

/// The time between rows while a source connector catches up.
const CATCH_UP_US: u64 = 1_000;
/// How long a source connector pauses after a failed record.
const SOURCE_RETRY_US: u64 = 2_000_000;

pub(super) struct ProducerApp {
    pub(super) workload: Workload,
    writer: Writer,
    registry: RegistryClient,
    /// The workload sends nothing before this time.
    paused_until: u64,
    is_closing: bool,
}

/// Options of a send command. The application chooses a value for each option that is unset.
#[derive(Default)]
pub(super) struct SendOptions {
    pub(super) key: Option<Option<Name>>,
    pub(super) value: Option<Option<Name>>,
    pub(super) headers: OrdMap<Name, Name>,
    pub(super) partition: Option<i32>,
    /// The broker to treat as the partition's leader.
    pub(super) to: Option<i32>,
    /// Whether to bypass the schema.
    pub(super) is_raw: bool,
    pub(super) provenance: Provenance,
}

impl ProducerApp {
    pub(super) fn new(mut producer: Producer, workload: Workload, now: Now) -> Self {
        let ProducerSpec { id, topic, .. } = &workload.spec;
        producer.load_metadata(now, topic);
        let writer = Writer::new(producer, Id::Producer(id.clone()), id.clone());
        Self { workload, writer, registry: RegistryClient::default(), paused_until: 0, is_closing: false }
    }

    pub(super) const fn spec(&self) -> &ProducerSpec {
        &self.workload.spec
    }

    /// Returns whether a record can be sent without waiting for metadata.
    pub(super) fn is_ready(&self) -> bool {
        self.writer.producer.is_ready(&self.spec().topic)
    }

    pub(super) fn unacknowledged(&self) -> impl Iterator<Item = Rec> {
        self.writer.unacknowledged().iter().copied()
    }

    /// Stops sending. The process exits once all outstanding records have completed.
    pub(super) const fn close(&mut self) {
        self.is_closing = true;
    }

    pub(super) fn send(&mut self, options: &SendOptions, cx: &mut Context<'_>) -> Rec {
        let &SendOptions { ref key, ref value, ref headers, partition, to, is_raw, provenance } = options;
        let topic = self.spec().topic.clone();
        let schema = if is_raw { None } else { self.spec().schema };
        if let Some((partition, broker)) = partition.zip(to) {
            self.writer.assume_leader(Part::of(&topic, partition), broker);
        }

        let key = key.clone().unwrap_or_else(|| self.workload.next_key());
        let value = value.clone().or_else(|| self.spec().value.clone().map(Some));
        let record =
            Outgoing { topic, partition, key, value, headers: headers.clone(), schema, bytes: None, provenance };
        self.writer.send(record, &mut self.registry, cx)
    }

    fn send_next(&mut self, cx: &mut Context<'_>) {
        let first = self.workload.advance();
        let provenance = first.map_or(Provenance::Generated, Provenance::Repeats);

        // A row that is sent again keeps its original key, even if the producer's key settings have changed.
        let generated = self.workload.next_key();
        let key = Some(first.map_or(generated, |first| cx.recording.key_of(first)));
        let rec = self.send(&SendOptions { key, provenance, ..SendOptions::default() }, cx);
        if self.spec().source.is_some() {
            if first.is_none() {
                self.workload.add_row(rec);
            }
            self.paused_until = cx.now.mono_us + CATCH_UP_US;
            self.record_row(cx);
        }
    }

    /// Stores or rewinds the position of a source connector.
    fn track_source_offset(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.mono_us;
        if self.writer.take_failure() && self.spec().source.is_some() {
            self.workload.rewind();
            self.paused_until = now + SOURCE_RETRY_US;
            self.record_row(cx);
        }

        if let Some(rows) = self.workload.store(now, self.writer.unacknowledged()) {
            let detail = Detail::SourceStored { prod: self.spec().id.clone(), rows };
            cx.recording.record(self.id(), detail);
        }
    }

    fn record_row(&self, cx: &mut Context<'_>) {
        cx.recording.record(self.id(), Detail::SourceRead { prod: self.spec().id.clone(), rows: self.workload.sent() });
    }

    fn next_due(&mut self, now: u64) -> Option<u64> {
        Some(self.workload.next_due(now)?.max(self.paused_until))
    }
}

impl ClientApp for ProducerApp {
    fn id(&self) -> Id {
        Id::Producer(self.spec().id.clone())
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        vec![&mut self.writer.producer]
    }

    fn registry_client(&mut self) -> Option<&mut RegistryClient> {
        Some(&mut self.registry)
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        let now = cx.now.mono_us;
        self.writer.work(&mut self.registry, cx);

        if self.is_closing && !self.writer.awaits_serializer() {
            self.writer.producer.close(cx.now);
            self.writer.work(&mut self.registry, cx);
        }

        if self.is_closing || !cx.is_started {
            return None;
        }

        self.track_source_offset(cx);
        if self.next_due(now).is_some_and(|at| at <= now) {
            self.send_next(cx);
        }

        // Set no timer for an overdue source offset flush. The flush is waiting for acks, which wake the application
        // anyway.
        self.next_due(now).into_iter().chain(self.workload.store_due().filter(|at| *at > now)).min()
    }

    fn has_exited(&self) -> bool {
        self.writer.producer.is_closed()
    }
}
