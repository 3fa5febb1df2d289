//! Derives the schema that a request stands for, if the request changes tags or builds on a stored version.

use ottla_collections::OrdSet;
use ottla_schema::tags::{EntityTags, EntityType};
use ottla_schema::{Format, Strictness};

use super::Call;
use super::entry::check_references;
use crate::content::Content;
use crate::error::{ApiError, ApiResult};
use crate::metadata::VERSION_PROPERTY;
use crate::request::{Submission, TagChange, TagEdits};
use crate::rules::RuleSet;
use crate::state::{Version, Visibility};
use crate::subject::SubjectName;

/// Gives `content` the schema of the subject's latest version, because the request has none.
pub(super) fn inherit_schema(call: &Call<'_>, subject: &SubjectName, content: &mut Content) -> ApiResult<()> {
    let missing = || ApiError::invalid_schema("the field 'schema' is missing or empty, and the subject has no version");
    let latest = read(call, call.state.latest(subject, Visibility::Live).ok_or_else(missing)?)?;
    if ![Format::default(), latest.format].contains(&content.format)
        || !(content.references.is_empty() || content.references == latest.references)
    {
        return Err(ApiError::invalid_schema("a request that changes schemaType or references needs a schema"));
    }

    content.format = latest.format;
    content.references.clone_from(&latest.references);
    content.text.clone_from(&latest.text);
    Ok(())
}

/// Changes the tags in the text of `content`.
pub(super) fn edit_tags(
    call: &Call<'_>,
    subject: &SubjectName,
    edits: &TagEdits,
    content: &mut Content,
) -> ApiResult<()> {
    let Call { state, allowance, .. } = call;
    let previous = if edits.is_propagated { state.latest(subject, Visibility::Live) } else { None };
    if previous.is_none() && !edits.is_explicit() {
        return Ok(());
    }

    let schema =
        state.parse(&subject.context, content, Strictness::Stored, allowance).map_err(ApiError::invalid_schema)?;
    let mut added = Vec::new();
    if let Some(previous) = previous {
        read(call, previous)?;
        let parsed = previous.parse(state, allowance).map_err(ApiError::invalid_schema)?;
        added = parsed.tags().map_err(ApiError::invalid_schema)?;

        // Skip the tags that are already there, because those of a referenced type cannot be written.
        let own = schema.tags().map_err(ApiError::invalid_schema)?;
        let present: OrdSet<_> = own.iter().map(identity).collect();
        added.retain(|tags| !present.contains(&identity(tags)));
    }

    added.extend_from_slice(&edits.added);
    content.text = schema.with_tags(&added, &edits.removed).map_err(ApiError::invalid_schema)?;
    Ok(())
}

/// Returns the registration that `POST /subjects/{subject}/versions/{version}/tags` stands for.
pub(super) fn from_tag_change(call: &Call<'_>, base: &Version, change: &TagChange) -> ApiResult<Submission> {
    let base = read(call, base)?;
    let mut metadata = change.metadata.as_ref().or(base.metadata.as_ref()).cloned().unwrap_or_default();
    metadata.properties.remove(VERSION_PROPERTY);

    // The rules build on the latest version, whichever version supplies the schema.
    let rule_set = change.rule_set.clone().unwrap_or_else(|| {
        let latest = call.state.latest(&call.subject, Visibility::Live);
        let layers = [latest.and_then(|it| it.schema.content.rule_set.as_ref()), change.rules_to_merge.as_ref()];
        let mut merged = RuleSet::merge(layers).unwrap_or_default();
        merged.remove(&change.rules_to_remove);
        merged
    });

    Ok(Submission {
        content: Content { metadata: Some(metadata), rule_set: Some(rule_set), ..base.clone() },
        id: None,
        version: Some(change.new_version),
        tags: change.tags.clone(),
    })
}

/// Returns the content of a version, if the client may read it. The response or an error can reveal that content.
fn read<'a>(call: &Call<'_>, version: &'a Version) -> ApiResult<&'a Content> {
    call.guard.check_read(&version.subject)?;
    check_references(call.state, &version.subject.context, &version.schema.content, call.guard)?;
    Ok(&version.schema.content)
}

fn identity(tags: &EntityTags) -> (EntityType, &str, &[String]) {
    (tags.schema_entity.entity_type, &tags.schema_entity.entity_path, &tags.tags)
}
