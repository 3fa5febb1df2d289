//! Detects `torn-transaction`: the markers of a transaction disagree with each other or with the EndTxn response, or a
//! committed transaction lacks some of its values.
//!
//! `transactions.rs` describes the one exception, for producers that use the transaction protocol from before KIP-890
//! (KAFKA-17754).

use super::Anomaly;
use super::transactions::{Resolved, Transactions};
use crate::history::History;

const NAME: &str = "torn-transaction";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let describe = |resolved: &Resolved<'_>| {
        let detail = format!("{}: {}", find_tear(resolved, history)?, resolved.op);
        Some(Anomaly { name: NAME, detail })
    };
    Transactions::of(history, NAME).all.iter().filter_map(describe).collect()
}

fn find_tear(resolved: &Resolved<'_>, history: &History) -> Option<String> {
    let is_committed = resolved.is_committed()?;

    // Skip batches that have no marker. They are reported separately, as `hanging-transaction`.
    let mut markers = resolved.batches.iter().filter_map(|(tp, batch)| Some((tp, batch.offsets.start, batch.marker?)));
    if let Some((tp, offset, marker)) = markers.find(|(.., marker)| marker.is_commit != is_committed) {
        let result = if marker.is_commit { "committed" } else { "aborted" };
        return Some(format!("the batch at {tp}@{offset} was {result} by the marker at offset {}", marker.offset));
    }

    let is_stored = |id: &&u64| resolved.batches.iter().any(|(_, batch)| batch.values.contains(id));
    let missing = resolved.transaction.values.iter().find(|id| is_committed && history.is_drained && !is_stored(id))?;
    Some(format!("value {missing} of a committed transaction is not in any log"))
}
