//! The responses to DescribeShareGroupOffsets that wait for the results of their partitions.

use core::ops::Range;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::DescribeShareGroupOffsetsResponse;
use ottla_protocol::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as GroupResult,
    DescribeShareGroupOffsetsResponsePartition as PartitionResult,
};

use crate::calls::persister::OffsetsEntry;
use crate::context::{Context, PartialResponses};
use crate::interface::input::RequestId;
use crate::primitives::time::Mono;

/// The requests in progress.
#[derive(Debug, Default)]
pub(super) struct LagQueries {
    pub(super) responses: PartialResponses<RequestId, DescribeShareGroupOffsetsResponse>,
}

/// A share-partition that waits for its partition's high watermark.
#[derive(Debug)]
pub(super) struct PendingLag {
    pub(super) entry: OffsetsEntry,
    /// The result, without its lag.
    pub(super) result: PartitionResult,
    pub(super) delivery_complete_count: i32,
    pub(super) deadline: Mono,
}

impl PendingLag {
    pub(super) fn start_offset(&self) -> Offset {
        Offset::new(self.result.start_offset)
    }

    pub(super) fn should_retry(&self, code: ErrorCode, cx: &Context<'_>) -> bool {
        code.is_retriable() && cx.now.mono < self.deadline
    }
}

impl LagQueries {
    /// Handles the offsets from a share-partition's start offset to the high watermark.
    pub(super) fn on_backlog(
        &mut self,
        pending: PendingLag,
        offsets: Result<Range<Offset>, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let done = pending.result.start_offset.saturating_add(pending.delivery_complete_count.into());
        let lag = offsets.map(|offsets| offsets.end.get().saturating_sub(done).max(0));
        self.complete(pending.entry, pending.result, lag, cx);
    }

    /// Records the lag of one partition.
    pub(super) fn complete(
        &mut self,
        entry: OffsetsEntry,
        result: PartitionResult,
        lag: Result<i64, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let result =
            PartitionResult { lag: lag.unwrap_or(-1), error_code: lag.err().map_or(0, ErrorCode::code), ..result };
        let [_, topic, partition] = entry.position;
        self.update(entry, |group| group.topics[topic].partitions[partition] = result, cx);
    }

    /// Records the outcome for one partition, and responds if it was the last.
    pub(super) fn update(&mut self, entry: OffsetsEntry, record: impl FnOnce(&mut GroupResult), cx: &mut Context<'_>) {
        if let Some(mut response) =
            self.responses.add_result(&entry.request, |it| record(&mut it.groups[entry.position[0]]))
        {
            response.groups.iter_mut().filter(|group| group.error_code != 0).for_each(|group| group.topics.clear());
            cx.respond(entry.request, response.into());
        }
    }
}
