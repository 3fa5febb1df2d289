//! The subscriptions and assignments that members of a classic group embed in JoinGroup and SyncGroup.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::consumer;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::consumer_protocol_assignment::TopicPartition as Assigned;
use ottla_protocol::messages::consumer_protocol_subscription::TopicPartition as Owned;
use ottla_protocol::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use ottla_protocol::wire::{DecodeError, EncodeError, Message as _, Reader, Writer};

use super::assignor::{Assignment, Assignor, Subscription};
use crate::topic::{TopicPartition, by_topic};

pub(super) fn encode_subscription(
    subscription: &Subscription,
    assignor: Assignor,
    rack_id: Option<String>,
) -> Result<Bytes, EncodeError> {
    let generation_id = subscription.generation.unwrap_or(-1);
    let topics = subscription.topics.iter().map(ToString::to_string).collect();
    let mut message = ConsumerProtocolSubscription { topics, generation_id, rack_id, ..Default::default() };

    let owned = nest(&subscription.owned, |topic, partitions| Owned { topic, partitions, ..Default::default() });
    match assignor {
        Assignor::Range | Assignor::RoundRobin => {}
        Assignor::Sticky => message.user_data = Some(encode_sticky(&owned, generation_id)?),
        Assignor::CooperativeSticky => {
            message.owned_partitions = owned;
            // Group leaders that predate KIP-792 read the generation from the user data.
            message.user_data = Some(Bytes::copy_from_slice(&generation_id.to_be_bytes()));
        }
    }

    consumer::encode(&message, *ConsumerProtocolSubscription::VERSIONS.end())
}

pub(super) fn decode_subscription(bytes: Bytes, assignor: Assignor) -> Result<Subscription, DecodeError> {
    let (_, message) = consumer::decode::<ConsumerProtocolSubscription>(bytes)?;
    let mut user_data = Reader::new(message.user_data.unwrap_or_default());
    let owned = if assignor == Assignor::Sticky {
        // A new member sends no user data. Decoding errors are ignored, because at worst the member does not keep its
        // previous partitions.
        flatten(user_data.array(false, |r| Ok((r.string(false)?, r.array(false, Reader::i32)?))).unwrap_or_default())
    } else {
        flatten(message.owned_partitions.into_iter().map(|it| (it.topic, it.partitions)))
    };

    let generation = [message.generation_id].into_iter().chain(user_data.i32()).find(|generation| *generation >= 0);
    Ok(Subscription { topics: message.topics.into_iter().map(Arc::from).collect(), owned, generation })
}

pub(super) fn encode_assignment(assignment: &Assignment) -> Result<Bytes, EncodeError> {
    let assigned_partitions =
        nest(assignment, |topic, partitions| Assigned { topic, partitions, ..Default::default() });
    let message = ConsumerProtocolAssignment { assigned_partitions, ..Default::default() };
    consumer::encode(&message, *ConsumerProtocolAssignment::VERSIONS.end())
}

pub(crate) fn decode_subscribed_topics(bytes: Bytes) -> Option<Vec<Arc<str>>> {
    Some(consumer::subscribed_topics(bytes).ok()?.into_iter().map(Arc::from).collect())
}

pub(crate) fn decode_assignment(bytes: Bytes) -> Result<Assignment, DecodeError> {
    // The coordinator sends an empty payload to a member that the leader omitted.
    let message = if bytes.is_empty() { ConsumerProtocolAssignment::default() } else { consumer::decode(bytes)?.1 };
    Ok(flatten(message.assigned_partitions.into_iter().map(|it| (it.topic, it.partitions))))
}

/// Encodes the sticky assignor's user data: the previous assignment and its generation (KIP-341).
fn encode_sticky(owned: &[Owned], generation: i32) -> Result<Bytes, EncodeError> {
    let mut w = Writer::new();
    w.array(false, owned, |w, topic| {
        w.string(false, &topic.topic)?;
        w.array(false, &topic.partitions, |w, index| {
            w.i32(*index);
            Ok(())
        })
    })?;

    w.i32(generation);
    Ok(w.into_bytes())
}

fn nest<T>(partitions: &Assignment, topic: impl Fn(String, Vec<i32>) -> T) -> Vec<T> {
    by_topic(partitions.iter().map(|it| (it, TopicId::ZERO, it.index())), |name, _, indexes| topic(name, indexes))
}

fn flatten(topics: impl IntoIterator<Item = (String, Vec<i32>)>) -> Assignment {
    let partitions = topics.into_iter().flat_map(|(name, indexes)| {
        let name = Arc::<str>::from(name);
        indexes.into_iter().map(move |index| TopicPartition::new(Arc::clone(&name), index))
    });
    partitions.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sticky_assignors_encode_owned_partitions() {
        let owned = Assignment::from([TopicPartition::new("t", 2)]);
        let subscription = Subscription { topics: ["t".into()].into(), owned, generation: Some(7) };
        let read = |assignor| {
            decode_subscription(encode_subscription(&subscription, assignor, None).unwrap(), assignor).unwrap()
        };
        assert_eq!(read(Assignor::Sticky), subscription);
        assert_eq!(read(Assignor::CooperativeSticky), subscription);
        assert!(read(Assignor::Range).owned.is_empty());
    }

    #[test]
    fn assignment_matches_kafka_layout_and_accepts_newer_versions() {
        let assignment = Assignment::from([TopicPartition::new("t", 2)]);
        let body: &[u8] = b"\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x02\xff\xff\xff\xff";
        assert_eq!(encode_assignment(&assignment).unwrap(), [b"\0\x03", body].concat());
        assert_eq!(decode_assignment([b"\0\x09", body, b"more"].concat().into()), Ok(assignment));
    }
}
