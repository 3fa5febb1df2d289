//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853). The Raft leader performs the change; this module holds
//! the requests until the change finishes.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::voters_record::Endpoint;
use ottla_protocol::messages::{
    AddRaftVoterResponse, RemoveRaftVoterResponse, RequestBody, ResponseBody, UpdateRaftVoterResponse,
    update_raft_voter_response,
};

use super::Controller;
use crate::api::ApiError;
use crate::interface::controller::{ControllerRequest, ControllerResponse};
use crate::interface::effect::Effects;
use crate::primitives::time::Now;
use crate::quorum::raft::Raft;
use crate::quorum::raft::VoterChange;
use crate::quorum::raft::voter_changes::VoterChangeError;

/// Requests waiting for the outcome of a voter change.
#[derive(Debug, Default)]
pub(super) struct VoterChanges {
    waiting: OrdMap<u64, ControllerRequest>,
    last: u64,
}

impl Controller {
    /// Submits a voter change to the Raft layer. Unless the request is rejected immediately,
    /// [`Self::on_voters_changed`] returns the response.
    pub(super) fn change_voters(
        &mut self,
        request: ControllerRequest,
        mut change: VoterChange,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Option<ControllerResponse> {
        if cluster_id_of(&request.body).is_some_and(|named| *named != self.config.cluster_id) {
            let message = alloc::format!(
                "The request's cluster id does not match this cluster's id, {}.",
                self.config.cluster_id
            );
            return request.error_response(&ApiError::new(ErrorCode::InconsistentClusterId, message));
        }

        if let VoterChange::Add { voter, .. } = &mut change {
            let node = NodeId::new(voter.voter_id);
            if self.settings.decommissioning.contains(&node)
                || self.settings.has_removed([&voter.voter_directory_id].into_iter())
            {
                let message = alloc::format!("Node {node} has been removed from the cluster, or is being removed.");
                return request.error_response(&ApiError::new(ErrorCode::InvalidRequest, message));
            }

            // Unlike in Apache Kafka, the listeners are optional, because a client of the brokers cannot look them up.
            if voter.endpoints.is_empty() {
                voter.endpoints = self.registered_endpoints(node).unwrap_or_default();
            }
        }

        let number = self.submit_voter_change(change, now, raft, effects);
        self.voter_changes.waiting.insert(number, request);
        None
    }

    /// Returns the number under which the outcome is reported.
    pub(super) fn submit_voter_change(
        &mut self,
        change: VoterChange,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> u64 {
        self.voter_changes.last += 1;
        raft.change_voters(now, self.voter_changes.last, change, effects);
        self.voter_changes.last
    }

    /// Returns the listeners of a node that has registered as a controller, and has not come back as only a broker.
    pub(super) fn registered_endpoints(&self, node: NodeId) -> Option<Vec<Endpoint>> {
        let controller = self.image.controllers.get(&node)?;
        if self.image.brokers.get(&node).is_some_and(|broker| broker.incarnation_id != controller.incarnation_id) {
            return None;
        }

        let listeners = controller.end_points.iter();
        let endpoints = listeners.map(|listener| Endpoint {
            name: listener.name.clone(),
            host: listener.host.clone(),
            port: listener.port,
            ..Default::default()
        });
        Some(endpoints.collect())
    }

    /// Builds the response for a finished voter change.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only voter change requests are queued")]
    pub(crate) fn on_voters_changed(
        &mut self,
        number: u64,
        outcome: Result<(), VoterChangeError>,
        epoch: i32,
    ) -> Option<ControllerResponse> {
        let request = self.voter_changes.waiting.remove(&number)?;
        if let Err(VoterChangeError { code, message }) = outcome {
            return request.error_response(&ApiError::new(code, message));
        }

        let body = match &request.body {
            RequestBody::RemoveRaftVoter(_) => {
                RemoveRaftVoterResponse { error_message: None, ..Default::default() }.into()
            }
            RequestBody::UpdateRaftVoter(_) => self.update_voter_response(epoch),
            _ => AddRaftVoterResponse { error_message: None, ..Default::default() }.into(),
        };
        Some(ControllerResponse { to: request.from, body })
    }

    /// Builds an UpdateRaftVoter response, which includes the leader's endpoint.
    fn update_voter_response(&self, epoch: i32) -> ResponseBody {
        let local_listener = self.config.listeners.iter().find(|listener| listener.is_controller);
        let (host, port) = local_listener.map(crate::config::Listener::endpoint).unwrap_or_default();
        let current_leader = update_raft_voter_response::CurrentLeader {
            leader_id: self.node().get(),
            leader_epoch: epoch,
            host,
            port: port.into(),
            ..Default::default()
        };
        UpdateRaftVoterResponse { current_leader, ..Default::default() }.into()
    }
}

impl VoterChanges {
    /// Returns the unfinished requests after a loss of leadership.
    pub(super) fn into_pending_requests(self) -> impl Iterator<Item = ControllerRequest> {
        self.waiting.into_values()
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "only voter change requests reach this function")]
const fn cluster_id_of(body: &RequestBody) -> Option<&alloc::string::String> {
    match body {
        RequestBody::AddRaftVoter(it) => it.cluster_id.as_ref(),
        RequestBody::RemoveRaftVoter(it) => it.cluster_id.as_ref(),
        RequestBody::UpdateRaftVoter(it) => it.cluster_id.as_ref(),
        _ => None,
    }
}
