//! Settings of self-healing, and the brokers that operators have taken out of service (ADR 0034).

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::balancer::BalancerMode;
use ottla_protocol::ids::{NodeId, Uuid};

use super::Key;
use super::broker;
use super::layers::Layers;
use super::reader::Reader;

/// The property that sets whether the cluster heals itself.
pub(crate) const BALANCER_MODE: &str = broker::OTTLA_BALANCER_MODE.name;

/// The settings of the active controller's balancer. All of them can change at runtime.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BalancerConfig {
    pub(crate) mode: BalancerMode,
    pub(crate) interval_ms: i64,
    /// How long a broker or a voter must be down before it is replaced.
    pub(crate) node_timeout_ms: i64,
    /// How long a broker is suspect after its second crash.
    pub(crate) crash_backoff_ms: i64,
    pub(crate) max_disk_percent: u8,
    pub(crate) throttle_bytes_per_second: u64,
    pub(crate) excluded_topics: Vec<String>,
    pub(crate) filling: OrdSet<NodeId>,
    pub(crate) maintenance: OrdSet<NodeId>,
    pub(crate) decommissioning: OrdSet<NodeId>,
    pub(crate) removed_log_dirs: Vec<Uuid>,
}

impl BalancerConfig {
    pub(crate) fn read(layers: Layers<'_>) -> Self {
        let reader = Reader { layers };
        let nodes =
            |key: Key<Vec<String>>| reader.get(key).iter().filter_map(|id| id.parse().ok()).map(NodeId::new).collect();

        let mode = match reader.get(broker::OTTLA_BALANCER_MODE).as_deref() {
            Some("off") => BalancerMode::Off,
            Some("on") => BalancerMode::On,
            _ if !reader.is_set(broker::OTTLA_BALANCER_MODE) && layers.has_auto_replication() => BalancerMode::On,
            _ => BalancerMode::Recommend,
        };
        Self {
            mode,
            interval_ms: reader.integer(broker::OTTLA_BALANCER_INTERVAL_MS),
            node_timeout_ms: reader.integer(broker::OTTLA_BALANCER_NODE_TIMEOUT_MS),
            crash_backoff_ms: reader.integer(broker::OTTLA_CRASH_BACKOFF_MS),
            max_disk_percent: reader.integer(broker::OTTLA_BALANCER_MAX_DISK_PERCENT).try_into().unwrap_or(100),
            throttle_bytes_per_second: reader.integer(broker::OTTLA_BALANCER_THROTTLE_BYTES_PER_SECOND).unsigned_abs(),
            excluded_topics: reader.get(broker::OTTLA_BALANCER_EXCLUDED_TOPICS),
            filling: nodes(broker::OTTLA_BALANCER_FILLING_BROKERS),
            maintenance: nodes(broker::OTTLA_MAINTENANCE_BROKERS),
            decommissioning: nodes(broker::OTTLA_DECOMMISSIONING_BROKERS),
            removed_log_dirs: reader
                .get(broker::OTTLA_REMOVED_LOG_DIRS)
                .iter()
                .filter_map(|id| Uuid::parse(id))
                .collect(),
        }
    }

    /// Returns whether one of these log directories belongs to a broker that has been removed.
    pub(crate) fn has_removed<'a>(&self, mut log_dirs: impl Iterator<Item = &'a Uuid>) -> bool {
        log_dirs.any(|it| self.removed_log_dirs.contains(it))
    }
}

impl Reader<'_> {
    /// Returns the rate of the throttled replicas, for the leader's or the follower's property. The default is
    /// the rate of the balancer's moves.
    pub(super) fn throttled_rate(&self, key: Key<i64>) -> i64 {
        self.get(if self.is_set(key) { key } else { broker::OTTLA_BALANCER_THROTTLE_BYTES_PER_SECOND })
    }
}
