//! The status of each broker (ADR 0040), from its registration, its heartbeats, its history and the configs.
//!
//! Only the registrations and the configs are stored. A new controller learns the conditions from the first heartbeats,
//! and starts every history over.

use alloc::vec::Vec;

use ottla_extension::status::{BrokerCondition, BrokerStatus};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{MetadataRecord, NoOpRecord};

use super::Controller;
use super::history::History;
use crate::quorum::raft::Raft;

impl Controller {
    /// Returns the status of a broker at the time of the current operation.
    pub(super) fn status(&self, node: NodeId) -> BrokerStatus {
        let is_in_maintenance = self.settings.maintenance.contains(&node);
        let is_being_removed = self.settings.decommissioning.contains(&node);
        let Some(history) = self.histories.get(&node) else {
            return BrokerStatus { is_in_maintenance, is_being_removed, ..BrokerStatus::default() };
        };

        let mut condition = history.condition(self.now);
        if self.is_late(node) {
            condition = condition.max(BrokerCondition::Suspect);
        }
        let is_gone = !is_in_maintenance && history.is_overdue(self.now, self.settings.node_timeout_ms);
        BrokerStatus { condition, is_gone, is_in_maintenance, is_being_removed }
    }

    /// Returns whether a broker has used up half of its session, and has missed a heartbeat.
    fn is_late(&self, node: NodeId) -> bool {
        let lifecycle = &self.config.lifecycle;
        let max_silence_ms = (lifecycle.session_timeout_ms / 2).max(2 * lifecycle.heartbeat_interval_ms);
        node != self.node() && self.sessions.is_silent(node, self.now, max_silence_ms)
    }

    /// Makes every node unconfirmed until it has received a record of the current operation.
    pub(super) fn request_confirmation(&mut self) {
        // A repeated request changes nothing, but its answer must not rest on old reports.
        if self.records.is_empty() {
            self.emit(NoOpRecord::default());
        }
        self.needs_confirmation = true;
    }

    /// Returns whether an active broker has yet to report that it has applied and written the metadata up to
    /// [`Self::confirmation_offset`]. One whose process or metadata log hangs cannot, long before that is detected. A
    /// leader is also unconfirmed until its followers have reached it.
    pub(super) fn is_unconfirmed(&self, node: NodeId, raft: &Raft) -> bool {
        if !self.image.is_active(node) {
            return false;
        }
        if self.histories.get(&node).is_some_and(|history| history.awaits_followers) {
            return true;
        }
        if node == self.node() {
            return false;
        }

        // A broker applies a committed record without waiting for its own write. Only its next fetch waits.
        let offset = self.confirmation_offset;
        !self.sessions.has_applied(node, offset) || raft.is_fetching_without(node, offset)
    }

    /// Brings the histories in line with a new image.
    pub(super) fn load_histories(&mut self) {
        self.histories.retain(|node, _| self.image.brokers.contains_key(node));
        for node in self.image.brokers.keys().copied().collect::<Vec<_>>() {
            self.update_history(node);
        }
        self.compare_clocks();
    }

    /// Keeps the histories up to date with an emitted record.
    #[expect(clippy::wildcard_enum_match_arm, reason = "no other record changes a registration")]
    pub(super) fn track_histories(&mut self, record: &MetadataRecord) {
        match record {
            MetadataRecord::RegisterBrokerRecord(record) => self.update_history(NodeId::new(record.broker_id)),
            MetadataRecord::BrokerRegistrationChangeRecord(record) => {
                self.update_history(NodeId::new(record.broker_id));
            }
            MetadataRecord::UnregisterBrokerRecord(record) => {
                self.histories.remove(&NodeId::new(record.broker_id));
            }
            _ => return,
        }
        self.compare_clocks();
    }

    fn update_history(&mut self, node: NodeId) {
        let is_active = self.image.is_active(node);
        let history = self.histories.entry(node).or_insert_with(|| History::new(is_active, self.now));
        history.set_active(is_active, self.now, self.settings.crash_backoff_ms);
    }

    /// Records whether a broker's present absence is a failure. In maintenance, an operator may stop it in any way.
    pub(super) fn set_crashed(&mut self, node: NodeId, has_crashed: bool) {
        if let Some(history) = self.histories.get_mut(&node) {
            history.has_crashed = has_crashed && !self.settings.maintenance.contains(&node);
        }
    }

    /// Takes the condition from a broker's heartbeat.
    pub(super) fn set_reported_condition(&mut self, node: NodeId, condition: BrokerCondition) {
        if let Some(history) = self.histories.get_mut(&node) {
            history.set_reported(condition, self.now);
        }
    }

    /// Does what has waited for a broker whose heartbeat has made it a better leader.
    pub(super) fn on_broker_recovered(&mut self, recovered: NodeId) {
        if self.returning.contains(&recovered) {
            self.is_return_due = true;
        }

        for node in self.settings.maintenance.clone() {
            self.reelect_leaders_on(node);
        }
        self.balancer.check_growth();
    }
}
