//! Keeps the replicas of tiered topics (KIP-405) offline, because Ottla does not implement tiered storage.
//!
//! The local log of such a topic lacks the records that were moved to remote storage. If Ottla served it, the log start
//! offset would rise to the first local segment, and Apache Kafka would then delete the remote segments below it. So
//! the log is never opened, and the replica is assigned to the `LOST` directory so that it is not elected.

use alloc::format;

use ottla_protocol::log::{StorageError, StorageErrorKind};

use crate::context::Context;
use crate::replica::Replica;

/// Returns the error that takes a replica offline until the node restarts, if its topic is tiered.
pub(super) fn error(replica: &Replica) -> Option<StorageError> {
    replica.config.is_tiered.then(|| {
        let detail = format!(
            "topic {} uses tiered storage (remote.storage.enable=true), which Ottla does not support. Reassign this \
             replica to an Apache Kafka broker",
            replica.name.topic
        );
        StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail }
    })
}

/// Returns whether a replica must still be assigned to the `LOST` directory because its topic is tiered. That also
/// removes the replica from the ISR and the ELR, so it waits until another replica is known to have all records.
pub(super) fn must_withdraw(replica: &Replica, cx: &Context<'_>) -> bool {
    let (node, partition) = (cx.config.node_id, cx.image.partition(replica.log));
    replica.config.is_tiered && partition.is_some_and(|it| !it.is_lost(node) && it.leader.is_some() && it.isr != [node])
}
