//! Request handling: dispatch, appending the resulting records, and responding after the commit.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::{EnvelopeResponse, RequestBody, ResponseBody};
use ottla_storage_api::log::StorageError;

use super::leadership::Departure;
use super::{Controller, Operation};
use crate::api::{self, ApiError, ControllerBody, MAX_RECORDS_PER_OPERATION};
use crate::interface::controller::{ControllerRequest, ControllerResponse, Requester};
use crate::interface::effect::Effects;
use crate::interface::event::ControllerOperation;
use crate::metadata::{Image, MetadataCause};
use crate::primitives::time::{Mono, Now};
use crate::quorum::raft::{AppendError, Raft, VoterChange};

impl ControllerRequest {
    /// Builds the response that fails the whole request with `error`.
    pub(crate) fn error_response(&self, error: &ApiError) -> Option<ControllerResponse> {
        let is_not_controller = error.code == ErrorCode::NotController;
        let body = match self.from {
            // Put `NOT_CONTROLLER` on the envelope itself. The forwarding broker then retries with the next controller,
            // and the client never sees the error.
            Requester::Forwarded(_) if is_not_controller => {
                EnvelopeResponse { error_code: error.code.code(), ..Default::default() }.into()
            }
            Requester::Client(_)
            | Requester::Broker(_)
            | Requester::Node
            | Requester::Peer(_)
            | Requester::Forwarded(_) => api::error_response(&self.body, self.version, error)?,
        };
        Some(ControllerResponse { to: self.from, body })
    }
}

/// How many batches an operation may span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batches {
    /// One batch, so the operation is atomic.
    One,
    /// As many batches as needed. Used for an unbounded number of independent partition changes.
    Several,
}

impl Batches {
    /// Returns the batches for a request. One that a broker sends, or that elects leaders, can change any number of
    /// partitions.
    const fn of(request: &RequestBody) -> Self {
        let can_be_large = matches!(
            request,
            RequestBody::BrokerRegistration(_)
                | RequestBody::BrokerHeartbeat(_)
                | RequestBody::UnregisterBroker(_)
                | RequestBody::AlterPartition(_)
                | RequestBody::AssignReplicasToDirs(_)
                | RequestBody::ElectLeaders(_)
        );
        if can_be_large { Self::Several } else { Self::One }
    }
}

/// An operation that is not committed yet.
#[derive(Debug)]
pub(super) struct Pending {
    /// The offset of the operation's first record.
    pub(super) base_offset: Offset,
    /// The offset after the last record that the response depends on.
    pub(super) end_offset: Offset,
    pub(super) origin: Origin,
}

/// What has started an operation.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly all operations are requests")]
pub(super) enum Origin {
    /// A request, with the response that waits for the commit.
    Request(ControllerRequest, ResponseBody),
    /// The controller itself, for this cause.
    Controller(MetadataCause),
}

impl Pending {
    fn into_request(self) -> Option<(ControllerRequest, ResponseBody)> {
        match self.origin {
            Origin::Request(request, response) => Some((request, response)),
            Origin::Controller(_) => None,
        }
    }
}

impl Controller {
    /// Handles a request and appends the resulting records. `committed` is the image of all committed records.
    ///
    /// Returns `None` if the response is deferred, normally until the commit ([`Self::on_committed`]), or if the
    /// controller does not handle the API.
    pub(crate) fn handle(
        &mut self,
        request: ControllerRequest,
        committed: &Image,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Option<ControllerResponse> {
        let operation = Operation {
            base_offset: raft.log_end_offset(),
            now: now.mono,
            wall: now.wall,
            kraft_version: committed.kraft_version,
            is_local: matches!(request.from, Requester::Broker(_)),
        };
        self.now = now.mono;
        let recovered_broker = self.record_heartbeat(&request.body, operation);

        // These requests emit no metadata records.
        let body = ControllerBody::of(&request.body)?;
        if let ControllerBody::DescribeQuorum(body) = body {
            return Some(ControllerResponse { to: request.from, body: raft.describe(body, now).into() });
        }
        if let Some(change) = VoterChange::from_request(&request.body) {
            return self.change_voters(request, change, now, raft, effects);
        }

        if let Err(error) = raft.check_appends() {
            return request.error_response(&to_api_error(error));
        }

        let response = self.dispatch(&request, body, operation, raft);
        if core::mem::take(&mut self.needs_confirmation) {
            self.confirmation_offset = operation.base_offset;
        }
        if let Some(node) = recovered_broker {
            self.on_broker_recovered(node);
        }

        let is_for_quorum = self.voters_for_log.is_some();
        if let Some(voters) = self.voters_for_log.take() {
            raft.upgrade_kraft_version(voters, now, effects);
        }

        match self.append_emitted(Batches::of(&request.body), committed, now, raft, effects) {
            Err(error) => request.error_response(&to_api_error(error)),
            // Even a request that wrote no records must wait if it may have read uncommitted state.
            Ok(false) if self.pending.is_empty() && !is_for_quorum => {
                Some(ControllerResponse { to: request.from, body: response })
            }
            Ok(_) => {
                self.wait_for_commit(operation.base_offset, Origin::Request(request, response), raft);
                None
            }
        }
    }

    /// Appends the records emitted since the last call. Returns whether there were any.
    pub(super) fn append_emitted(
        &mut self,
        batches: Batches,
        committed: &Image,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Result<bool, AppendError> {
        self.maybe_schedule_rebalance(now.mono);
        self.schedule_balancer(now.mono);

        let base_offset = raft.log_end_offset();
        let mut records = self.take_records().into_iter();
        let has_records = records.len() > 0;

        let batch_size = if batches == Batches::Several { MAX_RECORDS_PER_OPERATION } else { usize::MAX };
        while records.len() > 0 {
            if let Err(error) = raft.append(records.by_ref().take(batch_size).collect(), now.wall, effects) {
                self.reset(committed, raft);
                self.schedule_balancer(now.mono);

                if raft.log_end_offset() > base_offset {
                    // Track the batches that were appended before the failure, because they may still commit.
                    self.wait_for_commit(base_offset, Origin::Controller(MetadataCause::Node), raft);
                }
                return Err(error);
            }
        }

        Ok(has_records)
    }

    /// Registers the records appended since `base_offset` as a pending operation.
    pub(super) fn wait_for_commit(&mut self, base_offset: Offset, origin: Origin, raft: &Raft) {
        assert!(
            self.records.is_empty(),
            "{} records of the operation at {base_offset} were not appended",
            self.records.len()
        );
        self.pending.push_back(Pending { base_offset, end_offset: raft.log_end_offset(), origin });
    }

    /// Returns when [`Self::tick`] is next due, or `None` if no timer is set.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.sessions.next_deadline(),
            self.rebalance_at,
            self.recoveries.next_deadline(),
            self.balancer.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Runs the timers that are due: session expiration, leader rebalancing, unclean recovery and self-healing.
    pub(crate) fn tick(&mut self, committed: &Image, now: Now, raft: &mut Raft, effects: &mut Effects) {
        self.now = now.mono;

        let expired = self.sessions.next_expired(now.mono, |node| self.image.is_unfenced(node));
        let is_rebalance_due = self.rebalance_at.is_some_and(|at| at <= now.mono);
        if raft.check_appends().is_err() {
            // The log does not accept appends, so defer the work. An expired session will be detected again shortly,
            // and a rebalance that is due will be rescheduled.
            if is_rebalance_due {
                self.rebalance_at = None;
                self.has_imbalance = true;
            }

            self.recoveries.postpone(now.mono);
            self.postpone_balancer(now.mono);
            return;
        }

        // This comes first, because a voter change appends its own record.
        self.tick_balancer(committed, now, raft, effects);

        let base_offset = raft.log_end_offset();
        let cause = match expired {
            Some(node) => self.fence_expired(node),
            None if is_rebalance_due => MetadataCause::Operation(ControllerOperation::LeaderRebalance),
            None => MetadataCause::Node,
        };

        if is_rebalance_due {
            self.rebalance_leaders(now.mono);
        }

        self.recover_partitions(now.mono);
        if self.append_emitted(Batches::Several, committed, now, raft, effects) == Ok(true) {
            self.wait_for_commit(base_offset, Origin::Controller(cause), raft);
        }
    }

    /// Fences a broker whose session has expired, and returns the cause of the resulting records.
    fn fence_expired(&mut self, node: NodeId) -> MetadataCause {
        self.remove_from_isrs_with_unconfirmed(node, Departure::Clean);
        self.fence_broker(node);
        self.set_crashed(node, true);

        if self.sessions.is_dead(node) { MetadataCause::ProcessDied(node) } else { MetadataCause::SessionExpired(node) }
    }

    fn dispatch(
        &mut self,
        request: &ControllerRequest,
        body: ControllerBody<'_>,
        operation: Operation,
        raft: &Raft,
    ) -> ResponseBody {
        let version = request.version;
        let quota = self.mutation_quota(request, operation.now);
        match body {
            ControllerBody::CreateTopics(r) => self.create_topics(r, &request.cause, quota).into(),
            ControllerBody::DeleteTopics(r) => self.delete_topics(r, version, operation.wall, quota).into(),
            ControllerBody::CreatePartitions(r) => self.create_partitions(r, &request.cause, quota).into(),
            ControllerBody::CreateAcls(r) => self.create_acls(r, version, &request.cause).into(),
            ControllerBody::DeleteAcls(r) => self.delete_acls(r, version).into(),
            ControllerBody::AlterUserScramCredentials(r) => self.alter_credentials(r, &request.cause).into(),
            ControllerBody::AlterClientQuotas(r) => self.alter_quotas(r, &request.cause).into(),
            ControllerBody::IncrementalAlterConfigs(r) => self.incremental_alter_configs(r, &request.cause).into(),
            ControllerBody::AlterConfigs(r) => self.alter_configs(r, &request.cause).into(),
            ControllerBody::BrokerRegistration(r) => self.register_broker(r, operation).into(),
            ControllerBody::ControllerRegistration(r) => self.register_controller(r).into(),
            ControllerBody::BrokerHeartbeat(r) => self.heartbeat(r, operation).into(),
            ControllerBody::AlterPartition(r) => self.alter_partitions(r).into(),
            ControllerBody::AssignReplicasToDirs(r) => self.assign_replicas_to_dirs(r, operation.now).into(),
            ControllerBody::AllocateProducerIds(r) => self.allocate_producer_ids(r).into(),
            ControllerBody::ElectLeaders(r) => self.elect_leaders(r, version).into(),
            ControllerBody::AlterPartitionReassignments(r) => self.alter_reassignments(r).into(),
            ControllerBody::ListPartitionReassignments(r) => self.list_reassignments(r, raft, operation.now).into(),
            ControllerBody::UnregisterBroker(r) => self.unregister_broker(r, raft, operation).into(),
            ControllerBody::UpdateFeatures(r) => {
                self.update_features(r, version, operation, raft.voters_for_upgrade()).into()
            }
            ControllerBody::DescribeQuorum(_)
            | ControllerBody::AddRaftVoter(_)
            | ControllerBody::RemoveRaftVoter(_)
            | ControllerBody::UpdateRaftVoter(_) => unreachable!("`handle` passes these requests to the quorum"),
        }
    }

    /// Returns the responses that can be sent now that all offsets below `up_to` are committed.
    pub(crate) fn on_committed(&mut self, up_to: Offset, committed: &Image) -> Vec<ControllerResponse> {
        let due = self.pending.iter().take_while(|pending| pending.end_offset <= up_to).count();
        let replies = self.pending.drain(..due).filter_map(Pending::into_request);
        let responses = replies.map(|(request, body)| ControllerResponse { to: request.from, body }).collect();
        self.maybe_share_image(committed, up_to);
        responses
    }

    /// Rolls back the operations from offset `from` after an append failed on a full disk. Returns their error
    /// responses.
    pub(crate) fn on_append_failed(
        &mut self,
        from: Offset,
        storage_error: &StorageError,
        committed: &Image,
        raft: &Raft,
    ) -> Vec<ControllerResponse> {
        let retained = self.pending.iter().take_while(|pending| pending.end_offset <= from).count();
        let failed = self.pending.split_off(retained);
        self.reset(committed, raft);

        let message = alloc::format!("The change was not written: {}", storage_error.detail);
        let error = ApiError::new(ErrorCode::KafkaStorageError, message);
        let requests = failed.into_iter().filter_map(Pending::into_request);
        requests.filter_map(|(request, _)| request.error_response(&error)).collect()
    }

    /// Consumes the controller after a loss of leadership and returns the unfinished requests, for the next controller
    /// to handle. Their records may or may not commit.
    pub(crate) fn into_pending_requests(self) -> impl Iterator<Item = ControllerRequest> {
        let uncommitted = self.pending.into_iter().filter_map(Pending::into_request).map(|(request, _)| request);
        uncommitted.chain(self.voter_changes.into_pending_requests())
    }

    /// Returns whether no operation is waiting for a commit.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }
}

/// Converts a failed append to the error for the requester.
pub(crate) fn to_api_error(error: AppendError) -> ApiError {
    match error {
        AppendError::TooLarge => ApiError::new(
            ErrorCode::PolicyViolation,
            "The change exceeds the maximum metadata batch size (8 MiB): split it into smaller requests.",
        ),
        AppendError::NotLeader => ApiError::new(ErrorCode::NotController, "This node is not the quorum leader."),
        AppendError::Offline => ApiError::new(ErrorCode::KafkaStorageError, "The metadata log directory has failed."),
        AppendError::Full => ApiError::new(ErrorCode::KafkaStorageError, "The metadata log directory is full."),
        AppendError::NotEncodable => {
            ApiError::new(ErrorCode::InvalidRequest, "The change cannot be written as metadata records.")
        }
    }
}
