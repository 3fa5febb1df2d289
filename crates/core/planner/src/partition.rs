//! A partition as the metadata describes it.

use alloc::sync::Arc;
use alloc::vec::Vec;

/// The replicas and the leader of a partition. The controller reads this from its image, and a client from responses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionState {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// `None` if the partition is offline.
    pub leader: Option<i32>,
    /// All replicas, including those that a reassignment is adding or removing.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<i32>,
    /// The replicas that a reassignment is removing.
    pub removing: Vec<i32>,
    /// Whether one of the replicas is in a failed log directory (KIP-858). Its broker may be up.
    pub has_offline_replica: bool,
}

impl PartitionState {
    /// Returns the replicas that remain after the reassignment in progress, with the preferred leader first.
    #[must_use]
    pub fn target_replicas(&self) -> Vec<i32> {
        self.replicas.iter().copied().filter(|broker| !self.removing.contains(broker)).collect()
    }

    pub(crate) const fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }
}
