//! Events that a share consumer reports to the application.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

use super::record::AcknowledgeType;
use crate::consumer::CommitId;
use crate::topic::TopicPartition;

/// An event reported by a share consumer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ShareEvent {
    /// The consumer joined its group, or its member epoch changed.
    Joined {
        /// The consumer's member id.
        member_id: String,
        /// The member epoch.
        epoch: i32,
    },
    /// The assignment changed. Records of other partitions that are already acquired can still be acknowledged.
    Assigned {
        /// The complete assignment, which may be empty.
        partitions: Vec<TopicPartition>,
    },
    /// The outcome of acknowledgements. Every acknowledgement, explicit or implicit, is reported exactly once.
    Acknowledged {
        /// The partition of the records.
        partition: TopicPartition,
        /// The acknowledged offsets.
        records: Vec<(Offset, AcknowledgeType)>,
        /// `Ok` only if the broker confirmed them. After `NETWORK_EXCEPTION` and `REQUEST_TIMED_OUT`, they may have
        /// taken effect anyway. `INVALID_RECORD_STATE` means that the consumer no longer held a record's lock.
        result: Result<(), ErrorCode>,
    },
    /// All acknowledgements that were made before a commit have an outcome.
    Committed {
        /// The id of the commit.
        commit: CommitId,
        /// For each partition with acknowledgements since the previous commit, the first failure among them.
        results: BTreeMap<TopicPartition, Result<(), ErrorCode>>,
    },
    /// The cluster reports an error for a subscribed topic. The consumer keeps waiting for the topic.
    TopicUnavailable {
        /// The topic's name.
        topic: Arc<str>,
        /// The error code.
        error: ErrorCode,
    },
    /// An error that is unlikely to resolve by itself. The consumer retries after a backoff.
    Error {
        /// The partition; `None` if the error concerns the group or a share session.
        partition: Option<TopicPartition>,
        /// The error code.
        error: ErrorCode,
    },
}
