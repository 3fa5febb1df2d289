//! What the programs of a world have in common.

use std::collections::BTreeMap;

use ottla_client_core::{Client, Now, TopicPartition};

use crate::contract::{Id, Name, Part, Rec};
use crate::recording::Recording;
use crate::witness::Witness;

/// An application around one client.
pub(super) trait Program {
    fn id(&self) -> Id;

    fn client(&mut self) -> &mut dyn Client;

    /// Does all that it can do now, and writes down what its client tells. Returns the time of the world at which it wants to go on.
    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64>;

    fn has_ended(&self) -> bool;
}

/// What a program works with.
pub(super) struct Context<'a> {
    pub(super) now: Now,
    /// The world is set up.
    pub(super) has_begun: bool,
    pub(super) recording: &'a mut Recording,
    pub(super) witness: &'a mut Witness,
    /// The newest record that each group has processed of each key.
    pub(super) newest: &'a mut BTreeMap<(Name, Name), Rec>,
}

pub(super) fn part_of(partition: &TopicPartition) -> Part {
    Part::of(&partition.topic, partition.partition.get())
}
