//! The problems of the metadata quorum.

use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use super::names::name_nodes;
use crate::component::Component;
use crate::finding::Finding;
use crate::impact::Impact;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct NoController {
    /// The nodes that cannot reach the controller. Empty if no active controller responds at all.
    pub(crate) isolated: Vec<NodeId>,
    /// The brokers that do not respond, which may be the missing voters.
    pub(crate) silent: Vec<NodeId>,
    /// What helps if the missing voters do not return.
    pub(crate) recovery: Option<QuorumRecovery>,
}

/// How a quorum gets a majority again, after most voters have lost their disks.
pub(crate) enum QuorumRecovery {
    /// Static voters recover by themselves (ADR 0010).
    Static,
    /// `node` is the running voter with the best log, which is in `log_dir` (ADR 0041).
    FromNode { node: NodeId, log_dir: String, lost: Vec<NodeId> },
    /// No voter serves clients, so it is unknown which ones have survived.
    FromUnknownNode,
}

impl QuorumRecovery {
    fn add_to(&self, remedy: Remedy) -> Remedy {
        match self {
            Self::Static => remedy.then(
                "If voters have lost their disks, start them with the same settings and addresses, and empty data \
                 directories. The quorum recovers once all voters are running.",
            ),
            Self::FromUnknownNode => remedy.then(
                "Only if most voters have lost their disks for good, stop a surviving controller, and run `ottla \
                 recover` with its --data or --config on its machine.",
            ),
            Self::FromNode { node, log_dir, lost } => {
                let ids = Vec::from_iter(lost.iter().map(NodeId::to_string)).join(",");
                let recover = Command::new("recover").option("--data", log_dir).option("--lost", ids);

                let lost = name_nodes("node", lost);
                let stop = format!(
                    "Only if the data of {lost} is lost for good, stop node {node}, and run this on its machine. It \
                     says what may be lost, and asks first. Add the node's --config if that has security settings:"
                );
                remedy.then_run_on_host(stop, &recover).then(format!(
                    "After that command, start node {node}. Then start {lost} on empty data directories, with the same \
                     node.id and --join."
                ))
            }
        }
    }
}

impl Finding for NoController {
    const TITLE: &str = "No controller";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "No active controller responds, or a node has had no contact with it for 5 seconds. Without a \
        controller, failed leaders are not replaced, and the leaders and ISRs that brokers report may be out of \
        date. See [The quorum has lost its majority](quorum.md), and \
        [Most voters have lost their disks](quorum.md#most-voters-have-lost-their-disks).";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");

    fn subjects(&self) -> Vec<Subject> {
        if self.isolated.is_empty() { vec![Subject::Cluster] } else { Subject::nodes(&self.isolated) }
    }

    fn sentence(&self) -> String {
        if self.isolated.is_empty() {
            "No active controller responds, so failed leaders are not replaced. Leaders and ISRs are only the last \
             known ones."
                .to_owned()
        } else {
            format!("{} cannot reach an active controller.", name_nodes("Node", &self.isolated))
        }
    }

    fn remedy(&self) -> Remedy {
        if !self.isolated.is_empty() {
            return Remedy::advise("Check DNS, firewalls and certificates on the way to the controller listeners.")
                .then_run("This shows the active controller, if there is one:", Command::new("cluster quorum"));
        }

        // A majority is not always enough, because a voter that is recovering waits for all others (ADR 0010).
        let mut text = "Start the voters that are down.".to_owned();
        if !self.silent.is_empty() {
            text += &format!(" There is no response from {}.", name_nodes("node", &self.silent));
        }
        let start =
            Remedy::advise(text + " If all voters are running, check the links between them, and read their logs.");
        match &self.recovery {
            Some(recovery) => recovery.add_to(start),
            None => start,
        }
    }

    fn impact(&self) -> Option<Impact> {
        self.isolated.is_empty().then_some(Impact::AdminChanges)
    }

    fn disrupts(&self) -> Vec<Component> {
        if self.isolated.is_empty() { vec![Component::Controller] } else { self.explained_by() }
    }

    fn explained_by(&self) -> Vec<Component> {
        self.isolated.iter().copied().map(Component::Node).collect()
    }
}

pub(crate) struct DamagedMetadata {
    pub(crate) node: NodeId,
}

impl Finding for DamagedMetadata {
    const TITLE: &str = "Metadata damaged";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A file of the metadata log is damaged, and the node has not replaced it yet. That usually \
        takes a moment. See [The metadata log is damaged](../reference/damage.md#the-metadata-log-is-damaged).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Node {} has a damaged metadata file, and is replacing it.", self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("If this lasts, free space on the volume of metadata.log.dir, and check the disk.")
    }
}

pub(crate) struct RecoveringVoters {
    pub(crate) node: NodeId,
}

impl Finding for RecoveringVoters {
    const TITLE: &str = "Voter recovering";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A voter has lost part of its metadata log, and may not vote until it has fetched it again. \
        The quorum tolerates one failure fewer meanwhile. Start all other voters, and keep them running. The node \
        serves no clients yet, so usually only its alert shows this, while the commands and the console report \
        `no_controller` or `lagging_voters`. See [The metadata log is \
        damaged](../reference/damage.md#the-metadata-log-is-damaged).";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Node {} cannot vote until it has recovered its metadata log.", self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Start the other voters, and keep them running. The node recovers by itself.")
    }
}

pub(crate) struct LaggingVoters {
    pub(crate) node: NodeId,
    /// Whether the majority needs every voter that has caught up.
    pub(crate) is_majority_at_risk: bool,
    /// Whether it is no broker. The loss of a broker has a remedy of its own.
    pub(crate) is_dedicated: bool,
    pub(crate) is_static: bool,
}

impl Finding for LaggingVoters {
    const TITLE: &str = "Voter behind";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "A voter has not caught up with the active controller for 10 seconds. This is how a dedicated \
        controller that has stopped appears.";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");
    const IS_VISIBLE_TO_NODES: bool = false;

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let risk = if self.is_majority_at_risk { " The loss of one more voter can stop every topic." } else { "" };
        format!("Voter {} is behind the active controller.{risk}", self.node)
    }

    fn remedy(&self) -> Remedy {
        let node = self.node;
        let start = Remedy::advise(format!(
            "Start node {node}, or read its log if it is running. Do not stop another voter until it has caught up."
        ));
        if !self.is_dedicated {
            return start;
        }

        let join = if self.is_static { "" } else { " Set its previous node.id, and add --join." };
        start.then(format!(
            "If it has lost its disk, start it with the same settings and address, and an empty data directory.{join}"
        ))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct TooFewVoters {
    pub(crate) nodes: Vec<NodeId>,
    /// Whether the cluster has enough brokers for three voters.
    pub(crate) could_have_three: bool,
    pub(crate) is_static: bool,
    /// The controllers that ask to become voters.
    pub(crate) waiting: Vec<NodeId>,
}

impl Finding for TooFewVoters {
    const TITLE: &str = "Too few voters";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The cluster has several brokers, but fewer than three voters. Without a controller, no leader \
        is replaced and no ISR shrinks, so the loss of a voter can stop any topic. Two voters beside three or more \
        brokers are a warning, because the quorum needs both. While a node asks to become a voter, the cluster counts \
        as degraded. The other cases are notices. See [Change voters and \
        features](../reference/clusters.md#change-voters-and-features).";
    const IS_VISIBLE_TO_NODES: bool = false;
    const LESSON: Option<&str> = Some("explore/run/controller-failover");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        format!("The quorum needs {}, so the loss of one node can stop every topic.", name_nodes("voter", &self.nodes))
    }

    fn severity(&self) -> Severity {
        if !self.waiting.is_empty() {
            Severity::Degraded
        } else if self.nodes.len() > 1 && self.could_have_three {
            Severity::Warning
        } else {
            Severity::Notice
        }
    }

    fn remedy(&self) -> Remedy {
        if !self.waiting.is_empty() {
            return Remedy::advise(format!(
                "If this lasts, let the other nodes reach the controller port of {}, by default 10093. The active \
                 controller's log has the address that it tries.",
                name_nodes("node", &self.waiting)
            ));
        }

        let join = "Start further nodes with --controller-port and --join, until there are three voters.";
        if !self.is_static {
            return Remedy::advise(join);
        }

        let upgrade = Command::new("cluster features upgrade").arg("kraft.version=1");
        let text = "Make the static quorum dynamic, so that it accepts voters. This cannot be undone. If most voters \
                    later lose their disks, a dynamic quorum needs `ottla recover`, while a static one recovers by \
                    itself:";
        Remedy::run(text, upgrade).then(join)
    }
}
