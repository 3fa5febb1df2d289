//! What the operator is doing with a broker. Times are in µs of simulation time.

use std::sync::Arc;

use ottla_config::balancer::{DECOMMISSIONING_BROKERS, MAINTENANCE_BROKERS};
use ottla_protocol::ids::Uuid;

#[derive(Debug, Clone)]
pub(super) struct Task {
    /// The broker's machine.
    pub(super) at: usize,
    pub(super) step: Step,
}

#[derive(Debug, Clone)]
pub(super) enum Step {
    Maintenance(MaintenanceStep),
    Removal(RemovalStep),
}

#[derive(Debug, Clone)]
pub(super) enum MaintenanceStep {
    /// The operator waits until the broker may stop, and otherwise gives up.
    HandingOver { until: u64 },
    /// The operator has stopped the broker, despite a warning about the partitions in `unreplicated`.
    Stopped { until: u64, unreplicated: Vec<(Arc<str>, i32)> },
    /// The operator waits until the broker is in sync again.
    CatchingUp,
}

#[derive(Debug, Clone)]
pub(super) enum RemovalStep {
    /// The operator waits until the removal may begin, and otherwise gives up.
    Planning { until: u64 },
    /// The replicas move away. The broker is registered with `log_dirs`.
    Draining { log_dirs: Vec<Uuid> },
    /// The broker is unregistered. A supervisor keeps restarting it, until the machine gets an empty disk.
    Removed { until: u64, log_dirs: Vec<Uuid> },
    /// The operator waits until the empty machine serves as a new broker.
    Replacing,
}

impl Step {
    /// Returns the cluster config that lists the broker during this step.
    pub(super) const fn list(&self) -> Option<&'static str> {
        match self {
            Self::Maintenance(_) => Some(MAINTENANCE_BROKERS),
            Self::Removal(RemovalStep::Draining { .. }) => Some(DECOMMISSIONING_BROKERS),
            Self::Removal(_) => None,
        }
    }
}

impl From<MaintenanceStep> for Step {
    fn from(step: MaintenanceStep) -> Self {
        Self::Maintenance(step)
    }
}

impl From<RemovalStep> for Step {
    fn from(step: RemovalStep) -> Self {
        Self::Removal(step)
    }
}
