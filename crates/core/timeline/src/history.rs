//! The records that one node keeps: its own, and copies of other nodes'.

use std::sync::Arc;

use ottla_collections::{OrdMap, Order as _};
use ottla_extension::event::{Category, Id, OMITTED, Query, Record, RecordKey};

/// The estimated memory of a record, besides its JSON and its subject's name.
const ENTRY_BYTES: usize = 160;
/// The maximum number of records of each category that one query returns.
const MAX_SELECTED: usize = 3_000;
/// A query also returns the records of this long before and after its range, because incidents extend beyond it.
const MARGIN_MS: i64 = 120_000;

/// Records within a memory limit. At the limit, the category that takes the most memory loses its oldest record.
#[derive(Debug)]
pub struct History {
    max_bytes: usize,
    sections: [Section; Category::ALL.len()],
    /// The number of records that have ever been inserted.
    position: u64,
}

/// The records of one category.
#[derive(Debug, Default)]
struct Section {
    entries: OrdMap<RecordKey, Entry>,
    size_bytes: usize,
    /// The time of the newest record that is known to be missing.
    omitted_ms: Option<i64>,
}

#[derive(Debug)]
struct Entry {
    position: u64,
    on: Id,
    json: Arc<str>,
    size_bytes: usize,
}

impl History {
    /// Creates an empty history.
    #[must_use]
    pub fn new(max_bytes: usize) -> Self {
        Self { max_bytes, sections: Default::default(), position: 0 }
    }

    /// Adds a record, unless the history already has it.
    pub fn insert(&mut self, record: &Record) {
        let section = &mut self.sections[record.category() as usize];
        if record.kind == OMITTED {
            section.omitted_ms = section.omitted_ms.max(Some(record.key.time_ms));
            return;
        }

        if section.entries.contains_key(&record.key) {
            return;
        }

        let json: Arc<str> = record.to_json().into();
        let size_bytes = ENTRY_BYTES + json.len() + record.on.to_string().len();
        section.size_bytes += size_bytes;
        section.entries.insert(record.key, Entry { position: self.position, on: record.on.clone(), json, size_bytes });
        self.position += 1;

        while self.size_bytes() > self.max_bytes {
            let largest = self.sections.iter_mut().max_by_key(|it| it.size_bytes).expect("there are categories");
            let (key, entry) = largest.entries.pop_first().expect("only records take memory");
            largest.size_bytes -= entry.size_bytes;
            largest.omitted_ms = largest.omitted_ms.max(Some(key.time_ms));
        }
    }

    /// Returns the estimated memory of all records.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.sections.iter().map(|it| it.size_bytes).sum()
    }

    /// Returns the position of the next record, for [`Self::inserted_from`].
    #[must_use]
    pub const fn position(&self) -> u64 {
        self.position
    }

    /// Returns the JSON of the records from `position` on, of one node or of all, in the order of their insertion. From
    /// position 0, they follow the markers for the missing ones.
    #[must_use]
    pub fn inserted_from(&self, position: u64, node: Option<i32>) -> Vec<Arc<str>> {
        let mut lines = Vec::new();
        let mut entries = Vec::new();
        for (category, section) in Category::ALL.into_iter().zip(&self.sections) {
            if position == 0 {
                lines.extend(section.omitted_ms.map(|time_ms| marker(category, time_ms)));
            }

            for (key, entry) in &section.entries {
                if entry.position >= position && node.is_none_or(|node| node == key.node) {
                    entries.push(entry);
                }
            }
        }

        entries.order_by_key(|it| it.position);
        lines.extend(entries.into_iter().map(|it| Arc::clone(&it.json)));
        lines
    }

    /// Returns the JSON of the newest records that the query's incidents may need, and markers for the missing ones.
    #[must_use]
    pub fn select(&self, query: &Query) -> Vec<Arc<str>> {
        let since_ms = query.since_ms.map_or(i64::MIN, |it| it.saturating_sub(MARGIN_MS));
        let until_ms = query.until_ms.unwrap_or(i64::MAX);
        let mut lines = Vec::new();
        for (category, section) in Category::ALL.into_iter().zip(&self.sections) {
            // A node's outage may have begun long ago, and may be the cause of anything.
            let needed = section.entries.iter().filter(|(key, entry)| {
                category == Category::Node || (key.time_ms >= since_ms && may_involve(query.about.as_ref(), &entry.on))
            });
            let in_range = needed.clone().rev().filter(|(key, _)| key.time_ms <= until_ms);

            let later = needed.filter(|(key, _)| key.time_ms > until_ms);
            let later = later.take_while(|(key, _)| key.time_ms <= until_ms.saturating_add(MARGIN_MS));
            let omitted_ms = in_range.clone().nth(MAX_SELECTED).map(|(key, _)| key.time_ms);
            lines.extend(in_range.chain(later).take(MAX_SELECTED).map(|(_, entry)| Arc::clone(&entry.json)));
            lines.extend(omitted_ms.max(section.omitted_ms).map(|time_ms| marker(category, time_ms)));
        }

        lines
    }
}

fn marker(category: Category, time_ms: i64) -> Arc<str> {
    Record::omitted(category, time_ms).to_json().into()
}

/// A node can also be involved through an event's fields.
fn may_involve(about: Option<&Id>, subject: &Id) -> bool {
    about.is_none_or(|about| matches!(about, Id::Broker(_)) || about.contains(subject) || subject.contains(about))
}
