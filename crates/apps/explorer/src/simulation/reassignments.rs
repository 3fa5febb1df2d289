//! Plans reassignments, as `kafka-reassign-partitions --generate` does. The controller carries them out.

use ottla_collections::Order as _;
use ottla_engine::metadata::Partition;
use ottla_protocol::ids::NodeId;

use super::actions::Action;
use super::{Simulation, admin};
use crate::contract::{Code, Id, LIMITS, Part, RequestError, State, Target, check_range};
use crate::observer::newest_image;

impl Simulation {
    pub(super) fn validate_reassignment(
        &self,
        id: &Id,
        brokers: &[i32],
        rf: Option<u32>,
    ) -> Result<Action, RequestError> {
        let state = self.recording.state();
        let (topic, implied_rf) = match id {
            Id::Topic(topic) => (topic, None),
            Id::Partition(part) => (&part.topic, (!brokers.is_empty()).then_some(brokers.len())),
            _ => return Err(Code::InvalidTarget.error("Only partitions and topics can be reassigned.")),
        };

        let rf = rf.map(|rf| rf as usize).or(implied_rf).or(state.topic(topic).map(|it| it.rf)).unwrap_or(1);
        check_range("The replication factor", rf, 1..=LIMITS.rf as usize)?;

        for (at, broker) in brokers.iter().enumerate() {
            state.resolve(&Target::Id(Id::Broker(*broker)))?;
            if brokers[..at].contains(broker) {
                return Err(Code::Rejected.error("A broker can hold only one replica of a partition."));
            }
        }

        let brokers = if brokers.is_empty() { default_brokers(state, rf) } else { brokers.to_vec() };
        if rf > brokers.len() {
            return Err(Code::Rejected.error(format!("Replication factor {rf} needs {rf} brokers.")));
        }

        let parts = state.partitions().map(|(part, _)| part).filter(|part| id.contains(&Id::Partition(part.clone())));
        let assignments: Vec<_> = parts.zip(admin::assign_replicas(0..usize::MAX, rf, brokers)).collect();
        Ok(Action::AdminRequest(admin::reassign(&assignments).into()))
    }

    /// Moves the replicas off the draining brokers, including those of internal topics, and removes each such broker
    /// that has none left. This is called repeatedly, because a request can fail and new partitions can appear.
    pub(super) fn drain_brokers(&mut self) {
        let state = self.recording.state();
        let mut drained: Vec<i32> = state.brokers.iter().filter(|it| it.is_draining).map(|it| it.id).collect();
        if drained.is_empty() {
            return;
        }
        let Some((_, image)) = newest_image(&self.sim) else { return };

        let mut assignments = Vec::new();
        for topic in image.topics.iter() {
            for (id, partition) in topic.iter() {
                drained.retain(|broker| !partition.replicas.contains(&NodeId::new(*broker)));
                let replicas = moved_off_draining(state, partition, assignments.len());
                assignments.extend(replicas.map(|replicas| (Part::of(&topic.name, id.get()), replicas)));
            }
        }

        if !assignments.is_empty() {
            self.send_admin_request(admin::reassign(&assignments));
        }
        drained.into_iter().for_each(|broker| self.remove(Id::Broker(broker)));
    }
}

/// Whether a replica on this broker can catch up. A reassignment does not finish until its replicas have.
fn is_available(state: &State, broker: i32) -> bool {
    state.brokers.iter().any(|it| it.id == broker && it.is_running && !it.is_fenced)
}

/// Returns the available brokers, and as many of the others as the replication factor `rf` needs.
fn default_brokers(state: &State, rf: usize) -> Vec<i32> {
    let mut brokers = state.assignable_brokers();
    let available = brokers.iter().filter(|broker| is_available(state, **broker)).count();

    brokers.order_by_key(|broker| !is_available(state, *broker));
    brokers.truncate(available.max(rf));
    brokers
}

/// Returns an assignment without draining brokers, or `None` if the partition already has or is moving to one. Their
/// replicas are replaced if possible, and dropped otherwise. `turn` rotates the replacements.
fn moved_off_draining(state: &State, partition: &Partition, turn: usize) -> Option<Vec<i32>> {
    let brokers = state.assignable_brokers();
    let target = partition.replicas.iter().filter(|it| !partition.removing.contains(it));
    let target: Vec<i32> = target.map(|it| it.get()).collect();

    let rotated = brokers.iter().cycle().skip(turn).take(brokers.len());
    let mut spare: Vec<&i32> = rotated.filter(|broker| !target.contains(broker)).collect();
    spare.order_by_key(|broker| !is_available(state, **broker));

    let mut spare = spare.into_iter();
    let moved = target.iter().filter_map(|broker| if brokers.contains(broker) { Some(broker) } else { spare.next() });
    let moved: Vec<i32> = moved.copied().collect();
    (moved != target).then_some(moved)
}
