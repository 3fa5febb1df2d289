//! Heartbeat validation that does not depend on group state.

use alloc::format;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ConsumerGroupHeartbeatRequest;

use super::{Assignor, Consumer, Settings};
use crate::api::ApiError;
use crate::coordinators::group::modern::{LEAVE_GROUP_STATIC_MEMBER_EPOCH, Protocol as _, invalid};

/// The maximum number of owned partitions in a heartbeat. Each topic counts as one extra partition.
const MAX_OWNED_PARTITIONS: usize = 100_000;

/// Returns whether a classic member's protocols, given as sizes in bytes, fit in the member's record. The protocols may
/// use only half of the size limit, because the record repeats their subscribed topics in a separate field.
pub(super) fn protocols_fit_record(protocols: impl Iterator<Item = usize>, settings: &Settings) -> bool {
    protocols.sum::<usize>() <= settings.common.member_max_bytes / 2
}

/// Rejects a heartbeat whose records would be too large to write, or that lists too many owned partitions.
fn validate_size(request: &ConsumerGroupHeartbeatRequest, settings: &Settings) -> Result<(), ApiError> {
    // The subscription regex has a separate limit.
    let metadata = [&request.instance_id, &request.rack_id, &request.server_assignor];
    let texts = metadata.into_iter().flatten().chain(request.subscribed_topic_names.iter().flatten());
    if texts.map(|text| text.len() + size_of::<i16>()).sum::<usize>() > settings.common.member_max_bytes {
        return Err(invalid("The subscription and metadata are too large for a member's record."));
    }

    let owned = request.topic_partitions.iter().flatten().map(|topic| 1 + topic.partitions.len());
    if owned.sum::<usize>() > MAX_OWNED_PARTITIONS {
        return Err(invalid("TopicPartitions has too many entries."));
    }

    Ok(())
}

/// Validates a heartbeat: first Ottla's size limits, then Kafka's checks in Kafka's order.
pub(super) fn validate(
    version: i16,
    request: &ConsumerGroupHeartbeatRequest,
    settings: &Settings,
) -> Result<(), ApiError> {
    validate_size(request, settings)?;
    let epoch = request.member_epoch;
    // From version 1, the client generates its member id (KIP-1082).
    Consumer::header(request).validate(version >= 1 || epoch > 0 || epoch == -1, request.rack_id.as_deref())?;

    if epoch == 0 {
        validate_join(request)?;
    } else if epoch < LEAVE_GROUP_STATIC_MEMBER_EPOCH {
        return Err(invalid("MemberEpoch is invalid."));
    }

    match &request.server_assignor {
        Some(name) if !Assignor::parse(name).is_some_and(|assignor| settings.assignors.contains(&assignor)) => {
            let supported: Vec<_> = settings.assignors.iter().map(|assignor| assignor.name()).collect();
            let supported = supported.join(", ");
            let message = format!("ServerAssignor {name} is not supported. Supported assignors: {supported}.");
            Err(ApiError::new(ErrorCode::UnsupportedAssignor, message))
        }
        Some(_) | None => Ok(()),
    }
}

fn validate_join(request: &ConsumerGroupHeartbeatRequest) -> Result<(), ApiError> {
    if request.rebalance_timeout_ms == -1 {
        return Err(invalid("RebalanceTimeoutMs must be provided in first request."));
    }
    if request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()) {
        return Err(invalid("TopicPartitions must be empty when (re-)joining."));
    }

    if request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none() {
        let message = "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.";
        return Err(invalid(message));
    }

    Ok(())
}
