//! The events of a damaged log (ADR 0019).

use alloc::string::String;
use core::ops::Range;

use ottla_protocol::ids::{NodeId, Offset};

use super::Level;
use super::field::FieldValue;

const NO_INTACT_COPY: &str = "no other replica has these records. The broker keeps asking, and the rest of the \
    partition stays readable. Stop the broker, and either restore the segment from a backup or give the records up \
    with `ottla log repair --offset`";
const CUT: &str = "recovery has truncated the log at an invalid batch, and has kept the bytes from there. Delete the file \
    once the partition is in sync, unless no other replica had those records";

/// A step from finding damage in a log to repairing it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DamageChange {
    /// Records are corrupt, unreadable or missing (`log.damaged`).
    Found {
        /// Their offsets.
        offsets: Range<Offset>,
        /// The file, the position and what is wrong there.
        reason: String,
    },
    /// Damaged records were replaced (`log.repaired`).
    Repaired {
        /// Their offsets.
        offsets: Range<Offset>,
        /// The broker that supplied them, unless remote storage did or none had to be fetched.
        source: Option<NodeId>,
        /// The number of bytes written.
        bytes: u64,
    },
    /// Every other replica lacks the damaged records too (`log.unrepairable`).
    Unrepairable {
        /// Their offsets.
        offsets: Range<Offset>,
    },
    /// Indexes or other files that were wrong were rebuilt from the batches (`log.rebuilt`).
    Rebuilt {
        /// Describes the files.
        files: String,
    },
    /// Recovery has truncated more than a torn tail (`log.cut`).
    Cut {
        /// The file that keeps the truncated bytes.
        kept_in: String,
    },
}

impl DamageChange {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Found { .. } => "log.damaged",
            Self::Repaired { .. } => "log.repaired",
            Self::Unrepairable { .. } => "log.unrepairable",
            Self::Rebuilt { .. } => "log.rebuilt",
            Self::Cut { .. } => "log.cut",
        }
    }

    pub(super) const fn level(&self) -> Level {
        match self {
            Self::Found { .. } | Self::Unrepairable { .. } | Self::Cut { .. } => Level::Alarm,
            Self::Repaired { .. } | Self::Rebuilt { .. } => Level::Notice,
        }
    }

    pub(super) fn fields(&self, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
        use FieldValue::{Integer, Null, Text};

        if let Self::Found { offsets, .. } | Self::Repaired { offsets, .. } | Self::Unrepairable { offsets } = self {
            visit("first_offset", Integer(offsets.start.get()));
            visit("last_offset", Integer(offsets.end.get() - 1));
        }

        match self {
            Self::Found { reason, .. } => visit("reason", Text(reason)),
            Self::Repaired { source, bytes, .. } => {
                let other = if *bytes > 0 { Text("remote storage") } else { Null };
                visit("source", source.map_or(other, |node| Integer(node.get().into())));
                visit("bytes", Integer(i64::try_from(*bytes).unwrap_or(i64::MAX)));
            }
            Self::Unrepairable { .. } => visit("reason", Text(NO_INTACT_COPY)),
            Self::Rebuilt { files } => visit("files", Text(files)),
            Self::Cut { kept_in } => {
                visit("kept_in", Text(kept_in));
                visit("reason", Text(CUT));
            }
        }
    }
}
