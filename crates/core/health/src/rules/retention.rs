//! The rules for unread records that retention will delete, or has deleted (ADR 0050).
//!
//! The thresholds are shares of a record's lifetime, so a consumer that runs every few minutes on a topic that keeps an
//! hour is judged like a nightly one on a topic that keeps a week.

use std::cmp::Reverse;
use std::sync::Arc;

use ottla_collections::Order as _;
use ottla_extension::activity::STALL_THRESHOLD_MS;
use ottla_extension::forecast::{Forecast, SizeLimit, TimeLimit, WaitsFor};
use ottla_lag::{Advance, Group, GroupLag, PartitionLag, Trend, Verdict};

use crate::findings::groups::{Behind, UnreadDeletions};
use crate::findings::retention::{Deadline, ExpiringRecords};
use crate::own::SAMPLE_PREFIX;
use crate::problem::Problem;
use crate::severity::Severity;

const DAY_MS: u64 = 86_400_000;

/// From the most urgent to the least.
const STAGES: [Stage; 2] = [
    Stage { severity: Severity::Degraded, lifetime_divisor: 6, max_ms: DAY_MS },
    Stage { severity: Severity::Warning, lifetime_divisor: 2, max_ms: 7 * DAY_MS },
];

/// How the ids start that Kafka's tools and Ottla's sample traffic choose for their groups.
const THROWAWAY_PREFIXES: [&str; 5] =
    ["console-consumer-", "console-share-consumer", "perf-consumer-", "perf-share-consumer", SAMPLE_PREFIX];

/// A severity, which begins when only a share of a record's lifetime is left, but no sooner than `max_ms` ahead.
struct Stage {
    severity: Severity,
    lifetime_divisor: u64,
    max_ms: u64,
}

/// What to assume of a group that has members, but has been seen neither to progress nor to stall.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unobserved {
    /// It keeps up. For a caller that will measure it again.
    KeepsUp,
    /// It does not. For a caller that has waited as long as it can.
    FallsBehind,
}

/// The deletion of a group's next record in one partition.
struct Threat<'a> {
    lag: &'a PartitionLag,
    severity: Severity,
    deadline: Deadline,
    /// The unread records that go with it.
    records: u64,
}

/// Returns the problems of a group that retention has overtaken, or is about to.
#[must_use]
pub fn of_retention(lag: &GroupLag, unobserved: Unobserved) -> Vec<Problem> {
    let mut problems = Vec::from_iter(check_deleted(lag));

    // Consumers that assign themselves partitions commit without being members, and may leave some out on purpose.
    let is_committing = lag.partitions.iter().any(|partition| partition.advance.is_some());
    for topic in lag.partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic) {
        let consumed = topic.iter().filter(|partition| partition.committed.is_some() || !is_committing);
        let threats = consumed.filter_map(threat).filter(|threat| !gets_there_first(threat, unobserved));
        problems.extend(expiring_records(&lag.group, is_committing, threats.collect()));
    }

    problems
}

/// Returns whether the result of [`of_retention`] depends on progress that has not been observed yet.
#[must_use]
pub fn needs_observation(lag: &GroupLag) -> bool {
    lag.partitions.iter().any(|partition| is_unobserved(partition) && threat(partition).is_some())
}

fn check_deleted(lag: &GroupLag) -> Option<Problem> {
    let deleted = lag.partitions.iter().filter(|partition| has_lost_records(&lag.group, partition));
    let partitions = Vec::from_iter(deleted.cloned());
    if partitions.is_empty() {
        return None;
    }

    let is_running = partitions.iter().any(|partition| partition.verdict == Verdict::RecordsDeleted);
    let severity = if is_running { Severity::Degraded } else { unless_throwaway(&lag.group, Severity::Warning) };
    let behind = Behind { lag: GroupLag { group: Arc::clone(&lag.group), partitions, ..*lag } };
    Some(Problem::new(UnreadDeletions { behind, severity }))
}

fn has_lost_records(group: &Group, lag: &PartitionLag) -> bool {
    if lag.is_abandoned() {
        return false;
    }
    if lag.verdict != Verdict::NoMembers {
        return lag.verdict == Verdict::RecordsDeleted;
    }
    let (Some(committed), Some(bounds)) = (lag.committed, lag.bounds) else { return false };

    // A share group's start offset may trail its finished records, but its lag counts only the others.
    if let Some(Ok(stored)) = group.offsets.share.get(&lag.partition)
        && stored
            .lag
            .is_some_and(|unfinished| unfinished <= bounds.high_watermark.distance_from(bounds.log_start_offset))
    {
        return false;
    }

    // A consumer that has read everything may still be one offset behind: that of a transaction's marker.
    bounds.log_start_offset.distance_from(committed) > 1
}

/// Returns the deletion of a group's next record, if that is near.
fn threat(lag: &PartitionLag) -> Option<Threat<'_>> {
    if lag.is_held() || lag.is_abandoned() {
        return None;
    }

    let forecast = lag.forecast.as_deref()?;
    let deletion = forecast.deletion?;
    let by_time = deletion.by_time.and_then(|limit| judge_time(forecast, limit));
    let by_size = deletion.by_size.and_then(|limit| judge_size(forecast, limit));

    let judged = [by_time, by_size].into_iter().flatten();
    let (severity, deadline) = judged.min_by_key(|(severity, deadline)| urgency(*severity, *deadline))?;

    let position = lag.next_offset.unwrap_or(lag.bounds?.log_start_offset);
    let records = deletion.end_offset.distance_from(position).min(unread_records(lag));
    Some(Threat { lag, severity, deadline, records })
}

fn judge_time(forecast: &Forecast, limit: TimeLimit) -> Option<(Severity, Deadline)> {
    let in_ms = forecast.ms_until(limit.earliest);
    let has_begun =
        |stage: &&Stage| in_ms <= stage.max_ms.min(limit.retention_ms.unsigned_abs() / stage.lifetime_divisor);

    let stage = STAGES.iter().find(has_begun)?;
    Some((stage.severity, Deadline::Time { in_ms, is_exact: limit.latest == Some(limit.earliest) }))
}

fn judge_size(forecast: &Forecast, limit: SizeLimit) -> Option<(Severity, Deadline)> {
    let SizeLimit { remaining_bytes, written_bytes, expected } = limit;
    let in_ms = expected.map(|time| forecast.ms_until(time));
    let has_begun = |stage: &&Stage| {
        // The warning does not depend on the write rate, or it would come and go with each burst of writes.
        let is_soon = stage.severity == Severity::Warning || in_ms.is_some_and(|in_ms| in_ms <= stage.max_ms);
        is_soon && remaining_bytes <= remaining_bytes.saturating_add(written_bytes) / stage.lifetime_divisor
    };

    let stage = STAGES.iter().find(has_begun)?;
    Some((stage.severity, Deadline::Size { in_ms, remaining_bytes }))
}

/// Returns a key that sorts the most urgent deadline first.
fn urgency(severity: Severity, deadline: Deadline) -> impl Ord {
    (Reverse(severity), deadline.in_ms().unwrap_or(u64::MAX))
}

fn is_unobserved(lag: &PartitionLag) -> bool {
    lag.verdict == Verdict::CatchingUp && lag.advance.is_none()
}

/// Returns whether a group clearly reads the records before they are deleted, and does not lose ground.
fn gets_there_first(threat: &Threat<'_>, unobserved: Unobserved) -> bool {
    let Some(Advance { consumed, period_ms, .. }) = threat.lag.advance else {
        return is_unobserved(threat.lag) && unobserved == Unobserved::KeepsUp;
    };
    if threat.lag.trend == Some(Trend::Growing) {
        return false;
    }

    // Commits trail the consumer, so it has probably read the records that take it only moments.
    let available_ms = threat.deadline.in_ms().unwrap_or(u64::MAX) / 2;
    let available_ms = available_ms.max(STALL_THRESHOLD_MS.unsigned_abs());
    let needed_ms = threat.records.saturating_mul(period_ms.unsigned_abs()).checked_div(consumed);
    needed_ms.is_some_and(|needed_ms| needed_ms <= available_ms)
}

fn expiring_records(group: &Group, is_committing: bool, mut threats: Vec<Threat<'_>>) -> Option<Problem> {
    threats.order_by_key(|threat| urgency(threat.severity, threat.deadline));
    let first = threats.first()?;
    let is_running = is_committing || !group.members.is_empty();

    Some(Problem::new(ExpiringRecords {
        group: Arc::clone(&group.id),
        is_running,
        partitions: threats.iter().map(|threat| threat.lag.partition.clone()).collect(),
        unread_records: threats.iter().map(|threat| unread_records(threat.lag)).fold(0, u64::saturating_add),
        first_records: first.records,
        deadline: first.deadline,
        waits_for: first.lag.forecast.as_ref().map_or(WaitsFor::NoGroup, |forecast| forecast.waits_for),
        severity: if is_running { first.severity } else { unless_throwaway(group, first.severity) },
    }))
}

/// Where the group has no offset, all records count.
fn unread_records(lag: &PartitionLag) -> u64 {
    let retained = lag.bounds.map(|bounds| bounds.high_watermark.distance_from(bounds.log_start_offset));
    lag.records.or(retained).unwrap_or(0)
}

/// Lowers the severity for a stopped group whose id was generated for one run, so that no consumer will return to it.
fn unless_throwaway(group: &Group, severity: Severity) -> Severity {
    let is_throwaway = THROWAWAY_PREFIXES.iter().any(|prefix| group.id.starts_with(prefix)) || has_uuid(&group.id);
    if is_throwaway { Severity::Notice } else { severity }
}

fn has_uuid(id: &str) -> bool {
    const PATTERN: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

    let matches =
        |(byte, expected): (&u8, &u8)| if *expected == b'x' { byte.is_ascii_hexdigit() } else { byte == expected };
    id.as_bytes().windows(PATTERN.len()).any(|window| window.iter().zip(PATTERN).all(matches))
}
