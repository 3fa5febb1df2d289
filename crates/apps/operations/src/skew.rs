//! How unevenly a topic's records are spread over its partitions.

/// A partition is hot at this multiple of the mean.
const HOT_RATIO: f64 = 1.8;
/// With fewer offsets in the largest partition, the skew may be random.
const HOT_OFFSETS_MIN: u64 = 1000;

/// The partition with the most offsets, compared with the mean.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Skew {
    /// The partition index.
    pub partition: i32,
    /// Its offsets, divided by the mean of all partitions.
    pub ratio: f64,
    /// Whether the skew is large enough to report.
    pub is_hot: bool,
}

impl Skew {
    /// Takes each partition's index and number of offsets. Returns `None` if a number is unknown, or if all are 0.
    pub fn of(partitions: impl IntoIterator<Item = (i32, Option<u64>)>) -> Option<Self> {
        let mut counts = Vec::new();
        for (partition, offsets) in partitions {
            counts.push((offsets?, partition));
        }

        let &(largest, partition) = counts.iter().max()?;
        if largest == 0 {
            return None;
        }

        let total: f64 = counts.iter().map(|(offsets, _)| *offsets as f64).sum();
        let ratio = largest as f64 * counts.len() as f64 / total;
        Some(Self { partition, ratio, is_hot: ratio >= HOT_RATIO && largest >= HOT_OFFSETS_MIN })
    }
}
