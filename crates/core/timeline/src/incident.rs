//! Folds related events into incidents.
//!
//! An event belongs to the incident of its cause. It also joins the event whose condition it ends or continues, such
//! as a broker's outage, and the similar events shortly before it. Neither of those is shown as a cause.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ottla_collections::{OrdMap, Order as _};
use ottla_extension::event::names::*;
use ottla_extension::event::{Category, Id, Level, Record, Requester};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::causes::{Cause, STALL_MS};
use crate::index::Index;
use crate::planned::same_passwords;
use crate::sentences::{password_headline, sentence, summary};

/// Similar events are folded if no longer pause lies between them.
const PAUSE_MS: i64 = 60_000;
/// The same for a group. It exceeds the default `max.poll.interval.ms`, so that a loop of rebalances is one incident.
const GROUP_PAUSE_MS: i64 = 360_000;
/// The steps of a broker's outage.
const OUTAGE: [&str; 8] = [
    CONNECTION_CLOSED,
    HEARTBEAT_MISSED,
    BROKER_STOPPING,
    HANDOVER_FAILED,
    BROKER_FENCED,
    BROKER_REGISTRATION_PENDING,
    BROKER_CRASHED,
    BROKER_STARTED,
];
const OUTAGE_ENDS: [&str; 2] = [BROKER_UNFENCED, BROKER_UNREGISTERED];
/// These can come first in an incident, but say little about it.
const SYMPTOMS: [&str; 2] = [BROKER_REGISTRATION_PENDING, CTRL_ELECTED];

/// Events that belong together. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Incident {
    /// The id of the first event.
    pub id: String,
    /// The time of the first event.
    pub started_at_ms: i64,
    /// The time of the last event so far.
    pub ended_at_ms: i64,
    /// Whether a broker was still fenced or stalled, or the controller missing, at the end of the requested range.
    pub is_ongoing: bool,
    /// The highest level of the events.
    pub level: Level,
    /// The category of the main event.
    pub category: Category,
    /// The headline, without a final period.
    pub text: String,
    /// Counts the other events: `12 leader elections, 30 ISR changes`. May be empty.
    pub summary: String,
    /// The events, oldest first.
    pub events: Vec<TimelineEvent>,
}

/// One event of an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TimelineEvent {
    /// Unique in the cluster.
    pub id: String,
    /// Milliseconds since the Unix epoch, on the node's clock.
    pub time_ms: i64,
    /// The node that reported the event.
    pub node: i32,
    /// The event's name, such as `leader.elected`.
    pub kind: String,
    /// The event's subject.
    pub on: Id,
    /// The event's severity.
    pub level: Level,
    /// A short sentence without a final period. To use it after "because", lowercase a leading "The".
    pub text: String,
    /// The event's fields.
    pub d: BTreeMap<String, Value>,
    /// The client whose request has made the change.
    pub by: Option<Requester>,
    /// Absent if no earlier event is known to have caused this one.
    pub cause: Option<EventCause>,
}

/// The cause of an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct EventCause {
    /// The id of another event of the same incident.
    pub id: String,
    /// Whether the cause is only inferred from the subjects and times of the events.
    pub is_guess: bool,
}

/// What makes events without a cause similar.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Similarity<'a> {
    Request(i32, &'a Requester),
    Subject(&'a Id),
    Lagging(Option<i32>),
    Reason(Option<&'a str>),
    Kind(&'a str, Option<i32>),
}

/// Returns the incidents that have a wanted event, in no particular order.
pub(crate) fn fold(index: &Index<'_>, is_wanted: impl Fn(&Record) -> bool) -> Vec<Incident> {
    let causes: Vec<_> = (0..index.records.len()).map(|at| index.cause_of(at)).collect();
    let mut sets = DisjointSets((0..causes.len()).collect());
    let mut last_similar = OrdMap::new();
    for (at, record) in index.records.iter().enumerate() {
        let related = [causes[at].map(|it| it.at), predecessor(index, at)];
        for other in related.into_iter().flatten() {
            sets.join(at, other);
        }

        let is_group = record.category() == Category::Group;
        if (is_group || related == [None; 2])
            && let Some(similarity) = similarity(record)
            && let Some(previous) = last_similar.insert(similarity, at)
            && index.distance_ms(at, previous) <= if is_group { GROUP_PAUSE_MS } else { PAUSE_MS }
        {
            sets.join(at, previous);
        }
    }

    for (one, other) in same_passwords(index.records) {
        sets.join(one, other);
    }

    let mut members = OrdMap::<usize, Vec<usize>>::new();
    for at in 0..causes.len() {
        members.entry(sets.root(at)).or_default().push(at);
    }

    let wanted = members.values().filter(|members| members.iter().any(|at| is_wanted(&index.records[*at])));
    wanted.map(|members| incident(index, &causes, members)).collect()
}

/// Returns the event whose condition the one at `at` continues or ends.
fn predecessor(index: &Index<'_>, at: usize) -> Option<usize> {
    let record = &index.records[at];
    let kind = &*record.kind;
    if OUTAGE.contains(&kind) || kind == BROKER_UNFENCED {
        return last_step_of_outage(index, at, &record.on);
    }
    if let (CTRL_STARTED, Id::Controller(node)) = (kind, &record.on) {
        return last_step_of_outage(index, at, &Id::Broker(*node));
    }

    let timed_out = |node| index.closest(at, &Id::Broker(node), HEARTBEAT_MISSED, STALL_MS, |_| true);
    let (beginning, same_fields): (_, &[&str]) = match kind {
        // The session of a node that has frozen times out only after the others have reacted.
        STALL_BEGAN => return timed_out(record.node("follower")?),
        CTRL_ELECTED => {
            let missing = index.last_if(at, &record.on, CTRL_MISSING, &[CTRL_FOUND, CTRL_ELECTED]);
            return missing.or_else(|| timed_out(index.previous_controller(at)?));
        }
        RECOVERY_ELECTED | RECOVERY_WAITING | RECOVERY_DISPUTED => (PART_OFFLINE, &[]),
        ISR_EXPANDED if index.cause_of(at).is_none() => (ISR_SHRUNK, &["broker"]),
        STALL_ENDED => (STALL_BEGAN, &["type", "follower"]),
        MEMORY_AVAILABLE => (MEMORY_FULL, &["budget"]),
        LOGDIR_WRITABLE => (LOGDIR_FULL, &[]),
        REPLICA_RESTORED => (REPLICA_WITHDRAWN, &[]),
        REPLICA_MOVE_COMPLETED | REPLICA_MOVE_CANCELLED | REPLICA_MOVE_FAILED => (REPLICA_MOVE_STARTED, &[]),
        CTRL_FOUND => (CTRL_MISSING, &[]),
        VOTER_RECOVERED => (VOTER_RECOVERING, &[]),
        META_REPAIRED => (META_DAMAGED, &[]),
        _ => return None,
    };

    index.last(at, &record.on, &[beginning], |earlier| {
        same_fields.iter().all(|name| earlier.d.get(*name) == record.d.get(*name))
    })
}

fn last_step_of_outage(index: &Index<'_>, at: usize, broker: &Id) -> Option<usize> {
    let last = OUTAGE.iter().filter_map(|step| index.last_if(at, broker, step, &OUTAGE_ENDS)).max();
    if last > index.controller_start(at, broker) { last } else { None }
}

fn similarity(record: &Record) -> Option<Similarity<'_>> {
    let kind = &*record.kind;
    if let Some(requester) = record.requester() {
        return Some(Similarity::Request(record.key.node, requester));
    }

    Some(match kind {
        _ if OUTAGE.contains(&kind) || kind == CTRL_ELECTED => return None,
        // Among the group's rebalances, it would not be the headline.
        OFFSETS_EXPIRED => return None,
        _ if matches!(record.on, Id::Group(_) | Id::Transaction(_)) => Similarity::Subject(&record.on),
        BALANCER_MOVING => Similarity::Reason(record.text("reason")),
        ISR_SHRUNK | ISR_EXPANDED => Similarity::Lagging(record.node("broker")),
        STALL_BEGAN => Similarity::Lagging(record.node("follower").or(Some(record.key.node))),
        CTRL_MISSING => Similarity::Kind(kind, None),
        _ => Similarity::Kind(kind, Some(record.key.node)),
    })
}

fn incident(index: &Index<'_>, causes: &[Option<Cause>], members: &[usize]) -> Incident {
    let records = index.records;
    let id = |at: usize| format!("{}-{}-{}", records[at].key.time_ms, records[at].key.node, records[at].key.seq);
    let mut events = Vec::with_capacity(members.len());
    for &at in members {
        let record = &records[at];
        events.push(TimelineEvent {
            id: id(at),
            time_ms: record.key.time_ms,
            node: record.key.node,
            kind: record.kind.clone(),
            on: record.on.clone(),
            level: record.level,
            text: sentence(record),
            d: record.d.clone(),
            by: record.requester().cloned(),
            cause: causes[at].map(|cause| EventCause { id: id(cause.at), is_guess: cause.is_guess }),
        });
    }

    // The controller fences a broker last in the batch that also has the effects.
    events.order_by_key(|it| (it.time_ms, Category::of(&it.kind) != Category::Node));

    let rank = |at: &usize| {
        let record = &records[*at];
        // A topic is reported after the configs that it is created with, and a move after those of its throttle.
        let is_operation = record.kind.starts_with("topic.") || record.kind.starts_with("reassignment.");
        let is_symptom = record.node("follower").is_some() || SYMPTOMS.contains(&&*record.kind);
        (causes[*at].is_none(), record.category() == Category::Node, !is_symptom, is_operation, Reverse(*at))
    };

    let main = members.iter().copied().max_by_key(rank).expect("an incident has an event");
    let all: Vec<&Record> = members.iter().map(|at| &records[*at]).collect();
    let (text, summary) = match rebalance_headline(&all).or_else(|| password_headline(&all)) {
        Some(text) => (text, summary(all.iter().copied())),
        None => (sentence(&records[main]), summary(members.iter().filter(|at| **at != main).map(|at| &records[*at]))),
    };

    Incident {
        id: events[0].id.clone(),
        started_at_ms: events[0].time_ms,
        ended_at_ms: events[events.len() - 1].time_ms,
        is_ongoing: members.iter().any(|at| is_unresolved(index, *at)),
        level: events.iter().map(|it| it.level).max().unwrap_or(Level::Notice),
        category: records[main].category(),
        text,
        summary,
        events,
    }
}

fn is_unresolved(index: &Index<'_>, at: usize) -> bool {
    let record = &index.records[at];
    let is_followed_by = |kind: &&str| index.next(at, &record.on, kind, |_| true).is_some();
    match &*record.kind {
        BROKER_FENCED => !OUTAGE_ENDS.iter().any(is_followed_by),
        CTRL_MISSING => !index.records[at..].iter().any(|later| ends_lack_of_controller(later, record.key.node)),
        STALL_BEGAN if record.node("follower").is_none() => {
            let ended = index.next(at, &record.on, STALL_ENDED, |it| it.text("type") == record.text("type"));
            let restarted = index.next(at, &Id::Controller(record.key.node), CTRL_STARTED, |_| true);
            ended.or(restarted).is_none() && ![BROKER_STARTED, BROKER_UNREGISTERED].iter().any(is_followed_by)
        }
        _ => false,
    }
}

/// A node that has been cut off may never report again, but the controller then fences or removes it.
fn ends_lack_of_controller(record: &Record, node: i32) -> bool {
    let is_about_node = record.on == Id::Controller(node) || record.on == Id::Broker(node);
    match &*record.kind {
        CTRL_ELECTED => true,
        CTRL_FOUND | BROKER_FENCED | BROKER_UNFENCED | BROKER_UNREGISTERED | VOTER_REMOVED => is_about_node,
        _ => false,
    }
}

fn rebalance_headline(records: &[&Record]) -> Option<String> {
    let rebalances = records.iter().filter(|it| it.kind == REBALANCE_STARTED);
    let group = crate::sentences::name(&rebalances.clone().next()?.on);
    let mut text = match rebalances.count() {
        1 => format!("The group {group} rebalanced"),
        times => format!("The group {group} rebalanced {times} times"),
    };
    if let Some(stalled) = records.iter().filter(|it| it.kind == CONSUMER_STALLED).min_by_key(|it| it.is_guess()) {
        let doubt = if stalled.is_guess() { "probably " } else { "" };
        text = format!("{text}, and a member {doubt}exceeded max.poll.interval.ms");
    }
    Some(text)
}

/// The parent of each index. A root is its own parent.
struct DisjointSets(Vec<usize>);

impl DisjointSets {
    fn root(&mut self, mut at: usize) -> usize {
        while self.0[at] != at {
            self.0[at] = self.0[self.0[at]];
            at = self.0[at];
        }
        at
    }

    fn join(&mut self, one: usize, other: usize) {
        let one = self.root(one);
        let other = self.root(other);
        self.0[one.max(other)] = one.min(other);
    }
}
