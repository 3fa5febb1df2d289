//! Limits that a node is about to reach.

use std::sync::Arc;

use ottla_config::broker::{OTTLA_SEGMENT_MEMORY_MAX_BYTES, OTTLA_STATE_MEMORY_MAX_BYTES};
use ottla_extension::problem::BudgetProblem;
use ottla_protocol::ids::NodeId;
use ottla_text::shell::Command;

use crate::finding::Finding;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

const POOL_LIMIT: &str = OTTLA_STATE_MEMORY_MAX_BYTES.name;
const SEGMENT_LIMIT: &str = OTTLA_SEGMENT_MEMORY_MAX_BYTES.name;

pub(crate) struct MemoryBudgets {
    pub(crate) node: NodeId,
    pub(crate) budget: BudgetProblem,
}

impl Finding for MemoryBudgets {
    const TITLE: &str = "Memory is short";
    const SEVERITY: Severity = Severity::Degraded;
    const DOCS: &str = "The state that clients have created uses more than two thirds of a node's [memory \
        pool](../concepts/memory.md). From three quarters, the node rejects new state from the clients that add the \
        most. The problem names the largest kind of state, and each kind that is being rejected. See [Free \
        memory](../concepts/memory.md#free-memory).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let BudgetProblem { state, used_bytes, total_bytes, max_bytes, top_client, top_partition, .. } = &self.budget;
        let [used, total] = [used_bytes, total_bytes].map(|bytes| bytes.saturating_mul(100) / max_bytes.max(&1));

        let mut text = format!("On node {}, {state} use {used}% of the memory that they may have", self.node);
        if total > used {
            text += &format!(", and other state uses {}%", total - used);
        }
        text += ".";

        if let Some(client) = top_client {
            text += &format!(" The largest recent growth is from {client}.");
        }
        if let Some(partition) = top_partition {
            text += &format!(
                " Partition {partition} has the most. From 75%, such partitions write larger segments than configured."
            );
        }
        text
    }

    fn remedy(&self) -> Remedy {
        let BudgetProblem { property, total_bytes, pool_bytes, top_partition, .. } = &self.budget;
        let fix_cause = Remedy::advise(if top_partition.is_some() {
            "If its topic needs fewer segments, raise its segment.ms or segment.bytes."
        } else {
            "If a client keeps creating such state, make it reuse what it has."
        });

        match property.as_str() {
            POOL_LIMIT => {
                let bytes = total_bytes.max(pool_bytes).saturating_mul(2);
                let raise = Command::new("config set").flag("--cluster").arg(format!("{property}={bytes}"));
                fix_cause.then_run("If the nodes have memory to spare, enlarge the pool, up to half of it:", raise)
            }
            SEGMENT_LIMIT => fix_cause.then(format!("Otherwise restart the nodes without {property}.")),
            _ => fix_cause.then(format!(
                "Otherwise restart the nodes with more memory, and raise {property} if it is set. Begin with the \
                 smallest broker, which limits the others."
            )),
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
        the [memory](../operate/sizing.md) allow. At the limit, the users with the most connections lose some. Other \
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
        .then("Or raise the lowest of the node's limits: max.connections, the memory and the open file limit.")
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
        expired. See [Rotate certificates](../reference/security.md#rotate-certificates).";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&[self.node])
    }

    fn sentence(&self) -> String {
        let state = if self.has_expired { "has expired" } else { "expires within 30 days" };
        format!("A certificate of the listener {} on node {} {state}.", self.listener, self.node)
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise("Replace its files, which needs no restart.").then(
            "A node with --secure renews its certificate by itself, unless its log names an obstacle. Remove that.",
        )
    }

    fn severity(&self) -> Severity {
        if self.has_expired { Severity::Failing } else { Severity::Warning }
    }
}
