//! Matches a topology against the cluster's topics, which gives the number of tasks of each subtopology and the number
//! of partitions of each internal topic. The work is O(n log n) in the size of the topology.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::java_hash;
use ottla_protocol::messages::streams_group_topology_value::{CopartitionGroup, Subtopology};

use super::topology::{Topology, inputs};
use crate::coordinators::group::assign::Racks;
use crate::coordinators::group::modern::metadata_hash;
use crate::metadata::image::Topics;

/// The maximum number of input partitions of a topology, and therefore of its tasks.
pub(super) const MAX_INPUT_PARTITIONS: usize = 100_000;

/// Partition counts by topic name.
type Counts<'a> = OrdMap<&'a str, i32>;

/// Why a topology cannot run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Problem {
    /// No set of topics could satisfy the topology.
    Invalid(String),
    MissingSourceTopics(String),
    IncorrectlyPartitioned(String),
    /// The partition count of each internal topic that has to be created.
    MissingInternalTopics(OrdMap<String, i32>),
}

impl Problem {
    pub(super) fn detail(&self) -> String {
        match self {
            Self::Invalid(text) | Self::MissingSourceTopics(text) | Self::IncorrectlyPartitioned(text) => text.clone(),
            Self::MissingInternalTopics(topics) => {
                format!("Internal topics are missing: {}", summarize(topics.keys().map(String::as_str)))
            }
        }
    }
}

/// The result of matching a topology against the topics.
#[derive(Debug)]
pub(super) struct Configuration {
    /// The hash of the topics from which this configuration was computed.
    pub(super) metadata_hash: i64,
    /// The number of tasks of each subtopology.
    pub(super) tasks: Result<OrdMap<Arc<str>, i32>, Problem>,
}

impl Configuration {
    /// Returns `cached` if the topology's topics have not changed since it was computed.
    pub(super) fn of(topology: &Topology, topics: &Topics, cached: Option<&Arc<Self>>) -> Arc<Self> {
        let internal = topology.internal_topics().map(|topic| &topic.name);
        let existing: Vec<_> = topology.readers.keys().chain(internal).filter_map(|it| topics.by_name(it)).collect();
        let metadata_hash = metadata_hash(&existing, &Racks::new());
        let cached = cached.filter(|cached| cached.metadata_hash == metadata_hash).cloned();
        cached.unwrap_or_else(|| Arc::new(Self { metadata_hash, tasks: configure(topology, topics) }))
    }
}

/// Returns the partition count of an existing topic.
pub(super) fn partition_count(topics: &Topics, name: &str) -> Option<i32> {
    topics.by_name(name).map(|topic| i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))
}

/// Lists the first three items, and counts the rest.
pub(super) fn summarize<'a>(mut items: impl Iterator<Item = &'a str>) -> String {
    let shown = items.by_ref().take(3).collect::<Vec<_>>().join(", ");
    let rest = items.count();
    if rest == 0 { shown } else { format!("{shown} and {rest} additional topics") }
}

fn configure(topology: &Topology, topics: &Topics) -> Result<OrdMap<Arc<str>, i32>, Problem> {
    let subtopologies = in_kafka_order(&topology.record.subtopologies);
    let sources = subtopologies.iter().flat_map(|it| &it.source_topics).map(String::as_str);
    let missing: OrdSet<_> = sources.filter(|name| topics.by_name(name).is_none()).collect();
    if !missing.is_empty() {
        let detail = format!("Source topics {} are missing.", summarize(missing.into_iter()));
        return Err(Problem::MissingSourceTopics(detail));
    }

    let mut counts = repartition_counts(&subtopologies, topics)?;
    for subtopology in &subtopologies {
        for group in &subtopology.copartition_groups {
            copartition(subtopology, group, topics, &mut counts)?;
        }
    }

    let mut tasks = OrdMap::new();
    let mut input_partitions = 0_usize;
    for subtopology in &subtopologies {
        let id = subtopology.subtopology_id.as_str();
        let sizes: Vec<i32> = inputs(subtopology).filter_map(|name| effective_count(name, topics, &counts)).collect();
        let no_sources = || Problem::Invalid(format!("No source topics found for subtopology {id}"));
        let count = sizes.iter().copied().max().ok_or_else(no_sources)?;

        input_partitions =
            sizes.iter().fold(input_partitions, |sum, it| sum.saturating_add(it.unsigned_abs() as usize));
        counts.extend(subtopology.state_changelog_topics.iter().map(|topic| (topic.name.as_str(), count)));
        tasks.insert(id.into(), count);
    }

    if input_partitions > MAX_INPUT_PARTITIONS {
        return Err(Problem::IncorrectlyPartitioned(format!(
            "The topology reads {input_partitions} partitions, but the limit is {MAX_INPUT_PARTITIONS}. Split the \
             application, or use topics with fewer partitions."
        )));
    }

    check_internal_topics(topology, topics, &counts)?;
    Ok(tasks)
}

/// Orders the subtopologies as a Java `HashMap` of their ids does. Apache Kafka visits them in that order, which can
/// affect the partition count of a repartition topic. With a different count, a takeover would stop the application.
fn in_kafka_order(subtopologies: &[Subtopology]) -> Vec<&Subtopology> {
    let buckets = (subtopologies.len() * 4).div_ceil(3).next_power_of_two().max(16);
    let mut ordered: Vec<_> = subtopologies.iter().collect();
    ordered.sort_by_cached_key(|subtopology| {
        let hash = java_hash(&subtopology.subtopology_id).cast_unsigned();
        (hash ^ (hash >> 16)) as usize % buckets
    });

    ordered
}

/// Gives each repartition topic its fixed partition count, or else the highest count among the inputs of the
/// subtopology that writes it.
///
/// The result is that of repeated passes over the subtopologies, in which each one is decided as soon as the count of
/// any of its inputs is known. A queue ordered by pass and position avoids the quadratic cost of making those passes.
fn repartition_counts<'a>(subtopologies: &[&'a Subtopology], topics: &Topics) -> Result<Counts<'a>, Problem> {
    let mut counts = Counts::new();
    let mut readers = OrdMap::<&str, Vec<usize>>::new();
    for (position, subtopology) in subtopologies.iter().enumerate() {
        for topic in &subtopology.repartition_source_topics {
            readers.entry(&topic.name).or_default().push(position);
            if topic.partitions > 0 {
                counts.insert(&topic.name, topic.partitions);
            }
        }
    }

    let mut queue: OrdSet<_> = (0..subtopologies.len()).map(|position| (0_usize, position)).collect();
    let mut is_decided = alloc::vec![false; subtopologies.len()];
    while let Some((pass, position)) = queue.pop_first() {
        if is_decided[position] {
            continue;
        }

        let subtopology = subtopologies[position];
        let repartitioned =
            subtopology.repartition_source_topics.iter().filter_map(|it| counts.get(&*it.name).copied());
        let external = subtopology.source_topics.iter().filter_map(|name| partition_count(topics, name));
        let Some(count) = repartitioned.chain(external).max() else { continue };
        is_decided[position] = true;

        for sink in &subtopology.repartition_sink_topics {
            counts.entry(sink).or_insert(count);
            let waiting = readers.remove(sink.as_str()).into_iter().flatten();
            queue.extend(waiting.map(|reader| (pass + usize::from(reader < position), reader)));
        }
    }

    let failed =
        |why| Problem::Invalid(format!("Failed to compute number of partitions for all repartition topics{why}"));
    if subtopologies.iter().flat_map(|it| &it.repartition_sink_topics).any(|sink| !counts.contains_key(sink.as_str())) {
        return Err(failed(". There may be loops in the topology that cannot be resolved."));
    }
    if readers.keys().any(|topic| !counts.contains_key(topic)) {
        return Err(failed(", because a repartition source topic is never used as a sink topic."));
    }

    Ok(counts)
}

/// Gives the repartition topics of a co-partition group the same partition count as its other topics. A join is correct
/// only if equal keys have the same partition number in all of its inputs.
fn copartition<'a>(
    subtopology: &'a Subtopology,
    group: &CopartitionGroup,
    topics: &Topics,
    counts: &mut Counts<'a>,
) -> Result<(), Problem> {
    fn select<'t, T>(all: &'t [T], indexes: &[i16]) -> Result<Vec<&'t T>, Problem> {
        let selected = indexes.iter().map(|index| all.get(usize::try_from(*index).ok()?)).collect::<Option<_>>();
        selected.ok_or_else(|| Problem::Invalid("A co-partition group refers to a topic that is not listed.".into()))
    }

    let repartitioned = select(&subtopology.repartition_source_topics, &group.repartition_source_topics)?;
    let sources = select(&subtopology.source_topics, &group.source_topics)?;
    let entry = |name: &'a String| Some((name.as_str(), effective_count(name, topics, counts)?));
    let external: Counts<'_> = sources.into_iter().filter_map(entry).collect();

    let fixed = repartitioned.iter().filter(|topic| topic.partitions > 0);
    let fixed: Counts<'_> = fixed.filter_map(|topic| entry(&topic.name)).collect();
    let decisive = if external.is_empty() { &fixed } else { &external };
    if decisive.values().min() != decisive.values().max() {
        let listed = decisive.iter().map(|(name, count)| format!("{name}={count}")).collect::<Vec<_>>().join(", ");
        let detail = format!("Following topics do not have the same number of partitions: [{{{listed}}}]");
        return Err(Problem::IncorrectlyPartitioned(detail));
    }

    let highest = || repartitioned.iter().filter_map(|topic| Some(entry(&topic.name)?.1)).max();
    let Some(count) = decisive.values().next().copied().or_else(highest) else { return Ok(()) };
    if let Some((name, own)) = fixed.iter().find(|(_, own)| **own != count) {
        return Err(Problem::IncorrectlyPartitioned(format!(
            "Number of partitions [{own}] of repartition topic [{name}] doesn't match number of partitions [{count}] \
             of the source topic."
        )));
    }

    let flexible = repartitioned.iter().filter(|topic| topic.partitions <= 0);
    counts.extend(flexible.map(|topic| (topic.name.as_str(), count)));
    Ok(())
}

/// Returns the partition count that a topic has, or will be created with.
fn effective_count(name: &str, topics: &Topics, counts: &Counts<'_>) -> Option<i32> {
    partition_count(topics, name).or_else(|| counts.get(name).copied())
}

fn check_internal_topics(topology: &Topology, topics: &Topics, counts: &Counts<'_>) -> Result<(), Problem> {
    let mut missing = OrdMap::new();
    for (name, expected) in topology.internal_topics().filter_map(|topic| counts.get_key_value(topic.name.as_str())) {
        match partition_count(topics, name) {
            None => drop(missing.insert((*name).to_string(), *expected)),
            Some(found) if found != *expected => {
                return Err(Problem::IncorrectlyPartitioned(format!(
                    "Existing topic {name} has different number of partitions: expected {expected}, found {found}"
                )));
            }
            Some(_) => {}
        }
    }

    if missing.is_empty() { Ok(()) } else { Err(Problem::MissingInternalTopics(missing)) }
}
