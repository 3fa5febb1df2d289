//! The group coordinator, which manages the groups in every `__consumer_offsets` partition that this node leads. It
//! runs on the [coordinator runtime](crate::coordinators::shard).
//!
//! An offset commit takes effect once its record is replicated. A consumer, share or streams group applies its records
//! before replication, because each heartbeat depends on the previous one's result. Clients never see that uncommitted
//! state ([`reads`]). If the write fails, the shard is reloaded.

mod activity;
mod admin;
mod backlogs;
mod checks;
mod classic;
mod completion;
mod consumer;
mod dead_letters;
mod deleted_topics;
mod expiry;
mod group;
mod lag_responses;
mod list_offsets;
mod lookups;
mod losses;
mod members;
mod memory;
mod modern;
mod offsets;
mod outcome;
mod poll_timeouts;
mod positions;
mod reads;
mod registries;
mod replay;
pub(super) mod report;
mod runs;
mod shard;
mod share;
mod share_changes;
mod share_lag;
mod streams;
mod transactions;
mod writes;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::DeleteGroupsResponse;
use ottla_protocol::messages::SyncGroupRequest;
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_storage_api::memory::StateKind;

use crate::api::{Api, GroupBody};
use crate::calls::verifier::Verifier;
use crate::context::{Context, PartialResponses};
use crate::coordinators::shard::{Runtime, ShardHandle, ShardMemory};
use crate::interface::input::{Request, RequestId};
use crate::primitives::random::Random;
use crate::replica::{MarkerSlot, Replicas};

use backlogs::BacklogQueries;
use lag_responses::LagQueries;
use lookups::Lookups;
use poll_timeouts::PollTimeouts;
use reads::DeferredRead;
use runs::Runs;
use shard::GroupShard;
use share_changes::ShareChanges;
use transactions::UnverifiedCommit;

/// The state of all groups that this node coordinates.
pub(crate) type GroupCoordinator = Runtime<GroupShard>;

/// The handle through which an operation accesses the groups of one shard.
type Groups<'a> = ShardHandle<'a, GroupShard>;

/// The state that is not specific to a shard.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The random source for member ids.
    ids: Random,
    /// The group of each parked JoinGroup or SyncGroup request.
    parked: OrdMap<RequestId, Arc<str>>,
    deletions: PartialResponses<RequestId, DeleteGroupsResponse>,
    reads: PartialResponses<RequestId, DeferredRead>,
    unverified: OrdMap<RequestId, UnverifiedCommit>,
    /// The results of transaction marker writes, kept until the broker collects them.
    marker_results: Vec<(MarkerSlot, Result<(), ErrorCode>)>,
    pub(crate) member_memory: ShardMemory,
    pub(crate) offset_memory: ShardMemory,
    /// A streams group and the internal topics that it needs, kept until the broker collects them.
    topics_to_create: Option<(Arc<str>, Vec<CreatableTopic>)>,
    share_changes: ShareChanges,
    lag: LagQueries,
    backlogs: BacklogQueries,
    pub(crate) poll_timeouts: PollTimeouts,
    pub(crate) lookups: Lookups,
    runs: Runs,
}

impl Shared {
    /// Generates a unique id for a new member.
    fn new_member_uuid(&mut self) -> Uuid {
        Uuid::random(|| (u128::from(self.ids.next_u64()) << 64) | u128::from(self.ids.next_u64()))
    }
}

impl GroupCoordinator {
    pub(crate) fn new(seed: u128) -> Self {
        Self::with_shared(Shared {
            ids: Random::stream(seed, "group member ids"),
            parked: OrdMap::new(),
            deletions: PartialResponses::default(),
            reads: PartialResponses::default(),
            unverified: OrdMap::new(),
            marker_results: Vec::new(),
            member_memory: ShardMemory::new(StateKind::GroupMembers),
            offset_memory: ShardMemory::new(StateKind::Offsets),
            topics_to_create: None,
            share_changes: ShareChanges::default(),
            lag: LagQueries::default(),
            backlogs: BacklogQueries::default(),
            poll_timeouts: PollTimeouts::default(),
            lookups: Lookups::default(),
            runs: Runs::default(),
        })
    }

    /// Returns whether any writes, operations, queries or results wait for the end of the step.
    pub(crate) fn has_queued_work(&self) -> bool {
        let Shared { share_changes, backlogs, marker_results, .. } = &self.shared;
        self.has_unflushed_writes()
            || share_changes.has_unsubmitted()
            || backlogs.has_unsent()
            || !marker_results.is_empty()
    }

    /// Handles a group API request.
    pub(crate) fn handle(
        &mut self,
        request: &Request,
        body: GroupBody,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        match body {
            GroupBody::JoinGroup(body) => self.serve(request, &body, &body.group_id, classic::join, cx),
            GroupBody::SyncGroup(body) => self.sync_group(request, &body, cx),
            GroupBody::Heartbeat(body) => self.heartbeat(request, &body, cx),
            GroupBody::LeaveGroup(body) => self.serve(request, &body, &body.group_id, classic::leave, cx),
            GroupBody::ConsumerGroupHeartbeat(body) => self.consumer_heartbeat(request, &body, cx),
            GroupBody::OffsetCommit(body) => self.commit_offsets(request, body, cx),
            GroupBody::TxnOffsetCommit(body) => {
                self.commit_transactional_offsets(request, body, replicas, verifier, cx)
            }
            GroupBody::OffsetFetch(body) => self.fetch_offsets(request, &body, cx),
            GroupBody::OffsetDelete(body) => self.serve(request, &body, &body.group_id, offsets::delete, cx),
            GroupBody::DescribeGroups(body) => self.describe_groups(request, &body, cx),
            GroupBody::ConsumerGroupDescribe(body) => self.describe_consumer_groups(request, &body, cx),
            GroupBody::StreamsGroupHeartbeat(body) => self.streams_heartbeat(request, &body, cx),
            GroupBody::StreamsGroupDescribe(body) => self.describe_streams_groups(request, &body, cx),
            GroupBody::StreamsGroupTopologyDescriptionUpdate(body) => streams::update_description(request, &body, cx),
            GroupBody::ListGroups(body) => self.list_groups(request, &body, cx),
            GroupBody::DeleteGroups(body) => self.delete_groups(request, &body, cx),
            GroupBody::ShareGroupHeartbeat(body) => self.share_heartbeat(request, &body, cx),
            GroupBody::ShareGroupDescribe(body) => self.describe_share_groups(request, &body, cx),
            GroupBody::DescribeShareGroupOffsets(body) => self.describe_share_offsets(request, &body, cx),
            GroupBody::AlterShareGroupOffsets(body) => {
                self.change_share_offsets(request, &body, &body.group_id, share::alter_offsets, cx)
            }
            GroupBody::DeleteShareGroupOffsets(body) => {
                self.change_share_offsets(request, &body, &body.group_id, share::delete_offsets, cx)
            }
        }
    }

    /// Runs a handler on the shard of one group, and sends an error response if the handler fails.
    fn serve<A: Api>(
        &mut self,
        request: &Request,
        body: &A,
        group_id: &str,
        handler: impl FnOnce(&mut Groups<'_>, &Request, &A, &mut Context<'_>) -> Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let result = check_group_id(group_id)
            .and_then(|()| self.execute(group_id, cx, |groups, cx| handler(groups, request, body, cx)));
        if let Err(code) = result {
            self.reject(request, body, group_id, code, cx);
        }
    }

    fn sync_group(&mut self, request: &Request, body: &SyncGroupRequest, cx: &mut Context<'_>) {
        let result = check_group_id(&body.group_id)
            .and_then(|()| self.execute(&body.group_id, cx, |groups, cx| classic::sync(groups, request, body, cx)));

        if let Err(code) = result {
            // Java clients fail if this request gets COORDINATOR_LOAD_IN_PROGRESS (KAFKA-21468).
            let is_loading = cx.coordinator_error(code) == ErrorCode::CoordinatorLoadInProgress;
            let code = if is_loading { ErrorCode::RebalanceInProgress } else { code };
            self.reject(request, body, &body.group_id, code, cx);
        }
    }

    /// Drops a request whose client has disconnected.
    pub(crate) fn cancel_request(&mut self, request: RequestId, cx: &mut Context<'_>) {
        self.shared.deletions.remove(&request);
        self.shared.reads.remove(&request);
        self.shared.unverified.remove(&request);

        let Some(id) = self.shared.parked.remove(&request) else { return };
        // Ignore the error: a shard that is no longer active has no parked requests.
        let _ = self.execute(&id, cx, |groups, cx| {
            if let Some(group) = groups.state.classic_mut(&id) {
                group.cancel_request(request, cx.now);
            }
            groups.reschedule(&id);
            Ok(())
        });
    }
}

const fn check_group_id(id: &str) -> Result<(), ErrorCode> {
    if id.is_empty() { Err(ErrorCode::InvalidGroupId) } else { Ok(()) }
}
