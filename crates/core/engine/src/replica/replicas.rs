//! The replicas that this broker hosts.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, PartitionId, TopicId};

use super::{IdleFetch, Replica};
use crate::primitives::id_map::IdMap;

/// The memory of one producer in one replica, in bytes. It lies between that of a producer with one batch and that of
/// a producer with five.
pub(crate) const PRODUCER_BYTES: u64 = 320;

/// All hosted replicas, by log id.
///
/// Fetch sessions, fetchers and the ISR check visit only the replicas that have changed. Every mutable access marks a
/// replica as changed, so no modification is missed.
#[derive(Debug, Default)]
pub(crate) struct Replicas {
    /// A `Replica` is large, so it is boxed to avoid wasting memory on the unused slots in the map.
    map: IdMap<LogId, Box<Replica>>,
    /// The keys of `map`, for iteration.
    logs: OrdSet<LogId>,
    changed: Vec<LogId>,
    /// The sum of the replicas' `counted_producers`.
    producer_count: usize,
}

impl Replicas {
    pub(crate) fn insert(&mut self, replica: Replica) {
        self.changed.push(replica.log);
        self.logs.insert(replica.log);
        self.producer_count += replica.counted_producers;
        if let Some(replaced) = self.map.insert(replica.log, Box::new(replica)) {
            self.producer_count -= replaced.counted_producers;
        }
    }

    pub(crate) fn remove(&mut self, log: LogId) -> Option<Replica> {
        self.changed.push(log);
        self.logs.remove(&log);
        let replica = self.map.remove(&log)?;
        self.producer_count -= replica.counted_producers;
        Some(*replica)
    }

    pub(crate) fn get(&self, log: LogId) -> Option<&Replica> {
        self.map.get(&log).map(Box::as_ref)
    }

    pub(crate) fn get_mut(&mut self, log: LogId) -> Option<&mut Replica> {
        if self.changed.last() != Some(&log) {
            self.changed.push(log);
        }
        self.map.get_mut(&log).map(Box::as_mut)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Replica> {
        self.iter_after(None)
    }

    /// Iterates over the replicas whose log id follows `after`, or over all replicas if it is `None`.
    pub(crate) fn iter_after(&self, after: Option<LogId>) -> impl Iterator<Item = &Replica> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.logs.range((start, Bound::Unbounded)).map(|log| self.get(*log).expect("`logs` has the keys of `map`"))
    }

    /// Removes a log whose replica may have changed, and counts its producers again. Returns the log, and its replica
    /// unless that has been removed. The same log may be returned several times.
    #[inline]
    pub(crate) fn pop_changed(&mut self) -> Option<(LogId, Option<&Replica>)> {
        let log = self.changed.pop()?;
        let Some(replica) = self.map.get_mut(&log) else { return Some((log, None)) };

        self.producer_count -= replica.counted_producers;
        replica.counted_producers = replica.producer_count();
        self.producer_count += replica.counted_producers;
        Some((log, Some(replica)))
    }

    /// Returns the memory of the producers in all replicas. Followers count too, so a failover adds nothing.
    pub(crate) const fn producer_bytes(&self) -> u64 {
        self.producer_count as u64 * PRODUCER_BYTES
    }

    /// Records that a follower kept fetching an idle partition. This updates only timestamps, so the replica is not
    /// marked as changed.
    pub(crate) fn record_idle_fetch(&mut self, fetch: IdleFetch) {
        if let Some(leadership) = self.map.get_mut(&fetch.log).and_then(|replica| replica.role.leadership_mut()) {
            leadership.on_idle_fetch(fetch);
        }
    }

    /// Returns the hosted logs of one topic.
    pub(crate) fn logs_for_topic(&self, topic_id: TopicId) -> Vec<LogId> {
        let first = LogId { topic_id, partition: PartitionId::new(0) };
        self.logs.range(first..).copied().take_while(|log| log.topic_id == topic_id).collect()
    }

    /// Returns the local replica if it can serve reads, as either leader or follower.
    pub(crate) fn get_readable(&self, log: LogId, epoch: Option<LeaderEpoch>) -> Result<&Replica, ErrorCode> {
        let replica = self.get(log).ok_or(ErrorCode::NotLeaderOrFollower)?;
        replica.check_readable(epoch)?;
        Ok(replica)
    }

    /// Returns the local replica if it is the leader and can serve requests.
    pub(crate) fn get_leader(&self, log: LogId, epoch: Option<LeaderEpoch>) -> Result<&Replica, ErrorCode> {
        let replica = self.get(log).ok_or(ErrorCode::NotLeaderOrFollower)?;
        replica.check_leader(epoch)?;
        Ok(replica)
    }
}
