//! Turns the metadata and a survey into the moves of one round. This runs outside the engine's steps.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::tags::WRITE_RATE_TAG;
use ottla_planner::{Broker, Disk, Goals, Layout, Mobility, Move, Placement, Reason, Replica, Spread};
use ottla_protocol::ids::{LogId, NodeId, PartitionId};
use ottla_protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;

use super::survey::{Detail, Survey};
use crate::controller::auto_replication::Growth;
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
    /// Whether the round has the goals of self-healing.
    pub(super) heals: bool,
    /// Present if partitions can get replicas that they want.
    pub(super) growth: Option<Growth>,
    pub(super) may_relieve_disks: bool,
    pub(super) survey: Survey,
}

impl Snapshot {
    pub(super) fn plan(self) -> Verdict {
        let mut layout = self.layout();
        let mut goals = match ottla_planner::prepare_healing(&mut layout, &self.status) {
            Ok(goals) if self.heals => goals,
            // Growth does not pause, because failures are what it prepares for.
            Err(pause) if self.heals && self.growth.is_none() => return Verdict::Paused(pause.to_string()),
            Ok(_) | Err(_) => Goals::default(),
        };
        let heals = goals != Goals::default();
        goals.grows = self.growth.is_some();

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
        Verdict::Moves(Round { started: self.first_moves(&layout, moves), cancelled, filling, heals })
    }

    fn layout(&self) -> Layout {
        let mut layout = Layout::default();
        for (id, broker) in &self.image.brokers {
            let status = self.status.broker(id.get());
            layout.brokers.insert(id.get(), Broker { rack: broker.rack.clone(), status, disks: Vec::new() });
        }
        layout.partitions = self.image.partition_states().map(Placement::from).collect();

        if let Some(growth) = &self.growth {
            for placement in &mut layout.partitions {
                let partition =
                    self.image.partition(self.log_of(placement)).expect("the layout is built from the image");
                placement.wanted_replicas = growth.wanted_replicas(&placement.topic, partition);
            }
        }

        for (id, response) in &self.survey.responses {
            for dir in response.results.iter().filter(|dir| dir.error_code == 0) {
                layout.add_disk(id.get(), disk(dir), replicas(dir));
            }
        }
        layout
    }

    /// Returns the balancer's moves that are copying to a broker whose disk has become nearly full.
    fn overflowing_moves(&self, layout: &Layout) -> Vec<LogId> {
        let overflowing =
            own_moves(layout).filter(|placement| placement.copying.iter().any(|id| has_full_disk(layout, *id)));
        overflowing.map(|placement| self.log_of(placement)).collect()
    }

    /// Returns the new brokers that get more replicas, or are still copying some.
    fn still_filling(&self, layout: &Layout, moves: &[Move]) -> OrdSet<NodeId> {
        let mut filling = OrdSet::new();
        for planned in moves {
            if let Reason::BelowShare(id) = planned.reason {
                filling.insert(NodeId::new(id));
            }
        }

        for id in layout.partitions.iter().flat_map(|placement| &placement.copying) {
            if self.status.filling.contains(id) {
                filling.insert(NodeId::new(*id));
            }
        }

        filling
    }

    /// Selects the moves to start now, most urgent first.
    fn first_moves(&self, layout: &Layout, moves: Vec<Move>) -> Vec<PlannedMove> {
        let mut backlog = CopyBacklog::default();
        for placement in own_moves(layout) {
            backlog.add(&placement.copying, placement);
        }

        let max_bytes = self.status.throttle_bytes_per_second.saturating_mul(ROUND_SECONDS);
        let mut started = Vec::new();
        for Move { partition, to, reason } in moves {
            if started.len() == MAX_MOVES {
                break;
            }

            let placement = &layout.partitions[partition];
            let added: Vec<i32> = to.iter().copied().filter(|id| !placement.replicas.contains(id)).collect();
            if added.iter().any(|id| backlog.has_reached(*id, max_bytes)) {
                continue;
            }

            backlog.add(&added, placement);
            let log = self.log_of(placement);
            started.push(PlannedMove { log, from: node_ids(&placement.replicas), to: node_ids(&to), reason });
        }

        started
    }

    fn log_of(&self, placement: &Placement) -> LogId {
        let topic = self.image.topics.by_name(&placement.topic).expect("the layout is built from the image");
        LogId { topic_id: topic.id, partition: PartitionId::new(placement.partition) }
    }
}

/// The bytes that each broker has to copy. A broker without an entry copies nothing.
#[derive(Default)]
struct CopyBacklog(OrdMap<i32, u64>);

impl CopyBacklog {
    fn add(&mut self, brokers: &[i32], placement: &Placement) {
        for id in brokers {
            let bytes = self.0.entry(*id).or_default();
            *bytes = bytes.saturating_add(placement.size_bytes.unwrap_or(0));
        }
    }

    fn has_reached(&self, id: i32, max_bytes: u64) -> bool {
        self.0.get(&id).is_some_and(|bytes| *bytes >= max_bytes)
    }
}

/// Returns the partitions that the balancer is already moving.
fn own_moves(layout: &Layout) -> impl Iterator<Item = &Placement> {
    layout.partitions.iter().filter(|placement| placement.mobility == Mobility::Moving)
}

fn has_full_disk(layout: &Layout, id: i32) -> bool {
    let Some(broker) = layout.brokers.get(&id) else { return false };
    broker.disks.iter().any(|disk| !disk.is_cordoned && disk.is_nearly_full())
}

fn node_ids(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId::new).collect()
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
            bytes_per_second: WRITE_RATE_TAG.read(&replica.unknown_tagged_fields).unwrap_or(0),
        })
    })
}
