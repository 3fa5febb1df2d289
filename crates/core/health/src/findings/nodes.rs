//! Brokers that are missing, or that disagree.

use std::time::Duration;

use ottla_protocol::ids::NodeId;
use ottla_text::format_duration;
use ottla_text::shell::Command;

use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct FencedBrokers {
    pub(crate) node: NodeId,
    pub(crate) is_running: bool,
    pub(crate) has_replicas: bool,
    /// Whether there is a controller, and each of its partitions has a leader and another broker for the replica.
    pub(crate) is_replaceable: bool,
    pub(crate) is_static_voter: bool,
}

impl Finding for FencedBrokers {
    const TITLE: &str = "Broker down";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The controller gets no heartbeats from a registered broker, because it has stopped or cannot \
        reach the controller. Other brokers lead its partitions where they can. A stopped broker without replicas is \
        only a notice. Do not stop another node meanwhile. See [Remove a node](../operate/nodes.md#remove-a-node).";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let state = if self.is_running { "running, but the controller has fenced it" } else { "down" };
        format!("Broker {} is {state}.", self.node)
    }

    fn remedy(&self) -> Remedy {
        if self.is_running {
            return Remedy::advise("Check its CPU limit, and its link to the active controller. It returns by itself.");
        }

        // A broker that is still starting does not respond either.
        let start = Remedy::advise(format!("Start broker {}, or read its log if it is running.", self.node));
        if !self.is_replaceable {
            return start;
        }

        // A static quorum cannot be made dynamic either, unless its leader has heard from every voter.
        if self.is_static_voter {
            return start.then(
                "If it will not return, start a replacement with the same settings and address, and an empty data \
                 directory. A static voter cannot be removed.",
            );
        }
        start.then_run("If it will not return, remove it:", Command::new("broker remove").arg(self.node))
    }

    fn severity(&self) -> Severity {
        // A drained broker stays registered after it has stopped.
        if self.is_running || self.has_replicas { Severity::Degraded } else { Severity::Notice }
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct UnresponsiveBrokers {
    pub(crate) node: NodeId,
    /// Whether no controller can move its leaderships.
    pub(crate) lacks_controller: bool,
}

impl Finding for UnresponsiveBrokers {
    const TITLE: &str = "Broker not responding";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "The cluster considers a broker live, but it does not respond to the command or the console. A \
        broker that has just crashed is in this state until the controller fences it. If the state lasts, clients \
        probably cannot reach its advertised address. The command and the console each check only the listener that \
        they use.";
    const LESSON: Option<&str> = Some("explore/run/broker-crash");
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let verb = if self.lacks_controller { "fail" } else { "may fail" };
        format!("Broker {} is not responding, so requests for its partitions {verb}.", self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!("Start broker {} if it has stopped.", self.node)).then_run(
            "If it is running, correct its advertised.listeners, or the network. This tests the way to each \
             broker:",
            Command::new("doctor"),
        )
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }

    fn explained_by(&self) -> Vec<Component> {
        // A controller would fence the broker.
        vec![Component::Controller]
    }
}

pub(crate) struct SuspectBrokers {
    pub(crate) node: NodeId,
}

impl Finding for SuspectBrokers {
    const TITLE: &str = "Broker suspect";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A broker is running, but has crashed or lost its session at least twice within minutes, or is \
        late with its heartbeats. It leads only what no other broker can, for a time that doubles with each failure. \
        Self-healing replaces it if it keeps failing. See [Broker status](../concepts/self-healing.md#broker-status).";
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Broker {} has failed repeatedly, or is late with its heartbeats.", self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(format!(
            "Find the cause in the logs of broker {} and of its kernel. It returns to service by itself once it keeps \
             running.",
            self.node
        ))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct UnknownProblems {
    pub(crate) node: NodeId,
    pub(crate) reason: String,
}

impl Finding for UnknownProblems {
    const TITLE: &str = "Unknown problem";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "An Ottla broker responds, but has not sent the report on its own problems, or has reported \
        one that this release does not know. Apache Kafka's brokers have no such report, which is not a problem.";
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Broker {} may have a problem that cannot be shown: {}.", self.node, self.reason)
    }

    fn remedy(&self) -> Remedy {
        Remedy::run(
            "Read the broker's log if this lasts. Check again, with the broker's own release of Ottla:",
            Command::new("cluster health"),
        )
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct WrongClocks {
    pub(crate) node: NodeId,
    /// Negative if the clock is behind.
    pub(crate) ahead_ms: i64,
}

impl Finding for WrongClocks {
    const TITLE: &str = "A clock is wrong";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A node's clock is more than a minute off the time on which most nodes agree. Of two nodes, the \
        one with the later clock is reported. Records and offsets expire by the agreed time, unless the node \
        restarts while all others are down. A clock that is ahead still dates records and commits, so they stay longer.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Node { node: self.node }]
    }

    fn sentence(&self) -> String {
        let difference = format_duration(Duration::from_secs(self.ahead_ms.unsigned_abs() / 1000));
        let direction = if self.ahead_ms > 0 { "ahead of" } else { "behind" };
        format!("The clock of node {} is {difference} {direction} the cluster's.", self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Synchronize the clocks of all nodes, for example with NTP.")
    }
}

pub(crate) struct DifferentSettings {
    pub(crate) differences: Vec<String>,
}

impl Finding for DifferentSettings {
    const TITLE: &str = "Settings differ";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The brokers differ in retention, cleanup, flushes, the timestamp type, the batch size limit, \
        unclean elections or the authorizer. One of them can then delete records that the others would keep, or reject \
        what they accept. It is only a notice, because a rolling restart waits for a healthy cluster between its \
        steps. The check needs DESCRIBE_CONFIGS on the cluster.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("The brokers differ in {}.", self.differences.join(", and in "))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Give all brokers the same settings, and restart those that you change.")
    }
}
