//! Plans the schemas. A new version is checked here as the registry would, because it may follow or reference another
//! version that is not registered yet.

use std::collections::{BTreeMap, BTreeSet};

use ottla_operations::registry::{
    Definition, Deletion, Encoder, LEVELS, Normalize, Registry, SubjectVersion, Unregistered, Version, escape, if_found,
};
use ottla_schema::{Budget, Comparison, Direction, Format, Policy};
use serde::Deserialize;

use super::file::{ClusterFile, Schema};
use super::located::Located;
use super::plan::{Action, Plan, Target};
use super::records::SubjectEncoder;
use super::scope::{Kind, Scopes};
use crate::error::{Error, Exit, Result};
use crate::schema::{parse_format, read_file};
use crate::units::plural;

/// The settings of a subject.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    compatibility_level: Option<String>,
    compatibility_policy: Option<String>,
}

/// A subject as it will be after the changes that have been planned so far.
struct Subject {
    /// In lower case.
    level: String,
    policy: Policy,
    /// The live versions, in ascending order.
    versions: Vec<i32>,
    /// The highest version, including the soft-deleted ones.
    last_version: i32,
}

/// Returns the compatibility level that is set for a subject itself, in lower case.
pub(super) async fn own_level(registry: &mut Registry, subject: &str) -> Result<Option<String>> {
    let config = if_found(registry.get::<Config>(&format!("/config/{}", escape(subject))).await)?;
    Ok(config.and_then(|it| it.compatibility_level).map(|level| level.to_lowercase()))
}

impl<'a> Plan<'a> {
    pub(super) async fn add_schemas(
        &mut self,
        file: &'a ClusterFile,
        target: &mut Target,
        scopes: &Scopes,
    ) -> Result<()> {
        let Some(schemas) = file.schemas.as_ref().filter(|it| !it.is_empty() || scopes.has(Kind::Schemas)) else {
            return Ok(());
        };
        let registry = target.registry()?;
        let mut subjects = BTreeMap::new();
        for schema in schemas {
            if !subjects.contains_key(&*schema.subject) {
                subjects.insert(&*schema.subject, Subject::read(registry, &schema.subject).await?);
            }
            if let Some(level) = self.add_level(schema, registry).await? {
                subjects.get_mut(&*schema.subject).expect("it has just been read").level = level;
            }
        }
        let filled = file.topics.iter().flatten().filter(|topic| !topic.records.is_empty());
        let encoding =
            BTreeSet::from_iter(filled.flat_map(|it| ["key", "value"].map(|part| format!("{}-{part}", it.name))));
        let mut unregistered = Unregistered::new();
        for schema in schemas {
            let task = format!("register \"{}\"", schema.subject);
            let subject = subjects.get_mut(&*schema.subject).expect("every subject has been read");
            let is_encoding = encoding.contains(&schema.subject);
            let result = self.add_version(schema, subject, is_encoding, registry, &mut unregistered).await;
            if let Some(action) = result.map_err(|error| self.failed(schema.line, &task, error))? {
                self.push(schema.line, task, action);
            }
        }
        if scopes.has(Kind::Schemas) {
            let mut extra: Vec<String> = registry.get("/subjects").await?;
            extra.retain(|name| !subjects.contains_key(&**name) && scopes.contains(Kind::Schemas, name));
            self.add_deletions(extra, registry).await?;
        }
        Ok(())
    }

    /// Returns the level that the entry declares.
    async fn add_level(&mut self, schema: &'a Located<Schema>, registry: &mut Registry) -> Result<Option<String>> {
        let Some(declared) = &schema.compatibility else { return Ok(None) };
        let subject = &schema.subject;
        let level = declared.to_lowercase();
        if !LEVELS.contains(&&*level) {
            return Err(self.invalid(schema.line, format!("compatibility must be one of {}", LEVELS.join(", "))));
        }
        self.declare(schema, format!("the compatibility of \"{subject}\""))?;
        let current = own_level(registry, subject).await?;
        if current.as_ref() != Some(&level) {
            self.show("subject", subject, Some("compatibility"), [current, Some(level.clone())]);
            let task = format!("set the compatibility of \"{subject}\"");
            self.push(schema.line, task, Action::SetCompatibility { subject, level: declared });
        }
        Ok(Some(level))
    }

    /// Returns the registration, unless the subject has this version.
    async fn add_version(
        &mut self,
        schema: &'a Schema,
        subject: &mut Subject,
        is_encoding: bool,
        registry: &mut Registry,
        unregistered: &mut Unregistered,
    ) -> Result<Option<Action<'a>>> {
        let name = &schema.subject;
        let definition = self.read_definition(schema)?;
        let parsed = registry.parse_among(&definition, Some(name), unregistered).await?;
        let is_referencing =
            definition.references.iter().any(|it| unregistered.contains_key(&(it.subject.clone(), it.version)));
        let mut registered = None;
        if !subject.versions.is_empty() && !is_referencing {
            registered = if_found(registry.look_up(name, &definition, Normalize::AsConfigured).await)?;
        }
        let is_repeated = unregistered.iter().any(|((subject, _), it)| subject == name && *it == definition);
        let is_new = registered.is_none() && !is_repeated;
        if is_new {
            subject.check(name, &parsed, registry, unregistered).await?;
            subject.last_version += 1;
            subject.versions.push(subject.last_version);
            unregistered.insert((name.clone(), subject.last_version), definition.clone());
            let field = format!("version {}", subject.last_version);
            self.show("subject", name, Some(&field), [None, Some(definition.format.to_string())]);
        }
        if is_encoding {
            let id = registered.and_then(|it| it.id).unwrap_or_default();
            let encoder = SubjectEncoder { id, text: definition.text.clone(), encoder: Encoder::new(parsed, None)? };
            self.encoders.insert(name.clone(), encoder);
        }
        Ok(is_new.then_some(Action::RegisterSchema { subject: name, definition }))
    }

    fn read_definition(&self, schema: &Schema) -> Result<Definition> {
        let format = schema.format.as_deref().map(parse_format).transpose().map_err(Error::usage)?;
        let references = schema.references.clone();
        match (&schema.file, &schema.text) {
            (Some(file), None) => Ok(Definition { references, ..read_file(&self.resolve(file), format)? }),
            (None, Some(text)) => {
                Ok(Definition { format: format.unwrap_or(Format::Avro), text: text.clone(), references })
            }
            (Some(_), Some(_)) | (None, None) => Err(Error::usage("a schema has either `file` or `schema`")),
        }
    }

    /// The deletions are soft, so records that use the schemas can still be decoded.
    async fn add_deletions(&mut self, subjects: Vec<String>, registry: &mut Registry) -> Result<()> {
        let mut by_id = Vec::new();
        for subject in subjects {
            let name = SubjectVersion { subject, version: None };
            by_id.push((registry.version(&name).await?.id, name));
        }
        // A schema has a higher id than those that it references, and has to be deleted before them.
        by_id.sort_by_key(|(id, _)| std::cmp::Reverse(*id));
        for (_, name) in by_id {
            let deletion = Deletion::plan(registry, name.clone(), false).await?;
            self.show("subject", &name.subject, None, [Some(plural(deletion.versions.len(), "version")), None]);
            self.push(None, format!("delete the subject \"{}\"", name.subject), Action::DeleteSubject(deletion));
        }
        Ok(())
    }
}

impl Subject {
    async fn read(registry: &mut Registry, name: &str) -> Result<Self> {
        let escaped = escape(name);
        let config = match if_found(registry.get::<Config>(&format!("/config/{escaped}?defaultToGlobal=true")).await)? {
            Some(config) => config,
            None => registry.get("/config").await?,
        };
        let is_lenient = config.compatibility_policy.is_some_and(|it| it.eq_ignore_ascii_case("lenient"));
        let all = registry.get::<Vec<i32>>(&format!("/subjects/{escaped}/versions?deleted=true")).await;
        Ok(Self {
            level: config.compatibility_level.unwrap_or_default().to_lowercase(),
            policy: if is_lenient { Policy::Lenient } else { Policy::Strict },
            last_version: if_found(all)?.into_iter().flatten().max().unwrap_or(0),
            versions: if_found(registry.versions(name).await)?.unwrap_or_default(),
        })
    }

    /// Fails if the subject's level does not allow `new` as its next version.
    async fn check(
        &self,
        name: &str,
        new: &ottla_schema::Schema,
        registry: &mut Registry,
        unregistered: &Unregistered,
    ) -> Result<()> {
        let directions: &[Direction] = match self.level.trim_end_matches("_transitive") {
            "backward" => &[Direction::Backward],
            "forward" => &[Direction::Forward],
            "full" => &[Direction::Backward, Direction::Forward],
            _ => return Ok(()),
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
            let old = registry.parse_among(&definition, Some(name), unregistered).await?;
            for &direction in directions {
                let found =
                    new.compare(&old, Comparison { direction, policy: self.policy }, &mut Budget::for_comparisons());
                // The registry decides about a schema that is too complex to compare here.
                if let Some(first) = found.unwrap_or_default().first() {
                    let message = format!("it is not {} compatible with version {version}", self.level);
                    return Err(Error::new(Exit::Conflict, message).why(first));
                }
            }
        }
        Ok(())
    }
}
