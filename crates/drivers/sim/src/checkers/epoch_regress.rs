//! Detects `epoch-regress`: a group epoch or member epoch decreased.
//!
//! A coordinator serves ConsumerGroupDescribe from its in-memory state, part of which may be uncommitted and lost on
//! failover. With replication, therefore, only the epochs in join and heartbeat responses set a lower bound for later
//! responses.

use std::sync::Arc;

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{History, OpKind};

const NAME: &str = "epoch-regress";

/// A group id and a member id. The member id is `None` for the group epoch.
type EpochOwner<'a> = (&'a Arc<str>, Option<&'a Arc<str>>);

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    // For each group or member: the completion time of each response, in order, with the highest epoch seen by then.
    let mut observed: OrdMap<EpochOwner<'_>, Vec<(u64, i32)>> = OrdMap::new();
    let mut found = Vec::new();
    for op in &history.operations {
        let epochs: Vec<_> = match &op.kind {
            OpKind::JoinOrHeartbeat { group, member, epoch: Some(epoch) } => vec![(group, Some(member), *epoch)],
            OpKind::DescribeGroup { group, epoch: Some(epoch), members } => {
                let members = members.iter().map(|(member, epoch)| (group, Some(member), *epoch));
                std::iter::once((group, None, *epoch)).chain(members).collect()
            }
            _ => continue,
        };

        if history.exempts_stale(NAME, op) {
            continue;
        }

        let is_authoritative = op.server.is_none() || matches!(op.kind, OpKind::JoinOrHeartbeat { .. });
        // A static member that has left temporarily has a negative epoch.
        for (group, member, epoch) in epochs.into_iter().filter(|(.., epoch)| *epoch >= 0) {
            let observed = observed.entry((group, member)).or_default();
            let before = observed.partition_point(|(at, _)| *at < op.invoked);
            let highest = before.checked_sub(1).and_then(|at| observed.get(at)).map_or(0, |(_, epoch)| *epoch);
            if epoch < highest {
                let owner = member.map_or(group, |member| member);
                let detail = format!("the epoch of {owner} decreased from {highest} to {epoch} at {} us", op.completed);
                found.push(Anomaly { name: NAME, detail });
            }

            if is_authoritative {
                let top = observed.last().map_or(epoch, |(_, top)| epoch.max(*top));
                observed.push((op.completed, top));
            }
        }
    }

    found
}
