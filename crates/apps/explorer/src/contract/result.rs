//! What a consumer group computes from the records that it processes.

use ottla_collections::OrdSet;
use serde::Serialize;

use super::id::{Name, Rec};
use super::spec::ResultKind;

/// A group's result, beside the correct one.
///
/// The correct result applies every record once, in the order in which the records were sent. It covers the records
/// that the group has processed, and those that it never will: the ones that it skipped, and the ones that were lost
/// while the group existed. So lag does not make a result wrong, but a duplicate, a loss or a reordering does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupResult {
    pub kind: ResultKind,
    /// One row for each of the first 24 keys, sorted by key. A total has a single row.
    pub rows: Vec<ResultRow>,
    /// The number of rows in which `actual` differs from `expected`.
    pub wrong: usize,
    /// Whether the group has processed a record of a transaction that has aborted. `expected` cannot show this error,
    /// because it counts a record that was aborted and written again once.
    pub has_aborted_records: bool,
    /// The records that the group has processed.
    #[serde(skip)]
    pub processed: OrdSet<Rec>,
    /// The original records that the correct result includes.
    #[serde(skip)]
    pub counted: OrdSet<Rec>,
}

/// The result for one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ResultRow {
    /// `None` in a total, and for the records without a key.
    pub key: Option<Name>,
    /// `None` if a table has no value for the key, as after a tombstone.
    pub actual: Option<ResultEntry>,
    pub expected: Option<ResultEntry>,
    /// The newest record that `expected` includes.
    #[serde(skip)]
    pub newest: Rec,
}

/// A sum of amounts, or a value in a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum ResultEntry {
    Sum(i64),
    Value(Name),
}
