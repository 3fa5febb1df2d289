//! `ottla mirror verify`: compares the copies with the source, record by record.

mod survivors;

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::Offset;

use self::survivors::Survivors;
use crate::client::{Client, all};
use crate::environment::{Environment, Event};
use crate::error::Result;
use crate::log::{Entry, Kind, LogReader};
use crate::metadata::Lookups as _;
use crate::state::{Phase, State};
use crate::state_topic::Reader;

/// The number of partitions that are compared at a time. Each holds a response of both sides in memory.
const CONCURRENT_PARTITIONS: usize = 4;
/// The progress is reported after this many offsets.
const OFFSETS_PER_EVENT: u64 = 10_000;

/// The result for one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Comparison {
    /// The number of records and markers that are equal on both sides.
    pub equal: u64,
    /// The number of records and markers that the copy has, and that the source has compacted since.
    pub compacted: u64,
    /// The number of the source's offsets after the end of the copy.
    pub lag: u64,
    /// The first difference.
    pub difference: Option<Difference>,
}

/// How a copy differs from its source, at an offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Difference {
    /// The copy lacks the source's record.
    Missing(Offset),
    /// The records differ in their key, value, headers, timestamp, producer or transaction.
    Unequal(Offset),
    /// The copy has a record that the source has not, and no later record replaces it.
    Extra(Offset),
    /// The source does not list the partition.
    NoSource,
    /// The source has received records from here on, after the promotion.
    WrittenAfterPromotion(Offset),
}

/// Compares each partition up to the end that its copy has at the start. The mirror can keep running.
///
/// After a promotion, applications change the copies, and so do retention and compaction. This then checks only that
/// the source has received nothing since.
///
/// Calls `on_record` with the partition, the key, the value and the headers of each copied record that it compares.
///
/// # Errors
/// The mirror does not exist, or a partition cannot be read.
pub async fn verify(
    env: &dyn Environment,
    name: &str,
    on_record: impl Fn(&TopicPartition, Option<&[u8]>, Option<&[u8]>, &[(Bytes, Option<Bytes>)]),
) -> Result<OrdMap<TopicPartition, Comparison>> {
    let reader = Reader::new(env, name);
    let state = reader.state().await?;
    let source = Client::source(env);
    let metadata = source.retry(async || source.metadata().await).await?;
    state.check_source(&metadata)?;

    if state.phase == Phase::Promoted {
        return compare_ends(&source, &state).await;
    }
    state.check_is_copying(name)?;

    let listed = OrdSet::from_iter(metadata.all_partitions());
    let (partitions, unlisted): (Vec<_>, Vec<_>) =
        state.partitions().map(|(partition, _)| partition).partition(|partition| listed.contains(partition));

    // The ends of the copies come first, so that the source's ends are not below them.
    let copies = LogReader::open_all(&reader.client, &partitions).await?;
    let originals = LogReader::open_all(&source, &partitions).await?;

    let total = state.partitions().map(|(_, state)| state.end.distance_from(state.source_start)).sum();
    let logs = partitions.into_iter().zip(originals.into_iter().zip(copies));
    let comparisons = stream::iter(logs).map(async |(partition, (original, copy))| {
        let on_progress = |offsets| env.notify(Event::Compared { offsets, total });
        let on_record = |it: &Entry| on_record(&partition, it.key.as_deref(), it.value.as_deref(), &it.headers);
        let comparison = compare(original, copy, on_progress, on_record).await;
        comparison.map(|comparison| (partition, comparison))
    });
    let mut comparisons: OrdMap<_, _> = comparisons.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await?;

    for partition in unlisted {
        comparisons.insert(partition, Comparison::default().with(Difference::NoSource));
    }
    Ok(comparisons)
}

async fn compare(
    mut source: LogReader<'_>,
    mut copy: LogReader<'_>,
    on_progress: impl Fn(u64),
    on_record: impl Fn(&Entry),
) -> Result<Comparison> {
    let mut comparison =
        Comparison { lag: source.end.distance_from(copy.end.max(source.start)), ..Comparison::default() };
    let mut survivors = Survivors::default();
    let mut reported = source.start.max(copy.start);

    loop {
        // Retention may move either start at any time.
        source.fill().await?;
        copy.fill().await?;
        let start = source.start.max(copy.start);
        if source.skip_to(start) | copy.skip_to(start) {
            continue;
        }

        let Some(entry) = copy.peek() else { break };
        if !matches!(entry.kind, Kind::Control(_)) {
            on_record(entry);
        }

        let offset = entry.offset;
        match source.peek() {
            Some(original) if original.offset < offset => {
                return Ok(comparison.with(Difference::Missing(original.offset)));
            }
            Some(original) if original.offset == offset => {
                if original != entry {
                    return Ok(comparison.with(Difference::Unequal(offset)));
                }
                survivors.on_shared(entry);
                comparison.equal += 1;
                source.pop();
            }
            _ if offset >= source.end => {
                if !source.await_end_after(offset).await? {
                    return Ok(comparison.with(Difference::Extra(offset)));
                }
                continue;
            }
            Some(_) | None => {
                survivors.on_extra(entry);
                comparison.compacted += 1;
            }
        }
        copy.pop();

        if offset.distance_from(reported) >= OFFSETS_PER_EVENT {
            on_progress(offset.distance_from(reported));
            reported = offset;
        }
    }

    if let Some(Entry { offset, .. }) = source.peek().filter(|entry| entry.offset < copy.end) {
        return Ok(comparison.with(Difference::Missing(*offset)));
    }

    comparison.difference = first_survivor(&mut source, survivors).await?.map(Difference::Extra);
    Ok(comparison)
}

/// Reads the rest of the source, whose records may replace those that only the copy has.
async fn first_survivor(source: &mut LogReader<'_>, mut survivors: Survivors) -> Result<Option<Offset>> {
    if survivors.first(source.start).is_some() {
        source.refresh().await?;
    }

    while survivors.first(source.start).is_some() {
        source.fill().await?;
        let Some(entry) = source.pop() else { break };
        survivors.on_shared(&entry);
    }
    Ok(survivors.first(source.start))
}

async fn compare_ends(source: &Client<'_>, state: &State) -> Result<OrdMap<TopicPartition, Comparison>> {
    let read = async || {
        // The operator may have deleted old topics by now.
        let mut metadata = source.metadata().await?;
        Arc::make_mut(&mut metadata).topics.retain(|topic| state.covers(topic));
        Ok((all(source.high_watermarks(&metadata, &metadata.all_partitions()).await)?, metadata))
    };
    let (ends, metadata) = source.retry(read).await?;

    let mut comparisons = OrdMap::new();
    for (partition, end) in ends {
        // The records of a failed copy, or of another topic with the same name, say nothing about the source's.
        let source_id = metadata.topic_id(&partition.topic);
        let copy = state.topics.get(&partition.topic);
        let is_same_log = copy.is_some_and(|copy| copy.failure.is_none() && !copy.has_other_source(source_id));

        let copied = match state.partition(&partition) {
            Some(copy) if is_same_log => copy.end,
            Some(_) | None => Offset::ZERO,
        };
        let difference = (end > copied).then_some(Difference::WrittenAfterPromotion(copied));
        comparisons
            .insert(partition, Comparison { lag: end.distance_from(copied), difference, ..Comparison::default() });
    }
    Ok(comparisons)
}

impl Comparison {
    const fn with(mut self, difference: Difference) -> Self {
        self.difference = Some(difference);
        self
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(offset) => write!(f, "the copy lacks the record at offset {offset}"),
            Self::Unequal(offset) => write!(f, "the records at offset {offset} differ"),
            Self::Extra(offset) => write!(f, "the copy has a record at offset {offset} that the source has not"),
            Self::NoSource => write!(f, "the source no longer lists it, so the copy may be the last one"),
            Self::WrittenAfterPromotion(offset) => {
                write!(f, "the source has records from offset {offset} on that the copy may lack")
            }
        }
    }
}
