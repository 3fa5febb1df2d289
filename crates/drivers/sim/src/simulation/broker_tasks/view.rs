//! Reads what the commands read, in their order: the controller's status, the quorum, and then the metadata of any
//! broker. Each part may be outdated.

use ottla_engine::metadata::{ConfigResource, Image};
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::tags::{BALANCER_STATUS_TAG, HUNG_DISK_TAG, WANTS_BALANCER_STATUS_TAG};
use ottla_protocol::messages::describe_quorum_response::PartitionData as Quorum;
use ottla_protocol::messages::{ListPartitionReassignmentsRequest, ResponseBody};

use super::super::Simulation;
use super::super::administration::describe_quorum_request;
use super::super::machine::ADMIN;
use super::super::probes::Purpose;

/// A voter is failing if its last fetch is older than this, in ms.
const MAX_SILENCE_MS: i64 = 2_000;

/// What the operator has read.
pub(super) struct View {
    pub(super) status: BalancerStatus,
    pub(super) voters: Vec<i32>,
    /// The voters that are down, or have a hung disk.
    pub(super) failing_voters: Vec<i32>,
    pub(super) image: Image,
}

impl View {
    /// Returns a topic's `min.insync.replicas`. No simulated node has a static value.
    pub(super) fn min_insync_replicas(&self, topic: &str) -> usize {
        let layers = [ConfigResource::topic(topic), ConfigResource::cluster()];
        let value = layers.iter().find_map(|layer| self.image.configs.get(layer).get("min.insync.replicas"));
        value.map_or(1, |value| value.parse().expect("the controller has validated the config"))
    }
}

impl Simulation {
    /// Sends the first request of a view.
    pub(super) fn request_status(&mut self) {
        let Some(at) = self.pick_reachable() else { return };
        let mut request = ListPartitionReassignmentsRequest { timeout_ms: 1_000, topics: None, ..Default::default() };
        WANTS_BALANCER_STATUS_TAG.mark(&mut request.unknown_tagged_fields);
        self.probe(at, ADMIN, Purpose::BrokerTask, 0, &request.into());
    }

    /// Handles a response. Returns the view if it is complete.
    pub(super) fn read_view(&mut self, body: &ResponseBody) -> Option<View> {
        match body {
            ResponseBody::ListPartitionReassignments(response) => {
                let status = BALANCER_STATUS_TAG.try_read(&response.unknown_tagged_fields);
                self.broker_tasks.status = Some(status.expect("the controller has encoded it")?);

                let controller = self.metadata.controller().filter(|at| !self.pauses.is_paused(*at))?;
                self.probe(controller, ADMIN, Purpose::BrokerTask, 2, &describe_quorum_request().into());
                None
            }
            ResponseBody::DescribeQuorum(response) => {
                let quorum = response.topics.first()?.partitions.first().filter(|quorum| quorum.error_code == 0)?;
                let status = self.broker_tasks.status.take()?;
                let voters = quorum.current_voters.iter().map(|voter| voter.replica_id).collect();

                let at = self.pick_reachable()?;
                let image = self.machines[at].node()?.image().clone();
                Some(View { status, voters, failing_voters: failing_voters(quorum), image })
            }
            _ => unreachable!("a view needs no other request"),
        }
    }
}

fn failing_voters(quorum: &Quorum) -> Vec<i32> {
    // The leader's own last fetch is the current time on its clock.
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id);
    let now_ms = leader.map_or(i64::MAX, |leader| leader.last_fetch_timestamp);

    let mut failing = Vec::new();
    for voter in &quorum.current_voters {
        let has_hung_disk = HUNG_DISK_TAG.is_in(&voter.unknown_tagged_fields);
        if has_hung_disk || voter.log_end_offset < 0 || voter.last_fetch_timestamp < now_ms - MAX_SILENCE_MS {
            failing.push(voter.replica_id);
        }
    }
    failing
}
