//! What a share group adds to the lag on a partition (KIP-932).

use alloc::sync::Arc;

pub(crate) use ottla_extension::share::Delivery;

/// The state of a share group on one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareLag {
    /// The number of members that the partition is assigned to.
    pub members: usize,
    /// The records that are being delivered. `None` if the leader did not report them, which Apache Kafka never does.
    pub delivery: Option<Arc<Delivery>>,
}
