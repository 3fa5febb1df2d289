//! Reads factual claims out of English sentences and checks them against a state. The check is independent of the
//! preconditions that narration steps declare, so it can detect a missing precondition.

use crate::contract::{Broker, Group, Partition, State};

type Check = fn(&State, &[i64]) -> bool;

/// In a pattern, `#` matches a number. A claim holds if it is true of any entity that it could refer to.
const CLAIMS: &[(&str, Check)] = &[
    ("broker # leads p#", |state, n| partition(state, n[1], |it| it.leader == id(n[0]))),
    ("broker # now leads p#", |state, n| partition(state, n[1], |it| it.leader == id(n[0]))),
    ("broker # is the leader", |state, n| state.partitions().any(|(_, it)| it.leader == id(n[0]))),
    ("broker # is the new leader", |state, n| state.partitions().any(|(_, it)| it.leader == id(n[0]))),
    ("broker # crashes", |state, n| broker(state, n[0], |it| !it.is_running)),
    ("broker # has crashed", |state, n| broker(state, n[0], |it| !it.is_running)),
    ("broker # restarts", |state, n| broker(state, n[0], |it| it.is_running)),
    ("fences broker #", |state, n| broker(state, n[0], |it| it.is_fenced)),
    ("has fenced broker #", |state, n| broker(state, n[0], |it| it.is_fenced)),
    ("p# is offline", |state, n| partition(state, n[0], |it| it.leader.is_none())),
    ("p# has #", |state, n| {
        partition(state, n[0], |it| it.leo == n[1] || is(it.records, n[1]) || is(it.isr.len(), n[1]))
    }),
    ("all # replicas", |state, n| state.partitions().any(|(_, it)| is(it.isr.len(), n[0]))),
    ("all # brokers have", |state, n| state.partitions().any(|(_, it)| is(it.isr.len(), n[0]))),
    ("has # partitions", |state, n| state.topics.iter().any(|it| is(it.partitions.len(), n[0]))),
    ("high watermark is #", |state, n| state.partitions().any(|(_, it)| it.hw == n[0])),
    ("has # consumers", |state, n| state.groups.iter().any(|it| is(it.members.len(), n[0]))),
    ("# consumers are idle", |state, n| state.groups.iter().any(|it| is(it.idle, n[0]))),
    ("lag is #", |state, n| state.groups.iter().any(|it| has_lag(it, n[0]))),
    ("lag of #", |state, n| state.groups.iter().any(|it| has_lag(it, n[0]))),
    ("lag has grown to #", |state, n| state.groups.iter().any(|it| has_lag(it, n[0]))),
    ("has caught up", |state, _| state.groups.is_empty() || state.groups.iter().any(|it| it.lag < Some(10))),
    ("committed offset is #", |state, n| is_committed(state, n[0])),
    ("committed offset is still #", |state, n| is_committed(state, n[0])),
    ("# acknowledged records are lost", |state, n| is(state.ledger.lost_acked, n[0])),
    ("no acknowledged record", |state, _| state.ledger.lost_acked == 0),
    ("transaction is open", |state, _| state.transactions.iter().any(|it| it.began_us.is_some())),
];

/// Returns the claims that `text` makes, each with whether it holds.
pub(super) fn check(text: &str, state: &State) -> Vec<(&'static str, bool)> {
    let (shape, numbers) = normalize(text);
    let occurrences = CLAIMS.iter().flat_map(|&(pattern, holds)| {
        let shape = &shape;
        let numbers = &numbers;
        shape
            .match_indices(pattern)
            .map(move |(at, _)| (pattern, holds(state, &numbers[shape[..at].matches('#').count()..])))
    });
    occurrences.collect()
}

/// Converts text to lower case and replaces each number, in digits or spelled out, with `#`.
fn normalize(text: &str) -> (String, Vec<i64>) {
    const SPELLED: [&str; 7] = ["zero", "one", "two", "three", "four", "five", "six"];
    let text = text.to_lowercase();
    let mut numbers = Vec::new();
    let characters: Vec<char> = text.chars().collect();
    let tokens = characters
        .chunk_by(|a, b| (a.is_ascii_digit() && b.is_ascii_digit()) || (a.is_alphabetic() && b.is_alphabetic()));
    let shape = tokens.map(String::from_iter).map(|token| {
        let number = token.parse().ok().or_else(|| (0..).zip(SPELLED).find(|(_, word)| *word == token).map(|it| it.0));
        numbers.extend(number);
        number.map_or(token, |_: i64| "#".to_owned())
    });
    (shape.collect(), numbers)
}

fn id(number: i64) -> Option<i32> {
    number.try_into().ok()
}

fn is(count: usize, number: i64) -> bool {
    i64::try_from(count) == Ok(number)
}

fn broker(state: &State, number: i64, holds: fn(&Broker) -> bool) -> bool {
    id(number).and_then(|id| state.broker(id)).is_some_and(holds)
}

fn partition(state: &State, number: i64, holds: impl Fn(&Partition) -> bool) -> bool {
    state.partitions().any(|(_, it)| Some(it.id) == id(number) && holds(it))
}

fn has_lag(group: &Group, lag: i64) -> bool {
    group.lag == Some(lag) || group.offsets.iter().any(|at| at.lag == Some(lag))
}

fn is_committed(state: &State, offset: i64) -> bool {
    state.groups.iter().flat_map(|group| &group.offsets).any(|at| at.committed == Some(offset))
}
