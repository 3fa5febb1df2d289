//! Partitions that lack a leader or in-sync replicas.

use ottla_client_core::TopicPartition;
use ottla_protocol::ids::NodeId;
use ottla_text::abbreviate;
use ottla_text::shell::Command;

use super::names::name_nodes;
use crate::component::Component;
use crate::finding::Finding;
use crate::impact::Impact;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::{Subject, name_partitions, topics_of};

pub(crate) struct OfflinePartitions {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The brokers whose return would give the partitions a leader.
    pub(crate) missing: Vec<NodeId>,
}

impl Finding for OfflinePartitions {
    const TITLE: &str = "Partitions offline";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A partition has no leader, so it can be neither read nor written. Without a controller, that \
        includes one whose last known leader does not respond. If its in-sync replicas are lost for good, `ottla \
        partition elect --unclean` elects another replica, and **loses the records that only they had**. See \
        [When a partition has no leader](no-leader.md).";
    const LESSON: Option<&str> = Some("explore/run/unclean-election");

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!("There is no leader for {}.", name_partitions(&self.partitions))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!(
            "Bring the replicas on {} back. If they are running, the controller's log says what the election \
             waits for.",
            name_nodes("broker", &self.missing)
        ))
    }

    fn impact(&self) -> Option<Impact> {
        Some(Impact::ReadsAndWrites(self.partitions.clone()))
    }

    fn disrupts(&self) -> Vec<Component> {
        let partitions = self.partitions.iter().cloned().map(Component::Partition);
        partitions.chain(writes(&self.partitions)).collect()
    }

    fn explained_by(&self) -> Vec<Component> {
        replicas(&self.partitions, &self.missing)
    }
}

pub(crate) struct BlockedPartitions {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The followers in their ISRs that do not respond.
    pub(crate) missing: Vec<NodeId>,
}

impl Finding for BlockedPartitions {
    const TITLE: &str = "Writes time out";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A partition's leader waits for an in-sync follower that does not respond, and no controller \
        can remove that follower from the ISR. Consumers see no new records, and a lower `min.insync.replicas` would \
        not help.";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!(
            "Writes to {} time out, because they wait for {}.",
            name_partitions(&self.partitions),
            name_nodes("broker", &self.missing)
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!("Bring {} back, or restore the controller.", name_nodes("broker", &self.missing)))
    }

    fn impact(&self) -> Option<Impact> {
        Some(Impact::AcknowledgedWrites(self.partitions.clone()))
    }

    fn disrupts(&self) -> Vec<Component> {
        writes(&self.partitions).collect()
    }

    fn explained_by(&self) -> Vec<Component> {
        replicas(&self.partitions, &self.missing)
    }
}

pub(crate) struct UnderMinIsr {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The brokers whose replicas are out of sync.
    pub(crate) missing: Vec<NodeId>,
}

impl Finding for UnderMinIsr {
    const TITLE: &str = "Writes rejected";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A partition's ISR is smaller than both `min.insync.replicas` and its replication factor, \
        so it rejects writes with NOT_ENOUGH_REPLICAS. Lowering the topic's `min.insync.replicas` accepts \
        them again, with a weaker guarantee.";
    const LESSON: Option<&str> = Some("explore/run/min-insync");

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!("Too few replicas are in sync for writes to {}.", name_partitions(&self.partitions))
    }

    fn remedy(&self) -> Remedy {
        bring_back(&self.missing)
    }

    fn impact(&self) -> Option<Impact> {
        Some(Impact::AcknowledgedWrites(self.partitions.clone()))
    }

    fn disrupts(&self) -> Vec<Component> {
        writes(&self.partitions).chain(self.explained_by()).collect()
    }

    fn explained_by(&self) -> Vec<Component> {
        replicas(&self.partitions, &self.missing)
    }
}

pub(crate) struct UnderReplicated {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The brokers whose replicas are out of sync.
    pub(crate) missing: Vec<NodeId>,
}

impl Finding for UnderReplicated {
    const TITLE: &str = "Under-replicated";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A partition's ISR is smaller than its replica set, without the replicas that a reassignment \
        is adding. A broker that has just returned is catching up if its `ottla_follower_lag_max_records` is \
        falling.";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!(
            "The replicas on {} are out of sync in {}.",
            name_nodes("broker", &self.missing),
            name_partitions(&self.partitions)
        )
    }

    fn remedy(&self) -> Remedy {
        bring_back(&self.missing)
    }

    fn disrupts(&self) -> Vec<Component> {
        self.explained_by()
    }

    fn explained_by(&self) -> Vec<Component> {
        replicas(&self.partitions, &self.missing)
    }
}

pub(crate) struct AtMinIsr {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The brokers whose replicas are out of sync.
    pub(crate) missing: Vec<NodeId>,
}

impl Finding for AtMinIsr {
    const TITLE: &str = "No replica to spare";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A partition has lost in-sync replicas, and needs all of the remaining ones. Do not stop \
        another of its brokers.";
    const LESSON: Option<&str> = Some("explore/run/min-insync");

    fn subjects(&self) -> Vec<Subject> {
        Subject::topics(&topics_of(&self.partitions))
    }

    fn sentence(&self) -> String {
        format!("The loss of one more node would stop the writes to {}.", abbreviate(&topics_of(&self.partitions)))
    }

    fn remedy(&self) -> Remedy {
        bring_back(&self.missing)
    }

    fn explained_by(&self) -> Vec<Component> {
        replicas(&self.partitions, &self.missing)
    }
}

pub(crate) struct MisplacedLeaders {
    pub(crate) partitions: Vec<TopicPartition>,
}

impl Finding for MisplacedLeaders {
    const TITLE: &str = "Leaders misplaced";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The preferred replica of a partition is in sync, but another one leads, as is usual after a \
        restart. The controller moves the leadership back within `leader.imbalance.check.interval.seconds`, unless \
        `auto.leader.rebalance.enable` is false.";
    const LESSON: Option<&str> = Some("explore/run/rolling-restart");

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!("The preferred replica does not lead {}.", name_partitions(&self.partitions))
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("Elect the preferred leaders:", Command::new("partition elect"))
    }
}

pub(crate) struct SlowMoves {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The rate that the throttle must exceed.
    pub(crate) needed_bytes_per_second: u64,
    pub(crate) has_balancer_throttle: bool,
}

impl Finding for SlowMoves {
    const TITLE: &str = "Moves cannot finish";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "Over the last minute or two, the writes to the moving partitions have used up the throttle of \
        their moves, so the new replicas do not catch up. The moves on a broker share its rate, and what a leader \
        sends to its in-sync followers counts too.";
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!("New records use up the throttle, so moving {} cannot finish.", name_partitions(&self.partitions))
    }

    fn remedy(&self) -> Remedy {
        const MIB: u64 = 1 << 20;

        // Twice the rate leaves as much for the old records as for the new ones.
        let rate_mib = self.needed_bytes_per_second.saturating_mul(2).div_ceil(MIB);
        if self.has_balancer_throttle {
            let setting = format!("ottla.balancer.throttle.bytes.per.second={}", rate_mib.saturating_mul(MIB));
            let raise = Command::new("config set").flag("--cluster").arg(&setting);
            return Remedy::run("Raise the throttle of self-healing:", raise);
        }

        Remedy::run("Raise the throttle:", Command::new("partition throttle").arg(format!("{rate_mib}MiB")))
    }
}

pub(crate) struct Reassignments {
    pub(crate) partitions: Vec<TopicPartition>,
}

impl Finding for Reassignments {
    const TITLE: &str = "Partitions moving";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "An operator or self-healing is moving replicas to other brokers.";
    const LESSON: Option<&str> = Some("explore/run/rack-aware");

    fn subjects(&self) -> Vec<Subject> {
        self.partitions.iter().map(Subject::partition).collect()
    }

    fn sentence(&self) -> String {
        format!("Replicas are moving for {}.", name_partitions(&self.partitions))
    }

    fn remedy(&self) -> Remedy {
        Remedy::run(
            "A move ends only if its brokers work, and any throttle is above the write rate. Wait for the moves:",
            wait_for_moves(),
        )
    }
}

fn bring_back(missing: &[NodeId]) -> Remedy {
    Remedy::advise(format!(
        "Make sure that {} can fetch from the leaders. The replicas then catch up by themselves.",
        name_nodes("broker", missing)
    ))
}

fn wait_for_moves() -> Command {
    Command::new("partition status").flag("--wait")
}

fn writes(partitions: &[TopicPartition]) -> impl Iterator<Item = Component> {
    topics_of(partitions).into_iter().map(Component::TopicWrites)
}

fn replicas(partitions: &[TopicPartition], nodes: &[NodeId]) -> Vec<Component> {
    partitions.iter().flat_map(|name| nodes.iter().map(|node| Component::Replica(name.clone(), *node))).collect()
}
