//! Properties of self-healing, maintenance and the removal of brokers.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::{Operation, Portable, ThisCluster};
use crate::Status::Supported;
use crate::UpdateMode::ClusterWide;
use crate::Validator::{Any, AtLeast, Between, Ids, OneOf};
use crate::balancer::{
    AUTO_REPLICATION, DECOMMISSIONING_BROKERS, FILLING_BROKERS, MAINTENANCE_BROKERS, REMOVED_LOG_DIRS,
};
use crate::typed::keys;

keys! {
    /// Only the active controller applies these, so none of them can be set for a single broker.
    pub(super) const BALANCER;

    OTTLA_AUTO_REPLICATION_ENABLE: Boolean = AUTO_REPLICATION,
        Some("false"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "A new cluster sets this to true, unless server.properties has another value. Topics whose replication factor \
         nobody has chosen then gain replicas as brokers join, up to three. min.insync.replicas defaults to 2 for a \
         topic with three replicas, ottla.balancer.mode to on, and the first three nodes become voters. Setting it to \
         true removes a cluster-wide min.insync.replicas of 1.";
    OTTLA_BALANCER_MODE: String = "ottla.balancer.mode",
        Some("recommend"), OneOf(&["off", "recommend", "on"]), ClusterWide(Portable, Nothing), Supported,
        "Whether the cluster heals itself. With on, the active controller replaces dead brokers and voters, fills new \
         brokers, relieves full disks and repairs rack placement. With recommend, health checks and the console show \
         the plan, and `ottla cluster heal` applies it. Without ottla.auto.replication.enable, the default is \
         recommend.";
    OTTLA_BALANCER_NODE_TIMEOUT_MS: Long = "ottla.balancer.node.timeout.ms",
        Some("900000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "How long a broker or a voter must be down before self-healing replaces it. A broker that is stalled or \
         keeps crashing counts too. A new active controller starts this wait again.";
    OTTLA_CRASH_BACKOFF_MS: Int = "ottla.crash.backoff.ms",
        Some("10000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "How long a broker is suspect after its second crash, and so leads only what no other broker can. The time \
         doubles with each further crash, up to 64 times this value, and starts over after 60 times this value without \
         one. With 0, crashes make no broker suspect.";
    OTTLA_BALANCER_MAX_DISK_PERCENT: Int = "ottla.balancer.max.disk.percent",
        Some("80"), Between(10, 100), ClusterWide(Portable, Nothing), Supported,
        "Usage of a volume above which self-healing moves replicas off it, until it is 5 points below.";
    OTTLA_BALANCER_THROTTLE_BYTES_PER_SECOND: Long = "ottla.balancer.throttle.bytes.per.second",
        Some("52428800"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "Rate at which each broker sends and fetches the replicas that self-healing moves. It must exceed the rate at \
         which those partitions are written. leader.replication.throttled.rate and follower.replication.throttled.rate \
         take precedence.";
    OTTLA_BALANCER_EXCLUDED_TOPICS: List = "ottla.balancer.excluded.topics",
        Some(""), Any, ClusterWide(Portable, Nothing), Supported,
        "Topics that self-healing never moves, even off a dead broker. A name that ends with * is a prefix.";
    OTTLA_BALANCER_INTERVAL_MS: Long = "ottla.balancer.interval.ms",
        Some("30000"), AtLeast(100), ClusterWide(Portable, Nothing), Supported,
        "Interval at which the active controller looks for something to heal.";
    OTTLA_BALANCER_FILLING_BROKERS: List = FILLING_BROKERS,
        Some(""), Ids, ClusterWide(Operation("self-healing"), Nothing), Supported,
        "Set by self-healing: the new brokers that do not have their share of the data yet.";
    OTTLA_MAINTENANCE_BROKERS: List = MAINTENANCE_BROKERS,
        Some(""), Ids, ClusterWide(Operation("`ottla broker maintenance`"), Nothing), Supported,
        "Set by `ottla broker maintenance`: the brokers that lead a partition only if no other in-sync replica can, \
         and that self-healing does not replace.";
    OTTLA_DECOMMISSIONING_BROKERS: List = DECOMMISSIONING_BROKERS,
        Some(""), Ids, ClusterWide(Operation("`ottla broker remove`"), Nothing), Supported,
        "Set by `ottla broker remove`: the brokers that get no new replicas, and cannot become voters.";
    OTTLA_REMOVED_LOG_DIRS: List = REMOVED_LOG_DIRS,
        Some(""), Any, ClusterWide(Operation("`ottla broker remove`"), Nothing), Supported,
        "Set when a node is removed: the ids of the log directories with which no node can register or become a voter.";
}
