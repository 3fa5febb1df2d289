//! The cleanup policies that result from a change of configs.

use std::collections::BTreeMap;

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource, Metadata};
use ottla_client::{Admin, TopicPartition};
use ottla_config::topic;
use ottla_config::topic::hold::HOLD_GROUPS;

use crate::configs::{ConfigChange, parse_limit};
use crate::now_ms;
use crate::offsets::Position;
use crate::seek::Trim;
use crate::text::abbreviate;

/// The topic configs that decide what is deleted. The first three inherit broker configs whose names start with `log.`.
pub(crate) const CLEANUP_CONFIGS: [&str; 4] =
    [topic::CLEANUP_POLICY.name, topic::RETENTION_MS.name, topic::RETENTION_BYTES.name, HOLD_GROUPS];

/// The size of each partition in bytes.
pub(super) type Sizes = BTreeMap<TopicPartition, u64>;

/// What a topic keeps after the change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Policy {
    max_age_ms: Option<u64>,
    pub(super) max_bytes: Option<u64>,
    pub(super) starts_compacting: bool,
    /// The list of groups for which retention waits.
    pub(super) hold: String,
}

impl Policy {
    /// Applies the changes to a topic's configs. Returns `None` if a resulting value is unknown.
    fn after(entries: &[ConfigEntry], resource: &ConfigResource, changes: &[ConfigChange]) -> Option<Self> {
        let entry = |name| entries.iter().find(|it| it.name == name);
        let [policy, age, size, hold] = CLEANUP_CONFIGS.map(|name| {
            let entry = entry(name)?;
            change_of(entry, resource, changes).map_or(&entry.value, |change| &change.after).as_deref()
        });

        let policy = policy?;
        let was_compacted = entry(CLEANUP_CONFIGS[0])?.value.as_ref()?.contains("compact");
        let limit = |value: Option<&str>| if policy.contains("delete") { parse_limit(value?) } else { Some(None) };
        let starts_compacting = policy.contains("compact") && !was_compacted;
        let hold = hold.unwrap_or_default().to_owned();
        Some(Self { max_age_ms: limit(age)?, max_bytes: limit(size)?, starts_compacting, hold })
    }

    pub(super) fn first_retained(&self) -> Position {
        self.max_age_ms.map_or(Position::Earliest, |age| Position::Time(now_ms().saturating_sub_unsigned(age).max(0)))
    }

    /// Returns by how many bytes a partition exceeds `retention.bytes`, if it does.
    pub(super) fn excess_bytes(&self, trim: &Trim, sizes: &Sizes) -> Option<u64> {
        sizes.get(&trim.topic_partition())?.checked_sub(self.max_bytes?).filter(|excess| *excess > 0)
    }

    /// Extends a trim to the whole partition if that exceeds `retention.bytes`. The sizes of the records are unknown,
    /// so the excess may hold nearly all of them.
    pub(super) fn limit_size(&self, trim: Trim, sizes: &Sizes) -> Trim {
        if self.excess_bytes(&trim, sizes).is_none() {
            return trim;
        }

        let offsets = trim.deleted_records.saturating_add(trim.kept_records);
        let deleted_records = offsets.saturating_sub(u64::from(self.max_bytes > Some(0))).max(trim.deleted_records);
        let new_log_start_offset = trim.log_start_offset.saturating_add_unsigned(deleted_records);
        Trim { new_log_start_offset, deleted_records, kept_records: offsets - deleted_records, ..trim }
    }
}

/// Returns the partitions whose policy the changes affect, by their new policy.
pub(super) async fn changed_policies(
    admin: &Admin,
    metadata: &Metadata,
    resource: &ConfigResource,
    changes: &[ConfigChange],
    warnings: &mut Vec<String>,
) -> BTreeMap<Policy, Vec<TopicPartition>> {
    let mut partitions = BTreeMap::<_, Vec<_>>::new();
    for (name, partition) in metadata.partitions() {
        let is_covered = match resource {
            ConfigResource::Topic(topic) => **topic == *name.topic,
            ConfigResource::Broker(id) => partition.replicas.contains(id),
            ConfigResource::Cluster => true,
            ConfigResource::BrokerLogger(_) | ConfigResource::Group(_) => false,
        };
        if is_covered {
            partitions.entry(ConfigResource::Topic(name.topic.to_string())).or_default().push(name);
        }
    }

    let topics = Vec::from_iter(partitions.keys().cloned());
    let mut policies = BTreeMap::<_, Vec<_>>::new();
    let mut unknown = Vec::new();
    for (topic, entries) in admin.describe_named_configs(topics, &CLEANUP_CONFIGS.map(str::to_owned)).await {
        if entries.as_ref().is_ok_and(|entries| entries.iter().all(|it| change_of(it, resource, changes).is_none())) {
            continue;
        }

        match entries.ok().and_then(|entries| Policy::after(&entries, resource, changes)) {
            Some(policy) => policies.entry(policy).or_default().extend(partitions.remove(&topic).unwrap_or_default()),
            None => unknown.push(topic),
        }
    }

    warnings.extend((!unknown.is_empty()).then(|| format!("the new retention of {} is unknown", abbreviate(&unknown))));
    policies
}

/// Returns the change that determines a topic's config, unless a more specific setting overrides it.
fn change_of<'a>(
    entry: &ConfigEntry,
    resource: &ConfigResource,
    changes: &'a [ConfigChange],
) -> Option<&'a ConfigChange> {
    let is_overridden =
        entry.source != resource.source() && [ConfigSource::Topic, ConfigSource::Broker].contains(&entry.source);
    let applies = matches!(resource, ConfigResource::Topic(_)) || !is_overridden;
    changes.iter().find(|change| applies && change.name.trim_start_matches("log.") == entry.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy_after(
        resource: &ConfigResource,
        source: ConfigSource,
        policy: &str,
        (name, value): (&str, &str),
    ) -> Policy {
        let entries = CLEANUP_CONFIGS.into_iter().zip([policy, "1000", "-1"]).map(|(name, value)| ConfigEntry {
            name: name.into(),
            value: Some(value.into()),
            source,
            is_read_only: false,
            is_sensitive: false,
            type_name: None,
            documentation: None,
            synonyms: Vec::new(),
        });
        let change = ConfigChange {
            scope: crate::configs::scope(resource),
            name: name.into(),
            before: None,
            after: Some(value.into()),
        };
        Policy::after(&Vec::from_iter(entries), resource, &[change]).unwrap()
    }

    #[test]
    fn retention_applies_only_with_the_delete_policy() {
        let after =
            |policy, change| policy_after(&ConfigResource::Topic("t".into()), ConfigSource::Default, policy, change);
        assert_eq!(after("delete", ("retention.ms", "7")).max_age_ms, Some(7));
        assert_eq!(after("compact", ("retention.ms", "7")).max_age_ms, None);
        assert_eq!(after("compact", ("cleanup.policy", "delete")).max_age_ms, Some(1000));
        assert!(after("delete", ("cleanup.policy", "compact")).starts_compacting);
    }

    #[test]
    fn a_cluster_default_does_not_replace_an_override() {
        let after = |source| policy_after(&ConfigResource::Cluster, source, "delete", ("log.retention.ms", "7"));
        let sources = [ConfigSource::Topic, ConfigSource::Broker, ConfigSource::Cluster, ConfigSource::Default];
        assert_eq!(sources.map(|source| after(source).max_age_ms.unwrap()), [1000, 1000, 7, 7]);
    }

    #[test]
    fn any_excess_over_the_size_limit_may_hold_nearly_all_records() {
        let topic = "t".into();
        let log_start_offset = 10;
        let new_log_start_offset = 30;
        let trim =
            Trim { topic, partition: 0, log_start_offset, new_log_start_offset, deleted_records: 20, kept_records: 80 };
        let first_kept = |max_bytes| {
            let policy =
                Policy { max_age_ms: None, max_bytes: Some(max_bytes), starts_compacting: false, hold: String::new() };
            policy.limit_size(trim.clone(), &[(trim.topic_partition(), 1000)].into()).new_log_start_offset
        };
        assert_eq!([5000, 1000, 900, 0].map(first_kept), [30, 30, 109, 110]);
    }
}
