//! Detects `wrong-dead-letter`: a record that was rejected or has used up its deliveries has no dead letter, another
//! record has one, or a dead letter misreports its record. A record may have several, because their writes are not
//! idempotent.

use ottla_collections::OrdSet;

use super::Anomaly;
use super::deliveries::{Deliveries, Delivery};
use super::polls::{retained_offsets, was_briefly_deleted};
use crate::history::{DeadLetter, Excuse, History, SHARE_GROUP, ShareRules, Tp, Verdict};

const NAME: &str = "wrong-dead-letter";

const REJECTED: &str = "Offset rejected by client.";
const EXHAUSTED: &str = "Offset delivery count exceeded the threshold.";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let Some(rules) = history.share_rules.filter(|rules| rules.has_dead_letters) else { return Vec::new() };
    let deliveries = Deliveries::of(history);
    let retained = retained_offsets(history, false);
    let is_retained = |tp: &Tp, offset| retained.get(tp).is_some_and(|offsets| offsets.contains(&offset));

    let mut details = Vec::new();
    let mut covered = OrdSet::new();
    for letter in &history.dead_letters {
        let partition = letter.header("partition").parse();
        let offset = letter.header("offset").parse().unwrap_or(-1);

        // A dead letter has only the name of its topic, which may have been re-created.
        let named = Tp { topic: letter.header("topic").into(), partition: partition.unwrap_or(-1), id: None };
        let sources = history.incarnations_of(&named).map(|it| Tp { id: Some(it.id), ..named.clone() });

        let matches = |tp: &Tp| {
            let deliveries = deliveries.get(tp, offset);
            let is_accepted = deliveries.iter().flat_map(Delivery::confirmed).any(|(_, it)| it == Verdict::Accept);
            if !is_justified(letter, deliveries, rules) || history.is_wrong_unless_reused(NAME, is_accepted, tp, offset)
            {
                return false;
            }

            let records = history.final_log(tp).map_or(&[][..], |log| &log.records);
            let original =
                records.binary_search_by_key(&offset, |it| it.offset).ok().map(|index| &records[index].value);
            let has_content = match &letter.value {
                None => !rules.copies_records || !is_retained(tp, offset),
                Some(value) => rules.copies_records && original.map_or(value.is_ok(), |original| original == value),
            };
            let is_wrong = history.is_wrong_unless_reused(NAME, !has_content, tp, offset);
            !history.is_unexcused(NAME, is_wrong, Excuse::UndoneDeletion, |_| {
                letter.value.is_none() && was_briefly_deleted(history, tp, offset, u64::MAX)
            })
        };

        let sources: Vec<Tp> = sources.filter(matches).collect();
        details.extend(sources.is_empty().then(|| format!("nothing justifies {letter:?}")));
        covered.extend(sources.into_iter().map(|tp| (tp, offset)));
    }

    // The group has finished the partitions that still exist.
    let is_finished = |tp| history.is_drained && history.final_log(tp).is_some();
    for (tp, offset, deliveries) in deliveries.iter().filter(|(tp, ..)| is_finished(tp)) {
        let is_given_up = |delivery: &Delivery<'_>| {
            let is_last = delivery.count >= rules.delivery_limit;
            delivery
                .confirmed()
                .any(|(_, verdict)| verdict == Verdict::Reject || (verdict == Verdict::Release && is_last))
        };
        let is_unaccepted = !deliveries.iter().any(|it| it.may_have(Verdict::Accept)) && is_retained(tp, offset);
        let was_given_up = deliveries.iter().any(is_given_up);
        let is_missing = (is_unaccepted || was_given_up) && !covered.contains(&(tp.clone(), offset));

        // The group may be stuck at a corrupt batch.
        let is_wrong = history.is_unexcused(NAME, is_missing, Excuse::DroppedFsync, |it| it.has_loss(tp));
        if history.is_unexcused(NAME, is_wrong, Excuse::UndoneDeletion, |_| {
            !was_given_up && was_briefly_deleted(history, tp, offset, u64::MAX)
        }) {
            details.push(format!(
                "{tp}@{offset} was not accepted in {} deliveries, but has no dead letter",
                deliveries.len()
            ));
        }
    }

    details.into_iter().map(|detail| Anomaly { name: NAME, detail }).collect()
}

/// Returns whether the deliveries of a record explain the letter's headers.
fn is_justified(letter: &DeadLetter, deliveries: &[Delivery<'_>], rules: ShareRules) -> bool {
    let mut last = deliveries.iter().filter(|it| letter.header("delivery.count").parse() == Ok(it.count));
    let has_cause = last.any(|delivery| match letter.header("message") {
        REJECTED => delivery.may_have(Verdict::Reject),
        EXHAUSTED => delivery.count == rules.delivery_limit,
        _ => false,
    });
    has_cause && letter.header("group") == SHARE_GROUP
}
