//! OffsetFetch (API key 9).
//!
//! | version | groups per request | a group error is reported |
//! |---|---|---|
//! | 1 | one | on each partition |
//! | 2-7 | one | at the top level |
//! | 8+ | many (KIP-709) | on the group |
//!
//! A partition without a committed offset is not an error. It gets offset -1, and the consumer applies
//! `auto.offset.reset`. If the request sets `require_stable`, a partition with a pending transactional offset gets
//! UNSTABLE_OFFSET_COMMIT. The consumer then retries (KIP-447).
//!
//! If the partition has lost records since a commit, the response has at most the offset of that loss (ADR 0044).
//! A partition that is [new](super::new_partitions) to the group has the offset 0.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::Cell;

use ottla_collections::Order as _;
use ottla_extension::tags::LIST_UNCOMMITTED_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, PartitionId, TopicId};
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use ottla_protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};

use super::{Committed, Membership, Offsets};
use crate::api::{MAX_OFFSET_FETCH_BYTES, offset_entry_bytes, single_group_offsets, to_batched_group};
use crate::coordinators::group::brief::BriefResponse;
use crate::metadata::{Image, Topic, TopicIds, Viewer};

const FIRST_VERSION_WITH_GROUPS: i16 = 8;
/// The memory of an offset in a brief response, while that is built and sent.
const BRIEF_ENTRY_BYTES: usize = 128;

/// Whether an offset is returned with the text that its consumer has committed along with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Metadata {
    Included,
    Omitted,
}

fn error_response(group: &OffsetFetchRequestGroup, code: ErrorCode) -> OffsetFetchResponseGroup {
    OffsetFetchResponseGroup { group_id: group.group_id.clone(), error_code: code.code(), ..Default::default() }
}

/// Builds the response to a request. `offsets` looks up a group's offsets, returning `None` for an unknown group.
/// `membership` returns `None` if new partitions have no offset, as in Apache Kafka.
pub fn fetch_response<'a>(
    request: OffsetFetchRequest,
    version: i16,
    image: &Image,
    offsets: impl Fn(&OffsetFetchRequestGroup) -> Result<Option<&'a Offsets>, ErrorCode>,
    membership: impl Fn(&str) -> Option<Membership>,
) -> OffsetFetchResponse {
    let left = Cell::new(MAX_OFFSET_FETCH_BYTES);
    let require_stable = request.require_stable;
    let lists_uncommitted = LIST_UNCOMMITTED_TAG.is_in(&request.unknown_tagged_fields);

    let brief = BriefResponse::requested_by(&request.unknown_tagged_fields);
    let metadata = if brief.is_some() { Metadata::Omitted } else { Metadata::Included };
    let fits = |group: &OffsetFetchRequestGroup, offsets: Option<&Offsets>| match &brief {
        Some(brief) if group.topics.is_none() => brief.admit(offsets.map_or(0, |it| brief_bytes(it, image))),
        Some(_) | None => reserve(group, version, image, offsets, &left),
    };

    let group_response = |group: &OffsetFetchRequestGroup| match offsets(group) {
        Ok(offsets) if !fits(group, offsets) => error_response(group, ErrorCode::MessageTooLarge),
        Ok(offsets) => {
            let mut topics = topics(group, version, image, offsets.unwrap_or(&Offsets::default()), metadata);
            if let Some(offsets) = offsets
                && let Some(membership) = membership(&group.group_id)
            {
                let start = if group.topics.is_some() { start_requested } else { start_unlisted };
                topics.iter_mut().for_each(|topic| start(topic, image, offsets, membership));
            }

            if let Some(offsets) = offsets
                && let Err(code) = topics.iter_mut().try_for_each(|topic| limit_to_losses(topic, image, offsets))
            {
                return error_response(group, code);
            }

            if let Some(offsets) = offsets.filter(|offsets| require_stable && offsets.has_open_transaction()) {
                topics.iter_mut().for_each(|topic| withhold_unstable(topic, image, offsets));
            }

            if lists_uncommitted
                && group.topics.is_none()
                && let Some(offsets) = offsets
            {
                topics.extend(uncommitted_topics(image, offsets));
            }

            OffsetFetchResponseGroup { group_id: group.group_id.clone(), topics, ..Default::default() }
        }
        Err(code) => error_response(group, code),
    };

    if version >= FIRST_VERSION_WITH_GROUPS {
        return OffsetFetchResponse {
            groups: request.groups.iter().map(group_response).collect(),
            ..Default::default()
        };
    }

    let group = to_batched_group(request);
    let response = group_response(&group);
    single_group_offsets(&group, response, version)
}

/// Gives the offset 0 to the requested partitions that are new to the group, and have no offset.
fn start_requested(topic: &mut OffsetFetchResponseTopics, image: &Image, offsets: &Offsets, membership: Membership) {
    let Some(known) = find_topic(topic, image) else { return };

    // A member can learn of a partition from another broker before this one does.
    let mut new = offsets.new_partitions(known, image);
    if membership == Membership::Active {
        new.end = i32::MAX;
    }

    for entry in &mut topic.partitions {
        let is_new = new.contains(&entry.partition_index);
        if is_new && offsets.get(&known.name, Some(known.id), PartitionId::new(entry.partition_index)).is_none() {
            entry.committed_offset = 0;
        }
    }
}

/// Adds the new partitions to a list of all offsets in a topic, so that they count toward the group's lag.
fn start_unlisted(topic: &mut OffsetFetchResponseTopics, image: &Image, offsets: &Offsets, membership: Membership) {
    if membership == Membership::Standalone {
        return;
    }
    let Some(known) = find_topic(topic, image) else { return };

    for index in offsets.new_partitions(known, image) {
        if offsets.get(&known.name, Some(known.id), PartitionId::new(index)).is_none() {
            let entry = partition_result(index, None, Metadata::Omitted, ErrorCode::None.code());
            topic.partitions.push(OffsetFetchResponsePartitions { committed_offset: 0, ..entry });
        }
    }
    topic.partitions.order_by_key(|entry| entry.partition_index);
}

/// Returns the most entries that [`start_unlisted`] adds for a group.
fn new_partition_count(offsets: &Offsets, image: &Image) -> usize {
    let topics = offsets.iter().filter_map(|(name, _)| image.topics.by_name(name));
    topics.map(|topic| offsets.new_partitions(topic, image).len()).sum()
}

fn find_topic<'a>(topic: &OffsetFetchResponseTopics, image: &'a Image) -> Option<&'a Arc<Topic>> {
    image.topics.by_id(topic.topic_id).or_else(|| image.topics.by_name(&topic.name))
}

/// Lowers the offsets that refer to lost records, so that the group reads the new records with those offsets.
///
/// # Errors
/// COORDINATOR_LOAD_IN_PROGRESS, which every client retries, while a new leader has yet to report its loss.
fn limit_to_losses(topic: &mut OffsetFetchResponseTopics, image: &Image, offsets: &Offsets) -> Result<(), ErrorCode> {
    let Some(known) = find_topic(topic, image) else { return Ok(()) };

    for entry in topic.partitions.iter_mut().filter(|entry| entry.committed_offset > 0) {
        let id = PartitionId::new(entry.partition_index);
        let Some(partition) = known.partition(id) else { continue };
        if image.awaits_loss_report(partition) {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }

        if !partition.losses.reported().is_empty()
            && let Some(committed) = offsets.get(&known.name, None, id)
            && let Some(limit) = partition.losses.limit(committed.known_loss).filter(|limit| *limit < committed.offset)
        {
            entry.committed_offset = limit.get();
            entry.committed_leader_epoch = -1;
        }
    }

    Ok(())
}

/// Sets UNSTABLE_OFFSET_COMMIT on each partition that has a pending transactional offset, and clears its offset.
fn withhold_unstable(topic: &mut OffsetFetchResponseTopics, image: &Image, offsets: &Offsets) {
    let name = image.topics.by_id(topic.topic_id).map_or(topic.name.as_str(), |known| &known.name);
    for partition in &mut topic.partitions {
        if offsets.is_pending(name, PartitionId::new(partition.partition_index)) {
            *partition = partition_result(
                partition.partition_index,
                None,
                Metadata::Omitted,
                ErrorCode::UnstableOffsetCommit.code(),
            );
        }
    }
}

/// Subtracts the size of a group's response from `left`, the remaining response budget in bytes. Returns `false` if the
/// group's response does not fit.
fn reserve(
    group: &OffsetFetchRequestGroup,
    version: i16,
    image: &Image,
    offsets: Option<&Offsets>,
    left: &Cell<usize>,
) -> bool {
    let bytes = |committed: Option<&Committed>| offset_entry_bytes(committed.map_or("", |it| &it.metadata));
    let needed: usize = match &group.topics {
        None => {
            let all = offsets.into_iter().flat_map(Offsets::iter).flat_map(|(_, partitions)| partitions.values());
            let stored = all.map(|committed| bytes(Some(committed)) + committed.uncommitted_topics.held_bytes());
            stored.sum::<usize>() + offsets.map_or(0, |offsets| new_partition_count(offsets, image)) * bytes(None)
        }
        Some(topics) => {
            let of_topic = |topic: &OffsetFetchRequestTopics| -> usize {
                let known = resolve_topic(topic, version, image);
                let committed = |index: &i32| committed(topic, known, *index, offsets?);
                topic.partition_indexes.iter().map(|index| bytes(committed(index))).sum()
            };
            topics.iter().map(of_topic).sum()
        }
    };

    let rest = left.get().checked_sub(needed);
    left.set(rest.unwrap_or(left.get()));
    rest.is_some()
}

fn brief_bytes(offsets: &Offsets, image: &Image) -> usize {
    let stored = offsets.iter().map(|(name, partitions)| name.len() + partitions.len() * BRIEF_ENTRY_BYTES);
    stored.sum::<usize>() + new_partition_count(offsets, image) * BRIEF_ENTRY_BYTES
}

fn topics(
    group: &OffsetFetchRequestGroup,
    version: i16,
    image: &Image,
    offsets: &Offsets,
    metadata: Metadata,
) -> Vec<OffsetFetchResponseTopics> {
    match &group.topics {
        Some(topics) => topics.iter().map(|topic| topic_response(topic, version, image, offsets)).collect(),
        None => {
            // A group that still lives in a mirror's source would look like a stopped one here, whose lag grows.
            let has_moved = offsets.has_own_commit_in_copy(image);
            let names = offsets.iter().map(|(name, _)| name);
            let shown = names.filter(|name| has_moved || image.configs.access(name).is_none());
            shown.filter_map(|name| all_topic_offsets(name, version, image, offsets, metadata)).collect()
        }
    }
}

/// Returns the id and name of a requested topic, or `None` if it does not exist.
fn resolve_topic<'a>(topic: &OffsetFetchRequestTopics, version: i16, image: &'a Image) -> Option<(TopicId, &'a str)> {
    let is_by_id = TopicIds::OFFSET_FETCH.are_used(version);
    let known = if is_by_id { image.topics.by_id(topic.topic_id) } else { image.topics.by_name(&topic.name) };
    known.map(|known| (known.id, &*known.name))
}

fn topic_response(
    topic: &OffsetFetchRequestTopics,
    version: i16,
    image: &Image,
    offsets: &Offsets,
) -> OffsetFetchResponseTopics {
    let known = resolve_topic(topic, version, image);
    let is_unknown = TopicIds::OFFSET_FETCH.are_used(version) && known.is_none();
    let code = if is_unknown { ErrorCode::UnknownTopicId } else { ErrorCode::None };
    let partition = |index: &i32| {
        let committed = if is_unknown { None } else { committed(topic, known, *index, offsets) };
        partition_result(*index, committed, Metadata::Included, code.code())
    };

    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(partition).collect(),
        ..Default::default()
    }
}

fn committed<'a>(
    topic: &OffsetFetchRequestTopics,
    known: Option<(TopicId, &str)>,
    index: i32,
    offsets: &'a Offsets,
) -> Option<&'a Committed> {
    let name = known.map_or(topic.name.as_str(), |(_, name)| name);
    offsets.get(name, known.map(|(id, _)| id), PartitionId::new(index))
}

/// Returns all committed offsets of a topic. `None` if there are none, or if this version needs a topic id and the
/// topic no longer exists.
fn all_topic_offsets(
    name: &str,
    version: i16,
    image: &Image,
    offsets: &Offsets,
    metadata: Metadata,
) -> Option<OffsetFetchResponseTopics> {
    let id: Option<TopicId> = image.topics.by_name(name).map(|topic| topic.id);
    let is_by_id = TopicIds::OFFSET_FETCH.are_used(version);

    let partitions = offsets.committed.get(name)?.keys();
    let partitions: Vec<_> = partitions
        .filter_map(|partition| {
            Some(partition_result(partition.get(), Some(offsets.get(name, id, *partition)?), metadata, 0))
        })
        .collect();
    if partitions.is_empty() || !Viewer::Client.sees(image, name) || (is_by_id && id.is_none()) {
        return None;
    }

    Some(OffsetFetchResponseTopics {
        name: if is_by_id { String::new() } else { name.to_string() },
        topic_id: if is_by_id { id.unwrap_or_default() } else { TopicId::ZERO },
        partitions,
        ..Default::default()
    })
}

/// Returns an entry without partitions for each existing topic that the group consumes, but has no offset in.
fn uncommitted_topics(image: &Image, offsets: &Offsets) -> Vec<OffsetFetchResponseTopics> {
    let mut entries = Vec::new();
    for name in offsets.uncommitted_topics() {
        if let Some(topic) = image.topics.by_name(name)
            && Viewer::Client.sees(image, name)
        {
            entries.push(OffsetFetchResponseTopics { name: name.into(), topic_id: topic.id, ..Default::default() });
        }
    }

    entries
}

fn partition_result(
    partition_index: i32,
    committed: Option<&Committed>,
    metadata: Metadata,
    error_code: i16,
) -> OffsetFetchResponsePartitions {
    let text = match committed {
        Some(committed) if metadata == Metadata::Included => committed.metadata.clone(),
        Some(_) | None => String::new(),
    };

    OffsetFetchResponsePartitions {
        partition_index,
        committed_offset: committed.map_or(-1, |committed| committed.offset.get()),
        committed_leader_epoch: committed.and_then(|committed| committed.leader_epoch).map_or(-1, LeaderEpoch::get),
        metadata: Some(text),
        error_code,
        ..Default::default()
    }
}
