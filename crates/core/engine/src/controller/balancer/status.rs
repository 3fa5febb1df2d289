//! What only the active controller knows about self-healing. With it, a client can compute the same plan.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_extension::balancer::{self, BalancerStatus};
use ottla_extension::status::BrokerCondition;
use ottla_protocol::ids::NodeId;

use super::IS_INCLUDED;
use super::moves::moving_partitions;
use crate::controller::Controller;
use crate::primitives::time::Mono;
use crate::quorum::raft::{Raft, VoterReplacement};

impl Controller {
    /// Returns `None` in a build without the balancer.
    pub(in crate::controller) fn reported_balancer_status(&self, raft: &Raft, now: Mono) -> Option<BalancerStatus> {
        IS_INCLUDED.then(|| self.balancer_status(raft, now))
    }

    pub(super) fn balancer_status(&self, raft: &Raft, now: Mono) -> BalancerStatus {
        let ids = |nodes: &OrdSet<NodeId>| Vec::from_iter(nodes.iter().map(|id| id.get()));
        let mut moves = Vec::new();
        for topic in &self.balancer.moving_topics {
            moves.extend(moving_partitions(&self.image, topic).into_iter().map(|id| (topic.to_string(), id.get())));
        }
        let voter = self.find_voter_replacement(raft, now).map(|replacement| balancer::VoterReplacement {
            dead: replacement.dead.get(),
            spare: replacement.spare.map(NodeId::get),
        });

        let mut balancer = BalancerStatus {
            mode: self.settings.mode,
            has_old_defaults: !self.layers().cluster.contains_key(AUTO_REPLICATION),
            is_growing: self.is_adding_replicas() || self.is_growth_due(),
            pause: self.kafka_pause(),
            last_pause: if self.balancer.round_at.is_some() { self.balancer.pause.clone() } else { None },
            max_disk_percent: self.settings.max_disk_percent,
            throttle_bytes_per_second: self.settings.throttle_bytes_per_second,
            excluded_topics: self.settings.excluded_topics.clone(),
            conditions: Vec::new(),
            unconfirmed: Vec::new(),
            gone: Vec::new(),
            filling: ids(&self.settings.filling),
            maintenance: ids(&self.settings.maintenance),
            decommissioning: ids(&self.settings.decommissioning),
            moves,
            voter,
        };

        for &node in self.image.brokers.keys() {
            let status = self.status(node);
            if status.condition != BrokerCondition::Up {
                balancer.conditions.push((node.get(), status.condition));
            }

            if status.is_gone {
                balancer.gone.push(node.get());
            }
            if self.is_unconfirmed(node, raft) {
                balancer.unconfirmed.push(node.get());
            }
        }

        // A dedicated controller sends no heartbeats, so its fetches have to show that it works.
        for voter in raft.voters_lacking(self.confirmation_offset) {
            if !balancer.unconfirmed.contains(&voter.get()) {
                balancer.unconfirmed.push(voter.get());
            }
        }
        balancer
    }

    pub(super) fn find_voter_replacement(&self, raft: &Raft, now: Mono) -> Option<VoterReplacement> {
        let is_in_service = |id| !self.settings.maintenance.contains(&id);
        let endpoints_of = |id| {
            let status = self.status(id);
            let is_spare = if self.image.brokers.contains_key(&id) {
                status.accepts_replicas()
            } else {
                !status.is_in_maintenance && !status.is_being_removed
            };
            if is_spare { self.registered_endpoints(id) } else { None }
        };
        raft.find_voter_replacement(now, self.settings.node_timeout_ms, is_in_service, endpoints_of)
    }
}
