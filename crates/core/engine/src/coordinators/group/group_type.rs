//! The types of groups.

use alloc::format;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;

use crate::api::ApiError;

/// The protocol that a group's members use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupType {
    /// The group's leader assigns the partitions.
    Classic,
    /// The coordinator assigns each partition to one member (KIP-848).
    Consumer,
    /// The coordinator may assign a partition to several members (KIP-932).
    Share,
    /// The coordinator assigns the tasks of a Kafka Streams application (KIP-1071).
    Streams,
}

impl GroupType {
    /// Returns the type's name in ListGroups, in error messages and in the names of configs.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Streams => "streams",
        }
    }

    /// Returns the error for a request that expects this type, if group `id` has another one.
    pub(super) fn mismatch(self, id: &str) -> ApiError {
        ApiError::new(ErrorCode::GroupIdNotFound, format!("Group {id} is not a {} group.", self.name()))
    }

    /// Returns the type of the modern group whose state a record belongs to. Returns `None` for the records of offsets
    /// and classic groups, and for obsolete records.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other records belong to no modern group")]
    pub(super) const fn of_modern_record(record: &GroupRecord) -> Option<Self> {
        match record {
            GroupRecord::ConsumerGroupMetadata(..)
            | GroupRecord::ConsumerGroupMember(..)
            | GroupRecord::TargetAssignment(..)
            | GroupRecord::TargetAssignmentMember(..)
            | GroupRecord::CurrentAssignment(..)
            | GroupRecord::RegularExpression(..) => Some(Self::Consumer),
            GroupRecord::ShareGroupMetadata(..)
            | GroupRecord::ShareGroupMember(..)
            | GroupRecord::ShareTargetAssignment(..)
            | GroupRecord::ShareTargetAssignmentMember(..)
            | GroupRecord::ShareCurrentAssignment(..)
            | GroupRecord::SharePartitions(..) => Some(Self::Share),
            GroupRecord::StreamsGroupMetadata(..)
            | GroupRecord::StreamsGroupMember(..)
            | GroupRecord::StreamsTargetAssignment(..)
            | GroupRecord::StreamsTargetAssignmentMember(..)
            | GroupRecord::StreamsCurrentAssignment(..)
            | GroupRecord::StreamsTopology(..) => Some(Self::Streams),
            _ => None,
        }
    }
}
