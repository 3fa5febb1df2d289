//! A segment's indexes: offset to position, timestamp to offset, and aborted transactions.

mod entries;
mod offset;
mod time;
mod transaction;

pub(crate) use offset::OffsetIndex;
pub(crate) use time::{TimeEntry, TimeIndex};
pub(crate) use transaction::{AbortedEntry, Lookup, TransactionIndex};
