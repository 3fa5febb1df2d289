//! Limits that a node is about to reach.

use std::sync::Arc;

use ottla_protocol::config::{UpdateMode, broker};
use ottla_protocol::extension::problem::BudgetProblem;
use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

pub(crate) struct MemoryBudgets {
    pub(crate) node: NodeId,
    pub(crate) budget: BudgetProblem,
}

impl Finding for MemoryBudgets {
    const TITLE: &str = "Memory budget";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "One kind of client state uses more than two thirds of its [budget](../memory.md). From three \
        quarters, the node rejects new state of that kind. See [Free a budget](../memory.md#free-a-budget).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let BudgetProblem { state, property, used_bytes, max_bytes, top_client } = &self.budget;
        let percent = used_bytes.saturating_mul(100) / max_bytes.max(&1);
        let mut text = format!("On node {}, {state} use {percent}% of {property}.", self.node);
        if let Some(client) = top_client {
            text += &format!(" The largest recent growth is from {client}.");
        }
        text
    }

    fn remedy(&self) -> Remedy {
        let BudgetProblem { property, used_bytes, max_bytes, .. } = &self.budget;
        let fix_client = Remedy::advise("If a client keeps creating such state, make it reuse what it has.");
        // `max_bytes` leaves out the reserve for a failover, which is up to half of the property.
        let setting = format!("{property}={}", used_bytes.max(max_bytes).saturating_mul(4));

        if broker::find(property).is_some_and(|key| matches!(key.update, UpdateMode::ClusterWide(..))) {
            let raise = Command::new("config set").flag("--cluster").arg(setting);
            fix_client.then_run("If the nodes have memory to spare, raise the budget:", raise)
        } else {
            fix_client.then(format!("If the nodes have memory to spare, restart them with {setting}."))
        }
    }
}

pub(crate) struct ConnectionLimits {
    pub(crate) node: NodeId,
    pub(crate) open: usize,
    pub(crate) max: usize,
}

impl Finding for ConnectionLimits {
    const TITLE: &str = "Too many connections";
    const SEVERITY: Severity = Severity::Warning;
    const DOCS: &str = "A node has more than 90% of the connections that `max.connections`, the open file limit and \
        the [memory budget](../memory.md) allow. At the limit, the users with the most connections lose some. Other \
        nodes can still connect.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        format!("Node {} has {} of at most {} connections.", self.node, self.open, self.max)
    }

    fn remedy(&self) -> Remedy {
        Remedy::run(
            "Stop the application that leaks connections. This shows who has them:",
            Command::new("client list"),
        )
        .then(
            "Or raise the lowest of the node's limits: max.connections, ottla.connection.memory.max.bytes and the \
                 open file limit.",
        )
    }
}

pub(crate) struct ExpiringCertificates {
    pub(crate) node: NodeId,
    pub(crate) listener: Arc<str>,
    pub(crate) has_expired: bool,
}

impl Finding for ExpiringCertificates {
    const TITLE: &str = "Certificate expires";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A certificate in a listener's chain expires within 30 days, which is a warning, or has \
        expired. See [Rotate certificates](../security.md#rotate-certificates).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let state = if self.has_expired { "has expired" } else { "expires within 30 days" };
        format!("A certificate of the listener {} on node {} {state}.", self.listener, self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Replace its files, which needs no restart.")
            .then("If the node runs with --secure, restart it instead. It then renews its certificate.")
    }

    fn severity(&self) -> Severity {
        if self.has_expired { Severity::Failing } else { Severity::Warning }
    }
}
