//! Detects `delivery-count`: a delivery count is wrong. It starts at 1, never exceeds the limit, and rises by one with
//! each delivery of one leader. A new leader may repeat a count, unless a release with that count was confirmed.

use super::Anomaly;
use super::deliveries::Deliveries;
use crate::history::{History, Verdict};

const NAME: &str = "delivery-count";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let Some(rules) = history.share_rules else { return Vec::new() };
    let mut found = Vec::new();
    for (tp, offset, deliveries) in Deliveries::of(history).iter() {
        for (index, delivery) in deliveries.iter().enumerate() {
            let earlier = &deliveries[..index];
            let (lowest, highest) = match earlier.iter().rfind(|it| it.has_same_leader(delivery)) {
                Some(previous) => (previous.count + 1, previous.count + 1),
                None => {
                    let known = earlier.iter().filter(|it| it.leader_epoch <= delivery.leader_epoch);
                    let persisted = known.filter(|it| it.confirmed().any(|(_, verdict)| verdict == Verdict::Release));
                    let highest = earlier.iter().map(|it| it.count).fold(0, i16::max);
                    (persisted.map(|it| it.count).fold(0, i16::max) + 1, highest + 1)
                }
            };

            let is_wrong = !(lowest..=highest.min(rules.delivery_limit)).contains(&delivery.count);
            if history.is_wrong_unless_reused(NAME, is_wrong, tp, offset) {
                let counts = Vec::from_iter(earlier.iter().map(|it| it.count));
                let limit = rules.delivery_limit;
                let detail =
                    format!("{tp}@{offset} had {delivery}, after the counts {counts:?} with the limit {limit}");
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}
