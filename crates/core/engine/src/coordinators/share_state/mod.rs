//! The share coordinator (KIP-932), which stores the delivery state of the share-partitions in every
//! `__share_group_state` partition that this node leads. It runs on the [coordinator runtime](super::shard).
//!
//! Its clients are brokers, through their [persister](crate::calls::persister). The group coordinator initializes and
//! deletes the state of a share-partition, and the partition's leader reads and writes it. A new *state epoch* fences
//! the leader's cached state when the offsets are reset, and a new *leader epoch* fences the previous leader.

mod batches;
mod cleanup;
mod record;
mod shard;

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};

use crate::api::ShareStateBody;
use crate::calls::persister::StoredState;
use crate::calls::persister::messages::{self, PartitionResult};
use crate::context::{Context, PartialResponses};
use crate::coordinators::shard::Runtime;
use crate::coordinators::survey::Survey;
use crate::interface::input::RequestId;
use crate::metadata::SharePartitionKey;

use shard::{Completion, ShareShard};

/// The state of all share-partitions that this node coordinates.
pub(crate) type ShareCoordinator = Runtime<ShareShard>;

impl ShareCoordinator {
    pub(crate) fn new() -> Self {
        Self::with_shared(shard::Shared { responses: PartialResponses::default(), prunable: Vec::new() })
    }

    /// Handles a request of one of the five persister APIs. Its partitions may belong to different shards.
    pub(crate) fn handle(&mut self, request: RequestId, body: ShareStateBody, cx: &mut Context<'_>) {
        let (api, group, operations) = messages::parse_request(body);
        let results: Vec<PartitionResult> = operations.iter().map(|it| (it.0, Ok(StoredState::default()))).collect();
        if let Some((api, results)) = self.shared.responses.insert(request, (api, results), operations.len()) {
            cx.respond(request, api.response(&results));
        }

        for (index, (log, operation)) in operations.into_iter().enumerate() {
            let key = SharePartitionKey { group: group.clone(), log };
            let is_key_valid = !group.is_empty() && log.partition.get() >= 0;
            let result = if is_key_valid && let Some(operation) = operation {
                self.execute(&key.coordinator_key(), cx, |shard, cx| {
                    cx.image.partition(log).ok_or(ErrorCode::UnknownTopicOrPartition)?;
                    shard.start(Completion { request, index, key, api, error: None }, operation, cx);
                    Ok(())
                })
            } else {
                Err(ErrorCode::InvalidRequest)
            };

            if let Err(code) = result {
                self.shared.respond(request, index, Err(code), cx);
            }
        }
    }

    /// Deletes the state of the share-partitions whose topic no longer exists.
    pub(crate) fn on_topic_deleted(&mut self, cx: &mut Context<'_>) {
        for log in self.shards().map(|(log, _)| log).collect::<Vec<_>>() {
            // Ignore the error: the node is stopping, and the shard's next leader deletes the state when it loads.
            let _ = self.execute_on(log, cx, |shard, cx| shard.delete_orphans(cx));
        }
    }

    /// Adds the start offsets of one shard to a survey. Returns `false` if the shard is not active, or the step has
    /// done enough work.
    pub(crate) fn survey(&mut self, shard: LogId, survey: &mut Survey<'_>, cx: &mut Context<'_>) -> bool {
        self.execute_on(shard, cx, |shard, cx| shard.survey(survey, cx)).unwrap_or(false)
    }

    /// Cleans up a shard whose log has rolled. On a full disk, segments are small, and cannot wait for the timers.
    pub(crate) fn on_rolled(&mut self, log: LogId, cx: &mut Context<'_>) {
        // Ignore the error: the log is not that of an active shard.
        let _ = self.execute_on(log, cx, |shard, cx| {
            shard.prune(cx);
            shard.write_cold_snapshots(cx);
        });
    }

    /// Returns whether any writes or logs to prune wait for the end of the step.
    pub(crate) const fn has_queued_work(&self) -> bool {
        self.has_unflushed_writes() || !self.shared.prunable.is_empty()
    }

    /// Takes the logs to prune, each with its new log start offset.
    pub(crate) fn take_prunable(&mut self) -> Vec<(LogId, Offset)> {
        core::mem::take(&mut self.shared.prunable)
    }
}
