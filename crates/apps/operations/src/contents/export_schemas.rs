//! Exports the schemas, in a form that does not depend on their version numbers.

use ottla_collections::{OrdMap, OrdSet};
use ottla_schema::Strictness;

use super::error::{Error, Result};
use super::file::{ClusterFile, Schema, SchemaReference};
use super::located::Located;
use super::schema_mode::Mode;
use super::subject::{Config, Subject, VersionKey, is_in_default_context, own_level, read_versions, target_of};
use crate::failure::Failure;
use crate::registry::{Reference, Registry, Unregistered};

/// The compatibility level of a registry without any setting.
const DEFAULT_LEVEL: &str = "backward";

/// Fills in `schemas`, `schema_compatibility` and `schema_mode`.
pub(super) async fn export_schemas(
    file: &mut ClusterFile,
    registry: &mut Registry,
    warnings: &mut Vec<String>,
) -> Result<()> {
    let global_mode = export_global_settings(file, registry, warnings).await?;

    let mut incomplete = OrdSet::new();
    let mut definitions = Unregistered::new();
    for (key, version) in read_versions(registry).await? {
        if version.metadata.is_some() || version.rule_set.is_some() {
            incomplete.insert(key.0.clone());
        }
        definitions.insert(key, version.definition);
    }
    let labels = labels(&definitions);

    // The subjects as they will be in an empty registry to which the file is applied.
    let mut subjects = OrdMap::new();
    let mut schemas = Vec::new();
    for key in in_registration_order(&definitions) {
        let (name, number) = key;
        let definition = &definitions[key];
        let mut schema = Schema {
            subject: name.clone(),
            label: labels.get(key).cloned(),
            format: Some(definition.format.name().to_lowercase()),
            text: Some(definition.text.clone()),
            ..Schema::default()
        };
        for reference in &definition.references {
            schema.references.push(by_label(reference, name, &labels)?);
        }

        if !subjects.contains_key(name) {
            schema.compatibility = own_level(registry, name).await?;

            let inherited = if is_in_default_context(name) { file.schema_compatibility.as_deref() } else { None };
            let level = schema.compatibility.as_ref().or(inherited).map_or(DEFAULT_LEVEL, String::as_str);
            let config = Config::effective(registry, name).await?;
            if config.level().as_deref() != Some(level) || !config.others.is_empty() {
                incomplete.insert(name.clone());
            }

            let own_mode = Mode::own(registry, Some(name)).await?.filter(|mode| Mode::DECLARABLE.contains(mode));
            schema.mode = own_mode.map(|mode| mode.to_string());

            let context_mode = if is_in_default_context(name) { global_mode } else { Mode::ReadWrite };
            if Mode::effective(registry, Some(name)).await? != context_mode.for_subject(own_mode) {
                incomplete.insert(name.clone());
            }

            subjects.insert(name, Subject::empty(level.to_owned()));
        }

        let subject = subjects.get_mut(name).expect("it has just been added");
        schema.breaking = is_breaking(key, subject, registry, &definitions).await;
        subject.versions.push(*number);
        schemas.push(schema.into());
    }

    if !incomplete.is_empty() {
        let names = Vec::from_iter(incomplete).join(", ");
        warnings
            .push(format!("a file cannot declare all metadata, rules, settings or modes of these subjects: {names}"));
    }
    file.schemas = Some(schemas);
    Ok(())
}

/// Returns the mode that the file gives an empty registry.
async fn export_global_settings(
    file: &mut ClusterFile,
    registry: &mut Registry,
    warnings: &mut Vec<String>,
) -> Result<Mode> {
    let config = Config::global(registry).await?;
    file.schema_compatibility = config.level().map(Located::from);
    for name in config.others.keys() {
        warnings.push(format!("the registry's setting {name} is left out, because a file cannot declare it"));
    }

    let mode = Mode::effective(registry, None).await?;
    match mode {
        // A declared readwrite would lift the protection of the registry that the file is applied to.
        Mode::ReadWrite => {}
        Mode::ReadOnly | Mode::ReadOnlyOverride => file.schema_mode = Some(mode.to_string().into()),
        Mode::Import | Mode::Forward => {
            warnings.push(format!("the registry's mode {mode} is left out, because it is the state of an import"));
            return Ok(Mode::ReadWrite);
        }
    }
    Ok(mode)
}

/// Labels each referenced version with its position among the live versions of its subject.
fn labels(definitions: &Unregistered) -> OrdMap<VersionKey, String> {
    let mut labels = OrdMap::new();
    for ((referrer, _), definition) in definitions {
        let targets = definition.references.iter().map(|reference| target_of(reference, referrer));
        for target in targets.filter(|target| definitions.contains_key(target)) {
            let (subject, _) = &target;
            let position = definitions.range((subject.clone(), i32::MIN)..=target.clone()).count();
            let label = format!("{subject}/{position}");
            labels.insert(target, label);
        }
    }

    labels
}

fn by_label(reference: &Reference, referrer: &str, labels: &OrdMap<VersionKey, String>) -> Result<SchemaReference> {
    let Reference { name, subject, version } = reference.clone();
    let Some(label) = labels.get(&target_of(reference, referrer)) else {
        let message = format!("\"{referrer}\" references version {version} of \"{subject}\"");
        return Err(Error::new(Failure::Conflict, message).why("that version is deleted, or this user may not read it"));
    };
    Ok(SchemaReference { name, subject, version: None, label: Some(label.clone()) })
}

/// Returns whether a registry would reject this version as the next of `subject`: for its level, or for a rule that did
/// not apply when it was registered. A schema that cannot be parsed at all is exported as it is, and `ottla apply` then
/// reports it.
async fn is_breaking(key: &VersionKey, subject: &Subject, registry: &mut Registry, definitions: &Unregistered) -> bool {
    let (name, _) = key;
    let definition = &definitions[key];
    let Ok(parsed) = registry.parse_among(definition, Some(name), definitions, Strictness::New).await else {
        return registry.parse_among(definition, Some(name), definitions, Strictness::Stored).await.is_ok();
    };
    matches!(subject.find_conflict(name, &parsed, registry, definitions).await, Ok(Some(_)))
}

/// Keeps the order by subject and version, except that a schema follows those that it references.
fn in_registration_order(definitions: &Unregistered) -> Vec<&VersionKey> {
    let mut remaining = OrdSet::from_iter(definitions.keys());
    let mut ordered = Vec::new();
    while let Some(&first) = remaining.first() {
        let next = remaining.iter().copied().find(|key| is_ready(key, &remaining, definitions)).unwrap_or(first);
        remaining.remove(next);
        ordered.push(next);
    }
    ordered
}

/// Returns whether a version neither follows nor references one of the `remaining` ones.
fn is_ready(key: &VersionKey, remaining: &OrdSet<&VersionKey>, definitions: &Unregistered) -> bool {
    let (subject, _) = key;
    let previous = remaining.range::<VersionKey, _>(..key).next_back();
    previous.is_none_or(|(other, _)| other != subject)
        && definitions[key].references.iter().all(|reference| !remaining.contains(&target_of(reference, subject)))
}
