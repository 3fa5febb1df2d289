//! Detects `double-owner`: two members of a group owned the same partition at the same time.
//!
//! An overlap is allowed if one member's coordinator has been deposed. That coordinator does not know that
//! it has been replaced and keeps accepting heartbeats, so its members keep partitions that the new coordinator assigns
//! to other members. Committed offsets stay safe, because the old coordinator's members cannot commit.
//!
//! An overlap is also allowed if the coordinator that made a member's assignment is deposed, even if the member has
//! since moved to the new coordinator. The deposed coordinator misses that member's heartbeats and evicts it. If the
//! deposed node is elected leader again, the eviction is committed, as it would be in Apache Kafka. The member's
//! partitions can then be reassigned while it still owns them.

use ottla_collections::{OrdMap, Order as _};

use super::Anomaly;
use crate::client::SESSION_MS;
use crate::history::{Circumstances, Excuse, History, OpKind, Operation};

const NAME: &str = "double-owner";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut owned: OrdMap<_, Vec<&Operation>> = OrdMap::new();
    // Skip empty ownership periods. They occur when a member that was paused past its session timeout receives its
    // assignment too late to own the partition.
    for op in history.operations.iter().filter(|op| op.invoked < op.completed) {
        if let OpKind::Own { group, tp, .. } = &op.kind {
            owned.entry((group, tp)).or_default().push(op);
        }
    }

    let mut found = Vec::new();
    for ((group, tp), mut owners) in owned {
        owners.order_by_key(|op| op.invoked);

        // Of the ownership periods visited so far, the one that ends last.
        let mut last_to_end: Option<&Operation> = None;
        for op in owners {
            let overlapping = last_to_end.filter(|other| other.process != op.process && op.invoked < other.completed);
            let is_exempt = history.exempts(NAME, Excuse::LeaderChange, |circumstances| {
                overlapping.is_some_and(|other| {
                    is_excused(circumstances, other, op)
                        || is_excused(circumstances, op, other)
                        || was_renewed_in_vain(circumstances, other, op)
                })
            });

            if !is_exempt && let Some(other) = overlapping {
                let detail = format!(
                    "{tp} of {group} was owned by process {} from {} to {} us and by process {} from {} to {} us",
                    other.process, other.invoked, other.completed, op.process, op.invoked, op.completed
                );
                found.push(Anomaly { name: NAME, detail });
            }

            if last_to_end.is_none_or(|other| other.completed < op.completed) {
                last_to_end = Some(op);
            }
        }
    }

    found
}

/// Returns whether the coordinator that made the assignment in `one`, or that member's last coordinator, was deposed
/// while the two ownership periods overlapped.
fn is_excused(circumstances: &Circumstances, one: &Operation, other: &Operation) -> bool {
    let invoked = one.invoked.max(other.invoked);
    let completed = one.completed.min(other.completed);
    let assigned_by = if let OpKind::Own { assigned_by, .. } = one.kind { assigned_by } else { None };
    let was_deposed = |server| circumstances.may_be_stale(&Operation { invoked, completed, server, ..one.clone() });
    was_deposed(one.server) || was_deposed(assigned_by)
}

/// Returns whether a deposed coordinator may have renewed the session during which `next` began. Its successor counts
/// that session from an earlier time.
fn was_renewed_in_vain(circumstances: &Circumstances, earlier: &Operation, next: &Operation) -> bool {
    let invoked = earlier.completed.saturating_sub(u64::from(SESSION_MS) * 1000).max(earlier.invoked);
    invoked <= next.invoked
        && circumstances.may_be_stale(&Operation { invoked, completed: next.invoked, ..earlier.clone() })
}
