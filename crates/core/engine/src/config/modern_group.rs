//! The settings that consumer, share and streams groups have in common. `TYPE` stands for the name of the group type.

use alloc::format;
use core::ops::RangeInclusive;

use super::layers::ConfigMap;
use super::reader::Reader;

/// The broker's settings for one group type, or the effective settings of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModernGroupSettings {
    /// `TYPE.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `TYPE.heartbeat.interval.ms`: the interval returned to members.
    pub heartbeat_interval_ms: i32,
    /// `ottla.group.rebalance.heartbeat.interval.ms`: the interval returned during a rebalance, if it is shorter than
    /// `heartbeat_interval_ms`. Each heartbeat advances reconciliation by one step, so a shorter interval speeds up
    /// rebalances. Kafka always uses `heartbeat_interval_ms`.
    pub rebalance_heartbeat_interval_ms: i32,
    /// `TYPE.assignment.interval.ms`: the minimum time between two assignments (KIP-1263). If `None`, the interval is
    /// `1 + members / 10` ms.
    pub assignment_interval_ms: Option<i32>,
    /// `group.TYPE.max.size`.
    pub max_size: usize,
    /// The size limit in bytes for a `__consumer_offsets` record whose content a member chooses, such as its metadata
    /// or the topics that match its pattern. The limit is three quarters of `message.max.bytes`.
    pub member_max_bytes: usize,
    /// The values to which a group may set `session_timeout_ms`.
    pub session_timeouts_ms: RangeInclusive<i32>,
    /// The values to which a group may set `heartbeat_interval_ms`.
    pub heartbeat_intervals_ms: RangeInclusive<i32>,
    /// The values to which a group may set `assignment_interval_ms`.
    pub assignment_intervals_ms: RangeInclusive<i32>,
}

impl AsRef<Self> for ModernGroupSettings {
    fn as_ref(&self) -> &Self {
        self
    }
}

impl ModernGroupSettings {
    /// Returns the allowed range of a group config, given its name without the `TYPE.` prefix.
    pub(super) fn bounds(&self, name: &str) -> Option<&RangeInclusive<i32>> {
        match name {
            "session.timeout.ms" => Some(&self.session_timeouts_ms),
            "heartbeat.interval.ms" => Some(&self.heartbeat_intervals_ms),
            "assignment.interval.ms" => Some(&self.assignment_intervals_ms),
            _ => None,
        }
    }

    /// Applies the configs of one group.
    pub(crate) fn apply(&mut self, group_type: &str, own: &ConfigMap) {
        let value = |name| clamped(own, &format!("{group_type}.{name}"), self.bounds(name)?);
        let [session, heartbeat, assignment] =
            ["session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"].map(value);
        self.session_timeout_ms = session.unwrap_or(self.session_timeout_ms);
        self.heartbeat_interval_ms = heartbeat.unwrap_or(self.heartbeat_interval_ms);
        self.assignment_interval_ms = assignment.or(self.assignment_interval_ms);
    }

    /// Returns Apache Kafka's defaults, but with at most 100 members.
    #[cfg(test)]
    pub(crate) const fn for_tests() -> Self {
        Self {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            rebalance_heartbeat_interval_ms: 5_000,
            assignment_interval_ms: Some(1_000),
            max_size: 100,
            member_max_bytes: 768 * 1024,
            session_timeouts_ms: 45_000..=60_000,
            heartbeat_intervals_ms: 5_000..=15_000,
            assignment_intervals_ms: 0..=15_000,
        }
    }
}

/// Returns a group's own value of an integer config. The value is clamped, because the broker's bounds may have changed
/// since it was set.
pub(crate) fn clamped(own: &ConfigMap, name: &str, bounds: &RangeInclusive<i32>) -> Option<i32> {
    let value = own.get(name)?.trim().parse::<i32>().ok()?;
    Some(value.clamp(*bounds.start(), (*bounds.end()).max(*bounds.start())))
}

impl Reader<'_> {
    /// Reads the `group.TYPE.*` properties.
    pub(super) fn modern_group(&self, group_type: &str) -> ModernGroupSettings {
        let int = |name: &str| self.int(&format!("group.{group_type}.{name}"));
        let range = |name| int(&format!("min.{name}"))..=int(&format!("max.{name}"));
        ModernGroupSettings {
            session_timeout_ms: int("session.timeout.ms"),
            heartbeat_interval_ms: int("heartbeat.interval.ms"),
            rebalance_heartbeat_interval_ms: self.int("ottla.group.rebalance.heartbeat.interval.ms"),
            assignment_interval_ms: self.assignment_interval_ms(group_type),
            max_size: self.unsigned(&format!("group.{group_type}.max.size")) as usize,
            member_max_bytes: self.unsigned("message.max.bytes") as usize / 4 * 3,
            session_timeouts_ms: range("session.timeout.ms"),
            heartbeat_intervals_ms: range("heartbeat.interval.ms"),
            assignment_intervals_ms: range("assignment.interval.ms"),
        }
    }

    /// Returns `group.TYPE.assignment.interval.ms` if it is set explicitly.
    pub(super) fn assignment_interval_ms(&self, group_type: &str) -> Option<i32> {
        let name = format!("group.{group_type}.assignment.interval.ms");
        self.is_set(&name).then(|| self.int(&name))
    }
}
