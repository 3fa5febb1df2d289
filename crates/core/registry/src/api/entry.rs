//! How a schema appears in a response.

use std::borrow::Cow;

use ottla_collections::OrdSet;
use ottla_schema::tags::EntityTags;
use ottla_schema::{Format, Schema, Strictness};
use serde::Serialize;

use crate::access::Guard;
use crate::content::Content;
use crate::error::{ApiError, ApiResult};
use crate::request::{Parameter, Query};
use crate::state::{Allowance, State, Version};
use crate::subject::{DEFAULT_CONTEXT, SubjectName};

/// A schema in a response. Each endpoint omits some fields, and strict clients reject any that they do not expect.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Entry<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) subject: Option<&'a SubjectName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) id: Option<i32>,
    pub(super) guid: String,
    #[serde(flatten)]
    pub(super) content: Cow<'a, Content>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schema_tags: Option<Vec<EntityTags>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) aliases: Option<&'a [&'a SubjectName]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) max_id: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ts: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) deleted: Option<bool>,
}

impl<'a> Entry<'a> {
    /// Returns the complete entry, with the stored text.
    pub(super) fn stored(version: &'a Version) -> Self {
        Self {
            subject: Some(&version.subject),
            version: Some(version.number),
            id: Some(version.id),
            guid: version.schema.guid.to_string(),
            content: Cow::Borrowed(&version.schema.content),
            schema_tags: None,
            aliases: None,
            max_id: None,
            ts: Some(version.timestamp_ms),
            deleted: Some(version.is_deleted),
        }
    }

    /// Returns the complete entry, in the form that `format`, `referenceFormat` and `findTags` ask for.
    pub(super) fn formatted(state: &State, version: &'a Version, query: &Query, guard: Guard<'_>) -> ApiResult<Self> {
        let mut entry = Self::stored(version);
        let context = version.subject.context.as_str();
        if query.get(Parameter::FIND_TAGS).is_some() {
            let wanted: OrdSet<&str> = query.all(Parameter::FIND_TAGS).collect();
            let mut found = parse(state, context, &entry.content, guard)?.tags().map_err(ApiError::invalid_schema)?;
            found.retain(|entity| wanted.contains("*") || entity.tags.iter().any(|tag| wanted.contains(tag.as_str())));
            entry.schema_tags = Some(found);
        }

        entry.apply_format(state, context, query, guard)?;
        if query.is(Parameter::REFERENCE_FORMAT, "qualified") && context != DEFAULT_CONTEXT {
            for reference in &mut entry.content.to_mut().references {
                let (target, _) = reference.target(context);
                reference.subject = format!(":{}:{}", target.context, target.name);
            }
        }

        Ok(entry)
    }

    /// Replaces the text with the one that the `format` parameter asks for.
    pub(super) fn apply_format(
        &mut self,
        state: &State,
        context: &str,
        query: &Query,
        guard: Guard<'_>,
    ) -> ApiResult<()> {
        if !is_reformatted(&self.content, query) {
            return Ok(());
        }

        let schema = parse(state, context, &self.content, guard)?;
        if let Some(text) = schema.resolved().map_err(ApiError::invalid_schema)?.or_else(|| schema.serialized()) {
            self.content.to_mut().text = text;
        }
        Ok(())
    }
}

fn parse(state: &State, context: &str, content: &Content, guard: Guard<'_>) -> ApiResult<Schema> {
    check_references(state, context, content, guard)?;
    // A response has at most one schema that needs parsing, so this parse need not share an allowance.
    state.parse(context, content, Strictness::Stored, &Allowance::default()).map_err(ApiError::invalid_schema)
}

/// Requires read access to all direct and indirect references, because a parsed schema reveals their content.
pub(super) fn check_references(state: &State, context: &str, content: &Content, guard: Guard<'_>) -> ApiResult<()> {
    if !guard.is_restricted() {
        return Ok(());
    }

    let mut pending = vec![(context, content)];
    let mut seen = OrdSet::new();
    while let Some((context, content)) = pending.pop() {
        for reference in &content.references {
            let (subject, number) = reference.target(context);
            guard.check_read(&subject)?;
            if let Some(target) = state.version(&subject, number).filter(|&it| seen.insert((&it.subject, number))) {
                pending.push((&target.subject.context, &target.schema.content));
            }
        }
    }

    Ok(())
}

/// Returns whether the `format` parameter changes the text. Clients send it without knowing the schema's format, so a
/// value that does not apply is ignored.
pub(super) fn is_reformatted(content: &Content, query: &Query) -> bool {
    match content.format {
        Format::Avro => query.is(Parameter::FORMAT, "resolved") && !content.references.is_empty(),
        Format::Protobuf => query.is(Parameter::FORMAT, "serialized"),
        Format::Json => false,
    }
}
