//! Heartbeat validation that does not depend on group state.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::StreamsGroupHeartbeatRequest;
use ottla_protocol::messages::streams_group_heartbeat_request::Topology;

use super::configure::MAX_INPUT_PARTITIONS;
use super::{Settings, Streams, topology};
use crate::api::{ApiError, topology_topics};
use crate::coordinators::group::modern::{LEAVE_GROUP_STATIC_MEMBER_EPOCH, Protocol as _, invalid};
use crate::metadata::names;

/// An upper bound of the bytes that a record needs for a string, besides the string itself.
const ENCODED_OVERHEAD_BYTES: usize = 12;

pub(super) fn invalid_topology(message: String) -> ApiError {
    ApiError::new(ErrorCode::StreamsInvalidTopology, message)
}

pub(super) fn validate(request: &StreamsGroupHeartbeatRequest, settings: &Settings) -> Result<(), ApiError> {
    Streams::header(request).validate(true, request.rack_id.as_deref())?;

    let lists =
        [("Active", &request.active_tasks), ("Standby", &request.standby_tasks), ("Warmup", &request.warmup_tasks)];
    let epoch = request.member_epoch;
    if epoch == 0 {
        if request.rebalance_timeout_ms == -1 {
            return Err(invalid("RebalanceTimeoutMs must be provided in first request."));
        }
        if let Some((role, _)) = lists.iter().find(|(_, list)| list.as_ref().is_none_or(|list| !list.is_empty())) {
            return Err(invalid(&format!("{role}Tasks must be empty when (re-)joining.")));
        }

        let topology =
            request.topology.as_ref().ok_or_else(|| invalid("Topology must be non-null when (re-)joining."))?;
        validate_topology(topology, settings)?;
    } else if epoch < LEAVE_GROUP_STATIC_MEMBER_EPOCH {
        return Err(invalid(&format!("MemberEpoch is {epoch}, but must be greater than or equal to -2.")));
    }

    if lists.iter().any(|(_, list)| list.is_some() != request.active_tasks.is_some()) {
        return Err(invalid("If one task-type is non-null, all must be non-null."));
    }
    if epoch != 0 && request.topology.is_some() {
        return Err(invalid("Topology can only be provided when (re-)joining."));
    }

    // A member holds each task at most once, and each entry has at least one task.
    let owned = lists.iter().flat_map(|(_, list)| list.iter().flatten()).map(|ids| ids.partitions.len().max(1));
    if owned.sum::<usize>() > MAX_INPUT_PARTITIONS {
        return Err(invalid("The heartbeat lists too many tasks."));
    }

    for offsets in [&request.task_offsets, &request.task_end_offsets].into_iter().flatten() {
        if offsets.len() > MAX_INPUT_PARTITIONS {
            return Err(invalid("The heartbeat lists too many task offsets."));
        }

        let mut seen = OrdSet::new();
        if let Some(duplicate) = offsets.iter().find(|it| !seen.insert((&it.subtopology_id, it.partition))) {
            return Err(invalid(&format!(
                "Task offsets contain a duplicate entry for subtopology {} and partition {}.",
                duplicate.subtopology_id, duplicate.partition
            )));
        }
    }

    Ok(())
}

fn validate_topology(topology: &Topology, settings: &Settings) -> Result<(), ApiError> {
    let record = topology::to_record(topology);
    let max_bytes = settings.common.member_max_bytes;
    let bytes = topology::size(&record, ENCODED_OVERHEAD_BYTES);
    if bytes > max_bytes {
        return Err(invalid_topology(format!(
            "The topology takes {bytes} bytes, but the limit is {max_bytes}. Split the application, or raise \
             message.max.bytes."
        )));
    }

    let listed = |is_bad: fn(&str) -> bool| {
        let bad: OrdSet<&str> = topology_topics(topology).filter(|name| is_bad(name)).collect();
        (!bad.is_empty()).then(|| Vec::from_iter(bad).join(","))
    };
    if let Some(names) = listed(names::is_internal) {
        let message = format!("Use of Kafka internal topics {names} in a Kafka Streams topology is prohibited.");
        return Err(invalid_topology(message));
    }

    if let Some(names) = listed(|name| names::check(name).is_err()) {
        return Err(invalid_topology(format!("Topic names {names} are not valid topic names.")));
    }
    if topology.subtopologies.iter().any(|it| !it.source_topic_regex.is_empty()) {
        return Err(invalid("Regular expressions for source topics are not supported yet."));
    }

    if topology.epoch < 0 {
        return Err(invalid_topology(format!("The topology epoch is {}, but must not be negative.", topology.epoch)));
    }
    if let Some(id) = names::duplicates(topology.subtopologies.iter().map(|it| it.subtopology_id.as_str())).first() {
        return Err(invalid_topology(format!("The topology has more than one subtopology with id {id}.")));
    }

    for subtopology in &topology.subtopologies {
        if let Some(topic) = subtopology.state_changelog_topics.iter().find(|topic| topic.partitions != 0) {
            return Err(invalid_topology(format!(
                "Changelog topic {} must have an undefined partition count, but it is set to {}.",
                topic.name, topic.partitions
            )));
        }

        if let Some(topic) = subtopology.repartition_source_topics.iter().find(|topic| topic.partitions < 0) {
            return Err(invalid_topology(format!("Repartition topic {} has a negative partition count.", topic.name)));
        }
    }

    Ok(())
}
