//! Starts the balancer's moves, and records which moves are its own.
//!
//! A move is an ordinary reassignment. The topic config [`MOVING_PARTITIONS`] lists it until it ends, which throttles
//! it, and allows the balancer of any later controller to redirect it.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::{FILLING_BROKERS, MOVING_PARTITIONS, is_excluded};
use ottla_planner::Reason;
use ottla_protocol::ids::{LogId, NodeId, PartitionId};

use crate::controller::Controller;
use crate::controller::reassignments::{cancelled, keeps_complete_replica, reassigned};
use crate::interface::input::{PlannedMove, Round};
use crate::metadata::{ConfigResource, Image, MetadataEventKind, Partition};

/// Returns the partitions of a topic whose moves are the balancer's.
pub(super) fn moving_partitions(image: &Image, topic: &str) -> OrdSet<PartitionId> {
    let list = image.configs.get(&ConfigResource::topic(topic)).get(MOVING_PARTITIONS);
    let items = list.into_iter().flat_map(|list| list.split(','));
    items.filter_map(|index| index.trim().parse().ok()).map(PartitionId::new).collect()
}

impl Controller {
    /// Executes a plan, except for the moves that the metadata has outdated while it was computed.
    pub(super) fn start_round(&mut self, round: Round) {
        for log in round.cancelled {
            if self.is_own_move(log)
                && let Some(Ok(next)) = self.image.partition(log).map(cancelled)
            {
                self.move_automatically(log, next, "a disk of the target is nearly full".into());
            }
        }

        let mut load = self.log_dir_load();
        let mut started = OrdMap::<String, Vec<PartitionId>>::new();
        for planned in round.started {
            let Some(partition) = self.image.partition(planned.log) else { continue };
            if !self.is_current(&planned, partition) {
                continue;
            }

            // The leaders of a growing cluster spread as soon as they can, as they return to a restarted broker.
            if planned.reason == Reason::FewReplicas {
                self.returning.insert(planned.to[0]);
            }

            let next = reassigned(partition, planned.to, &mut load);
            if let Some(topic) = self.move_automatically(planned.log, next, planned.reason.to_string()) {
                started.entry(topic).or_default().push(planned.log.partition);
            }
        }

        for (topic, partitions) in started {
            let mut moving = moving_partitions(&self.image, &topic);
            moving.extend(partitions);
            self.set_list_config(ConfigResource::topic(&topic), MOVING_PARTITIONS, moving);
        }

        if let Some(filling) = round.filling {
            self.set_list_config(ConfigResource::cluster(), FILLING_BROKERS, filling);
        }
    }

    /// Makes a partition's move an operator's, because the operator has replaced or cancelled it.
    pub(in crate::controller) fn disown_move(&mut self, topic: &str, partition: PartitionId) {
        if self.balancer.moving_topics.contains(topic) {
            let mut moving = moving_partitions(&self.image, topic);
            moving.remove(&partition);
            self.set_list_config(ConfigResource::topic(topic), MOVING_PARTITIONS, moving);
        }
    }

    /// Removes the moves that have ended from the topic configs. Returns whether there were any.
    pub(super) fn release_ended_moves(&mut self) -> bool {
        let mut has_ended = false;
        for name in self.balancer.moving_topics.clone() {
            let mut moving = moving_partitions(&self.image, &name);
            let count = moving.len();
            if let Some(topic) = self.image.topics.by_name(&name) {
                moving.retain(|id| topic.partition(*id).is_some_and(Partition::is_reassigning));
                has_ended |= moving.len() < count;
                self.set_list_config(ConfigResource::topic(&name), MOVING_PARTITIONS, moving.iter());
            }

            if moving.is_empty() {
                self.balancer.moving_topics.remove(&name);
            }
        }

        has_ended
    }

    /// Returns whether one of the balancer's moves raises a replication factor.
    pub(super) fn is_adding_replicas(&self) -> bool {
        let mut topics = self.balancer.moving_topics.iter().filter_map(|name| self.image.topics.by_name(name));
        topics.any(|topic| {
            let mut moves =
                moving_partitions(&self.image, &topic.name).into_iter().filter_map(|id| topic.partition(id));
            moves.any(|partition| partition.adding.len() > partition.removing.len())
        })
    }

    fn is_own_move(&self, log: LogId) -> bool {
        let topic = self.image.topics.by_id(log.topic_id);
        topic.is_some_and(|topic| moving_partitions(&self.image, &topic.name).contains(&log.partition))
    }

    /// Returns whether the conditions under which a move was planned still hold.
    fn is_current(&self, planned: &PlannedMove, partition: &Partition) -> bool {
        let Some(topic) = self.image.topics.by_id(planned.log.topic_id) else { return false };
        if !self.still_applies(&planned.reason) || is_excluded(&self.settings.excluded_topics, &topic.name) {
            return false;
        }

        if planned.to.len() > planned.from.len() && partition.has_chosen_factor {
            return false;
        }

        let is_moved_by_operator = partition.is_reassigning() && !self.is_own_move(planned.log);
        if is_moved_by_operator || partition.leader.is_none() || partition.target_replicas() != planned.from {
            return false;
        }

        let mut added = planned.to.iter().filter(|node| !planned.from.contains(node));
        added.all(|node| self.status(*node).is_last_resort())
    }

    /// Returns `false` if a move replaces a broker that has since returned.
    fn still_applies(&self, reason: &Reason) -> bool {
        match reason {
            Reason::BrokerGone(id) | Reason::BrokerFailing(id) => {
                let node = NodeId::new(*id);
                self.status(node).is_gone || !self.image.brokers.contains_key(&node)
            }
            Reason::BrokerDrained(_)
            | Reason::DiskUsage(_)
            | Reason::FewReplicas
            | Reason::Racks
            | Reason::BelowShare(_)
            | Reason::FewLeaders(_) => true,
        }
    }

    /// Changes a partition's replicas, unless that would lose records. Returns the topic's name if it did.
    fn move_automatically(&mut self, log: LogId, next: Partition, reason: String) -> Option<String> {
        let topic = self.image.topics.by_id(log.topic_id)?;
        let before = topic.partition(log.partition).filter(|before| keeps_complete_replica(before, &next))?;
        let name = topic.name.clone();
        let event = MetadataEventKind::AutomaticMove {
            topic: name.clone(),
            partition: log.partition,
            from: before.target_replicas(),
            to: next.target_replicas(),
            reason,
        };

        let Ok(Some(change)) = self.plan_reassignment(topic, log.partition, before, next) else { return None };
        self.emit(change);
        self.balancer.events.push(event);
        Some(name.to_string())
    }
}
