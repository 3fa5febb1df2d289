//! Settings of groups that use the consumer protocol (KIP-848).

use alloc::vec::Vec;

use super::modern_group::ModernGroupSettings;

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

    /// Like [`Self::parse`], but also accepts the name of Apache Kafka's class.
    pub(super) fn of_setting(name: &str) -> Option<Self> {
        match name.strip_prefix("org.apache.kafka.coordinator.group.assignor.") {
            Some(class) => Self::parse(&class.strip_suffix("Assignor")?.to_ascii_lowercase()),
            None => Self::parse(name),
        }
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
    /// The timeouts, intervals and limits.
    pub common: ModernGroupSettings,
    /// `group.consumer.assignors`. The first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration: Migration,
    /// The classic protocol's settings, used for classic members and downgrades.
    pub classic: super::classic_group::Settings,
}

impl AsRef<ModernGroupSettings> for Settings {
    fn as_ref(&self) -> &ModernGroupSettings {
        &self.common
    }
}
