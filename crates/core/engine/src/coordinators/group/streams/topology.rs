//! The topology of a Kafka Streams application: its subtopologies, and the topics that they read and write.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::messages::streams_group_topology_value::{CopartitionGroup, Subtopology, TopicConfig, TopicInfo};
use ottla_protocol::messages::{StreamsGroupTopologyValue, streams_group_heartbeat_request as request};

use crate::coordinators::group::STRING_OVERHEAD_BYTES;

/// A topology. It may be invalid, because Apache Kafka stores topologies that Ottla would reject.
#[derive(Debug, PartialEq)]
pub(super) struct Topology {
    /// The topology's record, with the subtopologies and their co-partition groups sorted.
    pub(super) record: StreamsGroupTopologyValue,
    /// The id of the subtopology that reads each source topic or repartition topic.
    pub(super) readers: OrdMap<String, Arc<str>>,
    /// The approximate memory used, in bytes.
    pub(super) held_bytes: usize,
}

impl Topology {
    pub(super) fn new(mut record: StreamsGroupTopologyValue) -> Self {
        record.subtopologies.order_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
        record.subtopologies.iter_mut().for_each(|subtopology| sort_groups(&mut subtopology.copartition_groups));

        let mut readers = OrdMap::new();
        for subtopology in &record.subtopologies {
            let id: Arc<str> = subtopology.subtopology_id.as_str().into();
            readers.extend(inputs(subtopology).map(|topic| (topic.into(), id.clone())));
        }

        let held_bytes = size(&record, STRING_OVERHEAD_BYTES);
        Self { record, readers, held_bytes }
    }

    pub(super) fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        let subtopologies = &self.record.subtopologies;
        subtopologies.get(subtopologies.binary_search_by(|it| it.subtopology_id.as_str().cmp(id)).ok()?)
    }

    /// Returns the topics that the coordinator creates: repartition topics and changelog topics.
    pub(super) fn internal_topics(&self) -> impl Iterator<Item = &TopicInfo> {
        self.record.subtopologies.iter().flat_map(internal_topics)
    }
}

/// Returns the topics that a subtopology reads.
pub(super) fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    subtopology.source_topics.iter().chain(repartitioned).map(String::as_str)
}

/// Members list the topics of a join in any order (KAFKA-21302).
fn sort_groups(groups: &mut [CopartitionGroup]) {
    for group in groups.iter_mut() {
        group.source_topics.order();
        group.source_topic_regex.order();
        group.repartition_source_topics.order();
    }

    groups.sort_by_cached_key(|group| {
        [&group.source_topics, &group.source_topic_regex, &group.repartition_source_topics].map(Vec::clone)
    });
}

pub(super) fn internal_topics(subtopology: &Subtopology) -> impl Iterator<Item = &TopicInfo> {
    subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
}

/// Returns the total length of a topology's strings, plus `overhead` bytes for each string and each co-partition group.
pub(super) fn size(topology: &StreamsGroupTopologyValue, overhead: usize) -> usize {
    let of_subtopology = |subtopology: &Subtopology| {
        let configs = internal_topics(subtopology)
            .flat_map(|topic| &topic.topic_configs)
            .flat_map(|config| [&config.key, &config.value]);

        let names = subtopology
            .source_topics
            .iter()
            .chain(&subtopology.repartition_sink_topics)
            .chain([&subtopology.subtopology_id]);

        let texts = names.chain(internal_topics(subtopology).map(|topic| &topic.name)).chain(configs);
        let indexes = |group: &CopartitionGroup| {
            group.source_topics.len() + group.source_topic_regex.len() + group.repartition_source_topics.len()
        };
        let groups = subtopology.copartition_groups.iter().map(|group| overhead + size_of::<i16>() * indexes(group));
        texts.map(|text| overhead + text.len()).chain(groups).sum::<usize>()
    };
    topology.subtopologies.iter().map(of_subtopology).sum()
}

/// Converts the topology of a heartbeat.
pub(super) fn to_record(topology: &request::Topology) -> StreamsGroupTopologyValue {
    let config =
        |it: &request::KeyValue| TopicConfig { key: it.key.clone(), value: it.value.clone(), ..Default::default() };
    let topic = |topic: &request::TopicInfo| TopicInfo {
        name: topic.name.clone(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.topic_configs.iter().map(config).collect(),
        ..Default::default()
    };

    let topics = |topics: &[request::TopicInfo]| topics.iter().map(topic).collect::<Vec<_>>();
    let group = |group: &request::CopartitionGroup| CopartitionGroup {
        source_topics: group.source_topics.clone(),
        source_topic_regex: group.source_topic_regex.clone(),
        repartition_source_topics: group.repartition_source_topics.clone(),
        ..Default::default()
    };

    let subtopologies = topology.subtopologies.iter().map(|subtopology| Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: subtopology.source_topics.clone(),
        state_changelog_topics: topics(&subtopology.state_changelog_topics),
        repartition_sink_topics: subtopology.repartition_sink_topics.clone(),
        repartition_source_topics: topics(&subtopology.repartition_source_topics),
        copartition_groups: subtopology.copartition_groups.iter().map(group).collect(),
        ..Default::default()
    });
    StreamsGroupTopologyValue { epoch: topology.epoch, subtopologies: subtopologies.collect(), ..Default::default() }
}
