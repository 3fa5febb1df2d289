//! Turns facts into problems. Each fact is judged here, and nowhere else.

mod nodes;
mod partitions;
mod reports;

use crate::problem::Problem;
use crate::snapshot::Snapshot;

pub use reports::of_reports;

/// Returns the problems of the nodes, the storage, the partitions and the backup.
#[must_use]
pub fn of_cluster(snapshot: &Snapshot) -> Vec<Problem> {
    let mut problems = of_reports(snapshot);
    nodes::check(snapshot, &mut problems);
    partitions::check(snapshot, &mut problems);
    problems
}
