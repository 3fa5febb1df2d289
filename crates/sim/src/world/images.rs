//! The metadata of every node, looked at whenever the node has applied more of it.
//!
//! | | |
//! |---|---|
//! | I9 | leader epochs and partition epochs never fall |
//! | I18, I20 | all images of one offset are equal, whether they come from the log or from a snapshot |
//! | I19, I21 | a node's image never goes back in one life |
//! | I22 | blocks of producer ids never overlap |
//! | A26 | a topic that was acknowledged is on every node that has read so far, with its partitions and settings |

use std::collections::BTreeMap;

use ottla_engine::metadata::{ConfigResource, Image};
use ottla_protocol::ids::{Offset, TopicId};

use super::machine::host;
use super::{Anomaly, PlannedTopic, World};
use crate::history::Server;

#[derive(Debug, Default)]
pub(super) struct Images {
    /// The first image that any node had at each offset.
    known: BTreeMap<Offset, Image>,
    /// How far each node has come in each of its lives.
    ends: BTreeMap<Server, Offset>,
    /// For each topic of the history: the end of the newest metadata when a client first knew of it.
    acknowledged: Vec<Offset>,
}

impl Images {
    /// A node has another image than before.
    fn compare(&mut self, server: Server, image: &Image) -> Option<Anomaly> {
        let end = image.end_offset;
        let wrong = |code, name, what: String| {
            let detail = format!("{} at offset {end} of the metadata: {what}", host(server.machine));
            Some(Anomaly { code, name, detail })
        };
        if let Some(before) = self.ends.insert(server, end).filter(|before| *before > end) {
            return wrong("I21", "image-regress", format!("it was at {before} before"));
        }
        let known = self.known.entry(end).or_insert_with(|| image.clone());
        if known != image {
            return wrong("I18", "metadata-differs", format!("it has {image:?}, and another one had {known:?}"));
        }
        let (_, older) = self.known.range(..end).next_back()?;
        if image.producer_ids.next_producer_id < older.producer_ids.next_producer_id {
            let what = format!("{:?} follows {:?}", image.producer_ids, older.producer_ids);
            return wrong("I22", "producer-ids-overlap", what);
        }
        let topics = older.topics.iter().filter_map(|old| Some((old, image.topics.by_id(old.id)?)));
        let (old, new) = topics
            .flat_map(|(old, new)| old.partitions.iter().zip(&new.partitions))
            .find(|(old, new)| new.leader_epoch < old.leader_epoch || new.partition_epoch < old.partition_epoch)?;
        wrong("I9", "partition-regress", format!("{new:?} follows {old:?}"))
    }
}

/// What an image lacks of a topic that was created.
fn missing(image: &Image, id: TopicId, planned: &PlannedTopic) -> Option<&'static str> {
    let Some(topic) = image.topics.by_id(id) else { return Some("everything") };
    if usize::try_from(planned.partitions) != Ok(topic.partitions.len()) {
        return Some("a partition");
    }
    let configs = image.configs.get(&ConfigResource::topic(&topic.name));
    planned.configs.iter().find(|(key, value)| configs.get(*key) != Some(value)).map(|(key, _)| *key)
}

impl World {
    /// Looks at the images that have changed in this event.
    pub(super) fn check_images(&mut self) {
        let newest = self.images.known.last_key_value().map_or(Offset::ZERO, |(end, _)| *end);
        self.images.acknowledged.resize(self.history.incarnations.len(), newest);
        for (at, machine) in self.machines.iter().enumerate().filter(|(at, _)| self.decisions.is_applying(*at)) {
            let Some(image) = machine.node().map(|node| node.image()) else { continue };
            self.anomalies.extend(self.images.compare(Server { machine: at, life: machine.life() }, image));
            for (topic, since) in self.history.incarnations.iter().zip(&self.images.acknowledged) {
                if topic.doomed.is_none()
                    && *since <= image.end_offset
                    && let Some(what) = self.plan.topic(&topic.topic).and_then(|it| missing(image, topic.id, it))
                {
                    let (node, end) = (host(at), image.end_offset);
                    let detail = format!("{node} lacks {what} of {} at offset {end} of the metadata", topic.topic);
                    self.anomalies.push(Anomaly { code: "A26", name: "metadata-regress", detail });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Plan;

    const FIRST: Server = Server { machine: 0, life: 1 };
    const SECOND: Server = Server { machine: 1, life: 1 };

    fn image_of(world: &World) -> Image {
        world.machines[0].node().unwrap().image().clone()
    }

    fn cluster() -> World {
        let mut world = World::new(1, Plan { has_faults: false, recreates_topics: false, ..Plan::of_cluster(1, 3) });
        while world.topics.is_empty() && world.step() {}
        world
    }

    #[test]
    fn images_agree_and_go_forward() {
        let mut world = cluster();
        let early = image_of(&world);
        world.crash(2);
        while world.now < 5_000_000 && world.step() {}
        let late = image_of(&world);
        let after_late = |server, image: &Image| {
            let mut images = Images::default();
            assert_eq!(images.compare(FIRST, &late), None);
            images.compare(server, image).map(|anomaly| anomaly.code)
        };
        let next = Image { end_offset: late.end_offset.next(), ..late.clone() };
        assert_eq!([after_late(SECOND, &early), after_late(SECOND, &late), after_late(FIRST, &next)], [None; 3]);
        assert_eq!(after_late(FIRST, &early), Some("I21"));
        assert_eq!(after_late(SECOND, &Image { configs: Default::default(), ..late.clone() }), Some("I18"));
        assert_eq!(after_late(FIRST, &Image { producer_ids: Default::default(), ..next.clone() }), Some("I22"));
        assert_eq!(after_late(FIRST, &Image { topics: early.topics, ..next }), Some("I9"));
    }

    #[test]
    fn a26_a_topic_lacks_what_was_acknowledged() {
        let spoilers: [fn(&mut World); 3] = [
            |world| world.history.incarnations[0].id = TopicId::from_u128(7),
            |world| world.plan.topics[0].partitions += 1,
            |world| world.plan.topics[0].configs.push(("segment.jitter.ms", "1".to_owned())),
        ];
        for spoil in spoilers {
            let mut world = cluster();
            spoil(&mut world);
            while world.anomalies.is_empty() && world.now < 5_000_000 && world.step() {}
            assert_eq!(world.anomalies.first().map(|anomaly| anomaly.code), Some("A26"));
        }
    }
}
