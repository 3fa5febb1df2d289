//! Lookups in a `State`.

use super::command::ActiveFault;
use super::error::{Code, RequestError};
use super::group::{Group, GroupOffset, Member};
use super::id::{Id, Part, Target};
use super::state::{Batch, Broker, Partition, Producer, Replica, State, Topic};
use super::transaction::Transaction;

/// Generates a shared and a mutable lookup by `id` for each list.
macro_rules! by_id {
    ($($owner:ident . $list:ident: $find:ident, $find_mut:ident ($key:ty) -> $item:ty;)*) => {$(
        impl $owner {
            /// Returns the item with this id.
            #[must_use]
            pub fn $find(&self, id: $key) -> Option<&$item> {
                self.$list.iter().find(|item| item.id.matches_id(id))
            }

            pub(crate) fn $find_mut(&mut self, id: $key) -> Option<&mut $item> {
                self.$list.iter_mut().find(|item| item.id.matches_id(id))
            }
        }
    )*};
}

by_id! {
    State.brokers: broker, broker_mut(i32) -> Broker;
    State.topics: topic, topic_mut(&str) -> Topic;
    State.producers: producer, producer_mut(&str) -> Producer;
    State.groups: group, group_mut(&str) -> Group;
    State.transactions: transaction, transaction_mut(&str) -> Transaction;
    Topic.partitions: partition, partition_mut(i32) -> Partition;
    Partition.replicas: replica, replica_mut(i32) -> Replica;
    Group.members: member, member_mut(&str) -> Member;
    Group.offsets: offset, offset_mut(i32) -> GroupOffset;
}

/// Compares a numeric or string id with a lookup key.
trait MatchesId<Key> {
    fn matches_id(&self, key: Key) -> bool;
}

impl MatchesId<Self> for i32 {
    fn matches_id(&self, key: Self) -> bool {
        *self == key
    }
}

impl MatchesId<&Self> for str {
    fn matches_id(&self, key: &Self) -> bool {
        self == key
    }
}

impl State {
    /// Returns a partition by topic name and index.
    #[must_use]
    pub fn partition(&self, part: &Part) -> Option<&Partition> {
        self.topic(&part.topic)?.partition(part.partition)
    }

    pub(crate) fn partition_mut(&mut self, part: &Part) -> Option<&mut Partition> {
        self.topic_mut(&part.topic)?.partition_mut(part.partition)
    }

    /// Returns all partitions of all topics.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (Part, &Partition)> {
        self.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (Part::of(&topic.id, it.id), it)))
    }

    /// Returns the brokers that may receive new replicas: all that are not being removed.
    pub(crate) fn assignable_brokers(&self) -> Vec<i32> {
        self.brokers.iter().filter(|it| !it.is_draining).map(|it| it.id).collect()
    }

    /// Returns all open and in-flight batches.
    pub(crate) fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.producers.iter().flat_map(|producer| &producer.batches)
    }

    /// Returns all active faults, each with the id of the affected entity.
    pub(crate) fn faults(&self) -> impl Iterator<Item = (Id, &ActiveFault)> {
        let voters = self.controller.voters.iter().map(|it| (Id::Controller(it.id), &it.faults));
        let brokers = self.brokers.iter().map(|it| (Id::Broker(it.id), &it.faults));
        let producers = self.producers.iter().map(|it| (Id::Producer(it.id.clone()), &it.faults));

        let members = self.groups.iter().flat_map(|group| {
            group.members.iter().map(|it| (Id::Consumer(group.id.clone(), it.id.clone()), &it.faults))
        });
        let registry = self.registry.iter().map(|it| (Id::Registry, &it.faults));
        let all = voters.chain(brokers).chain(producers).chain(members).chain(registry);
        all.flat_map(|(id, faults)| faults.iter().map(move |fault| (id.clone(), fault)))
    }

    /// Returns the faults that affect communication between two entities, starting with the faults of `one`. Network
    /// partitions that involve only other peers are excluded.
    pub(crate) fn faults_between<'a>(
        &'a self,
        one: &'a Id,
        other: &'a Id,
    ) -> impl Iterator<Item = (Id, &'a ActiveFault)> {
        [(one, other), (other, one)].into_iter().flat_map(|(local, peer)| {
            self.faults().filter(move |(of, it)| of == local && it.from.as_ref().is_none_or(|from| from.contains(peer)))
        })
    }

    pub(crate) fn faults_mut(&mut self, id: &Id) -> Option<&mut Vec<ActiveFault>> {
        Some(match id {
            Id::Controller(id) => &mut self.controller.voters.iter_mut().find(|voter| voter.id == *id)?.faults,
            Id::Broker(id) => &mut self.broker_mut(*id)?.faults,
            Id::Producer(id) => &mut self.producer_mut(id)?.faults,
            Id::Consumer(group, member) => &mut self.group_mut(group)?.member_mut(member)?.faults,
            Id::Registry => &mut self.registry.as_mut()?.faults,
            _ => return None,
        })
    }

    /// Resolves a target to the entity that it currently refers to.
    pub(crate) fn resolve(&self, target: &Target) -> Result<Id, RequestError> {
        let found = match target {
            Target::Id(id) => self.has(id).then(|| id.clone()),
            Target::Leader(part) => self.partition(part).and_then(|it| it.leader).map(Id::Broker),
            Target::Owner(group, partition) => {
                let owner = self.group(group).and_then(|it| it.offset(*partition)?.owner.clone());
                owner.map(|member| Id::Consumer(group.clone(), member))
            }
            Target::Coordinator(group) => self.group(group).and_then(|it| it.coordinator).map(Id::Broker),
            Target::TransactionCoordinator(id) => self.transaction(id).and_then(|it| it.coordinator).map(Id::Broker),
            Target::ActiveController => self.controller.active.map(Id::Controller),
        };

        found.ok_or_else(|| {
            Code::InvalidTarget.error(format!("The simulation does not have {} at this time.", target.label()))
        })
    }

    pub(crate) fn has(&self, id: &Id) -> bool {
        match id {
            Id::Cluster => true,
            Id::Controller(id) => self.controller.voters.iter().any(|voter| voter.id == *id),
            Id::Broker(id) => self.broker(*id).is_some(),
            Id::Topic(id) => self.topic(id).is_some(),
            Id::Partition(part) => self.partition(part).is_some(),
            Id::Replica(part, broker) => self.partition(part).is_some_and(|it| it.replica(*broker).is_some()),
            Id::Producer(id) => self.producer(id).is_some(),
            Id::Group(id) => self.group(id).is_some(),
            Id::Consumer(group, member) => self.group(group).is_some_and(|it| it.member(member).is_some()),
            Id::Transaction(id) => self.transaction(id).is_some(),
            Id::Registry => self.registry.is_some(),
        }
    }
}
