//! Tracks the propagation of topic creations and deletions through a cluster. Nodes apply metadata at different times,
//! so a stale response is acceptable until the last node has applied the change.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{Offset, TopicId};

use super::machine::CLIENTS;
use super::{Machine, Simulation};

/// Whether each topic's creation and deletion have reached every node, indexed like the history's incarnations.
#[derive(Debug, Default)]
pub(super) struct Propagation {
    is_created: Vec<bool>,
    is_deleted: Vec<bool>,
    /// For each deleted topic, a metadata offset at which it no longer exists.
    deleted_at: OrdMap<TopicId, Offset>,
    /// The machines that were starting when the serving ones had applied a topic's creation, and that still lack it.
    latecomers: Vec<(TopicId, usize)>,
}

impl Simulation {
    /// Postpones the confirmation time of each topic creation and deletion until every serving broker has applied it.
    pub(super) fn track_propagation(&mut self) {
        let Propagation { is_created, is_deleted, deleted_at, latecomers } = &mut self.propagation;
        is_created.resize(self.history.incarnations.len(), false);
        is_deleted.resize(self.history.incarnations.len(), false);

        let has =
            |machine: &Machine, id: TopicId| machine.node().is_some_and(|node| node.image().topics.by_id(id).is_some());
        latecomers.retain(|&(id, at)| {
            let machine = &self.machines[at];
            if machine.accepts_requests(CLIENTS) && !has(machine, id) {
                self.history.excuses.record().late_topics.entry((id, at)).or_insert(self.now..self.now).end = self.now;
            }
            machine.is_running() && !has(machine, id)
        });

        // Include nodes that are shutting down, because they still respond to requests.
        let serving = self.machines.iter().filter(|machine| machine.accepts_requests(CLIENTS));
        let topics = self.history.incarnations.iter_mut().zip(is_created.iter_mut().zip(is_deleted));
        for (topic, (is_created, is_deleted)) in topics {
            if !*is_created {
                topic.create_confirmed_at = self.now;
                *is_created = serving.clone().all(|machine| has(machine, topic.id));

                if *is_created {
                    // A broker that has registered may start to serve before it has applied the creation.
                    latecomers.extend(self.plan.brokers().map(|at| (topic.id, at)));
                }
            }

            if topic.delete_confirmed_at.is_some() && !*is_deleted {
                topic.delete_confirmed_at = Some(self.now);
                if !self.metadata.has_topic(topic.id) {
                    // As in Apache Kafka, brokers apply metadata asynchronously. Compare offsets, because a topic's
                    // absence does not prove that a broker has applied the deletion. The broker may not even have
                    // applied the creation yet, in which case it will still serve the topic for a while.
                    let end = *deleted_at.entry(topic.id).or_insert(self.metadata.end());
                    // A node that is still starting may become ready before it has applied the deletion.
                    *is_deleted =
                        self.machines.iter().filter_map(Machine::node).all(|node| node.image().end_offset >= end);
                }
            }
        }
    }
}
