//! Detects `lost-acknowledgement`: a record was delivered again although its acceptance or rejection was confirmed, or
//! two such outcomes were confirmed for it.
//!
//! A leader that has been replaced without noticing does not know what its successor has confirmed, so its deliveries
//! are exempt. It can never confirm an acknowledgement for them.

use super::Anomaly;
use super::deliveries::Deliveries;
use crate::history::{Excuse, History};

const NAME: &str = "lost-acknowledgement";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, offset, deliveries) in Deliveries::of(history).iter() {
        let mut report = |detail| found.push(Anomaly { name: NAME, detail });
        let mut outcomes = deliveries.iter().flat_map(|delivery| {
            delivery.confirmed().filter(|(_, verdict)| verdict.is_final()).map(move |(op, _)| (delivery, op))
        });
        let Some((finished, confirmation)) = outcomes.next() else { continue };
        if let Some((_, second)) = outcomes.next()
            && history.is_wrong_unless_reused(NAME, true, tp, offset)
        {
            report(format!("{tp}@{offset} was finished twice: {confirmation}, and {second}"));
        }

        for delivery in deliveries {
            let is_deposed = delivery.leader_epoch < finished.leader_epoch;
            let is_late = if is_deposed {
                delivery.op.completed > confirmation.completed
            } else {
                // The leader must not deliver it even while it persists the acknowledgement, and its successor reads
                // the state only after that.
                delivery.op.completed > finished.op.completed || delivery.leader_epoch > finished.leader_epoch
            };

            let is_wrong = history.is_wrong_unless_reused(NAME, is_late, tp, offset);
            if history.is_unexcused(NAME, is_wrong, Excuse::LeaderChange, |_| is_deposed) {
                report(format!("{tp}@{offset} had {delivery}, despite {confirmation}"));
            }
        }
    }

    found
}
