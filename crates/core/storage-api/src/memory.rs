//! The memory pool, which holds all state that clients create on a node (ADR 0033).
//!
//! The engine, the storage and the driver each own some kinds of that state. They record its estimated size in the one
//! [`MemoryPool`], and decide by the resulting [`Usage`] whether more fits.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{PoisonError, RwLock};

/// The property from which all memory limits derive.
pub const MEMORY_MAX_BYTES: &str = "ottla.memory.max.bytes";
/// The property that sets the size of the pool.
pub const STATE_MAX_BYTES: &str = "ottla.state.memory.max.bytes";
/// The property that limits the segments' part of the pool.
pub const SEGMENT_MAX_BYTES: &str = "ottla.segment.memory.max.bytes";

/// The memory of a segment, in bytes.
pub const SEGMENT_BYTES: u64 = 3072;

/// A kind of state that clients can make grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StateKind {
    /// The state of each producer in each replica.
    ProducerIds,
    /// The transaction coordinator's ids.
    TransactionalIds,
    /// The members of groups, with their subscriptions and assignments.
    GroupMembers,
    /// Committed offsets, and the groups that exist only for them.
    Offsets,
    /// Incremental fetch sessions.
    FetchSessions,
    /// Share sessions, and the share-partitions that they load.
    ShareSessions,
    /// Topics, partitions and replicas.
    Partitions,
    /// The segments of all logs.
    Segments,
    /// Dynamic configs, ACLs, SCRAM credentials and quotas.
    Configs,
    /// The contents of the schema registry.
    Schemas,
    /// Kafka connections, without their requests and responses.
    Connections,
    /// The groups that the lag monitor measures, with their history.
    LagMonitor,
}

/// What limits a kind of state, besides the node's pool.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// One node admits it, and others then have to hold it. So it must fit the pool of the smallest broker.
    Replicated,
    /// It ends with a connection, and has a limit of its own beside the pool. So a full pool keeps no client from
    /// connecting, and a node that has just started keeps its pool for the coordinators that will return to it.
    Separate,
    /// [`SEGMENT_MAX_BYTES`], if that is set.
    Segments,
    /// It borrows what the others leave free, and its owner shrinks it as they grow. So it counts toward none of their
    /// limits, and nothing is rejected because of it.
    Borrowed,
}

impl StateKind {
    /// All kinds, in the order of their declaration.
    pub const ALL: [Self; 12] = [
        Self::ProducerIds,
        Self::TransactionalIds,
        Self::GroupMembers,
        Self::Offsets,
        Self::FetchSessions,
        Self::ShareSessions,
        Self::Partitions,
        Self::Segments,
        Self::Configs,
        Self::Schemas,
        Self::Connections,
        Self::LagMonitor,
    ];

    /// Returns the name in metrics, events and health checks.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ProducerIds => "producer_ids",
            Self::TransactionalIds => "transactional_ids",
            Self::GroupMembers => "group_members",
            Self::Offsets => "offsets",
            Self::FetchSessions => "fetch_sessions",
            Self::ShareSessions => "share_sessions",
            Self::Partitions => "partitions",
            Self::Segments => "segments",
            Self::Configs => "configs",
            Self::Schemas => "schemas",
            Self::Connections => "connections",
            Self::LagMonitor => "lag_monitor",
        }
    }

    fn in_pool() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(|kind| !matches!(kind.scope(), Scope::Separate | Scope::Borrowed))
    }

    const fn scope(self) -> Scope {
        match self {
            Self::ProducerIds
            | Self::TransactionalIds
            | Self::GroupMembers
            | Self::Offsets
            | Self::Partitions
            | Self::Configs
            | Self::Schemas => Scope::Replicated,
            Self::FetchSessions | Self::ShareSessions | Self::Connections => Scope::Separate,
            Self::Segments => Scope::Segments,
            Self::LagMonitor => Scope::Borrowed,
        }
    }
}

/// What decides the size of a pool, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PoolLimits {
    /// The node's memory.
    pub memory_bytes: u64,
    /// The memory of the smallest registered broker, if any has told it.
    pub smallest_broker_bytes: Option<u64>,
    /// [`STATE_MAX_BYTES`], if it is set.
    pub state_bytes: Option<u64>,
    /// [`SEGMENT_MAX_BYTES`], if it is set.
    pub segment_bytes: Option<u64>,
}

impl Default for PoolLimits {
    /// Returns limits that no node reaches.
    fn default() -> Self {
        Self { memory_bytes: 1 << 50, smallest_broker_bytes: None, state_bytes: None, segment_bytes: None }
    }
}

impl PoolLimits {
    /// Returns the size of the pool.
    #[must_use]
    pub fn pool_bytes(self) -> u64 {
        self.state_bytes.unwrap_or(self.memory_bytes / 2)
    }

    /// Returns the lowest limit that can apply to replicated state, which must also fit the smallest broker's pool.
    #[must_use]
    #[inline]
    pub fn replicated_bytes(self) -> u64 {
        let memory_bytes = self.smallest_broker_bytes.map_or(self.memory_bytes, |bytes| bytes.min(self.memory_bytes));
        self.with_memory(memory_bytes).pool_bytes()
    }

    /// Returns the limit of fetch sessions, of share sessions or of connections, which are not part of the pool.
    #[must_use]
    pub fn separate_bytes(self, kind: StateKind) -> u64 {
        self.pool_bytes() / if kind == StateKind::Connections { 4 } else { 8 }
    }

    /// Returns the limits of a node with `memory_bytes`, and with the same properties otherwise.
    #[must_use]
    pub const fn with_memory(self, memory_bytes: u64) -> Self {
        Self { memory_bytes, ..self }
    }

    /// Returns the usage of a kind that takes `used_bytes` of this pool, in which all kinds take `total_bytes`.
    #[must_use]
    pub fn usage(self, kind: StateKind, used_bytes: u64, total_bytes: u64) -> Usage {
        let property = if self.state_bytes.is_some() { STATE_MAX_BYTES } else { MEMORY_MAX_BYTES };
        Usage { kind, used_bytes, total_bytes, max_bytes: self.pool_bytes(), property }
    }
}

/// The estimated memory of each kind of state on one node.
#[derive(Debug)]
pub struct MemoryPool {
    limits: RwLock<PoolLimits>,
    /// [`PoolLimits::replicated_bytes`] of `limits`.
    replicated_bytes: AtomicU64,
    used_bytes: [AtomicU64; StateKind::ALL.len()],
}

impl Default for MemoryPool {
    fn default() -> Self {
        let limits = PoolLimits::default();
        Self {
            limits: limits.into(),
            replicated_bytes: limits.replicated_bytes().into(),
            used_bytes: Default::default(),
        }
    }
}

impl MemoryPool {
    /// Returns the current limits.
    #[must_use]
    #[inline]
    pub fn limits(&self) -> PoolLimits {
        *self.limits.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns [`PoolLimits::replicated_bytes`] of the current limits, without taking their lock.
    #[must_use]
    #[inline]
    pub fn replicated_limit_bytes(&self) -> u64 {
        self.replicated_bytes.load(Ordering::Relaxed)
    }

    /// Replaces the limits. State that no longer fits stays.
    pub fn set_limits(&self, limits: PoolLimits) {
        *self.limits.write().unwrap_or_else(PoisonError::into_inner) = limits;
        self.replicated_bytes.store(limits.replicated_bytes(), Ordering::Relaxed);
    }

    /// Returns the recorded memory of one kind, in bytes.
    #[must_use]
    pub fn used_bytes(&self, kind: StateKind) -> u64 {
        self.counter(kind).load(Ordering::Relaxed)
    }

    /// Records the memory of one kind.
    #[inline]
    pub fn set(&self, kind: StateKind, bytes: u64) {
        self.counter(kind).store(bytes, Ordering::Relaxed);
    }

    /// Records that one kind has grown.
    pub fn add(&self, kind: StateKind, bytes: u64) {
        self.counter(kind).fetch_add(bytes, Ordering::Relaxed);
    }

    /// Records that memory from [`Self::add`] is free again.
    pub fn release(&self, kind: StateKind, bytes: u64) {
        self.counter(kind).fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Returns the recorded memory of the kinds in the pool that `is_included` selects, in bytes.
    pub fn sum(&self, is_included: impl Fn(StateKind) -> bool) -> u64 {
        StateKind::in_pool().filter(|kind| is_included(*kind)).map(|kind| self.used_bytes(kind)).sum()
    }

    /// Returns whether no other kind takes more of the pool.
    #[must_use]
    pub fn is_largest(&self, kind: StateKind) -> bool {
        StateKind::in_pool().all(|other| self.used_bytes(other) <= self.used_bytes(kind))
    }

    /// Returns the recorded usage of one kind.
    #[must_use]
    pub fn usage(&self, kind: StateKind) -> Usage {
        self.usage_at(kind, self.used_bytes(kind))
    }

    /// Returns the usage of a kind that now takes `used_bytes`, under the limit that it is closest to.
    #[must_use]
    pub fn usage_at(&self, kind: StateKind, used_bytes: u64) -> Usage {
        let limits = self.limits();
        let in_pool = limits.usage(kind, used_bytes, used_bytes + self.sum(|other| other != kind));
        let alone = Usage { total_bytes: used_bytes, ..in_pool };

        let in_scope = match (kind.scope(), limits.smallest_broker_bytes, limits.segment_bytes) {
            (Scope::Replicated, Some(broker_bytes), _) => {
                let other_bytes = self.sum(|other| other != kind && other.scope() == Scope::Replicated);
                limits.with_memory(broker_bytes).usage(kind, used_bytes, used_bytes + other_bytes)
            }
            (Scope::Separate, ..) => return Usage { max_bytes: limits.separate_bytes(kind), ..alone },
            (Scope::Segments, _, Some(max_bytes)) => Usage { max_bytes, property: SEGMENT_MAX_BYTES, ..alone },
            (Scope::Replicated | Scope::Segments | Scope::Borrowed, ..) => return in_pool,
        };
        if in_scope.is_tighter_than(in_pool) { in_scope } else { in_pool }
    }

    #[inline]
    fn counter(&self, kind: StateKind) -> &AtomicU64 {
        self.used_bytes.get(kind as usize).expect("there is a counter for each kind")
    }
}

/// The memory of one kind of state, and the limit that applies to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// The kind of state.
    pub kind: StateKind,
    /// The memory of this kind. For a coordinator, it includes the reserve for a failover.
    pub used_bytes: u64,
    /// The memory of all kinds that count toward the limit. It can exceed that, because stored state is always loaded.
    pub total_bytes: u64,
    /// The limit.
    pub max_bytes: u64,
    /// The property that raises the limit.
    pub property: &'static str,
}

impl Usage {
    /// Returns the usage after this kind has grown by `bytes`.
    #[must_use]
    pub const fn with(self, bytes: u64) -> Self {
        Self { used_bytes: self.used_bytes + bytes, total_bytes: self.total_bytes + bytes, ..self }
    }

    /// Returns what is left below the limit, in bytes.
    #[must_use]
    pub const fn free_bytes(self) -> u64 {
        self.max_bytes.saturating_sub(self.total_bytes)
    }

    /// Returns the memory that this kind gets however full the pool is, in bytes.
    #[must_use]
    pub const fn guaranteed_bytes(self) -> u64 {
        self.max_bytes / 64
    }

    /// Returns whether at most half is in use. Above that, the node reclaims state and notes who adds more.
    #[must_use]
    pub const fn is_low(self) -> bool {
        self.total_bytes <= self.max_bytes / 2
    }

    /// Returns whether more than two thirds are in use, so that the operator is warned before any client is rejected.
    #[must_use]
    pub const fn is_high(self) -> bool {
        self.total_bytes > self.max_bytes / 3 * 2
    }

    /// Returns whether more than three quarters are in use, and this kind exceeds its guarantee. The clients that add
    /// the most are then rejected.
    #[must_use]
    pub const fn is_scarce(self) -> bool {
        self.total_bytes > self.max_bytes / 4 * 3 && self.used_bytes > self.guaranteed_bytes()
    }

    /// Returns whether a larger part of the limit is in use than in `other`.
    #[must_use]
    pub fn is_tighter_than(self, other: Self) -> bool {
        u128::from(self.total_bytes) * u128::from(other.max_bytes)
            > u128::from(other.total_bytes) * u128::from(self.max_bytes)
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, used_bytes, total_bytes, max_bytes, property } = self;
        let kind = kind.name();
        write!(f, "{total_bytes} of the {max_bytes} bytes that {property} allows are in use, {used_bytes} by {kind}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(limits: PoolLimits) -> MemoryPool {
        let pool = MemoryPool::default();
        pool.set_limits(limits.with_memory(12_800));
        pool
    }

    fn limit(pool: &MemoryPool, kind: StateKind) -> (u64, u64) {
        let usage = pool.usage(kind);
        (usage.total_bytes, usage.max_bytes)
    }

    #[test]
    fn one_kind_may_use_what_the_others_leave_but_not_their_guarantee() {
        let pool = pool(PoolLimits::default());
        pool.set(StateKind::Offsets, 4800);
        assert!(!pool.usage(StateKind::Offsets).is_scarce());
        assert!(pool.usage(StateKind::Offsets).with(1).is_scarce());

        pool.set(StateKind::Offsets, 20_000);
        for kind in StateKind::in_pool().filter(|kind| *kind != StateKind::Offsets) {
            assert_eq!([100, 101].map(|bytes| pool.usage_at(kind, bytes).is_scarce()), [false, true], "{kind:?}");
        }
    }

    #[test]
    fn only_replicated_state_must_fit_the_smallest_broker() {
        let pool = pool(PoolLimits { smallest_broker_bytes: Some(2000), ..PoolLimits::default() });
        pool.set(StateKind::Offsets, 300);
        pool.set(StateKind::ProducerIds, 200);
        pool.set(StateKind::Segments, 1000);

        assert_eq!(limit(&pool, StateKind::Offsets), (500, 1000));
        assert_eq!(limit(&pool, StateKind::Segments), (1500, 6400));
    }

    #[test]
    fn a_kind_with_its_own_limit_is_judged_by_the_tighter_one() {
        let pool = pool(PoolLimits { segment_bytes: Some(200), ..PoolLimits::default() });
        pool.set(StateKind::Segments, 100);
        assert_eq!(limit(&pool, StateKind::Segments), (100, 200));

        pool.set(StateKind::Offsets, 4000);
        assert_eq!(limit(&pool, StateKind::Segments), (4100, 6400));
    }

    #[test]
    fn the_lag_monitor_takes_nothing_from_other_state() {
        let pool = pool(PoolLimits::default());
        pool.set(StateKind::LagMonitor, 3000);
        pool.set(StateKind::Offsets, 4000);

        assert_eq!(limit(&pool, StateKind::Offsets), (4000, 6400));
        assert_eq!(limit(&pool, StateKind::LagMonitor), (7000, 6400));
    }

    #[test]
    fn connections_and_the_pool_do_not_limit_each_other() {
        let pool = pool(PoolLimits::default());
        pool.set(StateKind::Connections, 100);
        pool.set(StateKind::Offsets, 6400);
        assert_eq!(
            [StateKind::Connections, StateKind::Offsets].map(|kind| limit(&pool, kind)),
            [(100, 1600), (6400, 6400)]
        );
    }
}
