//! Held retention: a topic keeps the records that some groups have not read, until the disk is nearly full (ADR 0048).
//!
//! A leader deletes nothing from a held partition by itself. After each round of retention, the broker [asks](query)
//! for the groups' positions, and *releases* the records below the slowest one. Followers need no positions, because
//! they delete only what their leader has deleted.
//!
//! Every broker with a held replica also measures its disks. On one that is nearly full, it *suspends* the holds.

mod query;
mod status;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::positions::HeldTopic;
use ottla_planner::Disk;
use ottla_protocol::ids::{LogId, Offset, TopicId, Uuid};
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::{DiskJob, LogDirUsage, Ticket};

use super::log_dirs::LogDirs;
use crate::context::{Context, Timer};
use crate::coordinators::survey::logs_of;
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::interface::peer::CallId;
use crate::replica::{Replica, Replicas};

use query::{Outcome, Queries};

const MEASUREMENT_INTERVAL_MS: i64 = 5_000;

/// The held replicas of this broker. The methods that return logs ask the caller to apply retention to them now.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    logs: OrdMap<LogId, HeldLog>,
    queries: Queries,
    /// The volume of each log directory, at the latest measurement.
    volumes: OrdMap<Uuid, Disk>,
    /// The measurement that is running.
    measurement: Option<Ticket>,
    is_timer_set: bool,
    /// The job that counts the held bytes of these logs.
    count: Option<(Ticket, Vec<LogId>)>,
}

#[derive(Debug, Default)]
struct HeldLog {
    /// The slowest group according to the latest query, if this broker leads.
    group: Option<Arc<str>>,
    /// The size of the records that ordinary retention would have deleted.
    held_bytes: u64,
    /// Whether they leave the disk for tiered storage.
    is_uploading: bool,
}

impl Holds {
    /// Notes a replica, if it has a hold. Until then, it deletes nothing.
    pub(crate) fn track(&mut self, replica: &Replica) {
        if replica.config.hold.is_some() {
            self.logs.entry(replica.log).or_default();
        }
    }

    /// Asks for the positions in the held partitions that this broker leads, unless it is still waiting for them.
    pub(crate) fn query(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) -> Vec<LogId> {
        let mut topics = OrdMap::<TopicId, HeldTopic>::new();
        for replica in self.logs.keys().filter_map(|log| replicas.get(*log)) {
            if replica.is_leader()
                && let Some(hold) = replica.active_hold()
            {
                let LogId { topic_id: id, partition } = replica.log;
                let new_topic = || HeldTopic { id, hold: hold.clone(), partitions: [].into() };
                topics.entry(id).or_insert_with(new_topic).partitions.insert(partition);
            }
        }

        if self.queries.is_running() {
            return Vec::new();
        }
        if topics.is_empty() {
            self.count_held_bytes(replicas, cx);
            return Vec::new();
        }

        let outcome = self.queries.begin(topics.into_values().collect(), cx);
        self.release(outcome, replicas, cx)
    }

    /// Handles a coordinator's response, or the request's failure (`None`).
    pub(crate) fn on_response(
        &mut self,
        call: CallId,
        body: Option<&ResponseBody>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Vec<LogId> {
        let outcome = self.queries.on_response(call, body, cx);
        self.release(outcome, replicas, cx)
    }

    pub(crate) fn on_query_timer(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) -> Vec<LogId> {
        let outcome = self.queries.on_timer(cx);
        self.release(outcome, replicas, cx)
    }

    pub(crate) fn stop(&mut self) {
        self.queries.give_up();
        self.logs.clear();
    }

    /// Releases the records that all groups have read, once a query has ended.
    fn release(&mut self, outcome: Option<Outcome>, replicas: &mut Replicas, cx: &mut Context<'_>) -> Vec<LogId> {
        let Some(Outcome { topics, slowest }) = outcome else { return Vec::new() };

        let mut released = Vec::new();
        for topic in topics.iter() {
            for log in logs_of(topic) {
                let Some((held, replica)) = self.logs.get_mut(&log).zip(replicas.get_mut(log)) else { continue };
                // The answer says nothing about a group that has been added meanwhile.
                if replica.active_hold() != Some(&topic.hold) {
                    continue;
                }

                let position = slowest.as_ref().map(|slowest| slowest.get(&log));
                held.group = position.flatten().map(|position| Arc::clone(&position.group));
                let below = match position {
                    Some(Some(position)) => position.offset.unwrap_or(Offset::ZERO),
                    Some(None) => replica.high_watermark(),
                    None => Offset::ZERO,
                };

                replica.release_below(below, cx.now.mono);
                released.push(log);
            }
        }

        self.count_held_bytes(replicas, cx);
        released
    }

    /// Measures the disks now, and then periodically for as long as any replica has a hold.
    pub(crate) fn measure(&mut self, cx: &mut Context<'_>) {
        if !self.logs.is_empty() && self.measurement.is_none() {
            let ticket = cx.tickets.next();
            self.measurement = Some(ticket);
            cx.effects.push(Effect::Disk(DiskJob::DescribeLogDirs(ticket)));
        }
    }

    pub(crate) fn on_measurement_timer(&mut self, cx: &mut Context<'_>) {
        self.is_timer_set = false;
        self.measure(cx);
    }

    pub(crate) fn requested(&self, ticket: Ticket) -> bool {
        self.measurement == Some(ticket)
    }

    /// Returns whether a suspension may come before the next round of retention.
    pub(crate) fn is_space_scarce(&self) -> bool {
        self.volumes.values().any(Disk::is_getting_full)
    }

    /// Suspends the holds that lack space, and resumes the others. `is_uploading` says whether a log's records leave
    /// the disk for tiered storage.
    pub(crate) fn on_measured(
        &mut self,
        directories: &[LogDirUsage],
        log_dirs: &LogDirs,
        is_uploading: impl Fn(&Replica) -> bool,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Vec<LogId> {
        self.measurement = None;
        if !core::mem::replace(&mut self.is_timer_set, true) {
            cx.timers.set(cx.now.mono.plus_ms(MEASUREMENT_INTERVAL_MS), Timer::HoldSpace);
        }

        self.volumes = directories.iter().filter_map(|directory| Some((directory.id, volume_of(directory)?))).collect();
        self.logs.retain(|log, _| replicas.get(*log).is_some_and(|replica| replica.config.hold.is_some()));

        let mut suspended = Vec::new();
        let mut short_dirs = OrdSet::new();
        for (&log, held) in self.logs.iter_mut() {
            let replica = replicas.get(log).expect("only existing replicas remain");
            let Some(log_dir) = replica.log_dir() else { continue };

            let is_full = log_dirs.full().any(|full| full == log_dir);
            let is_nearly_full = self.volumes.get(&log_dir).is_some_and(Disk::is_nearly_full);
            held.is_uploading = is_uploading(replica);

            // Deleting held records from tiered storage would free no disk.
            let lacks_space = (is_full || is_nearly_full) && !held.is_uploading && replica.has_suspendable_hold();
            if lacks_space == replica.is_hold_suspended() {
                continue;
            }

            replicas.get_mut(log).expect("the replica was found").set_hold_suspended(lacks_space);
            if lacks_space {
                held.held_bytes = 0;
                suspended.push(log);
                short_dirs.insert(log_dir);
            }
        }

        let node = cx.config.node_id;
        for directory_id in short_dirs {
            cx.events.report(Cause::Storage, || EventKind::HoldsSuspended { node, directory_id });
        }
        suspended
    }
}

fn volume_of(directory: &LogDirUsage) -> Option<Disk> {
    Some(Disk { total_bytes: directory.total_bytes?, usable_bytes: directory.usable_bytes?, ..Disk::default() })
}
