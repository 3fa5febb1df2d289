//! Detects `delivery-skip`: a group committed past a record that was never delivered to any of its members.

use ottla_collections::{OrdMap, OrdSet};

use super::Anomaly;
use super::polls::{first_unexcused, retained_offsets};
use crate::history::{History, OpKind, Outcome};

const NAME: &str = "delivery-skip";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    // A process that commits for a group is treated as one of its members.
    let mut groups = OrdMap::new();
    let mut committed = OrdMap::new();
    for op in &history.operations {
        let OpKind::Commit { group, tp, offset } = &op.kind else { continue };
        groups.insert(op.process, group);

        if op.outcome == Outcome::Ok && tp.id.is_some() {
            let highest = committed.entry((group, tp)).or_insert(*offset);
            *highest = (*highest).max(*offset);
        }
    }

    for op in &history.operations {
        if let OpKind::Own { group, .. } = &op.kind {
            groups.insert(op.process, group);
        }
    }

    let mut delivered: OrdMap<_, OrdSet<i64>> = OrdMap::new();
    let mut read_committed_groups = OrdSet::new();
    for (op, tp, _, response) in history.polls() {
        if let Some(group) = groups.get(&op.process) {
            if response.is_read_committed {
                read_committed_groups.insert(*group);
            }
            delivered.entry((*group, tp)).or_default().extend(response.records.iter().map(|record| record.offset));
        }
    }

    let [all, visible] = [false, true].map(|is_read_committed| retained_offsets(history, is_read_committed));
    let mut found = Vec::new();
    for ((group, tp), committed) in committed {
        let delivered = delivered.get(&(group, tp));
        let retained = if read_committed_groups.contains(group) { &visible } else { &all };
        let below = retained.get(tp).into_iter().flat_map(|retained| retained.range(..committed)).copied();

        let is_skipped = |offset| delivered.is_none_or(|delivered| !delivered.contains(&offset));
        if let Some(skipped) = first_unexcused(history, NAME, tp, below, is_skipped) {
            let detail = format!(
                "{group} committed offset {committed} of {tp}, but offset {skipped} was never delivered to a member"
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
