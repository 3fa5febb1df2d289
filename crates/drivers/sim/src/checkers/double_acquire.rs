//! Detects `double-acquire`: a record was locked while a member still held it.
//!
//! A member holds a record until its acknowledgement arrives, its session ends, or its lock expires. As in Apache
//! Kafka, locks are not persisted, so a lock from another leader epoch or another incarnation of the node is exempt.

use ottla_collections::OrdMap;

use super::Anomaly;
use super::deliveries::{Deliveries, Delivery};
use crate::history::{Excuse, History, ShareOp, Verdict};

const NAME: &str = "double-acquire";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let Some(rules) = history.share_rules else { return Vec::new() };
    let mut session_ends: OrdMap<_, Vec<u64>> = OrdMap::new();
    for (op, kind) in history.share_operations() {
        if let ShareOp::EndSession { member } = kind {
            session_ends.entry((&**member, op.server)).or_default().push(op.completed);
        }
    }

    let held_until = |delivery: &Delivery<'_>| {
        let renewals = delivery.confirmed().filter(|(_, verdict)| *verdict == Verdict::Renew).map(|(op, _)| op.invoked);
        let expiry = renewals.fold(delivery.op.completed, u64::max) + rules.lock_ms * 1000;

        let acknowledged = delivery
            .acknowledgements
            .iter()
            .filter(|(_, verdict)| *verdict != Verdict::Renew)
            .map(|(op, _)| op.invoked);

        let ends = session_ends.get(&(delivery.member, delivery.op.server)).into_iter().flatten().copied();
        acknowledged.chain(ends.filter(|at| *at >= delivery.op.completed)).fold(expiry, u64::min)
    };

    let mut found = Vec::new();
    for (tp, offset, deliveries) in Deliveries::of(history).iter() {
        for (index, delivery) in deliveries.iter().enumerate() {
            let held: Vec<_> = deliveries[..index].iter().filter(|it| delivery.op.completed < held_until(it)).collect();
            let conflict = held.iter().find(|it| it.has_same_leader(delivery));
            if !history.exempts(NAME, Excuse::LeaderChange, |_| conflict.is_none() && !held.is_empty())
                && let Some(held) = conflict
            {
                let detail = format!("{tp}@{offset} had {delivery}, while it was locked by {held}");
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}
