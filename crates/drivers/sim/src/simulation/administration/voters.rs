//! Adds voters to a dynamic quorum and removes them, including its leader (KIP-853). The requests go to any controller
//! that considers itself the leader, even a deposed one.
//!
//! `wrong-voters`: the leader that has acknowledged a change, and every later leader, has it in its voter set. After
//! the faults, all controllers can be added, and every node learns of that.

use ottla_collections::OrdMap;
use ottla_engine::metadata::METADATA_TOPIC;
use ottla_protocol::messages::add_raft_voter_request::Listener;
use ottla_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use ottla_protocol::messages::describe_quorum_response::PartitionData as Quorum;
use ottla_protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, RequestBody, ResponseBody,
};

use super::super::machine::{CONTROLLER, host};
use super::super::probes::AdminRequest;
use super::super::{Anomaly, Simulation};
use crate::history::Excuse;

/// The latest change of each controller, by node id.
#[derive(Debug, Default)]
pub(super) struct VoterChanges(OrdMap<i32, Change>);

#[derive(Debug)]
struct Change {
    is_voter: bool,
    /// Counts the controller's changes.
    number: u64,
    /// The epoch of the leader that has acknowledged the change.
    acknowledged_in: Option<i32>,
}

pub(in crate::simulation) fn describe_quorum_request() -> DescribeQuorumRequest {
    let partitions = vec![PartitionData::default()];
    let topics = vec![TopicData { topic_name: METADATA_TOPIC.into(), partitions, ..Default::default() }];
    DescribeQuorumRequest { topics, ..Default::default() }
}

impl Simulation {
    /// Requests the voter set. The response may lead to a change.
    pub(super) fn describe_quorum(&mut self) {
        for at in 0..self.plan.voters {
            let leader = self.machines[at].node().and_then(|node| node.metadata_status().quorum.leader);
            if leader == Some(self.plan.node_id(at)) && !self.pauses.is_paused(at) {
                self.send_admin_request(at, AdminRequest::DescribeQuorum, 2, &describe_quorum_request().into());
            }
        }
    }

    pub(super) fn on_quorum_described(&mut self, at: usize, body: &ResponseBody) {
        let ResponseBody::DescribeQuorum(response) = body else { unreachable!("the APIs match") };
        let quorum = &response.topics[0].partitions[0];
        let epoch = quorum.leader_epoch;
        let voters: Vec<i32> = quorum.current_voters.iter().map(|voter| voter.replica_id).collect();
        let lost = self.administration.voters.0.iter().find(|(node, change)| {
            change.acknowledged_in.is_some_and(|since| since <= epoch) && voters.contains(node) != change.is_voter
        });
        let lost = lost.map(|(node, change)| (*node, format!("{change:?} of node {node}")));
        // Self-healing adds a controller again that the operator has removed, and replaces one that stays down.
        let is_exempt =
            self.history.exempts("wrong-voters", Excuse::SelfHealing, |_| self.plan.heals && lost.is_some());
        if let Some((node, change)) = lost {
            if is_exempt {
                self.administration.voters.0.entry(node).and_modify(|it| it.acknowledged_in = None);
            } else {
                self.report_once(
                    "wrong-voters",
                    &format!("the voters in epoch {epoch} are {voters:?}, despite {change}"),
                );
            }
        }

        let controller = self.probe_random.index(self.plan.voters);
        if let Some(body) = self.pick_voter_change(controller, quorum) {
            let node = self.plan.node_id(controller).get();
            let number = self.administration.voters.0.get(&node).map_or(0, |previous| previous.number + 1);
            let change = Change { is_voter: !voters.contains(&node), number, acknowledged_in: None };
            self.administration.voters.0.insert(node, change);
            self.send_admin_request(at, AdminRequest::ChangeVoter { node, epoch, number }, 0, &body);
        }
    }

    /// Returns a request that adds this controller or, less often, removes it.
    fn pick_voter_change(&mut self, controller: usize, quorum: &Quorum) -> Option<RequestBody> {
        let voter_id = self.plan.node_id(controller).get();
        if let Some(voter) = quorum.current_voters.iter().find(|it| it.replica_id == voter_id) {
            if self.is_draining || quorum.current_voters.len() == 1 || !self.probe_random.chance(1, 4) {
                return None;
            }

            let voter_directory_id = voter.replica_directory_id;
            return Some(
                RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id, ..Default::default() }.into(),
            );
        }

        let observer = quorum.observers.iter().find(|it| it.replica_id == voter_id)?;
        let name = CONTROLLER.name.to_owned();
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: 1_000,
            voter_id,
            voter_directory_id: observer.replica_directory_id,
            listeners: vec![Listener { name, host: host(controller), port: CONTROLLER.port, ..Default::default() }],
            ..Default::default()
        };
        Some(request.into())
    }

    pub(super) fn on_voter_changed(&mut self, node: i32, epoch: i32, number: u64) {
        if let Some(change) = self.administration.voters.0.get_mut(&node).filter(|it| it.number == number) {
            change.acknowledged_in = Some(epoch);
        }
    }

    /// Returns a node whose voter set lacks a controller.
    pub(super) fn find_missing_voter(&self) -> Option<Anomaly> {
        if !self.plan.changes_voters {
            return None;
        }

        self.machines.iter().find_map(|machine| {
            let quorum = machine.node()?.metadata_status().quorum;
            let detail = format!("node {} lacks a voter: {quorum:?}", machine.node_id());
            (quorum.voters != self.plan.voters).then_some(Anomaly { name: "wrong-voters", detail })
        })
    }
}
