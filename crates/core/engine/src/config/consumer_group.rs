//! Settings of groups that use the consumer protocol (KIP-848).

use alloc::vec::Vec;

/// A server-side assignor, selected by the members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assignor {
    /// Balances partition counts across members and minimizes movement.
    Uniform,
    /// Gives each member consecutive partitions of each topic.
    Range,
}

impl Assignor {
    /// Returns the name used in `group.consumer.assignors` and on the wire.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Returns the assignor with this name, if there is one.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Uniform, Self::Range].into_iter().find(|assignor| assignor.name() == name)
    }
}

/// The policy for converting non-empty groups between protocols (`group.consumer.migration.policy`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Migration {
    /// Neither direction is allowed.
    Disabled,
    /// Classic groups may become consumer groups.
    Upgrade,
    /// Consumer groups may become classic groups.
    Downgrade,
    /// Both directions are allowed.
    Bidirectional,
}

impl Migration {
    pub(crate) const fn allows_upgrade(self) -> bool {
        matches!(self, Self::Upgrade | Self::Bidirectional)
    }

    pub(crate) const fn allows_downgrade(self) -> bool {
        matches!(self, Self::Downgrade | Self::Bidirectional)
    }
}

/// The effective settings of a group: the broker's settings with the group's overrides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// `consumer.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `consumer.heartbeat.interval.ms`: the interval returned to members.
    pub heartbeat_interval_ms: i32,
    /// `ottla.group.rebalance.heartbeat.interval.ms`: the interval returned during a rebalance, if it is shorter than
    /// `heartbeat_interval_ms`. Each heartbeat advances reconciliation by one step, so a shorter interval speeds up
    /// rebalances. Kafka always uses `heartbeat_interval_ms`.
    pub rebalance_heartbeat_interval_ms: i32,
    /// `consumer.assignment.interval.ms`: the minimum time between two assignments (KIP-1263). If `None`, the interval
    /// is `1 + members / 10` ms.
    pub assignment_interval_ms: Option<i32>,
    /// `group.consumer.max.size`.
    pub max_size: usize,
    /// The size limit in bytes for two kinds of `__consumer_offsets` records: a member's metadata, and the topics that
    /// match a subscription pattern. The limit is three quarters of `message.max.bytes`.
    pub member_max_bytes: usize,
    /// `group.consumer.assignors`. The first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration: Migration,
    /// The classic protocol's settings, used for classic members and downgrades.
    pub classic: super::classic_group::Settings,
}
