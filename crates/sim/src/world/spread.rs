//! How far the news of a topic has come in a cluster. Nodes learn of changes one after the other: until the last one knows, an answer that
//! contradicts a change is not wrong.

use std::collections::BTreeMap;

use ottla_protocol::ids::{Offset, TopicId};

use super::machine::CLIENTS;
use super::{Machine, World};

/// Of which topics every node knows that they are there, and that they are gone; by their place in the history.
#[derive(Debug, Default)]
pub(super) struct Spread {
    is_there: Vec<bool>,
    is_gone: Vec<bool>,
    /// For each deleted topic, a metadata offset at which it no longer exists.
    deleted_at: BTreeMap<TopicId, Offset>,
}

impl World {
    /// Puts off the time from which a topic is known to be there, or to be gone, as long as a node that serves does not know.
    pub(super) fn follow_news(&mut self) {
        let Spread { is_there, is_gone, deleted_at } = &mut self.spread;
        is_there.resize(self.history.incarnations.len(), false);
        is_gone.resize(self.history.incarnations.len(), false);
        let has =
            |machine: &Machine, id: TopicId| machine.node().is_some_and(|node| node.image().topics.by_id(id).is_some());
        // A node that stops still answers.
        let serving = self.machines.iter().filter(|machine| machine.takes_requests(CLIENTS));
        let topics = self.history.incarnations.iter_mut().zip(is_there.iter_mut().zip(is_gone));
        for (topic, (is_there, is_gone)) in topics {
            if !*is_there {
                topic.known = self.now;
                *is_there = serving.clone().all(|machine| has(machine, topic.id));
            }
            if topic.gone.is_some() && !*is_gone {
                topic.gone = Some(self.now);
                if !self.decisions.has_topic(topic.id) {
                    // Apache Kafka's brokers also apply metadata asynchronously. One that lacks the topic may not have
                    // reached its creation yet, and will serve it until it reaches the deletion.
                    let end = *deleted_at.entry(topic.id).or_insert(self.decisions.end());
                    *is_gone = serving.clone().filter_map(Machine::node).all(|node| node.image().end_offset >= end);
                }
            }
        }
    }
}
