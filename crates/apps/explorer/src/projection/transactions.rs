//! Projects transactional ids.

use crate::contract::Detail::*;
use crate::contract::{Event, Id, State, Transaction};

pub(super) fn apply(state: &mut State, event: &Event) -> Option<()> {
    match &event.detail {
        TxnConfigured { id, owner, state_partition, timeout_us } if state.transaction(id).is_none() => {
            state.transactions.push(Transaction {
                id: id.clone(),
                owner: owner.clone(),
                coordinator: None,
                state_partition: *state_partition,
                state: "Empty",
                pid: None,
                epoch: None,
                began_us: None,
                timeout_us: *timeout_us,
                committed: 0,
                aborted: 0,
            });
        }
        TxnCoordinatorMoved { id, to } => state.transaction_mut(id)?.coordinator = *to,
        &TxnState { ref id, state: new, pid, epoch } => {
            let transaction = state.transaction_mut(id)?;
            transaction.state = new;
            transaction.pid = Some(pid);
            transaction.epoch = Some(epoch);

            let was_open = transaction.began_us.is_some();
            transaction.committed += usize::from(was_open && new == "CompleteCommit");
            transaction.aborted += usize::from(was_open && new == "CompleteAbort");

            let is_open = matches!(new, "Ongoing" | "PrepareCommit" | "PrepareAbort");
            transaction.began_us = is_open.then(|| transaction.began_us.unwrap_or(event.t_us));

            if matches!(new, "CompleteAbort" | "Empty") {
                let owner = transaction.owner.clone();
                drop_pending_offsets(state, &owner);
            }

            forget_unused(state);
        }
        TxnFailed { .. } => drop_pending_offsets(state, &event.node)?,
        Removed { .. } | GroupConfigured { .. } => forget_unused(state),
        _ => {}
    }

    Some(())
}

fn drop_pending_offsets(state: &mut State, owner: &Id) -> Option<()> {
    let Id::Consumer(group, member) = owner else { return None };
    let offsets = state.group_mut(group)?.offsets.iter_mut();
    offsets.filter(|at| at.pending_by.as_ref() == Some(member)).for_each(|at| at.pending = None);
    Some(())
}

/// Removes the ids that no consumer uses. An id with an open transaction stays, because it still blocks readers.
fn forget_unused(state: &mut State) {
    let State { transactions, groups, .. } = state;
    transactions.retain(|transaction| {
        let Id::Consumer(group, member) = &transaction.owner else { return false };
        let is_used = groups.iter().any(|it| it.id == *group && it.is_transactional && it.member(member).is_some());
        is_used || transaction.began_us.is_some()
    });
}
