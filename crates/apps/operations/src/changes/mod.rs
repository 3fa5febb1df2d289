//! The [plans](crate::plan) of the changes that the commands and the console make.
//!
//! A few plans are defined with what they are computed from: those of `contents`, `dead_letters`, `healing`,
//! `reassign`, `registry` and `removal`.

mod access;
mod cluster;
mod configs;
mod groups;
mod mirrors;
mod partitions;
mod records;
mod sample;
mod schemas;
mod topics;
mod transactions;

pub use self::access::{AclEdit, PasswordChange, QuotaEdit, UserDeletion};
pub use self::cluster::{
    BackupWork, ConnectorAction, FeatureEdit, MaintenanceSwitch, RemovalCancellation, VoterAddition, VoterRemoval,
};
pub use self::configs::ConfigEdit;
pub use self::groups::{GroupDeletion, GroupSeeks, OffsetDeletion, OffsetReset};
pub use self::mirrors::{ForcedPromotion, MirrorDeletion};
pub use self::partitions::{Cordon, DirMoves, Elections, MoveCancellation, ThrottleEdit};
pub use self::records::{NewRecord, RecordDeletion, RecordSend};
pub use self::sample::SampleRemoval;
pub use self::schemas::{NewVersion, SettingsEdit, SubjectState};
pub use self::topics::{PartitionAddition, TopicCreation, TopicDeletion};
pub use self::transactions::{HangingAbort, TransactionAbort};
