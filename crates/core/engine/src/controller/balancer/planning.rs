//! Turns the metadata and a survey into the moves of one round. This runs outside the engine's steps.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_planner::{Broker, Disk, Goals, Healing, Layout, Mobility, Move, Placement, Reason, Replica, Spread};
use ottla_protocol::balancer::{is_excluded, write_rate};
use ottla_protocol::ids::{NodeId, PartitionId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;

use super::moves::moving_partitions;
use super::survey::{Detail, Survey};
use crate::config::BalancerConfig;
use crate::interface::input::{PlannedMove, Round, Verdict};
use crate::metadata::{Image, Partition, node_ids_to_wire};

/// A round gives each broker at most as much to copy as the throttle allows in this time, but at least one replica.
const ROUND_SECONDS: u64 = 60;
/// The most partitions that a round moves, so that its records fit into one batch.
const MAX_MOVES: usize = 500;

/// Everything that a plan depends on.
pub(super) struct Snapshot {
    pub(super) image: Image,
    pub(super) settings: BalancerConfig,
    pub(super) gone: Vec<NodeId>,
    pub(super) may_relieve_disks: bool,
    pub(super) survey: Survey,
}

impl Snapshot {
    pub(super) fn plan(self) -> Verdict {
        let layout = self.layout();
        let healing = Healing {
            gone: self.gone.iter().map(|id| id.get()).collect(),
            filling: self.settings.filling.iter().map(|id| id.get()).collect(),
            max_disk_percent: self.settings.max_disk_percent,
        };
        let mut goals = match Goals::healing(&layout, &healing) {
            Ok(goals) => goals,
            Err(pause) => return Verdict::Paused(pause.to_string()),
        };
        let silent = self.image.brokers.keys().find(|id| self.is_silent(**id));
        if let Some(id) = silent {
            if goals.evacuate.is_empty() {
                return Verdict::Paused(format!("broker {id} does not describe its log directories"));
            }
            goals = Goals { evacuate: goals.evacuate, max_disk_percent: goals.max_disk_percent, ..Goals::default() };
        }
        let cancelled = self.overflowing_moves(&layout);
        if goals == Goals::default() {
            return Verdict::Moves(Round { cancelled, ..Round::default() });
        }
        if self.survey.detail == Detail::Space {
            return Verdict::NeedsSizes;
        }
        goals.relieves_disks &= self.may_relieve_disks;
        let moves = ottla_planner::plan(&layout, &goals).moves;
        let filling = matches!(goals.spread, Spread::Onto(_)).then(|| self.still_filling(&layout, &moves));
        Verdict::Moves(Round { started: self.first_moves(&layout, moves), cancelled, filling })
    }

    fn is_silent(&self, id: NodeId) -> bool {
        self.image.is_active(id) && !self.survey.responses.contains_key(&id)
    }

    fn layout(&self) -> Layout {
        let mut layout = Layout::default();
        for (id, broker) in &self.image.brokers {
            let BalancerConfig { maintenance, decommissioning, .. } = &self.settings;
            let is_cordoned = maintenance.contains(id) || decommissioning.contains(id) || self.is_silent(*id);
            let broker =
                Broker { rack: broker.rack.clone(), is_up: broker.is_active(), is_cordoned, disks: Vec::new() };
            layout.brokers.insert(id.get(), broker);
        }
        for topic in self.image.topics.iter() {
            let is_pinned = is_excluded(&self.settings.excluded_topics, &topic.name)
                || self.image.configs.restore_id(&topic.name).is_some();
            let own = moving_partitions(&self.image, &topic.name);
            for (id, partition) in topic.iter() {
                let is_offline = |node: &NodeId| !self.image.is_log_dir_online(*node, partition);
                layout.partitions.push(Placement {
                    topic: topic.name.clone(),
                    partition: id.get(),
                    replicas: node_ids_to_wire(&partition.target_replicas()),
                    copying: partition
                        .adding
                        .iter()
                        .filter(|it| !partition.isr.contains(it))
                        .map(|it| it.get())
                        .collect(),
                    has_offline_replica: partition.replicas.iter().any(is_offline),
                    mobility: if is_pinned { Mobility::Pinned } else { mobility(partition, own.contains(&id)) },
                    ..Placement::default()
                });
            }
        }
        for (id, response) in &self.survey.responses {
            for dir in response.results.iter().filter(|it| it.error_code == 0) {
                layout.add_disk(id.get(), disk(dir), replicas(dir));
            }
        }
        if self.survey.detail == Detail::Sizes {
            layout.pin_unmeasured();
        }
        layout
    }

    /// Returns the balancer's moves that are copying to a broker whose disk has become nearly full.
    fn overflowing_moves(&self, layout: &Layout) -> Vec<LogId> {
        let is_full = |id: &i32| {
            layout.brokers.get(id).is_some_and(|it| it.disks.iter().any(|it| !it.is_cordoned && it.is_nearly_full()))
        };
        let own = layout.partitions.iter().filter(|it| it.mobility == Mobility::Moving);
        own.filter(|it| it.copying.iter().any(is_full)).map(|it| self.log_of(it)).collect()
    }

    /// Returns the new brokers that get more replicas, or are still copying some.
    fn still_filling(&self, layout: &Layout, moves: &[Move]) -> OrdSet<NodeId> {
        let target = |it: &Move| if let Reason::BelowShare(id) = it.reason { Some(id) } else { None };
        let copying = layout.partitions.iter().flat_map(|it| &it.copying).copied().map(NodeId::new);
        let unfinished = copying.filter(|id| self.settings.filling.contains(id));
        moves.iter().filter_map(target).map(NodeId::new).chain(unfinished).collect()
    }

    /// Selects the moves to start now, most urgent first.
    fn first_moves(&self, layout: &Layout, moves: Vec<Move>) -> Vec<PlannedMove> {
        let max_bytes = self.settings.throttle_bytes_per_second.saturating_mul(ROUND_SECONDS);
        let mut copying_bytes = OrdMap::<i32, u64>::new();
        let add = |totals: &mut OrdMap<i32, u64>, broker: i32, placement: &Placement| {
            let total = totals.entry(broker).or_default();
            *total = total.saturating_add(placement.size_bytes.unwrap_or(0));
        };
        for placement in layout.partitions.iter().filter(|it| it.mobility == Mobility::Moving) {
            placement.copying.iter().for_each(|id| add(&mut copying_bytes, *id, placement));
        }
        let mut started = Vec::new();
        for Move { partition, to, reason } in moves {
            let placement = &layout.partitions[partition];
            let added = || to.iter().copied().filter(|id| !placement.replicas.contains(id));
            if started.len() == MAX_MOVES || added().any(|id| copying_bytes.get(&id).is_some_and(|it| *it >= max_bytes))
            {
                continue;
            }
            added().for_each(|id| add(&mut copying_bytes, id, placement));
            let nodes = |ids: &[i32]| ids.iter().copied().map(NodeId::new).collect();
            started.push(PlannedMove {
                log: self.log_of(placement),
                from: nodes(&placement.replicas),
                to: nodes(&to),
                reason,
            });
        }
        started
    }

    fn log_of(&self, placement: &Placement) -> LogId {
        let topic = self.image.topics.by_name(&placement.topic).expect("the layout is built from the image");
        LogId { topic_id: topic.id, partition: PartitionId::new(placement.partition) }
    }
}

fn mobility(partition: &Partition, is_own_move: bool) -> Mobility {
    match (partition.leader, partition.is_reassigning()) {
        (Some(_), false) => Mobility::Free,
        (Some(_), true) if is_own_move => Mobility::Moving,
        // There is no leader to copy from, or the move is an operator's.
        _ => Mobility::Pinned,
    }
}

fn disk(dir: &DescribeLogDirsResult) -> Disk {
    Disk {
        total_bytes: dir.total_bytes.try_into().unwrap_or(0),
        usable_bytes: dir.usable_bytes.try_into().unwrap_or(0),
        is_cordoned: dir.is_cordoned,
        partitions: Vec::new(),
    }
}

fn replicas(dir: &DescribeLogDirsResult) -> impl Iterator<Item = Replica<'_>> {
    dir.topics.iter().flat_map(|topic| {
        topic.partitions.iter().filter(|it| !it.is_future_key).map(|it| Replica {
            topic: &topic.name,
            partition: it.partition_index,
            size_bytes: it.partition_size.try_into().unwrap_or(0),
            bytes_per_second: write_rate(it),
        })
    })
}
