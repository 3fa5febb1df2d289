//! The cleanup policies that result from a change of configs.

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource, Metadata};
use ottla_client::{Admin, TopicPartition};
use ottla_collections::OrdMap;
use ottla_config::cost;
use ottla_config::topic::hold::HOLD_ACTIVE_MS;
use ottla_config::topic::retention::RetentionPolicy;

use crate::configs::ConfigChange;
use crate::now_ms;
use crate::offsets::Position;
use crate::seek::Trim;
use crate::text::abbreviate;

/// The size of each partition in bytes.
pub(super) type Sizes = OrdMap<TopicPartition, u64>;

/// What a topic keeps after the change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Policy {
    pub(super) retention: RetentionPolicy,
    pub(super) starts_compacting: bool,
}

impl Policy {
    /// Applies the changes to a topic's configs. Returns `None` if a resulting value is unknown.
    fn after(entries: &[ConfigEntry], resource: &ConfigResource, changes: &[ConfigChange]) -> Option<Self> {
        let entry = |name: &str| entries.iter().find(|it| it.name == name);
        let before = RetentionPolicy::of(|name| entry(name)?.value.as_deref())?;

        let chooses_limit = changes.iter().any(|change| change.scope.cost(&change.name) == cost::RETENTION);
        let retention = RetentionPolicy::of(|name| {
            let entry = entry(name)?;
            match change_of(entry, resource, changes) {
                Some(change) => change.after.as_deref(),
                None if name == HOLD_ACTIVE_MS && entry.source == ConfigSource::Default && chooses_limit => None,
                None => entry.value.as_deref(),
            }
        })?;

        Some(Self { starts_compacting: retention.compacts && !before.compacts, retention })
    }

    pub(super) fn first_retained(&self) -> Position {
        self.retention
            .max_age_ms
            .map_or(Position::Earliest, |age| Position::Time(now_ms().saturating_sub_unsigned(age).max(0)))
    }

    /// Returns by how many bytes a partition exceeds `retention.bytes`, if it does.
    pub(super) fn excess_bytes(&self, trim: &Trim, sizes: &Sizes) -> Option<u64> {
        sizes.get(&trim.topic_partition())?.checked_sub(self.retention.max_bytes?).filter(|excess| *excess > 0)
    }

    /// Extends a trim to the whole partition if that exceeds `retention.bytes`. The sizes of the records are unknown,
    /// so the excess may hold nearly all of them.
    pub(super) fn limit_size(&self, trim: Trim, sizes: &Sizes) -> Trim {
        if self.excess_bytes(&trim, sizes).is_none() {
            return trim;
        }

        let offsets = trim.deleted_records.saturating_add(trim.kept_records);
        let deleted_records =
            offsets.saturating_sub(u64::from(self.retention.max_bytes > Some(0))).max(trim.deleted_records);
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
) -> OrdMap<Policy, Vec<TopicPartition>> {
    let mut partitions = OrdMap::<_, Vec<_>>::new();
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
    let mut policies = OrdMap::<_, Vec<_>>::new();
    let mut unknown = Vec::new();
    for (topic, entries) in admin.describe_named_configs(topics, &RetentionPolicy::CONFIGS.map(str::to_owned)).await {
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
        let entries =
            RetentionPolicy::CONFIGS.into_iter().zip([policy, "1000", "-1"]).map(|(name, value)| ConfigEntry {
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
        assert_eq!(after("delete", ("retention.ms", "7")).retention.max_age_ms, Some(7));
        assert_eq!(after("compact", ("retention.ms", "7")).retention.max_age_ms, None);
        assert_eq!(after("compact", ("cleanup.policy", "delete")).retention.max_age_ms, Some(1000));
        assert!(after("delete", ("cleanup.policy", "compact")).starts_compacting);
    }

    #[test]
    fn a_cluster_default_does_not_replace_an_override() {
        let after = |source| policy_after(&ConfigResource::Cluster, source, "delete", ("log.retention.ms", "7"));
        let sources = [ConfigSource::Topic, ConfigSource::Broker, ConfigSource::Cluster, ConfigSource::Default];
        assert_eq!(sources.map(|source| after(source).retention.max_age_ms.unwrap()), [1000, 1000, 7, 7]);
    }

    #[test]
    fn any_excess_over_the_size_limit_may_hold_nearly_all_records() {
        let topic = "t".into();
        let log_start_offset = 10;
        let new_log_start_offset = 30;
        let trim =
            Trim { topic, partition: 0, log_start_offset, new_log_start_offset, deleted_records: 20, kept_records: 80 };
        let first_kept = |max_bytes| {
            let retention = RetentionPolicy { max_bytes: Some(max_bytes), ..RetentionPolicy::default() };
            let policy = Policy { retention, starts_compacting: false };
            policy.limit_size(trim.clone(), &[(trim.topic_partition(), 1000)].into()).new_log_start_offset
        };
        assert_eq!([5000, 1000, 900, 0].map(first_kept), [30, 30, 109, 110]);
    }
}
