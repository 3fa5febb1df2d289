//! Finds the groups, transactional ids and partitions in the requests of different APIs.

use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

/// The key types of FindCoordinator.
const GROUP_KEY: i8 = 0;
const TRANSACTION_KEY: i8 = 1;

/// Returns the id of the topic with a name, if it exists.
pub type TopicIds<'a> = &'a dyn Fn(&str) -> Option<TopicId>;

/// A topic as a message refers to it: by name, by id or by both. The unused one is empty or zero.
pub(super) type TopicKey<'a> = (&'a str, TopicId);

/// Declares the APIs that carry some kind of id, and the function that looks for one.
macro_rules! ids {
    ($apis:ident, $function:ident, |$it:ident, $id:ident| $($($api:ident)|+ => $test:expr,)*) => {
        pub(super) const $apis: &[ApiKey] = &[$($(ApiKey::$api,)+)*];

        pub(super) fn $function(body: &RequestBody, $id: &str) -> bool {
            match body {
                $($(RequestBody::$api($it) => $test,)+)*
                _ => false,
            }
        }
    };
}

ids! { GROUP_APIS, names_group, |it, id|
    JoinGroup | SyncGroup | Heartbeat | LeaveGroup | ConsumerGroupHeartbeat | ShareGroupHeartbeat
        | StreamsGroupHeartbeat | OffsetCommit | TxnOffsetCommit | AddOffsetsToTxn => it.group_id == id,
    ShareFetch | ShareAcknowledge => it.group_id.as_deref() == Some(id),
    OffsetFetch => it.group_id == id || it.groups.iter().any(|group| group.group_id == id),
    FindCoordinator => it.key_type == GROUP_KEY && (it.key == id || it.coordinator_keys.iter().any(|key| key == id)),
}

ids! { TRANSACTION_APIS, names_transaction, |it, id|
    Produce | InitProducerId => it.transactional_id.as_deref() == Some(id),
    AddPartitionsToTxn => it.v3_and_below_transactional_id == id,
    AddOffsetsToTxn | TxnOffsetCommit | EndTxn => it.transactional_id == id,
    FindCoordinator =>
        it.key_type == TRANSACTION_KEY && (it.key == id || it.coordinator_keys.iter().any(|key| key == id)),
}

macro_rules! key {
    ($topic:ident, $name:ident) => {
        (&*$topic.$name, TopicId::default())
    };
    ($topic:ident, $name:ident $id:ident) => {
        (&*$topic.$name, $topic.$id)
    };
}

/// Declares the APIs that list partitions: the fields of a topic's key, and the path to a partition's index in the
/// request and in the response.
macro_rules! partitions {
    ($($api:ident($($key:ident),+): $topics:ident.$partitions:ident.$index:ident
        => $results:ident.$partition_results:ident.$result_index:ident;)*) => {
        pub(super) const PARTITION_APIS: &[ApiKey] = &[$(ApiKey::$api,)*];

        /// Removes the partitions that `keep` rejects, and returns whether any is left. Metadata lists whole topics,
        /// which have the index `None`.
        pub(super) fn retain(body: &mut RequestBody, keep: &dyn Fn(TopicKey<'_>, Option<i32>) -> bool) -> bool {
            match body {
                $(RequestBody::$api(request) => {
                    request.$topics.retain_mut(|topic| {
                        let key = key!(topic, $($key)+);
                        topic.$partitions.retain(|it| keep(key, Some(it.$index)));
                        !topic.$partitions.is_empty()
                    });
                    !request.$topics.is_empty()
                })*
                RequestBody::Metadata(request) => request.topics.as_mut().is_some_and(|topics| {
                    topics.retain(|it| keep((it.name.as_deref().unwrap_or_default(), it.topic_id), None));
                    !topics.is_empty()
                }),
                _ => false,
            }
        }

        /// Adds the results in `failed` to `response`, in place of those for the same partitions.
        pub(super) fn replace(response: &mut ResponseBody, failed: ResponseBody) {
            match (response, failed) {
                $((ResponseBody::$api(response), ResponseBody::$api(failed)) => {
                    for mut topic in failed.$results {
                        let key = key!(topic, $($key)+);
                        match response.$results.iter_mut().find(|it| is_same(key, key!(it, $($key)+))) {
                            Some(served) => {
                                let failed = &mut topic.$partition_results;
                                let results = &mut served.$partition_results;
                                results.retain(|it| failed.iter().all(|other| other.$result_index != it.$result_index));
                                results.append(failed);
                            }
                            None => response.$results.push(topic),
                        }
                    }
                })*
                (ResponseBody::Metadata(response), ResponseBody::Metadata(failed)) => {
                    for topic in failed.topics {
                        let key = (topic.name.as_deref().unwrap_or_default(), topic.topic_id);
                        let topics = &mut response.topics;
                        topics.retain(|it| !is_same(key, (it.name.as_deref().unwrap_or_default(), it.topic_id)));
                        topics.push(topic);
                    }
                }
                (response, failed) => *response = failed,
            }
        }
    };
}

partitions! {
    Produce(name, topic_id): topic_data.partition_data.index => responses.partition_responses.index;
    Fetch(topic, topic_id): topics.partitions.partition => responses.partitions.partition_index;
    ListOffsets(name): topics.partitions.partition_index => topics.partitions.partition_index;
    OffsetForLeaderEpoch(topic): topics.partitions.partition => topics.partitions.partition;
    DeleteRecords(name): topics.partitions.partition_index => topics.partitions.partition_index;
    OffsetCommit(name, topic_id): topics.partitions.partition_index => topics.partitions.partition_index;
    TxnOffsetCommit(name, topic_id): topics.partitions.partition_index => topics.partitions.partition_index;
}

/// Returns whether two keys share a name or an id.
pub(super) fn is_same((name, id): TopicKey<'_>, (other_name, other_id): TopicKey<'_>) -> bool {
    (!name.is_empty() && name == other_name) || (!id.is_zero() && id == other_id)
}
