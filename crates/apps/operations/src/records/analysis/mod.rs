//! Estimates a topic's most frequent keys and its record sizes from a sample.

mod keys;
mod sample;
mod sizes;

use std::sync::Arc;
use std::time::Duration;

use ottla_client::admin::TopicDescription;
use ottla_client::{Admin, Result, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use self::keys::{Tally, rank};
use self::sample::{Population, Sample, Sampled, weight_of};
pub use self::sizes::{RecordSizes, SizeBucket};
use super::decoder::RecordDecoder;
use super::format::hex;
use super::lookup::Lookup;
use super::payload::Payload;
use crate::now_ms;
use crate::offsets::Position;
use crate::registry::Field;
use crate::skew::Skew;

/// The default number of records to read.
pub const SAMPLE_RECORDS: u32 = 50_000;
const DEFAULT_PERIOD_MS: i64 = 3_600_000;
const KEYS_MAX: usize = 20;
/// The length at which the text of a key is truncated.
const KEY_BYTES: usize = 256;
/// The time limit for reading and decoding all reported keys.
const KEYS_TIMEOUT: Duration = Duration::from_secs(10);

/// The keys and record sizes of a topic. Shares are fractions from 0 to 1.
#[derive(Debug, Serialize, JsonSchema)]
pub struct TopicAnalysis {
    /// The topic name.
    pub topic: Arc<str>,
    /// The Unix time from which records were sampled, if they were selected by time.
    pub since_ms: Option<i64>,
    /// The number of offsets from which the sample was drawn.
    pub offsets: u64,
    /// The number of records that were read.
    pub sampled_records: usize,
    /// Whether all records were read. Otherwise, the shares and percentiles are estimates.
    pub is_exact: bool,
    /// The number of different keys in the sample.
    pub sampled_keys: usize,
    /// The share of the records without a key; null if the sample is empty.
    pub null_key_share: Option<f64>,
    /// The share of the records without a value; null if the sample is empty.
    pub tombstone_share: Option<f64>,
    /// Null if the sample is empty.
    pub sizes: Option<RecordSizes>,
    /// Up to 20 keys that occur more than once in the sample, the most frequent first.
    pub keys: Vec<FrequentKey>,
    /// Null if no partition is hot, or if a warning says why that is unknown.
    pub hot_partition: Option<HotPartition>,
    /// Why the analysis is incomplete.
    pub warnings: Vec<String>,
}

/// A key and its share of the records.
#[derive(Debug, Serialize, JsonSchema)]
pub struct FrequentKey {
    /// The key. It is null only as the cause of a hot partition.
    pub key: Option<Payload>,
    /// A filter that selects the key's records, unless the key is long.
    pub filter: Option<String>,
    /// The partitions in which the key was found.
    pub partitions: Vec<i32>,
    /// Its share of the records.
    pub share: f64,
    /// Its share of the uncompressed bytes.
    pub byte_share: f64,
}

/// The partition that has received far more records than the others.
#[derive(Debug, Serialize, JsonSchema)]
pub struct HotPartition {
    /// The partition index.
    pub partition: i32,
    /// Its offsets in the sampled period, divided by the mean of all partitions.
    pub skew: f64,
    /// The key that accounts for at least half of the excess over the mean, if any. Its shares are of this partition.
    pub cause: Option<FrequentKey>,
}

/// Analyzes about `sample_records` of the records at and after `from`. Without `from`, it analyzes the last hour or, if
/// that has no records, the whole topic.
///
/// # Errors
/// Fails if the client may not read the topic. Other failures become warnings.
pub async fn analyze(
    admin: &Admin,
    topic: &TopicDescription,
    from: Option<Position>,
    sample_records: u32,
    decoder: RecordDecoder,
) -> Result<TopicAnalysis> {
    let mut start = from.unwrap_or_else(|| Position::Time(now_ms() - DEFAULT_PERIOD_MS));
    let mut population = Population::locate(admin, topic, start).await;
    if from.is_none() && population.total_offsets() == 0 {
        start = Position::Earliest;
        population = Population::locate(admin, topic, start).await;
    }

    let Sample { mut records, is_complete, warnings } = population.sample(admin, sample_records).await?;
    let deadline = Instant::now() + KEYS_TIMEOUT;
    let mut reader = KeyReader { topic: &topic.name, lookup: Lookup::new(admin.clone()), decoder, deadline, warnings };
    let hot_partition = match Skew::of(population.offsets()) {
        Some(skew) if skew.is_hot => explain_skew(skew, &records, &mut reader).await,
        Some(_) | None => None,
    };

    let mut tallies = rank(&records);
    tallies.retain(|it| it.example.key_hash.is_some());

    let sampled_keys = tallies.len();
    tallies.retain(|it| it.sampled_records > 1);
    tallies.truncate(KEYS_MAX);

    let mut keys = Vec::new();
    for tally in &tallies {
        keys.extend(reader.describe(tally).await);
    }

    Ok(TopicAnalysis {
        topic: Arc::clone(&topic.name),
        since_ms: if let Position::Time(ms) = start { Some(ms) } else { None },
        offsets: population.total_offsets(),
        sampled_records: records.len(),
        is_exact: is_complete,
        sampled_keys,
        null_key_share: share_of(&records, |it| it.key_hash.is_none()),
        tombstone_share: share_of(&records, |it| it.is_tombstone),
        sizes: RecordSizes::of(&mut records),
        keys,
        hot_partition,
        warnings: reader.warnings,
    })
}

/// Returns `None` if the partition's keys could not be read.
async fn explain_skew(skew: Skew, records: &[Sampled], reader: &mut KeyReader<'_>) -> Option<HotPartition> {
    let tallies = rank(records.iter().filter(|it| it.partition == skew.partition));
    let top = tallies.first()?;
    let excess_share = 1.0 - 1.0 / skew.ratio;

    // Compaction can leave one record per key, which says nothing about how often the key was written.
    let is_cause = top.sampled_records > 1 && top.share >= excess_share / 2.0;
    let cause = if is_cause { Some(reader.describe(top).await?) } else { None };
    Some(HotPartition { partition: skew.partition, skew: skew.ratio, cause })
}

fn share_of(records: &[Sampled], is_counted: fn(&&Sampled) -> bool) -> Option<f64> {
    if records.is_empty() {
        return None;
    }
    Some(weight_of(records.iter().filter(is_counted)) / weight_of(records))
}

/// Reads the reported keys again, because the sample keeps only their hashes.
struct KeyReader<'a> {
    topic: &'a str,
    lookup: Lookup,
    decoder: RecordDecoder,
    deadline: Instant,
    warnings: Vec<String>,
}

impl KeyReader<'_> {
    /// Adds a warning and returns `None` if the key cannot be read.
    async fn describe(&mut self, tally: &Tally) -> Option<FrequentKey> {
        let why = match timeout_at(self.deadline, Box::pin(self.read(tally))).await {
            Ok(Ok(key)) => return Some(key),
            Ok(Err(why)) => why,
            Err(_) => "timed out".to_owned(),
        };

        let Sampled { partition, offset, .. } = tally.example;
        self.warnings.push(format!("cannot read the frequent key at offset {offset} of partition {partition}: {why}"));
        None
    }

    async fn read(&mut self, tally: &Tally) -> Result<FrequentKey, String> {
        let partition = TopicPartition::new(self.topic, tally.example.partition);
        let found = self.lookup.get(&partition, tally.example.offset).await.map_err(|error| error.to_string())?;
        let record = found.ok_or("its record has been deleted")?.record;
        let decoded = self.decoder.decode(self.topic, &record, &[Field::Key]).await;

        let filter = match record.key.as_deref() {
            None => Some("key = null".to_owned()),
            Some([]) => Some("key = \"\"".to_owned()),
            Some(key) if key.len() <= KEY_BYTES => Some(format!("key = 0x{}", hex(key))),
            Some(_) => None,
        };
        Ok(FrequentKey {
            key: record.key.as_deref().map(|key| Payload::new(key, decoded.key, KEY_BYTES)),
            filter,
            partitions: tally.partitions.iter().copied().collect(),
            share: tally.share,
            byte_share: tally.byte_share,
        })
    }
}
