//! Detects `unseen`: an acknowledged record is in the log but was never delivered, although all readers reached the
//! end.

use ottla_collections::OrdSet;

use super::Anomaly;
use super::acknowledged::by_partition;
use super::polls::{first_unexcused, retained_offsets};
use crate::history::History;

const NAME: &str = "unseen";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    if !history.is_drained {
        return Vec::new();
    }

    let retained = retained_offsets(history, false);
    let mut found = Vec::new();
    for (tp, batches) in by_partition(history, NAME) {
        let Some(retained) = retained.get(tp) else { continue };
        let polls = history.polls().filter(|(_, polled, ..)| polled.may_equal(tp));
        let delivered: OrdSet<i64> =
            polls.flat_map(|(.., response)| &response.records).map(|record| record.offset).collect();

        let acknowledged = batches.all.into_iter().flat_map(|batch| batch.offsets);
        let expected = acknowledged.filter(|offset| retained.contains(offset));
        if let Some(first) = first_unexcused(history, NAME, tp, expected, |offset| !delivered.contains(&offset)) {
            let detail = format!("the acknowledged record at {tp}@{first} was never delivered");
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
