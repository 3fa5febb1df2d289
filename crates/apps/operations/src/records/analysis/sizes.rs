//! The distribution of record sizes in a sample.

use ottla_collections::Order as _;
use schemars::JsonSchema;
use serde::Serialize;

use super::sample::{Sampled, weight_of};

const FIRST_BUCKET_BYTES: u64 = 16;
const BUCKET_GROWTH: u64 = 4;

/// The sizes of records: their keys, values and headers, without compression.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct RecordSizes {
    /// The median.
    pub p50_bytes: u64,
    /// The 99th percentile.
    pub p99_bytes: u64,
    /// The largest record in the sample. The topic may have a larger one.
    pub max_bytes: u64,
    /// A histogram, from the smallest to the largest record.
    pub buckets: Vec<SizeBucket>,
}

/// The records in a range of sizes.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct SizeBucket {
    /// The inclusive lower bound.
    pub from_bytes: u64,
    /// The exclusive upper bound.
    pub to_bytes: u64,
    /// The fraction of all records, from 0 to 1.
    pub share: f64,
}

impl RecordSizes {
    /// Sorts `records` by size. Returns `None` if there are none.
    pub(super) fn of(records: &mut [Sampled]) -> Option<Self> {
        records.order_by_key(|it| it.size_bytes);

        let records = &*records;
        let max_bytes = records.last()?.size_bytes;
        let total = weight_of(records);
        let percentile = |fraction: f64| {
            let mut cumulative = 0.0;
            for record in records {
                cumulative += record.weight;
                if cumulative >= fraction * total {
                    return record.size_bytes;
                }
            }
            max_bytes
        };

        let mut buckets = Vec::new();
        let mut range = 0..FIRST_BUCKET_BYTES;
        while range.start <= max_bytes {
            let share = weight_of(records.iter().filter(|it| range.contains(&it.size_bytes))) / total;
            if share > 0.0 || !buckets.is_empty() {
                buckets.push(SizeBucket { from_bytes: range.start, to_bytes: range.end, share });
            }
            range = range.end..range.end * BUCKET_GROWTH;
        }

        Some(Self { p50_bytes: percentile(0.5), p99_bytes: percentile(0.99), max_bytes, buckets })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_count_by_their_weight() {
        let record = |(size_bytes, weight)| Sampled { size_bytes, weight, ..Sampled::default() };
        let sizes = RecordSizes::of(&mut [(256, 1.0), (300, 1.0), (20, 6.0)].map(record)).unwrap();
        assert_eq!([sizes.p50_bytes, sizes.p99_bytes, sizes.max_bytes], [20, 300, 300]);
        let buckets = Vec::from_iter(sizes.buckets.iter().map(|it| (it.from_bytes, it.share)));
        assert_eq!(buckets, [(16, 0.75), (64, 0.0), (256, 0.25)]);
    }
}
