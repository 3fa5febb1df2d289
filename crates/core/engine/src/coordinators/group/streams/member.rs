//! What a member of a streams group reports about itself, and the memory that this takes.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::streams_group_heartbeat_request::{self as request, TaskOffset};
use ottla_protocol::messages::streams_group_member_metadata_value::{Endpoint, KeyValue};
use ottla_protocol::messages::{StreamsGroupHeartbeatRequest, StreamsGroupMemberMetadataValue};

use super::{Caller, Member, StreamsGroup, topology};
use crate::coordinators::group::modern::MemberMetadata;
use crate::coordinators::group::{STRING_OVERHEAD_BYTES, text_bytes};

/// The sums of the changelog offsets of a member's tasks, sorted by subtopology and partition. They include the tasks
/// that the member does not own, but whose state it has on disk.
#[derive(Debug, Default)]
pub(super) struct TaskOffsets {
    pub(super) offsets: Vec<(Arc<str>, PartitionId, i64)>,
    pub(super) end_offsets: Vec<(Arc<str>, PartitionId, i64)>,
}

impl TaskOffsets {
    /// Returns the memory used by each of the two lists, in bytes.
    fn held_bytes(&self) -> [usize; 2] {
        [&self.offsets, &self.end_offsets].map(|list| list.iter().map(|(id, ..)| text_bytes(id)).sum())
    }
}

impl MemberMetadata for StreamsGroupMemberMetadataValue {
    fn initial() -> Self {
        Self { instance_id: None, rack_id: None, topology_epoch: -1, ..Default::default() }
    }

    fn held_bytes(&self) -> usize {
        field_bytes(self).into_iter().sum::<usize>() + text_bytes(&self.client_id) + text_bytes(&self.client_host)
    }

    fn instance_id(&self) -> Option<&String> {
        self.instance_id.as_ref()
    }

    fn rebalance_timeout_ms(&self) -> i32 {
        self.rebalance_timeout_ms
    }
}

/// Returns the memory used by the instance id, the rack, the process id, the endpoint and the tags, in bytes.
fn field_bytes(metadata: &StreamsGroupMemberMetadataValue) -> [usize; 5] {
    [
        metadata.instance_id.as_deref().map_or(0, text_bytes),
        metadata.rack_id.as_deref().map_or(0, text_bytes),
        text_bytes(&metadata.process_id),
        metadata.user_endpoint.as_ref().map_or(0, |endpoint| text_bytes(&endpoint.host)),
        metadata.client_tags.iter().map(|tag| text_bytes(&tag.key) + text_bytes(&tag.value)).sum(),
    ]
}

/// Like [`field_bytes`], followed by the two lists of offsets. `None` is a field that the heartbeat leaves unchanged.
fn sent_bytes(request: &StreamsGroupHeartbeatRequest) -> [Option<usize>; 7] {
    let offsets = |list: &Vec<TaskOffset>| list.iter().map(|it| text_bytes(&it.subtopology_id)).sum();
    let tag = |tag: &request::KeyValue| text_bytes(&tag.key) + text_bytes(&tag.value);
    [
        request.instance_id.as_deref().map(text_bytes),
        request.rack_id.as_deref().map(text_bytes),
        request.process_id.as_deref().map(text_bytes),
        request.user_endpoint.as_ref().map(|endpoint| text_bytes(&endpoint.host)),
        request.client_tags.as_ref().map(|tags| tags.iter().map(tag).sum()),
        request.task_offsets.as_ref().map(offsets),
        request.task_end_offsets.as_ref().map(offsets),
    ]
}

pub(super) fn request_bytes(request: &StreamsGroupHeartbeatRequest) -> usize {
    let topology = request.topology.as_ref().map(|it| topology::size(&topology::to_record(it), STRING_OVERHEAD_BYTES));
    sent_bytes(request).into_iter().chain([topology]).flatten().sum()
}

/// Applies a heartbeat to the member's metadata. Null fields in the request, and a rebalance timeout of -1, leave the
/// current values unchanged.
pub(super) fn updated_metadata(
    old: &StreamsGroupMemberMetadataValue,
    caller: &Caller<'_>,
    request: &StreamsGroupHeartbeatRequest,
) -> StreamsGroupMemberMetadataValue {
    let endpoint = |it: &request::Endpoint| Endpoint { host: it.host.clone(), port: it.port, ..Default::default() };
    let tags = |tags: &Vec<request::KeyValue>| {
        let sorted: OrdMap<_, _> = tags.iter().map(|tag| (tag.key.clone(), tag.value.clone())).collect();
        sorted.into_iter().map(|(key, value)| KeyValue { key, value, ..Default::default() }).collect()
    };

    // A join replaces these even with null, because a restarted static member may no longer have them.
    let kept = (request.member_epoch != 0).then_some(old);
    let timeout = request.rebalance_timeout_ms;
    StreamsGroupMemberMetadataValue {
        instance_id: request.instance_id.as_ref().or(old.instance_id.as_ref()).cloned(),
        rack_id: request.rack_id.clone().or_else(|| kept?.rack_id.clone()),
        client_id: caller.client_id.to_string(),
        client_host: caller.client_host(),
        rebalance_timeout_ms: if timeout == -1 { old.rebalance_timeout_ms } else { timeout },
        topology_epoch: request.topology.as_ref().map_or(old.topology_epoch, |topology| topology.epoch),
        process_id: request.process_id.as_ref().unwrap_or(&old.process_id).clone(),
        user_endpoint: request.user_endpoint.as_ref().map(endpoint).or_else(|| kept?.user_endpoint.clone()),
        client_tags: request.client_tags.as_ref().map_or_else(|| old.client_tags.clone(), tags),
        ..Default::default()
    }
}

/// Returns the value of one of a member's client tags.
pub(super) fn tag<'a>(member: &'a Member, key: &str) -> Option<&'a str> {
    member.metadata.client_tags.iter().find(|tag| tag.key == key).map(|tag| tag.value.as_str())
}

impl StreamsGroup {
    /// Returns how many bytes of the group's memory a heartbeat of `member` replaces.
    pub(super) fn replaced_bytes(&self, member: &Member, request: &StreamsGroupHeartbeatRequest) -> usize {
        let offsets = self.transient.task_offsets.get(request.member_id.as_str());
        let stored = field_bytes(&member.metadata).into_iter().chain(offsets.map_or([0; 2], TaskOffsets::held_bytes));
        let fields = stored.zip(sent_bytes(request)).filter_map(|(stored, sent)| sent.map(|_| stored));
        let topology = request.topology.as_ref().and(self.durable.protocol.topology.as_ref());
        fields.sum::<usize>() + topology.map_or(0, |it| it.held_bytes) + text_bytes(&member.metadata.client_id)
    }

    /// Stores the task offsets that a heartbeat reports.
    pub(super) fn update_task_offsets(&mut self, member_id: &Arc<str>, request: &StreamsGroupHeartbeatRequest) {
        if request.task_offsets.is_none() && request.task_end_offsets.is_none() {
            return;
        }

        let stored = self.transient.task_offsets.entry(member_id.clone()).or_default();
        self.transient.task_offset_bytes -= stored.held_bytes().into_iter().sum::<usize>();

        for (list, sent) in
            [(&mut stored.offsets, &request.task_offsets), (&mut stored.end_offsets, &request.task_end_offsets)]
        {
            let Some(sent) = sent else { continue };
            let entry =
                |it: &TaskOffset| (it.subtopology_id.as_str().into(), PartitionId::new(it.partition), it.offset);
            *list = sent.iter().map(entry).collect();
            list.order();
        }

        self.transient.task_offset_bytes += stored.held_bytes().into_iter().sum::<usize>();
    }

    /// Drops the task offsets of members that are no longer in the group.
    pub(super) fn forget_departed_members(&mut self) {
        self.transient.task_offsets.retain(|member_id, offsets| {
            let is_member = self.durable.members.contains_key(member_id);
            if !is_member {
                self.transient.task_offset_bytes -= offsets.held_bytes().into_iter().sum::<usize>();
            }
            is_member
        });
    }
}
