//! Detects `nonmonotonic-poll`: a client reading sequentially received a repeated or lower offset, within one poll or
//! across polls.

use super::Anomaly;
use super::polls::{PollSequence, poll_sequences};
use crate::history::{Excuse, History};

const NAME: &str = "nonmonotonic-poll";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for PollSequence { process, tp, polls } in poll_sequences(history) {
        let mut last = None;
        for (op, _, response) in polls {
            for record in response.records.iter().filter(|record| record.value.is_ok()) {
                // If the simulated disk dropped an fsync, the offsets of the lost records may be reused.
                let is_repeated = last.is_some_and(|last| record.offset <= last);
                if history.is_unexcused(NAME, is_repeated, Excuse::DroppedFsync, |it| it.has_loss(tp)) {
                    let detail = format!(
                        "process {process} received {tp}@{} at {} us, after {last:?}",
                        record.offset, op.completed
                    );
                    found.push(Anomaly { name: NAME, detail });
                }

                last = Some(record.offset);
            }
        }
    }

    found
}
