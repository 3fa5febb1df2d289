//! A faulty client fills the memory of the nodes: with transactional ids, which they reclaim, and with groups, which
//! they must reject. The other checkers then show whether the application's clients suffer from either.
//!
//! `memory-exceeded`: the flooded state never takes more than twice a node's pool. It can take more than the pool for a
//! moment, when a node takes over the coordinators of two others.

use ottla_engine::Node;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::{InitProducerIdRequest, OffsetCommitRequest};
use ottla_storage_api::memory::StateKind;

use super::machine::{ADMIN, host};
use super::probes::Purpose;
use super::{Anomaly, Simulation};

/// Long names fill the memory with few requests.
const ID_CHARS: usize = 4000;
const GROUP_CHARS: usize = 32_000;
const IDS_PER_ROUND: usize = 20;

impl Simulation {
    /// Sends one round of new ids and groups to every node, since any may be their coordinator.
    pub(super) fn flood_memory(&mut self) {
        for at in 0..self.machines.len() {
            if !self.is_reachable(at) {
                continue;
            }
            self.check_memory(at);

            let id_count = if self.plan.transactions.is_some() { IDS_PER_ROUND } else { 0 };
            for _ in 0..id_count {
                let transactional_id = Some(format!("flood-{:0ID_CHARS$}", self.probes.sent));
                let request =
                    InitProducerIdRequest { transactional_id, transaction_timeout_ms: 1000, ..Default::default() };
                self.probe(at, ADMIN, Purpose::Flood, 4, &request.into());
            }

            let topic = OffsetCommitRequestTopic {
                name: self.topics[0].name.to_string(),
                partitions: vec![OffsetCommitRequestPartition::default()],
                ..Default::default()
            };
            let group_id = format!("flood-{:0GROUP_CHARS$}", self.probes.sent);
            let request = OffsetCommitRequest { group_id, topics: vec![topic], ..Default::default() };
            self.probe(at, ADMIN, Purpose::Flood, 8, &request.into());
        }
    }

    fn check_memory(&mut self, at: usize) {
        let is_flooded = |kind| matches!(kind, StateKind::TransactionalIds | StateKind::Offsets);
        let reports = self.machines[at].node().into_iter().flat_map(Node::budgets);
        let usages: Vec<_> = reports.map(|report| report.usage).filter(|usage| is_flooded(usage.kind)).collect();

        let used_bytes: u64 = usages.iter().map(|usage| usage.used_bytes).sum();
        if usages.iter().any(|usage| used_bytes > 2 * usage.max_bytes) {
            let detail = format!("the flood takes {used_bytes} bytes on {} at {} us", host(at), self.now);
            self.anomalies.push(Anomaly { name: "memory-exceeded", detail });
        }
    }
}
