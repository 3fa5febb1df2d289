//! Detects `circular-read` (G1c): transactions read each other's values in a cycle.
//!
//! Only read dependencies count. The order of writes in a partition does not count as a dependency, because Kafka lets
//! open transactions interleave their writes, so cycles in that order are normal.

use ottla_collections::OrdSet;

use super::Anomaly;
use super::transactions::{Resolved, Transactions};
use crate::history::History;

const NAME: &str = "circular-read";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let transactions = Transactions::of(history, NAME);
    let sources_of = |reader: &Resolved<'_>| -> OrdSet<usize> {
        let records = reader.transaction.input.iter().flat_map(|input| &input.records);
        let writers = records.filter_map(|(.., id)| transactions.index_of(*id));
        writers.filter(|writer| !transactions.all[*writer].is_exposed).collect()
    };
    let sources: Vec<_> = transactions.all.iter().map(sources_of).collect();

    // Repeatedly remove each transaction that read from none of the remaining transactions, because it cannot be in a
    // cycle. Transactions normally read from earlier ones, so few rounds are needed.
    let mut remaining: OrdSet<usize> = (0..sources.len()).collect();
    loop {
        let count = remaining.len();
        for (at, sources) in sources.iter().enumerate() {
            if sources.is_disjoint(&remaining) {
                remaining.remove(&at);
            }
        }

        if remaining.len() == count {
            break;
        }
    }

    // Every remaining transaction read from a remaining transaction. Following these dependencies for `remaining.len()`
    // steps therefore ends inside a cycle.
    let walk = std::iter::successors(remaining.first(), |at| sources[**at].intersection(&remaining).next());
    let anomaly = |at: &usize| {
        let detail = format!("this transaction depends on its own values: {}", transactions.all[*at].op);
        Anomaly { name: NAME, detail }
    };
    walk.skip(remaining.len()).take(1).map(anomaly).collect()
}
