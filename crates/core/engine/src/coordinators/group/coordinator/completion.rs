//! What the group coordinator does when a write ends.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponse, OffsetDeleteResponse, ResponseBody,
};

use crate::coordinators::group::classic::WriteToken;
use crate::coordinators::group::offsets::PendingResponse;
use crate::interface::input::RequestId;
use crate::replica::MarkerSlot;

/// The request or group that is waiting for the result of a write.
#[derive(Debug)]
pub(crate) enum Completion {
    OffsetCommit(RequestId, PendingResponse),
    /// A TxnOffsetCommit request with its version, and the response in the form of OffsetCommit.
    TxnOffsetCommit(RequestId, i16, Box<PendingResponse>),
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
    /// The number of a share group's [change](super::share_changes) that waits for the record of its intent.
    ShareChange(u64),
}

/// The request for which a share group changes its state at the share coordinators.
#[derive(Debug)]
pub(super) enum Purpose {
    /// A heartbeat, which does not wait for the change.
    Subscription(RequestId),
    /// The response holds the results as they are if the change succeeds.
    AlterOffsets(RequestId, Box<AlterShareGroupOffsetsResponse>),
    DeleteOffsets(RequestId, Box<DeleteShareGroupOffsetsResponse>),
    /// A DeleteGroups request, and the group's index in it.
    DeleteGroup(RequestId, usize),
}

impl Purpose {
    pub(super) const fn request(&self) -> RequestId {
        let (Self::Subscription(id)
        | Self::AlterOffsets(id, _)
        | Self::DeleteOffsets(id, _)
        | Self::DeleteGroup(id, _)) = self;
        *id
    }
}
