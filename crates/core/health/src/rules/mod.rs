//! Turns facts into problems. Each fact is judged here, and nowhere else.

mod failures;
mod groups;
mod holds;
mod nodes;
mod partitions;
mod quorum;
mod rebalances;
mod reports;
mod retention;
mod settings;

use ottla_usage::{Client, FailedLogin};

use crate::problem::Problem;
use crate::snapshot::Snapshot;

pub use failures::FAILURE_WINDOW_MS;
pub use groups::of_group;
pub use rebalances::of_rebalances;
pub use reports::of_reports;
pub use retention::{Unobserved, needs_observation, of_retention};

/// Returns the problems of the nodes, the storage, the partitions and the backup.
#[must_use]
pub fn of_cluster(snapshot: &Snapshot) -> Vec<Problem> {
    let mut problems = of_reports(snapshot);
    nodes::check(snapshot, &mut problems);
    partitions::check(snapshot, &mut problems);
    problems
}

/// Returns the problems that keep applications from working, or from knowing whether they do. `clients` are
/// [merged](ottla_usage::merge()).
#[must_use]
pub fn of_failing_clients(clients: &[Client], failed_logins: &[FailedLogin]) -> Vec<Problem> {
    let mut problems = of_failures(clients, failed_logins);
    settings::check_unacknowledged(clients, &mut problems);
    problems
}

fn of_failures(clients: &[Client], failed_logins: &[FailedLogin]) -> Vec<Problem> {
    let mut problems = Vec::new();
    failures::check_logins(failed_logins, &mut problems);
    failures::check(clients, &mut problems);
    problems
}

/// Like [`of_failing_clients`], with the notices about all risky settings.
#[must_use]
pub fn of_clients(clients: &[Client], failed_logins: &[FailedLogin]) -> Vec<Problem> {
    let mut problems = of_failures(clients, failed_logins);
    settings::check(clients, &mut problems);
    problems
}
