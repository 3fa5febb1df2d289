//! Decides whether the removal of a broker may begin.

use alloc::vec::Vec;

use crate::layout::Layout;

/// Why a broker must not be removed now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemovalRisk {
    /// No other broker is running.
    OnlyBroker,
    /// These indexes into [`Layout::partitions`] have no leader to copy from. The broker may have the only complete
    /// replica.
    OfflinePartitions(Vec<usize>),
}

/// Checks that `broker` may be removed. [`Goals::drain`](crate::Goals::drain) then plans its moves.
///
/// # Errors
/// Fails if the removal could lose records, or would leave no broker.
pub fn check_removal(layout: &Layout, broker: i32) -> Result<(), RemovalRisk> {
    let running = layout.brokers.iter().filter(|(_, other)| other.status.is_running());
    if running.map(|(id, _)| *id).eq([broker]) {
        return Err(RemovalRisk::OnlyBroker);
    }

    let mut offline = Vec::new();
    for (index, placement) in layout.partitions.iter().enumerate() {
        let has_replica = placement.replicas.contains(&broker) || placement.leaving.contains(&broker);
        if has_replica && placement.is_offline {
            offline.push(index);
        }
    }
    if offline.is_empty() { Ok(()) } else { Err(RemovalRisk::OfflinePartitions(offline)) }
}
