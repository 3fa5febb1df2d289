//! The broker properties that affect stored data or durability, and on which a joining broker must therefore agree with
//! its cluster.
//!
//! Each broker applies its own defaults to its replicas. Kafka replicates only dynamic configs, so a broker without the
//! other brokers' `server.properties` could delete records that they retain.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::defaults::Difference;
use ottla_protocol::messages::describe_configs_response::DescribeConfigsResourceResult;

use super::auto_replication::{MIN_INSYNC_REPLICAS, enables_auto_replication};
use super::remote_storage::{BACKUP_INTERVAL, BACKUP_RETENTION};
use super::{ConfigKey, ConfigMap, Layers, Properties, Source, Status, broker, format_value, topic};

/// The properties that need a restart, and so have no cost in their definition, but for which a different value can
/// lose records or committed offsets.
const CRITICAL_READ_ONLY: [&str; 4] = [
    broker::LOG_CLEANER_ENABLE.name,
    broker::OFFSETS_RETENTION_MINUTES.name,
    broker::OTTLA_DEFAULTS.name,
    broker::TRANSACTIONAL_ID_EXPIRATION_MS.name,
];

/// The compared properties that are not the default of a topic config.
const BROKER_PROPERTIES: [&str; 18] = [
    broker::AUTO_CREATE_TOPICS_ENABLE.name,
    broker::DEFAULT_REPLICATION_FACTOR.name,
    broker::DELETE_TOPIC_ENABLE.name,
    broker::LOG_CLEANER_ENABLE.name,
    broker::NUM_PARTITIONS.name,
    broker::OFFSETS_RETENTION_MINUTES.name,
    broker::OFFSETS_TOPIC_NUM_PARTITIONS.name,
    broker::OFFSETS_TOPIC_REPLICATION_FACTOR.name,
    broker::OTTLA_DEFAULTS.name,
    broker::OTTLA_REGISTRY_TOPIC.name,
    broker::PRODUCER_ID_EXPIRATION_MS.name,
    broker::REPLICA_LAG_TIME_MAX_MS.name,
    broker::TRANSACTION_MAX_TIMEOUT_MS.name,
    broker::TRANSACTION_PARTITION_VERIFICATION_ENABLE.name,
    broker::TRANSACTION_STATE_LOG_MIN_ISR.name,
    broker::TRANSACTION_STATE_LOG_NUM_PARTITIONS.name,
    broker::TRANSACTION_STATE_LOG_REPLICATION_FACTOR.name,
    broker::TRANSACTIONAL_ID_EXPIRATION_MS.name,
];

/// One broker's entries in a DescribeConfigs response for [`property_names`], with synonyms.
pub type Description = Vec<DescribeConfigsResourceResult>;

/// The result of [`compare`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Comparison {
    /// The properties to use in place of the built-in defaults.
    pub adopted: Properties,
    /// The differences that remain and can lose data, one message each.
    pub critical: Vec<String>,
    /// The other differences that remain, one message each.
    pub harmless: Vec<String>,
}

/// Returns the names of the properties that [`compare`] needs.
pub fn property_names() -> impl Iterator<Item = &'static str> {
    keys().flat_map(names_of).chain([AUTO_REPLICATION])
}

/// Returns the properties in `adopted` that `own` does not set under any of their names.
#[must_use]
pub fn applicable(adopted: &Properties, own: &Properties) -> Properties {
    let unset = keys().filter(|key| !is_set(key, own)).flat_map(names_of);
    unset.filter_map(|name| Some((name.into(), adopted.get(name)?.clone()))).collect()
}

/// Compares a node's `own` properties with those of the other `brokers`, which must not be empty.
///
/// A property that the node does not set is adopted if the brokers agree on it. Otherwise it keeps the value in
/// `previous`, the result of the last comparison. `is_partial` keeps those values regardless, for a running member that
/// could not query every broker: the few that responded may be the misconfigured ones.
#[must_use]
pub fn compare(own: &Properties, previous: &Properties, brokers: &[Description], is_partial: bool) -> Comparison {
    let mut result = Comparison { adopted: applicable(previous, own), ..Comparison::default() };
    let layers = |source| brokers.iter().map(|entries| layer(entries, source)).collect::<Vec<_>>();
    let [per_broker, cluster_wide, files, built_in] =
        [Source::DynamicBroker, Source::DynamicDefaultBroker, Source::StaticBroker, Source::Default].map(layers);

    // With this config, no node uses the `min.insync.replicas` in its own properties.
    let has_auto_replication = cluster_wide.iter().any(enables_auto_replication);
    let is_ignored = |key: &ConfigKey| has_auto_replication && key.name == MIN_INSYNC_REPLICAS;

    let none = ConfigMap::new();
    for key in keys().filter(|key| !is_ignored(key)) {
        let name = names_of(key).next().expect("a key without synonyms has its own name");

        // Leave out the cluster-wide dynamic defaults, which reach this node through the metadata log.
        let of_broker = |at: usize| value(key, [&per_broker[at], &files[at], &built_in[at]]);
        let theirs: OrdSet<String> = (0..brokers.len()).map(of_broker).collect();
        let is_own = is_set(key, own);

        // A value that follows from `ottla.defaults` is neither adopted nor reported, because that property is.
        let is_chosen = |layer: &ConfigMap| is_set(key, layer);
        if Difference::of(key).is_some() && !is_own && !per_broker.iter().chain(&files).any(is_chosen) {
            if !is_partial {
                result.adopted.remove(name);
            }
            if !result.adopted.contains_key(name) {
                continue;
            }
        }

        if theirs.len() == 1
            && !is_own
            && !is_partial
            && let Some(agreed) = theirs.first()
        {
            result.adopted.remove(name);
            if *agreed != value(key, [&none; 3]) {
                result.adopted.insert(name.into(), agreed.clone());
            }
        }

        let ours = value(key, [own, &result.adopted, &none]);
        let is_settled = theirs.contains(&ours) && (is_own || theirs.len() == 1);
        if !is_settled && !cluster_wide.iter().any(|layer| is_set(key, layer)) {
            let theirs = theirs.into_iter().collect::<Vec<_>>().join(" or ");
            let list = if is_critical(key) { &mut result.critical } else { &mut result.harmless };
            list.push(format!("{name} is {ours} on this node, but {theirs} on the other brokers"));
        }
    }

    result
}

/// Returns the defaults and backup settings of a broker that are neither built in nor cluster-wide configs.
pub(crate) fn for_backup(layers: Layers<'_>) -> Properties {
    let none = ConfigMap::new();
    let mut defaults = Properties::new();
    for key in keys().chain(backup_keys()).filter(|key| !is_set(key, layers.cluster)) {
        let own = value(key, [layers.broker, &none, layers.properties]);
        if own != value(key, [&none; 3]) {
            defaults.extend(names_of(key).next().map(|name| (name.into(), own)));
        }
    }

    // A restored cluster may have tiered topics from its first start, and would then not turn backups on.
    if !is_set(broker::OTTLA_BACKUP_INTERVAL_MS.definition, layers.cluster)
        && let Some(interval_ms) = layers.default_backup_interval_ms(true)
    {
        defaults.entry(BACKUP_INTERVAL.into()).or_insert_with(|| interval_ms.to_string());
    }

    // The backup of a temporary node must not give a cluster that does not flush.
    defaults.remove(topic::FLUSH_BEFORE_ACK);
    defaults
}

/// Returns those of the `defaults` in a backup that a restore makes cluster-wide configs. With another value, any
/// one node could delete records or fail to back them up.
#[must_use]
pub fn pinned(defaults: &Properties) -> Properties {
    let names = keys().filter(|key| key.update.cost().deletes_records()).chain(backup_keys()).flat_map(names_of);
    names.filter_map(|name| Some((name.into(), defaults.get(name)?.clone()))).collect()
}

fn is_critical(key: &ConfigKey) -> bool {
    key.update.cost().risks_records() || CRITICAL_READ_ONLY.contains(&key.name)
}

fn backup_keys() -> impl Iterator<Item = &'static ConfigKey> {
    [BACKUP_INTERVAL, BACKUP_RETENTION].into_iter().filter_map(broker::find)
}

fn keys() -> impl Iterator<Item = &'static ConfigKey> {
    let topic_defaults = topic::all().filter(|key| key.status == Status::Supported && !key.synonyms.is_empty());
    topic_defaults.chain(BROKER_PROPERTIES.into_iter().filter_map(broker::find))
}

/// Returns the broker properties that set `key`. The first takes precedence, and has the unit of `key`.
fn names_of(key: &'static ConfigKey) -> impl Iterator<Item = &'static str> {
    key.synonyms.iter().map(|synonym| synonym.name).chain(key.synonyms.is_empty().then_some(key.name))
}

fn is_set(key: &'static ConfigKey, properties: &Properties) -> bool {
    names_of(key).any(|name| properties.contains_key(name))
}

/// Returns the value of `key` in the first of three layers that sets it, or else its built-in default.
fn value(key: &ConfigKey, [broker, cluster, properties]: [&ConfigMap; 3]) -> String {
    let none = ConfigMap::new();
    let own = (!key.synonyms.is_empty()).then_some((&none, Source::DynamicTopic));
    let effective = Layers { broker, cluster, properties }.effective(key, own);
    effective.map(|(value, _)| format_value(key, &value)).unwrap_or_default()
}

fn layer(entries: &Description, source: Source) -> ConfigMap {
    let synonyms = entries.iter().flat_map(|entry| &entry.synonyms).filter(|it| it.source == source as i8);
    synonyms.filter_map(|it| Some((it.name.clone(), it.value.clone()?))).collect()
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_protocol::messages::describe_configs_response::DescribeConfigsSynonym;

    use super::*;

    const FOREVER: (&str, &str) = ("log.retention.hours", "-1");
    const ADOPTED: (&str, &str) = ("log.retention.ms", "-1");

    fn properties(pairs: &[(&str, &str)]) -> Properties {
        pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()
    }

    fn described(source: Source, pairs: &[(&str, &str)]) -> Description {
        let synonym = |(name, value)| DescribeConfigsSynonym {
            name,
            value: Some(value),
            source: source as i8,
            ..Default::default()
        };
        let synonyms = properties(pairs).into_iter().map(synonym).collect();
        vec![DescribeConfigsResourceResult { synonyms, ..Default::default() }]
    }

    fn with_file(pairs: &[(&str, &str)]) -> Description {
        described(Source::StaticBroker, pairs)
    }

    fn first_join(own: &[(&str, &str)], brokers: &[Description]) -> Comparison {
        compare(&properties(own), &Properties::new(), brokers, false)
    }

    #[test]
    fn every_listed_name_is_compared() {
        assert!(CRITICAL_READ_ONLY.iter().chain(&BROKER_PROPERTIES).all(|name| keys().any(|key| key.name == *name)));
        assert!(property_names().all(|name| broker::find(name).is_some()));
    }

    #[test]
    fn unset_properties_are_adopted_in_their_finest_unit() {
        let file = [FOREVER, ("log.roll.hours", "1"), ("offsets.retention.minutes", "5"), ("num.partitions", "1")];
        let adopted = properties(&[ADOPTED, ("log.roll.ms", "3600000"), ("offsets.retention.minutes", "5")]);
        let brokers = [with_file(&file), described(Source::DynamicBroker, &file)];
        assert_eq!(first_join(&[], &brokers), Comparison { adopted, ..Comparison::default() });
    }

    #[test]
    fn own_value_is_kept_and_reported_if_it_differs() {
        let brokers = [with_file(&[FOREVER])];
        assert_eq!(first_join(&[("log.retention.minutes", "-1")], &brokers), Comparison::default());
        let result = first_join(&[("log.retention.hours", "1"), ("num.partitions", "3")], &brokers);
        assert_eq!(result.critical, ["log.retention.ms is 3600000 on this node, but -1 on the other brokers"]);
        assert_eq!((result.adopted.len(), result.harmless.len()), (0, 1));
        assert_eq!(applicable(&properties(&[ADOPTED]), &properties(&[("log.retention.hours", "1")])).len(), 0);
    }

    #[test]
    fn kafkas_defaults_are_adopted_as_one_property() {
        const KAFKA: (&str, &str) = ("ottla.defaults", "kafka");
        let brokers =
            [[with_file(&[KAFKA]), described(Source::Default, &[(topic::FLUSH_BEFORE_ACK, "false")])].concat()];

        assert_eq!(first_join(&[], &brokers), Comparison { adopted: properties(&[KAFKA]), ..Comparison::default() });
        assert_eq!(first_join(&[KAFKA], &brokers), Comparison::default());
        let conflict = first_join(&[KAFKA], &[with_file(&[])]);
        assert_eq!(conflict.critical, ["ottla.defaults is kafka on this node, but ottla on the other brokers"]);
    }

    #[test]
    fn operator_must_choose_if_the_brokers_disagree() {
        let brokers = [with_file(&[FOREVER]), with_file(&[])];
        assert!(first_join(&[], &brokers).critical[0].contains("-1 or 604800000"));
        assert_eq!(first_join(&[FOREVER], &brokers), Comparison::default());
    }

    #[test]
    fn cluster_wide_default_is_neither_copied_nor_a_conflict() {
        let brokers = [described(Source::DynamicDefaultBroker, &[ADOPTED])];
        assert_eq!(first_join(&[], &brokers), Comparison::default());
        assert_eq!(first_join(&[("log.retention.hours", "1")], &brokers), Comparison::default());
    }

    #[test]
    fn adopted_value_changes_only_if_every_broker_agrees() {
        let previous = properties(&[ADOPTED]);
        let restart = |brokers: &[Description], is_partial| {
            let result = compare(&Properties::new(), &previous, brokers, is_partial);
            (result.adopted == previous, result.critical.len())
        };
        assert_eq!(restart(&[with_file(&[])], true), (true, 1));
        assert_eq!(restart(&[with_file(&[]), with_file(&[FOREVER])], false), (true, 1));
        assert_eq!(restart(&[with_file(&[])], false), (false, 0));
    }
}
