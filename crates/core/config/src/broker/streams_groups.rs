//! Properties of streams groups.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::Portable;
use crate::Status::Supported;
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, ListOf};
use crate::typed::keys;

keys! {
    pub(super) const STREAMS_GROUPS;

    GROUP_STREAMS_SESSION_TIMEOUT_MS: Int = "group.streams.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Default time without a heartbeat after which a member is removed from a streams group.";
    GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS: Int = "group.streams.min.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config streams.session.timeout.ms.";
    GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS: Int = "group.streams.max.session.timeout.ms",
        Some("60000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config streams.session.timeout.ms.";
    GROUP_STREAMS_HEARTBEAT_INTERVAL_MS: Int = "group.streams.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Default heartbeat interval for members of streams groups.";
    GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS: Int = "group.streams.min.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config streams.heartbeat.interval.ms.";
    GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS: Int = "group.streams.max.heartbeat.interval.ms",
        Some("15000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config streams.heartbeat.interval.ms.";
    GROUP_STREAMS_MAX_SIZE: Int = "group.streams.max.size",
        Some("2147483647"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of members in a streams group.";
    GROUP_STREAMS_NUM_STANDBY_REPLICAS: Int = "group.streams.num.standby.replicas",
        Some("0"), AtLeast(0), ReadOnly, Supported,
        "Default number of standby replicas per task in a streams group.";
    GROUP_STREAMS_MAX_STANDBY_REPLICAS: Int = "group.streams.max.standby.replicas",
        Some("2"), AtLeast(0), ReadOnly, Supported,
        "Highest value allowed for the group config streams.num.standby.replicas.";
    GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS: Int = "group.streams.initial.rebalance.delay.ms",
        Some("3000"), AtLeast(0), ReadOnly, Supported,
        "Default time that the first rebalance of a streams group waits for more members to join.";
    GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS: Int = "group.streams.assignment.interval.ms",
        Some("1000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Default minimum time between two assignment computations for a streams group.";
    GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS: Int = "group.streams.min.assignment.interval.ms",
        Some("0"), AtLeast(0), ReadOnly, Supported,
        "Lowest value allowed for the group config streams.assignment.interval.ms.";
    GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS: Int = "group.streams.max.assignment.interval.ms",
        Some("15000"), AtLeast(0), ReadOnly, Supported,
        "Highest value allowed for the group config streams.assignment.interval.ms.";
    GROUP_STREAMS_ASSIGNORS: List = "group.streams.assignors",
        Some("sticky"), ListOf(&["sticky"]), ReadOnly, Supported,
        "Server-side task assignors available to streams groups. The first one is the default.";
    GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS: List = "group.streams.rack.aware.assignment.tags",
        Some(""), Any, ReadOnly, Supported,
        "Default client tags used to spread a streams group's standby tasks across racks or zones.";
}
