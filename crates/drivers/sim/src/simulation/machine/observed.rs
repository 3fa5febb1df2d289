//! The machine operations used only by manual simulations.

use ottla_engine::config::Properties;
use ottla_protocol::log::{DiskJob, DiskReport};
use ottla_storage::MemDisk;

use super::recovery::LogHistory;
use super::{Machine, Observation};

impl Machine {
    /// Uses these properties and Kafka's defaults instead of the simulator's shortened timeouts.
    pub(crate) fn with_properties(self, properties: Properties) -> Self {
        Self { custom_properties: Some(properties), ..self }
    }

    /// Returns the origin of the node's monotonic clock if it is running.
    pub(crate) fn started_at(&self) -> Option<u64> {
        self.process.as_ref().map(|process| process.started_at)
    }

    /// Replaces the disk with an empty one for the next incarnation.
    pub(crate) fn replace_disk(&mut self) {
        self.disk = MemDisk::new(self.ids.next());
        self.log_history = LogHistory::default();
    }

    pub(crate) fn move_observations(&mut self, to: &mut Vec<Observation>) {
        to.append(&mut self.observations);
    }

    pub(super) fn observe(&mut self, observations: impl IntoIterator<Item = Observation>) {
        if self.plan.is_manual {
            self.observations.extend(observations);
        }
    }

    /// Records an append or log open as soon as the disk job has run, so the observation exists even if the node
    /// crashes before it receives the `DiskReport`.
    pub(super) fn observe_job(&mut self, job: DiskJob, report: &DiskReport) {
        self.observe(match (job, report) {
            (DiskJob::Append(write), DiskReport::Appended(log, Ok(_))) => {
                Some(Observation::Appended(self.at, *log, write.batches))
            }
            (_, DiskReport::Opened(log, Ok(state))) => {
                Some(Observation::Opened(self.at, *log, state.log_start_offset..state.log_end_offset))
            }
            _ => None,
        });
    }
}
