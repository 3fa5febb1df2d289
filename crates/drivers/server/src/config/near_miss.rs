//! Finds the unknown properties that were probably meant to protect records or access.
//!
//! Like Kafka, a node ignores unknown properties, because files also hold those of plugins and of other versions. But
//! with `log.retention.hour=720` it would delete records after a week, so such a name prevents the start.

use ottla_config::prefix::{is_security_property, unprefixed, without_mechanism};
use ottla_config::{Cost, GROUP, Scope, Status, broker, topic};
use ottla_engine::config::{broker_synonym, names};

use super::Sources;

/// The properties that protect records or access, but have no [`Cost`] that says so. Most of them are not dynamic.
const PROTECTIVE: [&str; 21] = [
    broker::ALLOW_EVERYONE_IF_NO_ACL_FOUND.name,
    broker::AUTHORIZER_CLASS_NAME.name,
    broker::DEFAULT_REPLICATION_FACTOR.name,
    broker::DELETE_TOPIC_ENABLE.name,
    broker::INTER_BROKER_LISTENER_NAME.name,
    broker::LISTENER_SECURITY_PROTOCOL_MAP.name,
    broker::LISTENERS.name,
    broker::LOG_DIR.name,
    broker::LOG_DIRS.name,
    broker::METADATA_LOG_DIR.name,
    broker::OFFSETS_RETENTION_MINUTES.name,
    broker::OFFSETS_TOPIC_REPLICATION_FACTOR.name,
    broker::OTTLA_CONSOLE_ANONYMOUS_ACCESS.name,
    broker::OTTLA_HTTP_ANONYMOUS_ACCESS.name,
    broker::OTTLA_HTTP_SECURITY_PROTOCOL.name,
    broker::OTTLA_REGISTRY_SECURITY_PROTOCOL.name,
    broker::OTTLA_REMOTE_STORAGE_URL.name,
    broker::SECURITY_INTER_BROKER_PROTOCOL.name,
    broker::SUPER_USERS.name,
    broker::TRANSACTION_STATE_LOG_MIN_ISR.name,
    broker::TRANSACTION_STATE_LOG_REPLICATION_FACTOR.name,
];
/// What gets in front of a name when it is copied from a variable or formed like another name, without separators.
const STRAY_PREFIXES: [&str; 5] = ["kafka", "kafkacfg", "ottla", "default", "log"];
/// A name with fewer letters may differ in only one, because two edits can turn it into an unrelated name.
const LONG_NAME_LETTERS: usize = 12;

/// Returns a message for each name that prevents the start.
pub(super) fn errors(sources: &Sources) -> Vec<String> {
    let mut errors = Vec::new();
    for (name, entry) in sources.iter() {
        let origin = &entry.origin;
        if let Some(odd) = name.chars().find(|it| !it.is_ascii_graphic()) {
            let shown = name.escape_default().to_string();
            let code = u32::from(odd);
            errors.push(format!("{origin}: the name {shown:.80} has the character U+{code:04X}; retype or remove it"));
        } else if let Some(intended) = intended(name) {
            errors.push(format!(
                "{origin}: {name} is not a broker property, but resembles {intended}, which protects records or \
                 access; correct or remove it"
            ));
        }
    }
    errors
}

/// Returns the protective broker property that `name` resembles, if the node would otherwise ignore `name`.
pub(super) fn intended(name: &str) -> Option<&'static str> {
    let key = unprefixed(name);
    // The engine rejects every unknown security property by itself.
    if broker::find(key).is_some() || broker::is_not_applicable(key) || is_security_property(name) {
        return None;
    }

    let lowercase = name.to_ascii_lowercase();
    let typed = without_listener(&lowercase);
    let known = misspelt(typed).or_else(|| misremembered(typed))?;
    let intended = as_broker_property(known);
    is_protective(intended).then_some(intended)
}

/// Removes `listener.name.<listener>.` and a mechanism, even if the first two words are misspelt.
fn without_listener(name: &str) -> &str {
    match Vec::from_iter(name.splitn(4, '.'))[..] {
        [first, second, _, key] if strsim::osa_distance(&format!("{first}.{second}"), "listener.name") <= 2 => {
            without_mechanism(key)
        }
        _ => name,
    }
}

/// Returns the known name that differs from `typed` only in separators, a stray prefix or very few letters.
fn misspelt(typed: &str) -> Option<&'static str> {
    let typed = letters(typed);
    let edits_max = if typed.len() < LONG_NAME_LETTERS { 1 } else { 2 };

    let edits = |known: &str| {
        let known = letters(known);
        if typed.strip_suffix(&known).is_some_and(|prefix| STRAY_PREFIXES.contains(&prefix)) {
            return Some(1);
        }
        (typed.len().abs_diff(known.len()) <= edits_max).then(|| strsim::osa_distance(&typed, &known))
    };
    let (edits, known) = names().filter_map(|known| Some((edits(known)?, known))).min()?;
    (edits <= edits_max).then_some(known)
}

/// Returns the protective name from which `typed` differs in a whole word, as `authorizer.class` and
/// `log.retention.days` do.
fn misremembered(typed: &str) -> Option<&'static str> {
    let typed = Vec::from_iter(typed.split(['.', '_', '-']));

    // Without their first word, TLS and SASL properties have everyday names, such as `keystore.password`.
    let mut candidates = names().filter(|known| !is_security_property(known));
    candidates.find(|known| {
        let words = Vec::from_iter(known.split('.'));
        // Too little remains of a shorter name.
        words.len() >= 3
            && (lacks_one_word(&typed, &words) || differs_in_last_word(&typed, &words))
            && is_protective(as_broker_property(known))
    })
}

fn lacks_one_word(typed: &[&str], known: &[&str]) -> bool {
    (0..known.len()).any(|index| [&known[..index], &known[index + 1..]].concat() == typed)
}

fn differs_in_last_word(typed: &[&str], known: &[&str]) -> bool {
    typed.len() == known.len() && typed.starts_with(&known[..known.len() - 1])
}

fn letters(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).collect()
}

/// Replaces a topic or group config with the broker property that supplies its default.
fn as_broker_property(name: &'static str) -> &'static str {
    if broker::find(name).is_some() { name } else { broker_synonym(name).unwrap_or(name) }
}

fn is_protective(name: &str) -> bool {
    let Some(key) = broker::find(name) else { return false };
    let cost = Scope::Broker.cost(name);

    PROTECTIVE.contains(&name)
        || is_security_property(name)
        || key.status == Status::UnsupportedFatal
        || cost.risks_records()
        || matches!(cost, Cost::RestorePoints(_))
        || is_default_of_protective_config(name)
}

/// Covers the other units of a default, such as `log.retention.hours`.
fn is_default_of_protective_config(name: &str) -> bool {
    let mut configs = topic::all().chain(GROUP);
    configs.any(|key| key.update.cost().risks_records() && key.synonyms.iter().any(|default| default.name == name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Origin, resolve};

    #[test]
    fn near_misses_name_the_intended_property() {
        for (typed, expected) in [
            ("Authorizer.class.name", "authorizer.class.name"),
            ("authoriser.class.name", "authorizer.class.name"),
            ("authorizer.class", "authorizer.class.name"),
            ("authorizerClassName", "authorizer.class.name"),
            ("KAFKA_AUTHORIZER_CLASS_NAME", "authorizer.class.name"),
            ("superusers", "super.users"),
            ("log.retention.hour", "log.retention.hours"),
            ("log.retention.days", "log.retention.ms"),
            ("retention.ms", "log.retention.ms"),
            ("retension.ms", "log.retention.ms"),
            ("cleanup.policy", "log.cleanup.policy"),
            ("default.min.insync.replicas", "min.insync.replicas"),
            ("min.in.sync.replicas", "min.insync.replicas"),
            ("offsets.retention.ms", "offsets.retention.minutes"),
            ("backup.retention.ms", "ottla.backup.retention.ms"),
            ("SSL.client.auth", "ssl.client.auth"),
            ("listner.name.public.ssl.client.auth", "ssl.client.auth"),
            ("listener.name.public.sl.client.auth", "ssl.client.auth"),
        ] {
            assert_eq!(intended(typed), Some(expected), "{typed}");
        }
    }

    #[test]
    fn harmless_typos_and_properties_of_other_software_are_no_near_misses() {
        let others = "num.partitons log.roll.hour log.cleaner.thread log.retention.check.interval segment.ms port \
            advertised.host.name broker.id.generation.enable inter.broker.protocol.version log.message.format.version \
            log.message.timestamp.difference.max.ms offsets.commit.required.acks zookeeper.ssl.keystore.location \
            security.protocol keystore.password broker.users confluent.license.topic.replication.factor \
            confluent.authorizer.access.rule.providers confluent.http.server.listeners max.connections.per.tenant \
            cruise.control.metrics.topic.retention.ms strimzi.authorization.client.id opa.authorizer.url log.level \
            client.quota.callback.static.produce rsm.config.storage.root listener.name.public.num.network.threads";
        for name in others.split(' ').chain(broker::keys().map(|key| key.name)).chain(broker::NOT_APPLICABLE.to_vec()) {
            assert_eq!(intended(name), None, "{name}");
        }
        assert!(PROTECTIVE.iter().all(|name| broker::find(name).is_some()));
    }

    #[test]
    fn near_misses_and_invisible_characters_prevent_the_start() {
        for (name, cause) in [("authorizer.class", "authorizer.class.name"), ("\u{feff}a", "U+FEFF"), ("a\0", "U+0000")]
        {
            let mut sources = Sources::default();
            sources.put(name, "x", Origin::Set);
            let errors = resolve(&sources).unwrap_err();
            assert!(errors[0].starts_with("--set: ") && errors[0].contains(cause), "{errors:?}");
        }
    }
}
