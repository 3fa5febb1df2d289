//! Registers a schema under a subject.

use std::borrow::Cow;

use ottla_schema::wire::SchemaKey;

use super::candidate::Candidate;
use super::entry::Entry;
use super::{Call, compatibility, invalid_subject, require_valid_name, require_writable};
use crate::batch::Batch;
use crate::content::Content;
use crate::decision::Decision;
use crate::error::{ApiError, ApiResult, Code};
use crate::metadata::VERSION_PROPERTY;
use crate::node::NodeSettings;
use crate::record::SchemaValue;
use crate::request::{Submission, VersionSelector};
use crate::response::Response;
use crate::rules::RuleSet;
use crate::state::{Version, Visibility};
use crate::subject::GLOBAL_CONTEXT;

/// `POST /subjects/{subject}/versions`
pub(super) fn register(call: &Call<'_>, node: &NodeSettings, submission: &Submission) -> ApiResult<Decision> {
    let Call { state, subject, .. } = call;
    require_valid_name(state, subject)?;

    if subject.is_context() || subject.context == GLOBAL_CONTEXT {
        return Err(invalid_subject(subject));
    }

    let candidate = Candidate::new(call, subject, submission)?;
    if let Some(version) = find_existing(call, &candidate, submission) {
        return Ok(respond(call, version.number, version.id, &version.schema.content)?.into());
    }

    require_writable(state, subject)?;
    let new = match (state.mode(subject).is_import(), submission.id) {
        (false, None) => plan_registration(call, node, &candidate, submission)?,
        (true, Some(id)) => plan_import(call, &candidate, id, requested_number(submission))?,
        (false, Some(_)) => {
            let message = format!("Subject '{subject}' is not in import mode, so the request cannot choose an id.");
            return Err(Code::NotPermitted.with(message));
        }
        (true, None) => {
            let message = format!("Subject '{subject}' is in import mode, so the request needs an id.");
            return Err(Code::NotPermitted.with(message));
        }
    };
    write(call, &new)
}

/// Returns the version that makes the registration unnecessary, if there is one.
fn find_existing<'a>(call: &Call<'a>, candidate: &Candidate<'a>, submission: &Submission) -> Option<&'a Version> {
    let is_eligible = |version: &Version| !version.is_deleted && submission.id.is_none_or(|id| id == version.id);
    match (submission.version, submission.id) {
        (None, _) => candidate.find(is_eligible),
        // Only an import may be repeated. Otherwise the number is a precondition: it must be the next one.
        (Some(VersionSelector::Number(_)), None) => None,
        (Some(VersionSelector::Number(number)), Some(_)) => candidate.find(|it| is_eligible(it) && it.number == number),
        // If the match relies on inherited metadata, the version must also have the property that a new one would get.
        (Some(VersionSelector::Latest), _) => call.state.latest(&call.subject, Visibility::Live).filter(|latest| {
            is_eligible(latest)
                && candidate.is_same_as(latest)
                && (candidate.is_annotated_as(latest) || latest.schema.content.property(VERSION_PROPERTY).is_some())
        }),
    }
}

/// A version that has passed all checks.
struct NewVersion {
    number: i32,
    id: i32,
    content: Content,
}

fn plan_registration(
    call: &Call<'_>,
    node: &NodeSettings,
    candidate: &Candidate<'_>,
    submission: &Submission,
) -> ApiResult<NewVersion> {
    candidate.valid_schema()?;
    let number = next_number(call)?;
    if let Some(requested) = requested_number(submission).filter(|&requested| requested != number) {
        return Err(ApiError::invalid_schema(format!("the next version is {number}, not {requested}")));
    }

    compatibility::require_compatible(call, node, candidate)?;
    let mut content = candidate.content.clone();
    if submission.version.is_some()
        || candidate.inherits_version_property
        || content.property(VERSION_PROPERTY).is_some()
    {
        content.metadata.get_or_insert_default().properties.insert(VERSION_PROPERTY.to_owned(), number.to_string());
    }

    let id = match find_identical(call, &content).or_else(|| find_deleted(candidate, &content)) {
        Some(known) => {
            content.clone_from(&known.schema.content);
            known.id
        }
        None => call.state.next_id(&call.subject.context).ok_or_else(|| {
            Code::NotPermitted.with(format!("Context '{}' has no ids left. Use a new context.", call.subject.context))
        })?,
    };
    Ok(NewVersion { number, id, content })
}

/// Returns a version of any subject in the context that has exactly this content.
fn find_identical<'a>(call: &Call<'a>, content: &Content) -> Option<&'a Version> {
    let context = call.state.context(&call.subject.context)?;
    context.versions_with_guid(content.guid()).find(|version| version.schema.content == *content)
}

/// Returns a soft-deleted version that differs from `content` only in formatting.
fn find_deleted<'a>(candidate: &Candidate<'a>, content: &Content) -> Option<&'a Version> {
    candidate.find(|version| {
        let stored = &version.schema.content;
        version.is_deleted
            && stored.references == content.references
            && stored.metadata == content.metadata
            && RuleSet::merge([stored.rule_set.as_ref()]) == content.rule_set
    })
}

fn plan_import(call: &Call<'_>, candidate: &Candidate<'_>, id: i32, number: Option<i32>) -> ApiResult<NewVersion> {
    let Call { state, subject, .. } = call;
    candidate.valid_schema()?;

    let content = match state.context(&subject.context).and_then(|context| context.find(SchemaKey::Id(id))) {
        None => candidate.content.clone(),
        Some(known) if candidate.is_same_as(known) => known.schema.content.clone(),
        Some(_) => return Err(Code::NotPermitted.with(format!("Id {id} already belongs to a different schema."))),
    };

    let number = number.map_or_else(|| next_number(call), Ok)?;
    if state.subject(subject).is_some_and(|it| it.unreadable.contains(&number)) {
        let message = format!("Version {number} of subject '{subject}' has an unreadable record. Use another number.");
        return Err(Code::NotPermitted.with(message));
    }

    if let Some(used) = state.version(subject, number).filter(|used| used.id != id) {
        return Err(Code::NotPermitted.with(format!(
            "Version {number} of subject '{subject}' already has the id {}. Delete it permanently to replace it.",
            used.id
        )));
    }

    Ok(NewVersion { number, id, content })
}

fn write(call: &Call<'_>, new: &NewVersion) -> ApiResult<Decision> {
    let state = call.state;
    let subject = &call.subject;
    let mut batch = Batch::new(state);

    // Remove earlier soft-deleted versions that have the same id as the new version, unless another schema references
    // them.
    for old in state.subject(subject).into_iter().flat_map(|it| it.versions_with(SchemaKey::Id(new.id))) {
        if old.is_deleted && old.number < new.number && state.referrers(old).next().is_none() {
            batch.remove_version(old);
        }
    }

    batch.add_version(&SchemaValue { subject, version: new.number, id: new.id, content: &new.content, deleted: false });
    let response = respond(call, new.number, new.id, &new.content)?;
    batch.finish(response, "The schema is too large. Split it into schemas that reference each other.")
}

fn respond(call: &Call<'_>, number: i32, id: i32, content: &Content) -> ApiResult<Response> {
    let mut entry = Entry {
        subject: None,
        version: Some(number),
        id: Some(id),
        guid: content.guid().to_string(),
        content: Cow::Borrowed(content),
        schema_tags: None,
        aliases: None,
        max_id: None,
        ts: None,
        deleted: None,
    };
    entry.apply_format(call.state, &call.subject.context, call.query, call.guard)?;
    Ok(Response::json(&entry))
}

const fn requested_number(submission: &Submission) -> Option<i32> {
    if let Some(VersionSelector::Number(number)) = submission.version { Some(number) } else { None }
}

fn next_number(call: &Call<'_>) -> ApiResult<i32> {
    let highest = call.state.latest(&call.subject, Visibility::All).map_or(0, |version| version.number);
    let unreadable = call.state.subject(&call.subject).and_then(|subject| subject.unreadable.last().copied());
    highest.max(unreadable.unwrap_or(0)).checked_add(1).ok_or_else(|| {
        Code::NotPermitted.with(format!("Subject '{}' has no version numbers left. Use a new subject.", call.subject))
    })
}
