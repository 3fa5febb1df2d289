//! The group membership state of a consumer, for both protocols.
//!
//! | phase | event | next |
//! |---|---|---|
//! | `Unjoined`, `Stable` | a poll, when a join is needed and the required revocations are done | `Joining` |
//! | `Joining` | first heartbeat response (consumer protocol) | `Stable` |
//! | `Joining` | JoinGroup response | `Syncing`, or `Assigning` on the group leader |
//! | `Assigning` | metadata for all subscribed topics is available | `Syncing` |
//! | `Syncing` | SyncGroup response | `Stable` |
//! | `Syncing` | SyncGroup fails | `Joining` |
//! | any | unknown member or stale generation; poll timeout; close | `Unjoined` |

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;

use super::assignor::{Assignment, PartitionCounts, Subscription};
use super::event::CommitId;
use super::record::Position;
use crate::topic::TopicPartition;

#[derive(Debug, Clone, Default)]
pub(super) enum Phase {
    #[default]
    Unjoined,
    Joining,
    Assigning {
        member_ids: Vec<String>,
        subscriptions: Vec<Subscription>,
        /// A static leader rejoined, and the group keeps its existing assignment (KIP-814).
        skip_assignment: bool,
    },
    Syncing(Vec<SyncGroupRequestAssignment>),
    Stable,
}

/// A target assignment: partitions with their topic ids. The ids are `None` with the classic protocol.
pub(super) type Target = OrdMap<TopicPartition, Option<TopicId>>;

/// The name, the id and the assigned partition indexes of a topic.
type ResolvedTopic = (Arc<str>, TopicId, Vec<i32>);

/// The state of one membership. All fields except `id` are reset when the membership ends.
#[derive(Debug, Clone, Default)]
pub(super) struct Member {
    /// The member id, or empty if there is none yet.
    pub(super) id: String,
    /// The generation id. With the consumer protocol, this is the member epoch.
    pub(super) generation: Option<i32>,
    pub(super) phase: Phase,
    /// The id of the in-flight membership request. Responses to any other request are stale.
    pub(super) request: Option<u64>,
    /// The earliest time for the next heartbeat or retry.
    pub(super) next_request_us: u64,
    pub(super) failures: u32,
    pub(super) commits: VecDeque<Commit>,
    /// An OffsetCommit request got no response. It may still reach the coordinator and overwrite a later commit, so the
    /// member commits all its positions every time, whether or not they have changed.
    pub(super) has_unanswered_commit: bool,

    /// The owned partitions belong to an earlier membership, and the next poll drops them.
    pub(super) is_lost: bool,
    /// The next poll starts a join.
    pub(super) needs_join: bool,
    /// The assignment that the next poll applies.
    pub(super) target: Option<Target>,
    /// A revocation is waiting for pending commits to complete. No records are returned in the meantime.
    pub(super) is_revoking: bool,
    /// The partitions whose revocation has been reported to the application but has not happened yet.
    pub(super) announced: Vec<TopicPartition>,

    /// Classic protocol: the last assignment and its generation.
    pub(super) last_assignment: (Assignment, Option<i32>),
    /// Classic protocol: for each topic, the number of partitions assigned across the whole group. If the metadata has
    /// a different count, the member rejoins. Set only on the group leader, and on a static member after
    /// DescribeGroups. A consumer without a group stores the counts from which it built its last target assignment.
    pub(super) partition_counts: PartitionCounts,
    /// Classic protocol: DescribeGroups is needed, because this static member may have received its assignment without
    /// a rebalance.
    pub(super) needs_describe: bool,

    /// Consumer protocol: the latest assignment from the coordinator, as sorted partition indexes by topic.
    pub(super) assigned: Option<OrdMap<TopicId, Vec<i32>>>,
    /// Consumer protocol: the subset of `assigned` whose topic names are known.
    pub(super) resolved: Option<Vec<ResolvedTopic>>,
    /// Consumer protocol: send the next heartbeat immediately to report a change.
    pub(super) needs_heartbeat: bool,
}

/// A pending commit.
#[derive(Debug, Clone)]
pub(super) struct Commit {
    pub(super) id: CommitId,
    /// The later commits that were merged into this one, and share its outcome.
    pub(super) merged: Vec<CommitId>,
    /// Sorted by partition.
    pub(super) offsets: Vec<(TopicPartition, TopicId, Position)>,
    pub(super) since_us: u64,
    pub(super) is_in_flight: bool,
    pub(super) failures: u32,
    pub(super) retry_us: u64,
}

impl Commit {
    /// Absorbs a later commit, whose offsets take precedence.
    pub(super) fn merge(&mut self, id: CommitId, offsets: Vec<(TopicPartition, TopicId, Position)>) {
        self.merged.push(id);
        for entry in offsets {
            match self.offsets.binary_search_by(|(name, ..)| name.cmp(&entry.0)) {
                Ok(at) => self.offsets[at] = entry,
                Err(at) => self.offsets.insert(at, entry),
            }
        }
    }
}

/// The request to leave the group after the membership has ended locally. It is sent once and not retried.
#[derive(Debug, Clone)]
pub(super) enum Leave {
    Unsent { member_id: String, reason: &'static str },
    InFlight,
}

impl Member {
    /// Returns whether a poll would advance a rebalance.
    pub(super) fn awaits_poll(&self) -> bool {
        if self.is_revoking {
            self.commits.is_empty()
        } else {
            self.is_lost || self.awaits_join() || self.target.is_some()
        }
    }

    /// Returns whether a join is needed and can start. A join in progress must complete first.
    pub(super) const fn awaits_join(&self) -> bool {
        self.needs_join && matches!(self.phase, Phase::Unjoined | Phase::Stable)
    }

    pub(super) const fn is_stable(&self) -> bool {
        matches!(self.phase, Phase::Stable)
    }
}
