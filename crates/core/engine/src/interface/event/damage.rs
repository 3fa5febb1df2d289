//! The events of a damaged log (ADR 0019).

use alloc::string::String;
use core::ops::Range;

use ottla_extension::event::names::*;
use ottla_protocol::ids::{NodeId, Offset};

use super::field::FieldValue;
use super::level::Level::{Alarm, Notice};
use super::table::events;

events! {
    /// A step from finding damage in a log to repairing it.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum DamageChange;

    /// Records are corrupt, unreadable or missing. `reason` has the file, the position and what is wrong there.
    Found { offsets: Range<Offset>, reason: String }
        => Alarm, LOG_DAMAGED, { first_offset: offsets.start, last_offset: offsets.end.get() - 1, reason };

    /// Damaged records were replaced. `source` is the broker that supplied the `bytes`, unless remote storage did or
    /// none had to be fetched.
    Repaired { offsets: Range<Offset>, source: Option<NodeId>, bytes: u64 } => Notice, LOG_REPAIRED, {
        first_offset: offsets.start,
        last_offset: offsets.end.get() - 1,
        source: repair_source(*source, *bytes),
        bytes,
    };

    /// Every other replica lacks the damaged records too.
    Unrepairable { offsets: Range<Offset> } => Alarm, LOG_UNREPAIRABLE, {
        first_offset: offsets.start,
        last_offset: offsets.end.get() - 1,
        reason: "no other replica has these records. The broker keeps asking, and the rest of the partition stays \
                 readable. Stop the broker, and either restore the segment from a backup or give the records up with \
                 `ottla log repair --offset`",
    };

    /// Indexes or other files that were wrong were rebuilt from the batches.
    Rebuilt { files: String } => Notice, LOG_REBUILT, { files };

    /// Recovery has truncated more than a torn tail. The file `kept_in` has the truncated bytes.
    Cut { kept_in: String } => Alarm, LOG_CUT, {
        kept_in,
        reason: "recovery has truncated the log at an invalid batch, and has kept the bytes from there. Delete the \
                 file once the partition is in sync, unless no other replica had those records",
    };
}

fn repair_source(broker: Option<NodeId>, bytes: u64) -> FieldValue<'static> {
    match broker {
        Some(node) => FieldValue::Integer(node.get().into()),
        None if bytes > 0 => FieldValue::Text("remote storage"),
        None => FieldValue::Null,
    }
}
