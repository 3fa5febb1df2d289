//! Counts, splits and merges the lists in requests and responses.

use alloc::vec::Vec;
use core::mem::take;

use ottla_collections::OrdMap;

use super::ENTRIES_PER_STEP;
use super::parts::{Continues, Part};

/// Selects a list inside a message.
pub(super) type List<M, T> = fn(&mut M) -> &mut Vec<T>;

/// Returns the cost of a list of lists, given their lengths. An empty inner list costs 1.
pub(super) fn nested(lens: impl Iterator<Item = usize>) -> usize {
    lens.map(|len| len.max(1)).sum()
}

/// Splits a message between the items of a list. The other fields are copied to every part.
pub(super) fn by_item<A: Clone, T>(mut message: A, list: List<A, T>, cost: impl Fn(&T) -> usize) -> Vec<Part<A>> {
    let items = take(list(&mut message));
    let mut parts = Vec::new();

    let mut body = message.clone();
    let mut used = 0;
    for item in items {
        let more = cost(&item);
        if used + more > ENTRIES_PER_STEP && !list(&mut body).is_empty() {
            parts.push(Part { body, continues: Continues::Nothing });
            body = message.clone();
            used = 0;
        }

        used += more;
        list(&mut body).push(item);
    }

    parts.push(Part { body, continues: Continues::Nothing });
    parts
}

/// Splits a message that lists topics with partitions. A topic may span several parts.
pub(super) fn by_partition<A: Clone, T: Clone, P>(
    message: A,
    topics: List<A, T>,
    partitions: List<T, P>,
) -> Vec<Part<A>> {
    by_partition_keeping_pairs(message, topics, partitions, |_, _| false)
}

/// Like [`by_partition`], but never separates two adjacent partitions if `is_pair` returns `true` for them.
pub(super) fn by_partition_keeping_pairs<A: Clone, T: Clone, P>(
    mut message: A,
    topics: List<A, T>,
    partitions: List<T, P>,
    is_pair: fn(&P, &P) -> bool,
) -> Vec<Part<A>> {
    let all = take(topics(&mut message));
    let mut parts = Vec::new();
    let mut body = message.clone();

    let mut used = 0;
    let mut continues = Continues::Nothing;
    for mut topic in all {
        let mut rest = take(partitions(&mut topic)).into_iter().peekable();
        let mut is_begun = false;
        loop {
            if used >= ENTRIES_PER_STEP {
                parts.push(Part { body, continues });
                body = message.clone();
                used = 0;
                continues = if is_begun { Continues::Topic } else { Continues::Nothing };
            }

            let mut own: Vec<P> = rest.by_ref().take(ENTRIES_PER_STEP - used).collect();
            if let Some(last) = own.last()
                && let Some(second) = rest.next_if(|next| is_pair(last, next))
            {
                own.push(second);
            }

            used += own.len().max(1);
            let mut piece = topic.clone();
            *partitions(&mut piece) = own;
            topics(&mut body).push(piece);
            is_begun = true;

            if rest.peek().is_none() {
                break;
            }
        }
    }

    parts.push(Part { body, continues });
    parts
}

/// Appends the topics from one part's response to the merged response. The inverse of [`by_partition`].
pub(super) fn append_topics<T, P>(whole: &mut Vec<T>, part: Vec<T>, continues: Continues, partitions: List<T, P>) {
    let mut part = part.into_iter();
    if continues == Continues::Topic
        && let Some(last) = whole.last_mut()
        && let Some(mut first) = part.next()
    {
        partitions(last).append(partitions(&mut first));
    }

    whole.extend(part);
}

/// Appends `item` unless it is already present. The search is linear, which is fine for the few brokers in a response.
pub(crate) fn push_unique<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

/// Keeps the first `times` occurrences of each name.
pub(super) fn limit_occurrences<T: Ord>(times: usize, names: &mut Vec<T>) {
    if names.len() <= times {
        return;
    }

    let mut seen = OrdMap::new();
    let is_kept = |name| {
        let count = seen.entry(name).or_insert(0);
        *count += 1;
        *count <= times
    };

    let kept: Vec<bool> = names.iter().map(is_kept).collect();
    let mut kept = kept.into_iter();
    names.retain(|_| kept.next().unwrap_or(true));
}
