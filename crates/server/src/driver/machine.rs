//! The state machine that the driver steps.

use ottla_engine::group::lag::GroupReport;
use ottla_engine::metadata::Image;
use ottla_engine::node::{Node, ReplicationReport};
use ottla_engine::{Effects, Input, Mono, Now, Observer};

/// A state machine that turns inputs into effects: in production the engine's node, in tests a script.
pub trait Machine: Send {
    /// Applies the inputs in their order. Adds the effects to `effects`, and reports events to `observer`.
    fn step_all(
        &mut self,
        now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        observer: &mut dyn Observer,
    );

    /// When the machine needs the next [`Input::Tick`], if it needs one.
    fn next_deadline(&self) -> Option<Mono>;

    /// The cluster's metadata, as committed.
    fn image(&self) -> Option<&Image> {
        None
    }

    /// How the partitions are replicated.
    fn replication(&self) -> ReplicationReport {
        ReplicationReport::default()
    }

    /// Every consumer group, as last measured.
    fn groups(&self) -> Vec<GroupReport> {
        Vec::new()
    }

    /// One consumer group, measured now.
    fn group(&mut self, _id: &str, _now: Now, _observer: &mut dyn Observer) -> Option<GroupReport> {
        None
    }
}

impl Machine for Node {
    fn step_all(
        &mut self,
        now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        observer: &mut dyn Observer,
    ) {
        Self::step_all(self, now, inputs, effects, observer);
    }

    fn next_deadline(&self) -> Option<Mono> {
        Self::next_deadline(self)
    }

    fn image(&self) -> Option<&Image> {
        Some(Self::image(self))
    }

    fn replication(&self) -> ReplicationReport {
        Self::replication(self)
    }

    fn groups(&self) -> Vec<GroupReport> {
        Self::groups(self)
    }

    fn group(&mut self, id: &str, now: Now, observer: &mut dyn Observer) -> Option<GroupReport> {
        Self::group(self, id, now, observer)
    }
}
