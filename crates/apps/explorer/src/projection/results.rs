//! Projects what each group computes from its records, and what it should have computed.

use ottla_collections::OrdSet;

use super::Content;
use crate::contract::Detail::*;
use crate::contract::{ErrorPolicy, Event, GroupResult, Name, Rec, ResultEntry, ResultKind, ResultRow, State};

/// Every frame lists all rows, so their number is limited.
const ROWS_MAX: usize = 24;

pub(super) fn apply<'a>(state: &mut State, event: &Event, content_of: impl Fn(Rec) -> &'a Content) -> Option<()> {
    let contents = || event.recs.iter().map(|rec| content_of(*rec));
    match &event.detail {
        GroupConfigured { spec, .. } => {
            let kind = spec.result?;
            state.group_mut(&spec.id)?.result.get_or_insert_with(|| empty(kind));
        }
        Processed { group, part, is_again, .. } => {
            let is_aborted = state
                .partition(part)
                .is_some_and(|partition| event.recs.iter().any(|rec| partition.aborted.contains(rec)));

            let group = state.group_mut(group)?;
            let outcome = if *is_again && group.is_idempotent { Outcome::NotApplied } else { Outcome::Applied };
            let result = group.result.as_mut()?;
            contents().for_each(|content| include(result, content, outcome));
            result.processed.extend(&event.recs);
            result.has_aborted_records |= is_aborted;
        }
        Marked { part, is_commit: false, is_leader: true, .. } => {
            state.partition_mut(part)?.aborted.extend(&event.recs);
            for result in state.groups.iter_mut().filter_map(|group| group.result.as_mut()) {
                result.has_aborted_records |= event.recs.iter().any(|rec| result.processed.contains(rec));
            }
        }
        ConsumerStopped { group, .. } | Poisoned { group, policy: ErrorPolicy::Skip, .. } => {
            let result = state.group_mut(group)?.result.as_mut()?;
            contents().for_each(|content| include(result, content, Outcome::NotApplied));
        }
        Lost { part, .. } => {
            let readers = state.groups.iter_mut().filter(|group| group.topic == part.topic);
            for result in readers.filter_map(|group| group.result.as_mut()) {
                contents().for_each(|content| include(result, content, Outcome::NotApplied));
            }
        }
        _ => {}
    }

    Some(())
}

/// Whether a record changed the group's own result.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Applied,
    NotApplied,
}

fn empty(kind: ResultKind) -> GroupResult {
    let rows = if kind == ResultKind::Total { vec![empty_row(kind, None)] } else { Vec::new() };
    GroupResult { kind, rows, wrong: 0, has_aborted_records: false, processed: OrdSet::new(), counted: OrdSet::new() }
}

fn empty_row(kind: ResultKind, key: Option<Name>) -> ResultRow {
    let zero = (kind != ResultKind::Table).then_some(ResultEntry::Sum(0));
    ResultRow { key, actual: zero.clone(), expected: zero, newest: 0 }
}

/// Adds a record to the correct result unless it is already there, and to the group's own result if it was applied.
fn include(result: &mut GroupResult, content: &Content, outcome: Outcome) {
    let GroupResult { kind, rows, wrong, counted, .. } = result;
    let key = if *kind == ResultKind::Total { None } else { content.key.clone() };
    let row = match rows.binary_search_by(|row| row.key.cmp(&key)) {
        Ok(at) => &mut rows[at],
        Err(_) if rows.len() == ROWS_MAX => return,
        Err(at) => {
            rows.insert(at, empty_row(*kind, key));
            &mut rows[at]
        }
    };

    if outcome == Outcome::Applied {
        update(&mut row.actual, content);
    }

    if counted.insert(content.origin) && (*kind != ResultKind::Table || content.origin > row.newest) {
        update(&mut row.expected, content);
        row.newest = content.origin;
    }

    *wrong = rows.iter().filter(|row| row.actual != row.expected).count();
}

fn update(entry: &mut Option<ResultEntry>, content: &Content) {
    match entry {
        Some(ResultEntry::Sum(sum)) => *sum += content.value.as_deref().and_then(amount_of).map_or(0, i64::from),
        Some(ResultEntry::Value(_)) | None => *entry = content.value.clone().map(ResultEntry::Value),
    }
}

fn amount_of(value: &str) -> Option<i32> {
    let field = || serde_json::from_str::<serde_json::Value>(value).ok()?.get("amount")?.as_i64()?.try_into().ok();
    value.trim().parse().ok().or_else(field)
}
