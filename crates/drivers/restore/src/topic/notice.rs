//! What the user of a topic's restore should see while it runs.

use super::plan::Group;
use super::progress::GroupOffsets;

/// A step or a setback that does not end the restore.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Notice<'a> {
    /// This many bytes of the records have been written.
    Copied { done_bytes: u64, total_bytes: u64 },
    /// This many transactions were open at the ends of partitions.
    AbortedTransactions(usize),
    /// The restore waits until these groups have given up their positions in an earlier topic.
    AwaitsGroups(&'a str),
    /// This many members of a group have been made to rejoin it.
    RemovedMembers { group: &'a str, count: usize },
    /// A member of a group could not be made to rejoin it.
    KeptMember { group: &'a str, error: &'a ottla_admin::Error },
    /// The topic is published without a group's offsets.
    SkippedGroup { group: &'a Group, offsets: &'a GroupOffsets, error: &'a ottla_admin::Error },
    /// The topic is published, but some groups may not read it yet.
    Unassigned(&'a crate::error::RestoreError),
}
