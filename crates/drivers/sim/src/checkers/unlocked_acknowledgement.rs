//! Detects `unlocked-acknowledgement`: a leader confirmed an acknowledgement from a member that did not hold the
//! record, because it was never locked for that member, was already acknowledged, or its lock had expired.

use super::Anomaly;
use super::deliveries::Deliveries;
use crate::history::{History, Outcome, Verdict};

/// How late a node may notice that a lock has expired, in µs. It exceeds the longest step.
const EXPIRED_WITHIN_US: u64 = 50_000;

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let Some(rules) = history.share_rules else { return Vec::new() };
    let deliveries = Deliveries::of(history);
    let mut unlocked = deliveries.strays.clone();
    for (_, offset, deliveries) in deliveries.iter() {
        for delivery in deliveries {
            // `None` once the lock has been given up.
            let mut locked_at = Some(delivery.op.completed);
            for (op, verdict) in &delivery.acknowledgements {
                let is_held = locked_at.is_some_and(|at| op.invoked <= at + rules.lock_ms * 1000 + EXPIRED_WITHIN_US);
                if op.outcome == Outcome::Ok && !is_held {
                    unlocked.push((*op, offset));
                }

                match verdict {
                    Verdict::Renew => locked_at = locked_at.map(|_| op.completed),
                    _ if op.outcome == Outcome::Ok => locked_at = None,
                    _ => {}
                }
            }
        }
    }

    let details = unlocked.into_iter().map(|(op, offset)| format!("offset {offset} was not locked for this: {op}"));
    details.map(|detail| Anomaly { name: "unlocked-acknowledgement", detail }).collect()
}
