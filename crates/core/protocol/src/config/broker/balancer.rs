//! Properties of self-healing, maintenance and the removal of brokers.

use super::{Row, key};
use crate::balancer::{
    AUTO_REPLICATION, DECOMMISSIONING_BROKERS, FILLING_BROKERS, MAINTENANCE_BROKERS, REMOVED_LOG_DIRS,
};
use crate::config::ConfigType::{Boolean, Int, List, Long, String};
use crate::config::Cost::Nothing;
use crate::config::Owner::{Operation, Portable, ThisCluster};
use crate::config::Status::Supported;
use crate::config::UpdateMode::ClusterWide;
use crate::config::Validator::{Any, AtLeast, Between, Ids, OneOf};

/// Only the active controller applies these, so none of them can be set for a single broker.
pub(super) const KEYS: &[Row] = &[
    key(
        AUTO_REPLICATION,
        Boolean,
        Some("false"),
        Any,
        ClusterWide(ThisCluster, Nothing),
        Supported,
        "A new cluster sets this to true, unless server.properties has another value. Topics whose replication factor \
         nobody has chosen then gain replicas as brokers join, up to three. min.insync.replicas defaults to 2 for a \
         topic with three replicas, ottla.balancer.mode to on, and the first three nodes become voters. Setting it to \
         true removes a cluster-wide min.insync.replicas of 1.",
    ),
    key(
        "ottla.balancer.mode",
        String,
        Some("recommend"),
        OneOf(&["off", "recommend", "on"]),
        ClusterWide(Portable, Nothing),
        Supported,
        "Whether the cluster heals itself. With on, the active controller replaces dead brokers and voters, fills new \
         brokers, relieves full disks and repairs rack placement. With recommend, health checks and the console show \
         the plan, and `ottla cluster heal` applies it. With ottla.auto.replication.enable, as in a new cluster, the \
         default is on.",
    ),
    key(
        "ottla.balancer.node.timeout.ms",
        Long,
        Some("900000"),
        AtLeast(0),
        ClusterWide(Portable, Nothing),
        Supported,
        "How long a broker or a voter must be down before self-healing replaces it. A broker that is stalled or \
         keeps crashing counts too. A new active controller starts this wait again.",
    ),
    key(
        "ottla.crash.backoff.ms",
        Int,
        Some("10000"),
        AtLeast(0),
        ClusterWide(Portable, Nothing),
        Supported,
        "How long a broker is suspect after its second crash, and so leads only what no other broker can. The time \
         doubles with each further crash, up to 64 times this value, and starts over after 60 times this value without \
         one. With 0, crashes make no broker suspect.",
    ),
    key(
        "ottla.balancer.max.disk.percent",
        Int,
        Some("80"),
        Between(10, 100),
        ClusterWide(Portable, Nothing),
        Supported,
        "Usage of a volume above which self-healing moves replicas off it, until it is 5 points below.",
    ),
    key(
        "ottla.balancer.throttle.bytes.per.second",
        Long,
        Some("52428800"),
        AtLeast(1),
        ClusterWide(Portable, Nothing),
        Supported,
        "Rate at which each broker sends and fetches the replicas that self-healing moves. It must exceed the rate at \
         which those partitions are written. leader.replication.throttled.rate and follower.replication.throttled.rate \
         take precedence.",
    ),
    key(
        "ottla.balancer.excluded.topics",
        List,
        Some(""),
        Any,
        ClusterWide(Portable, Nothing),
        Supported,
        "Topics that self-healing never moves, even off a dead broker. A name that ends with * is a prefix.",
    ),
    key(
        "ottla.balancer.interval.ms",
        Long,
        Some("30000"),
        AtLeast(100),
        ClusterWide(Portable, Nothing),
        Supported,
        "Interval at which the active controller looks for something to heal.",
    ),
    key(
        FILLING_BROKERS,
        List,
        Some(""),
        Ids,
        ClusterWide(Operation("self-healing"), Nothing),
        Supported,
        "Set by self-healing: the new brokers that do not have their share of the data yet.",
    ),
    key(
        MAINTENANCE_BROKERS,
        List,
        Some(""),
        Ids,
        ClusterWide(Operation("`ottla broker maintenance`"), Nothing),
        Supported,
        "Set by `ottla broker maintenance`: the brokers that lead a partition only if no other in-sync replica can, \
         and that self-healing does not replace.",
    ),
    key(
        DECOMMISSIONING_BROKERS,
        List,
        Some(""),
        Ids,
        ClusterWide(Operation("`ottla broker remove`"), Nothing),
        Supported,
        "Set by `ottla broker remove`: the brokers that get no new replicas, and cannot become voters.",
    ),
    key(
        REMOVED_LOG_DIRS,
        List,
        Some(""),
        Any,
        ClusterWide(Operation("`ottla broker remove`"), Nothing),
        Supported,
        "Set when a node is removed: the ids of the log directories with which no node can register or become a voter.",
    ),
];
