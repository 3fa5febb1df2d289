//! Fetches the schemas that a schema depends on, and parses it.

use std::collections::HashSet;

use ottla_collections::OrdMap;
use ottla_schema::limits::{MAX_REFERENCED_BYTES, MAX_REFERENCES};
use ottla_schema::{Schema, Strictness};

use super::{
    Definition, Entry, Error, ErrorKind, Reference, Registry, Result, SubjectVersion, escape, unexpected_response,
};

/// Schemas that are about to be registered, by subject and version.
pub type Unregistered = OrdMap<(String, i32), Definition>;

/// A step of the depth-first traversal of the references.
enum Step {
    Fetch(Reference),
    /// All dependencies of this schema have been fetched.
    Finish {
        name: String,
        text: String,
    },
}

impl Registry {
    /// Parses a schema with its direct and indirect references. `subject` is the schema's subject, if it is known. It
    /// determines the context in which the references are resolved.
    pub async fn parse(&mut self, definition: &Definition, subject: Option<&str>) -> Result<Schema> {
        self.parse_among(definition, subject, &Unregistered::new(), Strictness::Stored).await
    }

    /// Like [`Self::parse`], but the references may also be among the `unregistered` schemas.
    pub async fn parse_among(
        &mut self,
        definition: &Definition,
        subject: Option<&str>,
        unregistered: &Unregistered,
        strictness: Strictness,
    ) -> Result<Schema> {
        let texts = self.fetch_references(definition, subject, unregistered).await?;
        let references: Vec<_> = texts.iter().map(|(name, text)| ottla_schema::Reference { name, text }).collect();
        Schema::parse(definition.format, &definition.text, &references, strictness)
            .map_err(|error| Error::new(ErrorKind::Invalid, format!("invalid {} schema", definition.format)).why(error))
    }

    /// Fetches and parses a live version, by default the latest. Returns its id too.
    pub async fn parse_version(&mut self, name: &SubjectVersion) -> Result<(i32, Schema)> {
        let entry = self.version(name).await?;
        Ok((entry.id.ok_or_else(unexpected_response)?, self.parse(&entry.definition, Some(&name.subject)).await?))
    }

    /// Returns the name and text of each referenced schema, with dependencies before their dependents.
    async fn fetch_references(
        &mut self,
        root: &Definition,
        subject: Option<&str>,
        unregistered: &Unregistered,
    ) -> Result<Vec<(String, String)>> {
        let mut steps = fetch_steps(root, subject.unwrap_or_default());
        let mut texts = Vec::new();

        let mut names = HashSet::new();
        let mut size_bytes = 0;
        while let Some(step) = steps.pop() {
            let Reference { name, subject, version } = match step {
                Step::Fetch(reference) if names.contains(&reference.name) => continue,
                Step::Fetch(reference) => reference,
                Step::Finish { name, text } => {
                    texts.push((name, text));
                    continue;
                }
            };

            // Include soft-deleted versions, because they are still needed to decode old records.
            let path = format!("/subjects/{}/versions/{version}?deleted=true", escape(&subject));
            let failed = |error: Error| error.context(format!("cannot get the reference \"{name}\""));
            let definition = match unregistered.get(&(subject.clone(), version)) {
                Some(definition) => definition.clone(),
                None => self.get::<Entry>(&path).await.map_err(failed)?.definition,
            };
            size_bytes += definition.text.len();
            names.insert(name.clone());

            if names.len() > MAX_REFERENCES || size_bytes > MAX_REFERENCED_BYTES {
                return Err(Error::new(ErrorKind::Other, "the schema's references exceed the count or size limit"));
            }

            let dependencies = fetch_steps(&definition, &subject);
            steps.push(Step::Finish { name, text: definition.text });
            steps.extend(dependencies);
        }

        Ok(texts)
    }
}

/// Returns `subject` as the registry lists it: with its context, unless that is the default one. A subject that names
/// no context is in that of the subject `referrer`.
#[must_use]
pub fn qualified_subject(subject: &str, referrer: &str) -> String {
    let inherited = split_context(referrer).map_or("", |(context, _)| context);
    let (context, name) = split_context(subject).unwrap_or((inherited, subject));
    if context.is_empty() && !name.starts_with(":.") { name.to_owned() } else { format!(":.{context}:{name}") }
}

/// Returns `:.CONTEXT:`, which stands for the context of a subject.
pub(super) fn context_prefix(subject: &str) -> String {
    format!(":.{}:", split_context(subject).map_or("", |(context, _)| context))
}

/// Splits `:.CONTEXT:NAME`.
fn split_context(subject: &str) -> Option<(&str, &str)> {
    subject.strip_prefix(":.")?.split_once(':')
}

/// Returns the steps for the direct references of a schema in the subject `referrer`, in reverse order.
fn fetch_steps(definition: &Definition, referrer: &str) -> Vec<Step> {
    let mut steps = Vec::new();
    for reference in definition.references.iter().rev() {
        let subject = qualified_subject(&reference.subject, referrer);
        steps.push(Step::Fetch(Reference { subject, ..reference.clone() }));
    }
    steps
}
