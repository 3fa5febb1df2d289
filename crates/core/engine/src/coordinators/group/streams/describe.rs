//! StreamsGroupDescribe (API key 89, versions 0-1).

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::streams_group_describe_response::{
    self as response, Assignment, DescribedGroup, Endpoint, KeyValue, Subtopology, TaskIds, TaskOffset, TopicInfo,
};
use ottla_protocol::messages::streams_group_topology_value as record;

use super::configure::partition_count;
use super::tasks::{Tasks, to_lists};
use super::topology::Topology;
use super::{Context, Member, StreamsGroup, assignor};
use crate::coordinators::group::modern::AnyGroup as _;

impl StreamsGroup {
    /// Returns the group's StreamsGroupDescribe entry. It has a topology even if the group is not ready.
    pub(in crate::coordinators::group) fn describe(&self, cx: &Context<'_>) -> DescribedGroup {
        let is_ready = self.configuration(cx).is_some_and(|configuration| configuration.tasks.is_ok());
        let topology = self.durable.protocol.topology.as_ref().map(|it| describe_topology(it, is_ready, cx));
        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state().name().to_string(),
            group_epoch: self.durable.epochs.group,
            assignment_epoch: self.durable.epochs.assignment,
            topology,
            members: self.durable.members.iter().map(|(id, member)| self.describe_member(id, member)).collect(),
            assignor_name: Some(assignor::NAME.to_string()),
            ..Default::default()
        }
    }

    fn describe_member(&self, member_id: &str, Member { metadata, current }: &Member) -> response::Member {
        let reported = self.transient.task_offsets.get(member_id);
        let offset = |(subtopology_id, partition, offset): &(Arc<str>, PartitionId, i64)| TaskOffset {
            subtopology_id: subtopology_id.to_string(),
            partition: partition.get(),
            offset: *offset,
            ..Default::default()
        };

        let endpoint = metadata.user_endpoint.as_ref();
        response::Member {
            member_id: member_id.to_string(),
            member_epoch: current.epoch,
            instance_id: metadata.instance_id.clone(),
            rack_id: metadata.rack_id.clone(),
            client_id: metadata.client_id.clone(),
            client_host: metadata.client_host.clone(),
            topology_epoch: metadata.topology_epoch,
            process_id: metadata.process_id.clone(),
            user_endpoint: endpoint.map(|it| Endpoint { host: it.host.clone(), port: it.port, ..Default::default() }),
            client_tags: metadata.client_tags.iter().map(|tag| key_value(&tag.key, &tag.value)).collect(),
            task_offsets: reported.iter().flat_map(|it| &it.offsets).map(offset).collect(),
            task_end_offsets: reported.iter().flat_map(|it| &it.end_offsets).map(offset).collect(),
            assignment: assignment(&current.unreleased()),
            target_assignment: self.durable.targets.get(member_id).map(assignment).unwrap_or_default(),
            ..Default::default()
        }
    }
}

/// Describes a topology. If it is ready, the internal topics have their actual partition counts.
fn describe_topology(topology: &Topology, is_ready: bool, cx: &Context<'_>) -> response::Topology {
    let sorted = |names: &[String]| {
        let mut names = names.to_vec();
        names.order();
        names
    };

    let topics = |topics: &[record::TopicInfo]| {
        let described = topics.iter().map(|topic| TopicInfo {
            name: topic.name.clone(),
            partitions: match partition_count(cx.topics, &topic.name) {
                Some(count) if is_ready => count,
                Some(_) | None => topic.partitions,
            },
            replication_factor: topic.replication_factor,
            topic_configs: topic.topic_configs.iter().map(|config| key_value(&config.key, &config.value)).collect(),
            ..Default::default()
        });

        let mut described: Vec<_> = described.collect();
        described.order_by(|a, b| a.name.cmp(&b.name));
        described
    };

    let subtopologies = topology.record.subtopologies.iter().map(|subtopology| Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: sorted(&subtopology.source_topics),
        repartition_sink_topics: sorted(&subtopology.repartition_sink_topics),
        state_changelog_topics: topics(&subtopology.state_changelog_topics),
        repartition_source_topics: topics(&subtopology.repartition_source_topics),
        ..Default::default()
    });

    response::Topology {
        epoch: topology.record.epoch,
        subtopologies: Some(subtopologies.collect()),
        ..Default::default()
    }
}

fn assignment(tasks: &Tasks) -> Assignment {
    let [active_tasks, standby_tasks, warmup_tasks] =
        to_lists(tasks, |subtopology_id, partitions| TaskIds { subtopology_id, partitions, ..Default::default() });
    Assignment { active_tasks, standby_tasks, warmup_tasks, ..Default::default() }
}

fn key_value(key: &str, value: &str) -> KeyValue {
    KeyValue { key: key.to_string(), value: value.to_string(), ..Default::default() }
}
