//! The list of all kinds of problems.

use schemars::JsonSchema;
use serde::Serialize;

use crate::finding::{Definition, Finding};
use crate::findings;

/// A finding that is in the list. Only such a finding can become a problem.
pub(crate) trait Listed: Finding {
    const KIND: Kind;
}

macro_rules! kinds {
    ($($name:literal: $area:ident, $module:ident::$finding:ident;)*) => {
        /// A kind of problem. A kind is ordered before those that it can cause.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
        #[schemars(rename = "ProblemKind")]
        #[expect(missing_docs, reason = "each kind's definition documents it")]
        pub enum Kind {
            $(#[serde(rename = $name)] $finding,)*
        }

        impl Kind {
            /// All kinds, in order.
            pub const ALL: &[Self] = &[$(Self::$finding,)*];

            /// Returns the stable name in JSON, metrics and the docs.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$finding => $name,)*
                }
            }

            /// Returns the command that prints the kind's section of the manual.
            #[must_use]
            pub const fn docs_command(self) -> &'static str {
                match self {
                    $(Self::$finding => concat!("ottla docs troubleshoot/problems#", $name),)*
                }
            }

            /// Returns what such problems concern.
            #[must_use]
            pub const fn area(self) -> Area {
                match self {
                    $(Self::$finding => Area::$area,)*
                }
            }

            /// Returns the title, the severity and the documentation.
            #[must_use]
            pub fn definition(self) -> Definition {
                match self {
                    $(Self::$finding => Definition::of::<findings::$module::$finding>(),)*
                }
            }
        }

        $(impl Listed for findings::$module::$finding {
            const KIND: Kind = Kind::$finding;
        })*
    };
}

// From causes to effects: only the problems above a kind, and those of the same kind, can explain it.
kinds! {
    "hung_disks": Nodes, stalls::HungDisks;
    "no_controller": Nodes, quorum::NoController;
    "fenced_brokers": Nodes, nodes::FencedBrokers;
    "unreachable_brokers": Nodes, stalls::UnreachableBrokers;
    "unresponsive_brokers": Nodes, nodes::UnresponsiveBrokers;
    "suspect_brokers": Nodes, nodes::SuspectBrokers;
    "broken_links": Nodes, stalls::BrokenLinks;
    "failed_log_dirs": Storage, disks::FailedLogDirs;
    "full_disks": Storage, disks::FullDisks;
    "low_disk_space": Storage, disks::LowDiskSpace;
    "held_records": Storage, holds::HeldRecords;
    "stray_logs": Storage, disks::StrayLogs;
    "slow_brokers": Nodes, stalls::SlowBrokers;
    "stalled_followers": Nodes, stalls::StalledFollowers;
    "damaged_metadata": Nodes, quorum::DamagedMetadata;
    "recovering_voters": Nodes, quorum::RecoveringVoters;
    "lagging_voters": Nodes, quorum::LaggingVoters;
    "too_few_voters": Nodes, quorum::TooFewVoters;
    "unknown_problems": Nodes, nodes::UnknownProblems;
    "access_on_hold": Nodes, access::AccessOnHold;
    "open_listeners": Nodes, access::OpenListeners;
    "memory_budgets": Nodes, limits::MemoryBudgets;
    "connection_limits": Nodes, limits::ConnectionLimits;
    "expiring_certificates": Nodes, limits::ExpiringCertificates;
    "wrong_clocks": Nodes, nodes::WrongClocks;
    "different_settings": Nodes, nodes::DifferentSettings;
    "unrepairable_records": Storage, replicas::UnrepairableRecords;
    "damaged_records": Storage, replicas::DamagedRecords;
    "lost_records": Storage, losses::LostRecords;
    "offline_replicas": Storage, replicas::OfflineReplicas;
    "withdrawn_replicas": Storage, replicas::WithdrawnReplicas;
    "uncleanable_logs": Storage, replicas::UncleanableLogs;
    "failed_coordinators": Storage, replicas::FailedCoordinators;
    "lost_share_state": Storage, share::LostShareState;
    "offline_partitions": Partitions, partitions::OfflinePartitions;
    "blocked_partitions": Partitions, partitions::BlockedPartitions;
    "under_min_isr": Partitions, partitions::UnderMinIsr;
    "under_replicated": Partitions, partitions::UnderReplicated;
    "at_min_isr": Partitions, partitions::AtMinIsr;
    "too_few_replicas": Partitions, redundancy::TooFewReplicas;
    "old_defaults": Partitions, redundancy::OldDefaults;
    "min_isr_too_high": Partitions, redundancy::MinIsrTooHigh;
    "misplaced_leaders": Partitions, partitions::MisplacedLeaders;
    "slow_moves": Partitions, partitions::SlowMoves;
    "reassignments": Partitions, partitions::Reassignments;
    "maintenance": Nodes, operations::Maintenance;
    "removals": Nodes, operations::Removals;
    "healing_planned": Partitions, operations::HealingPlanned;
    "healing_blocked": Partitions, operations::HealingBlocked;
    "healing_paused": Partitions, operations::HealingPaused;
    "remote_storage_failing": Backup, backup::RemoteStorageFailing;
    "remote_storage_read_only": Backup, backup::RemoteStorageReadOnly;
    "tiering_failing": Backup, backup::TieringFailing;
    "no_backup": Backup, backup::NoBackup;
    "backup_overdue": Backup, backup::BackupOverdue;
    "incomplete_deleted_topics": Backup, backup::IncompleteDeletedTopics;
    "unfinished_restores": Backup, backup::UnfinishedRestores;
    "stopped_mirrors": Backup, mirrors::StoppedMirrors;
    "failing_mirrors": Backup, mirrors::FailingMirrors;
    "running_mirrors": Backup, mirrors::RunningMirrors;

    "failed_logins": Applications, access::FailedLogins;
    "denied_access": Applications, access::DeniedAccess;
    "missing_topics": Applications, requests::MissingTopics;
    "duplicate_instance_ids": Applications, requests::DuplicateInstanceIds;
    "incompatible_assignors": Applications, requests::IncompatibleAssignors;
    "rejected_requests": Applications, requests::RejectedRequests;
    "fenced_producers": Applications, writes::FencedProducers;
    "rejected_records": Applications, writes::RejectedRecords;
    "blocked_writes": Applications, writes::BlockedWrites;
    "out_of_range": Applications, requests::OutOfRange;
    "removed_from_group": Applications, requests::RemovedFromGroup;
    "throttled": Applications, settings::Throttled;
    "acks_0": Applications, settings::Acks0;
    "acks_1": Applications, settings::Acks1;
    "not_idempotent": Applications, settings::NotIdempotent;
    "small_batches": Applications, settings::SmallBatches;
    "uncompressed": Applications, settings::Uncompressed;
    "read_uncommitted": Applications, settings::ReadUncommitted;
    "old_library": Applications, settings::OldLibrary;
    "unknown_library": Applications, settings::UnknownLibrary;

    "dead_letters_failing": Groups, share::DeadLettersFailing;
    "dead_letters": Groups, share::DeadLetters;
    "unavailable_records": Groups, groups::UnavailableRecords;
    "blocking_transactions": Groups, groups::BlockingTransactions;
    "offsets_beyond_end": Groups, groups::OffsetsBeyondEnd;
    "unread_deletions": Groups, groups::UnreadDeletions;
    "expiring_records": Groups, retention::ExpiringRecords;
    "unassigned_partitions": Groups, groups::UnassignedPartitions;
    "failing_records": Groups, groups::FailingRecords;
    "stalled_groups": Groups, groups::StalledGroups;
    "growing_lag": Groups, groups::GrowingLag;
    "stopped_groups": Groups, groups::StoppedGroups;
    "poll_timeouts": Groups, rebalances::PollTimeouts;
    "repeated_rebalances": Groups, rebalances::RepeatedRebalances;
}

/// What a kind of problem concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Area {
    /// Brokers and controllers.
    Nodes,
    /// Disks and logs.
    Storage,
    /// Leaders and replication.
    Partitions,
    /// Backups, tiered storage and mirrors.
    Backup,
    /// The progress of groups.
    Groups,
    /// The errors and settings of clients.
    Applications,
}

impl Area {
    /// Returns whether such problems count toward the status of the cluster.
    #[must_use]
    pub const fn is_cluster(self) -> bool {
        match self {
            Self::Nodes | Self::Storage | Self::Partitions | Self::Backup => true,
            Self::Groups | Self::Applications => false,
        }
    }

    /// Returns the name in JSON and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Nodes => "nodes",
            Self::Storage => "storage",
            Self::Partitions => "partitions",
            Self::Backup => "backup",
            Self::Groups => "groups",
            Self::Applications => "applications",
        }
    }
}
