//! Reads the planner's input from a cluster, and turns its output into a [`Plan`].

use std::collections::BTreeMap;

use futures_util::future::join;
use ottla_client::admin::{LogDir, Metadata, PartitionDescription, Reassignment};
use ottla_client::{Admin, ErrorCode, NodeId, TopicPartition};
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::status::{BrokerCondition, BrokerStatus};
use ottla_planner::{
    self as planner, Blocked, Broker, Disk, Goals, Mobility, Obstacle, PartitionState, Placement, Replica,
};

use super::assignments::Assignments;
use super::plan::{BrokerLoad, Move, Plan, PlanError};
use crate::failure::{Error, Failure, Rejection};
use crate::text::abbreviate;
use crate::{DETAIL_TIMEOUT, ids};

/// The brokers of a cluster, and where its replicas are.
#[derive(Debug, Clone, Default)]
pub struct Layout {
    pub(crate) inner: planner::Layout,
    /// `None` unless the active controller runs Ottla.
    pub balancer: Option<BalancerStatus>,
}

impl Layout {
    /// Reads the layout of `partitions`, or of all partitions if it is `None`, with the sizes that the brokers report.
    /// `forwarder` sends the request to the controller.
    ///
    /// # Errors
    /// Fails if a partition is being reassigned.
    pub async fn read(
        admin: &Admin,
        forwarder: &Admin,
        partitions: Option<Vec<TopicPartition>>,
    ) -> Result<Self, Error> {
        let layout = Self::read_with_moves(admin, forwarder, partitions).await?;
        let moving = layout.inner.partitions.iter().filter(|it| it.mobility == Mobility::Moving);
        let moving = Vec::from_iter(moving.map(name_of));
        if moving.is_empty() {
            return Ok(layout);
        }

        let message = format!("a move is already in progress for {}", abbreviate(&moving));
        let hint = "wait with `ottla partition status --wait`, or stop it with `ottla partition cancel`";
        Err(Rejection::new(Failure::Conflict, message).hint(hint).code(ErrorCode::ReassignmentInProgress).into())
    }

    /// Like [`Self::read`], but a partition that is being reassigned has its target replicas.
    pub(crate) async fn read_with_moves(
        admin: &Admin,
        forwarder: &Admin,
        partitions: Option<Vec<TopicPartition>>,
    ) -> Result<Self, Error> {
        let Assignments { metadata, running, balancer } =
            Assignments::read(forwarder, admin.metadata_with_hidden_topics()).await?;
        let mut layout = Self::new(&metadata, &running, balancer, partitions.as_deref());
        layout.add_details(admin, partitions.as_deref()).await;
        Ok(layout)
    }

    /// Returns the layout without sizes and disks. The fenced brokers have no racks, and may be missing.
    pub(crate) fn new(
        metadata: &Metadata,
        running: &BTreeMap<TopicPartition, Reassignment>,
        balancer: Option<BalancerStatus>,
        selected: Option<&[TopicPartition]>,
    ) -> Self {
        let mut inner = planner::Layout::default();
        for broker in &metadata.brokers {
            let id = broker.id.get();
            // Apache Kafka's controller only knows whether a broker is fenced.
            let status = balancer.as_ref().map_or(BrokerCondition::Up.into(), |balancer| balancer.broker(id));
            inner.brokers.insert(id, Broker { rack: broker.rack.clone(), status, disks: Vec::new() });
        }
        if let Some(balancer) = &balancer {
            for (id, _) in &balancer.conditions {
                let status = BrokerStatus { condition: BrokerCondition::Down, ..balancer.broker(*id) };
                inner.brokers.entry(*id).or_insert(Broker { status, ..Broker::default() });
            }
        }

        let mut names = selected.map_or_else(|| metadata.partitions().map(|(name, _)| name).collect(), <[_]>::to_vec);
        names.order();
        names.dedup();
        for name in names {
            if let Some(partition) = metadata.partition(&name) {
                inner.partitions.push(partition_state(&name, partition, running).into());
            }
        }
        Self { inner, balancer }
    }

    /// Adds the fenced brokers, the disks, and the sizes of `partitions`, as far as the brokers report them.
    pub(crate) async fn add_details(&mut self, admin: &Admin, partitions: Option<&[TopicPartition]>) {
        let admin = admin.limited_to(DETAIL_TIMEOUT);
        let (fenced, log_dirs) = join(admin.list_fenced_brokers(), admin.describe_log_dirs(partitions)).await;
        for broker in fenced.into_iter().flatten() {
            self.inner.brokers.entry(broker.id.get()).or_default().rack = broker.rack;
        }

        for (id, dirs) in log_dirs.iter().flatten() {
            for dir in dirs.iter().flatten().filter(|it| it.is_online) {
                self.inner.add_disk(id.get(), disk_of(dir), replicas_of(dir));
            }
        }
    }

    /// Plans to put every partition on `replicas`, which may change the replication factor.
    ///
    /// # Errors
    /// Fails if `replicas` is empty, has duplicates, or would add a replica to a broker that is down or stalled.
    pub fn plan_move(&self, replicas: &[i32]) -> Result<Plan, PlanError> {
        let partitions = &self.inner.partitions;
        if replicas.is_empty() || (1..replicas.len()).any(|index| replicas[..index].contains(&replicas[index])) {
            return Err(PlanError::InvalidReplicas);
        }

        for &broker in replicas.iter().filter(|broker| self.status(**broker).condition.is_outage()) {
            let hosted = partitions.iter().filter(|placement| placement.replicas.contains(&broker)).count();
            if hosted == 0 && !self.inner.brokers.contains_key(&broker) {
                return Err(PlanError::UnknownBroker(broker));
            }
            if hosted < partitions.len() {
                return Err(self.unavailable(broker));
            }
        }

        let changed = (0..partitions.len()).filter(|it| partitions[*it].replicas != replicas);
        Ok(self.plan_of(changed.map(|partition| (partition, replicas.to_vec(), None))))
    }

    /// Plans to move every replica off `drained`, whether those brokers are live or not. No other replica moves.
    ///
    /// # Errors
    /// Fails if a broker is unknown, or if the other brokers are too few or too full for a partition.
    pub fn plan_drain(&self, drained: &[i32]) -> Result<Plan, PlanError> {
        let counts = self.inner.replica_counts();
        if let Some(id) = drained.iter().find(|id| !self.inner.brokers.contains_key(id) && !counts.contains_key(id)) {
            return Err(PlanError::UnknownBroker(*id));
        }
        self.plan_completely(&Goals::drain(drained))
    }

    /// Plans to add replicas to each partition that has fewer than `replication_factor`.
    ///
    /// # Errors
    /// Fails if the brokers are too few or too full.
    pub fn plan_replication(&self, replication_factor: usize) -> Result<Plan, PlanError> {
        self.plan_completely(&Goals { min_replicas: replication_factor, ..Goals::default() })
    }

    fn plan_completely(&self, goals: &Goals) -> Result<Plan, PlanError> {
        let (plan, blocked) = self.plan(goals);
        let Some(first) = blocked.first() else { return Ok(plan) };
        let placement = &self.inner.partitions[first.partition];
        let partition = name_of(placement);
        if first.obstacle == Obstacle::NoSpace {
            return Err(PlanError::NoSpace(partition));
        }

        // Adding a broker is the wrong advice if one is there, and only out of service.
        for (id, broker) in &self.inner.brokers {
            let could_host = !placement.replicas.contains(id) && !goals.evacuate.contains_key(id);
            let is_temporary = broker.status.is_running() && !broker.status.is_being_removed && broker.has_open_disk();
            if could_host && is_temporary && !broker.is_last_resort() {
                return Err(self.unavailable(*id));
            }
        }

        let replication_factor = placement.replicas.len().max(goals.min_replicas);
        let open = self.inner.brokers.iter().filter(|(_, it)| it.is_last_resort()).map(|(id, _)| id);
        let hosts = OrdSet::from_iter(open.chain(&placement.replicas).filter(|id| !goals.evacuate.contains_key(id)));
        let brokers = hosts.len();
        Err(PlanError::TooFewBrokers { partition, replication_factor, brokers })
    }

    /// Plans to spread each partition over the racks, and to even out the data and the preferred leaders.
    ///
    /// # Errors
    /// Fails if a broker that has replicas is down or stalled, because the result would be unbalanced once it returns.
    /// Also fails if a replica is in a failed log directory, because its partition cannot move.
    pub fn plan_balance(&self) -> Result<Plan, PlanError> {
        if let Some(broker) = self.inner.replica_counts().into_keys().find(|id| self.status(*id).condition.is_outage())
        {
            return Err(self.unavailable(broker));
        }

        if let Some(placement) = self.inner.partitions.iter().find(|it| it.has_offline_replica) {
            return Err(PlanError::ReplicaOffline(name_of(placement)));
        }
        Ok(self.plan(&Goals::balance()).0)
    }

    pub(crate) fn status(&self, broker: i32) -> BrokerStatus {
        self.inner.brokers.get(&broker).map(|broker| broker.status).unwrap_or_default()
    }

    fn unavailable(&self, broker: i32) -> PlanError {
        let status = self.status(broker);
        if status.is_running() { PlanError::OutOfService { broker, status } } else { PlanError::BrokerDown(broker) }
    }

    pub(crate) fn plan(&self, goals: &Goals) -> (Plan, Vec<Blocked>) {
        let planner::Plan { moves, blocked } = planner::plan(&self.inner, goals);
        (self.plan_of(moves.into_iter().map(|it| (it.partition, it.to, Some(it.reason.to_string())))), blocked)
    }

    /// Returns the plan for some partition indexes, each with its new replicas and the reason.
    fn plan_of(&self, changes: impl Iterator<Item = (usize, Vec<i32>, Option<String>)>) -> Plan {
        let live = self.inner.brokers.keys().filter(|id| self.status(**id).is_running());
        let mut loads = OrdMap::from_iter(live.map(|id| (*id, BrokerLoad::default())));

        let mut targets = Vec::from_iter(self.inner.partitions.iter().map(|it| it.replicas.clone()));
        let mut moves = Vec::new();
        for (index, to, reason) in changes {
            let Placement { topic, partition, replicas: from, size_bytes, .. } = self.inner.partitions[index].clone();
            targets[index].clone_from(&to);
            moves.push(Move { topic, partition, from, to, size_bytes, reason, throttle_bytes_per_second: None });
        }

        for (placement, to) in self.inner.partitions.iter().zip(targets) {
            let size_bytes = placement.size_bytes.unwrap_or(0);
            for (index, broker) in placement.replicas.iter().enumerate() {
                let load = loads.entry(*broker).or_default();
                load.replicas_before += 1;
                load.leaders_before += usize::from(index == 0);
                load.bytes_before = load.bytes_before.saturating_add(size_bytes);
            }

            for (index, broker) in to.iter().enumerate() {
                let load = loads.entry(*broker).or_default();
                load.replicas_after += 1;
                load.leaders_after += usize::from(index == 0);
                load.bytes_after = load.bytes_after.saturating_add(size_bytes);
            }
        }

        moves.order_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        Plan { moves, brokers: loads.into_iter().map(|(broker, load)| BrokerLoad { broker, ..load }).collect() }
    }
}

/// Returns a partition in the planner's terms. `running` are those of [`Assignments`].
pub(crate) fn partition_state(
    name: &TopicPartition,
    partition: &PartitionDescription,
    running: &BTreeMap<TopicPartition, Reassignment>,
) -> PartitionState {
    let mut state = PartitionState {
        topic: name.topic.clone(),
        partition: name.partition.get(),
        leader: partition.leader.map(NodeId::get),
        replicas: ids(&partition.replicas),
        isr: ids(&partition.isr),
        has_offline_replica: !partition.offline_replicas.is_empty(),
        ..PartitionState::default()
    };

    if let Some(Reassignment { replicas, adding, removing }) = running.get(name) {
        state.replicas = ids(replicas);
        state.adding = ids(adding);
        state.removing = ids(removing);
    }
    state
}

pub(crate) fn name_of(placement: &Placement) -> TopicPartition {
    TopicPartition::new(placement.topic.clone(), placement.partition)
}

/// Returns the space of a log directory, without its replicas.
pub(crate) fn disk_of(dir: &LogDir) -> Disk {
    let (total_bytes, usable_bytes) = dir.total_bytes.zip(dir.usable_bytes).unwrap_or_default();
    Disk { total_bytes, usable_bytes, is_cordoned: dir.is_cordoned, partitions: Vec::new() }
}

fn replicas_of(dir: &LogDir) -> impl Iterator<Item = Replica<'_>> {
    dir.replica_bytes.iter().map(|(name, size_bytes)| Replica {
        topic: &name.topic,
        partition: name.partition.get(),
        size_bytes: *size_bytes,
        bytes_per_second: dir.written_bytes_per_second.get(name).copied().unwrap_or(0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(brokers: i32, partitions: &[&[i32]]) -> Layout {
        let placements = (0..).zip(partitions).map(|(partition, replicas)| Placement {
            topic: "t".into(),
            partition,
            replicas: replicas.to_vec(),
            size_bytes: Some(100),
            ..Placement::default()
        });
        let brokers =
            (1..=brokers).map(|id| (id, Broker { status: BrokerCondition::Up.into(), ..Broker::default() })).collect();
        Layout { inner: planner::Layout { brokers, partitions: placements.collect() }, balancer: None }
    }

    #[test]
    fn move_skips_partitions_that_are_in_place_and_counts_the_bytes_to_copy() {
        let plan = layout(3, &[&[1], &[2, 3], &[3, 2]]).plan_move(&[2, 3]).unwrap();
        assert_eq!(Vec::from_iter(plan.moves.iter().map(|it| it.partition)), [0, 2]);
        assert_eq!((plan.new_replicas(), plan.copy_bytes()), (2, Some(200)));
        let BrokerLoad { replicas_after, leaders_before, leaders_after, bytes_before, .. } = plan.brokers[1];
        assert_eq!((replicas_after, leaders_before, leaders_after, bytes_before), (3, 1, 3, 200));
    }

    #[test]
    fn move_rejects_impossible_replicas() {
        let layout = layout(2, &[&[1, 7, 8], &[1, 7]]);
        assert_eq!(layout.plan_move(&[]), Err(PlanError::InvalidReplicas));
        assert_eq!(layout.plan_move(&[1, 1]), Err(PlanError::InvalidReplicas));
        assert_eq!(layout.plan_move(&[9]), Err(PlanError::UnknownBroker(9)));
        assert_eq!(layout.plan_move(&[8]), Err(PlanError::BrokerDown(8)));
        assert!(layout.plan_move(&[2, 7]).is_ok());
    }

    #[test]
    fn drain_never_lowers_the_replication_factor() {
        let layout = layout(3, &[&[1, 2, 3]]);
        let partition = TopicPartition::new("t", 0);
        let too_few = PlanError::TooFewBrokers { partition, replication_factor: 3, brokers: 2 };
        assert_eq!(layout.plan_drain(&[3]), Err(too_few));
        assert_eq!(layout.plan_drain(&[4]), Err(PlanError::UnknownBroker(4)));
    }

    #[test]
    fn no_plan_copies_to_a_stalled_broker_or_advises_adding_one_instead() {
        let mut layout = layout(3, &[&[1, 2], &[1, 3]]);
        let status = BrokerCondition::Stalled.into();
        layout.inner.brokers.get_mut(&3).unwrap().status = status;

        for plan in [layout.plan_move(&[3]), layout.plan_drain(&[2]), layout.plan_replication(3), layout.plan_balance()]
        {
            assert_eq!(plan, Err(PlanError::OutOfService { broker: 3, status }));
        }
    }

    #[test]
    fn balance_fails_if_a_broker_with_replicas_is_down() {
        assert_eq!(layout(2, &[&[1, 3]]).plan_balance(), Err(PlanError::BrokerDown(3)));
    }

    #[test]
    fn balance_fails_if_a_replica_is_in_a_failed_log_directory() {
        let mut layout = layout(3, &[&[1, 2], &[1, 2]]);
        layout.inner.partitions[1].has_offline_replica = true;
        assert_eq!(layout.plan_balance(), Err(PlanError::ReplicaOffline(TopicPartition::new("t", 1))));
    }
}
