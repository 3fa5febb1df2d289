//! What the group coordinator does when a write ends.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{OffsetCommitResponse, OffsetDeleteResponse, ResponseBody};

use crate::group::classic::WriteToken;
use crate::input::RequestId;
use crate::replica::MarkerSlot;

/// The request or group that is waiting for the result of a write.
#[derive(Debug)]
pub(crate) enum Completion {
    OffsetCommit(RequestId, Box<OffsetCommitResponse>),
    /// A TxnOffsetCommit request with its version, and the response in the form of OffsetCommit.
    TxnOffsetCommit(RequestId, i16, Box<OffsetCommitResponse>),
    Marker(MarkerSlot),
    OffsetDelete(RequestId, Box<OffsetDeleteResponse>),
    /// One group of a DeleteGroups request. The fields are the request id, the group's index in the request, and the
    /// error code to return once the write is committed.
    DeleteGroup(RequestId, usize, ErrorCode),
    /// A response that was built from uncommitted state ([`reads`](super::reads)).
    Read(RequestId),
    /// The responses that a modern group sends once the write is committed.
    Responses(Vec<(RequestId, ResponseBody)>),
    /// A classic group that waits for its record to be committed.
    Classic(Arc<str>, WriteToken),
}
