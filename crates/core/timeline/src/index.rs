//! Finds records by subject, kind and time.

use ottla_collections::OrdMap;
use ottla_extension::event::{Id, Record};

/// A cause can have a later time than its effect: clocks differ, and an operation reports its events in any order.
pub(crate) const SKEW_MS: i64 = 2_000;
/// A search looks at this many records of a kind in each direction, which bounds the work in a large group.
const MAX_CANDIDATES: usize = 64;

/// Records in the order of their keys. A record is referred to by its index.
pub(crate) struct Index<'a> {
    pub(crate) records: &'a [Record],
    by_subject: OrdMap<&'a Id, OrdMap<&'a str, Vec<usize>>>,
}

impl<'a> Index<'a> {
    pub(crate) fn new(records: &'a [Record]) -> Self {
        let mut by_subject = OrdMap::<_, OrdMap<_, Vec<_>>>::new();
        for (at, record) in records.iter().enumerate() {
            by_subject.entry(&record.on).or_default().entry(&*record.kind).or_default().push(at);
        }
        Self { records, by_subject }
    }

    /// Returns the last matching record before the one at `at`.
    pub(crate) fn last(&self, at: usize, on: &Id, kinds: &[&str], is_match: impl Fn(&Record) -> bool) -> Option<usize> {
        kinds.iter().filter_map(|kind| self.neighbours(at, on, kind, &is_match)[0]).max()
    }

    /// Returns the first matching record after the one at `at`.
    pub(crate) fn next(&self, at: usize, on: &Id, kind: &str, is_match: impl Fn(&Record) -> bool) -> Option<usize> {
        self.neighbours(at, on, kind, &is_match)[1]
    }

    /// Returns the matching record that is closest in time to the one at `at`, at most `within_ms` before or after it.
    pub(crate) fn closest(
        &self,
        at: usize,
        on: &Id,
        kind: &str,
        within_ms: i64,
        is_match: impl Fn(&Record) -> bool,
    ) -> Option<usize> {
        let neighbours = self.neighbours(at, on, kind, &is_match).into_iter().flatten();
        neighbours.min_by_key(|it| self.distance_ms(at, *it)).filter(|it| self.distance_ms(at, *it) <= within_ms)
    }

    pub(crate) fn distance_ms(&self, one: usize, other: usize) -> i64 {
        self.records[one].key.time_ms.saturating_sub(self.records[other].key.time_ms).saturating_abs()
    }

    /// Returns the matching records before and after the one at `at`.
    fn neighbours(&self, at: usize, on: &Id, kind: &str, is_match: &dyn Fn(&Record) -> bool) -> [Option<usize>; 2] {
        let Some(all) = self.by_subject.get(on).and_then(|kinds| kinds.get(kind)) else { return [None; 2] };
        let (before, after) = all.split_at(all.partition_point(|it| *it < at));
        let is_match = |it: &usize| *it != at && is_match(&self.records[*it]);
        [
            before.iter().rev().take(MAX_CANDIDATES).copied().find(is_match),
            after.iter().take(MAX_CANDIDATES).copied().find(is_match),
        ]
    }
}
