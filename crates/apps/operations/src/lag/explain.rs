//! Turns the verdicts of a group's partitions into causes and advice.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ottla_lag::{Advance, GroupLag, PartitionLag, TransactionStatus, Trend, Verdict};
use ottla_protocol::activity::STALL_THRESHOLD_MS;
use serde::{Serialize, Serializer};

use super::share;
use crate::shell::shell_word;

/// Why a group is behind.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Explanation {
    /// The group id.
    pub group: String,
    /// The verdict of the partition with the largest lag.
    #[serde(serialize_with = "verdict_name")]
    pub verdict: Option<Verdict>,
    /// One finding per verdict other than `caught_up`, starting with the group's verdict.
    pub findings: Vec<Finding>,
}

/// The partitions that share a verdict.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Finding {
    /// The verdict; `None` if the partitions were not observed for long enough.
    #[serde(serialize_with = "verdict_name")]
    pub verdict: Option<Verdict>,
    /// The partitions, starting with the largest lag.
    pub partitions: Vec<String>,
    /// Their total lag, if known.
    pub lag_records: Option<u64>,
    /// Their owners, as `client id (host)`.
    pub owners: Vec<String>,
    /// Their total rates, if known.
    pub rates: Option<Rates>,
    /// The time until all these partitions have caught up at the current rates; `None` if the lag of any partition is
    /// not shrinking.
    pub catch_up_ms: Option<u64>,
    /// What was observed, in full sentences. The details refer to the first partition.
    pub cause: String,
    /// What to do about it, if anything.
    pub advice: Option<String>,
}

/// How fast offsets are consumed and produced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct Rates {
    /// The advance of the committed offset per second.
    pub consumed_per_second: f64,
    /// The advance of the high watermark per second.
    pub produced_per_second: f64,
}

impl From<Advance> for Rates {
    fn from(advance: Advance) -> Self {
        let per_second = |offsets: u64| offsets as f64 * 1000.0 / advance.period_ms as f64;
        Self { consumed_per_second: per_second(advance.consumed), produced_per_second: per_second(advance.produced) }
    }
}

/// Explains a measurement.
#[must_use]
pub fn explain(lag: &GroupLag) -> Explanation {
    let mut behind: Vec<_> = lag.partitions.iter().filter(|it| it.verdict != Verdict::CaughtUp).collect();
    behind.sort_by_key(|it| Reverse(it.severity()));
    let mut by_verdict = BTreeMap::<_, Vec<_>>::new();
    for partition in behind {
        by_verdict.entry(partition.conclusive_verdict()).or_default().push(partition);
    }
    let mut groups: Vec<_> = by_verdict.into_values().collect();
    let verdict = lag.conclusive_verdict();
    groups.sort_by_key(|it| Reverse((it[0].conclusive_verdict() == verdict, it[0].severity())));
    let findings = groups.iter().map(|partitions| finding(lag, partitions)).collect();
    Explanation { group: lag.group.id.to_string(), verdict, findings }
}

/// Returns the finding that needs action most, if any does. A small lag that is stuck comes before a large one that is
/// growing. A group without members needs none, because it may have been abandoned.
#[must_use]
pub fn problem(lag: &GroupLag) -> Option<Finding> {
    let mut affected =
        Vec::from_iter(lag.partitions.iter().filter(|it| !lag.group.members.is_empty() && needs_action(it)));
    affected.sort_by_key(|it| (it.verdict == Verdict::SlowerThanProducers, Reverse(it.severity())));
    let verdict = affected.first()?.verdict;
    affected.retain(|it| it.verdict == verdict);
    Some(finding(lag, &affected))
}

fn needs_action(lag: &PartitionLag) -> bool {
    match lag.verdict {
        // An unknown lag is a problem of a broker, and a rebalance normally ends soon.
        Verdict::CaughtUp | Verdict::CatchingUp | Verdict::NoMembers | Verdict::Rebalancing | Verdict::Unknown => false,
        // A share group that has not started is not behind, and one slow record does not hold up the others.
        Verdict::NoStartOffset | Verdict::SlowRecord => false,
        Verdict::OpenTransaction => {
            let is_hanging = lag.blocked_by.as_ref().is_some_and(|it| it.status == TransactionStatus::Hanging);
            is_hanging || lag.age_ms >= Some(STALL_THRESHOLD_MS.unsigned_abs())
        }
        Verdict::PartitionOffline
        | Verdict::OffsetBeyondEnd
        | Verdict::NoOwner
        | Verdict::RecordsDeleted
        | Verdict::NotFetching
        | Verdict::StuckAtOffset
        | Verdict::NotCommitting
        | Verdict::Stalled
        | Verdict::SlowerThanProducers
        | Verdict::DeadLettersFailing
        | Verdict::RecordFailing
        | Verdict::WindowFull => true,
    }
}

/// Builds the finding for partitions that share a verdict. `partitions` must not be empty.
fn finding(lag: &GroupLag, partitions: &[&PartitionLag]) -> Finding {
    let owners = partitions.iter().filter_map(|it| it.owner.as_ref());
    let owners: BTreeSet<_> = owners.map(|it| format!("{} ({})", it.client_id, it.host)).collect();
    let rates = partitions.iter().try_fold(Rates::default(), |total, it| {
        let rates = Rates::from(it.advance?);
        Some(Rates {
            consumed_per_second: total.consumed_per_second + rates.consumed_per_second,
            produced_per_second: total.produced_per_second + rates.produced_per_second,
        })
    });
    let (cause, advice) = share::describe(lag, partitions[0]).unwrap_or_else(|| describe(lag, partitions[0]));
    Finding {
        verdict: partitions[0].conclusive_verdict(),
        partitions: partitions.iter().map(|it| it.partition.to_string()).collect(),
        lag_records: PartitionLag::total(partitions.iter().copied()),
        owners: owners.into_iter().collect(),
        rates,
        catch_up_ms: partitions.iter().try_fold(0, |latest, it| Some(catch_up_ms(it)?.max(latest))),
        cause,
        advice,
    }
}

fn catch_up_ms(lag: &PartitionLag) -> Option<u64> {
    if lag.trend != Some(Trend::Draining) {
        return None;
    }
    let rates = Rates::from(lag.advance?);
    let seconds = lag.records? as f64 / (rates.consumed_per_second - rates.produced_per_second);
    std::time::Duration::try_from_secs_f64(seconds).ok()?.as_millis().try_into().ok()
}

/// Returns the cause and the advice for a partition, unless [`share::describe`] has them.
fn describe(lag: &GroupLag, partition: &PartitionLag) -> (String, Option<String>) {
    let group = shell_word(&lag.group.id);
    let name = &partition.partition;
    let (start, end) = partition.bounds.map(|it| (it.log_start_offset, it.high_watermark)).unzip();
    let [committed, start, end] = [partition.committed, start, end]
        .map(|offset| offset.map_or_else(|| "none".to_owned(), |offset| offset.to_string()));
    let (cause, advice): (String, String) = match partition.conclusive_verdict() {
        Some(Verdict::CaughtUp) => return ("No records are left to consume.".into(), None),
        Some(Verdict::CatchingUp) => return ("The owner is committing, and the lag is not growing.".into(), None),
        Some(Verdict::OpenTransaction) => return describe_transaction(partition),
        None
        | Some(
            Verdict::NoStartOffset
            | Verdict::DeadLettersFailing
            | Verdict::RecordFailing
            | Verdict::WindowFull
            | Verdict::SlowRecord,
        ) => (
            "The owner may or may not be keeping up: fewer than two commits have been observed.".into(),
            "Observe the group for longer.".into(),
        ),
        Some(Verdict::Unknown) => (
            format!("The leader of {name} did not return its offsets."),
            "Retry. If the error persists, check the brokers with `ottla cluster health`.".into(),
        ),
        Some(Verdict::PartitionOffline) => (
            format!("{name} has no leader, or its log directory has failed."),
            format!("Start a broker that has a replica; see `ottla topic describe {}`.", name.topic),
        ),
        Some(Verdict::OffsetBeyondEnd) => (
            format!(
                "The committed offset of {name} is {committed}, but its log ends at {end}. The topic may have \
                 been re-created."
            ),
            format!("Reset the offsets with `ottla group seek {group}`, or let the consumer apply auto.offset.reset."),
        ),
        Some(Verdict::NoMembers) => (
            "The group has no members, so nothing consumes these records.".into(),
            "Start a consumer. The offsets are kept for offsets.retention.minutes.".into(),
        ),
        Some(Verdict::Rebalancing) => (
            format!("The group is rebalancing; its state is {}.", lag.state()),
            format!("If this persists, look for a member that keeps leaving: `ottla group describe {group} --watch`."),
        ),
        Some(Verdict::NoOwner) => (
            format!("{name} is not assigned to any member."),
            format!("Check whether the members still subscribe to {}.", name.topic),
        ),
        Some(Verdict::RecordsDeleted) => (
            format!(
                "Records were deleted unread: the committed offset of {name} is {committed}, but its log starts \
                 at {start}."
            ),
            "The consumer applies auto.offset.reset. Increase the retention, or consume faster.".into(),
        ),
        Some(Verdict::StuckAtOffset) => (
            "The owner has not committed for at least 30 s, and the members or their assignments have changed at \
             least twice in that time."
                .into(),
            format!("Check whether the record at offset {committed} of {name} makes the consumer fail."),
        ),
        Some(Verdict::Stalled | Verdict::NotFetching | Verdict::NotCommitting) => (
            "The owner has not committed for at least 30 s, although records are waiting.".into(),
            "Check whether the consumer is busy, paused or hung, and whether its commits fail.".into(),
        ),
        Some(Verdict::SlowerThanProducers) => (
            "The owner is committing, but records arrive faster than it consumes them.".into(),
            scaling_advice(lag, partition),
        ),
    };
    (cause, Some(advice))
}

/// Returns advice on scaling the group. Adding members helps only if the partition's owner has other partitions to give
/// up.
fn scaling_advice(lag: &GroupLag, partition: &PartitionLag) -> String {
    let owner = partition.owner.as_ref().map(|it| &it.id);
    let owned = lag.partitions.iter().filter(|it| it.owner.as_ref().map(|it| &it.id) == owner).count();
    if owned > 1 {
        format!("Add members: the owner of {} consumes {owned} partitions.", partition.partition)
    } else {
        format!(
            "Make the consumer faster, or spread the keys over more partitions: the owner consumes only {}.",
            partition.partition
        )
    }
}

fn describe_transaction(partition: &PartitionLag) -> (String, Option<String>) {
    let name = &partition.partition;
    let Some(open) = &partition.blocked_by else {
        return (format!("An open transaction blocks the next record of {name} for read_committed consumers."), None);
    };
    let blocks = format!("blocks {name} at offset {} for read_committed consumers", open.first_offset);
    let (cause, advice) = match &open.status {
        TransactionStatus::Open(id) => (
            format!("The open transaction of {id} {blocks}."),
            format!("This is normal. If the transaction stays open, see `ottla txn describe {}`.", shell_word(id)),
        ),
        TransactionStatus::Hanging => (
            format!("A hanging transaction of producer {} {blocks}. No timeout will end it.", open.producer_id),
            format!(
                "Abort it with `ottla txn abort --topic {} --partition {} --start-offset {}`.",
                name.topic, name.partition, open.first_offset
            ),
        ),
        TransactionStatus::Unknown => (
            format!("A transaction of producer {} {blocks}.", open.producer_id),
            "If the transaction stays open, see `ottla txn list --hanging`.".into(),
        ),
    };
    (cause, Some(advice))
}

fn verdict_name<S: Serializer>(verdict: &Option<Verdict>, serializer: S) -> Result<S::Ok, S::Error> {
    verdict.map(Verdict::name).serialize(serializer)
}

#[cfg(test)]
mod tests {
    use ottla_client::TopicPartition;
    use ottla_client::admin::MemberDescription;
    use ottla_lag::Group;

    use super::*;

    fn partition(partition: i32, lag_records: u64, verdict: Verdict, member: &str) -> PartitionLag {
        let owner = Some(MemberDescription { id: member.into(), ..Default::default() }.into());
        let unknown = PartitionLag::unknown(TopicPartition::new("t", partition));
        PartitionLag { records: Some(lag_records), verdict, owner, ..unknown }
    }

    fn findings(partitions: Vec<PartitionLag>) -> Vec<Finding> {
        explain(&GroupLag { partitions, ..Default::default() }).findings
    }

    #[test]
    fn group_id_is_quoted_in_a_suggested_command() {
        let lag = GroupLag { group: Group { id: "a;b".into(), ..Default::default() }.into(), ..Default::default() };
        let (_, advice) = describe(&lag, &partition(0, 1, Verdict::Rebalancing, "a"));
        assert!(advice.unwrap().contains("describe 'a;b'"));
    }

    #[test]
    fn findings_group_the_partitions_and_start_with_the_largest_lag() {
        let findings = findings(vec![
            partition(0, 0, Verdict::CaughtUp, "a"),
            partition(1, 5, Verdict::NoOwner, "a"),
            partition(2, 3, Verdict::Stalled, "a"),
            partition(3, 7, Verdict::Stalled, "a"),
        ]);
        let summary: Vec<_> = findings.iter().map(|it| (it.verdict, it.partitions.join(" "), it.lag_records)).collect();
        assert_eq!(
            summary,
            [(Some(Verdict::Stalled), "t-3 t-2".into(), Some(10)), (Some(Verdict::NoOwner), "t-1".into(), Some(5))]
        );
    }

    #[test]
    fn a_stalled_partition_is_a_problem_whatever_the_lag_of_the_others() {
        let verdict = |member_count, partitions: &[PartitionLag]| {
            let group =
                Group { members: vec![MemberDescription::default().into(); member_count], ..Default::default() };
            problem(&GroupLag { group: group.into(), partitions: partitions.to_vec(), ..Default::default() })?.verdict
        };
        let partitions = [
            partition(0, 900, Verdict::CatchingUp, "a"),
            PartitionLag { age_ms: Some(100), ..partition(1, 90, Verdict::OpenTransaction, "a") },
            partition(2, 9, Verdict::SlowerThanProducers, "a"),
            partition(3, 1, Verdict::Stalled, "a"),
        ];
        assert_eq!(verdict(1, &partitions[..2]), None);
        assert_eq!(verdict(1, &partitions[..3]), Some(Verdict::SlowerThanProducers));
        assert_eq!([verdict(1, &partitions), verdict(0, &partitions)], [Some(Verdict::Stalled), None]);
        let blocked = PartitionLag { age_ms: Some(60_000), ..partitions[1].clone() };
        assert_eq!(verdict(1, &[blocked]), Some(Verdict::OpenTransaction));
    }

    #[test]
    fn more_members_are_advised_only_if_they_can_take_over_a_partition() {
        let advice = |other_owner| {
            let partitions = vec![
                partition(0, 9, Verdict::SlowerThanProducers, "a"),
                partition(1, 0, Verdict::CaughtUp, other_owner),
            ];
            findings(partitions).remove(0).advice.unwrap()
        };
        assert!(advice("a").starts_with("Add members"));
        assert!(advice("b").starts_with("Make the consumer faster"));
    }

    #[test]
    fn the_slowest_partition_determines_the_time_to_catch_up() {
        let advance = Some(Advance { consumed: 30, produced: 20, period_ms: 1000 });
        let with = |lag_records, trend| PartitionLag {
            advance,
            trend: Some(trend),
            ..partition(0, lag_records, Verdict::CatchingUp, "a")
        };
        assert_eq!(findings(vec![with(50, Trend::Draining), with(100, Trend::Draining)])[0].catch_up_ms, Some(10_000));
        assert_eq!(findings(vec![with(50, Trend::Draining), with(100, Trend::Steady)])[0].catch_up_ms, None);
    }
}
