//! Writes the records that all modern groups have.

use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::GroupMetadataKey;

use super::{ModernGroup, Outcome, Protocol, Update};

impl<P: Protocol> ModernGroup<P> {
    /// Applies a record immediately and adds it to the outcome.
    pub(in crate::coordinators::group) fn write(&mut self, record: GroupRecord, out: &mut Outcome) {
        self.replay(&record);
        out.records.push(record);
    }

    /// Like [`write`](Self::write), for the record that the protocol builds from `update`.
    pub(in crate::coordinators::group) fn update(&mut self, update: Update<'_, P>, out: &mut Outcome) {
        self.write(P::record(self, update), out);
    }

    /// Writes the tombstone of classic group `id`, and returns a group without records that takes its place.
    pub(in crate::coordinators::group) fn replace_classic(id: &str, out: &mut Outcome) -> Self {
        out.records.push(GroupRecord::GroupMetadata(GroupMetadataKey { group: id.into(), ..Default::default() }, None));
        Self::new(id.into())
    }

    /// Creates the group, with epoch 1 as in Kafka.
    pub(in crate::coordinators::group) fn create(&mut self, out: &mut Outcome) {
        self.schedule.on_created();
        self.update(Update::Epoch(Some((1, 0))), out);
    }

    pub(super) fn write_tombstones(&mut self, out: &mut Outcome) {
        debug_assert!(self.durable.members.is_empty(), "{} is deleted while it has members", self.id);
        P::delete(self, out);
        // Apache Kafka fails to load a log in which these two are in the other order.
        self.update(Update::AssignmentEpoch(None), out);
        self.update(Update::Epoch(None), out);
        self.timers = Default::default();
    }
}
