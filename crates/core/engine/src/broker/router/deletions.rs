//! Decides what becomes of a log that this broker no longer hosts: it is deleted, kept for the backup (ADR 0037), or
//! marked as a stray.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{DeletedLog, DiskJob};

use super::Broker;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::PartitionName;
use crate::metadata::HostedPartition;

/// Why a replica is removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    Reassigned,
    TopicDeleted,
}

impl Broker {
    pub(super) fn on_deletion_described(&mut self, logs: Vec<DeletedLog>, cx: &mut Context<'_>) {
        // At startup, the broker replays deletions that it has already handled, and does not know its configs yet.
        let is_needed = if self.has_replicas() {
            self.remote.keeps_deleted_logs(cx)
        } else {
            self.remote.is_enabled() && logs.first().is_some_and(|first| self.logs.has_found(first.log.topic_id))
        };
        if is_needed {
            self.remote.deleted().describe(logs, cx);
        }
    }

    /// Deletes or keeps the log of a replica that is about to be removed.
    pub(super) fn remove_log(&mut self, log: LogId, removal: Removal, cx: &mut Context<'_>) {
        let is_needed = removal == Removal::TopicDeleted && self.is_needed_by_backup(log, cx);
        let replica = self.shared.replicas.get(log);
        let may_exist = self.logs.begin_deletion(log, replica);

        match replica {
            Some(replica) if is_needed && may_exist => {
                let full_dir = self.log_dirs.full().find(|id| Some(*id) == replica.log_dir());
                self.remote.deleted().keep(log, full_dir, replica.is_leader() && replica.is_online(), cx);
            }
            _ if is_needed => self.remote.deleted().on_never_created(log),
            _ if may_exist => {
                if let Some(replica) = replica {
                    self.stalls.on_deletion_started(replica);
                }
                cx.effects.push(Effect::Disk(DiskJob::Delete(log)));
            }
            _ => {}
        }
    }

    /// Keeps the logs that were found at startup, or marks them as stray, unless they are `hosted`.
    pub(super) fn remove_found_logs(&mut self, hosted: &[HostedPartition], cx: &mut Context<'_>) {
        let hosted_logs: OrdSet<LogId> = hosted.iter().map(|hosted| hosted.log).collect();
        let hosted_dirs: OrdSet<_> = hosted.iter().map(|it| (it.log_dir, &*it.topic, it.log.partition)).collect();

        for found in self.logs.take_found() {
            let log = found.log;
            if log == LogId::METADATA || hosted_logs.contains(&log) {
                continue;
            }

            // The storage decides about a directory that a hosted log needs, because its topic id may just be damaged.
            let is_dir_hosted = hosted_dirs.contains(&(Some(found.log_dir), &*found.topic, log.partition));
            let is_deleted = !is_dir_hosted || self.remote.deleted().is_described(log);
            let name = PartitionName { topic: found.topic, partition: log.partition };
            if is_deleted && self.is_needed_by_backup(log, cx) && self.logs.begin_deletion_of_found(&name, log) {
                self.remote.deleted().keep(log, None, false, cx);
            } else if !is_dir_hosted {
                cx.effects.push(Effect::Disk(DiskJob::MarkStray(log)));
            }
        }
    }

    fn is_needed_by_backup(&mut self, log: LogId, cx: &Context<'_>) -> bool {
        self.remote.keeps_deleted_logs(cx)
            && cx.image.topics.by_id(log.topic_id).is_none()
            && self.remote.deleted().needs(log, cx.config.node_id)
    }

    /// Passes the results of the last transactions in deleted topics to the backup.
    pub(super) fn collect_last_transactions(&mut self, cx: &Context<'_>) {
        while let Some(transaction) = self.coordinators.transactions.shared.last_transactions.pop() {
            if self.remote.keeps_deleted_logs(cx) {
                self.remote.deleted().add_transaction(transaction, cx.now.mono);
            }
        }
    }
}
