//! The operations of the share group, and its dead letters.
//!
//! A lock exists only on a leader, so share requests are recorded at the node, from their arrival to their response.
//! The history therefore also has the deliveries whose response was lost.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use super::{History, OpKind, Operation, ReadRecord, Tp, Value};

/// The share group's id.
pub const SHARE_GROUP: &str = "queue";

/// The configs of the share group that the checkers depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareRules {
    /// `share.record.lock.duration.ms`.
    pub lock_ms: u64,
    /// `share.delivery.count.limit`.
    pub delivery_limit: i16,
    /// Whether `share.isolation.level` is `read_committed`.
    pub is_read_committed: bool,
    /// Whether the group has a dead-letter topic.
    pub has_dead_letters: bool,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub copies_records: bool,
}

/// An acknowledgement type, in the order of the codes on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The offset has no record.
    Gap,
    /// The record is processed.
    Accept,
    /// The record is to be delivered again.
    Release,
    /// The record is given up.
    Reject,
    /// The lock starts over.
    Renew,
}

impl Verdict {
    /// Converts a code that a simulated client has sent.
    pub(crate) fn from_wire(code: i8) -> Self {
        [Self::Gap, Self::Accept, Self::Release, Self::Reject, Self::Renew][usize::from(code.unsigned_abs())]
    }

    /// Returns whether the record must not be delivered again.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Gap | Self::Accept | Self::Reject)
    }
}

/// An operation of the share group. `member` is a member id.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum ShareOp {
    /// A leader, in `leader_epoch`, locks ranges of offsets, each with its delivery count. None if the fetch failed.
    Acquire { member: Arc<str>, tp: Tp, leader_epoch: i32, ranges: Vec<(Range<i64>, i16)> },
    /// A leader handles acknowledgements.
    Acknowledge { member: Arc<str>, tp: Tp, ranges: Vec<(Range<i64>, Verdict)> },
    /// A node learns that a member has closed its session or a connection.
    EndSession { member: Arc<str> },
    /// The application receives a record from its consumer.
    Receive { member: Arc<str>, tp: Tp, record: ReadRecord, delivery_count: i16 },
    /// The consumer reports acknowledgements to the application as confirmed.
    Confirm { member: Arc<str>, tp: Tp, offsets: Vec<(i64, Verdict)> },
    /// DescribeShareGroupOffsets returns a start offset and a lag, or -1 for an unknown one.
    Describe { tp: Tp, start_offset: i64, lag: i64 },
}

/// A record of the dead-letter topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// The values of its headers, by the name after `__dlq.errors.`.
    pub headers: Vec<(String, String)>,
    /// The decoded value, if it has one.
    pub value: Option<Result<Value, String>>,
}

impl DeadLetter {
    /// Returns the value of a header, or the empty string.
    #[must_use]
    pub fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }
}

impl ShareOp {
    /// Returns the partition, if the operation is a request to its leader.
    pub(super) const fn tp(&self) -> Option<&Tp> {
        if let Self::Acquire { tp, .. } | Self::Acknowledge { tp, .. } = self { Some(tp) } else { None }
    }
}

impl fmt::Display for ShareOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Acquire { member, tp, leader_epoch, ranges } => {
                write!(f, "acquire {ranges:?} of {tp} for member {member} in leader epoch {leader_epoch}")
            }
            Self::Acknowledge { member, tp, ranges } => write!(f, "acknowledge {ranges:?} of {tp} as member {member}"),
            Self::EndSession { member } => write!(f, "end the share session of member {member}"),
            Self::Receive { member, tp, record, delivery_count } => {
                write!(f, "receive delivery {delivery_count} of {tp}@{} as member {member}", record.offset)
            }
            Self::Confirm { member, tp, offsets } => write!(f, "confirm {offsets:?} of {tp} to member {member}"),
            Self::Describe { tp, start_offset, lag } => {
                write!(f, "describe the share group's {tp}, got start offset {start_offset} and lag {lag}")
            }
        }
    }
}

impl History {
    /// Returns the operations of the share group, in completion order.
    pub fn share_operations(&self) -> impl Iterator<Item = (&Operation, &ShareOp)> {
        self.operations.iter().filter_map(|op| if let OpKind::Share(it) = &op.kind { Some((op, &**it)) } else { None })
    }

    /// Returns the end of the offsets that the share group had acquired or passed in requests that began until `at`.
    pub(super) fn share_group_reach(&self, of: &Tp, at: u64) -> i64 {
        let earlier = self.share_operations().filter(|(op, _)| op.invoked <= at);
        let ends = earlier.filter_map(|(_, kind)| match kind {
            ShareOp::Acquire { tp, ranges, .. } if tp.may_equal(of) => ranges.iter().map(|(it, _)| it.end).max(),
            ShareOp::Describe { tp, start_offset, .. } if tp.may_equal(of) => Some(*start_offset),
            _ => None,
        });
        ends.max().unwrap_or(0)
    }
}
