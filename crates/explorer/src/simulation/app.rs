//! The interface shared by the simulated client applications.

use std::collections::BTreeMap;

use ottla_client_core::{Client, Now, TopicPartition};
use ottla_protocol::ids::Timestamp;

use super::registry::RegistryClient;
use super::sink::Sink;
use crate::contract::{Id, Name, Part};
use crate::observer::Observer;
use crate::recording::Recording;

pub(super) const DAY_MS: i64 = 86_400_000;

/// An application built on Kafka clients.
pub(super) trait ClientApp {
    fn id(&self) -> Id;

    /// Returns the application's clients, always in the same order.
    fn clients(&mut self) -> Vec<&mut dyn Client>;

    /// Returns the client with which the application's serializer or deserializer calls the schema registry.
    fn registry_client(&mut self) -> Option<&mut RegistryClient> {
        None
    }

    /// Runs the application until it has to wait, and records the clients' events. Returns the time of the
    /// application's next wakeup, if any, on the clock of `cx.now.mono_us`. This excludes the clients' own deadlines.
    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64>;

    fn has_exited(&self) -> bool;
}

/// The state that an application can access while it runs.
pub(super) struct Context<'a> {
    pub(super) now: Now,
    /// Whether setup has finished.
    pub(super) is_started: bool,
    pub(super) recording: &'a mut Recording,
    pub(super) observer: &'a mut Observer,
    /// For each group, the sink that its consumers write processed records to.
    pub(super) sinks: &'a mut BTreeMap<Name, Sink>,
}

impl Context<'_> {
    /// Returns what the wall clock showed `t_us` µs after the start of the run. `t_us` should not be in the future.
    pub(super) fn wall_at(&self, t_us: u64) -> Timestamp {
        let passed_ms = self.recording.now.saturating_sub(t_us).div_ceil(1000).cast_signed();
        Timestamp::new(self.now.wall.get() - passed_ms - i64::from(self.recording.days_skipped_since(t_us)) * DAY_MS)
    }
}

pub(super) fn part_of(partition: &TopicPartition) -> Part {
    Part::of(&partition.topic, partition.partition.get())
}
