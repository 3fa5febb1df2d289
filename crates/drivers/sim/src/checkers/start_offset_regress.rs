//! Detects `start-offset-regress`: DescribeShareGroupOffsets returned a lower start offset than an earlier request had.
//! A share coordinator that has been replaced without noticing is exempt.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{History, MachineFault, Operation, ShareOp};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let may_be_stale = |op: &Operation| {
        history.fault_windows.iter().any(|it| it.kind == MachineFault::DeposedShareCoordinator && it.overlaps(op))
    };
    let mut seen = OrdMap::<_, Vec<(u64, i64)>>::new();
    let mut found = Vec::new();
    for (op, kind) in history.share_operations() {
        let ShareOp::Describe { tp, start_offset, .. } = kind else { continue };
        let seen = seen.entry(tp).or_default();
        let highest = seen.iter().filter(|(at, _)| *at < op.invoked).map(|(_, offset)| *offset).fold(-1, i64::max);
        if !history.exempts("start-offset-regress", *start_offset < highest && may_be_stale(op))
            && *start_offset < highest
        {
            let detail = format!("the start offset had reached {highest}: {op}");
            found.push(Anomaly { name: "start-offset-regress", detail });
        }
        seen.push((op.completed, *start_offset));
    }
    found
}
