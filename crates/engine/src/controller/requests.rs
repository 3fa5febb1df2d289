//! From a request to the controller to its answer.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::StorageFault;
use ottla_protocol::messages::{EnvelopeResponse, RequestBody, ResponseBody};

use super::refusal::refuse;
use super::{Controller, MAX_RECORDS_PER_OPERATION, Operation};
use crate::effect::Effects;
use crate::input::RequestId;
use crate::metadata::{Cause, Image, Refusal};
use crate::raft::voter_changes::VoterChange;
use crate::raft::{AppendRefusal, Raft};
use crate::time::{Mono, Now};

/// Whose request it is, and so where the answer goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Asker {
    /// A client's, which its broker passes on.
    Client(RequestId),
    /// This node's broker's own, by its number.
    Broker(u64),
    /// This node's own, as a controller that does not lead.
    Node,
    /// Another node's, at the controller's listener.
    Peer(RequestId),
    /// A client's, which the broker of another node passes on in an envelope.
    Forwarded(Forwarded),
}

/// A client's request in an Envelope (KIP-590).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Forwarded {
    /// The request that is the envelope.
    pub(crate) envelope: RequestId,
    /// The client's own number of its request. The answer inside has the same.
    pub(crate) correlation_id: i32,
    /// The version that the client speaks.
    pub(crate) version: i16,
}

/// What the controller is asked for.
#[derive(Debug, Clone)]
pub(crate) struct ControllerRequest {
    pub(crate) from: Asker,
    /// Why it is asked.
    pub(crate) cause: Cause,
    /// The version of the API that the answer must fit.
    pub(crate) version: i16,
    pub(crate) body: RequestBody,
}

impl ControllerRequest {
    /// The answer that refuses all of it.
    pub(crate) fn refuse(&self, refusal: &Refusal) -> Option<ControllerResponse> {
        let is_elsewhere = refusal.code == ErrorCode::NotController;
        let body = match self.from {
            // The broker reads this on the envelope itself, and asks the next controller. The client hears nothing of it.
            Asker::Forwarded(_) if is_elsewhere => {
                EnvelopeResponse { error_code: refusal.code.code(), ..Default::default() }.into()
            }
            Asker::Client(_) | Asker::Broker(_) | Asker::Node | Asker::Peer(_) | Asker::Forwarded(_) => {
                refuse(&self.body, self.version, refusal)?
            }
        };
        Some(ControllerResponse { to: self.from, body })
    }
}

/// What the controller answers.
#[derive(Debug, Clone)]
pub(crate) struct ControllerResponse {
    pub(crate) to: Asker,
    pub(crate) body: ResponseBody,
}

/// How many batches an operation may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batches {
    /// One: it comes to be as a whole or not at all.
    One,
    /// As many as it needs. For changes of any number of partitions, each of which is right by itself.
    Several,
}

/// An operation that is not committed yet.
#[derive(Debug)]
pub(super) struct Pending {
    /// The offset of the first record that was decided on for it.
    base_offset: Offset,
    /// The offset after the last record that the answer is based on.
    end_offset: Offset,
    /// Who waits for it, and the answer; or why it was decided on without a request.
    reply: Result<(ControllerRequest, ResponseBody), Cause>,
}

impl Pending {
    fn refuse(&self, refusal: &Refusal) -> Option<ControllerResponse> {
        self.reply.as_ref().ok().and_then(|(request, _)| request.refuse(refusal))
    }
}

impl Controller {
    /// Whether requests of this API are for the controller.
    #[must_use]
    pub(crate) const fn serves(body: &RequestBody) -> bool {
        matches!(
            body,
            RequestBody::CreateTopics(_)
                | RequestBody::DeleteTopics(_)
                | RequestBody::CreatePartitions(_)
                | RequestBody::IncrementalAlterConfigs(_)
                | RequestBody::AlterConfigs(_)
                | RequestBody::DescribeQuorum(_)
                | RequestBody::ElectLeaders(_)
                | RequestBody::AlterPartitionReassignments(_)
                | RequestBody::ListPartitionReassignments(_)
                | RequestBody::UnregisterBroker(_)
                | RequestBody::UpdateFeatures(_)
                | RequestBody::AddRaftVoter(_)
                | RequestBody::RemoveRaftVoter(_)
        )
    }

    /// Whether requests of this API from other nodes are for the controller.
    #[must_use]
    pub(crate) const fn serves_peers(body: &RequestBody) -> bool {
        Self::serves(body)
            || matches!(
                body,
                RequestBody::BrokerRegistration(_)
                    | RequestBody::BrokerHeartbeat(_)
                    | RequestBody::ControllerRegistration(_)
                    | RequestBody::AlterPartition(_)
                    | RequestBody::AssignReplicasToDirs(_)
                    | RequestBody::AllocateProducerIds(_)
                    | RequestBody::UpdateRaftVoter(_)
            )
    }

    /// Decides on a request, and appends what it decided. `None`: the answer comes with the commit
    /// ([`Self::on_committed`]). `committed` is the image that the committed records add up to.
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
            kraft_version: committed.kraft_version,
            is_own: matches!(request.from, Asker::Broker(_)),
        };
        self.note_contact(&request.body, operation);
        if let RequestBody::DescribeQuorum(body) = &request.body {
            let body = raft.describe(body, now).into();
            return Some(ControllerResponse { to: request.from, body });
        }
        if let Some(change) = VoterChange::asked_by(&request.body) {
            return self.change_voters(request, change, now, raft, effects);
        }
        if let Err(why) = raft.check_appends() {
            return request.refuse(&refusal_of(why));
        }
        let answer = if let RequestBody::UpdateFeatures(body) = &request.body {
            self.update_features(body, request.version, operation, raft.voters_for_log()).into()
        } else {
            self.decide(&request, operation)?
        };
        let is_for_quorum = self.voters_for_log.is_some();
        if let Some(voters) = self.voters_for_log.take() {
            raft.raise_kraft_version(voters, now, effects);
        }
        let base_offset = operation.base_offset;
        let can_be_large = matches!(
            request.body,
            RequestBody::BrokerRegistration(_) | RequestBody::BrokerHeartbeat(_) | RequestBody::ElectLeaders(_)
        );
        let batches = if can_be_large { Batches::Several } else { Batches::One };
        match self.append_decided(batches, committed, now, raft, effects) {
            Err(why) => request.refuse(&refusal_of(why)),
            // Without records of its own, an answer may still be based on some that are on their way.
            Ok(false) if self.pending.is_empty() && !is_for_quorum => {
                Some(ControllerResponse { to: request.from, body: answer })
            }
            Ok(_) => {
                self.wait_for_commit(base_offset, Ok((request, answer)), raft);
                None
            }
        }
    }

    /// Appends what was decided on since the last call. Returns whether there was anything.
    pub(super) fn append_decided(
        &mut self,
        batches: Batches,
        committed: &Image,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Result<bool, AppendRefusal> {
        self.expect_imbalance(now.mono);
        let base_offset = raft.log_end_offset();
        let mut records = self.take_records();
        let is_any = !records.is_empty();
        while !records.is_empty() {
            let rest = match batches {
                Batches::One => Vec::new(),
                Batches::Several => records.split_off(records.len().min(MAX_RECORDS_PER_OPERATION)),
            };
            if let Err(why) = raft.append(records, now.wall, effects) {
                self.reset(committed, raft);
                if raft.log_end_offset() > base_offset {
                    // The batches before this one are on their way.
                    self.wait_for_commit(base_offset, Err(Cause::Node), raft);
                }
                return Err(why);
            }
            records = rest;
        }
        Ok(is_any)
    }

    /// What was appended from this offset on is not committed yet.
    pub(super) fn wait_for_commit(
        &mut self,
        base_offset: Offset,
        reply: Result<(ControllerRequest, ResponseBody), Cause>,
        raft: &Raft,
    ) {
        self.pending.push_back(Pending { base_offset, end_offset: raft.log_end_offset(), reply });
    }

    /// When [`Self::tick`] is wanted; `None` while nothing waits for a time.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        [self.sessions.next_deadline(), self.balance_at, self.recoveries.next_deadline()].into_iter().flatten().min()
    }

    /// Does what is due.
    pub(crate) fn tick(&mut self, committed: &Image, now: Now, raft: &mut Raft, effects: &mut Effects) {
        let silent = self.sessions.next_expired(now.mono, |node| self.image.is_unfenced(node));
        let is_balance_due = self.balance_at.is_some_and(|at| at <= now.mono);
        if raft.check_appends().is_err() {
            // A silent broker is found again a moment later. Leaders can wait.
            self.balance_at = self.balance_at.filter(|_| !is_balance_due);
            self.has_imbalance |= is_balance_due;
            self.recoveries.postpone(now.mono);
            return;
        }
        let base_offset = raft.log_end_offset();
        let mut cause = Cause::Node;
        if let Some(silent) = silent {
            cause = if self.sessions.is_gone(silent) { Cause::Death(silent) } else { Cause::Silence(silent) };
            // After an ordinary failover, live brokers may not have sent a heartbeat yet when a death is detected.
            if !self.sessions.is_gone(silent) {
                self.leave_isrs_with_unconfirmed(silent, false);
            }
            self.fence_broker(silent);
        }
        if is_balance_due {
            self.balance_leaders(now.mono);
        }
        self.recover_partitions(now.mono);
        if self.append_decided(Batches::Several, committed, now, raft, effects) == Ok(true) {
            self.wait_for_commit(base_offset, Err(cause), raft);
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the APIs of the controller")]
    fn decide(&mut self, request: &ControllerRequest, operation: Operation) -> Option<ResponseBody> {
        Some(match &request.body {
            RequestBody::CreateTopics(r) => ResponseBody::CreateTopics(self.create_topics(r)),
            RequestBody::DeleteTopics(r) => ResponseBody::DeleteTopics(self.delete_topics(r, request.version)),
            RequestBody::CreatePartitions(r) => ResponseBody::CreatePartitions(self.create_partitions(r)),
            RequestBody::IncrementalAlterConfigs(r) => {
                ResponseBody::IncrementalAlterConfigs(self.incremental_alter_configs(r))
            }
            RequestBody::AlterConfigs(r) => ResponseBody::AlterConfigs(self.alter_configs(r)),
            RequestBody::BrokerRegistration(r) => ResponseBody::BrokerRegistration(self.register_broker(r, operation)),
            RequestBody::ControllerRegistration(r) => ResponseBody::ControllerRegistration(self.register_controller(r)),
            RequestBody::BrokerHeartbeat(r) => ResponseBody::BrokerHeartbeat(self.heartbeat(r, operation)),
            RequestBody::AlterPartition(r) => ResponseBody::AlterPartition(self.alter_partitions(r)),
            RequestBody::AssignReplicasToDirs(r) => ResponseBody::AssignReplicasToDirs(self.assign_replicas_to_dirs(r)),
            RequestBody::AllocateProducerIds(r) => ResponseBody::AllocateProducerIds(self.allocate_producer_ids(r)),
            RequestBody::ElectLeaders(r) => self.elect_leaders(r, request.version).into(),
            RequestBody::AlterPartitionReassignments(r) => self.alter_reassignments(r).into(),
            RequestBody::ListPartitionReassignments(r) => self.list_reassignments(r).into(),
            RequestBody::UnregisterBroker(r) => self.unregister_broker(r).into(),
            _ => return None,
        })
    }

    /// Why the record at this offset was appended.
    pub(crate) fn cause_of(&self, offset: Offset) -> Cause {
        let is_its_own = |pending: &&Pending| (pending.base_offset..pending.end_offset).contains(&offset);
        match self.pending.iter().find(is_its_own).map(|pending| &pending.reply) {
            Some(Ok((request, _))) => request.cause.clone(),
            Some(Err(cause)) => cause.clone(),
            None => Cause::Node,
        }
    }

    /// Everything below is committed: the answers that waited for it.
    pub(crate) fn on_committed(&mut self, up_to: Offset, committed: &Image) -> Vec<ControllerResponse> {
        let due = self.pending.iter().take_while(|pending| pending.end_offset <= up_to).count();
        let replies = self.pending.drain(..due).filter_map(|pending| pending.reply.ok());
        let answers = replies.map(|(request, body)| ControllerResponse { to: request.from, body }).collect();
        self.share_copies(committed, up_to);
        answers
    }

    /// The log had no space for what was decided on from this offset on: it is refused, as if it had never been decided on.
    pub(crate) fn on_refused(
        &mut self,
        from: Offset,
        fault: &StorageFault,
        committed: &Image,
        raft: &Raft,
    ) -> Vec<ControllerResponse> {
        let kept = self.pending.iter().take_while(|pending| pending.end_offset <= from).count();
        let refused = self.pending.split_off(kept);
        self.reset(committed, raft);
        let message = alloc::format!("The change was not written: {}", fault.detail);
        let refusal = Refusal::new(ErrorCode::KafkaStorageError, message);
        refused.iter().filter_map(|pending| pending.refuse(&refusal)).collect()
    }

    /// This node leads no more. What was decided on may be committed or not: returns the requests that the next controller has to answer.
    pub(crate) fn end(self) -> impl Iterator<Item = ControllerRequest> {
        let decided = self.pending.into_iter().filter_map(|pending| Some(pending.reply.ok()?.0));
        decided.chain(self.voter_changes.end())
    }

    /// No answer waits for a commit.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }
}

/// What is said when nothing was appended.
pub(crate) fn refusal_of(why: AppendRefusal) -> Refusal {
    match why {
        AppendRefusal::TooLarge => Refusal::new(
            ErrorCode::PolicyViolation,
            "The change is larger than one batch of the metadata log can be (8 MiB): make it in parts.",
        ),
        AppendRefusal::NotLeader => Refusal::new(ErrorCode::NotController, "This node does not lead the quorum."),
        AppendRefusal::Offline => {
            Refusal::new(ErrorCode::KafkaStorageError, "The log folder that holds the metadata log has failed.")
        }
        AppendRefusal::Full => {
            Refusal::new(ErrorCode::KafkaStorageError, "The log folder that holds the metadata log is full.")
        }
        AppendRefusal::NotEncodable => {
            Refusal::new(ErrorCode::InvalidRequest, "The change cannot be written as metadata records.")
        }
    }
}
