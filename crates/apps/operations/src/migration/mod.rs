//! Checks whether Ottla can take over the nodes of a running Kafka cluster, and plans the steps. Changes nothing.

mod findings;
mod plan;
mod snapshot;
#[cfg(test)]
mod tests;

use std::path::Path;

use ottla_client::{Admin, Result};
use serde::Serialize;

pub use self::findings::{Finding, NodeSupport, Objection, Severity};
pub use self::plan::{Method, Node, Plan, Role};
use self::snapshot::Snapshot;

/// The result of [`check`].
#[derive(Debug, Clone, Serialize)]
pub struct Assessment {
    /// What blocks a takeover, followed by what would behave differently.
    pub findings: Vec<Finding>,
    /// How to migrate this cluster.
    #[serde(flatten)]
    pub plan: Plan,
}

impl Assessment {
    /// Returns the number of findings that block a takeover.
    #[must_use]
    pub fn blockers(&self) -> usize {
        self.findings.iter().filter(|it| it.severity == Severity::Blocker).count()
    }
}

/// Assesses the cluster and, if given, one node's `properties` file. Whatever cannot be read is a blocker.
///
/// # Errors
/// Fails if no broker returns the metadata or the feature levels.
pub async fn check(
    admin: &Admin,
    forwarder: &Admin,
    support: &dyn NodeSupport,
    properties: Option<&Path>,
) -> Result<Assessment> {
    Ok(assess(&Snapshot::read(admin, forwarder).await?, support, properties))
}

fn assess(snapshot: &Snapshot, support: &dyn NodeSupport, properties: Option<&Path>) -> Assessment {
    let findings = findings::find(snapshot, support, properties);
    let can_take_over = findings::check_version(snapshot, support).is_ok();
    Assessment { findings, plan: if can_take_over { Plan::takeover(snapshot) } else { Plan::mirror() } }
}
