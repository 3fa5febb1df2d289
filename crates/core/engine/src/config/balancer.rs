//! Settings of self-healing, and the brokers that operators have taken out of service (ADR 0034).

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::balancer::{DECOMMISSIONING_BROKERS, FILLING_BROKERS, MAINTENANCE_BROKERS, REMOVED_LOG_DIRS};
use ottla_protocol::extension::balancer::BalancerMode;
use ottla_protocol::ids::{NodeId, Uuid};

use super::layers::Layers;
use super::reader::Reader;

/// The property that sets whether the cluster heals itself.
pub(crate) const BALANCER_MODE: &str = "ottla.balancer.mode";
/// The rate of the balancer's moves on a broker that has no replication throttle of its own.
pub(super) const THROTTLE: &str = "ottla.balancer.throttle.bytes.per.second";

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
        let nodes = |name| reader.list(name).iter().filter_map(|id| id.parse().ok()).map(NodeId::new).collect();

        let mode = match reader.text(BALANCER_MODE).as_deref() {
            Some("off") => BalancerMode::Off,
            Some("on") => BalancerMode::On,
            _ if !reader.is_set(BALANCER_MODE) && layers.has_auto_replication() => BalancerMode::On,
            _ => BalancerMode::Recommend,
        };
        Self {
            mode,
            interval_ms: reader.integer("ottla.balancer.interval.ms"),
            node_timeout_ms: reader.integer("ottla.balancer.node.timeout.ms"),
            crash_backoff_ms: reader.integer("ottla.crash.backoff.ms"),
            max_disk_percent: reader.integer("ottla.balancer.max.disk.percent").try_into().unwrap_or(100),
            throttle_bytes_per_second: reader.integer(THROTTLE).unsigned_abs(),
            excluded_topics: reader.list("ottla.balancer.excluded.topics"),
            filling: nodes(FILLING_BROKERS),
            maintenance: nodes(MAINTENANCE_BROKERS),
            decommissioning: nodes(DECOMMISSIONING_BROKERS),
            removed_log_dirs: reader.list(REMOVED_LOG_DIRS).iter().filter_map(|id| Uuid::parse(id)).collect(),
        }
    }

    /// Returns whether one of these log directories belongs to a broker that has been removed.
    pub(crate) fn has_removed<'a>(&self, mut log_dirs: impl Iterator<Item = &'a Uuid>) -> bool {
        log_dirs.any(|it| self.removed_log_dirs.contains(it))
    }
}

impl Reader<'_> {
    /// Returns the rate of the throttled replicas, for the leader's or the follower's property.
    pub(super) fn throttled_rate(&self, name: &str) -> i64 {
        self.integer(if self.is_set(name) { name } else { THROTTLE })
    }
}
