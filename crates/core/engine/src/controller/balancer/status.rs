//! What only the active controller knows about self-healing. With it, a client can compute the same plan.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_protocol::extension::balancer::{self, BalancerStatus};
use ottla_protocol::ids::NodeId;

use super::IS_INCLUDED;
use super::moves::moving_partitions;
use crate::controller::Controller;
use crate::primitives::time::Mono;
use crate::quorum::raft::{Raft, VoterReplacement};

impl Controller {
    /// Returns the value of [`BALANCER_STATUS_TAG`](ottla_protocol::extension::tags::BALANCER_STATUS_TAG).
    pub(in crate::controller) fn balancer_status(&self, raft: &Raft, now: Mono) -> Bytes {
        if !IS_INCLUDED {
            return Bytes::new();
        }

        let ids = |nodes: &OrdSet<NodeId>| Vec::from_iter(nodes.iter().map(|id| id.get()));
        let mut moves = Vec::new();
        for topic in &self.balancer.moving_topics {
            moves.extend(moving_partitions(&self.image, topic).into_iter().map(|id| (topic.to_string(), id.get())));
        }
        let voter = self.find_voter_replacement(raft, now).map(|replacement| balancer::VoterReplacement {
            dead: replacement.dead.get(),
            spare: replacement.spare.map(NodeId::get),
        });

        let status = BalancerStatus {
            mode: self.settings.mode,
            pause: self.kafka_pause(),
            last_pause: if self.balancer.round_at.is_some() { self.balancer.pause.clone() } else { None },
            max_disk_percent: self.settings.max_disk_percent,
            throttle_bytes_per_second: self.settings.throttle_bytes_per_second,
            excluded_topics: self.settings.excluded_topics.clone(),
            gone: ids(&self.gone_brokers(now).collect()),
            filling: ids(&self.settings.filling),
            maintenance: ids(&self.settings.maintenance),
            decommissioning: ids(&self.settings.decommissioning),
            moves,
            voter,
        };
        status.encode()
    }

    pub(super) fn find_voter_replacement(&self, raft: &Raft, now: Mono) -> Option<VoterReplacement> {
        let is_in_service = |id| !self.settings.maintenance.contains(&id);
        let endpoints_of = |id| {
            let is_spare = is_in_service(id) && !self.settings.decommissioning.contains(&id);
            if is_spare { self.registered_endpoints(id) } else { None }
        };
        raft.find_voter_replacement(now, self.settings.node_timeout_ms, is_in_service, endpoints_of)
    }
}
