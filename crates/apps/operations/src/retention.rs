//! How old a topic's records are, when the next ones are deleted, and why expired ones are still there.
//!
//! The time of the next deletion comes from the leaders (ADR 0050), because clients cannot see segments.

use std::time::Duration;

use futures_util::future::join4;
use ottla_client::admin::{ConfigEntry, ConfigResource, OffsetSpec, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, Offset, Result, Timestamp};
use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_config::topic::restore::MIRROR_ACCESS;
use ottla_config::topic::retention::RetentionPolicy;
use ottla_extension::forecast::{Forecast, WaitsFor};
use ottla_extension::mirror::Access;
use schemars::JsonSchema;
use serde::Serialize;

use crate::topic_usage::{LastWrites, times_of};
use crate::units::{format_bytes, format_duration};
use crate::{DETAIL_TIMEOUT, MAX_CLOCK_SKEW_MS, now_ms};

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
    /// When retention next deletes records, at the earliest. For `retention.bytes`, it assumes the current write rate.
    /// Null if no record expires, or if a leader does not say when, as Apache Kafka does not.
    pub next_deletion_ms: Option<i64>,
    /// By when that happens, whatever is written meanwhile. Null if that has no bound.
    pub next_deletion_by_ms: Option<i64>,
    /// Whether retention waits for groups, so that their unread records stay longer.
    pub is_held: bool,
    /// What the topic keeps, and why any expired records are still there, in whole sentences.
    pub explanation: String,
}

/// The configs that decide how long records stay.
#[derive(Debug, Clone)]
struct Policy {
    retention: RetentionPolicy,
    /// [`Access::Hidden`] unless the topic is a mirror's copy that clients can see.
    access: Access,
}

/// A partition that has records.
#[derive(Debug, Clone, Copy)]
struct Span {
    partition: i32,
    /// The timestamp of the first record.
    first_ms: i64,
    /// The largest timestamp.
    newest_ms: i64,
    /// The forecast for the first record, if the leader has sent it.
    forecast: Option<Forecast>,
}

/// Reads the retention of a topic. What cannot be read is `None`, and the explanation says why.
pub async fn read(admin: &Admin, topic: &TopicDescription) -> Retention {
    let admin = admin.limited_to(DETAIL_TIMEOUT);
    let topics = std::slice::from_ref(topic);
    let (first_times, last_writes, policy, forecasts) = join4(
        times_of(&admin, topics, OffsetSpec::Timestamp(Timestamp::new(0))),
        LastWrites::read(&admin, topics),
        read_policy(&admin, topic),
        admin.forecast_retention(topic.topic_partitions().map(|partition| (partition, Offset::ZERO))),
    )
    .await;

    let mut spans = Vec::new();
    for (name, first_ms) in first_times {
        match (first_ms, last_writes.newest_in(&name)) {
            (Ok(Some(first_ms)), Ok(Some(newest_ms))) => {
                let forecast = forecasts.get(&name).and_then(|forecast| *forecast.as_ref().ok()?);
                spans.push(Span { partition: name.partition.get(), first_ms, newest_ms, forecast });
            }
            (Ok(_), Ok(_)) => {}
            (Err(error), _) | (_, Err(error)) => {
                let explanation = format!("The age of the records in {name} is unknown: {error}.");
                return Retention { explanation, ..Retention::default() };
            }
        }
    }

    let mut retention = next_deletion(&spans);
    retention.last_write_ms = last_writes.of(topic).time_ms();
    retention.explanation = match policy {
        Ok(policy) => policy.explain(&spans, now_ms()),
        Err(error) => format!("The topic's retention is unknown: {error}."),
    };
    retention
}

/// Combines the partitions' forecasts. If one is missing, the next deletion is unknown.
fn next_deletion(spans: &[Span]) -> Retention {
    let oldest_record_ms = spans.iter().map(|span| span.first_ms).min();
    let mut retention = Retention { oldest_record_ms, is_held: is_held(spans), ..Retention::default() };
    if spans.iter().any(|span| span.forecast.is_none()) {
        return retention;
    }

    retention.next_deletion_ms = spans.iter().filter_map(Span::earliest_deletion_ms).min();
    if !retention.is_held && max_idle_ms(spans).is_none() {
        retention.next_deletion_by_ms = spans.iter().filter_map(Span::latest_deletion_ms).min();
    }
    retention
}

fn is_held(spans: &[Span]) -> bool {
    let mut forecasts = spans.iter().filter_map(|span| span.forecast);
    forecasts.any(|forecast| {
        forecast.deletion.is_some() && matches!(forecast.waits_for, WaitsFor::OtherGroups | WaitsFor::ThisGroup)
    })
}

/// Returns for how long retention waits for a group that is no longer active, if it waits for such groups.
fn max_idle_ms(spans: &[Span]) -> Option<u64> {
    spans.iter().find_map(|span| span.forecast?.max_idle_ms)
}

async fn read_policy(admin: &Admin, topic: &TopicDescription) -> Result<Policy> {
    let resource = ConfigResource::Topic(topic.name.to_string());
    let names = Vec::from_iter(RetentionPolicy::CONFIGS.into_iter().chain([MIRROR_ACCESS]).map(str::to_owned));
    let mut described = admin.describe_named_configs(vec![resource.clone()], &names).await;

    let entries = described.remove(&resource).transpose()?.unwrap_or_default();
    Policy::of(&entries).ok_or_else(|| Error::from(ErrorCode::InvalidConfig))
}

impl Span {
    fn earliest_deletion_ms(&self) -> Option<i64> {
        Some(self.forecast?.deletion?.time()?.get())
    }

    fn latest_deletion_ms(&self) -> Option<i64> {
        let forecast = self.forecast?;
        let deletion = forecast.deletion?;
        let earliest = deletion.time()?;

        let latest = if earliest <= forecast.now { earliest } else { deletion.by_time?.latest? };
        Some(latest.get())
    }

    const fn has_future_record(&self, now_ms: i64) -> bool {
        self.newest_ms > now_ms.saturating_add(MAX_CLOCK_SKEW_MS)
    }

    /// Says when and why the first record goes, unless that simply follows from its age.
    fn explain_deletion(&self, now_ms: i64) -> Option<String> {
        let forecast = self.forecast?;
        let deletion = forecast.deletion?;
        let time = deletion.time()?;
        if time <= forecast.now && forecast.max_idle_ms.is_some() {
            return Some(format!(
                "The oldest segment of partition {} has expired, and goes once those groups have read it.",
                self.partition
            ));
        }
        if time <= forecast.now {
            return Some(format!(
                "The oldest segment of partition {} is due. Brokers delete such segments every \
                 log.retention.check.interval.ms.",
                self.partition
            ));
        }

        let Some(limit) = deletion.by_time.filter(|limit| limit.earliest == time) else {
            let left = format_duration(Duration::from_millis(forecast.ms_until(time)));
            return Some(format!(
                "At the current write rate, partition {} loses its oldest segment in {left}.",
                self.partition
            ));
        };

        let expired_ms = now_ms.saturating_sub(self.first_ms).saturating_sub(limit.retention_ms);
        if expired_ms <= 0 {
            return None;
        }
        let reason = format!(
            "The oldest record of partition {} is dated {} before the retention, but brokers delete only whole \
             segments, and count from the arrival of their last record.",
            self.partition,
            duration(expired_ms)
        );

        let is_open = limit.latest > Some(limit.earliest);
        Some(if is_open {
            format!("{reason} Its segment still takes records; lower segment.ms to end that.")
        } else {
            reason
        })
    }
}

impl Policy {
    /// Returns `None` if a config is missing or invalid.
    fn of(entries: &[ConfigEntry]) -> Option<Self> {
        let value_of = |name: &str| entries.iter().find(|entry| entry.name == name)?.value.as_deref();
        Some(Self { retention: RetentionPolicy::of(value_of)?, access: Access::of_config(value_of(MIRROR_ACCESS)) })
    }

    /// Says what the topic keeps, and what happens next to these partitions.
    fn explain(&self, spans: &[Span], now_ms: i64) -> String {
        if self.access != Access::Hidden {
            let access = self.access.name();
            return format!(
                "This is a mirror's {access} copy, which keeps at least what its source keeps until the promotion."
            );
        }

        let mut sentences = vec![self.describe()];
        if !self.retention.expires() {
            return sentences.join(" ");
        }

        if let Some(max_idle_ms) = max_idle_ms(spans) {
            let period = duration(max_idle_ms.cast_signed());
            sentences.push(format!("Unread records stay for the groups that were active in the last {period}."));
        }

        if let Some(span) = spans.iter().find(|span| span.forecast.is_none()) {
            sentences.push(format!(
                "The next deletion is unknown, because the leader of partition {} does not report it. Apache Kafka \
                 never does, and deletes only whole segments.",
                span.partition
            ));
        } else if is_held(spans) {
            sentences.push(format!("Retention waits until the groups in {HOLD_GROUPS} have read them."));
        } else if let Some(next) = spans.iter().min_by_key(|span| span.earliest_deletion_ms().unwrap_or(i64::MAX)) {
            let oldest = spans.iter().min_by_key(|span| span.first_ms);
            sentences.extend(next.explain_deletion(now_ms).or_else(|| oldest?.explain_deletion(now_ms)));
        }

        if self.retention.max_age_ms.is_some() {
            sentences.extend(explain_timestamps(spans, now_ms));
        }
        sentences.join(" ")
    }

    /// Says what the topic keeps.
    fn describe(&self) -> String {
        let RetentionPolicy { deletes, compacts, max_age_ms, max_bytes, .. } = self.retention;
        if !deletes {
            let kept = if compacts { "the latest record of each key stays" } else { "records stay" };
            return format!(
                "The cleanup.policy does not include delete, so {kept} forever, whatever retention.ms says."
            );
        }

        match (max_age_ms.map(|ms| duration(ms.cast_signed())), max_bytes.map(format_bytes)) {
            (None, None) => "Records never expire, because retention.ms and retention.bytes are -1.".to_owned(),
            (None, Some(size)) => format!("Each partition keeps its newest {size} (retention.bytes), however old."),
            (Some(age), None) => format!("Records expire after {age} (retention.ms)."),
            (Some(age), Some(size)) => format!(
                "Records expire after {age} (retention.ms), or sooner if their partition exceeds {size} \
                 (retention.bytes)."
            ),
        }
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
    use ottla_extension::forecast::{Deletion, TimeLimit};

    use super::*;

    const NOW_MS: i64 = 1_800_000_000_000;
    const HOUR_MS: i64 = 3_600_000;

    fn policy(cleanup_policy: &str, retention_ms: i64, retention_bytes: i64) -> Policy {
        let retention = RetentionPolicy::new(&[cleanup_policy.into()], retention_ms, retention_bytes, None);
        Policy { retention, access: Access::Hidden }
    }

    fn in_hours(hours: i64) -> Timestamp {
        Timestamp::new(NOW_MS + hours * HOUR_MS)
    }

    /// Returns a partition whose first and newest records have these ages, and whose first segment goes in this period.
    /// All are in hours.
    fn span([first_age, newest_age]: [i64; 2], [earliest, latest]: [i64; 2]) -> Span {
        let limit = TimeLimit { earliest: in_hours(earliest), latest: Some(in_hours(latest)), retention_ms: HOUR_MS };
        let deletion = Deletion { end_offset: Offset::new(9), by_time: Some(limit), by_size: None };
        let forecast = Forecast { now: in_hours(0), deletion: Some(deletion), ..Forecast::default() };
        let first_ms = in_hours(-first_age).get();
        Span { partition: 0, first_ms, newest_ms: in_hours(-newest_age).get(), forecast: Some(forecast) }
    }

    #[test]
    fn the_next_deletion_is_the_first_of_any_partition_and_is_never_guessed() {
        let open = span([3, 0], [1, 22]);
        let known = next_deletion(&[open, span([1, 0], [2, 2])]);
        assert_eq!(known.next_deletion_ms, Some(in_hours(1).get()));
        assert_eq!(known.next_deletion_by_ms, Some(in_hours(2).get()));

        let spans = [open, Span { forecast: None, ..open }];
        let unknown = next_deletion(&spans);
        assert_eq!((unknown.next_deletion_ms, unknown.next_deletion_by_ms), (None, None));
        assert!(policy("delete", HOUR_MS, -1).explain(&spans, NOW_MS).contains("The next deletion is unknown"));
    }

    #[test]
    fn each_reason_for_old_records_is_named() {
        let compacted = policy("compact", HOUR_MS, -1);
        let unlimited = policy("delete", -1, -1);
        let by_size = policy("delete", -1, 1 << 30);
        for (policy, reason) in [(compacted, "each key"), (unlimited, "never expire"), (by_size, "1.0 GiB")] {
            let explanation = policy.explain(&[], NOW_MS);
            assert!(explanation.contains(reason), "{explanation}");
        }

        let in_seconds = (NOW_MS - NOW_MS / 1000) / HOUR_MS;
        for (span, reason) in [
            (span([3, 0], [1, 22]), "2h before the retention, but brokers delete only whole segments"),
            (span([3, 0], [1, 22]), "lower segment.ms"),
            (span([3, 2], [-1, -1]), "log.retention.check.interval.ms"),
            (span([3, -5], [6, 6]), "last record. Partition 0 has a record that is dated 5h ahead"),
            (span([in_seconds, 0], [1, 1]), "seconds instead of milliseconds"),
        ] {
            let explanation = policy("delete", HOUR_MS, -1).explain(&[span], NOW_MS);
            assert!(explanation.contains(reason), "{explanation}");
        }
    }
}
