//! The settings that consumer, share and streams groups have in common. `TYPE` stands for the name of the group type.

use core::ops::RangeInclusive;

use super::layers::ConfigMap;
use super::reader::Reader;
use super::{Key, broker, group};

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
    /// Returns the allowed range of a group config, if it is one of `keys`.
    pub(super) fn bounds(&self, keys: &GroupKeys, name: &str) -> Option<&RangeInclusive<i32>> {
        let bounded = [
            (keys.own_session_timeout, &self.session_timeouts_ms),
            (keys.own_heartbeat_interval, &self.heartbeat_intervals_ms),
            (keys.own_assignment_interval, &self.assignment_intervals_ms),
        ];
        bounded.into_iter().find(|(key, _)| key.name == name).map(|(_, bounds)| bounds)
    }

    /// Applies the configs of one group.
    pub(crate) fn apply(&mut self, keys: &GroupKeys, own: &ConfigMap) {
        let session = clamped(own, keys.own_session_timeout, &self.session_timeouts_ms);
        let heartbeat = clamped(own, keys.own_heartbeat_interval, &self.heartbeat_intervals_ms);
        let assignment = clamped(own, keys.own_assignment_interval, &self.assignment_intervals_ms);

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
pub(crate) fn clamped(own: &ConfigMap, key: Key<i32>, bounds: &RangeInclusive<i32>) -> Option<i32> {
    let value = own.get(key.name)?.trim().parse::<i32>().ok()?;
    Some(value.clamp(*bounds.start(), (*bounds.end()).max(*bounds.start())))
}

/// The configs that a group of one type may set, and the broker's properties for that type. An array has a setting, its
/// minimum and its maximum.
pub(crate) struct GroupKeys {
    pub(super) own_session_timeout: Key<i32>,
    pub(super) own_heartbeat_interval: Key<i32>,
    own_assignment_interval: Key<i32>,
    session_timeout: [Key<i32>; 3],
    heartbeat_interval: [Key<i32>; 3],
    assignment_interval: [Key<i32>; 3],
    max_size: Key<i32>,
}

pub(crate) const CONSUMER: GroupKeys = GroupKeys {
    own_session_timeout: group::CONSUMER_SESSION_TIMEOUT_MS,
    own_heartbeat_interval: group::CONSUMER_HEARTBEAT_INTERVAL_MS,
    own_assignment_interval: group::CONSUMER_ASSIGNMENT_INTERVAL_MS,
    session_timeout: [
        broker::GROUP_CONSUMER_SESSION_TIMEOUT_MS,
        broker::GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS,
        broker::GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS,
    ],
    heartbeat_interval: [
        broker::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS,
    ],
    assignment_interval: [
        broker::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS,
    ],
    max_size: broker::GROUP_CONSUMER_MAX_SIZE,
};

pub(crate) const SHARE: GroupKeys = GroupKeys {
    own_session_timeout: group::SHARE_SESSION_TIMEOUT_MS,
    own_heartbeat_interval: group::SHARE_HEARTBEAT_INTERVAL_MS,
    own_assignment_interval: group::SHARE_ASSIGNMENT_INTERVAL_MS,
    session_timeout: [
        broker::GROUP_SHARE_SESSION_TIMEOUT_MS,
        broker::GROUP_SHARE_MIN_SESSION_TIMEOUT_MS,
        broker::GROUP_SHARE_MAX_SESSION_TIMEOUT_MS,
    ],
    heartbeat_interval: [
        broker::GROUP_SHARE_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS,
    ],
    assignment_interval: [
        broker::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS,
    ],
    max_size: broker::GROUP_SHARE_MAX_SIZE,
};

pub(crate) const STREAMS: GroupKeys = GroupKeys {
    own_session_timeout: group::STREAMS_SESSION_TIMEOUT_MS,
    own_heartbeat_interval: group::STREAMS_HEARTBEAT_INTERVAL_MS,
    own_assignment_interval: group::STREAMS_ASSIGNMENT_INTERVAL_MS,
    session_timeout: [
        broker::GROUP_STREAMS_SESSION_TIMEOUT_MS,
        broker::GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS,
        broker::GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS,
    ],
    heartbeat_interval: [
        broker::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS,
        broker::GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS,
    ],
    assignment_interval: [
        broker::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS,
        broker::GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS,
    ],
    max_size: broker::GROUP_STREAMS_MAX_SIZE,
};

impl Reader<'_> {
    /// Reads the `group.TYPE.*` properties.
    pub(super) fn modern_group(&self, keys: &GroupKeys) -> ModernGroupSettings {
        let range = |[_, min, max]: [Key<i32>; 3]| self.get(min)..=self.get(max);
        ModernGroupSettings {
            session_timeout_ms: self.get(keys.session_timeout[0]),
            heartbeat_interval_ms: self.get(keys.heartbeat_interval[0]),
            rebalance_heartbeat_interval_ms: i32::try_from(
                self.get(broker::OTTLA_GROUP_REBALANCE_HEARTBEAT_INTERVAL_MS),
            )
            .unwrap_or(i32::MAX),
            assignment_interval_ms: self.assignment_interval_ms(keys),
            max_size: self.unsigned(keys.max_size) as usize,
            member_max_bytes: self.unsigned(broker::MESSAGE_MAX_BYTES) as usize / 4 * 3,
            session_timeouts_ms: range(keys.session_timeout),
            heartbeat_intervals_ms: range(keys.heartbeat_interval),
            assignment_intervals_ms: range(keys.assignment_interval),
        }
    }

    /// Returns `group.TYPE.assignment.interval.ms` if it is set explicitly.
    pub(super) fn assignment_interval_ms(&self, keys: &GroupKeys) -> Option<i32> {
        let [key, ..] = keys.assignment_interval;
        self.is_set(key).then(|| self.get(key))
    }
}
