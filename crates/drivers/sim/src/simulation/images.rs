//! Checks each node's metadata image whenever it changes.
//!
//! - `partition-regress`: leader epochs and partition epochs never decrease.
//! - `metadata-differs`: all images at one offset are equal, whether built from the log or from a snapshot.
//! - `image-regress`: a node's image offset never decreases within one incarnation.
//! - `producer-ids-overlap`: producer id blocks never overlap.
//! - `metadata-regress`: once a topic is confirmed, later images have its partitions and configs until its deletion is
//!   requested.

use ottla_collections::OrdMap;
use ottla_engine::metadata::{ConfigResource, Image};
use ottla_protocol::ids::{Offset, TopicId};

use super::machine::host;
use super::{Administration, Anomaly, PlannedTopic, Simulation, racks};
use crate::history::Server;

#[derive(Debug, Default)]
pub(super) struct Images {
    /// The first image seen at each offset.
    known: OrdMap<Offset, Image>,
    /// The latest metadata end offset of each node incarnation.
    ends: OrdMap<Server, Offset>,
    /// For each topic in the history, the highest metadata end offset at the time a client first learned of the topic.
    acknowledged: Vec<Offset>,
}

impl Images {
    /// Checks a node's new image against the images seen before.
    fn compare(&mut self, server: Server, image: &Image) -> Option<Anomaly> {
        let end = image.end_offset;
        let anomaly_of = |name, problem: String| {
            let detail = format!("{} at metadata offset {end}: {problem}", host(server.machine));
            Some(Anomaly { name, detail })
        };
        if let Some(before) = self.ends.insert(server, end).filter(|before| *before > end) {
            return anomaly_of("image-regress", format!("it was previously at {before}"));
        }

        let known = self.known.entry(end).or_insert_with(|| image.clone());
        if known != image {
            return anomaly_of("metadata-differs", format!("it has {image:?}, but another node had {known:?}"));
        }

        let (_, older) = self.known.range(..end).next_back()?;
        if image.producer_ids.next_producer_id < older.producer_ids.next_producer_id {
            let problem = format!("{:?} follows {:?}", image.producer_ids, older.producer_ids);
            return anomaly_of("producer-ids-overlap", problem);
        }

        let topics = older.topics.iter().filter_map(|old| Some((old, image.topics.by_id(old.id)?)));
        let (old, new) = topics
            .flat_map(|(old, new)| old.partitions.iter().zip(&new.partitions))
            .find(|(old, new)| new.leader_epoch < old.leader_epoch || new.partition_epoch < old.partition_epoch)?;
        anomaly_of("partition-regress", format!("{new:?} follows {old:?}"))
    }
}

/// Compares a created topic with its plan, and names what the image lacks, if anything.
fn missing(image: &Image, id: TopicId, planned: &PlannedTopic, changes: &Administration) -> Option<&'static str> {
    let Some(topic) = image.topics.by_id(id) else { return Some("everything") };
    let counts = changes.partitions.possible_counts(planned, image.end_offset);
    if !i32::try_from(topic.partitions.len()).is_ok_and(|count| counts.contains(&count)) {
        return Some("a partition");
    }

    let resource = ConfigResource::topic(&topic.name);
    let configs = image.configs.get(&resource);

    // `lost-config` checks the others.
    let mut unchanged = planned.configs.iter().filter(|(key, _)| !changes.configs.has_changed(&resource, key));
    unchanged.find(|(key, value)| configs.get(*key) != Some(value)).map(|(key, _)| *key)
}

impl Simulation {
    /// Checks the images that changed during the current event.
    pub(super) fn check_images(&mut self) {
        let newest = self.images.known.last_key_value().map_or(Offset::ZERO, |(end, _)| *end);
        self.images.acknowledged.resize(self.history.incarnations.len(), newest);

        for (at, machine) in self.machines.iter().enumerate().filter(|(at, _)| self.metadata.is_applying(*at)) {
            let Some(image) = machine.node().map(|node| node.image()) else { continue };
            self.anomalies
                .extend(self.images.compare(Server { machine: at, incarnation: machine.incarnation() }, image));

            if let Some((_, older)) = self.images.known.range(..image.end_offset).next_back() {
                self.anomalies.extend(racks::check_placement(&self.plan, older, image));
            }

            for (topic, since) in self.history.incarnations.iter().zip(&self.images.acknowledged) {
                if topic.delete_requested_at.is_none()
                    && *since <= image.end_offset
                    && let Some(problem) =
                        self.plan.topic(&topic.topic).and_then(|it| missing(image, topic.id, it, &self.administration))
                {
                    let node = host(at);
                    let end = image.end_offset;
                    let detail = format!("{node} lacks {problem} of {} at metadata offset {end}", topic.topic);
                    self.anomalies.push(Anomaly { name: "metadata-regress", detail });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Features, Plan};

    const FIRST: Server = Server { machine: 0, incarnation: 1 };
    const SECOND: Server = Server { machine: 1, incarnation: 1 };

    fn image_of(sim: &Simulation) -> Image {
        sim.machines[0].node().unwrap().image().clone()
    }

    fn cluster() -> Simulation {
        let mut sim = Simulation::new(1, Plan::new(1, &Features::only(Some(3), &[])));
        while sim.topics.is_empty() && sim.step() {}
        sim
    }

    #[test]
    fn image_checks_detect_divergence_and_regression() {
        let mut sim = cluster();
        let early = image_of(&sim);
        sim.crash(2);
        while sim.now < 5_000_000 && sim.step() {}
        let late = image_of(&sim);
        let after_late = |server, image: &Image| {
            let mut images = Images::default();
            assert_eq!(images.compare(FIRST, &late), None);
            images.compare(server, image).map(|anomaly| anomaly.name)
        };
        let next = Image { end_offset: late.end_offset.next(), ..late.clone() };
        assert_eq!([after_late(SECOND, &early), after_late(SECOND, &late), after_late(FIRST, &next)], [None; 3]);
        assert_eq!(after_late(FIRST, &early), Some("image-regress"));
        assert_eq!(
            after_late(SECOND, &Image { configs: Default::default(), ..late.clone() }),
            Some("metadata-differs")
        );
        assert_eq!(
            after_late(FIRST, &Image { producer_ids: Default::default(), ..next.clone() }),
            Some("producer-ids-overlap")
        );
        assert_eq!(after_late(FIRST, &Image { topics: early.topics, ..next }), Some("partition-regress"));
    }

    #[test]
    fn acknowledged_topic_is_missing_from_image() {
        let corruptions: [fn(&mut Simulation); 3] = [
            |sim| sim.history.incarnations[0].id = TopicId::from_u128(7),
            |sim| sim.plan.topics[0].partitions += 1,
            |sim| sim.plan.topics[0].configs.push(("segment.jitter.ms", "1".to_owned())),
        ];
        for corrupt in corruptions {
            let mut sim = cluster();
            corrupt(&mut sim);
            while sim.anomalies.is_empty() && sim.now < 5_000_000 && sim.step() {}
            assert_eq!(sim.anomalies.first().map(|anomaly| anomaly.name), Some("metadata-regress"));
        }
    }
}
