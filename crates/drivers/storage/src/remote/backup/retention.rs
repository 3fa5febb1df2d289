//! Predicts what retention deletes from a restored log as soon as it runs.
//!
//! A restore writes the local records anew, so `retention.ms` starts again for them. It can delete only tiered segments.
//!
//! Retention deletes whole segments. So `retention.bytes` deletes nothing unless the excess fills the *first* segment,
//! and that segment ends where the restore rolls it: after `segment.bytes`, or before a batch that is `segment.ms` newer
//! than its first. A binary search over the parts finds a timestamp, so only a few of them are downloaded.

use ottla_protocol::ids::Timestamp;
use ottla_protocol::records::{BatchHeader, batches};
use ottla_storage_api::log::{LogConfig, retained_until};
use ottla_storage_api::remote::RemoteSegment;

use super::Backup;
use super::manifest::Part;
use super::plan::PartitionPlan;
use crate::remote::bucket::Outcome;

/// The approximate numbers of the records that each limit deletes at once. They count offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Expiry {
    /// Those that `retention.ms` deletes.
    pub by_time: u64,
    /// Those that `retention.bytes` deletes. They may be the same ones.
    pub by_size: u64,
}

impl Backup {
    /// Predicts what retention deletes at `now` from a log that is restored with this `config`. It ignores damaged
    /// objects, which the restore itself reports.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn predict_expiry(&self, plan: &PartitionPlan, config: &LogConfig, now: Timestamp) -> Outcome<Expiry> {
        let mut expiry = Expiry::default();
        if !config.cleanup_policy.delete {
            return Ok(expiry);
        }

        if let Some(retention_ms) = config.retention_ms {
            let has_expired =
                |segment: &RemoteSegment| now > retained_until(segment.ages_from(config.age_basis), retention_ms);
            let last = plan.segments().take_while(|segment| has_expired(segment)).last();
            let end = last.map_or(plan.offsets.start, |segment| segment.offsets.end.min(plan.offsets.end));
            expiry.by_time = end.max(plan.offsets.start).distance_from(plan.offsets.start);
        }
        if let Some(retention_bytes) = config.retention_bytes {
            expiry.by_size = self.count_excess(plan, config, retention_bytes).await?;
        }
        Ok(expiry)
    }

    /// Estimates the number of the records beyond `retention_bytes`. Returns 0 unless they fill the first segment.
    async fn count_excess(&self, plan: &PartitionPlan, config: &LogConfig, retention_bytes: u64) -> Outcome<u64> {
        let total_bytes = plan.total_bytes();
        let excess_bytes = total_bytes.saturating_sub(retention_bytes);
        if excess_bytes == 0 || excess_bytes < self.first_segment_bytes(plan, config).await? {
            return Ok(0);
        }

        let offsets = u128::from(plan.offsets.end.distance_from(plan.offsets.start));
        let count = (offsets * u128::from(excess_bytes)).div_ceil(total_bytes.into());
        Ok(u64::try_from(count).expect("the excess is a part of the log"))
    }

    async fn first_segment_bytes(&self, plan: &PartitionPlan, config: &LogConfig) -> Outcome<u64> {
        if let Some(link) = plan.lineage.from(plan.offsets.start).first() {
            return Ok(link.size_bytes());
        }

        let mut size_bytes = plan.size_bytes;
        if let Some(first) = self.first_batch(plan).await?
            && let Some(earlier_bytes) = self.bytes_before(plan, roll_time_ms(&first, config)).await?
        {
            size_bytes = earlier_bytes;
        }
        Ok(size_bytes.min(config.segment_bytes.into()))
    }

    async fn first_batch(&self, plan: &PartitionPlan) -> Outcome<Option<BatchHeader>> {
        let Some(part) = plan.parts.first() else { return Ok(None) };
        Ok(self.download_headers(part).await?.first().copied())
    }

    /// Returns the size of the batches before the first one with a timestamp from `time_ms` on, if there is one. If the
    /// timestamps are not sorted, it may find a later one.
    async fn bytes_before(&self, plan: &PartitionPlan, time_ms: i64) -> Outcome<Option<u64>> {
        let mut found = None;
        let mut candidates = plan.parts.as_slice();
        let mut skipped_bytes = 0;
        while let (earlier, [part, later @ ..]) = candidates.split_at(candidates.len() / 2) {
            let part_position = skipped_bytes + earlier.iter().map(|part| part.size_bytes).sum::<u64>();
            let headers = self.download_headers(part).await?;

            let older = headers.iter().take_while(|header| !is_at_or_after(header, time_ms));
            if older.clone().count() < headers.len() {
                let older_bytes: u64 = older.map(|header| u64::from(header.size_bytes)).sum();
                found = Some(part_position + older_bytes);
                candidates = earlier;
            } else {
                skipped_bytes = part_position + part.size_bytes;
                candidates = later;
            }
        }

        Ok(found)
    }

    async fn download_headers(&self, part: &Part) -> Outcome<Vec<BatchHeader>> {
        let bytes = self.download_part(part).await?.unwrap_or_default();
        Ok(batches(&bytes).flatten().map(|batch| *batch.header()).collect())
    }
}

/// A batch without a timestamp is as old as its file, which the restore has just written.
const fn is_at_or_after(header: &BatchHeader, time_ms: i64) -> bool {
    header.max_timestamp.get() < 0 || header.max_timestamp.get() >= time_ms
}

/// Returns the earliest timestamp that can roll the segment which starts with the batch `first`.
const fn roll_time_ms(first: &BatchHeader, config: &LogConfig) -> i64 {
    let age_ms = config.segment_ms.saturating_sub(config.segment_jitter_ms);
    first.max_timestamp.get().saturating_add(age_ms).saturating_add(1)
}
