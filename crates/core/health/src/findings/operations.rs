//! Operations that have begun or are due, but have not ended.

use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use crate::component::Component;
use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct Maintenance {
    pub(crate) node: NodeId,
    pub(crate) is_broker: bool,
}

impl Finding for Maintenance {
    const TITLE: &str = "In maintenance";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "A broker is in [maintenance](../operate/restart.md). It leads only what no other \
        broker can, and self-healing does not replace it.";
    const LESSON: Option<&str> = Some("explore/run/rolling-restart");

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("{} {} is in maintenance.", if self.is_broker { "Broker" } else { "Controller" }, self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::run("When the work is done, end it:", Command::new("broker maintenance").arg(self.node).flag("--end"))
    }
}

pub(crate) struct Removals {
    pub(crate) node: NodeId,
}

impl Finding for Removals {
    const TITLE: &str = "Being removed";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "The [removal of a broker](../operate/nodes.md#remove-a-node) has begun, and is still running \
        or was interrupted.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Broker {} is being removed.", self.node)
    }

    fn remedy(&self) -> Remedy {
        let remove = Command::new("broker remove").arg(self.node);
        Remedy::run("Finish the removal:", remove.clone()).then_run("Or keep the broker:", remove.flag("--cancel"))
    }
}

pub(crate) struct HealingPlanned {
    pub(crate) changes: Vec<String>,
    pub(crate) is_automatic: bool,
}

impl Finding for HealingPlanned {
    const TITLE: &str = "Healing planned";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "[Self-healing](../operate/self-healing.md) has a plan. The controller applies it only with \
        `ottla.balancer.mode=on`.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("Self-healing plans to {}.", self.changes.join(", and to "))
    }

    fn remedy(&self) -> Remedy {
        let heal = Command::new("cluster heal");
        if self.is_automatic {
            Remedy::run("The controller applies the plan by itself. This shows it:", heal.flag("--dry-run"))
        } else {
            Remedy::run("Review and apply the plan:", heal)
        }
    }
}

pub(crate) struct HealingBlocked {
    pub(crate) obstacles: Vec<String>,
    pub(crate) brokers: Vec<NodeId>,
}

impl Finding for HealingBlocked {
    const TITLE: &str = "Healing blocked";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "[Self-healing](../operate/self-healing.md) has no place for the replicas of a dead broker or \
        of a full disk.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("Self-healing is blocked: {}.", self.obstacles.join("; "))
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Start the broker if it is down, or add one with enough disk space. The replicas of an excluded topic must \
             be moved by hand, with `ottla partition move`.",
        )
    }

    fn explained_by(&self) -> Vec<Component> {
        self.brokers.iter().copied().map(Component::Node).collect()
    }
}

pub(crate) struct HealingPaused {
    pub(crate) reason: String,
    pub(crate) brokers: Vec<NodeId>,
}

impl Finding for HealingPaused {
    const TITLE: &str = "Healing paused";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "[Self-healing](../operate/self-healing.md) is on, but a move would be unsafe now.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Cluster]
    }

    fn sentence(&self) -> String {
        format!("Self-healing waits, because {}.", self.reason)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("It continues by itself once that cause is gone.")
    }

    fn explained_by(&self) -> Vec<Component> {
        self.brokers.iter().copied().map(Component::Node).collect()
    }
}
