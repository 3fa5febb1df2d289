//! Reads the subjects of a registry, and checks a version as the registry would.

use ottla_collections::OrdMap;
use ottla_schema::{Budget, Comparison, Direction, Policy, Schema, Strictness};
use serde::Deserialize;
use serde_json::Value;

use super::error::Result;
use crate::failure::{Failure, Rejection};
use crate::registry::{
    Definition, Reference, Registry, SubjectVersion, Unregistered, Version, escape, if_found, qualified_subject,
};

/// A qualified subject and a version number.
pub(super) type VersionKey = (String, i32);

/// The settings of a subject, or the global ones.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Config {
    compatibility_level: Option<String>,
    /// The settings that a file cannot declare.
    #[serde(flatten)]
    pub(super) others: OrdMap<String, Value>,
}

/// A live version of a subject.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct StoredVersion {
    #[serde(flatten)]
    pub(super) definition: Definition,
    pub(super) metadata: Option<Value>,
    pub(super) rule_set: Option<Value>,
}

/// A subject as it will be after the changes that have been planned so far.
pub(super) struct Subject {
    /// In lower case.
    pub(super) level: String,
    policy: Policy,
    /// The rules for the text of a new version.
    pub(super) strictness: Strictness,
    /// The live versions, in ascending order.
    pub(super) versions: Vec<i32>,
    /// The highest version, including the soft-deleted ones.
    pub(super) last_version: i32,
    /// Whether it has live versions before any change.
    pub(super) is_in_use: bool,
}

impl Config {
    pub(super) async fn global(registry: &mut Registry) -> Result<Self> {
        Ok(registry.get("/config").await?)
    }

    /// Returns the settings that apply to a subject.
    pub(super) async fn effective(registry: &mut Registry, subject: &str) -> Result<Self> {
        match if_found(registry.get(&format!("/config/{}?defaultToGlobal=true", escape(subject))).await)? {
            Some(config) => Ok(config),
            None => Self::global(registry).await,
        }
    }

    /// Returns the compatibility level, in lower case.
    pub(super) fn level(&self) -> Option<String> {
        self.compatibility_level.as_deref().map(str::to_lowercase)
    }
}

impl Subject {
    /// Returns a subject that has no versions, and no settings but its level.
    pub(super) const fn empty(level: String) -> Self {
        Self {
            level,
            policy: Policy::Strict,
            strictness: Strictness::New,
            versions: Vec::new(),
            last_version: 0,
            is_in_use: false,
        }
    }

    pub(super) async fn read(registry: &mut Registry, name: &str) -> Result<Self> {
        let config = Config::effective(registry, name).await?;
        let mut subject = Self::empty(config.level().unwrap_or_default());
        let policy = config.others.get("compatibilityPolicy").and_then(Value::as_str);
        if policy.is_some_and(|policy| policy.eq_ignore_ascii_case("lenient")) {
            subject.policy = Policy::Lenient;
        }
        if config.others.get("validateNewSchemas") == Some(&Value::Bool(false)) {
            subject.strictness = Strictness::Stored;
        }

        let all = registry.get::<Vec<i32>>(&format!("/subjects/{}/versions?deleted=true", escape(name))).await;
        subject.last_version = if_found(all)?.into_iter().flatten().max().unwrap_or(0);
        subject.versions = if_found(registry.versions(name).await)?.unwrap_or_default();
        subject.is_in_use = !subject.versions.is_empty();
        Ok(subject)
    }

    /// Returns the error if the subject's level does not allow `new` as its next version.
    pub(super) async fn find_conflict(
        &self,
        name: &str,
        new: &Schema,
        registry: &mut Registry,
        unregistered: &Unregistered,
    ) -> Result<Option<Rejection>> {
        let directions: &[Direction] = match self.level.trim_end_matches("_transitive") {
            "backward" => &[Direction::Backward],
            "forward" => &[Direction::Forward],
            "full" => &[Direction::Backward, Direction::Forward],
            _ => return Ok(None),
        };
        let count = if self.level.ends_with("_transitive") { usize::MAX } else { 1 };

        for &version in self.versions.iter().rev().take(count) {
            let definition = match unregistered.get(&(name.to_owned(), version)) {
                Some(definition) => definition.clone(),
                None => {
                    let registered =
                        SubjectVersion { subject: name.to_owned(), version: Some(Version::Number(version)) };
                    registry.version(&registered).await?.definition
                }
            };
            let old = registry.parse_among(&definition, Some(name), unregistered, Strictness::Stored).await?;

            for &direction in directions {
                let found =
                    new.compare(&old, Comparison { direction, policy: self.policy }, &mut Budget::for_comparisons());

                // The registry decides about a schema that is too complex to compare here.
                if let Some(first) = found.unwrap_or_default().first() {
                    let message = format!("it is not {} compatible with version {version}", self.level);
                    return Ok(Some(Rejection::new(Failure::Conflict, message).why(first.to_string())));
                }
            }
        }
        Ok(None)
    }
}

/// Returns the compatibility level that is set for a subject itself, in lower case.
pub(super) async fn own_level(registry: &mut Registry, subject: &str) -> Result<Option<String>> {
    let config = if_found(registry.get::<Config>(&format!("/config/{}", escape(subject))).await)?;
    Ok(config.as_ref().and_then(Config::level))
}

/// Returns whether a qualified subject is in the default context. Only those inherit the global level.
pub(super) fn is_in_default_context(subject: &str) -> bool {
    !subject.starts_with(":.")
}

/// Returns the version that a reference in the subject `referrer` points to.
pub(super) fn target_of(reference: &Reference, referrer: &str) -> VersionKey {
    (qualified_subject(&reference.subject, referrer), reference.version)
}

/// Reads the live versions of all subjects.
pub(super) async fn read_versions(registry: &mut Registry) -> Result<OrdMap<VersionKey, StoredVersion>> {
    let mut versions = OrdMap::new();
    for subject in registry.get::<Vec<String>>("/subjects").await? {
        for number in registry.versions(&subject).await? {
            let version = registry.get(&format!("/subjects/{}/versions/{number}", escape(&subject))).await?;
            versions.insert((subject.clone(), number), version);
        }
    }
    Ok(versions)
}
