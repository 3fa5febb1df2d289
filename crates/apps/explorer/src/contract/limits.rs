//! Size limits and validation. The limits matter because a spec can come from an untrusted permalink, and a simulation
//! can run in the same process as a real broker.

use std::fmt::Display;
use std::ops::RangeInclusive;

use ottla_engine::config::topic;
use serde::Serialize;

use super::error::{Code, RequestError};
use super::event::Detail;
use super::filter::{Filter, matches_kind};
use super::scenario::Spec;
use super::spec::{ClusterSpec, CommitMode, ErrorPolicy, GroupSpec, Keys, ProducerSpec, TopicSpec};

/// The maximum sizes of a simulation.
#[derive(Debug, Clone, Copy, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Limits {
    pub brokers: u32,
    pub topics: usize,
    /// Partitions per topic.
    pub partitions: u32,
    pub rf: u32,
    pub producers: usize,
    pub groups: usize,
    /// Members per group.
    pub members: u32,
    /// Records per second, per producer.
    pub rate: f64,
    /// Records per `send` command.
    pub send_count: u32,
    pub commands: usize,
    pub duration_us: u64,
    pub events: u32,
}

/// The limits that apply to every simulation.
pub const LIMITS: Limits = Limits {
    brokers: 7,
    topics: 6,
    partitions: 12,
    rf: 5,
    producers: 8,
    groups: 6,
    members: 12,
    rate: 200.0,
    send_count: 500,
    commands: 1_000,
    duration_us: 1_800_000_000,
    events: 200_000,
};

/// The maximum cluster-wide network latency, roughly that of a link halfway around the world. A `slow` fault can add
/// more for individual nodes.
pub(crate) const LATENCY_MAX_US: u64 = 200_000;
/// The schema registry's topic. A spec may not give this name to one of its own topics.
pub(crate) const SCHEMAS_TOPIC: &str = "_schemas";
/// The minimum `segment.ms`. It bounds the number of segments, all of which are listed in every frame.
const SEGMENT_MS_MIN: i64 = 500;

/// The node configs that a spec may set. Other configs could cause unbounded memory use.
const CLUSTER_KEYS: &[&str] = &[
    "auto.leader.rebalance.enable",
    "broker.heartbeat.interval.ms",
    "broker.session.timeout.ms",
    "group.consumer.assignment.interval.ms",
    "group.consumer.heartbeat.interval.ms",
    "group.consumer.session.timeout.ms",
    "group.initial.rebalance.delay.ms",
    "leader.imbalance.check.interval.seconds",
    "log.cleaner.backoff.ms",
    "log.cleaner.min.cleanable.ratio",
    "log.retention.check.interval.ms",
    "log.roll.ms",
    "ottla.log.scrub.bytes.per.second",
    "ottla.log.scrub.interval.ms",
    "ottla.stall.failover.enable",
    "replica.fetch.wait.max.ms",
    "replica.lag.time.max.ms",
    "replica.selector.class",
    "unclean.leader.election.enable",
];

/// The topic configs whose effects the explorer can show.
const TOPIC_KEYS: &[&str] = &[
    "cleanup.policy",
    "delete.retention.ms",
    "flush.messages",
    "max.message.bytes",
    "min.cleanable.dirty.ratio",
    "min.insync.replicas",
    "ottla.flush.before.ack",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.ms",
    "unclean.leader.election.enable",
];

impl Spec {
    /// Validates the scenario and the cluster. Topics and clients are validated when they are added.
    pub(crate) fn check(&self) -> Result<(), RequestError> {
        check_range("The length of a run in µs", self.duration_us, 1..=LIMITS.duration_us)?;
        check_range("The seed", self.seed, 0..=(1 << 53) - 1)?;
        check_range("The number of steps", self.steps.len(), 0..=200)?;
        check_range("The number of expectations and results", self.expect.len() + self.results.len(), 0..=50)?;

        let commands = self.script.len() + self.steps.iter().map(|step| step.commands.len()).sum::<usize>();
        check_range("The number of commands", commands, 0..=LIMITS.commands)?;

        for step in &self.steps {
            check_range("The delay of a step in µs", step.when.after_us, 0..=LIMITS.duration_us)?;
            check_range("The number of preconditions of a step", step.requires.len(), 0..=32)?;
            Filter::check(step.when.event.as_slice())?;
            step.text.iter().flatten().chain(&step.highlight).try_for_each(|text| check_text("a sentence", text))?;
        }

        self.results.iter().try_for_each(|result| check_text("a result", &result.value))?;
        self.expect.iter().flat_map(|it| &it.otherwise).try_for_each(|text| check_text("a sentence", text))?;
        self.cluster.check()
    }
}

impl ClusterSpec {
    fn check(&self) -> Result<(), RequestError> {
        check_range("The number of brokers", self.brokers, 1..=LIMITS.brokers)?;
        if !matches!(self.controllers, 1 | 3) {
            return Err(Code::Limit.error("A simulation must have 1 or 3 controllers."));
        }

        self.racks.iter().try_for_each(|rack| check_name(rack))?;
        for (key, value) in &self.config {
            check_key(key, CLUSTER_KEYS)?;
            if key.ends_with(".ms")
                && let Ok(ms) = value.trim().parse::<i64>()
            {
                let min_ms = match key.as_str() {
                    "group.initial.rebalance.delay.ms" | "group.consumer.assignment.interval.ms" => 0,
                    "log.roll.ms" => SEGMENT_MS_MIN,
                    _ => 100,
                };
                check_range(key, ms, min_ms..=3_600_000)?;
            }
        }

        Ok(())
    }
}

impl TopicSpec {
    pub(crate) fn check(&self) -> Result<(), RequestError> {
        check_name(&self.id)?;
        check_range("The number of partitions", self.partitions, 1..=LIMITS.partitions)?;
        check_range("The replication factor", self.rf, 1..=LIMITS.rf)?;

        if self.replicas.iter().any(|brokers| brokers.len() != self.rf as usize) {
            return Err(Code::InvalidSpec.error(format!("Each partition of {} needs {} replicas.", self.id, self.rf)));
        }
        self.config.iter().try_for_each(|(key, value)| check_topic_config(key, value))
    }
}

impl ProducerSpec {
    pub(crate) fn check(&self) -> Result<(), RequestError> {
        check_name(&self.id)?;
        self.note.iter().chain(&self.source).try_for_each(|note| check_text("a note", note))?;
        self.config.values().try_for_each(|value| check_text("a setting", value))?;
        self.value.iter().try_for_each(|value| check_text("a value", value))?;

        if self.rate != 0.0 {
            check_range("The rate in records per second", self.rate, 0.01..=LIMITS.rate)?;
        }

        match &self.keys {
            Keys::None => Ok(()),
            Keys::Counter { prefix, .. } | Keys::Uniform { prefix, .. } => check_text("a key", prefix),
            Keys::Hot { key, prefix, .. } => check_text("a key", key).and(check_text("a key", prefix)),
        }
    }
}

impl GroupSpec {
    pub(crate) fn check(&self) -> Result<(), RequestError> {
        check_name(&self.id)?;
        self.config.values().try_for_each(|value| check_text("a setting", value))?;
        check_range("The number of consumers in a group", self.members, 0..=LIMITS.members)?;
        check_range("The processing time per record in µs", self.process_us, 0..=LIMITS.duration_us)?;
        check_range("The commit interval in µs", self.commit_interval_us, 0..=LIMITS.duration_us)?;
        self.external.iter().try_for_each(|name| check_text("a name", name))?;

        let conflict = if self.is_share && self.has_consumer_group_settings() {
            "A share group has no commit mode, static members, transactions, schema, output or client configs."
        } else if self.is_transactional && !matches!(self.commit, CommitMode::Sync | CommitMode::Manual) {
            "A transactional consumer commits its offsets in its transaction. Use the commit mode sync or manual."
        } else if self.commit == CommitMode::Manual && self.schemas().next().is_some() {
            "A consumer in manual mode cannot use a schema."
        } else if self.on_error == ErrorPolicy::DeadLetter && self.dead_letters.is_none() {
            "This group has no dead letter topic. Set dead_letters in its spec."
        } else if self.written_topics().any(|topic| *topic == self.topic) {
            "A group cannot write to the topic that it consumes."
        } else {
            return Ok(());
        };
        Err(Code::Rejected.error(conflict))
    }

    fn has_consumer_group_settings(&self) -> bool {
        (self.commit, self.on_error, self.commit_interval_us) != Default::default()
            || self.is_static
            || self.is_transactional
            || self.role.is_some()
            || self.schema.is_some()
            || self.written_topics().next().is_some()
            || !self.config.is_empty()
    }
}

impl Filter {
    pub(crate) fn check(filters: &[Self]) -> Result<(), RequestError> {
        check_range("The number of filters", filters.len(), 0..=32)?;
        let mut kinds = filters.iter().flat_map(|filter| filter.kinds.iter().flatten());
        check_range("The number of kinds in filters", kinds.clone().count(), 0..=200)?;

        match kinds.find(|pattern| !Detail::KINDS.iter().any(|kind| matches_kind(pattern, kind))) {
            Some(unknown) => Err(Code::BadRequest.error(format!("No event has the kind {unknown:?}."))),
            None => Ok(()),
        }
    }
}

pub(crate) fn check_range<T: PartialOrd + Display>(
    what: &str,
    value: T,
    range: RangeInclusive<T>,
) -> Result<(), RequestError> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(Code::Limit.error(format!("{what} must be between {} and {}, but is {value}.", range.start(), range.end())))
}

pub(crate) fn check_text(what: &str, text: &str) -> Result<(), RequestError> {
    check_range(&format!("The length of {what} in bytes"), text.len(), 0..=256)
}

pub(crate) fn check_topic_config(key: &str, value: &str) -> Result<(), RequestError> {
    check_key(key, TOPIC_KEYS)?;
    check_text("a setting", value)?;

    if let ("segment.ms", Ok(ms)) = (key, value.trim().parse()) {
        check_range(key, ms, SEGMENT_MS_MIN..=i64::MAX)?;
    }
    topic::check(key, value).map_err(|reason| Code::Rejected.error(format!("{reason}.")))
}

fn check_key(key: &str, allowed: &[&str]) -> Result<(), RequestError> {
    if allowed.contains(&key) {
        return Ok(());
    }
    Err(Code::Limit.error(format!("The explorer cannot set {key}. It can set {}.", allowed.join(", "))))
}

/// Validates a name. Names are embedded in ids, which use `:`, `/` and `@` as separators.
fn check_name(name: &str) -> Result<(), RequestError> {
    check_text("a name", name)?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    if is_plain && !name.is_empty() && !name.starts_with("__") && name != SCHEMAS_TOPIC {
        return Ok(());
    }

    Err(Code::Rejected.error(format!(
        "{name:?} is not a valid name. Use letters, digits, '.', '_' and '-', and avoid internal topic names."
    )))
}
