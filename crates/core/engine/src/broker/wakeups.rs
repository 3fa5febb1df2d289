//! Notifies the tasks that would otherwise have to scan all replicas: fetch sessions, fetchers and the ISR check.

use alloc::string::String;

use ottla_protocol::log::LogId;

use super::Broker;
use crate::config::NodeConfig;
use crate::context::Context;
use crate::fetch::{Fetches, View};
use crate::metadata::Image;
use crate::replica::Replicas;

impl Broker {
    /// Notifies fetch sessions, fetchers and the ISR check of the replicas that have changed since the last call. Must
    /// be called before a request joins its fetch session, before the ISR is evaluated, and at the end of each step.
    pub(super) fn propagate_replica_changes(&mut self) {
        self.propagate_with(|fetches, log, _| fetches.on_replica_changed(log));
    }

    /// Like [`Self::propagate_replica_changes`], but does not wake an idle partition in a fetch session unless the
    /// change affects that session. This saves work when a broker fails: the ISRs of all its partitions change, but
    /// most sessions are unaffected.
    pub(super) fn propagate_metadata_changes(&mut self, cx: &Context<'_>) {
        self.propagate_with(|fetches, log, replicas| fetches.recheck_idle(log, View::of(replicas, cx)));
    }

    fn propagate_with(&mut self, notify_sessions: impl Fn(&mut Fetches, LogId, &Replicas)) {
        while let Some(log) = self.replicas.pop_changed() {
            notify_sessions(&mut self.fetches, log, &self.replicas);
            self.fetchers.on_replica_changed(log);
            self.isr_proposals.on_replica_changed(log, &self.replicas);
            self.track_offline(log);
        }
        while let Some(fetch) = self.fetches.pop_idle_fetch() {
            self.replicas.record_idle_fetch(fetch);
        }
    }

    /// Scans all replicas for a missed change notification, and describes the first one found.
    pub(crate) fn find_lost_wakeup(&self, image: &Image, config: &NodeConfig) -> Option<String> {
        let in_session = self.fetches.find_lost_wakeup(View { replicas: &self.replicas, image, config });
        let may_correct_epochs = self.scrubber.is_running || self.repairs.is_running();
        in_session
            .or_else(|| self.fetchers.find_lost_wakeup(&self.replicas, may_correct_epochs))
            .or_else(|| self.isr_proposals.find_lost_wakeup(&self.replicas))
    }
}
