//! Keeps a node that has lost its disk from running a second cluster at the address of its first (ADR 0045).
//!
//! With an empty disk, a cluster's first node looks like a new one, and its settings name no other node. But the other
//! nodes keep calling its controller address. So it listens for a moment before it founds a cluster:
//!
//! | call | while it listens | after it has founded a cluster, and is its only voter |
//! |---|---|---|
//! | none | it founds a cluster | |
//! | from a leader | [`RaftEvent::Claimed`], and it rejoins | [`RaftEvent::Claimed`], and it stops |
//! | from another member | it waits for a leader, and fails if none calls | nothing, because that cluster may be gone |

use alloc::format;
use alloc::string::String;

use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::RequestBody;

use super::peers::ReplicaKey;
use super::{Fatal, Raft, RaftEvent, messages};
use crate::interface::effect::{Claim, Effects};
use crate::primitives::time::{Mono, Now};

/// How long a new node listens, in ms. The members of a quorum repeat a failed call several times within it.
const LISTEN_MS: i64 = 200;
/// How long it waits for a leader once another member has called, in ms. That covers several elections.
const AWAIT_LEADER_MS: i64 = 15_000;

/// The state of a member that listens before it founds a cluster. Its role is still `Starting`.
#[derive(Debug)]
pub(super) struct Founding {
    pub(super) deadline: Mono,
    /// The id of the cluster that has called.
    caller: Option<String>,
}

impl Raft {
    /// Starts to listen if this member has nothing but its own address. Returns whether it has.
    pub(super) fn begin_founding(&mut self, now: Now) -> bool {
        let knows_nobody = self.voters.current().is_empty() && self.setup.bootstrap.is_empty();
        if self.setup.may_be_called && knows_nobody && self.log.is_new() && !self.is_recovering() {
            self.founding = Some(Founding { deadline: now.mono.plus_ms(LISTEN_MS), caller: None });
        }
        self.founding.is_some()
    }

    pub(super) fn tick_founding(&mut self, now: Now, effects: &mut Effects) {
        let Some(founding) = self.founding.take_if(|founding| founding.deadline <= now.mono) else { return };
        let result = match founding.caller {
            None => self.finish_startup(now, effects),
            Some(cluster_id) => Err(Fatal(format!(
                "this node's data directory is empty, but nodes of cluster {cluster_id} call it at its controller \
                 address, so it does not create a cluster. That cluster has no leader from which to copy the data. If \
                 this node's disk is only missing, mount it. Otherwise start the other voters, or see \
                 `ottla docs troubleshoot/quorum` if most of them are lost. To create a new cluster instead, stop \
                 those nodes first"
            ))),
        };

        if let Err(fatal) = result {
            self.events.push_back(RaftEvent::Failed(fatal));
        }
    }

    /// Looks for signs that a request is meant for the node that had this address before.
    pub(super) fn check_caller(&mut self, now: Now, body: &RequestBody) {
        if !self.setup.may_be_called {
            return;
        }

        if let Some(claim) = self.read_claim(body) {
            if self.founding.is_some() || self.is_only_voter() {
                self.events.push_back(RaftEvent::Claimed(claim));
            }
        } else if let Some(cluster_id) = Self::existing_cluster_of(body)
            && let Some(founding) = &mut self.founding
            && founding.caller.is_none()
        {
            *founding = Founding { deadline: now.mono.plus_ms(AWAIT_LEADER_MS), caller: Some(cluster_id) };
        }
    }

    /// Returns the claim of a leader whose voter has this node's id, but not its data.
    fn read_claim(&self, body: &RequestBody) -> Option<Claim> {
        let RequestBody::BeginQuorumEpoch(request) = body else { return None };
        let directory = request.topics.first()?.partitions.first()?.voter_directory_id;
        let voter = ReplicaKey { id: NodeId::new(request.voter_id), directory };
        let cluster_id = request.cluster_id.clone()?;

        let has_other_data =
            self.founding.is_some() || cluster_id != self.setup.cluster_id || !voter.matches(self.me());
        if voter.id != self.setup.node || !has_other_data {
            return None;
        }

        let leader = messages::parse_begin_epoch(request)?.endpoint?;
        Some(Claim { cluster_id, leader })
    }

    /// Returns the cluster of the requester, unless that is a new node which waits for this one's cluster.
    #[expect(clippy::wildcard_enum_match_arm, reason = "a member that looks for its leader sends no other request")]
    fn existing_cluster_of(body: &RequestBody) -> Option<String> {
        match body {
            RequestBody::Vote(request) => request.cluster_id.clone(),
            RequestBody::BeginQuorumEpoch(request) => request.cluster_id.clone(),
            RequestBody::Fetch(request) if messages::parse_fetch_request(request)?.log_end.offset > Offset::ZERO => {
                request.cluster_id.clone()
            }
            _ => None,
        }
    }

    /// Returns whether a member of an existing cluster has called while this one listens.
    pub(super) fn is_called(&self) -> bool {
        self.founding.as_ref().is_some_and(|founding| founding.caller.is_some())
    }
}
