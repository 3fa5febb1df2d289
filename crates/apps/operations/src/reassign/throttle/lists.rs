//! Per-topic lists of throttled replicas, and the config changes that add or remove the entries for a move.

use std::sync::Arc;

use ottla_client::NodeId;
use ottla_client::admin::ConfigResource;
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::{broker, topic};

use crate::reassign::Move;

/// The configs to set or remove, by resource.
pub(super) type Changes = OrdMap<ConfigResource, Vec<(String, Option<String>)>>;

/// The side of replication that a throttle applies to: leader or follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Leader,
    Follower,
}

impl Side {
    pub(super) const BOTH: [Self; 2] = [Self::Leader, Self::Follower];

    /// Returns the topic config that lists the throttled replicas.
    pub(super) const fn list_config(self) -> &'static str {
        match self {
            Self::Leader => topic::LEADER_REPLICATION_THROTTLED_REPLICAS.name,
            Self::Follower => topic::FOLLOWER_REPLICATION_THROTTLED_REPLICAS.name,
        }
    }

    /// Returns the broker config that holds the rate.
    pub(super) const fn rate_config(self) -> &'static str {
        match self {
            Self::Leader => broker::LEADER_REPLICATION_THROTTLED_RATE.name,
            Self::Follower => broker::FOLLOWER_REPLICATION_THROTTLED_RATE.name,
        }
    }

    /// Returns a move's brokers on this side. Every current replica counts as a leader, because any may become one.
    pub(super) fn brokers(self, planned: &Move) -> Vec<i32> {
        match self {
            Self::Leader => planned.from.clone(),
            Self::Follower => planned.added().collect(),
        }
    }
}

/// The throttled replicas of some topics.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// The listed brokers, by partition.
    pairs: OrdMap<(Arc<str>, Side), OrdMap<i32, OrdSet<i32>>>,
    /// The lists whose value is `*`. Moves never set `*`, so these lists are left unchanged.
    wildcards: OrdSet<(Arc<str>, Side)>,
}

impl Lists {
    /// Adds the value of a topic's config, which the controller has validated.
    pub(super) fn insert(&mut self, topic: &str, side: Side, value: &str) {
        if value.trim() == "*" {
            self.wildcards.insert((topic.into(), side));
        }

        let parse = |pair: &str| {
            let (partition, broker) = pair.trim().split_once(':')?;
            partition.parse().ok().zip(broker.parse().ok())
        };
        for (partition, broker) in value.split(',').filter_map(parse) {
            self.pairs.entry((topic.into(), side)).or_default().entry(partition).or_default().insert(broker);
        }
    }

    /// Returns the side and id of each broker that throttles a move.
    pub(super) fn throttled_brokers(&self, planned: &Move) -> Vec<(Side, i32)> {
        let all = Side::BOTH.into_iter().flat_map(|side| side.brokers(planned).into_iter().map(move |id| (side, id)));
        all.filter(|(side, id)| {
            self.is_wildcard(planned, *side) || self.listed(planned, *side).is_some_and(|listed| listed.contains(id))
        })
        .collect()
    }

    /// Returns whether a move has a throttle that should end with it.
    pub(super) fn has_temporary_throttle(&self, planned: &Move) -> bool {
        // Check `throttle_bytes_per_second` as well as the lists. If the move ended right after the lists were set, the
        // broker may not report the new lists yet.
        let is_expected = |side| planned.throttle_bytes_per_second.is_some() && !self.is_wildcard(planned, side);
        Side::BOTH.into_iter().any(|side| self.listed(planned, side).is_some() || is_expected(side))
    }

    /// Reconstructs moves from the list entries. Only the fields that affect throttles are meaningful.
    pub(super) fn listed_moves(&self) -> Vec<Move> {
        let partitions = self.pairs.iter().flat_map(|((topic, _), list)| list.keys().map(move |index| (topic, *index)));
        let moves = OrdSet::from_iter(partitions).into_iter().map(|(topic, partition)| {
            let planned = Move { topic: Arc::clone(topic), partition, ..Move::default() };
            let [from, to] =
                Side::BOTH.map(|side| self.listed(&planned, side).into_iter().flatten().copied().collect());
            Move { from, to, ..planned }
        });
        moves.collect()
    }

    /// For each move, sets its partition's throttled replicas to the result of `brokers`. Returns the config changes
    /// needed to store the updated lists.
    pub(super) fn replace(&mut self, moves: &[&Move], brokers: impl Fn(Side, &Move) -> Vec<i32>) -> Changes {
        let mut changed = OrdSet::new();
        for (planned, side) in moves.iter().flat_map(|planned| Side::BOTH.map(|side| (*planned, side))) {
            let key = (Arc::clone(&planned.topic), side);
            self.pairs
                .entry(key.clone())
                .or_default()
                .insert(planned.partition, OrdSet::from_iter(brokers(side, planned)));
            changed.insert(key);
        }

        let mut changes = Changes::new();
        for key @ (topic, side) in changed.difference(&self.wildcards) {
            let list = self.pairs.get(key).into_iter().flatten();
            let pairs = list.flat_map(|(partition, ids)| ids.iter().map(move |id| format!("{partition}:{id}")));
            let list = pairs.collect::<Vec<_>>().join(",");
            let value = (!list.is_empty()).then_some(list);
            let configs = changes.entry(ConfigResource::Topic(topic.to_string())).or_default();
            configs.push((side.list_config().to_owned(), value));
        }

        changes
    }

    fn listed(&self, planned: &Move, side: Side) -> Option<&OrdSet<i32>> {
        self.pairs.get(&(Arc::clone(&planned.topic), side))?.get(&planned.partition)
    }

    fn is_wildcard(&self, planned: &Move, side: Side) -> bool {
        self.wildcards.contains(&(Arc::clone(&planned.topic), side))
    }
}

/// Returns the changes that set both rates of each broker, or remove them if `bytes_per_second` is `None`.
pub(super) fn rate_changes(brokers: impl IntoIterator<Item = i32>, bytes_per_second: Option<u64>) -> Changes {
    let configs = Side::BOTH.map(|side| (side.rate_config().to_owned(), bytes_per_second.map(|it| it.to_string())));
    brokers.into_iter().map(|id| (ConfigResource::Broker(NodeId::new(id)), configs.to_vec())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(partition: i32, from: &[i32], to: &[i32]) -> Move {
        Move { topic: "t".into(), partition, from: from.to_vec(), to: to.to_vec(), ..Move::default() }
    }

    fn lists(leader: &str, follower: &str) -> Lists {
        let mut lists = Lists::default();
        lists.insert("t", Side::Leader, leader);
        lists.insert("t", Side::Follower, follower);
        lists
    }

    /// Returns the new values, the leader's list first.
    fn values(changes: Changes) -> Vec<String> {
        changes.into_values().flatten().map(|(_, value)| value.unwrap_or_else(|| "removed".to_owned())).collect()
    }

    #[test]
    fn sources_are_throttled_as_leaders_and_new_replicas_as_followers() {
        let changes = lists("7:1", "").replace(&[&moved(0, &[1, 2], &[2, 3])], Side::brokers);
        assert_eq!(values(changes), ["0:1,0:2,7:1", "0:3"]);
    }

    #[test]
    fn removal_keeps_the_entries_of_other_partitions() {
        let changes = lists("0:1,0:2,7:1", "0:3").replace(&[&moved(0, &[1, 2], &[2, 3])], |_, _| Vec::new());
        assert_eq!(values(changes), ["7:1", "removed"]);
    }

    #[test]
    fn wildcard_throttles_every_move_and_is_left_in_place() {
        let it = Move { throttle_bytes_per_second: Some(1), ..moved(0, &[1], &[2]) };
        assert_eq!(lists("", "*").throttled_brokers(&it), [(Side::Follower, 2)]);
        assert_eq!(values(lists("", "*").replace(&[&it], Side::brokers)), ["0:1"]);
        assert!(!lists("*", "*").has_temporary_throttle(&it));
        assert!(lists("", "").has_temporary_throttle(&it));
    }

    #[test]
    fn only_listed_partitions_have_a_throttle() {
        let lists = lists("0:1", "0:2");
        let listed = moved(0, &[1], &[2]);
        let other = moved(1, &[1], &[2]);
        assert_eq!(lists.throttled_brokers(&listed), [(Side::Leader, 1), (Side::Follower, 2)]);
        assert!(lists.throttled_brokers(&other).is_empty());
        assert!(lists.has_temporary_throttle(&listed) && !lists.has_temporary_throttle(&other));
        assert_eq!(lists.listed_moves(), [listed]);
    }
}
