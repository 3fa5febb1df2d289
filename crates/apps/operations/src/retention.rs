//! How old a topic's records are, when the next ones are deleted, and why expired ones are still there.
//!
//! A broker deletes whole segments, and a segment expires only with its newest record. Clients cannot see segments. But
//! a segment spans at most `segment.ms` of timestamps, so the oldest record of a partition goes between `retention.ms`
//! and `retention.ms + segment.ms` after its timestamp.

use std::time::Duration;

use futures_util::future::join3;
use ottla_client::admin::{ConfigEntry, ConfigResource, OffsetSpec, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, Result, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use crate::configs::parse_limit;
use crate::topic_usage::{LastWrites, times_of};
use crate::units::{format_bytes, format_duration};
use crate::{DETAIL_TIMEOUT, MAX_CLOCK_SKEW_MS, now_ms};

const CONFIGS: [&str; 4] = ["cleanup.policy", "retention.ms", "retention.bytes", "segment.ms"];

/// The Unix times of the years 2001 to 2286 in seconds. As milliseconds, they are all in 1970.
const TIMES_IN_SECONDS: std::ops::Range<i64> = 1_000_000_000..10_000_000_000;

/// The age and the fate of a topic's records. Times are in milliseconds since the Unix epoch, and null if the topic has
/// no records or they are unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Retention {
    /// The earliest timestamp of the partitions' first records.
    pub oldest_record_ms: Option<i64>,
    /// When the topic was last written.
    pub last_write_ms: Option<i64>,
    /// When the oldest record expires, so that it may be deleted. Null if records do not expire.
    pub next_deletion_ms: Option<i64>,
    /// By when its segment expires, whatever is written meanwhile. Null if that has no bound.
    pub next_deletion_by_ms: Option<i64>,
    /// What the topic keeps, and why any expired records are still there, in whole sentences.
    pub explanation: String,
}

/// The configs that decide how long records stay.
#[derive(Debug, Clone, Copy)]
struct Policy {
    deletes: bool,
    compacts: bool,
    retention_ms: Option<i64>,
    retention_bytes: Option<u64>,
    segment_ms: i64,
}

/// The timestamps in a partition that has records.
#[derive(Debug, Clone, Copy)]
struct Span {
    partition: i32,
    /// The timestamp of the first record.
    first_ms: i64,
    /// The largest timestamp.
    newest_ms: i64,
}

/// Reads the retention of a topic. What cannot be read is `None`, and the explanation says why.
pub async fn read(admin: &Admin, topic: &TopicDescription) -> Retention {
    let admin = admin.limited_to(DETAIL_TIMEOUT);
    let topics = std::slice::from_ref(topic);
    let (first_times, last_writes, policy) = join3(
        times_of(&admin, topics, OffsetSpec::Timestamp(Timestamp::new(0))),
        LastWrites::read(&admin, topics),
        read_policy(&admin, topic),
    )
    .await;

    let mut spans = Vec::new();
    for (name, first_ms) in first_times {
        match (first_ms, last_writes.newest_in(&name)) {
            (Ok(Some(first_ms)), Ok(Some(newest_ms))) => {
                spans.push(Span { partition: name.partition.get(), first_ms, newest_ms });
            }
            (Ok(_), Ok(_)) => {}
            (Err(error), _) | (_, Err(error)) => {
                let explanation = format!("The age of the records in {name} is unknown: {error}.");
                return Retention { explanation, ..Retention::default() };
            }
        }
    }

    let retention = match policy {
        Ok(policy) => policy.apply_to(&spans, now_ms()),
        Err(error) => Retention {
            oldest_record_ms: spans.iter().map(|span| span.first_ms).min(),
            explanation: format!("The topic's retention is unknown: {error}."),
            ..Retention::default()
        },
    };
    Retention { last_write_ms: last_writes.of(topic).time_ms(), ..retention }
}

async fn read_policy(admin: &Admin, topic: &TopicDescription) -> Result<Policy> {
    let resource = ConfigResource::Topic(topic.name.to_string());
    let mut described = admin.describe_named_configs(vec![resource.clone()], &CONFIGS.map(str::to_owned)).await;

    let entries = described.remove(&resource).transpose()?.unwrap_or_default();
    Policy::of(&entries).ok_or_else(|| Error::from(ErrorCode::InvalidConfig))
}

impl Span {
    const fn has_future_record(&self, now_ms: i64) -> bool {
        self.newest_ms > now_ms.saturating_add(MAX_CLOCK_SKEW_MS)
    }
}

impl Policy {
    /// Returns `None` if a config is missing or invalid.
    fn of(entries: &[ConfigEntry]) -> Option<Self> {
        let [policy, retention_ms, retention_bytes, segment_ms] =
            CONFIGS.map(|name| entries.iter().find(|entry| entry.name == name)?.value.as_deref());

        Some(Self {
            deletes: policy?.contains("delete"),
            compacts: policy?.contains("compact"),
            retention_ms: parse_limit(retention_ms?)?.and_then(|ms| ms.try_into().ok()),
            retention_bytes: parse_limit(retention_bytes?)?,
            segment_ms: segment_ms?.parse().ok()?,
        })
    }

    /// Works out what happens next to partitions with these timestamps.
    fn apply_to(self, spans: &[Span], now_ms: i64) -> Retention {
        let mut sentences = vec![self.describe()];
        let oldest = spans.iter().min_by_key(|span| span.first_ms);
        let mut retention = Retention { oldest_record_ms: oldest.map(|span| span.first_ms), ..Retention::default() };

        if self.deletes
            && let Some(retention_ms) = self.retention_ms
            && let Some(oldest) = oldest
        {
            let expires_ms = oldest.first_ms.saturating_add(retention_ms);
            retention.next_deletion_ms = Some(expires_ms);

            // Compaction merges segments, which can then span any time.
            if !self.compacts {
                retention.next_deletion_by_ms = Some(expires_ms.saturating_add(self.segment_ms));
            }

            if expires_ms < now_ms {
                sentences.push(self.explain_expired(oldest, retention_ms, now_ms));
            }
            sentences.extend(explain_timestamps(spans, now_ms));
        }

        Retention { explanation: sentences.join(" "), ..retention }
    }

    /// Says what the topic keeps.
    fn describe(self) -> String {
        if !self.deletes {
            let kept = if self.compacts { "the latest record of each key stays" } else { "records stay" };
            return format!(
                "The cleanup.policy does not include delete, so {kept} forever, whatever retention.ms says."
            );
        }

        match (self.retention_ms.map(duration), self.retention_bytes.map(format_bytes)) {
            (None, None) => "Records never expire, because retention.ms and retention.bytes are -1.".to_owned(),
            (None, Some(size)) => format!("Each partition keeps its newest {size} (retention.bytes), however old."),
            (Some(age), None) => format!("Records expire after {age} (retention.ms)."),
            (Some(age), Some(size)) => format!(
                "Records expire after {age} (retention.ms), or sooner if their partition exceeds {size} \
                 (retention.bytes)."
            ),
        }
    }

    /// Says why the first record of `oldest` is still there, although it has expired.
    fn explain_expired(self, oldest: &Span, retention_ms: i64, now_ms: i64) -> String {
        let expired = duration(now_ms - oldest.first_ms - retention_ms);

        let mut segment_end_ms = oldest.newest_ms;
        if !self.compacts {
            segment_end_ms = segment_end_ms.min(oldest.first_ms.saturating_add(self.segment_ms));
        }

        if segment_end_ms.saturating_add(retention_ms) < now_ms {
            return format!(
                "The oldest record expired {expired} ago, and so has its segment by now. Brokers look for expired \
                 segments every log.retention.check.interval.ms."
            );
        }

        let reason = format!(
            "The oldest record expired {expired} ago, but brokers delete only whole segments, once their newest record \
             has expired too."
        );

        // A smaller segment.ms would not free a segment that already has a record from the future.
        if oldest.has_future_record(now_ms) {
            return reason;
        }
        let segment = duration(self.segment_ms);
        format!("{reason} A segment takes records for up to {segment} (segment.ms); lower that to delete sooner.")
    }
}

/// Points out timestamps that make records go much earlier or later than their producer expects.
fn explain_timestamps(spans: &[Span], now_ms: i64) -> Option<String> {
    if let Some(span) = spans.iter().find(|span| TIMES_IN_SECONDS.contains(&span.first_ms)) {
        return Some(format!(
            "Partition {} has a record from 1970, so its producer probably sends seconds instead of milliseconds.",
            span.partition
        ));
    }

    let span = spans.iter().find(|span| span.has_future_record(now_ms))?;
    Some(format!(
        "Partition {} has a record that is dated {} ahead. Until that has expired, its segment and all later ones \
         stay.",
        span.partition,
        duration(span.newest_ms - now_ms)
    ))
}

fn duration(ms: i64) -> String {
    format_duration(Duration::from_millis(ms.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_800_000_000_000;
    const HOUR_MS: i64 = 3_600_000;
    const HOURLY: Policy = Policy {
        deletes: true,
        compacts: false,
        retention_ms: Some(HOUR_MS),
        retention_bytes: None,
        segment_ms: 24 * HOUR_MS,
    };

    /// Applies `policy` to one partition whose first and newest records have these ages in hours.
    fn retention(policy: Policy, first_age: i64, newest_age: i64) -> Retention {
        let first_ms = NOW_MS - first_age * HOUR_MS;
        policy.apply_to(&[Span { partition: 0, first_ms, newest_ms: NOW_MS - newest_age * HOUR_MS }], NOW_MS)
    }

    #[test]
    fn the_next_deletion_is_between_the_expiry_of_the_oldest_record_and_that_of_its_segment() {
        let fresh = retention(HOURLY, 0, 0);
        assert_eq!(fresh.next_deletion_ms, Some(NOW_MS + HOUR_MS));
        assert_eq!(fresh.next_deletion_by_ms, Some(NOW_MS + 25 * HOUR_MS));
        assert_eq!(fresh.explanation, "Records expire after 1h (retention.ms).");

        assert_eq!(retention(Policy { compacts: true, ..HOURLY }, 0, 0).next_deletion_by_ms, None);
    }

    #[test]
    fn each_reason_for_old_records_is_named() {
        let compacted = Policy { deletes: false, compacts: true, ..HOURLY };
        let unlimited = Policy { retention_ms: None, ..HOURLY };
        let by_size = Policy { retention_bytes: Some(1 << 30), ..unlimited };
        for (policy, reason) in [(compacted, "each key"), (unlimited, "never expire"), (by_size, "1.0 GiB")] {
            let kept = retention(policy, 50, 50);
            assert!(kept.explanation.contains(reason), "{kept:?}");
            assert_eq!(kept.next_deletion_ms, None);
        }

        let in_seconds = (NOW_MS - NOW_MS / 1000) / HOUR_MS;
        for (first_age, newest_age, reason) in [
            (3, 0, "expired 2h ago, but brokers delete only whole segments"),
            (3, 2, "log.retention.check.interval.ms"),
            (26, 0, "log.retention.check.interval.ms"),
            (3, -5, "has expired too. Partition 0 has a record that is dated 5h ahead"),
            (in_seconds, 0, "seconds instead of milliseconds"),
        ] {
            let explanation = retention(HOURLY, first_age, newest_age).explanation;
            assert!(explanation.contains(reason), "{explanation}");
        }
    }
}
