//! How a schema appears in a response.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_schema::{Format, Strictness};
use serde::Serialize;

use crate::access::Guard;
use crate::content::Content;
use crate::error::{ApiError, ApiResult};
use crate::request::Query;
use crate::state::{Allowance, State, Version};
use crate::subject::SubjectName;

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
            max_id: None,
            ts: Some(version.timestamp_ms),
            deleted: Some(version.is_deleted),
        }
    }

    /// Returns the complete entry, with the text that the `format` parameter asks for.
    pub(super) fn formatted(state: &State, version: &'a Version, query: &Query, guard: Guard<'_>) -> ApiResult<Self> {
        let mut entry = Self::stored(version);
        entry.apply_format(state, &version.subject.context, query, guard)?;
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
        if guard.is_restricted() {
            check_references(state, context, &self.content, guard)?;
        }
        // A response has at most one reformatted schema, so this parse need not share an allowance.
        let parsed = state.parse(context, &self.content, Strictness::Stored, &Allowance::default());
        let schema = parsed.map_err(ApiError::invalid_schema)?;
        if let Some(text) = schema.resolved().map_err(ApiError::invalid_schema)?.or_else(|| schema.serialized()) {
            self.content.to_mut().text = text;
        }
        Ok(())
    }
}

/// Requires read access to all direct and indirect references, because a reformatted text reveals their content.
fn check_references(state: &State, context: &str, content: &Content, guard: Guard<'_>) -> ApiResult<()> {
    let (mut pending, mut seen) = (vec![(context, content)], BTreeSet::new());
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
    let asks_for = |name: &str| query.get("format").is_some_and(|format| format.eq_ignore_ascii_case(name));
    match content.format {
        Format::Avro => asks_for("resolved") && !content.references.is_empty(),
        Format::Protobuf => asks_for("serialized"),
        Format::Json => false,
    }
}
