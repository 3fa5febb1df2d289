//! Keeps the replicas of tiered topics (KIP-405) offline on a broker that has no store.
//!
//! The local log of such a topic lacks the records that were moved to remote storage, so the broker could neither serve
//! nor replicate it. The log is never opened, and the replica is assigned to the `LOST` directory so that it is not
//! elected.

use alloc::format;

use ottla_storage_api::log::{StorageError, StorageErrorKind};

use crate::context::Context;
use crate::replica::Replica;

/// Returns whether a replica's topic is tiered, and this broker has no store.
pub(crate) fn lacks_store(replica: &Replica, cx: &Context<'_>) -> bool {
    replica.is_tiered() && !cx.config.remote_storage.is_enabled()
}

/// Returns the error that takes such a replica offline until the node restarts.
pub(crate) fn error(replica: &Replica, cx: &Context<'_>) -> Option<StorageError> {
    lacks_store(replica, cx).then(|| {
        let detail = format!(
            "topic {} uses tiered storage (remote.storage.enable=true), but this broker has no store. Set \
             ottla.remote.storage.url and restart it",
            replica.name.topic
        );
        StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail }
    })
}

/// Returns whether a replica must still be assigned to the `LOST` directory for that reason. That also
/// removes the replica from the ISR and the ELR, so it waits until another replica is known to have all records.
pub(crate) fn must_withdraw(replica: &Replica, cx: &Context<'_>) -> bool {
    let node = cx.config.node_id;
    let partition = cx.image.partition(replica.log);
    lacks_store(replica, cx) && partition.is_some_and(|it| !it.is_lost(node) && it.leader.is_some() && it.isr != [node])
}
