//! Copies the subjects of one registry into another, with the same ids and versions.
//!
//! It uses only the REST API, because hosted registries do not expose their topic. Records carry schema ids, so an id that
//! means something else in the destination is an error. A subject is in `IMPORT` mode only while it is written.

use std::fmt;
use std::sync::Arc;

use hyper::Method;
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_schema::wire::SchemaKey;
use serde::Deserialize as _;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

use super::decoder::FAILED_LOOKUPS_MAX;
use super::listing::{mode, own_modes, subjects, versions};
use super::references::context_prefix;
use super::source::Pacer;
use super::{
    Entry, Error, ErrorKind, Field, Registry, Result, UsedSchemas, escape, if_found, qualified_subject,
    unexpected_response,
};

/// The fields of a version that define it, besides its number.
const FIELDS: [&str; 6] = ["id", "schema", "schemaType", "references", "metadata", "ruleSet"];

/// A subject and a version number.
type Name = (String, i32);

/// Copies one registry into another, as often as needed. Each call may use another server of the destination.
#[derive(Debug)]
pub struct Import {
    source: Registry,
    /// The versions that are known to be in the destination, so that they are not read again.
    copied: OrdSet<Name>,
    /// The highest id that each of the source's contexts is known to have issued, by the prefix of its subjects.
    max_ids: OrdMap<String, i32>,
}

/// What an import would change.
#[derive(Debug, Default)]
pub struct ImportPlan {
    /// The number of the source's subjects.
    pub subjects: usize,
    /// The versions that the destination lacks.
    missing: OrdMap<Name, Version>,
    /// The versions that are deleted in the source, but not yet in the destination.
    deletions: Vec<Name>,
    /// The versions that only the destination has, and that may be its own, in words.
    extra: Vec<String>,
    /// The names of the source's subjects.
    names: Vec<String>,
    /// What has another meaning in the destination, in words.
    pub conflicts: Vec<String>,
}

#[derive(Debug)]
struct Version {
    entry: Entry,
    /// The request that imports it.
    body: Value,
}

/// A schema that records use, that the source resolves, and that no import gives the destination.
#[derive(Debug)]
pub struct Unresolved {
    /// The topic of the records.
    pub topic: Arc<str>,
    field: Field,
    key: SchemaKey,
}

impl fmt::Display for Unresolved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in the {}s of {}", self.key, self.field.name(), self.topic)
    }
}

impl ImportPlan {
    /// Returns the number of versions that the destination lacks.
    #[must_use]
    pub fn missing_versions(&self) -> usize {
        self.missing.len()
    }

    /// Returns what the operator should know, although it is no conflict.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        if self.extra.is_empty() {
            return None;
        }

        let versions = crate::text::abbreviate(&self.extra);
        Some(format!("the source has no {versions}; if it has deleted them, run `ottla schema delete` here too"))
    }

    /// Returns whether the plan copies the schema that the source has for `key`.
    fn copies(&self, key: SchemaKey, schema: &Entry) -> bool {
        let has_key = |entry: &Entry| match key {
            SchemaKey::Id(id) => entry.id == Some(id),
            // It is a hash of the schema.
            SchemaKey::Guid(_) => true,
        };
        self.missing.values().any(|version| has_key(&version.entry) && is_same_schema(&version.entry, schema))
    }

    /// Returns the missing versions by id, but each after those that it references.
    fn in_order(&self) -> Vec<&Name> {
        let mut names = Vec::from_iter(self.missing.keys());
        names.order_by_key(|name| (self.missing[*name].entry.id, name.1));

        let mut ordered = Vec::new();
        let mut seen = OrdSet::new();
        let mut stack = Vec::from_iter(names.into_iter().rev().map(|name| (name, false)));
        while let Some((name, is_expanded)) = stack.pop() {
            if is_expanded {
                ordered.push(name);
            } else if seen.insert(name) {
                stack.push((name, true));
                for reference in &self.missing[name].entry.definition.references {
                    let referenced = (qualified_subject(&reference.subject, &name.0), reference.version);
                    stack.extend(self.missing.get_key_value(&referenced).map(|(name, _)| (name, false)));
                }
            }
        }

        ordered
    }
}

impl Import {
    /// Prepares to copy `source`, which is only read.
    #[must_use]
    pub fn new(source: Registry) -> Self {
        let source = Registry { pacer: Some(Pacer::default()), ..source };
        Self { source, copied: OrdSet::new(), max_ids: OrdMap::from([(context_prefix(""), 0)]) }
    }

    /// Compares the registries.
    ///
    /// # Errors
    /// Either cannot be read.
    pub async fn plan(&mut self, destination: &mut Registry) -> Result<ImportPlan> {
        let names = subjects(&mut self.source).await?;
        let mut plan = ImportPlan { subjects: names.len(), ..ImportPlan::default() };

        // A subject that the source has deleted permanently is no longer listed.
        let copied_subjects = self.copied.iter().map(|(subject, _)| subject.clone());
        for subject in &OrdSet::from_iter(copied_subjects.chain(names.iter().cloned())) {
            let original = versions(&mut self.source, subject).await?;
            let copy = versions(destination, subject).await?;

            for &number in copy.live.iter().filter(|number| !original.all.contains(number)) {
                let name = (subject.clone(), number);
                if self.copied.contains(&name) {
                    plan.deletions.push(name);
                } else {
                    plan.extra.push(format!("version {number} of subject \"{subject}\""));
                }
            }

            for number in original.all {
                let name = (subject.clone(), number);
                let is_present = copy.all.contains(&number);
                if !(is_present && self.copied.contains(&name)) {
                    self.compare(destination, &name, is_present, &mut plan).await?;
                }
                if !original.live.contains(&number) && (copy.live.contains(&number) || plan.missing.contains_key(&name))
                {
                    plan.deletions.push(name);
                }
            }
        }

        self.read_max_ids().await?;
        plan.names = names;
        Ok(plan)
    }

    /// Returns the `used` schemas that a consumer finds in the source, but would not find in the destination even after
    /// `plan`. Make the plan after the records are read, so that it has their schemas.
    ///
    /// An id that the source cannot resolve is no loss, and most likely the start of a binary record.
    ///
    /// # Errors
    /// Either registry cannot be read.
    pub async fn find_unresolved(
        &mut self,
        destination: &mut Registry,
        plan: &ImportPlan,
        used: &UsedSchemas,
    ) -> Result<Vec<Unresolved>> {
        let mut unresolved = Vec::new();
        for (topic, field, keys) in used.by_field() {
            let subject = format!("{topic}-{}", field.name());
            let mut failed_lookups = 0;

            for key in keys {
                let original = match resolve(&mut self.source, key, &subject).await {
                    Ok(original) => original,
                    Err(error) if is_unknown_key(&error) && failed_lookups < FAILED_LOOKUPS_MAX => {
                        failed_lookups += 1;
                        continue;
                    }
                    Err(error) if is_unknown_key(&error) => break,
                    Err(error) => return Err(error),
                };

                let copy = if_found(resolve(destination, key, &subject).await)?;
                let is_copied = copy.is_some_and(|copy| is_same_schema(&copy, &original));
                if !is_copied && !plan.copies(key, &original) {
                    unresolved.push(Unresolved { topic: Arc::clone(topic), field, key });
                }
            }
        }

        Ok(unresolved)
    }

    /// Makes the destination issue only ids far above those that the last plan has seen. If the source is lost, records
    /// may have the id of a schema that was not copied, and must not be decoded with another one.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn skip_ids(&self, destination: &mut Registry) -> Result<()> {
        for (context, max_id) in &self.max_ids {
            let path = format!("/ottla/issued-ids/{}", escape(context));
            match destination.put::<IgnoredAny>(&path, &json!({ "maxId": max_id })).await {
                Ok(_) => {}
                Err(error) if error.kind == ErrorKind::NotAuthorized => {
                    return Err(error.context("copying schemas needs ALTER_CONFIGS on the cluster"));
                }
                Err(error) => return Err(error.context("cannot reserve the source's schema ids")),
            }
        }
        Ok(())
    }

    /// The source may have deleted or skipped higher ids than those of its versions.
    async fn read_max_ids(&mut self) -> Result<()> {
        for (context, max_id) in self.max_ids.iter_mut().filter(|(_, id)| **id > 0) {
            let mut path = format!("/schemas/ids/{max_id}?fetchMaxId=true");
            // A registry without contexts may reject even the name of the default one.
            if *context != context_prefix("") {
                path = format!("{path}&subject={}", escape(context));
            }
            let schema = if_found(self.source.get::<Value>(&path).await)?.unwrap_or_default();

            // Some registries do not know the parameter.
            if let Ok(reported) = i32::deserialize(&schema["maxId"]) {
                *max_id = reported.max(*max_id);
            }
        }
        Ok(())
    }

    /// Copies the versions, the soft deletions, and each subject's config.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] before any change if the plan has conflicts. Otherwise, a request has failed.
    pub async fn apply(&mut self, destination: &mut Registry, plan: &ImportPlan) -> Result<()> {
        if !plan.conflicts.is_empty() {
            let message = "the destination's registry has other schemas with the same ids or versions";
            return Err(Error::new(ErrorKind::Conflict, message).why(crate::text::abbreviate(&plan.conflicts)));
        }

        self.skip_ids(destination).await?;

        // The import mode ends before the next request to the source. If the source is lost at that point, the
        // applications must still be able to register schemas after a forced promotion.
        let mut importing = ImportMode::default();
        let written = self.write_versions(destination, plan, &mut importing).await;
        importing.end(destination).await?;
        written?;

        self.copy_settings(destination, &plan.names).await?;

        // Further passes only follow the source, and nothing waits for them.
        self.source.pacer.get_or_insert_default().slow_down();
        Ok(())
    }

    /// Imports and deletes versions.
    async fn write_versions<'a>(
        &mut self,
        destination: &mut Registry,
        plan: &'a ImportPlan,
        importing: &mut ImportMode<'a>,
    ) -> Result<()> {
        for name @ (subject, number) in plan.in_order() {
            importing.move_to(destination, subject).await?;

            let path = format!("/subjects/{}/versions", escape(subject));
            let body = plan.missing[name].body.to_string().into();
            let result = destination.call::<IgnoredAny>(Method::POST, &path, body).await;
            result
                .map_err(|error| error.context(format!("cannot import version {number} of subject \"{subject}\"")))?;
            self.copied.insert(name.clone());
        }

        // A version can only be deleted after those that reference it, which are newer.
        let mut deletions = Vec::from_iter(&plan.deletions);
        deletions.order_by_key(|name| std::cmp::Reverse(plan.missing.get(*name).and_then(|version| version.entry.id)));
        for (subject, number) in deletions {
            importing.move_to(destination, subject).await?;
            destination.delete::<IgnoredAny>(&format!("/subjects/{}/versions/{number}", escape(subject))).await?;
        }

        Ok(())
    }

    async fn compare(
        &mut self,
        destination: &mut Registry,
        name: &Name,
        is_present: bool,
        plan: &mut ImportPlan,
    ) -> Result<()> {
        let (subject, number) = name;
        let Some(original) = version(&mut self.source, name).await? else { return Ok(()) };
        let id = original.entry.id.ok_or_else(unexpected_response)?;
        let max_id = self.max_ids.entry(context_prefix(subject)).or_default();
        *max_id = id.max(*max_id);

        if is_present {
            let copy = version(destination, name).await?;
            if copy.is_some_and(|copy| copy.entry.id == Some(id) && is_same_schema(&copy.entry, &original.entry)) {
                self.copied.insert(name.clone());
            } else {
                plan.conflicts.push(format!("version {number} of subject \"{subject}\""));
            }
            return Ok(());
        }

        match if_found(resolve(destination, SchemaKey::Id(id), subject).await)? {
            Some(other) if !is_same_schema(&other, &original.entry) => plan.conflicts.push(format!("id {id}")),
            Some(_) | None => _ = plan.missing.insert(name.clone(), original),
        }
        Ok(())
    }

    /// Gives each subject the config and the mode that it has in the source. The destination keeps its global
    /// config and those of its contexts, so a subject gets the level that it inherits as its own if the two differ.
    async fn copy_settings(&mut self, destination: &mut Registry, subjects: &[String]) -> Result<()> {
        let own_modes = own_modes(&mut self.source, subjects).await?;
        for (subject, own_mode) in subjects.iter().zip(own_modes) {
            let path = format!("/config/{}", escape(subject));
            let mut config = if_found(self.source.get::<Map<_, _>>(&path).await)?.unwrap_or_default();
            let level = effective_level(&mut self.source, subject).await?;
            if level != effective_level(destination, subject).await? {
                config.insert("compatibilityLevel".to_owned(), level);
            }

            let current = if_found(destination.get::<Map<_, _>>(&path).await)?.unwrap_or_default();
            if config.iter().any(|(key, value)| !value.is_null() && current.get(key) != Some(value)) {
                set_mode(destination, subject, Some("READWRITE")).await?;
                if let Some(level) = config.remove("compatibilityLevel") {
                    config.insert("compatibility".to_owned(), level);
                }
                destination.put::<IgnoredAny>(&path, &config.into()).await?;
            }

            // This also ends an import that was interrupted.
            if own_mode != mode(destination, subject).await? {
                set_mode(destination, subject, own_mode.as_deref()).await?;
            }
        }

        Ok(())
    }
}

/// The subject that is in `IMPORT` mode. There is only one, because a process that is killed leaves it so.
#[derive(Default)]
struct ImportMode<'a>(Option<&'a str>);

impl<'a> ImportMode<'a> {
    async fn move_to(&mut self, destination: &mut Registry, subject: &'a str) -> Result<()> {
        if self.0 == Some(subject) {
            return Ok(());
        }

        self.end(destination).await?;
        self.0 = Some(subject);
        set_mode(destination, subject, Some("IMPORT")).await
    }

    async fn end(&mut self, destination: &mut Registry) -> Result<()> {
        if let Some(subject) = self.0 {
            set_mode(destination, subject, None).await?;
        }

        self.0 = None;
        Ok(())
    }
}

async fn set_mode(destination: &mut Registry, subject: &str, mode: Option<&str>) -> Result<()> {
    let path = format!("/mode/{}", escape(subject));
    let result = match mode {
        Some(mode) => {
            destination.put::<IgnoredAny>(&format!("{path}?force=true"), &json!({ "mode": mode })).await.map(drop)
        }
        // Another process may have removed the mode already.
        None => if_found(destination.delete::<IgnoredAny>(&path).await).map(drop),
    };
    result.map_err(|error| error.context(format!("cannot set the mode of subject \"{subject}\"")))
}

/// Looks a schema up as a deserializer does. Each context has its own ids, and `subject` selects the context.
async fn resolve(registry: &mut Registry, key: SchemaKey, subject: &str) -> Result<Entry> {
    match key {
        SchemaKey::Id(id) => registry.get(&format!("/schemas/ids/{id}?subject={}", escape(subject))).await,
        SchemaKey::Guid(guid) => registry.get(&format!("/schemas/guids/{guid}")).await,
    }
}

/// A registry may also reject an arbitrary id, deny access to it, or have no route for GUIDs.
const fn is_unknown_key(error: &Error) -> bool {
    use ErrorKind::{Invalid, NotAuthorized, NotFound, UnexpectedResponse};
    matches!(error.kind, NotFound | Invalid | NotAuthorized | UnexpectedResponse)
}

async fn version(registry: &mut Registry, (subject, number): &Name) -> Result<Option<Version>> {
    let path = format!("/subjects/{}/versions/{number}?deleted=true", escape(subject));
    let Some(mut fields) = if_found(registry.get::<Map<String, Value>>(&path).await)? else { return Ok(None) };

    fields.retain(|name, value| FIELDS.contains(&name.as_str()) && !value.is_null());
    fields.insert("version".to_owned(), json!(number));
    let body = Value::Object(fields);
    let entry = serde_json::from_value(body.clone()).map_err(|error| unexpected_response().why(error))?;
    Ok(Some(Version { entry, body }))
}

/// Returns the compatibility level of a subject, or else of its context or of the registry.
async fn effective_level(registry: &mut Registry, subject: &str) -> Result<Value> {
    let path = format!("/config/{}?defaultToGlobal=true", escape(subject));
    let mut config = match if_found(registry.get::<Value>(&path).await)? {
        Some(config) => config,
        // Some registries do not know the parameter.
        None => registry.get("/config").await?,
    };
    Ok(config["compatibilityLevel"].take())
}

/// Registries store the same schema with different white space.
fn is_same_schema(one: &Entry, other: &Entry) -> bool {
    let meaning = |entry: &Entry| {
        let text = &entry.definition.text;
        serde_json::from_str(text).unwrap_or_else(|_| Value::String(text.split_whitespace().collect()))
    };
    one.definition.references == other.definition.references && meaning(one) == meaning(other)
}
