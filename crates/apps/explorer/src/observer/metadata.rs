//! Derives events from the controller's decisions, as soon as any node has applied those decisions.

use ottla_engine::metadata::{self, ConfigResource, Image, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, Topic};
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_sim::simulation::ManualSimulation;

use super::Observer;
use crate::contract::{Config, Detail, Id, Part, Partition, SCHEMAS_TOPIC};
use crate::recording::Recording;

/// Returns whether a topic is internal. The explorer's state omits internal topics.
pub(super) fn is_internal(topic: &str) -> bool {
    [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_STATE_TOPIC, SCHEMAS_TOPIC].contains(&topic)
}

/// Returns the newest metadata image of any running node, with that node's machine.
pub(crate) fn newest_image(sim: &ManualSimulation) -> Option<(usize, &Image)> {
    (0..sim.machines()).filter_map(|at| Some((at, sim.node(at)?.0.image()))).max_by_key(|(_, image)| image.end_offset)
}

impl Observer {
    /// Records an event for each difference between the newest metadata image and the current state. Does nothing if no
    /// node has applied new metadata since the previous call.
    pub(crate) fn read_metadata(&mut self, sim: &ManualSimulation, recording: &mut Recording) {
        let newest = newest_image(sim).filter(|(_, image)| image.end_offset > self.metadata_log.end());
        let Some((at, image)) = newest else { return };
        for (id, known) in &image.brokers {
            let broker = id.get();
            if recording.state().broker(broker).is_some_and(|it| it.is_fenced != known.is_fenced) {
                record_decision(
                    if known.is_fenced { Detail::BrokerFenced { broker } } else { Detail::BrokerUnfenced { broker } },
                    recording,
                );
            }
        }

        for topic in image.topics.iter() {
            let leaders = || topic.partitions.iter().map(|it| it.leader.map(NodeId::get)).collect();
            match &*topic.name {
                OFFSETS_TOPIC => {
                    self.offsets_topic = Some(topic.id);
                    self.coordinators = leaders();
                }
                TRANSACTION_TOPIC => self.transaction_coordinators = leaders(),
                SHARE_STATE_TOPIC => {}
                SCHEMAS_TOPIC => self.read_schemas_topic(topic, recording),
                _ => self.read_topic(topic, image, recording),
            }
        }

        self.find_coordinators(recording);
        for detail in self.metadata_log.on_image_applied(sim.node_id(at).get(), image) {
            record_decision(detail, recording);
        }
    }

    /// Returns whether `__consumer_offsets` exists.
    pub(crate) const fn has_coordinators(&self) -> bool {
        !self.coordinators.is_empty()
    }

    /// Returns the id of the registry's topic, once it exists.
    pub(crate) const fn schemas_topic(&self) -> Option<TopicId> {
        self.schemas_topic
    }

    /// Records coordinator changes. A coordinator is the leader of a partition of `__consumer_offsets` or
    /// `__transaction_state`.
    pub(crate) fn find_coordinators(&self, recording: &mut Recording) {
        let moves = recording.state().groups.iter().filter_map(|group| {
            let to = *self.coordinators.get(usize::try_from(group.offsets_partition).ok()?)?;
            (to != group.coordinator).then(|| Detail::CoordinatorMoved { group: group.id.clone(), to })
        });

        let moves = moves.chain(recording.state().transactions.iter().filter_map(|transaction| {
            let to = *self.transaction_coordinators.get(usize::try_from(transaction.state_partition).ok()?)?;
            (to != transaction.coordinator).then(|| Detail::TxnCoordinatorMoved { id: transaction.id.clone(), to })
        }));
        for detail in moves.collect::<Vec<_>>() {
            record_decision(detail, recording);
        }
    }

    fn read_schemas_topic(&mut self, topic: &Topic, recording: &mut Recording) {
        self.schemas_topic = Some(topic.id);
        let to = topic.partitions.first().and_then(|it| it.leader).map(NodeId::get);
        if recording.state().registry.as_ref().is_some_and(|registry| registry.leader != to) {
            record_decision(Detail::RegistryLeaderMoved { to }, recording);
        }
    }

    fn read_topic(&mut self, topic: &Topic, image: &Image, recording: &mut Recording) {
        self.topics.insert(topic.name.clone(), topic.id);
        let config: &Config = image.configs.get(&ConfigResource::topic(&topic.name));
        if recording.state().topic(&topic.name).is_none_or(|known| known.config != *config) {
            let min_isr = config.get("min.insync.replicas").and_then(|it| it.trim().parse().ok()).unwrap_or(1);
            let topic = topic.name.clone();
            let config = config.clone();
            record_decision(Detail::TopicConfigured { topic, min_isr, lag_max_us: self.lag_max_us, config }, recording);
        }

        for (id, now) in topic.iter() {
            let part = Part::of(&topic.name, id.get());
            let Some(before) = recording.state().partition(&part) else {
                let replicas = raw_node_ids(&now.replicas);
                let isr = raw_node_ids(&now.isr);
                record_decision(
                    Detail::PartitionCreated { part, replicas, leader: now.leader.map(NodeId::get), isr },
                    recording,
                );

                continue;
            };

            if before.epoch != now.leader_epoch.get() {
                self.acknowledgements.mark_unverified(&part, recording.now);
            }

            for detail in changes(&part, before, now) {
                record_decision(detail, recording);
            }
        }
    }
}

fn changes(part: &Part, before: &Partition, now: &metadata::Partition) -> Vec<Detail> {
    let leader = now.leader.map(NodeId::get);
    let epoch = now.leader_epoch.get();
    let isr = raw_node_ids(&now.isr);
    let elr = raw_node_ids(&now.eligible_leader_replicas);
    let [replicas, adding, removing] = [&now.replicas, &now.adding, &now.removing].map(|it| raw_node_ids(it));
    let is_reassigned = !before.replicas.iter().map(|it| &it.id).eq(&replicas)
        || (&before.adding, &before.removing) != (&adding, &removing);

    let is_reassigning = !adding.is_empty() || !removing.is_empty();
    let mut changes = Vec::new();
    if is_reassigned && is_reassigning {
        changes.push(Detail::ReassignmentStarted { part: part.clone(), replicas: replicas.clone(), adding, removing });
    }

    if (leader, epoch) != (before.leader, before.epoch) {
        changes.push(leader.map_or(Detail::PartitionOffline { part: part.clone(), epoch }, |to| {
            let clean = [&before.isr, &before.elr].iter().any(|it| it.contains(&to))
                // The change that adds the last new replica to the ISR can also make that replica the leader.
                || (is_reassigned && before.leader.is_some() && before.adding.contains(&to));
            Detail::LeaderElected { part: part.clone(), from: before.leader, to, epoch, clean }
        }));
    }

    let left = before.isr.iter().filter(|it| !isr.contains(it) && replicas.contains(it));
    changes.extend(left.map(|it| Detail::IsrShrunk { part: part.clone(), broker: *it, isr: isr.clone() }));

    let joined = isr.iter().filter(|it| !before.isr.contains(it));
    changes.extend(joined.map(|it| Detail::IsrExpanded { part: part.clone(), broker: *it, isr: isr.clone() }));

    if elr != before.elr {
        changes.push(Detail::ElrChanged { part: part.clone(), elr });
    }
    if is_reassigned && !is_reassigning {
        changes.push(Detail::ReassignmentFinished { part: part.clone(), replicas, isr });
    }

    changes
}

fn record_decision(detail: Detail, recording: &mut Recording) {
    recording.record(recording.state().controller.active.map_or(Id::Cluster, Id::Controller), detail);
}

fn raw_node_ids(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|node| node.get()).collect()
}
