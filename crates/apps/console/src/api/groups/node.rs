//! Adapts the measurements of a node's lag monitor to what a client with the user's permissions would measure.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client::NodeId;
use ottla_client::access::acl::{Operation, ResourceType};
use ottla_engine::group::lag as tracked;
use ottla_operations::Listing;
use ottla_operations::lag::{GroupLag, Member, PartitionLag};
use ottla_server::lag::Measurement;

use crate::api::User;

/// Kafka's node id for a coordinator that is not available.
pub(super) const NO_COORDINATOR: i32 = -1;

/// Converts a node's measurement to the client's types. `only` is set if just that group was measured.
pub(super) fn convert(measurement: &Measurement, only: Option<&str>) -> Listing<GroupLag> {
    let group = |lag: &tracked::GroupLag| GroupLag {
        group: lag.group.id.to_string(),
        state: lag.state().to_owned(),
        group_type: lag.group.group_type(),
        coordinator: measurement.coordinator(&lag.group.id).map_or(NO_COORDINATOR, NodeId::get),
        assignor: lag.group.assignor.clone(),
        members: lag.group.members.iter().map(|it| member(it)).collect(),
        partitions: lag.partitions.iter().map(PartitionLag::from).collect(),
        ..GroupLag::default()
    };
    let warning = match only {
        Some(id) => (!measurement.covers(id)).then_some("the group's coordinator is unavailable"),
        None => (!measurement.is_complete())
            .then_some("a group coordinator is unavailable, so its groups are missing or their lag is unknown"),
    };
    Listing {
        items: measurement.groups.iter().map(|lag| group(lag).summarized()).collect(),
        warnings: Vec::from_iter(warning.map(str::to_owned)),
    }
}

/// Removes the groups and topics that `user` may not describe.
pub(super) fn redact(Listing { mut items, warnings }: Listing<GroupLag>, user: &User) -> Listing<GroupLag> {
    items.retain(|lag| user.may(Operation::Describe, ResourceType::Group, &lag.group));
    let mut topics = BTreeMap::new();
    let mut is_visible = |topic: &Arc<str>| {
        *topics.entry(Arc::clone(topic)).or_insert_with(|| user.may(Operation::Describe, ResourceType::Topic, topic))
    };
    for lag in &mut items {
        lag.partitions.retain(|it| is_visible(&it.topic));
        lag.members.iter_mut().for_each(|it| it.assignment.retain(|topic, _| is_visible(topic)));
    }
    Listing { items: items.into_iter().map(GroupLag::summarized).collect(), warnings }
}

fn member(member: &tracked::Member) -> Member {
    let mut assignment = BTreeMap::<_, Vec<_>>::new();
    for partition in &member.assigned {
        assignment.entry(Arc::clone(&partition.topic)).or_default().push(partition.log.partition.get());
    }
    Member { identity: member.into(), instance_id: None, assignment }
}
