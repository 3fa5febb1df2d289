//! Plans the schemas. A new version is checked here as the registry would, because it may follow or reference another
//! version that is not registered yet.

use ottla_collections::{OrdMap, OrdSet};
use ottla_schema::{Format, Strictness};

use super::error::{Cause, Error, Result};
use super::file::{ClusterFile, Schema, SchemaReference};
use super::located::Located;
use super::modes::Modes;
use super::plan::{Action, Plan, Target};
use super::records::SubjectEncoder;
use super::registration::Registration;
use super::scope::{Kind, Scopes};
use super::subject::{Config, Subject, is_in_default_context, own_level, read_versions, target_of};
use crate::failure::Failure;
use crate::registry::{
    Definition, Deletion, Encoder, ErrorKind, LEVELS, Normalize, Reference, Registry, SubjectVersion, Unregistered,
    Version, if_found, parse_format, qualified_subject, read_schema_file, unexpected_response,
};
use crate::text::plural;

/// The registry as it will be after the changes that have been planned so far. All subjects are qualified.
struct Draft<'r> {
    registry: &'r mut Registry,
    modes: &'r Modes,
    /// The subjects of the file.
    subjects: OrdMap<String, Subject>,
    unregistered: Unregistered,
    /// The version numbers by subject and label.
    labels: OrdMap<(String, String), i32>,
}

/// Returns whether applying the file involves the schema registry.
pub(super) fn needs_registry(file: &ClusterFile, scopes: &Scopes) -> bool {
    file.schema_compatibility.is_some()
        || file.schema_mode.is_some()
        || file.schemas.as_ref().is_some_and(|schemas| !schemas.is_empty() || scopes.has(Kind::Schemas))
}

impl<'a> Plan<'a> {
    pub(super) async fn add_schemas(
        &mut self,
        file: &'a ClusterFile,
        target: &mut Target,
        scopes: &Scopes,
    ) -> Result<()> {
        if !needs_registry(file, scopes) {
            return Ok(());
        }

        // Reading comes first, so that files that are too large are rejected at once.
        let mut definitions = Vec::new();
        for schema in file.schemas.iter().flatten() {
            let definition = self.read_definition(schema);
            definitions.push((schema, definition.map_err(|error| self.failed(schema.line, &schema.task(), error))?));
        }

        let registry = target.registry()?;
        let modes = &self.add_writable_modes(file, registry).await?;
        let global_level = self.add_global_level(file, modes, registry).await?;

        let mut entries = OrdMap::<_, Vec<_>>::new();
        for schema in file.schemas.iter().flatten() {
            entries.entry(schema.qualified_subject()).or_default().push(schema);
        }
        let mut subjects = OrdMap::new();
        for (name, entries) in entries {
            let subject = self.add_subject(&name, &entries, global_level.as_deref(), modes, registry).await?;
            subjects.insert(name, subject);
        }

        let mut draft = Draft { registry, modes, subjects, unregistered: Unregistered::new(), labels: OrdMap::new() };
        let encoding = encoding_subjects(file);
        for (schema, definition) in definitions {
            let result = self.add_version(schema, definition, encoding.contains(&schema.subject), &mut draft).await;
            result.map_err(|error| self.failed(schema.line, &schema.task(), error))?;
        }

        if scopes.has(Kind::Schemas) {
            let mut extra: OrdSet<String> = draft.registry.get("/subjects").await?;
            extra.retain(|name| !draft.subjects.contains_key(name) && scopes.contains(Kind::Schemas, name));
            self.add_deletions(extra, &mut draft).await?;
        }
        self.add_read_only_modes(modes, draft.registry).await
    }

    /// Returns the level that the file declares.
    async fn add_global_level(
        &mut self,
        file: &ClusterFile,
        modes: &Modes,
        registry: &mut Registry,
    ) -> Result<Option<String>> {
        let Some(declared) = &file.schema_compatibility else { return Ok(None) };
        let level = self.parse_level(declared.line, declared)?;

        let current = Config::global(registry).await?.level();
        if current.as_ref() != Some(&level) {
            let task = "set the global compatibility".to_owned();
            modes.check_writable(registry, None).await.map_err(|error| self.failed(declared.line, &task, error))?;
            if !registry.get::<Vec<String>>("/subjects").await?.is_empty() {
                self.risks.push(format!("all subjects without a compatibility of their own change to {level}"));
            }

            self.show("registry", "compatibility", None, [current, Some(level.clone())]);
            self.push(declared.line, task, Action::SetCompatibility { subject: None, level: level.clone() });
        }
        Ok(Some(level))
    }

    /// Reads the subject of these `entries`, and plans its compatibility level.
    async fn add_subject(
        &mut self,
        name: &str,
        entries: &[&'a Located<Schema>],
        global_level: Option<&str>,
        modes: &Modes,
        registry: &mut Registry,
    ) -> Result<Subject> {
        if name.is_empty() || name.contains(char::is_control) {
            return Err(self.invalid(entries[0].line, "a subject needs a name without control characters"));
        }
        let mut subject = Subject::read(registry, name).await?;
        let current = own_level(registry, name).await?;

        match (&current, global_level) {
            (None, Some(level)) if is_in_default_context(name) => level.clone_into(&mut subject.level),
            (Some(level), _) if entries.iter().all(|schema| schema.compatibility.is_none()) => {
                self.warnings.push(format!("subject {name} has the compatibility {level}, which is not in the file"));
            }
            _ => {}
        }

        for schema in entries {
            let Some(declared) = &schema.compatibility else { continue };
            self.declare(schema, format!("the compatibility of \"{name}\""))?;
            subject.level = self.parse_level(schema.line, declared)?;

            if current.as_ref() != Some(&subject.level) {
                let task = format!("set the compatibility of \"{name}\"");
                let writable = modes.check_writable(registry, Some(name)).await;
                writable.map_err(|error| self.failed(schema.line, &task, error))?;

                let level = subject.level.clone();
                self.show("subject", name, Some("compatibility"), [current.clone(), Some(level.clone())]);
                self.push(schema.line, task, Action::SetCompatibility { subject: Some(&schema.subject), level });
            }
        }
        Ok(subject)
    }

    fn parse_level(&self, line: Option<u64>, declared: &str) -> Result<String> {
        let level = declared.to_lowercase();
        if !LEVELS.contains(&&*level) {
            return Err(self.invalid(line, format!("compatibility must be one of {}", LEVELS.join(", "))));
        }
        Ok(level)
    }

    /// Plans the registration, unless the subject has this version.
    async fn add_version(
        &mut self,
        schema: &Located<Schema>,
        mut definition: Definition,
        is_encoding: bool,
        draft: &mut Draft<'_>,
    ) -> Result<()> {
        let name = schema.qualified_subject();
        for reference in &schema.references {
            definition.references.push(draft.resolve(reference, &name)?);
        }
        let parsed = draft.parse(&name, &definition, Strictness::Stored).await?;

        let (number, id) = match draft.find(&name, &definition).await? {
            Some(found) => found,
            None => (self.add_new_version(schema, definition.clone(), &parsed, draft).await?, None),
        };
        if let Some(label) = &schema.label
            && draft.labels.insert((name.clone(), label.clone()), number).is_some()
        {
            return Err(Error::invalid(format!("the label \"{label}\" is declared twice")));
        }

        if is_encoding {
            let encoder = Encoder::new(parsed, None)?;
            self.encoders.insert(name, SubjectEncoder { id: id.unwrap_or_default(), text: definition.text, encoder });
        }
        Ok(())
    }

    /// Returns the number that the version will get.
    async fn add_new_version(
        &mut self,
        schema: &Located<Schema>,
        definition: Definition,
        parsed: &ottla_schema::Schema,
        draft: &mut Draft<'_>,
    ) -> Result<i32> {
        let name = schema.qualified_subject();
        draft.modes.check_writable(draft.registry, Some(&name)).await?;

        // The schema has been parsed by the rules for stored ones, so only a rule for new ones can make it invalid.
        let breaks_rule = match draft.validate(&name, &definition).await {
            Ok(()) => false,
            Err(error) if is_invalid_schema(&error) && schema.breaking => true,
            Err(error) if is_invalid_schema(&error) => {
                return Err(error.hint("if it is an old schema that must stay as it is, add `breaking: true`"));
            }
            Err(error) => return Err(error),
        };

        let subject = draft.subjects.get_mut(&name).expect("every subject has been read");
        let conflict = subject.find_conflict(&name, parsed, draft.registry, &draft.unregistered).await?;
        let is_breaking = breaks_rule || conflict.is_some();
        match conflict {
            Some(conflict) if !schema.breaking => return Err(conflict.into()),
            Some(conflict) if subject.is_in_use => {
                self.risks.push(format!("a new version of {name} can break its clients: {conflict}"));
            }
            Some(_) | None => {}
        }

        subject.last_version += 1;
        let number = subject.last_version;
        subject.versions.push(number);
        draft.unregistered.insert((name.clone(), number), definition.clone());

        self.show("subject", &name, Some(&format!("version {number}")), [None, Some(definition.format.to_string())]);
        let required_version = schema.label.is_some().then_some(number);
        let registration = Registration { subject: name, definition, required_version, is_breaking };
        self.push(schema.line, schema.task(), Action::RegisterSchema(registration));
        Ok(number)
    }

    /// Returns the schema without its references.
    fn read_definition(&mut self, schema: &Schema) -> Result<Definition> {
        let format = schema.format.as_deref().map(parse_format).transpose().map_err(Error::invalid)?;
        match (&schema.file, &schema.text) {
            (Some(file), None) => {
                let path = self.resolve(file);
                let definition = read_schema_file(&path, format)?;
                self.input.count(&path, &definition.text)?;
                Ok(definition)
            }
            (None, Some(text)) => {
                Ok(Definition { format: format.unwrap_or(Format::Avro), text: text.clone(), references: Vec::new() })
            }
            (Some(_), Some(_)) | (None, None) => Err(Error::invalid("a schema has either `file` or `schema`")),
        }
    }

    /// Deletes each subject after those that reference it. The deletions are soft, so records that use the schemas can
    /// still be decoded.
    async fn add_deletions(&mut self, mut subjects: OrdSet<String>, draft: &mut Draft<'_>) -> Result<()> {
        if subjects.is_empty() {
            return Ok(());
        }
        let mut referrers = draft.referrers().await?;

        while let Some(first) = subjects.first() {
            let unreferenced = subjects.iter().find(|name| referrers.get(*name).is_none_or(OrdSet::is_empty));
            let name = unreferenced.unwrap_or(first).clone();
            let task = format!("delete the subject \"{name}\"");
            if let Some(referrer) = referrers.get(&name).and_then(OrdSet::first) {
                let error = Error::new(Failure::Conflict, format!("\"{referrer}\" references it"))
                    .hint("add it to the file, or first delete the referencing versions with `ottla schema delete`");
                return Err(self.failed(None, &task, error));
            }
            let writable = draft.modes.check_writable(draft.registry, Some(&name)).await;
            writable.map_err(|error| self.failed(None, &task, error))?;

            let all_versions = SubjectVersion { subject: name.clone(), version: None };
            let deletion = Deletion::plan(draft.registry, all_versions, false).await?;
            self.show("subject", &name, None, [Some(plural(deletion.versions.len(), "version")), None]);
            self.push(None, task, Action::DeleteSubject(deletion));

            subjects.remove(&name);
            for remaining in referrers.values_mut() {
                remaining.remove(&name);
            }
        }
        Ok(())
    }
}

impl Draft<'_> {
    /// Replaces a label with the number that its version has in this registry.
    fn resolve(&self, reference: &SchemaReference, referrer: &str) -> Result<Reference> {
        let SchemaReference { name, subject, version, label } = reference;
        let version = match (version, label) {
            (Some(version), None) => *version,
            (None, Some(label)) => match self.labels.get(&(qualified_subject(subject, referrer), label.clone())) {
                Some(version) => *version,
                None => {
                    return Err(Error::invalid(format!("no earlier entry of \"{subject}\" has the label \"{label}\"")));
                }
            },
            (Some(_), Some(_)) | (None, None) => {
                return Err(Error::invalid("a reference has either `label` or `version`"));
            }
        };
        Ok(Reference { name: name.clone(), subject: subject.clone(), version })
    }

    async fn parse(&mut self, name: &str, definition: &Definition, rules: Strictness) -> Result<ottla_schema::Schema> {
        Ok(self.registry.parse_among(definition, Some(name), &self.unregistered, rules).await?)
    }

    /// Returns the number of the version that has this definition, and its id if it is already registered.
    async fn find(&mut self, name: &str, definition: &Definition) -> Result<Option<(i32, Option<i32>)>> {
        for ((_, number), planned) in self.unregistered.range((name.to_owned(), 0)..=(name.to_owned(), i32::MAX)) {
            if planned == definition {
                return Ok(Some((*number, None)));
            }
        }
        if !self.subjects[name].is_in_use || self.references_unregistered(name, definition) {
            return Ok(None);
        }

        match if_found(self.registry.look_up(name, definition, Normalize::AsConfigured).await)? {
            Some(entry) => Ok(Some((entry.version.ok_or_else(unexpected_response)?, entry.id))),
            None => Ok(None),
        }
    }

    /// Fails if a new version breaks a rule that does not apply to stored ones. The registry decides, unless it cannot
    /// resolve the references yet.
    async fn validate(&mut self, name: &str, definition: &Definition) -> Result<()> {
        if !self.references_unregistered(name, definition) {
            let latest = SubjectVersion { subject: name.to_owned(), version: Some(Version::Latest) };
            if_found(self.registry.check(&latest, definition, Normalize::AsConfigured).await)?;
            return Ok(());
        }

        for reference in &definition.references {
            let target = target_of(reference, name);
            if !self.unregistered.contains_key(&target) {
                // This fails if the version is soft-deleted.
                let (subject, number) = target;
                self.registry.version(&SubjectVersion { subject, version: Some(Version::Number(number)) }).await?;
            }
        }
        self.parse(name, definition, self.subjects[name].strictness).await?;
        Ok(())
    }

    fn references_unregistered(&self, name: &str, definition: &Definition) -> bool {
        definition.references.iter().any(|reference| self.unregistered.contains_key(&target_of(reference, name)))
    }

    /// Returns, for each subject, the other subjects that reference it.
    async fn referrers(&mut self) -> Result<OrdMap<String, OrdSet<String>>> {
        let stored = read_versions(self.registry).await?;
        let definitions = stored.iter().map(|(key, version)| (key, &version.definition));

        let mut referrers = OrdMap::<_, OrdSet<_>>::new();
        for ((referrer, _), definition) in definitions.chain(&self.unregistered) {
            for reference in &definition.references {
                let (subject, _) = target_of(reference, referrer);
                if subject != *referrer {
                    referrers.entry(subject).or_default().insert(referrer.clone());
                }
            }
        }
        Ok(referrers)
    }
}

impl Schema {
    fn qualified_subject(&self) -> String {
        qualified_subject(&self.subject, "")
    }

    fn task(&self) -> String {
        format!("register \"{}\"", self.subject)
    }
}

/// Returns the subjects of the keys and values of the topics that have declared records.
fn encoding_subjects(file: &ClusterFile) -> OrdSet<String> {
    let filled = file.topics.iter().flatten().filter(|topic| !topic.records.is_empty());
    filled.flat_map(|topic| [format!("{}-key", topic.name), format!("{}-value", topic.name)]).collect()
}

fn is_invalid_schema(error: &Error) -> bool {
    matches!(&*error.cause, Cause::Registry(error) if error.kind == ErrorKind::Invalid)
}
