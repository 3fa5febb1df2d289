//! Notifies the tasks that would otherwise have to scan all replicas: fetch sessions, fetchers and the ISR check.

use alloc::string::String;

use super::Broker;
use crate::config::NodeConfig;
use crate::fetch::View;
use crate::metadata::Image;

impl Broker {
    /// Notifies fetch sessions, fetchers and the ISR check of the replicas that have changed since the last call. Must
    /// be called before a request joins its fetch session, before the ISR is evaluated, and at the end of each step.
    pub(super) fn propagate_replica_changes(&mut self) {
        while let Some(log) = self.replicas.pop_changed() {
            self.fetches.on_replica_changed(log);
            self.fetchers.on_replica_changed(log);
            self.isr_proposals.on_replica_changed(log, &self.replicas);
        }
        while let Some(fetch) = self.fetches.pop_idle_fetch() {
            self.replicas.record_idle_fetch(fetch);
        }
    }

    /// Scans all replicas for a missed change notification, and describes the first one found.
    pub(crate) fn find_lost_wakeup(&self, image: &Image, config: &NodeConfig) -> Option<String> {
        let in_session = self.fetches.find_lost_wakeup(View { replicas: &self.replicas, image, config });
        in_session
            .or_else(|| self.fetchers.find_lost_wakeup(&self.replicas))
            .or_else(|| self.isr_proposals.find_lost_wakeup(&self.replicas))
    }
}
