//! Keeps the replicas of tiered topics (KIP-405) offline, because Ottla does not implement tiered storage.
//!
//! The local log of such a topic lacks the records that were moved to remote storage. If Ottla served it, the log start
//! offset would rise to the first local segment, and Apache Kafka would then delete the remote segments below it. So
//! the log is never opened, and the replica is assigned to the `LOST` directory so that it is not elected.

use alloc::format;

use ottla_protocol::log::{LogId, StorageError, StorageErrorKind};

use super::Broker;
use crate::context::Context;
use crate::replica::Advance;

impl Broker {
    /// Takes a replica offline until the node restarts, if its topic is tiered. Must be called when the replica is
    /// created, and when its config or its partition changes.
    pub(super) fn reject_if_tiered(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(replica) = self.replicas.get(log).filter(|replica| replica.config.is_tiered) else { return };
        let detail = format!(
            "topic {} uses tiered storage (remote.storage.enable=true), which Ottla does not support. Reassign this \
             replica to an Apache Kafka broker",
            replica.name.topic
        );
        let error = StorageError { kind: StorageErrorKind::Offline, log_dir: None, detail };
        self.with_replica(log, cx, |replica, done, cx| {
            replica.on_storage_error(&error, done, &mut cx.events);
            (Advance::default(), Some(error))
        });
        self.unreported_dirs.insert(log);
        self.send_dir_assignments(cx);
    }

    /// Returns whether a replica must still be assigned to the `LOST` directory because its topic is tiered. That also
    /// removes the replica from the ISR and the ELR, so it waits until another replica is known to have all records.
    pub(super) fn must_withdraw_tiered(&self, log: LogId, cx: &Context<'_>) -> bool {
        let partition = cx.image.topics.by_id(log.topic_id).and_then(|topic| topic.partition(log.partition));
        self.replicas.get(log).is_some_and(|replica| replica.config.is_tiered)
            && partition.is_some_and(|it| !it.is_lost(self.node) && it.leader.is_some() && it.isr != [self.node])
    }
}
