//! Nodes that are alive, but hold writes back (ADR 0032).

use ottla_extension::problem::Stall;
use ottla_protocol::ids::NodeId;

use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct HungDisks {
    pub(crate) node: NodeId,
    pub(crate) stall: Stall,
    pub(crate) is_broker: bool,
}

impl Finding for HungDisks {
    const TITLE: &str = "Disk hangs";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A log directory or the metadata log does not complete its I/O. The node hands over what it \
        leads, where enough other replicas are in sync. The problem is only degraded once the disk works again, and \
        on a dedicated controller. See [A node is slow, hangs or cannot be \
        reached](../concepts/self-healing.md#a-node-is-slow-hangs-or-cannot-be-reached).";
    const LESSON: Option<&str> = Some("explore/run/hung-disk");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        describe(&format!("A disk of node {} does not respond", self.node), &self.stall)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Repair the device; the kernel's log may name the cause. The node returns by itself once the disk \
             works.",
        )
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(self.stall.is_current && self.is_broker)
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct UnreachableBrokers {
    pub(crate) node: NodeId,
    pub(crate) stall: Stall,
}

impl Finding for UnreachableBrokers {
    const TITLE: &str = "Broker unreachable";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "Several followers are alive, but cannot reach a broker. It hands over the partitions that it \
        can. The problem is only degraded once they reach it again. See [A node is slow, hangs or cannot be \
        reached](../concepts/self-healing.md#a-node-is-slow-hangs-or-cannot-be-reached).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        describe(&format!("Other brokers cannot reach broker {}", self.node), &self.stall)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Check firewalls, DNS and certificates on the way to the broker's advertised address. It returns by \
             itself once the others reach it.",
        )
    }

    fn severity(&self) -> Severity {
        Severity::failing_if(self.stall.is_current)
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct BrokenLinks {
    pub(crate) node: NodeId,
    pub(crate) stall: Stall,
}

impl Finding for BrokenLinks {
    const TITLE: &str = "Broken link";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A broker cannot reach a leader that the other brokers can. It hands over the partitions that \
        it can. See [A node is slow, hangs or cannot be \
        reached](../concepts/self-healing.md#a-node-is-slow-hangs-or-cannot-be-reached).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        describe(&format!("Broker {} cannot reach a broker that the others can", self.node), &self.stall)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Check firewalls, routes and certificates between the two brokers. The broker returns by itself once \
             the link works.",
        )
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct SlowBrokers {
    pub(crate) node: NodeId,
    pub(crate) stall: Stall,
}

impl Finding for SlowBrokers {
    const TITLE: &str = "Broker slow";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "Other leaders have removed a broker from their ISRs, because it held their writes back. It \
        hands over the partitions that it can. See [A node is slow, hangs or cannot be \
        reached](../concepts/self-healing.md#a-node-is-slow-hangs-or-cannot-be-reached).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        describe(&format!("Broker {} is much slower than the others", self.node), &self.stall)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Check the broker's disk, CPU limit and outgoing connections. It returns by itself once it keeps up.",
        )
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Replication(self.node)]
    }
}

pub(crate) struct StalledFollowers {
    /// The follower.
    pub(crate) node: NodeId,
    pub(crate) leader: NodeId,
    pub(crate) stall: Stall,
}

impl Finding for StalledFollowers {
    const TITLE: &str = "Follower stalled";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A leader has a follower that is stalled or slow, and has removed it from the ISRs that have \
        enough other members. See [A node is slow, hangs or cannot be \
        reached](../concepts/self-healing.md#a-node-is-slow-hangs-or-cannot-be-reached).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        describe(&format!("Broker {} holds back the writes that broker {} leads", self.node, self.leader), &self.stall)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Check the follower's disk and CPU, and the link between the two brokers. It rejoins the ISRs by \
             itself once it keeps up.",
        )
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Replication(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Replication(self.node)]
    }
}

fn describe(condition: &str, stall: &Stall) -> String {
    let recovery = if stall.is_current { "" } else { " It has recovered, and returns to service soon." };
    format!("{condition} ({}).{recovery}", stall.detail)
}
