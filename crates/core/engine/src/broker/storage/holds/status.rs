//! Counts the expired records that the holds keep, and reports those holds and the suspended ones.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::forecast::Forecast;
use ottla_extension::hold::Hold;
use ottla_extension::problem::{HoldProblem, HoldingDir, NodeProblem};
use ottla_planner::Disk;
use ottla_protocol::ids::{TopicId, Uuid};
use ottla_storage_api::log::{DiskJob, StorageError, Ticket};

use super::{HeldLog, Holds};
use crate::broker::storage::log_dirs::LogDirs;
use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::replica::{Replica, Replicas};

impl Holds {
    /// Asks the storage how much has expired among the records that each replica has to keep.
    pub(super) fn count_held_bytes(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        let mut queries = Vec::new();
        for replica in self.logs.keys().filter_map(|log| replicas.get(*log)).filter(|replica| replica.is_online()) {
            if let Some(held_from) = replica.held_from(cx.now.mono) {
                queries.extend(replica.forecast_query(
                    [held_from, replica.high_watermark()].into(),
                    false,
                    cx.best_now(),
                ));
            }
        }

        if !queries.is_empty() && self.count.is_none() {
            let ticket = cx.tickets.next();
            self.count = Some((ticket, queries.iter().map(|query| query.log).collect()));
            cx.effects.push(Effect::Disk(DiskJob::Forecast(ticket, queries)));
        }
    }

    /// Handles the results of a forecast, if it is that of [`Self::count_held_bytes`].
    pub(crate) fn on_forecast(&mut self, ticket: Ticket, results: &[Result<Vec<Forecast>, StorageError>]) {
        let Some((_, logs)) = self.count.take_if(|(requested, _)| *requested == ticket) else { return };
        for (log, result) in logs.iter().zip(results) {
            if let Some(held) = self.logs.get_mut(log)
                && let Ok([first_held, end]) = result.as_deref()
            {
                held.held_bytes = end.expired_bytes.saturating_sub(first_held.expired_bytes);
            }
        }
    }

    /// Returns one report for each such topic and log directory.
    pub(crate) fn problems(&self, replicas: &Replicas, log_dirs: &LogDirs, config: &NodeConfig) -> Vec<NodeProblem> {
        let mut by_topic = OrdMap::<(Uuid, TopicId), Vec<(&Replica, &HeldLog)>>::new();
        let mut dir_bytes = OrdMap::<Uuid, u64>::new();
        for (log, held) in self.logs.iter() {
            let Some(replica) = replicas.get(*log).filter(|replica| can_yield(replica, held)) else { continue };
            let Some(log_dir) = replica.log_dir() else { continue };
            if held.held_bytes > 0 || replica.is_hold_suspended() {
                by_topic.entry((log_dir, log.topic_id)).or_default().push((replica, held));
                *dir_bytes.entry(log_dir).or_default() += if held.is_uploading { 0 } else { held.held_bytes };
            }
        }

        let mut problems = Vec::new();
        for ((log_dir, _), logs) in by_topic {
            let largest = logs.iter().max_by_key(|(replica, held)| (replica.is_leader(), held.held_bytes));
            let (replica, held) = largest.expect("a topic is listed with its first log");

            let Disk { total_bytes, usable_bytes, .. } = self.volumes.get(&log_dir).cloned().unwrap_or_default();
            let path = log_dirs.path(log_dir, config).into();
            let holding_dir = HoldingDir { path, held_bytes: dir_bytes[&log_dir], total_bytes, usable_bytes };

            problems.push(NodeProblem::RetentionHold(HoldProblem {
                name: replica.name.clone(),
                is_leader: replica.is_leader(),
                group: if replica.is_leader() { held.group.clone() } else { None },
                held_bytes: logs.iter().map(|(_, held)| held.held_bytes).sum(),
                is_suspended: logs.iter().any(|(replica, _)| replica.is_hold_suspended()),
                is_unlisted: is_unlisted(replica, held),
                log_dir: if held.is_uploading { None } else { Some(holding_dir) },
            }));
        }
        problems
    }
}

/// The groups' coordinators report the dead letters that wait for a redrive.
fn can_yield(replica: &Replica, held: &HeldLog) -> bool {
    replica.config.hold().is_some_and(Hold::has_yielding_item) || is_unlisted(replica, held)
}

/// Returns whether retention waits only because a group is active.
fn is_unlisted(replica: &Replica, held: &HeldLog) -> bool {
    replica.active_hold().is_some_and(|hold| match &held.group {
        Some(group) => !hold.lists(group),
        None => !hold.has_list(),
    })
}
