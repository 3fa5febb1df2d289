//! The interface shared by the simulated client applications.

use ottla_client_core::{Client, TopicPartition};

use super::context::Context;
use super::registry::RegistryClient;
use crate::contract::{Id, Part};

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

pub(super) fn part_of(partition: &TopicPartition) -> Part {
    Part::of(&partition.topic, partition.partition.get())
}
