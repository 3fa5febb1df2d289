//! Decides whether a group's restarting consumers fail at its next record.
//!
//! The coordinator reports when the earlier of the last two consumers started. If the same record has been waiting
//! since before then, both had it to consume, and ended without committing it. A deployment has no such pair, and for a
//! job that reads to the end, no record waits that long.

use ottla_client_core::MemberDescription;
use ottla_extension::activity::{Fetching, STALL_THRESHOLD_MS};

use crate::cluster::Cluster;
use crate::group::Group;
use crate::history::PartitionHistory;
use crate::partition::PartitionLag;
use crate::steps::stuck::ReportedStuck;
use crate::verdict::Verdict;

/// What the rule needs to know about one measurement.
#[derive(Clone, Copy)]
pub(crate) struct Evidence<'a> {
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) reported: &'a ReportedStuck,
    /// A reading of a monotonic clock.
    pub(crate) now_ms: i64,
}

/// Updates the history of a partition, and returns whether the group is in a crash loop there.
pub(crate) fn observe(
    group: &Group,
    lag: &PartitionLag,
    history: &mut PartitionHistory,
    evidence: Evidence<'_>,
) -> bool {
    // A response that is missing says nothing about the record.
    if lag.bounds.is_none() && lag.verdict != Verdict::PartitionOffline {
        return false;
    }
    if !has_waiting_record(lag) {
        history.waiting = None;
        return false;
    }

    let waiting = history.record_waiting(lag.committed, evidence.now_ms);
    let Some(restarts) = group.offsets.restarts_in(&lag.partition.topic) else { return false };
    if lag.as_stuck(&group.id).is_some_and(|stuck| evidence.reported.contains(&stuck)) {
        return true;
    }

    // Without a commit, the consumers may start at the end of the log, and so have nothing to consume.
    if lag.committed.is_none() && !waiting.was_fetched {
        let client_id = restarts.client_id.clone();
        let consumer = MemberDescription { client_id, host: restarts.host.clone(), ..MemberDescription::default() };
        waiting.was_fetched = evidence.cluster.fetching(lag, &consumer) == Fetching::Yes;
    }

    let has_position = lag.committed.is_some() || waiting.was_fetched;
    has_position && evidence.now_ms - waiting.since_ms >= restarts.span_ms.max(STALL_THRESHOLD_MS)
}

/// Returns whether a consumer of any isolation level would receive the group's next record.
fn has_waiting_record(lag: &PartitionLag) -> bool {
    let (Some(bounds), Some(next)) = (lag.bounds, lag.first_unread()) else { return false };
    let is_deleted = lag.committed.is_some_and(|committed| committed < bounds.log_start_offset);
    !is_deleted && next < bounds.last_stable_offset
}
