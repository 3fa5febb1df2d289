//! Detects `precommitted-read`: a `read_committed` poll returned a value before its producer asked to commit the
//! transaction.

use super::Anomaly;
use super::transactions::Transactions;
use crate::history::History;

const NAME: &str = "precommitted-read";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let transactions = Transactions::of(history, NAME);
    let mut found = Vec::new();
    for (op, tp, offset, id) in history.committed_reads() {
        if let Some(writer) = transactions.of_value(id).filter(|writer| !writer.is_exposed)
            && writer.transaction.commit_invoked.is_some_and(|invoked| op.completed < invoked)
        {
            let detail = format!(
                "process {} read value {id} from {tp}@{offset} at {} us, before its commit: {}",
                op.process, op.completed, writer.op
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
