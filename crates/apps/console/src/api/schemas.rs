//! The subjects of the schema registry.

use ottla_operations::registry::{
    ChangeTag, Definition, Entry, Normalize, Reference, SubjectVersion, Verdict, Version, diff_lines, pretty,
};
use ottla_schema::Format;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ApiError, Code, List, Named, NoQuery, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.get("subjects", "Lists the subjects", subjects);
    routes.get("subject", "Lists the versions of a subject", subject);
    routes.get("schema", "Returns a version of a subject", schema);
    routes.get("schema/diff", "Compares two versions of a subject", diff);
    routes.post("schema/check", "Checks a schema against a subject's compatibility level", check);
}

#[derive(Serialize, JsonSchema)]
struct Subject {
    name: String,
    /// In ascending order.
    versions: Vec<i32>,
    /// The level in effect, such as `BACKWARD`.
    compatibility: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
struct VersionQuery {
    subject: String,
    /// The default is the latest.
    version: Option<i32>,
}

#[derive(Serialize, JsonSchema)]
struct SchemaVersion {
    subject: String,
    version: Option<i32>,
    id: Option<i32>,
    /// `AVRO`, `PROTOBUF` or `JSON`.
    format: &'static str,
    /// The schema, indented.
    text: String,
    references: Vec<Reference>,
}

#[derive(Deserialize, JsonSchema)]
struct DiffQuery {
    subject: String,
    from: i32,
    to: i32,
}

#[derive(Serialize, JsonSchema)]
struct SchemaDiff {
    /// All lines of both versions.
    lines: Vec<DiffLine>,
}

#[derive(Serialize, JsonSchema)]
struct DiffLine {
    change: LineChange,
    text: String,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum LineChange {
    Same,
    Added,
    Removed,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Candidate {
    pub(super) subject: String,
    /// `AVRO`, `PROTOBUF` or `JSON`.
    pub(super) format: String,
    text: String,
    #[serde(default)]
    pub(super) references: Vec<Reference>,
}

async fn subjects(user: User, _: NoQuery) -> Result<List<String>> {
    Ok(List::from_iter(user.registry()?.get::<Vec<String>>("/subjects").await?))
}

async fn subject(user: User, Named { name }: Named) -> Result<Subject> {
    let mut registry = user.registry()?;
    let versions = registry.versions(&name).await?;
    let compatibility = registry.compatibility(&name).await?;
    Ok(Subject { name, versions, compatibility })
}

async fn schema(user: User, VersionQuery { subject, version }: VersionQuery) -> Result<SchemaVersion> {
    let name = SubjectVersion { subject, version: version.map(Version::Number) };
    let Entry { version, id, definition: Definition { format, text, references }, .. } =
        user.registry()?.version(&name).await?;
    Ok(SchemaVersion {
        subject: name.subject,
        version,
        id,
        format: format.name(),
        text: pretty(format, &text),
        references,
    })
}

async fn diff(user: User, DiffQuery { subject, from, to }: DiffQuery) -> Result<SchemaDiff> {
    let load = |version| schema(user.clone(), VersionQuery { subject: subject.clone(), version: Some(version) });
    let old = load(from).await?.text;
    let new = load(to).await?.text;
    let lines = tokio::task::spawn_blocking(move || all_lines(&old, &new)).await;
    Ok(SchemaDiff { lines: lines.map_err(|error| ApiError::new(Code::Unavailable, error.to_string()))? })
}

fn all_lines(old: &str, new: &str) -> Vec<DiffLine> {
    let diff = diff_lines(old, new);
    let lines = diff.iter_all_changes().map(|line| {
        let change = match line.tag() {
            ChangeTag::Equal => LineChange::Same,
            ChangeTag::Insert => LineChange::Added,
            ChangeTag::Delete => LineChange::Removed,
        };
        DiffLine { change, text: line.value().trim_end().to_owned() }
    });
    lines.collect()
}

async fn check(user: User, candidate: Candidate) -> Result<Verdict> {
    let (subject, schema) = candidate.parse()?;
    Ok(user.registry()?.check(&SubjectVersion { subject, version: None }, &schema, Normalize::AsConfigured).await?)
}

impl Candidate {
    /// Returns the subject and the schema.
    pub(super) fn parse(&self) -> Result<(String, Definition)> {
        let Self { subject, format, text, references } = self;
        let format = Format::from_name(format).ok_or_else(|| ApiError::invalid("expected AVRO, PROTOBUF or JSON"))?;
        Ok((subject.clone(), Definition { format, text: text.clone(), references: references.clone() }))
    }
}
