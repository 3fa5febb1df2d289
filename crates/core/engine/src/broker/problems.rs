//! Lists the broker's problems without visiting its healthy replicas.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::iter;

use ottla_protocol::log::LogId;

use super::Broker;
use crate::problem::{Outlook, Problem, ReplicaProblem};

/// The maximum number of replicas that are listed per kind of problem. This bounds how long the core lock is held.
const MAX_PER_KIND: usize = 1000;

impl Broker {
    pub(crate) fn problems(&self) -> impl Iterator<Item = Problem> {
        let coordinators = self.groups.failed_shards().chain(self.transactions.failed_shards());
        let offline = self.offline.iter().filter_map(|log| Some((*log, self.replicas.get(*log)?.offline_reason()?)));
        self.full_log_dirs
            .ids()
            .map(Problem::LogDirFull)
            .chain(self.describe(coordinators).map(Problem::CoordinatorFailed))
            .chain(self.describe(offline).map(Problem::ReplicaOffline))
            .chain(self.describe(self.withdrawals.reasons()).map(Problem::ReplicaWithdrawn))
            .chain(iter::once_with(|| self.worst_damage()).flatten())
    }

    fn worst_damage(&self) -> impl Iterator<Item = Problem> {
        let (repairing, others): (Vec<_>, Vec<_>) =
            self.damage_problems().into_iter().partition(|it| it.outlook == Outlook::Repairing);
        [others, repairing].into_iter().flat_map(|found| found.into_iter().take(MAX_PER_KIND)).map(Problem::Damage)
    }

    /// Keeps the set of offline replicas current. Must be called when a replica may have changed.
    pub(super) fn track_offline(&mut self, log: LogId) {
        if self.replicas.get(log).is_some_and(|replica| replica.offline_reason().is_some()) {
            self.offline.insert(log);
        } else {
            self.offline.remove(&log);
        }
    }

    fn describe<'a>(&self, logs: impl Iterator<Item = (LogId, &'a str)>) -> impl Iterator<Item = ReplicaProblem> {
        logs.take(MAX_PER_KIND).filter_map(|(log, reason)| {
            let replica = self.replicas.get(log)?;
            Some(ReplicaProblem {
                name: replica.name.clone(),
                is_leader: replica.is_leader(),
                reason: Arc::from(reason),
            })
        })
    }
}
