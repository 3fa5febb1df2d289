//! The operator, who elects a leader if the controller reports that it cannot choose between diverged logs (ADR 0009).
//! The checkers excuse nothing for such an election.

use ottla_protocol::messages::ElectLeadersRequest;
use ottla_protocol::messages::elect_leaders_request::TopicPartitions;

use super::machine::{Dispute, Machine};
use super::{ScheduledEvent, Simulation};

/// The time between two attempts, in µs.
const RETRY_US: u64 = 3_000_000;
/// The `ElectionType` of an unclean election.
const UNCLEAN: i8 = 1;

impl Simulation {
    /// Requests an unclean election once the faults are over and all nodes are back, unless the partition has a leader.
    pub(super) fn settle(&mut self, dispute: Box<Dispute>) {
        let Dispute { topic, partition, leader_epoch } = &*dispute;
        let is_leaderless = self
            .metadata
            .partitions()
            .any(|(log, name, it)| (name, log.partition, it.leader_epoch) == (&**topic, *partition, *leader_epoch));
        if !is_leaderless {
            return;
        }

        if self.is_draining && self.machines.iter().all(Machine::is_serving) {
            let partitions =
                TopicPartitions { topic: topic.to_string(), partitions: vec![partition.get()], ..Default::default() };
            let request = ElectLeadersRequest {
                election_type: UNCLEAN,
                topic_partitions: Some(vec![partitions]),
                ..Default::default()
            };
            self.send_setup_request(2, request.into());
        }

        self.queue.push(self.now + RETRY_US, ScheduledEvent::Dispute(dispute));
    }
}
