//! Summarizes a group's partitions by their verdict. `ottla-health` decides which verdicts are problems.

use std::cmp::Reverse;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_lag::{Advance, GroupLag, Holder, PartitionLag, Trend, Verdict};
use serde::{Serialize, Serializer};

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
    /// The time until retention may delete an unread record of these partitions, if one is known.
    pub deleted_in_ms: Option<u64>,
    /// Whether retention waits for the group in any of them.
    pub is_held: bool,
    /// What the verdict means, if it is not by itself a problem.
    pub note: Option<&'static str>,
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
    behind.order_by_key(|it| Reverse(it.severity()));

    let mut by_verdict = OrdMap::<_, Vec<_>>::new();
    for partition in behind {
        by_verdict.entry(partition.conclusive_verdict()).or_default().push(partition);
    }

    let mut groups: Vec<_> = by_verdict.into_values().collect();
    let verdict = lag.conclusive_verdict();
    groups.order_by_key(|it| Reverse((it[0].conclusive_verdict() == verdict, it[0].severity())));

    let findings = groups.iter().map(|partitions| finding(partitions)).collect();
    Explanation { group: lag.group.id.to_string(), verdict, findings }
}

/// Names the member that holds records, as `client id (host)`, or by its id if it has left the group.
#[must_use]
pub fn holder_name(lag: &GroupLag, holder: &Holder) -> String {
    match lag.group.member(&holder.member_id) {
        Some(member) => format!("{} ({})", member.client_id, member.host),
        None => format!("former member {}", holder.member_id),
    }
}

/// Builds the finding for partitions that share a verdict. `partitions` must not be empty.
fn finding(partitions: &[&PartitionLag]) -> Finding {
    let owners = partitions.iter().filter_map(|it| it.owner.as_ref());
    let owners: OrdSet<_> = owners.map(|it| format!("{} ({})", it.client_id, it.host)).collect();

    let rates = partitions.iter().try_fold(Rates::default(), |total, partition| {
        let rates = Rates::from(partition.advance?);
        Some(Rates {
            consumed_per_second: total.consumed_per_second + rates.consumed_per_second,
            produced_per_second: total.produced_per_second + rates.produced_per_second,
        })
    });

    Finding {
        verdict: partitions[0].conclusive_verdict(),
        partitions: partitions.iter().map(|it| it.partition.to_string()).collect(),
        lag_records: PartitionLag::total(partitions.iter().copied()),
        owners: owners.into_iter().collect(),
        rates,
        catch_up_ms: partitions.iter().try_fold(0, |latest, it| Some(catch_up_ms(it)?.max(latest))),
        deleted_in_ms: partitions.iter().filter_map(|it| it.deleted_in_ms()).min(),
        is_held: partitions.iter().any(|it| it.is_held()),
        note: note(partitions[0]),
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

fn note(lag: &PartitionLag) -> Option<&'static str> {
    let Some(verdict) = lag.conclusive_verdict() else {
        return Some("The group has not been observed for long enough to say whether it keeps up.");
    };

    Some(match verdict {
        Verdict::CatchingUp => "The group is making progress, and the lag is not growing.",
        Verdict::Unknown => "The partition's leader or the group's coordinator could not report its offsets.",
        Verdict::Rebalancing => {
            "The group is rebalancing. That ends once every member has rejoined, and the coordinator has stored the result."
        }
        Verdict::OpenTransaction => "read_committed consumers wait for the end of an open transaction.",
        Verdict::SlowRecord => "One record has been unfinished for 30 s, but later ones are still delivered.",
        Verdict::NoStartOffset => "The group has not started here, so its backlog depends on share.auto.offset.reset.",
        Verdict::NoMembers if lag.committed.is_none() => {
            "Where the group has no offset, its lag depends on the consumers' auto.offset.reset."
        }
        Verdict::CaughtUp
        | Verdict::NoMembers
        | Verdict::PartitionOffline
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
        | Verdict::WindowFull => return None,
    })
}

fn verdict_name<S: Serializer>(verdict: &Option<Verdict>, serializer: S) -> Result<S::Ok, S::Error> {
    verdict.map(Verdict::name).serialize(serializer)
}

#[cfg(test)]
mod tests {
    use ottla_client::TopicPartition;
    use ottla_client::admin::MemberDescription;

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
