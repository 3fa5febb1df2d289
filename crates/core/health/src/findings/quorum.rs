//! The problems of the metadata quorum.

use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use super::names::name_nodes;
use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct NoController {
    /// The nodes that cannot reach the controller. Empty if no active controller responds at all.
    pub(crate) isolated: Vec<NodeId>,
    /// The brokers that do not respond, which may be the missing voters.
    pub(crate) silent: Vec<NodeId>,
}

impl Finding for NoController {
    const TITLE: &str = "No controller";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "No active controller responds, or a node has had no contact with it for 5 seconds. Without a \
        controller, failed leaders are not replaced, and the leaders and ISRs that brokers report may be out of \
        date. See [The quorum has lost its majority](../operating.md#the-quorum-has-lost-its-majority).";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");

    fn subjects(&self) -> Vec<Subject> {
        if self.isolated.is_empty() { vec![Subject::Cluster] } else { Subject::nodes(&self.isolated) }
    }

    fn sentence(&self) -> String {
        if self.isolated.is_empty() {
            "No active controller responds, so failed leaders are not replaced.".to_owned()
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
        Remedy::advise(text + " If all voters are running, check the links between them, and read their logs.")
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
        takes a moment. See [The metadata log is damaged](../operating.md#the-metadata-log-is-damaged).";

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
        damaged](../operating.md#the-metadata-log-is-damaged).";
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
        Remedy::advise(format!(
            "Start node {}, or read its log if it is running. Do not stop another voter until it has caught up.",
            self.node
        ))
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Node(self.node)]
    }
}

pub(crate) struct TooFewVoters {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) is_static: bool,
}

impl Finding for TooFewVoters {
    const TITLE: &str = "Too few voters";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The cluster has several brokers, but fewer than three voters. Without a controller, no leader \
        is replaced and no ISR shrinks, so the loss of a voter can stop any topic. See [Change voters and \
        features](../operating.md#change-voters-and-features).";
    const LESSON: Option<&str> = Some("explore/run/controller-failover");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        format!("The quorum needs {}, so the loss of one node can stop every topic.", name_nodes("voter", &self.nodes))
    }

    fn remedy(&self) -> Remedy {
        let join = "Start further nodes with --controller-port and --join, until there are three voters.";
        if !self.is_static {
            return Remedy::advise(join);
        }

        let upgrade = Command::new("cluster features upgrade").arg("kraft.version=1");
        Remedy::run("Make the static quorum dynamic, so that it accepts voters:", upgrade).then(join)
    }
}
