//! Opens and deletes the logs of this broker's replicas.
//!
//! The response to a request that creates logs is delayed until they are open, so that a client can use a topic on this
//! broker as soon as its creation is acknowledged.

mod deletions;

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, TopicId};
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::{DiskJob, ScannedLog};

use crate::config::TopicConfig;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::PartitionName;
use crate::interface::input::RequestId;
use crate::metadata::HostedPartition;
use crate::replica::{Replica, Replicas};

use deletions::Deletions;

#[derive(Debug, Default)]
pub(crate) struct Logs {
    /// The logs found on disk at startup. Recovery opens them or marks them as stray.
    found: Vec<ScannedLog>,
    opening: OrdSet<LogId>,
    /// The replicas that are offline, so that listing them needs no scan.
    offline: OrdSet<LogId>,
    /// The replicas whose partitions have had a loss, for the same reason.
    with_losses: OrdSet<LogId>,
    /// Logs whose log directory is no longer configured. Each log is re-created as an empty log once another broker
    /// leads its partition.
    missing_log_dir: OrdSet<LogId>,
    deletions: Deletions,
    delayed_responses: Vec<DelayedResponse>,
}

#[derive(Debug)]
struct DelayedResponse {
    request: RequestId,
    body: ResponseBody,
    /// The logs that must be open first.
    after_open: Vec<LogId>,
}

impl Logs {
    pub(crate) fn start(&mut self, found: Vec<ScannedLog>) {
        self.found = found;
    }

    /// Returns whether a log of this topic was found at startup, until recovery has taken those.
    pub(crate) fn has_found(&self, topic_id: TopicId) -> bool {
        self.found.iter().any(|found| found.log.topic_id == topic_id)
    }

    pub(crate) fn take_found(&mut self) -> Vec<ScannedLog> {
        core::mem::take(&mut self.found)
    }

    pub(crate) fn new_replica(&self, hosted: &HostedPartition, config: TopicConfig, cx: &Context<'_>) -> Replica {
        let lag_time_max_ms = cx.config.replication.lag_time_max_ms;
        let mut replica = Replica::new(cx.config.node_id, hosted, config, lag_time_max_ms, cx.now);
        if self.deletions.is_flushing(hosted.log) {
            replica.block_flush();
        }
        replica
    }

    /// Opens a new replica's log, as soon as no other log with its name is being deleted.
    pub(crate) fn open(&mut self, replica: &Replica, cx: &mut Context<'_>) {
        if !self.deletions.must_wait(&replica.name, replica.log) {
            cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
        }
        self.opening.insert(replica.log);
    }

    /// Keeps a replica's log as a stray, and opens an empty log in its place.
    pub(crate) fn replace(&mut self, replica: &Replica, cx: &mut Context<'_>) {
        cx.effects.push(Effect::Disk(DiskJob::MarkStray(replica.log)));
        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
        self.opening.insert(replica.log);
    }

    /// Sends the responses that waited only for `log`. Returns whether it was the last log being opened.
    pub(crate) fn finish_opening(&mut self, log: LogId, cx: &mut Context<'_>) -> bool {
        if !self.opening.remove(&log) {
            return false;
        }

        let is_due = |reply: &mut DelayedResponse| {
            // Pop logs that are open, so that later calls do not check them again. This keeps the total work linear in
            // the number of logs.
            while reply.after_open.pop_if(|log| !self.opening.contains(log)).is_some() {}
            reply.after_open.is_empty()
        };
        for reply in self.delayed_responses.extract_if(.., is_due) {
            cx.respond(reply.request, reply.body);
        }

        self.opening.is_empty()
    }

    pub(crate) fn is_opening_any(&self) -> bool {
        !self.opening.is_empty()
    }

    /// Returns the local logs of these topics that are still being opened.
    pub(crate) fn opening_logs_of(&self, names: &[&str], cx: &Context<'_>) -> Vec<LogId> {
        if self.opening.is_empty() {
            return Vec::new();
        }

        let topics = names.iter().filter_map(|name| cx.image.topics.by_name(name));
        let hosted = topics
            .flat_map(|topic| topic.iter().filter_map(|(id, _)| HostedPartition::of(topic, id, cx.config.node_id)));
        hosted.map(|hosted| hosted.log).filter(|log| self.opening.contains(log)).collect()
    }

    pub(crate) fn respond_after_open(
        &mut self,
        request: RequestId,
        body: ResponseBody,
        after_open: Vec<LogId>,
        cx: &mut Context<'_>,
    ) {
        if after_open.is_empty() {
            cx.respond(request, body);
        } else {
            self.delayed_responses.push(DelayedResponse { request, body, after_open });
        }
    }

    /// Drops the response for a client that has disconnected.
    pub(crate) fn forget_request(&mut self, request: RequestId) {
        self.delayed_responses.retain(|reply| reply.request != request);
    }

    /// Returns whether the log may exist on disk. The caller must then start a job that reports it as deleted.
    pub(crate) fn begin_deletion(&mut self, log: LogId, replica: Option<&Replica>) -> bool {
        self.missing_log_dir.remove(&log);
        if replica.is_some_and(Replica::is_flushing) {
            self.deletions.abandon_flush(log);
        }
        replica.is_none_or(|replica| self.deletions.begin(&replica.name, log))
    }

    /// Like [`Self::begin_deletion`], for a log that was found at startup. Returns `false` if another log with that
    /// name is being deleted.
    pub(crate) fn begin_deletion_of_found(&mut self, name: &PartitionName, log: LogId) -> bool {
        self.deletions.begin(name, log)
    }

    /// Returns whether the deletion of `log` has been requested and has not completed.
    pub(crate) fn is_deleting(&self, log: LogId) -> bool {
        self.deletions.is_pending(log)
    }

    /// Returns whether the flush that has just been reported belongs to a deleted log.
    pub(crate) fn end_abandoned_flush(&mut self, log: LogId) -> bool {
        self.deletions.end_flush(log)
    }

    /// Handles a completed deletion. If a re-created topic was waiting for the same directory name, opens its log.
    /// Returns that log instead if its replica no longer needs it.
    pub(crate) fn on_deleted(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) -> Option<LogId> {
        let next = self.deletions.end(log)?;
        let Some(replica) = replicas.get(next).filter(|replica| replica.is_opening()) else { return Some(next) };
        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
        None
    }

    pub(crate) fn mark_log_dir_missing(&mut self, log: LogId) {
        self.missing_log_dir.insert(log);
    }

    pub(crate) fn is_log_dir_missing(&self, log: LogId) -> bool {
        self.missing_log_dir.contains(&log)
    }

    /// Returns whether the log's directory was missing.
    pub(crate) fn clear_log_dir_missing(&mut self, log: LogId) -> bool {
        self.missing_log_dir.remove(&log)
    }

    pub(crate) fn offline(&self) -> impl Iterator<Item = LogId> {
        self.offline.iter().copied()
    }

    pub(crate) fn with_losses(&self) -> impl Iterator<Item = LogId> {
        self.with_losses.iter().copied()
    }

    /// Keeps the sets of replicas current. Must be called when a replica may have changed.
    pub(crate) fn on_replica_changed(&mut self, log: LogId, replica: Option<&Replica>) {
        if replica.is_some_and(|replica| replica.offline_reason().is_some()) {
            self.offline.insert(log);
        } else {
            self.offline.remove(&log);
        }

        if replica.is_some_and(|replica| !replica.losses().is_empty()) {
            self.with_losses.insert(log);
        } else {
            self.with_losses.remove(&log);
        }
    }
}
