//! Held retention: a topic keeps the records that some groups have not read, until the disk is nearly full (ADR 0048).
//!
//! A leader deletes nothing from a held partition by itself. After each round of retention, the broker [asks](query)
//! for the groups' positions, and *releases* the records below the slowest one. Followers need no positions, because
//! they delete only what their leader has deleted.
//!
//! Nearly every topic has a hold, and nearly none keeps anything because of it. So a hold without a list is *watched*
//! only while the storage finds expired records in its log.
//!
//! Every broker with a held replica also measures its disks, and gives each replica the [`Room`] that its disk has.

mod query;
mod status;

use alloc::borrow::Cow;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::hold::{Hold, Room};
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
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

use query::{Outcome, Queries};

const MEASUREMENT_INTERVAL_MS: i64 = 5_000;
/// How long the logs in which records have newly expired are collected for one query.
const OVERDUE_DELAY_MS: i64 = 200;

/// The held replicas of this broker. The methods that return logs ask the caller to apply retention to them now.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    /// The watched ones.
    logs: OrdMap<LogId, HeldLog>,
    /// Whether one of them has newly expired records, and waits for a query.
    has_overdue_log: bool,
    /// Whether this round of retention has met any hold.
    has_visited_hold: bool,
    queries: Queries,
    /// The volume of each log directory, at the latest measurement.
    volumes: OrdMap<Uuid, Disk>,
    /// The measurement that is running.
    measurement: Option<Ticket>,
    next_measurement: Option<Mono>,
    /// The job that counts the held bytes of these logs.
    count: Option<(Ticket, Vec<LogId>)>,
}

#[derive(Debug, Default)]
struct HeldLog {
    /// The high watermark when the last query began. Its answer lacks the groups that have appeared since then.
    queried_end: Offset,
    /// The slowest group according to the latest query, if this broker leads.
    group: Option<Arc<str>>,
    /// The size of the records that ordinary retention would have deleted.
    held_bytes: u64,
    /// Whether they leave the disk for tiered storage.
    is_uploading: bool,
}

impl Holds {
    /// Prepares a replica for its retention job.
    pub(crate) fn visit(&mut self, log: LogId, replicas: &mut Replicas, log_dirs: &LogDirs) {
        let Some(replica) = replicas.get(log).filter(|replica| replica.config.hold().is_some()) else { return };
        self.has_visited_hold = true;

        if is_always_watched(replica) {
            self.logs.entry(log).or_default();
        }
        if self.logs.contains_key(&log) {
            // The next measurement gives it its room, and reports a change.
            return;
        }

        let room = room_for(replica, false, &self.volumes, log_dirs);
        // Check before calling `get_mut`, which makes the fetch sessions revisit the replica.
        if room != replica.room() {
            replicas.get_mut(log).expect("the replica was found").set_room(room);
        }
    }

    /// Notes whether the retention job of a replica has left expired records.
    pub(crate) fn on_retention_applied(&mut self, replica: &Replica, is_limited: bool, cx: &mut Context<'_>) {
        if replica.config.hold().is_none() || is_always_watched(replica) {
            return;
        }

        if !is_limited {
            self.logs.remove(&replica.log);
        } else if !self.logs.contains_key(&replica.log) {
            self.logs.insert(replica.log, HeldLog::default());
            self.has_overdue_log = true;
            self.schedule_measurement(OVERDUE_DELAY_MS, cx);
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
                let new_topic = || HeldTopic { id, hold: Hold::clone(&hold), partitions: [].into() };
                topics.entry(id).or_insert_with(new_topic).partitions.insert(partition);
            }
        }

        if self.queries.is_running() {
            return Vec::new();
        }

        self.has_overdue_log = false;
        for (log, held) in self.logs.iter_mut() {
            held.queried_end = replicas.get(*log).map_or(Offset::ZERO, Replica::high_watermark);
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
                if replica.active_hold().as_deref() != Some(&topic.hold) {
                    continue;
                }

                let position = slowest.as_ref().map(|slowest| slowest.get(&log));
                held.group = position.flatten().map(|position| Arc::clone(&position.group));
                let below = match position {
                    Some(Some(position)) => position.offset.unwrap_or(Offset::ZERO),
                    Some(None) => held.queried_end,
                    None => Offset::ZERO,
                };

                replica.release_below(below, cx.now.mono);
                released.push(log);
            }
        }

        self.count_held_bytes(replicas, cx);
        released
    }

    /// Measures the disks now, and then periodically for as long as a replica is watched or lacks room.
    pub(crate) fn measure(&mut self, cx: &mut Context<'_>) {
        if self.measurement.is_none() {
            let ticket = cx.tickets.next();
            self.measurement = Some(ticket);
            cx.effects.push(Effect::Disk(DiskJob::DescribeLogDirs(ticket)));
        }
    }

    /// Ends a round of retention, and measures the disks if it has visited any replica with a hold.
    pub(crate) fn measure_if_needed(&mut self, cx: &mut Context<'_>) {
        if core::mem::take(&mut self.has_visited_hold) {
            self.measure(cx);
        }
    }

    pub(crate) fn on_measurement_timer(&mut self, cx: &mut Context<'_>) {
        self.next_measurement = None;
        self.measure(cx);
    }

    fn schedule_measurement(&mut self, delay_ms: i64, cx: &mut Context<'_>) {
        let due = cx.now.mono.plus_ms(delay_ms);
        if self.next_measurement.is_some_and(|next| next <= due) {
            return;
        }

        if let Some(later) = self.next_measurement.replace(due) {
            cx.timers.cancel(later, Timer::HoldSpace);
        }
        cx.timers.set(due, Timer::HoldSpace);
    }

    pub(crate) fn requested(&self, ticket: Ticket) -> bool {
        self.measurement == Some(ticket)
    }

    /// Returns whether a query cannot wait for the next round of retention: records have newly expired, or health
    /// needs the size of the held ones to warn before a suspension.
    pub(crate) fn is_query_due(&self) -> bool {
        self.has_overdue_log || self.volumes.values().any(Disk::is_getting_full)
    }

    /// Gives each watched replica the room that its disk has. Returns those that have less now. `is_uploading` says
    /// whether a log's records leave the disk for tiered storage.
    pub(crate) fn on_measured(
        &mut self,
        directories: &[LogDirUsage],
        log_dirs: &LogDirs,
        is_uploading: impl Fn(&Replica) -> bool,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Vec<LogId> {
        self.measurement = None;
        self.volumes = directories.iter().filter_map(|directory| Some((directory.id, volume_of(directory)?))).collect();
        self.logs.retain(|log, _| replicas.get(*log).is_some_and(|replica| replica.config.hold().is_some()));

        // A round of retention must not delete records because of a shortage that has ended.
        if !self.logs.is_empty() || self.volumes.values().any(|volume| room_on(volume) != Room::Ample) {
            self.schedule_measurement(MEASUREMENT_INTERVAL_MS, cx);
        }

        let mut suspended = Vec::new();
        let mut short_dirs = OrdSet::new();
        for (&log, held) in self.logs.iter_mut() {
            let replica = replicas.get(log).expect("only existing replicas remain");
            held.is_uploading = is_uploading(replica);

            let room = room_for(replica, held.is_uploading, &self.volumes, log_dirs);
            let earlier_room = replica.room();
            if room == earlier_room {
                continue;
            }

            let replica = replicas.get_mut(log).expect("the replica was found");
            let earlier_hold = replica.active_hold().map(Cow::into_owned);
            replica.set_room(room);

            if room > earlier_room && replica.active_hold().as_deref() != earlier_hold.as_ref() {
                suspended.push(log);
                if core::mem::take(&mut held.held_bytes) > 0 || replica.is_hold_suspended() {
                    short_dirs.extend(replica.log_dir());
                }
            }
        }

        let node = cx.config.node_id;
        for directory_id in short_dirs {
            cx.events.report(Cause::Storage, || EventKind::HoldsSuspended { node, directory_id });
        }
        suspended
    }
}

/// Health says at once if a list cannot apply, and the storage does not see which remote records have expired.
fn is_always_watched(replica: &Replica) -> bool {
    replica.config.hold().is_some_and(|hold| hold.has_list() || replica.is_tiered())
}

fn room_for(replica: &Replica, is_uploading: bool, volumes: &OrdMap<Uuid, Disk>, log_dirs: &LogDirs) -> Room {
    match replica.log_dir() {
        // Deleting held records from tiered storage would free no disk.
        Some(_) if is_uploading => Room::Ample,
        Some(log_dir) if log_dirs.full().any(|full| full == log_dir) => Room::NearlyFull,
        Some(log_dir) => volumes.get(&log_dir).map_or(Room::Ample, room_on),
        None => replica.room(),
    }
}

fn room_on(volume: &Disk) -> Room {
    if volume.is_nearly_full() {
        Room::NearlyFull
    } else if volume.bytes_until_tight() == 0 {
        Room::Tight
    } else {
        Room::Ample
    }
}

fn volume_of(directory: &LogDirUsage) -> Option<Disk> {
    Some(Disk { total_bytes: directory.total_bytes?, usable_bytes: directory.usable_bytes?, ..Disk::default() })
}
