//! FindCoordinator (KIP-699). The coordinator of a group, transactional id or share-partition is the leader of its
//! partition in the internal topic.

use alloc::format;
use alloc::string::ToString as _;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::find_coordinator_response::Coordinator;
use ottla_protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};

use super::View;
use crate::metadata::{CoordinatorTopic, SharePartitionKey, coordinator_log};

const FIRST_BATCHED_VERSION: i16 = 4;
const FIRST_SHARE_VERSION: i16 = 6;

/// Handles FindCoordinator, with one result per key. An unavailable coordinator gets a retriable error.
pub(crate) fn handle(view: View<'_>, request: &FindCoordinatorRequest) -> FindCoordinatorResponse {
    if view.request.version >= FIRST_BATCHED_VERSION {
        let coordinators = request.coordinator_keys.iter().map(|key| find(view, request.key_type, key));
        return FindCoordinatorResponse { coordinators: coordinators.collect(), ..Default::default() };
    }

    let found = find(view, request.key_type, &request.key);
    FindCoordinatorResponse {
        error_code: found.error_code,
        // Send "NONE" on success, as Kafka does, because clients that use the unbatched versions print the message.
        error_message: if found.error_code == 0 { Some("NONE".to_string()) } else { found.error_message },
        node_id: found.node_id,
        host: found.host,
        port: found.port,
        ..Default::default()
    }
}

fn find(view: View<'_>, key_type: i8, key: &str) -> Coordinator {
    let error = |code: ErrorCode, message: &str| Coordinator {
        key: key.to_string(),
        node_id: -1,
        port: -1,
        error_code: code.code(),
        error_message: Some(message.to_string()),
        ..Default::default()
    };

    let Some(topic) = CoordinatorTopic::by_key_type(key_type) else {
        return error(ErrorCode::InvalidRequest, "Unsupported coordinator key type.");
    };

    let hashed = if topic != CoordinatorTopic::ShareState {
        key.to_string()
    } else if view.request.version >= FIRST_SHARE_VERSION
        && let Some(share_key) = SharePartitionKey::parse(key)
    {
        share_key.coordinator_key()
    } else {
        return error(ErrorCode::InvalidRequest, "A share key needs version 6 and the form group:topicId:partition.");
    };

    let leader = coordinator_log(view.image, topic.name(), &hashed).and_then(|log| {
        let leader = view.image.partition(log)?.leader?;
        let broker = view.image.brokers.get(&leader).filter(|broker| broker.is_active())?;
        Some((leader, view.address(leader, broker)?))
    });

    match leader {
        Some((leader, (host, port))) => {
            Coordinator { key: key.to_string(), node_id: leader.get(), host, port, ..Default::default() }
        }
        None => {
            error(ErrorCode::CoordinatorNotAvailable, &format!("The key's {} partition has no leader.", topic.name()))
        }
    }
}
