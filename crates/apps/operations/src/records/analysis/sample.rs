//! Draws a stratified sample of a topic's records.
//!
//! The offsets are divided into ranges of similar length, the *strata*, and the first records of each are read. A
//! record's weight is the number of records that it stands for. So neither a busy partition nor a burst is
//! misrepresented, as it would be by the last N records of each partition.

use std::cmp::Reverse;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::time::Duration;

use ottla_client::admin::TopicDescription;
use ottla_client::{Admin, ConsumerRecord, ErrorCode, IsolationLevel, NodeId, Result, TopicPartition};
use ottla_collections::{OrdMap, Order as _};
use ottla_lag::LogBounds;
use tokio::time::{Instant, timeout_at};

use crate::DETAIL_TIMEOUT;
use crate::offsets::Position;
use crate::records::count::locate;
use crate::records::cursor::Cursor;
use crate::records::matcher::Matcher;
use crate::records::reader::Reader;
use crate::records::{Order, ReadError};
use crate::text::abbreviate;

/// Reading a stratum ends at this many records or uncompressed bytes.
const STRATUM_RECORDS: usize = 250;
const STRATUM_BYTES: u64 = 512 << 10;
const TIME_LIMIT: Duration = Duration::from_secs(20);

/// What is kept of a sampled record. It has a fixed size, however large the key is.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Sampled {
    pub(super) partition: i32,
    pub(super) offset: i64,
    /// `None` for a null key. The hash is seeded randomly, so that producers cannot choose keys that collide.
    pub(super) key_hash: Option<u64>,
    pub(super) size_bytes: u64,
    pub(super) is_tombstone: bool,
    /// The estimated number of records that this one stands for; at least 1.
    pub(super) weight: f64,
}

#[derive(Debug, Default)]
pub(super) struct Sample {
    pub(super) records: Vec<Sampled>,
    /// Whether every record of the population was read.
    pub(super) is_complete: bool,
    pub(super) warnings: Vec<String>,
}

/// The offsets to draw from, by partition index.
#[derive(Debug)]
pub(super) struct Population(OrdMap<i32, Result<Source, ReadError>>);

#[derive(Debug)]
struct Source {
    partition: TopicPartition,
    leader: Option<NodeId>,
    bounds: LogBounds,
    offsets: Range<i64>,
}

impl Population {
    /// Looks up the offsets from `from` to the high watermark.
    pub(super) async fn locate(admin: &Admin, topic: &TopicDescription, from: Position) -> Self {
        let partitions = || topic.topic_partitions().zip(&topic.partitions);
        let online = Vec::from_iter(partitions().filter(|(_, it)| it.leader.is_some()).map(|(name, _)| name));
        let limited = admin.limited_to(DETAIL_TIMEOUT);
        let mut located = Box::pin(locate(&limited, &online, from, IsolationLevel::ReadCommitted)).await;

        let mut sources = OrdMap::new();
        for (partition, described) in partitions() {
            let source = match located.remove(&partition) {
                Some(Ok(found)) => {
                    let end = found.bounds.high_watermark;
                    let start = found.clamp(found.offset);
                    let offsets = start.get()..end.get();
                    Ok(Source { partition, leader: described.leader, bounds: found.bounds, offsets })
                }
                Some(Err(error)) => Err(error),
                None => Err(ReadError::Offline),
            };
            sources.insert(described.id.get(), source);
        }

        Self(sources)
    }

    /// Returns each partition's index and, if it is known, its number of offsets.
    pub(super) fn offsets(&self) -> impl Iterator<Item = (i32, Option<u64>)> {
        self.0.iter().map(|(index, source)| (*index, source.as_ref().ok().map(|it| length(&it.offsets))))
    }

    /// Returns the number of offsets in the available partitions.
    pub(super) fn total_offsets(&self) -> u64 {
        self.offsets().filter_map(|(_, offsets)| offsets).fold(0, u64::saturating_add)
    }

    /// Reads about `size` records, and at least one stratum of each partition. Fails if the client may not read them.
    pub(super) async fn sample(&self, admin: &Admin, size: u32) -> Result<Sample> {
        let deadline = Instant::now() + TIME_LIMIT;
        let hasher = RandomState::new();
        let mut matcher = Matcher::accepting_all();
        let mut sample = Sample { is_complete: true, ..Sample::default() };
        let mut failures = OrdMap::new();

        // The total length of the strata that were read in each partition.
        let mut represented = OrdMap::<i32, u64>::new();
        for (source, stratum) in self.strata(size) {
            let index = source.partition.partition.get();
            if failures.contains_key(&index) {
                continue;
            }

            match timeout_at(deadline, Box::pin(source.read(admin, &stratum, &mut matcher, &hasher))).await {
                Ok(Ok(records)) => {
                    sample.is_complete &= records.iter().all(|it| it.weight <= 1.0);
                    sample.records.extend(records);
                    *represented.entry(index).or_default() += length(&stratum);
                }
                Ok(Err(ReadError::Client(error))) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                    return Err(error);
                }
                Ok(Err(error)) => _ = failures.insert(index, error),
                Err(_) => break,
            }
        }

        for record in &mut sample.records {
            if let Ok(source) = &self.0[&record.partition] {
                record.weight *= length(&source.offsets) as f64 / represented[&record.partition] as f64;
            }
        }

        sample.warnings = self.warnings(&represented, &failures);
        sample.is_complete &= sample.warnings.is_empty();
        Ok(sample)
    }

    /// Divides the offsets. The partitions take turns, from the largest one and from the newest offsets, so that a
    /// sample that runs out of time has the most important parts.
    fn strata(&self, size: u32) -> Vec<(&Source, Range<i64>)> {
        let offsets_per_record = (self.total_offsets() as f64 / f64::from(size.max(1))).max(1.0);
        #[expect(clippy::cast_possible_truncation, reason = "the conversion saturates")]
        let width = (offsets_per_record * STRATUM_RECORDS as f64) as i64;

        let mut strata = Vec::new();
        for source in self.0.values().flatten() {
            let mut end = source.offsets.end;
            while end > source.offsets.start {
                let start = end.saturating_sub(width).max(source.offsets.start);
                strata.push((source, start..end));
                end = start;
            }
        }

        strata.order_by_key(|(source, it)| (source.offsets.end.abs_diff(it.end), Reverse(length(&source.offsets))));
        strata
    }

    fn warnings(&self, represented: &OrdMap<i32, u64>, failures: &OrdMap<i32, ReadError>) -> Vec<String> {
        let mut affected = OrdMap::<_, Vec<i32>>::new();
        for (index, source) in &self.0 {
            let offsets = represented.get(index).copied().unwrap_or(0);
            let why = match (source, failures.get(index)) {
                (Err(error), _) | (_, Some(error)) => error.to_string(),
                (Ok(source), None) if offsets == length(&source.offsets) => continue,
                (Ok(_), None) => format!("sampling stops after {} s", TIME_LIMIT.as_secs()),
            };

            let effect = if offsets == 0 { "leaves out" } else { "has only the newer records of" };
            affected.entry((effect, why)).or_default().push(*index);
        }

        let mut warnings = Vec::new();
        for ((effect, why), indexes) in affected {
            warnings.push(format!("the sample {effect} partition {}: {why}", abbreviate(&indexes)));
        }

        warnings
    }
}

impl Source {
    /// Reads the first records of a stratum. Aborted records are included, because they load the partition too.
    async fn read(
        &self,
        admin: &Admin,
        stratum: &Range<i64>,
        matcher: &mut Matcher,
        hasher: &RandomState,
    ) -> Result<Vec<Sampled>, ReadError> {
        let reader = Reader::new(self.partition.clone(), self.leader);
        let mut cursor = Cursor::new(reader, Order::OldestFirst, IsolationLevel::ReadUncommitted);
        cursor.select(stratum.clone(), self.bounds);

        let mut records = Vec::new();
        let mut read_bytes = 0;
        while cursor.priority().is_some() && records.len() < STRATUM_RECORDS && read_bytes < STRATUM_BYTES {
            if let Some(found) = cursor.pop() {
                let record = Sampled::new(&found.record, hasher);
                read_bytes += record.size_bytes;
                records.push(record);
            } else {
                cursor.advance(admin, matcher).await?;
            }
        }

        // Compare offsets with offsets, because compaction and transaction markers leave some without a record.
        let covered = length(stratum) - length(&cursor.coverage().remaining);
        for record in &mut records {
            record.weight = length(stratum) as f64 / covered as f64;
        }

        Ok(records)
    }
}

impl Sampled {
    fn new(record: &ConsumerRecord, hasher: &RandomState) -> Self {
        let size = |data: &Option<bytes::Bytes>| data.as_ref().map_or(0, |data| data.len());
        let header_bytes: usize = record.headers.iter().map(|it| it.key.len() + size(&it.value)).sum();
        Self {
            partition: record.partition.partition.get(),
            offset: record.offset.get(),
            key_hash: record.key.as_ref().map(|key| hasher.hash_one(key)),
            size_bytes: (size(&record.key) + size(&record.value) + header_bytes) as u64,
            is_tombstone: record.value.is_none(),
            weight: 1.0,
        }
    }
}

/// Returns the estimated number of records that `records` stand for.
pub(super) fn weight_of<'a>(records: impl IntoIterator<Item = &'a Sampled>) -> f64 {
    // `sum` would return -0.0 for no records.
    records.into_iter().fold(0.0, |total, it| total + it.weight)
}

const fn length(offsets: &Range<i64>) -> u64 {
    offsets.end.abs_diff(offsets.start)
}
