//! The embedded consumer protocol: the subscriptions and assignments carried in classic protocol messages.

use alloc::string::ToString;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::consumer;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
    consumer_protocol_subscription,
};

use super::assign::Partitions;
use crate::metadata::image::Topics;

/// Decodes a member's subscription, and returns it with its version.
pub(super) fn subscription(metadata: &Bytes) -> Option<(i16, ConsumerProtocolSubscription)> {
    consumer::decode(metadata.clone()).ok()
}

/// Why a classic member cannot be converted, in Kafka's words.
pub(super) const MALFORMED: &str = "the embedded consumer protocol is malformed";
const CUSTOM_ASSIGNOR: &str = "an unsupported custom assignor is in use. Please refer to the documentation or switch \
                               to a default assignor before re-attempting the upgrade";

/// Decodes the partitions of an assignment.
///
/// # Errors
///
/// Returns the reason if the assignment is malformed, or contains user data from a client-side assignor.
pub(super) fn assignment(bytes: &Bytes, topics: &Topics) -> Result<Partitions, &'static str> {
    if bytes.is_empty() {
        return Ok(Partitions::new());
    }

    let (_, assignment) = consumer::decode::<ConsumerProtocolAssignment>(bytes.clone()).map_err(|_| MALFORMED)?;
    if assignment.user_data.is_some_and(|data| !data.is_empty()) {
        return Err(CUSTOM_ASSIGNOR);
    }
    Ok(partitions(assignment.assigned_partitions.iter().map(|t| (t.topic.as_str(), &t.partitions[..])), topics))
}

/// Returns the owned partitions listed in a subscription.
pub(super) fn owned(subscription: &ConsumerProtocolSubscription, topics: &Topics) -> Partitions {
    let owned = |t: &'_ consumer_protocol_subscription::TopicPartition| (t.topic.clone(), t.partitions.clone());
    let owned: Vec<_> = subscription.owned_partitions.iter().map(owned).collect();
    partitions(owned.iter().map(|(topic, ids)| (topic.as_str(), &ids[..])), topics)
}

/// Encodes an assignment at `version`, or at the latest supported version if that is lower. Omits deleted topics, whose
/// names are no longer known.
pub(super) fn encode_assignment(partitions: &Partitions, topics: &Topics, version: i16) -> Option<Bytes> {
    let assigned = partitions.iter().filter_map(|(topic_id, ids)| {
        Some(consumer_protocol_assignment::TopicPartition {
            topic: topics.by_id(*topic_id)?.name.to_string(),
            partitions: ids.iter().map(|id| id.get()).collect(),
            ..Default::default()
        })
    });

    let message =
        ConsumerProtocolAssignment { assigned_partitions: assigned.collect(), user_data: None, ..Default::default() };
    consumer::encode(&message, version).ok()
}

/// Resolves topic names to ids. Skips the partitions that do not exist, as after their topic was re-created.
fn partitions<'a>(named: impl Iterator<Item = (&'a str, &'a [i32])>, topics: &Topics) -> Partitions {
    let mut partitions = Partitions::new();
    for (name, ids) in named {
        let Some(topic) = topics.by_name(name) else { continue };
        for id in ids.iter().copied().map(PartitionId::new).filter(|id| topic.partition(*id).is_some()) {
            partitions.entry(topic.id).or_default().insert(id);
        }
    }

    partitions
}
