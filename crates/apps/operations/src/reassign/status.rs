//! How far each running move has come, and whether its throttle lets it finish.

use futures_util::future::join;
use ottla_client::admin::{LogDir, Results};
use ottla_client::{Admin, NodeId, TopicPartition};
use ottla_collections::OrdMap;
use serde::Serialize;

use super::plan::Move;
use super::throttle;
use crate::DETAIL_TIMEOUT;

/// A running move, and its progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MoveStatus {
    /// The move, with its size and its throttle if they are known.
    #[serde(flatten)]
    pub running: Move,
    /// The size of the smallest new replica. `None` if one of the sizes is unknown, or if nothing is copied.
    pub copied_bytes: Option<u64>,
    /// The rate that the throttle must exceed for the move to finish, because new records use it too. It is 0 if the
    /// move is not throttled, or if the brokers do not report their write rates.
    pub needed_bytes_per_second: u64,
    /// Whether the throttle is that of self-healing.
    #[serde(skip)]
    pub has_balancer_throttle: bool,
}

impl MoveStatus {
    /// Reads the status of the moves from [`Move::list`]. A detail that cannot be read is left unknown.
    pub async fn read(admin: &Admin, moves: Vec<Move>) -> Vec<Self> {
        if moves.is_empty() {
            return Vec::new();
        }

        let admin = admin.limited_to(DETAIL_TIMEOUT);
        let partitions = Vec::from_iter(moves.iter().map(Move::topic_partition));
        let (log_dirs, rates) =
            join(admin.describe_log_dirs(Some(&partitions)), throttle::read_rates(&admin, &moves)).await;
        Self::of(moves, &log_dirs.unwrap_or_default(), &rates.unwrap_or_default())
    }

    /// Returns whether the new records alone use up the throttle, so that the move cannot finish.
    #[must_use]
    pub fn is_outpaced(&self) -> bool {
        let needed = self.needed_bytes_per_second;
        needed > 0 && self.running.throttle_bytes_per_second.is_some_and(|rate| rate <= needed)
    }

    /// `rates` has the rate that an operator has set for each move, if any.
    fn of(moves: Vec<Move>, log_dirs: &Results<NodeId, Vec<LogDir>>, rates: &[Option<u64>]) -> Vec<Self> {
        let replicas = Replicas::of(log_dirs);
        let mut statuses = Vec::with_capacity(moves.len());
        for (index, mut running) in moves.into_iter().enumerate() {
            let operator_rate = rates.get(index).copied().flatten();
            running.set_throttle(operator_rate.or(running.throttle_bytes_per_second));
            let has_balancer_throttle = operator_rate.is_none() && running.throttle_bytes_per_second.is_some();

            let sizes = replicas.sizes.get(&running.topic_partition());
            running.size_bytes = sizes.and_then(|sizes| sizes.values().max().copied());
            // `None` sorts first, so one unknown size makes the minimum unknown.
            let copied_bytes = running.added().map(|broker| sizes?.get(&broker).copied()).min().flatten();
            statuses.push(Self { running, copied_bytes, needed_bytes_per_second: 0, has_balancer_throttle });
        }

        set_needed_rates(&mut statuses, &replicas);
        statuses
    }
}

/// What the brokers report about the moving partitions.
#[derive(Default)]
struct Replicas {
    /// The size of the replica on each broker, in bytes.
    sizes: OrdMap<TopicPartition, OrdMap<i32, u64>>,
    /// The leader, and the bytes per second that producers write to it.
    writes: OrdMap<TopicPartition, (i32, u64)>,
}

impl Replicas {
    fn of(log_dirs: &Results<NodeId, Vec<LogDir>>) -> Self {
        let mut replicas = Self::default();
        for (broker, dirs) in log_dirs {
            for dir in dirs.iter().flatten() {
                for (partition, size_bytes) in &dir.replica_bytes {
                    let largest = replicas.sizes.entry(partition.clone()).or_default().entry(broker.get()).or_default();
                    *largest = *size_bytes.max(largest);
                }

                for (partition, rate) in &dir.written_bytes_per_second {
                    replicas.writes.insert(partition.clone(), (broker.get(), *rate));
                }
            }
        }

        replicas
    }
}

/// The throttled moves on a broker share one rate for sending and one for fetching. What a leader sends to its in-sync
/// followers counts too (KIP-73).
fn set_needed_rates(statuses: &mut [MoveStatus], replicas: &Replicas) {
    let writes_of = |running: &Move| {
        running.throttle_bytes_per_second?;
        replicas.writes.get(&running.topic_partition()).copied()
    };

    let mut sent = OrdMap::<i32, u64>::new();
    let mut fetched = OrdMap::<i32, u64>::new();
    for MoveStatus { running, .. } in &*statuses {
        let Some((leader, rate)) = writes_of(running) else { continue };
        let followers = (running.from.len() + running.added().count()).saturating_sub(1);
        let total = sent.entry(leader).or_default();
        *total = total.saturating_add(rate.saturating_mul(followers as u64));

        for target in running.added() {
            let total = fetched.entry(target).or_default();
            *total = total.saturating_add(rate);
        }
    }

    for status in statuses {
        let Some((leader, _)) = writes_of(&status.running) else { continue };
        let most_fetched = status.running.added().map(|target| fetched[&target]).max().unwrap_or(0);
        status.needed_bytes_per_second = most_fetched.max(sent[&leader]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each replica is a partition index, a size and a write rate.
    fn broker(id: i32, replicas: &[(i32, u64, u64)]) -> (NodeId, ottla_client::Result<Vec<LogDir>>) {
        let name = |index| TopicPartition::new("t", index);
        let written = replicas.iter().filter(|(.., rate)| *rate > 0);
        let dir = LogDir {
            path: String::new(),
            is_online: true,
            is_cordoned: false,
            total_bytes: None,
            usable_bytes: None,
            replica_bytes: replicas.iter().map(|(index, size, _)| (name(*index), *size)).collect(),
            written_bytes_per_second: written.map(|(index, _, rate)| (name(*index), *rate)).collect(),
        };
        (NodeId::new(id), Ok(vec![dir]))
    }

    fn moved(partition: i32, from: &[i32], to: &[i32]) -> Move {
        Move { topic: "t".into(), partition, from: from.to_vec(), to: to.to_vec(), ..Move::default() }
    }

    #[test]
    fn the_progress_is_that_of_the_slowest_new_replica() {
        let log_dirs =
            [broker(1, &[(0, 100, 0), (1, 100, 0)]), broker(2, &[(0, 70, 0), (1, 70, 0)]), broker(3, &[(0, 20, 0)])];
        let moves = vec![moved(0, &[1], &[2, 3]), moved(1, &[1], &[2, 3])];

        let statuses = MoveStatus::of(moves, &log_dirs.into(), &[]);
        let progress = Vec::from_iter(statuses.iter().map(|it| (it.copied_bytes, it.running.size_bytes)));
        assert_eq!(progress, [(Some(20), Some(100)), (None, Some(100))]);
    }

    #[test]
    fn a_throttle_must_cover_the_followers_of_the_leader_and_all_moves_to_the_target() {
        let log_dirs = [broker(1, &[(0, 0, 40)]), broker(2, &[(1, 0, 10)]), broker(3, &[(2, 0, 900)])];
        let moves = vec![moved(0, &[1, 2, 3], &[1, 2, 4]), moved(1, &[2], &[4]), moved(2, &[3], &[4])];

        let statuses = MoveStatus::of(moves, &log_dirs.into(), &[Some(100), Some(100), None]);
        let verdicts = Vec::from_iter(statuses.iter().map(|it| (it.needed_bytes_per_second, it.is_outpaced())));
        assert_eq!(verdicts, [(120, true), (50, false), (0, false)]);
    }
}
