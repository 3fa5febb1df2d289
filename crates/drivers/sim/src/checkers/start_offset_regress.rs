//! Detects `start-offset-regress`: DescribeShareGroupOffsets returned a lower start offset than an earlier request had.
//! A share coordinator that has been replaced without noticing is exempt.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{Excuse, History, MachineFault, ShareOp};

const NAME: &str = "start-offset-regress";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut seen = OrdMap::<_, Vec<(u64, i64)>>::new();
    let mut found = Vec::new();
    for (op, kind) in history.share_operations() {
        let ShareOp::Describe { tp, start_offset, .. } = kind else { continue };
        let seen = seen.entry(tp).or_default();
        let highest = seen.iter().filter(|(at, _)| *at < op.invoked).map(|(_, offset)| *offset).fold(-1, i64::max);
        let is_wrong = history.is_wrong_unless_reused(NAME, *start_offset < highest, tp, highest - 1);
        if history.is_unexcused(NAME, is_wrong, Excuse::LeaderChange, |circumstances| {
            circumstances.faults_during(op).any(|fault| fault == MachineFault::DeposedShareCoordinator)
        }) {
            let detail = format!("the start offset had reached {highest}: {op}");
            found.push(Anomaly { name: NAME, detail });
        }

        seen.push((op.completed, *start_offset));
    }

    found
}
