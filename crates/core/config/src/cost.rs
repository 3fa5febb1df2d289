//! What a change of a dynamic config can cost.
//!
//! Each constant is shared by the configs that have the same effect, such as a topic config and its broker default. The
//! public ones are those that a command treats specially, usually to measure the loss.

use self::Cost::{Access, Durability, Records, RestorePoints};
use self::Trigger::{Changed, Cleared, Disabled, Enabled, Extended, Lowered, Raised, RaisedOrZero, Shortened};

/// What a change can lose that changing the value back does not return.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cost {
    /// Nothing. The change may still slow clients down, or reject their requests with an error.
    Nothing,
    /// Stored records, which the brokers delete because of the change alone.
    Records(Risk),
    /// Records, once something else happens too, such as a failure.
    Durability(Risk),
    /// Restore points of the backup, existing or future.
    RestorePoints(Risk),
    /// Access to the cluster.
    Access(Risk),
}

/// Which changes have a cost, and what then happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Risk {
    /// The changes that have the cost.
    pub trigger: Trigger,
    /// What happens, in full sentences for an operator.
    pub consequence: &'static str,
}

/// A direction in which the value in effect changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trigger {
    /// A number falls. A negative number stands for no limit.
    Lowered,
    /// A number rises.
    Raised,
    /// An interval grows, where 0 stands for never.
    RaisedOrZero,
    /// A boolean becomes true.
    Enabled,
    /// A boolean becomes false.
    Disabled,
    /// A list gets another item.
    Extended,
    /// A list loses an item.
    Shortened,
    /// A string becomes empty.
    Cleared,
    /// The value changes in any way.
    Changed,
}

impl Cost {
    /// Returns the term that the reference, the commands and the console use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Records(_) | Durability(_) => "records",
            RestorePoints(_) => "restore points",
            Access(_) => "access",
        }
    }

    /// Returns `None` if no change has a cost.
    #[must_use]
    pub const fn risk(self) -> Option<Risk> {
        match self {
            Self::Nothing => None,
            Records(risk) | Durability(risk) | RestorePoints(risk) | Access(risk) => Some(risk),
        }
    }

    /// Returns whether the config decides which stored records are deleted.
    #[must_use]
    pub const fn deletes_records(self) -> bool {
        matches!(self, Records(_))
    }

    /// Returns whether a change can lose records, at once or later.
    #[must_use]
    pub const fn risks_records(self) -> bool {
        matches!(self, Records(_) | Durability(_))
    }
}

/// Shows the cost with its trigger, as in `records, if lowered`.
impl std::fmt::Display for Cost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Some(risk) = self.risk() else { return f.write_str(self.name()) };

        let condition = match risk.trigger {
            Lowered => "lowered",
            Raised => "raised",
            RaisedOrZero => "raised or set to 0",
            Enabled => "turned on",
            Disabled => "turned off",
            Extended => "an item is added",
            Shortened => "an item is removed",
            Cleared => "cleared",
            Changed => "changed",
        };
        write!(f, "{}, if {condition}", self.name())
    }
}

/// A limit on the age or the size of a log.
pub const RETENTION: Cost = Records(risk(Lowered, "Retention deletes the records beyond the new limit."));

/// Which of retention and compaction apply.
pub const CLEANUP_POLICY: Cost =
    Records(risk(Extended, "The added policy removes records that have been kept so far."));

/// The list of groups for which retention waits.
pub const HOLD: Cost =
    Records(risk(Shortened, "Retention deletes the expired records that it has kept for that group."));

/// The switch of tiered storage.
pub const TIERING: Cost = Records(risk(Disabled, "The records that are only in tiered storage are deleted."));

pub(super) const TOMBSTONES: Cost =
    Records(risk(Lowered, "Tombstones will be removed sooner, so a slow consumer can miss the deletion of a key."));

pub(super) const COMPACTION_LAG: Cost = Records(risk(
    Lowered,
    "Compaction will remove the earlier values of a key sooner, so a slow consumer can miss them.",
));

/// The switch of unclean elections, which applies at once to the partitions without a leader.
pub const UNCLEAN_ELECTION: Cost = Durability(risk(
    Enabled,
    "If all in-sync replicas of a partition fail, it will lose the records that only they have.",
));

pub(super) const MIN_ISR: Cost = Durability(risk(
    Lowered,
    "Fewer replicas will have to store a write, so fewer failures can lose acknowledged records.",
));

pub(super) const FLUSH: Cost =
    Durability(risk(Raised, "Records will be flushed later, so a power failure can lose more acknowledged records."));

pub(super) const FLUSH_BEFORE_ACK: Cost = Durability(risk(
    Disabled,
    "Records will be acknowledged before they are on disk, so a power loss can take the last half minute of them.",
));

pub(super) const TIMESTAMP_TYPE: Cost = Durability(risk(
    Changed,
    "With LogAppendTime, new records lose their producer's timestamp. With CreateTime, they do not store the time of \
     their arrival.",
));

pub(super) const PRODUCER_EXPIRY: Cost = Durability(risk(
    Lowered,
    "Idle producers will be forgotten sooner, so a late retry can duplicate or reorder records.",
));

pub(super) const DELIVERY_LIMIT: Cost = Durability(risk(
    Lowered,
    "The group will give up on a record after fewer deliveries. Without a dead-letter topic, it drops the record.",
));

pub(super) const DEAD_LETTERS: Cost = Durability(risk(
    Cleared,
    "The group will drop the records that it gives up on, including the dead letters that are waiting.",
));

pub(super) const DEFAULT_DEAD_LETTERS: Cost = Durability(risk(
    Disabled,
    "Share groups that name no dead-letter topic will drop the records that they give up on.",
));

pub(super) const DEAD_LETTER_COPIES: Cost = Durability(risk(
    Disabled,
    "New dead letters will have no key and no value, so they cannot be sent back once their source is deleted.",
));

/// How long restore points are kept.
pub const BACKUP_RETENTION: Cost = RestorePoints(risk(
    Lowered,
    "Older restore points expire, with the deleted topics and records that only they hold.",
));

/// The request to purge the backup.
pub const BACKUP_PURGE: Cost = RestorePoints(risk(
    Raised,
    "All earlier restore points are deleted, with the deleted topics and records that only they hold.",
));

/// How many writes a restore may lose.
pub const BACKUP_INTERVAL: Cost = RestorePoints(risk(
    RaisedOrZero,
    "The backup gets fewer restore points, or none with 0, so a disaster can lose more writes.",
));

/// The switch that stops all uploads.
pub const READ_ONLY_STORE: Cost =
    RestorePoints(risk(Enabled, "Nothing more is backed up or tiered, so the disks of tiered topics fill."));

pub(super) const UPLOAD_RATE: Cost =
    RestorePoints(risk(Lowered, "If producers write faster than this, the backup and tiered storage fall behind."));

pub(super) const CONNECTION_LIMIT: Cost =
    Access(risk(Lowered, "Clients beyond the limit, including operators, will have to wait or will be disconnected."));

pub(super) const ADDRESS_LIMITS: Cost =
    Access(risk(Changed, "Clients at an address whose limit falls may no longer be able to connect."));

pub(super) const LISTENER_SECURITY: Cost = Access(risk(
    Changed,
    "Clients whose certificates, passwords or protocols do not fit the new value will no longer be able to connect.",
));

const fn risk(trigger: Trigger, consequence: &'static str) -> Risk {
    Risk { trigger, consequence }
}
