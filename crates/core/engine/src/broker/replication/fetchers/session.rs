//! The follower side of a fetch session (KIP-227): a full fetch starts the session, and incremental fetches list only
//! changes.
//!
//! Within a session, a request lists at most [`MAX_PARTITIONS_PER_FETCH`] partitions, so a large session grows over
//! several requests.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId};
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic, ReplicaState};

use crate::api::MAX_PARTITIONS_PER_FETCH;
use crate::config::ReplicationConfig;
use crate::replica::FetchPosition;

/// The number of partition entries in each request that are reserved for partitions joining the session.
const MIN_ADDITIONS: usize = MAX_PARTITIONS_PER_FETCH / 10;
/// The number of declined full fetches after which the follower tries again to create a session.
///
/// Without a session, each request lists all partitions, and the leader may decline a session for so large a request.
/// The retry therefore lists at most `MAX_PARTITIONS_PER_FETCH` partitions.
const DECLINES_PER_ATTEMPT: u32 = 32;

/// A partition's new position, or `None` to remove the partition from the session.
type Update = (LogId, Option<FetchPosition>);

/// The session state that the leader has cached, and the changes that have not been sent to the leader yet.
#[derive(Debug, Default)]
pub(super) struct Session {
    /// The session id; 0 without a session.
    id: i32,
    /// The session epoch of the next request; 0 for a full fetch.
    epoch: i32,
    /// The number of consecutive full fetches for which the leader did not create a session, modulo
    /// `DECLINES_PER_ATTEMPT`.
    declines: u32,
    sent: OrdMap<LogId, FetchPosition>,
    /// The updates for partitions in `sent`.
    changes: OrdMap<LogId, Option<FetchPosition>>,
    /// Where the next request starts in `changes`, if the previous one could not list all of them.
    resume_at: Option<LogId>,
    /// The partitions in `changes` that must leave the session before they get their new position.
    rejoining: OrdSet<LogId>,
    /// The partitions to add to `sent`.
    additions: OrdMap<LogId, FetchPosition>,
}

impl Session {
    /// Makes the next request a full fetch, which closes this session if the leader still has it.
    pub(super) const fn restart(&mut self) {
        self.epoch = 0;
    }

    /// Makes the leader report a partition's offsets again. Within a session, the leader sends each high watermark and
    /// log start offset only once, so the partition has to leave the session and return.
    pub(super) fn rejoin(&mut self, log: LogId) {
        if let Some(position) = self.sent_position(log) {
            self.rejoining.insert(log);
            self.changes.entry(log).or_insert(Some(position));
        }
    }

    /// Returns the position last sent for a partition, or `None` if the partition is not in the session.
    pub(super) fn sent_position(&self, log: LogId) -> Option<FetchPosition> {
        self.sent.get(&log).copied()
    }

    /// Returns the position that a partition will have after all pending updates are sent.
    pub(super) fn next_position(&self, log: LogId) -> Option<FetchPosition> {
        self.changes.get(&log).copied().unwrap_or_else(|| self.sent.get(&log).or(self.additions.get(&log)).copied())
    }

    /// Returns the partitions that are in the session or about to join it.
    pub(super) fn logs(&self) -> impl Iterator<Item = LogId> {
        self.sent.keys().chain(self.additions.keys()).copied()
    }

    /// Sets the position at which to fetch a partition, or stops fetching it (`None`).
    pub(super) fn set(&mut self, log: LogId, position: Option<FetchPosition>) {
        match (self.sent_position(log), position) {
            (None, Some(position)) => drop(self.additions.insert(log, position)),
            (None, None) => drop(self.additions.remove(&log)),
            (sent, _) if sent == position && !self.rejoining.contains(&log) => drop(self.changes.remove(&log)),
            (Some(_), _) => drop(self.changes.insert(log, position)),
        }
    }

    /// Advances the session epoch after a response with session id `id`.
    pub(super) fn on_response(&mut self, id: i32) {
        self.declines = if id == 0 && self.epoch == 0 { (self.declines + 1) % DECLINES_PER_ATTEMPT } else { 0 };
        if id == 0 {
            self.id = 0;
            self.epoch = 0;
        } else {
            self.epoch = if self.id == id && self.epoch < i32::MAX { self.epoch + 1 } else { 1 };
            self.id = id;
        }
    }

    /// Builds the next request. Returns `None` if there is no partition to fetch.
    pub(super) fn request(
        &mut self,
        follower: (NodeId, BrokerEpoch),
        config: &ReplicationConfig,
    ) -> Option<FetchRequest> {
        let removes_all = self.changes.len() == self.sent.len() && self.changes.values().all(Option::is_none);
        if removes_all && self.additions.is_empty() {
            return None;
        }

        let updates = self.take_updates();
        let is_complete = self.changes.is_empty() && self.additions.is_empty();
        let mut request = FetchRequest {
            replica_state: ReplicaState {
                replica_id: follower.0.get(),
                replica_epoch: follower.1.get(),
                ..Default::default()
            },
            max_wait_ms: if is_complete { config.fetch_wait_max_ms } else { 0 },
            min_bytes: config.fetch_min_bytes,
            max_bytes: config.fetch_response_max_bytes,
            session_id: self.id,
            session_epoch: self.epoch,
            ..Default::default()
        };

        for updates in updates.chunk_by(|(one, _), (next, _)| one.topic_id == next.topic_id) {
            add_topic(&mut request, updates, config.fetch_max_bytes);
        }

        Some(request)
    }

    /// Returns the updates for the next request, sorted by log id, and applies them to `sent`. `changes` take priority
    /// over `additions`: until the leader learns a partition's new position, it keeps resending the records at the old
    /// position.
    fn take_updates(&mut self) -> Vec<Update> {
        if self.epoch == 0 {
            let wanted: Vec<_> = self.sent.keys().filter_map(|log| Some((*log, self.next_position(*log)?))).collect();
            self.additions.extend(wanted);
            (self.sent, self.changes, self.rejoining) = Default::default();
        }

        let limit = if self.declines > 0 { usize::MAX } else { MAX_PARTITIONS_PER_FETCH };
        let added = core::iter::from_fn(|| self.additions.pop_first()).map(|(log, position)| (log, Some(position)));
        let mut updates: Vec<Update> =
            added.take(limit.saturating_sub(self.changes.len()).max(MIN_ADDITIONS)).collect();
        for log in self.next_changes(limit - updates.len()) {
            let mut position = self.changes.remove(&log).flatten();
            if self.rejoining.remove(&log) {
                self.additions.extend(position.take().map(|position| (log, position)));
            }
            updates.push((log, position));
        }

        for (log, position) in &updates {
            match position {
                Some(position) => self.sent.insert(*log, *position),
                None => self.sent.remove(log),
            };
        }

        updates.order_by_key(|(log, _)| *log);
        updates
    }

    /// Selects at most `count` changes. Successive calls rotate through the partitions, so that busy partitions cannot
    /// starve the others.
    fn next_changes(&mut self, count: usize) -> Vec<LogId> {
        let Some(start) = self.resume_at.or_else(|| self.changes.keys().next().copied()) else { return Vec::new() };
        let mut logs = self.changes.range(start..).chain(self.changes.range(..start)).map(|(log, _)| *log);
        let selected = logs.by_ref().take(count).collect();
        self.resume_at = logs.next();
        selected
    }
}

/// Adds the updates for one topic, of which there is at least one, to a request.
fn add_topic(request: &mut FetchRequest, updates: &[Update], partition_max_bytes: i32) {
    let topic_id = updates[0].0.topic_id;
    let mut partitions = Vec::new();
    let mut forgotten = Vec::new();
    for (log, position) in updates {
        match position {
            Some(position) => partitions.push(FetchPartition {
                partition: log.partition.get(),
                current_leader_epoch: position.leader_epoch.get(),
                fetch_offset: position.from.get(),
                last_fetched_epoch: position.last_epoch.map_or(-1, LeaderEpoch::get),
                log_start_offset: position.log_start_offset.get(),
                partition_max_bytes,
                ..Default::default()
            }),
            None => forgotten.push(log.partition.get()),
        }
    }

    if !partitions.is_empty() {
        request.topics.push(FetchTopic { topic_id, partitions, ..Default::default() });
    }
    if !forgotten.is_empty() {
        request.forgotten_topics_data.push(ForgottenTopic { topic_id, partitions: forgotten, ..Default::default() });
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{Offset, PartitionId, Uuid};

    use super::*;

    fn log(topic: u128, partition: i32) -> LogId {
        LogId { topic_id: Uuid::from_u128(topic), partition: PartitionId::new(partition) }
    }

    fn at(from: i64) -> FetchPosition {
        FetchPosition {
            from: Offset::new(from),
            last_epoch: None,
            log_start_offset: Offset::ZERO,
            leader_epoch: LeaderEpoch::new(1),
        }
    }

    fn next_request(session: &mut Session, requested: &[(LogId, i64)]) -> (i32, i32, Vec<(LogId, i64)>, usize) {
        for log in session.logs().collect::<Vec<_>>() {
            session.set(log, None);
        }
        requested.iter().for_each(|(log, from)| session.set(*log, Some(at(*from))));
        let request = session.request((NodeId::new(2), BrokerEpoch::new(5)), &ReplicationConfig::default()).unwrap();
        let named = request.topics.iter().flat_map(|topic| {
            let id = |p: &FetchPartition| LogId { topic_id: topic.topic_id, partition: PartitionId::new(p.partition) };
            topic.partitions.iter().map(move |p| (id(p), p.fetch_offset))
        });
        let forgotten = request.forgotten_topics_data.iter().map(|topic| topic.partitions.len()).sum();
        (request.session_id, request.session_epoch, named.collect(), forgotten)
    }

    #[test]
    fn incremental_fetch_contains_only_changes() {
        let mut session = Session::default();
        let a = log(1, 0);
        let b = log(1, 1);
        assert_eq!(next_request(&mut session, &[(a, 0), (b, 0)]), (0, 0, alloc::vec![(a, 0), (b, 0)], 0));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5), (b, 0)]), (7, 1, alloc::vec![(a, 5)], 0));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5)]), (7, 2, alloc::vec![], 1));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5)]), (7, 3, alloc::vec![], 0));
        session.restart();
        assert_eq!(next_request(&mut session, &[(a, 5)]), (7, 0, alloc::vec![(a, 5)], 0));
        session.on_response(0);
        assert_eq!(
            next_request(&mut session, &[(a, 5)]),
            (0, 0, alloc::vec![(a, 5)], 0),
            "the leader did not create a session"
        );
    }

    #[test]
    fn rejoining_partition_leaves_the_session_for_one_request() {
        let mut session = Session::default();
        let a = log(1, 0);
        let b = log(1, 1);
        next_request(&mut session, &[(a, 0), (b, 0)]);
        session.on_response(7);
        session.rejoin(a);
        assert_eq!(next_request(&mut session, &[(a, 0), (b, 0)]), (7, 1, alloc::vec![], 1));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 0), (b, 0)]), (7, 2, alloc::vec![(a, 0)], 0));
    }

    #[test]
    fn every_partition_of_a_large_and_busy_session_gets_its_turn() {
        let mut session = Session::default();
        let count = i32::try_from(MAX_PARTITIONS_PER_FETCH).unwrap() * 5 / 4;
        let mut listed = OrdSet::new();
        for round in 0..6 {
            let requested: Vec<_> = (0..count).map(|partition| (log(1, partition), round)).collect();
            let (_, _, named, _) = next_request(&mut session, &requested);
            assert_eq!(named.len(), MAX_PARTITIONS_PER_FETCH);
            // The first four requests complete the session.
            if round >= 4 {
                listed.extend(named.into_iter().map(|(log, _)| log.partition.get()));
            }
            session.on_response(7);
        }
        assert!(listed.into_iter().eq(0..count));
    }

    #[test]
    fn follower_without_a_session_lists_all_partitions_but_retries_creating_one() {
        let mut session = Session::default();
        let count = i32::try_from(MAX_PARTITIONS_PER_FETCH).unwrap() + 1;
        let requested: Vec<_> = (0..count).map(|partition| (log(1, partition), 0)).collect();
        let mut lists_all = || {
            let listed = next_request(&mut session, &requested).2.len();
            session.on_response(0);
            listed == requested.len()
        };
        assert_eq!([lists_all(), lists_all()], [false, true]);
        assert!(!(0..DECLINES_PER_ATTEMPT).all(|_| lists_all()));
    }
}
