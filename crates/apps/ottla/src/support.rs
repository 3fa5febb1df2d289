//! Tells `ottla migrate check` what a node supports.

use std::path::Path;

use anyhow::anyhow;
use ottla_engine::config::Validate as _;
use ottla_operations::migration::{NodeSupport, Objection, Severity};
use ottla_server::config::{
    NodeConfig, Properties, REMOTE_STORAGE_URL, Sources, Status, broker, check_metadata_version, check_properties,
    resolve, topic, unprefixed,
};

/// The node in this binary.
pub(crate) struct OwnNode;

impl NodeSupport for OwnNode {
    fn metadata_version(&self, level: i16) -> Result<(), String> {
        check_metadata_version(level)
    }

    fn broker_property(&self, name: &str, value: Option<&str>) -> Option<Objection> {
        // Kafka also hides the values of the properties that only a plugin knows, and those cannot be checked.
        let is_secret = broker::find(unprefixed(name)).is_none_or(|key| key.is_sensitive());
        let value = value.or_else(|| is_secret.then_some("[hidden]"))?;
        let alone = Properties::from([(name.into(), value.into())]);
        let report = check_properties(&alone);

        // Only a whole configuration rejects a class that Ottla cannot load. Other properties may be invalid alone.
        let with_store = alone.into_iter().chain([(REMOTE_STORAGE_URL.into(), "/".into())]).collect();
        let unloadable = name.contains(".class").then(|| NodeConfig::from_properties(with_store).err()).flatten();
        let errors = unloadable.unwrap_or(report.errors).into_iter().map(|it| (Severity::Blocker, it.message));
        errors.chain(report.warnings.into_iter().map(|it| (Severity::Difference, it.message))).next()
    }

    fn other_default(&self, name: &str, default: &str) -> Option<&str> {
        let key = broker::find(name).filter(|key| key.status == Status::Supported)?;
        if key.check(default).ok() == key.default_value() {
            return None;
        }
        key.default
    }

    fn topic_config(&self, name: &str, value: &str) -> Option<Objection> {
        topic::check(name, value).err().map(|message| (Severity::Difference, format!("{message}; it has no effect")))
    }

    fn properties_file(&self, path: &Path) -> Vec<Objection> {
        let mut sources = Sources::default();
        let read = sources.file(path).map_err(|error| vec![format!("{:#}", anyhow!(error))]);
        match read.and_then(|()| resolve(&sources)) {
            Ok(settings) => settings.warnings.into_iter().map(|it| (Severity::Difference, it)).collect(),
            Err(errors) => {
                let note = "the file's blockers may hide further problems in it; check it again after you fix them";
                errors
                    .into_iter()
                    .map(|it| (Severity::Blocker, it))
                    .chain([(Severity::Difference, note.into())])
                    .collect()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_are_judged_as_at_startup_even_if_their_value_is_hidden() {
        let cases = [
            ("log.retention.hours", Some("24"), None),
            ("principal.builder.class", Some("com.example.Builder"), Some(Severity::Blocker)),
            ("authorizer.class.name", Some("com.example.Authorizer"), Some(Severity::Blocker)),
            ("authorizer.class.name", Some("org.apache.kafka.metadata.authorizer.StandardAuthorizer"), None),
            ("remote.log.storage.manager.class.name", Some("com.example.Plugin"), Some(Severity::Blocker)),
            ("remote.log.storage.manager.class.name", Some("io.aiven.kafka.tieredstorage.RemoteStorageManager"), None),
            ("metric.reporters", Some("com.example.Reporter"), Some(Severity::Difference)),
            ("delegation.token.secret.key", None, Some(Severity::Blocker)),
            ("ssl.keystore.password", None, None),
            ("allow.everyone.if.no.acl.found", None, None),
            ("some.plugin.setting", None, Some(Severity::Difference)),
        ];
        for (name, value, expected) in cases {
            assert_eq!(OwnNode.broker_property(name, value).map(|(severity, _)| severity), expected, "{name}");
        }
    }

    #[test]
    fn defaults_are_compared_by_value() {
        assert_eq!(OwnNode.other_default("log.cleaner.min.cleanable.ratio", "0.50"), None);
        assert_eq!(OwnNode.other_default("num.partitions", "3"), Some("1"));
    }
}
