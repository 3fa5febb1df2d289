//! Splits the responses to OffsetFetch, ListOffsets, OffsetForLeaderEpoch and Fetch into one result per partition.

use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::fetch::IsolationLevel;
use ottla_protocol::ids::{NodeId, Offset, TopicId};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{OffsetFetchResponse, ResponseBody};

use super::aborted::AbortedTransactions;
use super::record::Position;
use crate::error::INCOMPLETE_RESPONSE;
use crate::topic::TopicPartition;

/// The result for one partition in a response.
#[derive(Clone)]
pub(super) enum PartitionResponse {
    Committed {
        position: Option<Position>,
        /// Zero if the response identifies the topic by name.
        topic_id: TopicId,
    },
    /// `None` if the log has no such offset.
    Listed(Option<Position>),
    /// The end of the position's leader epoch in the leader's log, or `None` if the leader has no entry for the epoch.
    EpochEnd(Option<Position>),
    Records {
        bytes: Bytes,
        aborted: AbortedTransactions,
        end_offset: Option<Offset>,
    },
    PreferredReadReplica(NodeId),
    /// An incremental fetch response omitted the partition, because nothing has changed.
    Unchanged,
}

type PartitionResult = Result<PartitionResponse, ErrorCode>;

/// A topic id, a topic name and a partition index. Depending on its version, a response identifies topics by name or by
/// id (KIP-516), so either the id is zero or the name is empty.
type Key<'a> = (TopicId, &'a str, i32);

/// The results in one response.
pub(super) struct PartitionResults<'a> {
    /// Sorted by key.
    listed: Vec<(Key<'a>, PartitionResult)>,
    /// The result for partitions that are not in `listed`.
    omitted: PartitionResult,
}

impl<'a> PartitionResults<'a> {
    #[allow(clippy::wildcard_enum_match_arm, reason = "a response always matches the API of its request")]
    pub(super) fn new(body: &'a ResponseBody, isolation_level: IsolationLevel, omitted: PartitionResult) -> Self {
        let mut results = Self::uniform(omitted);
        match body {
            ResponseBody::OffsetFetch(response) => results.add_committed(response),
            ResponseBody::ListOffsets(response) => {
                for topic in &response.topics {
                    results.add(TopicId::ZERO, &topic.name, &topic.partitions, |partition| {
                        let position = Position::from_wire(partition.offset, partition.leader_epoch);
                        (partition.partition_index, partition.error_code, PartitionResponse::Listed(position))
                    });
                }
            }
            ResponseBody::OffsetForLeaderEpoch(response) => {
                for topic in &response.topics {
                    results.add(TopicId::ZERO, &topic.topic, &topic.partitions, |partition| {
                        let end = Position::from_wire(partition.end_offset, partition.leader_epoch);
                        (partition.partition, partition.error_code, PartitionResponse::EpochEnd(end))
                    });
                }
            }
            ResponseBody::Fetch(response) if response.error_code == 0 => {
                for topic in &response.responses {
                    results.add(topic.topic_id, &topic.topic, &topic.partitions, |partition| {
                        (partition.partition_index, partition.error_code, fetched(partition, isolation_level))
                    });
                }
            }
            _ => {}
        }

        results.listed.order_by_key(|(key, _)| *key);
        results
    }

    /// Returns results that are the same for all partitions.
    pub(super) const fn uniform(result: PartitionResult) -> Self {
        Self { listed: Vec::new(), omitted: result }
    }

    pub(super) fn has_records(&self) -> bool {
        self.listed
            .iter()
            .any(|(_, it)| matches!(it, Ok(PartitionResponse::Records { bytes, .. }) if !bytes.is_empty()))
    }

    /// Removes and returns the result for a partition.
    pub(super) fn take(&mut self, name: &TopicPartition, topic_id: TopicId) -> PartitionResult {
        let find = |key: Key<'_>| self.listed.binary_search_by(|(it, _)| it.cmp(&key));
        match find((topic_id, "", name.index())).or_else(|_| find((TopicId::ZERO, &name.topic, name.index()))) {
            Ok(at) => mem::replace(&mut self.listed[at].1, Err(INCOMPLETE_RESPONSE)),
            Err(_) => self.omitted.clone(),
        }
    }

    /// Adds the partitions of one topic. `read` returns a partition's index, error code and result.
    fn add<P>(
        &mut self,
        id: TopicId,
        name: &'a str,
        partitions: &[P],
        read: impl Fn(&P) -> (i32, i16, PartitionResponse),
    ) {
        let name = if id.is_zero() { name } else { "" };
        let results = partitions.iter().map(read);
        self.listed.extend(results.map(|(index, code, result)| ((id, name, index), check(code).map(|()| result))));
    }

    fn add_committed(&mut self, response: &'a OffsetFetchResponse) {
        let group = response.groups.first();
        if let Err(error) = check(group.map_or(response.error_code, |group| group.error_code)) {
            self.omitted = Err(error);
            return;
        }

        let committed = |topic_id, offset, epoch| PartitionResponse::Committed {
            position: Position::from_wire(offset, epoch),
            topic_id,
        };
        for topic in group.iter().flat_map(|group| &group.topics) {
            self.add(topic.topic_id, &topic.name, &topic.partitions, |partition| {
                let result = committed(topic.topic_id, partition.committed_offset, partition.committed_leader_epoch);
                (partition.partition_index, partition.error_code, result)
            });
        }

        for topic in &response.topics {
            self.add(TopicId::ZERO, &topic.name, &topic.partitions, |partition| {
                let result = committed(TopicId::ZERO, partition.committed_offset, partition.committed_leader_epoch);
                (partition.partition_index, partition.error_code, result)
            });
        }
    }
}

fn fetched(data: &PartitionData, isolation_level: IsolationLevel) -> PartitionResponse {
    let bytes = data.records.as_ref().and_then(|it| it.in_memory().cloned()).unwrap_or_default();
    if bytes.is_empty()
        && let Some(replica) = NodeId::from_wire(data.preferred_read_replica)
    {
        return PartitionResponse::PreferredReadReplica(replica);
    }

    let aborted = AbortedTransactions::new(data.aborted_transactions.as_deref().unwrap_or_default());
    let end_offset = Offset::from_wire(match isolation_level {
        IsolationLevel::ReadUncommitted => data.high_watermark,
        IsolationLevel::ReadCommitted => data.last_stable_offset,
    });
    PartitionResponse::Records { bytes, aborted, end_offset }
}
