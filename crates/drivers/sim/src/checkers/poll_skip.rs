//! Detects `poll-skip`: a client reading sequentially skipped an existing record, within one poll or between polls.
//! With `read_committed`, only committed records count.

use std::ops::Bound::{Excluded, Included};

use super::Anomaly;
use super::polls::{PollSequence, poll_sequences, retained_offsets};
use crate::history::{Excuse, History};

const NAME: &str = "poll-skip";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let [all, committed] = [false, true].map(|is_read_committed| retained_offsets(history, is_read_committed));
    let mut found = Vec::new();
    for PollSequence { process, tp, polls } in poll_sequences(history) {
        let is_read_committed = polls.iter().any(|(.., response)| response.is_read_committed);
        let Some(retained) = (if is_read_committed { &committed } else { &all }).get(tp) else { continue };

        // The next offset that the client should receive.
        let mut next = polls.first().map_or(0, |(_, from, _)| *from);
        for (op, _, response) in polls {
            for record in response.records.iter().filter(|record| record.value.is_ok()) {
                let skipped = retained.range((Included(next), Excluded(record.offset.max(next)))).next();
                let is_exempt = history.exempts(NAME, Excuse::DroppedFsync, |circumstances| {
                    skipped.is_some_and(|skipped| *skipped >= circumstances.first_lost_offset(tp))
                });
                if !is_exempt && let Some(skipped) = skipped {
                    let detail = format!(
                        "process {process} received {tp}@{} at {} us but skipped offset {skipped}",
                        record.offset, op.completed
                    );
                    found.push(Anomaly { name: NAME, detail });
                }

                next = next.max(record.offset + 1);
            }
        }
    }

    found
}
