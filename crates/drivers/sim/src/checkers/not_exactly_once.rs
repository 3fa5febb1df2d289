//! Detects `not-exactly-once`: a consume-transform-produce group consumed a record in two committed transactions, or
//! committed past a record that no committed transaction consumed (KIP-447).

use ottla_collections::{OrdMap, OrdSet};

use super::Anomaly;
use super::polls::retained_offsets;
use super::transactions::Transactions;
use crate::history::{History, Operation};

const NAME: &str = "not-exactly-once";

/// What a group has consumed of one partition.
#[derive(Default)]
struct Progress<'a> {
    /// The committed transaction that consumed each offset.
    committed: OrdMap<i64, &'a Operation>,
    /// The offsets consumed by transactions that a late request may have ended (see "exposed" in `transactions.rs`).
    /// Whether these offsets were committed is unknown.
    uncertain: OrdSet<i64>,
}

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let anomaly = |detail| Anomaly { name: NAME, detail };
    let mut partitions: OrdMap<_, Progress<'_>> = OrdMap::new();
    let mut found = Vec::new();
    for resolved in Transactions::of(history, NAME).all.iter().filter(|it| it.is_committed() != Some(false)) {
        let Some(input) = &resolved.transaction.input else { continue };
        for (tp, offset, _) in &input.records {
            let progress = partitions.entry((&input.group, tp)).or_default();
            if resolved.is_exposed {
                progress.uncertain.insert(*offset);
            } else if let Some(first) = progress.committed.insert(*offset, resolved.op) {
                found.push(anomaly(format!(
                    "{tp}@{offset} is in two committed transactions: {first}; and {}",
                    resolved.op
                )));
            }
        }
    }

    let retained = retained_offsets(history, true);
    for ((group, tp), Progress { committed, uncertain }) in partitions {
        let (Some(retained), Some((last, _))) = (retained.get(tp), committed.last_key_value()) else { continue };
        if let Some(skipped) = retained.range(..last).find(|it| !committed.contains_key(it) && !uncertain.contains(it))
        {
            found.push(anomaly(format!(
                "{group} consumed {tp}@{last}, but no committed transaction has offset {skipped}"
            )));
        }
    }

    found
}
