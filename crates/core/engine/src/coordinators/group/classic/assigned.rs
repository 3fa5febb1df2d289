//! Decodes the members' assignments.

use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::consumer;
use ottla_protocol::messages::ConsumerProtocolAssignment;
use ottla_protocol::messages::consumer_protocol_assignment::TopicPartition;

use super::{ClassicGroup, State};

impl ClassicGroup {
    /// Returns each member's id and partitions, if the group is stable and its protocol type is `consumer`. The
    /// assignments of other protocol types are opaque to the broker.
    pub fn assigned(&self) -> Option<impl Iterator<Item = (&str, Vec<TopicPartition>)>> {
        if self.state != State::Stable || self.protocol_type() != Some(consumer::PROTOCOL_TYPE) {
            return None;
        }
        Some(self.members.iter().filter_map(|member| Some((member.id.as_str(), partitions(&member.assignment)?))))
    }

    /// Returns the number of members.
    #[must_use]
    pub fn size(&self) -> usize {
        self.members.len()
    }
}

fn partitions(assignment: &Bytes) -> Option<Vec<TopicPartition>> {
    let (_, assignment) = consumer::decode::<ConsumerProtocolAssignment>(assignment.clone()).ok()?;
    Some(assignment.assigned_partitions)
}
