//! What a mirror's state means for its operator.

use std::fmt;
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_extension::mirror::{Access, MAX_SILENCE_MS, MirrorReport};
use ottla_protocol::ids::{Timestamp, TopicId};
use ottla_text::abbreviate;
use serde::Serialize;

use crate::error::Side;
use crate::settings::Settings;
use crate::state::{Failure, PartitionState, Phase, State, TopicState};

/// Keeps a report within the size that a broker accepts.
const MAX_REPORTED_CHARS: usize = 500;

/// A mirror, as its process has last saved it.
#[derive(Debug, Clone, Serialize)]
pub struct Status {
    /// The name of the mirror.
    pub name: String,
    /// Its stage.
    pub phase: Phase,
    /// Whether it was promoted without a check of the source.
    pub was_forced: bool,
    /// When the end of the least recently read partition was seen. `None` if one has never been read.
    pub source_seen_at: Option<Timestamp>,
    /// When the state was saved. All other figures are as of then.
    pub saved_at: Timestamp,
    /// Whether a process should be running, but has not saved the state for a minute.
    pub is_stopped: bool,
    /// The id of the source cluster, if it has one.
    pub source_cluster_id: Option<String>,
    /// The number of offsets that the copies lack. `None` until the ends of all partitions are known.
    pub lag: Option<u64>,
    /// The estimated time until the lag is 0. `None` if the lag does not shrink.
    pub remaining_seconds: Option<u64>,
    /// The copies.
    pub topics: Vec<TopicStatus>,
    /// The number of groups whose offsets have been copied.
    pub groups: usize,
    /// Where those groups are, and any that only the destination has.
    pub homes: Vec<GroupStatus>,
    /// When those offsets were read from the source.
    pub groups_read_at: Option<Timestamp>,
    /// The groups that have older offsets in the copy, but that the source no longer shows or the settings exclude.
    pub stale_groups: Vec<String>,
    /// The topics whose open transactions keep newer offsets of groups from being copied.
    pub open_transactions: Vec<Arc<str>>,
    /// What keeps the copy from becoming complete.
    pub problems: Vec<Problem>,
    /// What the mirror copies.
    pub settings: Settings,
}

/// The copy of one topic.
#[derive(Debug, Clone, Serialize)]
pub struct TopicStatus {
    /// The name of the topic, on both sides.
    pub name: Arc<str>,
    /// The id of the copy, which tells it from an earlier one of the same topic.
    #[serde(skip)]
    pub id: TopicId,
    /// The number of partitions.
    pub partitions: usize,
    /// The number of the source's offsets that the copy has. Markers and compaction make that more than its records.
    pub copied: u64,
    /// The number of offsets that it lacks. `None` until the ends of all partitions are known.
    pub lag: Option<u64>,
    /// The number of offsets that the source has deleted before they were copied.
    pub overtaken: u64,
    /// Why the copy no longer matches the source.
    pub failure: Option<Failure>,
    /// What clients can do with the copy.
    pub access: Access,
    /// The number of offsets at the ends of its partitions for which the source returns no record.
    pub empty: u64,
}

/// A group that reads the mirror's topics.
#[derive(Debug, Clone, Serialize)]
pub struct GroupStatus {
    /// The group id.
    pub id: String,
    /// The cluster whose offsets count.
    pub home: Side,
    /// Whether it has moved, but has members or later offsets in the source.
    pub is_on_both_sides: bool,
    /// A topic that it also reads, and that the mirror leaves out.
    pub outside_topic: Option<Arc<str>>,
}

/// Something that keeps the copy from becoming complete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Problem {
    /// A topic has to be copied again.
    Failed {
        /// The topic.
        topic: Arc<str>,
        /// Why.
        failure: Failure,
    },
    /// A request keeps failing. The mirror continues by itself once it succeeds.
    Obstacle {
        /// What fails, and why.
        reason: String,
    },
}

impl Status {
    pub(crate) fn of(name: &str, state: &State, now: Timestamp) -> Self {
        let topics = Vec::from_iter(state.topics.iter().map(|(name, topic)| TopicStatus::of(name, topic)));
        // A mirror without topics has yet to create them.
        let lag = if topics.is_empty() { None } else { topics.iter().map(|topic| topic.lag).sum::<Option<u64>>() };
        let remaining_seconds =
            lag.and_then(|lag| if lag == 0 { Some(0) } else { lag.checked_div(state.catch_up_rate) });

        let silence_ms = u64::try_from(now.get().saturating_sub(state.saved_at.get())).unwrap_or(0);
        let obstacles = state.obstacles.iter().map(|reason| Problem::Obstacle { reason: reason.clone() });
        Self {
            name: name.to_owned(),
            phase: state.phase,
            was_forced: state.was_forced,
            source_seen_at: state.partitions().map(|(_, partition)| partition.source_seen_at).min().flatten(),
            saved_at: state.saved_at,
            is_stopped: state.phase != Phase::Promoted && silence_ms >= MAX_SILENCE_MS,
            source_cluster_id: state.source_cluster_id.clone(),
            lag,
            remaining_seconds,
            topics,
            groups: state.groups.len(),
            homes: state.groups.union(&state.moved_groups).map(|id| GroupStatus::of(id, state)).collect(),
            groups_read_at: state.groups_read_at,
            stale_groups: state.stale_groups.difference(&state.moved_groups).cloned().collect(),
            open_transactions: state.open_transactions.clone(),
            problems: failures(state).chain(obstacles).chain(split_groups(state)).collect(),
            settings: state.settings.clone(),
        }
    }

    /// Returns a warning about the groups that also read topics which the mirror leaves out.
    #[must_use]
    pub fn straddling_warning(&self) -> Option<String> {
        let groups = self.homes.iter().filter_map(|group| Some((group.id.clone(), group.outside_topic.clone()?)));
        describe_straddling(&groups.collect())
    }

    pub(crate) fn to_report(&self) -> MirrorReport {
        let shorten =
            |problem: &Problem| String::from_iter(problem.to_string().chars().take(MAX_REPORTED_CHARS)).into();
        MirrorReport {
            is_promoted: self.phase == Phase::Promoted,
            topics: self.topics.len(),
            lag_offsets: self.lag,
            overtaken_offsets: self.topics.iter().map(|topic| topic.overtaken).sum(),
            problems: self.problems.len(),
            first_problem: self.problems.first().map(shorten),
        }
    }
}

impl TopicStatus {
    fn of(name: &Arc<str>, topic: &TopicState) -> Self {
        let partitions = || topic.partitions.iter();
        Self {
            name: Arc::clone(name),
            id: topic.copy_id,
            partitions: topic.partitions.len(),
            copied: partitions().map(|partition| partition.end.distance_from(partition.source_start)).sum(),
            lag: partitions().map(PartitionState::lag).sum(),
            overtaken: partitions().map(|partition| partition.overtaken_offsets).sum(),
            failure: topic.failure.clone(),
            access: topic.access(),
            empty: partitions().map(|partition| partition.reach().distance_from(partition.end)).sum(),
        }
    }
}

impl GroupStatus {
    fn of(id: &str, state: &State) -> Self {
        Self {
            id: id.to_owned(),
            home: if state.moved_groups.contains(id) { Side::Destination } else { Side::Source },
            is_on_both_sides: state.split_groups.contains(id),
            outside_topic: state.straddling_groups.get(id).cloned(),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed { topic, failure } => write!(f, "the copy of {topic} has failed, because {failure}"),
            Self::Obstacle { reason } => f.write_str(reason),
        }
    }
}

pub(crate) fn failures(state: &State) -> impl Iterator<Item = Problem> {
    let failed = state.topics.iter().filter_map(|(name, topic)| Some((name, topic.failure.clone()?)));
    failed.map(|(name, failure)| Problem::Failed { topic: Arc::clone(name), failure })
}

fn split_groups(state: &State) -> Option<Problem> {
    if state.split_groups.is_empty() {
        return None;
    }

    let reason = format!(
        "these groups are active on both sides, and so process records twice: {}. Stop each on both, and choose its \
         side with `ottla mirror move`",
        abbreviate(&Vec::from_iter(&state.split_groups))
    );
    Some(Problem::Obstacle { reason })
}

/// Returns a warning about the groups that also read topics which stay in the source.
pub(crate) fn describe_straddling(groups: &OrdMap<String, Arc<str>>) -> Option<String> {
    let groups = Vec::from_iter(groups.iter().map(|(id, topic)| format!("{id} (reads {topic})")));
    let advice = "these groups also read topics that the mirror leaves out, and work only once this cluster has those";
    (!groups.is_empty()).then(|| format!("{advice}: {}", abbreviate(&groups)))
}
