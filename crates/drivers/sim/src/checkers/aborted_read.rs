//! Detects `aborted-read`: a `read_committed` poll returned a value whose transaction failed, or that has no commit
//! marker. The same applies to the records that a leader locks for a `read_committed` share group.

use super::Anomaly;
use super::deliveries::Deliveries;
use super::transactions::Transactions;
use crate::history::History;

const NAME: &str = "aborted-read";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let transactions = Transactions::of(history, NAME);
    let mut found = Vec::new();
    for (op, tp, offset, id) in history.committed_reads() {
        let Some(writer) = transactions.of_value(id) else { continue };
        let has_no_commit_marker = history.final_log(tp).is_some_and(|log| log.transactions.is_uncommitted(offset));
        if has_no_commit_marker || writer.is_committed() == Some(false) {
            let detail = format!(
                "process {} read value {id} from {tp}@{offset} at {} us, but it is not committed: {}",
                op.process, op.completed, writer.op
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    if history.share_rules.is_some_and(|rules| rules.is_read_committed) {
        for (tp, offset, deliveries) in Deliveries::of(history).iter() {
            if history.final_log(tp).is_some_and(|log| log.transactions.is_uncommitted(offset)) {
                let detail = format!("{tp}@{offset} is not committed, but had {}", deliveries[0]);
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}
