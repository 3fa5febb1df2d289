//! Turns the metadata and a survey into the moves of one round. This runs outside the engine's steps.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_planner::{Broker, Disk, Goals, Layout, Mobility, Move, Placement, Reason, Replica, Spread};
use ottla_protocol::balancer::write_rate;
use ottla_protocol::extension::balancer::BalancerStatus;
use ottla_protocol::ids::{NodeId, PartitionId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;

use super::survey::{Detail, Survey};
use crate::interface::input::{PlannedMove, Round, Verdict};
use crate::metadata::Image;

/// A round gives each broker at most as much to copy as the throttle allows in this time, but at least one replica.
const ROUND_SECONDS: u64 = 60;
/// The most partitions that a round moves, so that its records fit into one batch.
const MAX_MOVES: usize = 500;

/// Everything that a plan depends on.
pub(super) struct Snapshot {
    pub(super) image: Image,
    pub(super) status: BalancerStatus,
    pub(super) may_relieve_disks: bool,
    pub(super) survey: Survey,
}

impl Snapshot {
    pub(super) fn plan(self) -> Verdict {
        let mut layout = self.layout();
        let mut goals = match ottla_planner::prepare_healing(&mut layout, &self.status) {
            Ok(goals) => goals,
            Err(pause) => return Verdict::Paused(pause.to_string()),
        };

        let cancelled = self.overflowing_moves(&layout);
        if goals == Goals::default() {
            return Verdict::Moves(Round { cancelled, ..Round::default() });
        }
        if self.survey.detail == Detail::Space {
            return Verdict::NeedsSizes;
        }

        layout.pin_unmeasured();
        goals.relieves_disks &= self.may_relieve_disks;
        let moves = ottla_planner::plan(&layout, &goals).moves;
        let filling = matches!(goals.spread, Spread::Onto(_)).then(|| self.still_filling(&layout, &moves));
        Verdict::Moves(Round { started: self.first_moves(&layout, moves), cancelled, filling })
    }

    fn layout(&self) -> Layout {
        let mut layout = Layout::default();
        for (id, broker) in &self.image.brokers {
            let status = self.status.broker(id.get());
            layout.brokers.insert(id.get(), Broker { rack: broker.rack.clone(), status, disks: Vec::new() });
        }
        layout.partitions = self.image.partition_states().map(Placement::from).collect();

        for (id, response) in &self.survey.responses {
            for dir in response.results.iter().filter(|dir| dir.error_code == 0) {
                layout.add_disk(id.get(), disk(dir), replicas(dir));
            }
        }
        layout
    }

    /// Returns the balancer's moves that are copying to a broker whose disk has become nearly full.
    fn overflowing_moves(&self, layout: &Layout) -> Vec<LogId> {
        let is_full = |id: &i32| {
            layout
                .brokers
                .get(id)
                .is_some_and(|broker| broker.disks.iter().any(|disk| !disk.is_cordoned && disk.is_nearly_full()))
        };

        let own = layout.partitions.iter().filter(|it| it.mobility == Mobility::Moving);
        own.filter(|it| it.copying.iter().any(is_full)).map(|it| self.log_of(it)).collect()
    }

    /// Returns the new brokers that get more replicas, or are still copying some.
    fn still_filling(&self, layout: &Layout, moves: &[Move]) -> OrdSet<NodeId> {
        let target = |it: &Move| if let Reason::BelowShare(id) = it.reason { Some(id) } else { None };
        let copying = layout.partitions.iter().flat_map(|it| &it.copying).copied().map(NodeId::new);
        let unfinished = copying.filter(|id| self.status.filling.contains(&id.get()));
        moves.iter().filter_map(target).map(NodeId::new).chain(unfinished).collect()
    }

    /// Selects the moves to start now, most urgent first.
    fn first_moves(&self, layout: &Layout, moves: Vec<Move>) -> Vec<PlannedMove> {
        let max_bytes = self.status.throttle_bytes_per_second.saturating_mul(ROUND_SECONDS);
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
        topic.partitions.iter().filter(|it| !it.is_future_key).map(|replica| Replica {
            topic: &topic.name,
            partition: replica.partition_index,
            size_bytes: replica.partition_size.try_into().unwrap_or(0),
            bytes_per_second: write_rate(replica),
        })
    })
}
