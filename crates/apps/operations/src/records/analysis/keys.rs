//! Ranks the keys of a sample.

use std::collections::HashMap;

use ottla_collections::{OrdSet, Order as _};

use super::sample::Sampled;

/// The sampled records that have one key.
#[derive(Debug)]
pub(super) struct Tally {
    /// The record from which to read the key. It is the newest in its partition, which compaction removes last.
    pub(super) example: Sampled,
    pub(super) partitions: OrdSet<i32>,
    pub(super) sampled_records: usize,
    /// The fractions of all ranked records, and of their bytes.
    pub(super) share: f64,
    pub(super) byte_share: f64,
}

/// Returns the keys of `records`, the most frequent first. Null counts as a key.
pub(super) fn rank<'a>(records: impl IntoIterator<Item = &'a Sampled>) -> Vec<Tally> {
    let mut by_key = HashMap::new();
    let mut total_records = 0.0;
    let mut total_bytes = 0.0_f64;
    for record in records {
        let tally = by_key.entry(record.key_hash).or_insert_with(|| Tally {
            example: *record,
            partitions: OrdSet::new(),
            sampled_records: 0,
            share: 0.0,
            byte_share: 0.0,
        });

        if record.offset > tally.example.offset {
            tally.example = *record;
        }

        let bytes = record.weight * record.size_bytes as f64;
        tally.partitions.insert(record.partition);
        tally.sampled_records += 1;
        tally.share += record.weight;
        tally.byte_share += bytes;
        total_records += record.weight;
        total_bytes += bytes;
    }

    let mut tallies = Vec::from_iter(by_key.into_values());
    for tally in &mut tallies {
        tally.share /= total_records;
        tally.byte_share /= total_bytes.max(1.0);
    }

    let place = |it: &Tally| (it.example.partition, it.example.offset);
    tallies.order_by(|a, b| b.share.total_cmp(&a.share).then(place(a).cmp(&place(b))));
    tallies
}
