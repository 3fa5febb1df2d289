//! Remembers the topics whose offsets each connection has looked up, and adds those in which the group has no offset to
//! the client's commits. [`TopicNames`] stores them there.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::OffsetCommitKey;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;

use crate::coordinators::group::offsets::{Offsets, TopicNames};
use crate::interface::input::{ConnectionId, Origin};
use crate::metadata::Image;

/// Bounds the work for a transactional commit. The latest connections count.
const MAX_CONSUMERS_PER_PRODUCER: usize = 16;

/// The lookups on all connections. It has at most one entry per open connection.
#[derive(Debug, Default)]
pub(crate) struct Lookups {
    by_connection: OrdMap<ConnectionId, Lookup>,
    /// The lookups that required stable offsets, by group and address.
    stable: OrdSet<(Arc<str>, IpAddr, ConnectionId)>,
}

/// What one connection has looked up in its latest group.
#[derive(Debug)]
struct Lookup {
    group: Arc<str>,
    origin: Arc<Origin>,
    topics: TopicNames,
    /// Whether it has looked up an offset that names topics. It then succeeds the consumer that consumed those.
    is_successor: bool,
    /// The partition whose offset was last given the topics. One is enough, however many the client commits.
    carrier: Option<(String, PartitionId)>,
}

/// How a commit is related to the lookups of its consumer.
#[derive(Debug, Clone, Copy)]
pub(super) enum Committer<'a> {
    /// It arrives on the same connection.
    Consumer(&'a Origin),
    /// It comes from a transactional producer, with the consumer's user and address. Unlike a tool, that consumer
    /// requires stable offsets (KIP-447).
    Producer(&'a Origin),
}

impl Lookups {
    pub(crate) fn on_connection_closed(&mut self, connection: ConnectionId) {
        if let Some(lookup) = self.by_connection.remove(&connection) {
            self.stable.remove(&(lookup.group, lookup.origin.address, connection));
        }
    }

    /// Notes one group of an OffsetFetch request. `offsets` is `None` if the group does not exist yet.
    pub(super) fn on_fetch(
        &mut self,
        origin: &Arc<Origin>,
        requested: &OffsetFetchRequestGroup,
        require_stable: bool,
        offsets: Option<&Offsets>,
        image: &Image,
    ) {
        let Some(topics) = &requested.topics else { return };
        let connection = origin.connection;
        if self.by_connection.get(&connection).is_some_and(|lookup| *lookup.group != *requested.group_id) {
            self.on_connection_closed(connection);
        }

        let lookup = self.by_connection.entry(connection).or_insert_with(|| Lookup {
            group: requested.group_id.as_str().into(),
            origin: Arc::clone(origin),
            topics: TopicNames::default(),
            is_successor: false,
            carrier: None,
        });
        if require_stable {
            self.stable.insert((Arc::clone(&lookup.group), lookup.origin.address, connection));
        }

        let mut names = Vec::from_iter(lookup.topics.iter());
        for topic in topics {
            let name = image.topics.by_id(topic.topic_id).map_or(topic.name.as_str(), |known| &known.name);
            let mut indexes = topic.partition_indexes.iter();
            lookup.is_successor |= indexes.any(|index| stored_names(offsets, name, PartitionId::new(*index)).is_some());
            names.push(name);
        }

        // If there are too many, the topics with offsets are the ones to forget.
        names.order_by_key(|name| has_offset(offsets, name));
        lookup.topics = TopicNames::new(names);
    }

    /// Adds the topics without offsets to the `records` of a commit.
    pub(super) fn on_commit(
        &mut self,
        committer: Committer<'_>,
        group_id: &str,
        offsets: Option<&Offsets>,
        records: &mut [GroupRecord],
    ) {
        let connections = self.connections_of(committer, group_id);
        let added = self.take_unstored(&connections, offsets, records);
        let successors = connections.iter().map(|id| &self.by_connection[id]).filter(|lookup| lookup.is_successor);
        let consumed = OrdSet::from_iter(successors.flat_map(|lookup| lookup.topics.iter()));

        // Without a successor, the commit may come from the same consumer after a reconnection, or from a tool.
        let is_still_consumed = |name: &str| consumed.is_empty() || consumed.contains(name);

        let mut is_carried = added.is_empty();
        let mut added = added.iter();
        for record in records {
            let GroupRecord::OffsetCommit(key, Some(value)) = record else { continue };
            let stored = stored_names(offsets, &key.topic, PartitionId::new(key.partition));
            if stored.is_none() && is_carried {
                continue;
            }

            let kept = stored.into_iter().flat_map(TopicNames::iter);
            let kept = kept.filter(|name| is_still_consumed(name) && !has_offset(offsets, name));

            // The first record takes all of the added names.
            TopicNames::new(kept.chain(added.by_ref())).write(value);
            is_carried = true;
        }
    }

    fn connections_of(&self, committer: Committer<'_>, group_id: &str) -> Vec<ConnectionId> {
        match committer {
            Committer::Consumer(origin) => match self.by_connection.get(&origin.connection) {
                Some(lookup) if *lookup.group == *group_id => [origin.connection].into(),
                Some(_) | None => Vec::new(),
            },
            Committer::Producer(origin) => {
                let group: Arc<str> = group_id.into();
                let first = (Arc::clone(&group), origin.address, ConnectionId(0));
                let last = (group, origin.address, ConnectionId(u64::MAX));

                let latest = self.stable.range(first..=last).rev().take(MAX_CONSUMERS_PER_PRODUCER);
                let connections = latest.map(|(_, _, connection)| *connection);
                connections.filter(|id| self.by_connection[id].origin.principal == origin.principal).collect()
            }
        }
    }

    /// Returns the topics of these connections that neither have an offset nor are stored with one. The first of
    /// `records` becomes their carrier.
    fn take_unstored(
        &mut self,
        connections: &[ConnectionId],
        offsets: Option<&Offsets>,
        records: &[GroupRecord],
    ) -> TopicNames {
        let Some(first) = keys(records).next() else { return TopicNames::default() };
        let mut unstored = TopicNames::default();

        for connection in connections {
            let lookup = self.by_connection.get_mut(connection).expect("the connections have lookups");
            let mut missing = OrdSet::from_iter(lookup.topics.iter().filter(|name| !has_offset(offsets, name)));
            for key in keys(records) {
                missing.remove(&*key.topic);
            }

            let carried = lookup.carrier.as_ref().and_then(|(topic, index)| stored_names(offsets, topic, *index));
            if !missing.is_subset(&carried.into_iter().flat_map(TopicNames::iter).collect()) {
                unstored = TopicNames::new(unstored.iter().chain(missing));
                lookup.carrier = Some((first.topic.clone(), PartitionId::new(first.partition)));
            }
        }
        unstored
    }
}

fn keys(records: &[GroupRecord]) -> impl Iterator<Item = &OffsetCommitKey> {
    records.iter().filter_map(|record| if let GroupRecord::OffsetCommit(key, _) = record { Some(key) } else { None })
}

fn has_offset(offsets: Option<&Offsets>, topic: &str) -> bool {
    offsets.is_some_and(|offsets| offsets.of_topic(topic).is_some())
}

/// Returns the names that are stored with an offset, unless there are none.
fn stored_names<'a>(offsets: Option<&'a Offsets>, topic: &str, partition: PartitionId) -> Option<&'a TopicNames> {
    let names = &offsets?.get(topic, None, partition)?.uncommitted_topics;
    if names.is_empty() { None } else { Some(names) }
}
