//! Links events to their causes.
//!
//! The Kafka protocol carries no causality between nodes. A cause is *known* if the node has named it in the record's
//! [`Trigger`], or if nothing else can lead to the event. If only the subject and the time fit, it is a *guess*.
//!
//! No sequence of rules leads back to an event, so every chain of causes ends.

use ottla_collections::OrdMap;
use ottla_extension::event::names::*;
use ottla_extension::event::{Id, Level, Record, RecordKey, Trigger};

use crate::index::{Index, SKEW_MS};
use crate::planned::{begins_maintenance, ends_maintenance};

/// The longest time that one operation of the controller takes, including an election.
const OPERATION_MS: i64 = 60_000;
/// The nodes that a stall affects detect it within this time of each other.
pub(crate) const STALL_MS: i64 = 15_000;
/// A broker that has returned gets its leaderships back at the next periodic check, by default within five minutes.
const RETURN_MS: i64 = 360_000;

/// The index of a cause.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cause {
    pub(crate) at: usize,
    pub(crate) is_guess: bool,
}

fn known(at: Option<usize>) -> Option<Cause> {
    at.map(|at| Cause { at, is_guess: false })
}

fn guessed(at: Option<usize>) -> Option<Cause> {
    at.map(|at| Cause { at, is_guess: true })
}

/// Inserts the events that triggers imply, but that no node may have recorded: a dead process reports nothing.
pub(crate) fn add_implied_events(records: Vec<Record>) -> Vec<Record> {
    let mut all = Vec::with_capacity(records.len());
    let mut seen_ms = OrdMap::<(Id, &str), i64>::new();
    for record in records {
        let time_ms = record.key.time_ms;
        if record.kind == BROKER_UNFENCED {
            seen_ms.retain(|(on, _), _| *on != record.on);
        } else if let (CTRL_STARTED, Id::Controller(node)) = (&*record.kind, &record.on) {
            seen_ms.retain(|(on, _), _| *on != Id::Broker(*node));
        } else if record.kind == BROKER_STOPPING {
            seen_ms.insert((record.on.clone(), BROKER_STOPPING), time_ms);
        } else if let Some(node) = displaced_leader(&record) {
            seen_ms.remove(&(Id::Broker(node), LEADER_PREFERRED));
        }

        if let Some((on, kind, level)) = implied_event(&record) {
            let is_recent = |at_ms: &i64| time_ms.saturating_sub(*at_ms) <= OPERATION_MS;
            // A process that is shutting down is expected to end.
            let is_expected = seen_ms.get(&(on.clone(), BROKER_STOPPING)).is_some_and(is_recent);
            if !seen_ms.insert((on.clone(), kind), time_ms).as_ref().is_some_and(is_recent) {
                // Nodes count up from 0, so this key is unique too.
                let key = RecordKey { seq: u64::MAX - record.key.seq, ..record.key };
                all.push(Record {
                    level: if is_expected { Level::Notice } else { level },
                    ..Record::new(key, kind, on)
                });
            }
        }

        all.push(record);
    }

    all
}

/// Returns the broker from which an election has taken a leadership, unless it was only returned to its preferred
/// replica.
fn displaced_leader(record: &Record) -> Option<i32> {
    if record.kind != LEADER_ELECTED || record.trigger == Some(Trigger::LeaderRebalance) {
        return None;
    }
    record.node("from")
}

fn implied_event(record: &Record) -> Option<(Id, &'static str, Level)> {
    let (node, kind, level) = match *record.trigger.as_ref()? {
        Trigger::ProcessDied(node) => (node, CONNECTION_CLOSED, Level::Alarm),
        Trigger::SessionExpired(node) => (node, HEARTBEAT_MISSED, Level::Alarm),
        Trigger::UncleanRestart(node) => (node, BROKER_CRASHED, Level::Alarm),
        Trigger::Shutdown(node) => (node, BROKER_STOPPING, Level::Notice),
        Trigger::LeaderRebalance if record.node("from").is_some() => {
            return Some((Id::Broker(record.node("to")?), LEADER_PREFERRED, Level::Notice));
        }
        Trigger::LeaderRebalance
        | Trigger::Request(_)
        | Trigger::Registration(_)
        | Trigger::Heartbeat(_)
        | Trigger::AlterPartition(_)
        | Trigger::AssignReplicasToDirs(_)
        | Trigger::SelfHealing => return None,
    };

    // The controller's timers share one operation, so it can also contain elections that have other causes.
    let is_unrelated = record.kind == LEADER_ELECTED && record.node("from") != Some(node);
    if is_unrelated { None } else { Some((Id::Broker(node), kind, level)) }
}

impl Index<'_> {
    pub(crate) fn cause_of(&self, at: usize) -> Option<Cause> {
        let record = &self.records[at];
        let own = Id::Broker(record.key.node);
        let is_local = |it: &Record| it.key.node == record.key.node;
        match &*record.kind {
            BROKER_FENCED | CTRL_ELECTED => self.node_change_cause(at),
            LEADER_ELECTED | PART_OFFLINE | ISR_SHRUNK | ISR_EXPANDED => self.partition_change_cause(at),
            BROKER_UNFENCED => known(self.last_if(at, &record.on, BROKER_STARTED, &[BROKER_UNFENCED])),
            LEADER_PREFERRED => guessed(self.return_to_service(at)),
            REASSIGNMENT_STARTED | REASSIGNMENT_FINISHED if record.trigger == Some(Trigger::SelfHealing) => {
                known(self.closest(at, &record.on, BALANCER_MOVING, OPERATION_MS, is_local))
            }
            REASSIGNMENT_FINISHED if record.requester().is_none() => known(self.running_reassignment(at)),
            BALANCER_MOVING => {
                let removed = record.nodes("from").filter(|node| !record.lists("to", *node));
                let fencing = |node| self.last_if(at, &Id::Broker(node), BROKER_FENCED, &[BROKER_UNFENCED]);
                guessed(removed.filter_map(fencing).max())
            }
            ISR_INSUFFICIENT => known(self.closest(at, &record.on, ISR_SHRUNK, SKEW_MS, |_| true)),
            STALL_BEGAN => guessed(self.own_stall(at, record.node("follower")?)),
            REPLICA_WITHDRAWN => guessed(self.replica_failure(at, record.key.node)),
            LOG_REPAIRED | LOG_UNREPAIRABLE => known(self.last(at, &record.on, &[LOG_DAMAGED], |_| true)),
            LOG_TRUNCATED | LOG_CUT | LOSS_DETECTED => {
                guessed(self.closest(at, &own, BROKER_STARTED, OPERATION_MS, |_| true).or_else(|| {
                    let partition = Id::Partition(record.on.part()?.clone());
                    self.closest(at, &partition, LEADER_ELECTED, OPERATION_MS, |_| true)
                }))
            }
            MEMBER_LEFT | MEMBER_EXPIRED => {
                let is_same_member = |it: &Record| it.text("member") == record.text("member");
                let stalled = self.next(at, &record.on, CONSUMER_STALLED, is_same_member)?;
                // A member of the consumer protocol keeps its id, so it may have left several times.
                let left = self.last(stalled, &record.on, &[MEMBER_LEFT, MEMBER_EXPIRED], is_same_member);
                (left == Some(at)).then(|| Cause { at: stalled, is_guess: self.records[stalled].is_guess() })
            }
            REBALANCE_STARTED => {
                let kind = match record.text("reason")? {
                    "member_joined" => MEMBER_JOINED,
                    "member_left" => MEMBER_LEFT,
                    "session_expired" | "sync_missed" | "rebalance_missed" => MEMBER_EXPIRED,
                    _ => return None,
                };

                // The coordinator reports both in one step.
                known(self.closest(at, &record.on, kind, 0, is_local))
            }
            REBALANCE_FINISHED => known(self.last_if(at, &record.on, REBALANCE_STARTED, &[REBALANCE_FINISHED])),
            _ => None,
        }
    }

    /// Returns the event since which the subject may lead again. A return does not explain the leaderships that the
    /// broker has lost after it.
    fn return_to_service(&self, at: usize) -> Option<usize> {
        let on = &self.records[at].on;
        let Id::Broker(node) = *on else { return None };
        let recovered = self.last(at, on, &[BROKER_UNFENCED, STALL_ENDED], |_| true);
        let returned = recovered.max(self.end_of_maintenance(at, node))?;
        if self.distance_ms(at, returned) > RETURN_MS {
            return None;
        }

        let is_displaced = self.records[returned..at].iter().any(|record| displaced_leader(record) == Some(node));
        (!is_displaced).then_some(returned)
    }

    fn end_of_maintenance(&self, at: usize, node: i32) -> Option<usize> {
        self.last(at, &Id::Cluster, &[CONFIG_CHANGED], |record| ends_maintenance(record, node))
    }

    /// Returns the step of maintenance for which a client's request has moved a leadership.
    fn maintenance_cause(&self, at: usize) -> Option<Cause> {
        let record = &self.records[at];
        if record.kind != LEADER_ELECTED {
            return None;
        }

        let from = record.node("from")?;
        let is_start = |change: &Record| change.trigger == record.trigger && begins_maintenance(change, from);
        if let Some(start) = self.closest(at, &Id::Cluster, CONFIG_CHANGED, SKEW_MS, is_start) {
            return known(Some(start));
        }

        // The command that ends the maintenance then elects the preferred leaders.
        let end = self.end_of_maintenance(at, record.node("to")?)?;
        let is_same_user = self.records[end].requester()?.user == record.requester()?.user;
        guessed((is_same_user && self.distance_ms(at, end) <= OPERATION_MS).then_some(end))
    }

    fn node_change_cause(&self, at: usize) -> Option<Cause> {
        let record = &self.records[at];
        if record.kind != CTRL_ELECTED || record.trigger.is_some() {
            return known(self.implied(at));
        }

        let previous = self.previous_controller(at)?;
        let stopped = self.last_if(at, &Id::Broker(previous), BROKER_STOPPING, &[BROKER_STARTED]);
        let stopped = stopped.filter(|it| Some(*it) > self.controller_start(at, &Id::Broker(previous)));
        guessed(stopped.filter(|it| self.distance_ms(at, *it) <= OPERATION_MS).or_else(|| self.own_stall(at, previous)))
    }

    /// Returns the last start of a dedicated controller, which ends its outage. The steps of that outage have the
    /// subject `broker`, because their reporters do not know the node's roles.
    pub(crate) fn controller_start(&self, at: usize, broker: &Id) -> Option<usize> {
        let Id::Broker(node) = broker else { return None };
        self.last(at, &Id::Controller(*node), &[CTRL_STARTED], |_| true)
    }

    pub(crate) fn previous_controller(&self, at: usize) -> Option<i32> {
        Some(self.records[..at].iter().rfind(|it| it.kind == CTRL_ELECTED)?.key.node)
    }

    fn partition_change_cause(&self, at: usize) -> Option<Cause> {
        let record = &self.records[at];
        let in_operation =
            |node, kind| self.closest(at, &Id::Broker(node), kind, SKEW_MS, |it: &Record| it.trigger == record.trigger);

        if record.kind == LEADER_ELECTED && record.node("from").is_none() {
            let is_same_leader = |it: &Record| it.node("leader") == record.node("to");
            if let Some(recovery) = self.closest(at, &record.on, RECOVERY_ELECTED, SKEW_MS, is_same_leader) {
                return known(Some(recovery));
            }
        }

        if record.kind.starts_with("isr.") && record.trigger.is_none() {
            return known(self.closest(at, &record.on, RECOVERY_ELECTED, SKEW_MS, |_| true));
        }

        match *record.trigger.as_ref()? {
            Trigger::ProcessDied(node) | Trigger::SessionExpired(node) => {
                let root = self.implied(at)?;
                known(in_operation(node, BROKER_FENCED).or(Some(root)))
            }
            Trigger::Shutdown(_) | Trigger::UncleanRestart(_) | Trigger::LeaderRebalance => known(self.implied(at)),
            Trigger::Registration(node) => known(in_operation(node, BROKER_STARTED)),
            Trigger::Heartbeat(node) if record.node("to") == Some(node) || record.kind == ISR_EXPANDED => {
                known(in_operation(node, BROKER_UNFENCED))
            }
            Trigger::Heartbeat(node) => known(in_operation(node, BROKER_FENCED)),
            Trigger::AlterPartition(leader) => self.leader_request_cause(at, leader),
            Trigger::AssignReplicasToDirs(node) => {
                let kind = if record.node("to") == Some(node) { REPLICA_RESTORED } else { REPLICA_WITHDRAWN };
                let reported = self.closest(at, &record.on, kind, STALL_MS, |it| it.key.node == node);
                known(reported).or_else(|| guessed(self.replica_failure(at, node)))
            }
            Trigger::SelfHealing => known(self.closest(at, &record.on, BALANCER_MOVING, OPERATION_MS, |_| true)),
            Trigger::Request(_) => self.maintenance_cause(at),
        }
    }

    /// Returns why a leader has asked the controller for a change. The request has no reason.
    fn leader_request_cause(&self, at: usize, leader: i32) -> Option<Cause> {
        let record = &self.records[at];
        let broker = record.node("broker").unwrap_or(leader);
        if record.kind == ISR_EXPANDED {
            let is_added = |it: &usize| !self.records[*it].lists("from", broker);
            let left = self.last(at, &record.on, &[ISR_SHRUNK], |it| it.node("broker") == Some(broker));
            let returned = self.last(at, &Id::Broker(broker), &[BROKER_UNFENCED, STALL_ENDED], |_| true);
            let returned = returned
                .filter(|position| left.map_or(self.distance_ms(at, *position) <= RETURN_MS, |left| left < *position));
            return known(self.running_reassignment(at).filter(is_added)).or(guessed(returned));
        }

        let finished = self.closest(at, &record.on, REASSIGNMENT_FINISHED, 0, |it| !it.lists("to", broker));
        if finished.is_some() || broker == leader {
            return known(finished);
        }

        let reported = self.stall(at, leader, |it| it.node("follower") == Some(broker));
        guessed(reported.or_else(|| self.replica_failure(at, broker)))
    }

    /// Returns an event of `node` that can keep its replica of the event's partition from working.
    fn replica_failure(&self, at: usize, node: i32) -> Option<usize> {
        let replica = Id::Replica(self.records[at].on.part()?.clone(), node);
        let damage = self.last_if(at, &replica, LOG_DAMAGED, &[LOG_REPAIRED]);
        let full_disk = self.last_if(at, &Id::Broker(node), LOGDIR_FULL, &[LOGDIR_WRITABLE, BROKER_STARTED]);
        damage.max(full_disk).max(self.own_stall(at, node))
    }

    fn own_stall(&self, at: usize, node: i32) -> Option<usize> {
        self.stall(at, node, |it| it.node("follower").is_none())
    }

    /// Returns a stall that `node` has at the time of the event, or reports soon afterwards.
    fn stall(&self, at: usize, node: i32, is_match: impl Fn(&Record) -> bool) -> Option<usize> {
        let on = Id::Broker(node);
        let began = self.last(at, &on, &[STALL_BEGAN], &is_match);

        let ended = self.last(at, &on, &[STALL_ENDED], &is_match);
        let restarted = self.last(at, &on, &[BROKER_STARTED], |_| true).max(self.controller_start(at, &on));
        if began > ended.max(restarted) {
            return began;
        }
        self.next(at, &on, STALL_BEGAN, is_match).filter(|it| self.distance_ms(at, *it) <= STALL_MS)
    }

    fn running_reassignment(&self, at: usize) -> Option<usize> {
        self.last_if(at, &self.records[at].on, REASSIGNMENT_STARTED, &[REASSIGNMENT_FINISHED])
    }

    fn implied(&self, at: usize) -> Option<usize> {
        let (on, kind, _) = implied_event(&self.records[at])?;
        self.last(at, &on, &[kind], |_| true)
    }

    /// Returns the last event of `kind` before the one at `at`, unless an event of `ended_by` has followed it.
    pub(crate) fn last_if(&self, at: usize, on: &Id, kind: &str, ended_by: &[&str]) -> Option<usize> {
        let last = self.last(at, on, &[kind], |_| true);
        if last > self.last(at, on, ended_by, |_| true) { last } else { None }
    }
}
