//! Reads the members' partitions from their assignments.

use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::messages::ConsumerProtocolAssignment;
use ottla_protocol::messages::consumer_protocol_assignment::TopicPartition;

use super::{ClassicGroup, State};
use crate::group::consumer::embedded;

impl ClassicGroup {
    /// The members of a stable group of consumers, with their partitions. Empty for other groups, whose assignments only their clients can read.
    pub fn assigned(&self) -> impl Iterator<Item = (&str, Vec<TopicPartition>)> {
        let is_readable = self.state == State::Stable && self.protocol_type() == Some("consumer");
        let members = self.members.iter().filter(move |_| is_readable);
        members.filter_map(|member| Some((member.id.as_str(), partitions(&member.assignment)?)))
    }

    /// How many members there are.
    #[must_use]
    pub fn size(&self) -> usize {
        self.members.len()
    }
}

fn partitions(assignment: &Bytes) -> Option<Vec<TopicPartition>> {
    Some(embedded::decode::<ConsumerProtocolAssignment>(assignment)?.1.assigned_partitions)
}
