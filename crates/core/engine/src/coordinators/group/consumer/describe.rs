//! ConsumerGroupDescribe (API key 69, versions 0-1).

use alloc::string::ToString;
use alloc::vec::Vec;

use ottla_protocol::messages::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::{AnyGroup as _, ConsumerGroup, Context, Member};
use crate::coordinators::group::assign::Partitions;

impl ConsumerGroup {
    /// Returns the group's ConsumerGroupDescribe entry. A member's assignment includes its partitions pending
    /// revocation.
    pub(in crate::coordinators::group) fn describe(&self, cx: &Context<'_>) -> DescribedGroup {
        let member = |(member_id, member): (&alloc::sync::Arc<str>, &Member)| {
            let assigned = member.current.unreleased();
            DescribedMember {
                member_id: member_id.to_string(),
                instance_id: member.metadata.instance_id.clone(),
                rack_id: member.metadata.rack_id.clone(),
                member_epoch: member.current.epoch,
                client_id: member.metadata.client_id.clone(),
                client_host: member.metadata.client_host.clone(),
                subscribed_topic_names: member.metadata.subscribed_topic_names.clone(),
                subscribed_topic_regex: member.metadata.subscribed_topic_regex.clone(),
                assignment: assignment(&assigned, cx),
                target_assignment: self
                    .durable
                    .targets
                    .get(member_id)
                    .map_or_else(Assignment::default, |target| assignment(target, cx)),
                member_type: i8::from(!member.is_classic()),
                ..Default::default()
            }
        };

        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state().name().to_string(),
            group_epoch: self.durable.epochs.group,
            assignment_epoch: self.durable.epochs.assignment,
            assignor_name: self.assignor(cx.settings).name().to_string(),
            members: self.durable.members.iter().map(member).collect(),
            ..Default::default()
        }
    }
}

/// Converts an assignment, omitting deleted topics, whose names are no longer known.
fn assignment(partitions: &Partitions, cx: &Context<'_>) -> Assignment {
    let topics = partitions.iter().filter_map(|(topic_id, partitions)| {
        Some(TopicPartitions {
            topic_id: *topic_id,
            topic_name: cx.topics.by_id(*topic_id)?.name.to_string(),
            partitions: partitions.iter().map(|partition| partition.get()).collect::<Vec<_>>(),
            ..Default::default()
        })
    });
    Assignment { topic_partitions: topics.collect(), ..Default::default() }
}
