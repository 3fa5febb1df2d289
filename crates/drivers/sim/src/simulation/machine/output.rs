//! What a machine has produced since the simulation last took its output.

use ottla_engine::input::ConnectionId;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::PendingBatch;

use super::{Dispute, Machine, OutgoingCall, OutgoingResponse, Task};
use crate::checkers::Anomaly;

impl Machine {
    /// Returns whether there is anything to take. Most events concern only one machine, so this saves much time.
    pub(crate) const fn has_output(&self) -> bool {
        self.became_ready
            || self.became_stopped
            || self.log_history.has_new_losses()
            || !self.tasks.is_empty()
            || !self.responses.is_empty()
            || !self.unblocked.is_empty()
            || !self.calls.is_empty()
            || !self.registry_responses.is_empty()
            || !self.anomalies.is_empty()
            || !self.truncations.is_empty()
            || !self.batches.committed.is_empty()
            || !self.elections.is_empty()
            || !self.disputes.is_empty()
            || !self.events.is_empty()
            || !self.observations.is_empty()
            || !self.remote.opened.is_empty()
            || !self.remote.failures.is_empty()
    }

    pub(crate) fn take_tasks(&mut self) -> Vec<(u64, Task)> {
        std::mem::take(&mut self.tasks)
    }

    pub(crate) fn take_responses(&mut self) -> Vec<OutgoingResponse> {
        std::mem::take(&mut self.responses)
    }

    pub(crate) fn take_unblocked(&mut self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.unblocked)
    }

    /// Takes the node's pending requests to other nodes.
    pub(crate) fn take_calls(&mut self) -> Vec<OutgoingCall> {
        std::mem::take(&mut self.calls)
    }

    pub(crate) const fn take_ready(&mut self) -> bool {
        std::mem::replace(&mut self.became_ready, false)
    }

    pub(crate) const fn take_stopped(&mut self) -> bool {
        std::mem::replace(&mut self.became_stopped, false)
    }

    pub(crate) fn take_anomalies(&mut self) -> Vec<Anomaly> {
        std::mem::take(&mut self.anomalies)
    }

    /// Takes the fsync losses of the logs opened since the previous call, as (log, first lost offset, recovered log end
    /// offset).
    pub(crate) fn take_losses(&mut self) -> Vec<(LogId, Offset, Offset)> {
        self.log_history.take_losses()
    }

    /// Takes the truncations below the high watermark, as (log, target offset, high watermark).
    pub(crate) fn take_truncations(&mut self) -> Vec<(LogId, Offset, Offset)> {
        std::mem::take(&mut self.truncations)
    }

    /// Takes the tracked batches that the high watermark has passed.
    pub(crate) fn take_committed_batches(&mut self) -> Vec<(LogId, PendingBatch)> {
        std::mem::take(&mut self.batches.committed)
    }

    /// Takes the epochs in which the node became the metadata quorum leader.
    pub(crate) fn take_elections(&mut self) -> Vec<i32> {
        std::mem::take(&mut self.elections)
    }

    pub(crate) fn take_disputes(&mut self) -> Vec<Dispute> {
        std::mem::take(&mut self.disputes)
    }

    pub(crate) fn take_events(&mut self) -> Vec<String> {
        std::mem::take(&mut self.events)
    }
}
