//! Leader elections that are not caused by a broker state change: automatic rebalancing and ElectLeaders (KIP-460).
//!
//! A partition's first replica is its preferred leader. A broker loses its leaderships while it is down. With
//! `auto.leader.rebalance.enable`, the controller schedules a rebalance when any partition gets a non-preferred leader.
//! The rebalance runs after the delay set by `leader.imbalance.check.interval.seconds`, and elects every preferred
//! replica that is back in the ISR by then. If the replica's broker has restarted or left maintenance, the delay is
//! only `ottla.leader.return.delay.ms` from when it is in sync and no longer suspect.

use alloc::format;
use alloc::string::String;

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, PartitionId};
use ottla_protocol::messages::MetadataRecord;
use ottla_protocol::messages::elect_leaders_request::{ElectLeadersRequest, TopicPartitions};
use ottla_protocol::messages::elect_leaders_response::{ElectLeadersResponse, PartitionResult, ReplicaElectionResult};

use super::Controller;
use super::leadership::Excluded;
use super::partition_change::Preference;
use crate::api::{Api as _, ApiError};
use crate::config::{ElectionConfig, RebalanceConfig};
use crate::metadata::{Partition, Topic};
use crate::primitives::time::Mono;

/// Maximum number of leader changes per rebalance round, so that clients and brokers can keep up.
const MAX_CHANGES: usize = 1000;
/// Delay before the next round when a round reaches the limit.
const BATCH_INTERVAL_MS: i64 = 10;

/// The election type of an ElectLeaders request, with Kafka's wire values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ElectionType {
    /// Elect the first replica if it is in the ISR.
    Preferred = 0,
    /// Elect any live replica, even if committed records are lost.
    Unclean = 1,
}

/// Returns whether the partition has a leader other than its preferred replica.
fn is_imbalanced(partition: &Partition) -> bool {
    partition.leader.is_some() && partition.leader.as_ref() != partition.replicas.first()
}

impl Controller {
    /// Flags an imbalance if `record` leaves a partition with a non-preferred leader.
    pub(super) fn track_imbalance(&mut self, record: &MetadataRecord) {
        let MetadataRecord::PartitionChangeRecord(change) = record else { return };
        let topic = self.image.topics.by_id(change.topic_id);
        let partition = topic.and_then(|topic| topic.partition(PartitionId::new(change.partition_id)));
        let Some(partition) = partition.filter(|it| is_imbalanced(it)) else { return };
        self.has_imbalance = true;

        if let Some(preferred) = partition.replicas.first()
            && self.returning.contains(preferred)
            && partition.isr.contains(preferred)
        {
            self.is_return_due = true;
        }
    }

    /// Schedules [`Self::rebalance_leaders`] if a partition is imbalanced and automatic rebalancing is enabled.
    pub(super) fn maybe_schedule_rebalance(&mut self, now: Mono) {
        let has_imbalance = core::mem::take(&mut self.has_imbalance);
        let is_return_due = core::mem::take(&mut self.is_return_due);
        let RebalanceConfig { is_enabled, check_interval_ms, return_delay_ms } = self.config.leader_rebalance;
        if !is_enabled {
            return;
        }

        if has_imbalance && self.rebalance_at.is_none() {
            self.rebalance_at = Some(now.plus_ms(check_interval_ms));
        }

        if is_return_due && let Some(delay_ms) = return_delay_ms {
            let return_at = now.plus_ms(delay_ms);
            self.rebalance_at = Some(self.rebalance_at.map_or(return_at, |at| at.min(return_at)));
        }
    }

    /// Moves leadership back to the preferred replicas that are in the ISR.
    pub(super) fn rebalance_leaders(&mut self, now: Mono) {
        self.rebalance_at = None;

        let mut changes = Vec::new();
        let mut shared = None;
        let mut awaited = OrdSet::<NodeId>::new();
        'topics: for topic in self.image.topics.iter() {
            for (id, partition) in topic.iter().filter(|(_, partition)| is_imbalanced(partition)) {
                self.has_imbalance = true;
                if let Some(&preferred) = partition.replicas.first() {
                    let is_ready = partition.isr.contains(&preferred) && self.status(preferred).is_dependable();
                    if !is_ready {
                        awaited.insert(preferred);
                    }
                }

                let config = self.election_config(topic, &mut shared);
                let next = partition.clone();
                let change = self.plan_change(topic, id, next, config, Preference::FirstReplica, Excluded::default());
                changes.extend(change);

                if changes.len() == MAX_CHANGES {
                    self.rebalance_at = Some(now.plus_ms(BATCH_INTERVAL_MS));
                    break 'topics;
                }
            }
        }

        // After a complete pass, a broker is still returning only if some partition waits for it.
        if self.rebalance_at.is_none() {
            self.returning.retain(|node| awaited.contains(node));
            self.rebalance_at = self.next_return_of_suspect(now);
        }

        self.emit_all(changes);
    }

    /// Returns when the first of the returning brokers that have crashed repeatedly may lead again.
    fn next_return_of_suspect(&self, now: Mono) -> Option<Mono> {
        let RebalanceConfig { check_interval_ms, return_delay_ms, .. } = self.config.leader_rebalance;
        let ends = self.returning.iter().filter_map(|node| self.histories.get(node)?.suspect_until(now));
        let return_at = ends.min()?.plus_ms(return_delay_ms?);

        // The other brokers must not wait longer for the periodic rebalance.
        Some(return_at.min(now.plus_ms(check_interval_ms)))
    }

    pub(super) fn elect_leaders(&mut self, request: &ElectLeadersRequest, version: i16) -> ElectLeadersResponse {
        let kind = match request.election_type {
            0 => ElectionType::Preferred,
            1 => ElectionType::Unclean,
            other => {
                let error = ApiError::new(ErrorCode::InvalidRequest, format!("Unknown election type {other}"));
                return request.error_response(version, &error);
            }
        };

        let replica_election_results = match &request.topic_partitions {
            Some(topics) => topics.iter().map(|requested| self.elect_requested(requested, kind)).collect(),
            None => self.elect_everywhere(kind),
        };
        ElectLeadersResponse { replica_election_results, ..Default::default() }
    }

    fn elect_requested(&mut self, requested: &TopicPartitions, kind: ElectionType) -> ReplicaElectionResult {
        let mut partition_result = Vec::new();
        for &id in &requested.partitions {
            if kind == ElectionType::Unclean {
                self.prepare_unclean_election(&requested.topic, PartitionId::new(id));
            }
            partition_result.push(outcome(id, self.elect_leader(&requested.topic, id, kind)));
        }

        ReplicaElectionResult { topic: requested.topic.clone(), partition_result, ..Default::default() }
    }

    /// Runs an election in every partition. The results omit those that needed none.
    fn elect_everywhere(&mut self, kind: ElectionType) -> Vec<ReplicaElectionResult> {
        let topics: Vec<(String, Vec<i32>)> = self.image.topics.iter().map(|topic| name_and_ids(topic)).collect();

        let mut results = Vec::new();
        for (topic, ids) in topics {
            let mut partition_result = Vec::new();
            for id in ids {
                match self.elect_leader(&topic, id, kind) {
                    Err(error) if error.code == ErrorCode::ElectionNotNeeded => {}
                    elected => partition_result.push(outcome(id, elected)),
                }
            }

            if !partition_result.is_empty() {
                results.push(ReplicaElectionResult { topic, partition_result, ..Default::default() });
            }
        }

        results
    }

    /// Makes an empty replica available as the last resort, if the partition's other replicas are all unavailable.
    fn prepare_unclean_election(&mut self, name: &str, id: PartitionId) {
        let Some(topic) = self.image.topics.by_name(name) else { return };
        let Some(partition) = topic.partition(id).filter(|partition| partition.leader.is_none()) else { return };

        if let Some(change) = self.give_up_lost_disk(LogId { topic_id: topic.id, partition: id }, partition) {
            self.emit(change);
        }
    }

    fn elect_leader(&mut self, name: &str, index: i32, kind: ElectionType) -> Result<(), ApiError> {
        let reject = |code, message: &str| ApiError::new(code, message);
        let unknown = |what: String| reject(ErrorCode::UnknownTopicOrPartition, &format!("No such {what}"));
        let topic = self.image.topics.by_name(name).ok_or_else(|| unknown(format!("topic as {name}")))?;

        let id = PartitionId::new(index);
        let partition = topic.partition(id).ok_or_else(|| unknown(format!("partition as {name}-{index}")))?;
        let (is_needed, preference) = match kind {
            ElectionType::Preferred => {
                (partition.leader.as_ref() != partition.replicas.first(), Preference::RequestedFirstReplica)
            }
            ElectionType::Unclean => {
                let best = self.best_reported_log(LogId { topic_id: topic.id, partition: id }, partition);
                (partition.leader.is_none(), best.map_or(Preference::Leader, Preference::BestLog))
            }
        };

        if !is_needed {
            return Err(reject(ErrorCode::ElectionNotNeeded, "Leader election not needed for topic partition."));
        }

        let config = ElectionConfig {
            unclean_leader_election_enable: kind == ElectionType::Unclean,
            ..self.election_config(topic, &mut None)
        };

        match self.plan_change(topic, id, partition.clone(), config, preference, Excluded::default()) {
            Some(change) => {
                self.emit(change);
                Ok(())
            }
            None if kind == ElectionType::Preferred => {
                Err(reject(ErrorCode::PreferredLeaderNotAvailable, "The preferred leader was not available."))
            }
            None => Err(reject(
                ErrorCode::EligibleLeadersNotAvailable,
                "Eligible topic partition leaders are not available.",
            )),
        }
    }
}

fn name_and_ids(topic: &Topic) -> (String, Vec<i32>) {
    (topic.name.as_ref().into(), topic.iter().map(|(id, _)| id.get()).collect())
}

fn outcome(partition_id: i32, outcome: Result<(), ApiError>) -> PartitionResult {
    let (error_code, error_message) = match outcome {
        Ok(()) => (ErrorCode::None.code(), None),
        Err(error) => (error.code.code(), Some(error.message)),
    };
    PartitionResult { partition_id, error_code, error_message, ..Default::default() }
}
