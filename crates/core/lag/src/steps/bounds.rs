//! Reads each partition's log start offset, last stable offset and high watermark from its leader, using ListOffsets.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use ottla_client_core::{Now, TopicPartition, VersionedRequest, requests};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{IsolationLevel, OffsetSpec};
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::messages::ResponseBody;

use crate::group::{GroupLag, current_partitions};
use crate::partition::LogBounds;
use crate::query::{OMITTED, Queries, Query, Reply};
use crate::verdict::Verdict;

/// Bounds how long one request occupies the leader.
const PARTITIONS_PER_REQUEST: usize = 1_000;
/// The requests for each partition. The last stable offset is read after the high watermark. In the opposite order,
/// records that arrive between the two requests would look like an open transaction.
const LOOKUPS: [(OffsetSpec, IsolationLevel); 3] = [
    (OffsetSpec::Earliest, IsolationLevel::ReadUncommitted),
    (OffsetSpec::Latest, IsolationLevel::ReadUncommitted),
    (OffsetSpec::Latest, IsolationLevel::ReadCommitted),
];

/// Reads the bounds of one leader's partitions.
#[derive(Debug, Default)]
pub(crate) struct BoundsQuery {
    pending: OrdMap<TopicPartition, Option<LeaderEpoch>>,
    /// The results of the lookups so far, for the first of the pending partitions.
    listed: Vec<BTreeMap<TopicPartition, Result<Option<Offset>, ErrorCode>>>,
    results: OrdMap<TopicPartition, Result<LogBounds, ErrorCode>>,
}

pub(crate) fn queries(groups: &mut [GroupLag]) -> Queries<BoundsQuery> {
    let mut queries = Queries::<BoundsQuery>::new();
    for lag in current_partitions(groups) {
        if let Some(leader) = lag.leader.node {
            queries.entry(leader).or_default().pending.insert(lag.partition.clone(), lag.leader.epoch);
        }
    }
    queries
}

/// Sets the bounds of each partition whose leader has responded, and the verdict of each offline partition.
pub(crate) fn apply(queries: &Queries<BoundsQuery>, groups: &mut [GroupLag]) {
    for lag in current_partitions(groups) {
        match lag.leader.node.and_then(|leader| queries.get(&leader)?.results.get(&lag.partition)) {
            Some(Ok(bounds)) => lag.bounds = Some(*bounds),
            None | Some(Err(ErrorCode::KafkaStorageError)) => lag.verdict = Verdict::PartitionOffline,
            Some(Err(_)) => {}
        }
    }
}

impl BoundsQuery {
    fn bounds(&self, partition: &TopicPartition) -> Result<LogBounds, ErrorCode> {
        let offset = |lookup: usize| self.listed[lookup].get(partition).copied().transpose()?.flatten().ok_or(OMITTED);
        let [start, end, stable] = [0, 1, 2].map(offset);
        let high_watermark = end?;
        let [log_start_offset, last_stable_offset] = [start?, stable?].map(|offset| offset.min(high_watermark));
        Ok(LogBounds { log_start_offset, last_stable_offset, high_watermark })
    }
}

impl Query for BoundsQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        let (spec, isolation_level) = LOOKUPS[self.listed.len()];
        let partitions = self.pending.iter().take(PARTITIONS_PER_REQUEST).map(|(it, epoch)| (it, *epoch, spec));
        (!self.pending.is_empty()).then(|| requests::list_offsets(partitions, isolation_level).into())
    }

    fn on_reply(&mut self, reply: Reply) {
        let response = if let Ok(ResponseBody::ListOffsets(response)) = reply { response } else { Default::default() };
        self.listed.push(requests::listed_offsets(response));

        if self.listed.len() == LOOKUPS.len() {
            for _ in 0..PARTITIONS_PER_REQUEST {
                let Some((partition, _)) = self.pending.pop_first() else { break };
                let bounds = self.bounds(&partition);
                self.results.insert(partition, bounds);
            }

            self.listed.clear();
        }
    }
}
