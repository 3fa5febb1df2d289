//! Settings of streams groups (KIP-1071).

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::RangeInclusive;

use super::layers::ConfigMap;
use super::modern_group::{ModernGroupSettings, clamped};
use super::reader::Reader;
use super::{broker, group, modern_group};

/// The broker's settings for streams groups, or the effective settings of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// The timeouts, intervals and limits.
    pub common: ModernGroupSettings,
    /// `streams.num.standby.replicas`: the number of standby replicas of each task that has state.
    pub standby_replicas: i32,
    /// The values to which a group may set `standby_replicas`.
    pub standby_replica_counts: RangeInclusive<i32>,
    /// `streams.initial.rebalance.delay.ms`: how long an empty group waits for more members before it assigns tasks.
    pub initial_rebalance_delay_ms: i32,
    /// `streams.rack.aware.assignment.tags`: the client tags in which the replicas of a task should differ.
    pub rack_aware_tags: Vec<String>,
}

impl AsRef<ModernGroupSettings> for Settings {
    fn as_ref(&self) -> &ModernGroupSettings {
        &self.common
    }
}

impl Settings {
    /// Applies the configs of one group.
    pub(crate) fn apply(&mut self, own: &ConfigMap) {
        self.common.apply(&modern_group::STREAMS, own);
        if let Some(count) = clamped(own, group::STREAMS_NUM_STANDBY_REPLICAS, &self.standby_replica_counts) {
            self.standby_replicas = count;
        }

        if let Some(ms) = clamped(own, group::STREAMS_INITIAL_REBALANCE_DELAY_MS, &(0..=i32::MAX)) {
            self.initial_rebalance_delay_ms = ms;
        }

        if let Some(tags) = own.get(group::STREAMS_RACK_AWARE_ASSIGNMENT_TAGS.name) {
            let tags = tags.split(',').map(str::trim).filter(|tag| !tag.is_empty());
            self.rack_aware_tags = tags.map(|tag| tag.to_string()).collect();
        }
    }
}

impl Reader<'_> {
    /// Reads the `group.streams.*` properties.
    pub(super) fn streams_group(&self) -> Settings {
        Settings {
            common: self.modern_group(&modern_group::STREAMS),
            standby_replicas: self.get(broker::GROUP_STREAMS_NUM_STANDBY_REPLICAS),
            standby_replica_counts: 0..=self.get(broker::GROUP_STREAMS_MAX_STANDBY_REPLICAS),
            initial_rebalance_delay_ms: self.get(broker::GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS),
            rack_aware_tags: self.get(broker::GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS),
        }
    }
}
