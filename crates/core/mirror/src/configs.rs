//! Decides which configs the copy of a topic gets.

use ottla_admin::{ConfigChanges, NewTopic};
use ottla_config::topic::hold::{ACTIVE_MS, HOLD_ACTIVE_MS};
use ottla_config::topic::restore::RESTORE_ID;
use ottla_config::topic::retention::RetentionPolicy;
use ottla_config::{Owner, Scope};
use ottla_extension::mirror::MirrorId;
use ottla_protocol::ErrorCode;

use crate::client::Client;
use crate::error::Result;
use crate::metadata::{Configs, TopicConfigs};
use crate::settings::Settings;

const TOMBSTONE_RETENTION: &str = "delete.retention.ms";

/// The configs that decide which records a topic accepts and keeps. A different default of the destination must not
/// change that, so their values are copied even if they are only defaults of the source.
const COMPARED_BY_VALUE: [&str; 10] = [
    "cleanup.policy",
    TOMBSTONE_RETENTION,
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
];

/// The starts of the names of configs that suit the source's brokers, storage or vendor, and not its applications.
const OF_THE_SOURCE: [&str; 7] = [
    "min.insync.replicas",
    "unclean.leader.election.enable",
    "remote.",
    "local.retention.",
    "confluent.",
    "redpanda.",
    "ottla.",
];

/// A hundred years. A larger value could overflow when a cleaner adds it to the time.
const FOREVER_MS: i64 = 100 * 365 * 86_400_000;

/// What the destination gives a new topic.
#[derive(Debug, Clone)]
pub(crate) struct Defaults {
    pub(crate) replication_factor: i16,
    configs: Configs,
    has_chosen_retention: bool,
}

/// The configs of a copy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Translation {
    pub(crate) configs: Configs,
    /// The source topic's own configs that the copy does not get.
    pub(crate) skipped: Vec<String>,
}

impl Defaults {
    /// Lets the controller validate a topic without configs. That also checks the mirror's permissions.
    pub(crate) async fn read(destination: &Client<'_>, mirror: &str, settings: &Settings) -> Result<Self> {
        let probe = new_topic(mirror, settings, &MirrorId::new(mirror).state_topic(), 1, Configs::new());
        let created = destination.side.own(destination.admin.validate_topic(probe).await)?;

        // The controller describes the topic only to a user with DESCRIBE_CONFIGS.
        let denied = destination.side.error(ErrorCode::TopicAuthorizationFailed);
        let replication_factor = created.replication_factor.ok_or(denied)?;
        let TopicConfigs { effective, has_chosen_retention, .. } = created.configs.into();
        Ok(Self { replication_factor, configs: effective, has_chosen_retention })
    }

    pub(crate) fn translate(&self, source: &TopicConfigs, settings: &Settings) -> Translation {
        let is_wanted = |name: &str| !settings.excluded_configs.iter().any(|excluded| excluded == name);
        let mut translation = Translation::default();

        for (name, value) in &source.overrides {
            if is_portable(name) && is_wanted(name) {
                translation.configs.insert(name.clone(), value.clone());
            } else if !settings.configs.contains_key(name) {
                translation.skipped.push(name.clone());
            }
        }

        for name in COMPARED_BY_VALUE.into_iter().filter(|name| is_wanted(name)) {
            if let Some(value) = effective_value(source, name).filter(|value| self.configs.get(name) != Some(value)) {
                translation.configs.insert(name.to_owned(), value.clone());
            }
        }

        // The retention of the destination's brokers would end the default hold.
        if self.has_chosen_retention && !source.has_chosen_retention && is_wanted(HOLD_ACTIVE_MS) {
            translation.configs.entry(HOLD_ACTIVE_MS.to_owned()).or_insert_with(|| ACTIVE_MS.to_string());
        }

        // Redpanda's default is -1, which means never.
        if let Some(retention_ms) = translation.configs.get_mut(TOMBSTONE_RETENTION)
            && retention_ms.starts_with('-')
        {
            *retention_ms = FOREVER_MS.to_string();
        }

        translation.configs.extend(settings.configs.clone());
        translation
    }
}

/// Returns a hidden topic of a mirror.
pub(crate) fn new_topic(
    mirror: &str,
    settings: &Settings,
    name: &str,
    partitions: usize,
    mut configs: Configs,
) -> NewTopic {
    configs.insert(RESTORE_ID.to_owned(), MirrorId::new(mirror).to_string());

    let mut topic = NewTopic::new(name).partitions(partitions.try_into().unwrap_or(i32::MAX));
    if let Some(factor) = settings.replication_factor {
        topic = topic.replication_factor(factor);
    }
    configs.into_iter().fold(topic, |topic, (name, value)| topic.config(name, value))
}

/// Returns the changes that turn the configs `old` into `new`.
pub(crate) fn changes(old: &Configs, new: &Configs) -> ConfigChanges {
    let removed = old.keys().filter(|name| !new.contains_key(*name)).map(|name| (name.clone(), None));
    let set = new.iter().filter(|(name, value)| old.get(*name) != Some(value));
    removed.chain(set.map(|(name, value)| (name.clone(), Some(value.clone())))).collect()
}

/// Returns after how many ms the source's compaction removes a tombstone or a transaction marker, if it ever does.
pub(crate) fn tombstone_retention_ms(source: &TopicConfigs) -> Option<i64> {
    let is_compacted = source.effective.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
    let retention_ms = source.effective.get(TOMBSTONE_RETENTION)?.parse().ok()?;
    (is_compacted && retention_ms >= 0).then_some(retention_ms)
}

/// Returns whether retention or compaction would remove records from a copy that the source keeps. Only the operator's
/// settings can cause that. The arguments are effective configs.
pub(crate) fn keeps_less(copy: &Configs, source: &Configs) -> bool {
    let policy = |configs: &Configs| RetentionPolicy::of(|name| configs.get(name).map(String::as_str));
    policy(copy).zip(policy(source)).is_some_and(|(copy, source)| copy.keeps_less_than(&source))
}

/// Before Kafka 3.6, one config limited timestamps in both directions (KIP-937).
fn effective_value<'a>(source: &'a TopicConfigs, name: &str) -> Option<&'a String> {
    match (source.effective.get(name), name) {
        (None, "message.timestamp.after.max.ms" | "message.timestamp.before.max.ms") => {
            source.effective.get("message.timestamp.difference.max.ms")
        }
        (value, _) => value,
    }
}

fn is_portable(name: &str) -> bool {
    let is_setting = Scope::Topic.find(name).is_some() && Scope::Topic.owner(name) == Owner::Portable;
    let is_of_the_source = OF_THE_SOURCE.iter().any(|start| name.starts_with(start));
    is_setting && (!is_of_the_source || RetentionPolicy::CONFIGS.contains(&name))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOLD: &str = "ottla.retention.hold.groups";

    fn configs(pairs: &[(&str, &str)]) -> Configs {
        pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    /// KAFKA-12254: a topic that is compacted by the source's default must not get the destination's policy.
    #[test]
    fn a_copy_keeps_its_records_as_the_source_does_and_replicates_as_the_destination_does() {
        let skipped = [
            "confluent.value.schema.validation",
            "leader.replication.throttled.replicas",
            "message.format.version",
            "min.insync.replicas",
            "ottla.restore.id",
            "remote.storage.enable",
        ];
        let mut overrides = configs(&skipped.map(|name| (name, "1")));
        overrides.insert("segment.ms".into(), "5".into());
        overrides.insert(HOLD.into(), "billing".into());
        let effective = configs(&[("cleanup.policy", "compact"), ("retention.ms", "7"), ("flush.ms", "1")]);

        let defaults = configs(&[("cleanup.policy", "delete"), ("retention.ms", "7")]);
        let defaults = Defaults { replication_factor: 3, has_chosen_retention: false, configs: defaults };
        let translation =
            defaults.translate(&TopicConfigs { overrides, effective, ..TopicConfigs::default() }, &Settings::default());

        assert_eq!(
            translation.configs,
            configs(&[("cleanup.policy", "compact"), (HOLD, "billing"), ("segment.ms", "5")])
        );
        assert_eq!(translation.skipped, skipped);
    }

    #[test]
    fn a_copy_accepts_the_timestamps_that_an_old_source_does() {
        let limits = |ms| configs(&[("message.timestamp.after.max.ms", ms), ("message.timestamp.before.max.ms", ms)]);
        let effective = configs(&[("message.timestamp.difference.max.ms", "9")]);

        let defaults = Defaults { replication_factor: 3, has_chosen_retention: false, configs: limits("1") };
        let source = TopicConfigs { effective, ..TopicConfigs::default() };
        assert_eq!(defaults.translate(&source, &Settings::default()).configs, limits("9"));
    }

    #[test]
    fn only_a_compacted_topic_with_a_limit_loses_its_tombstones() {
        let topic = |policy, ms| {
            let effective = configs(&[("cleanup.policy", policy), (TOMBSTONE_RETENTION, ms)]);
            TopicConfigs { effective, ..TopicConfigs::default() }
        };

        assert_eq!(tombstone_retention_ms(&topic("compact,delete", "100")), Some(100));
        assert_eq!(tombstone_retention_ms(&topic("delete", "100")), None);
        assert_eq!(tombstone_retention_ms(&topic("compact", "-1")), None);

        let defaults = Defaults { replication_factor: 3, has_chosen_retention: false, configs: Configs::new() };
        let copy = defaults.translate(&topic("compact", "-1"), &Settings::default()).configs;
        assert_eq!(copy[TOMBSTONE_RETENTION], FOREVER_MS.to_string());
    }

    #[test]
    fn the_default_hold_survives_a_destination_whose_brokers_have_a_retention() {
        let defaults = Defaults { replication_factor: 1, has_chosen_retention: true, configs: Configs::new() };
        let has_hold = |has_chosen_retention| {
            let source = TopicConfigs { has_chosen_retention, ..TopicConfigs::default() };
            defaults.translate(&source, &Settings::default()).configs.contains_key(HOLD_ACTIVE_MS)
        };
        assert_eq!([false, true].map(has_hold), [true, false]);
    }

    #[test]
    fn a_copy_without_the_hold_of_its_source_keeps_less() {
        let topic = |groups| {
            configs(&[("cleanup.policy", "delete"), ("retention.ms", "5"), ("retention.bytes", "-1"), (HOLD, groups)])
        };

        assert!(keeps_less(&topic(""), &topic("billing")));
        assert!(!keeps_less(&topic("billing"), &topic("billing")));
    }
}
