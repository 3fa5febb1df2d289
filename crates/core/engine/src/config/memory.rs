//! The node's memory limit, and the budgets that derive from it (ADR 0033).

use super::reader::Reader;

/// The property from which all memory budgets derive.
pub const MEMORY_MAX_BYTES: &str = "ottla.memory.max.bytes";

/// The memory of a node whose driver has no real machine, in bytes. It lowers no default.
pub(super) const SIMULATED_MEMORY_BYTES: u64 = 64 << 30;

const MAX_SHARE_CACHE_BYTES: u64 = 64 << 20;

/// A kind of state that clients can make grow. Each kind has its own memory budget.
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
}

impl StateKind {
    /// All kinds, in the order of their declaration.
    pub const ALL: [Self; 11] = [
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
        }
    }

    /// Returns the property that sets the budget.
    #[must_use]
    pub const fn property(self) -> &'static str {
        match self {
            Self::ProducerIds => "ottla.producer.memory.max.bytes",
            Self::TransactionalIds => "ottla.transaction.memory.max.bytes",
            Self::GroupMembers => "ottla.group.memory.max.bytes",
            Self::Offsets => "ottla.offsets.memory.max.bytes",
            Self::FetchSessions => "ottla.fetch.session.memory.max.bytes",
            Self::ShareSessions => "ottla.share.session.memory.max.bytes",
            Self::Partitions => "ottla.partition.memory.max.bytes",
            Self::Segments => "ottla.segment.memory.max.bytes",
            Self::Configs => "ottla.config.memory.max.bytes",
            Self::Schemas => "ottla.registry.memory.max.bytes",
            Self::Connections => "ottla.connection.memory.max.bytes",
        }
    }

    const fn share_of(self, max_bytes: u64) -> u64 {
        match self {
            Self::ProducerIds | Self::Offsets | Self::Partitions => max_bytes / 8,
            Self::Segments | Self::Connections => max_bytes / 16,
            Self::TransactionalIds | Self::GroupMembers | Self::FetchSessions | Self::Configs | Self::Schemas => {
                max_bytes / 32
            }
            Self::ShareSessions => max_bytes / 64,
        }
    }

    /// Returns whether one node admits the state, and others then have to hold it.
    const fn is_replicated(self) -> bool {
        !matches!(self, Self::FetchSessions | Self::ShareSessions | Self::Segments | Self::Connections)
    }
}

/// The memory limits of a node, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryConfig {
    /// The memory that the container or the machine has for this node.
    pub available_bytes: u64,
    /// `ottla.memory.max.bytes`, or else `available_bytes`.
    pub max_bytes: u64,
    /// `ottla.request.memory.max.bytes`, or `queued.max.request.bytes` if that is smaller and positive.
    pub requests_bytes: u64,
    /// `socket.request.max.bytes`.
    pub frame_bytes: u32,
    /// `log.cleaner.dedupe.buffer.size`, shared by all cleaner threads.
    pub dedupe_buffer_bytes: u64,
    /// `ottla.remote.storage.cache.bytes`.
    pub remote_cache_bytes: u64,
    /// The records that share-partitions keep for later requests.
    pub share_cache_bytes: u64,
    /// The limit on the estimated memory of the groups that the lag monitor measures.
    pub lag_monitor_bytes: u64,
    /// The size of a produced batch after decompression, unless `max.decompressed.message.bytes` is set. Compaction
    /// holds a whole batch in memory.
    pub decompressed_batch_bytes: u64,
    /// `ottla.client.tracking.max.bytes`.
    pub client_tracking_bytes: u64,
    /// `ottla.event.history.max.bytes`.
    pub event_history_bytes: u64,
    /// The memory from which the budgets of replicated state derive.
    replica_bytes: u64,
    /// The budgets that are set.
    state_bytes: [Option<u64>; StateKind::ALL.len()],
}

impl MemoryConfig {
    /// Returns the budget of one kind of state, in bytes.
    #[must_use]
    pub const fn state_bytes(&self, kind: StateKind) -> u64 {
        match self.state_bytes[kind as usize] {
            Some(bytes) => bytes,
            None if kind.is_replicated() => kind.share_of(self.replica_bytes),
            None => kind.share_of(self.max_bytes),
        }
    }

    /// Returns the limits for a cluster whose smallest broker has `broker_bytes` of memory. A follower cannot reject
    /// state, so a node may admit only what that broker can hold too.
    #[must_use]
    pub fn within(self, broker_bytes: Option<u64>) -> Self {
        self.for_broker(self.max_bytes.min(broker_bytes.unwrap_or(u64::MAX)))
    }

    /// Returns the limits for the replicated state of a broker that has `broker_bytes` of memory.
    pub(crate) const fn for_broker(self, broker_bytes: u64) -> Self {
        Self { replica_bytes: broker_bytes, ..self }
    }
}

impl Reader<'_> {
    pub(super) fn memory(&self, available_bytes: u64) -> MemoryConfig {
        let max_bytes = self.budget(MEMORY_MAX_BYTES, available_bytes);
        let mut requests_bytes = self.budget("ottla.request.memory.max.bytes", max_bytes / 8);
        if let Ok(queued_bytes @ 1..) = u64::try_from(self.integer("queued.max.request.bytes")) {
            requests_bytes = requests_bytes.min(queued_bytes);
        }
        let frame_bytes = self.budget("socket.request.max.bytes", max_bytes / 16);
        MemoryConfig {
            available_bytes,
            max_bytes,
            requests_bytes,
            frame_bytes: u32::try_from(frame_bytes).expect("the property is an int with a default"),
            dedupe_buffer_bytes: self.budget("log.cleaner.dedupe.buffer.size", max_bytes / 32),
            remote_cache_bytes: self.budget("ottla.remote.storage.cache.bytes", max_bytes / 16),
            share_cache_bytes: MAX_SHARE_CACHE_BYTES.min(max_bytes / 32),
            lag_monitor_bytes: max_bytes / 16,
            decompressed_batch_bytes: max_bytes / 16,
            client_tracking_bytes: self.budget("ottla.client.tracking.max.bytes", max_bytes / 128),
            event_history_bytes: self.budget("ottla.event.history.max.bytes", max_bytes / 128),
            replica_bytes: max_bytes,
            state_bytes: StateKind::ALL.map(|kind| u64::try_from(self.integer(kind.property())).ok()),
        }
    }

    /// Returns the property's value if it is set. Otherwise returns `share_bytes`, or its default if that is lower.
    fn budget(&self, name: &str, share_bytes: u64) -> u64 {
        match u64::try_from(self.integer(name)) {
            Ok(bytes) if self.is_set(name) => bytes,
            Ok(default_bytes) => default_bytes.min(share_bytes),
            Err(_) => share_bytes,
        }
    }
}
