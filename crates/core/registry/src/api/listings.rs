//! Lists subjects, versions and schemas.

use std::ops::Bound;

use super::Call;
use super::entry::Entry;
use crate::access::Guard;
use crate::error::{ApiError, ApiResult, Code};
use crate::request::Query;
use crate::response::{Response, to_json};
use crate::state::{State, Subject, Visibility};
use crate::subject::split_context;

/// The start of a `subjectPrefix` that matches in every context.
const ANY_CONTEXT: &str = ":*:";
/// The maximum size of a `GET /schemas` response. The response repeats a schema for each version that uses it.
const MAX_LISTING_BYTES: usize = 128 << 20;

/// `GET /subjects`
pub(super) fn subjects(state: &State, query: &Query, guard: Guard<'_>) -> Response {
    let is_deleted_only = query.flag("deletedOnly");
    let visibility = if is_deleted_only { Visibility::All } else { query.visibility() };
    let mut names: Vec<String> = matching_subjects(state, query, guard)
        .into_iter()
        .filter(|subject| !is_deleted_only || subject.latest(Visibility::Live).is_none())
        .filter_map(|subject| subject.latest(visibility))
        .map(|version| version.subject.to_string())
        .collect();
    names.sort_unstable();
    Response::json(&query.page.of(names))
}

/// `GET /schemas`
pub(super) fn schemas(state: &State, query: &Query, guard: Guard<'_>) -> ApiResult<Response> {
    let (visibility, subjects) = (query.visibility(), matching_subjects(state, query, guard).into_iter());
    let versions = if query.flag("latestOnly") {
        query.page.of(subjects.filter_map(|subject| subject.latest(visibility)))
    } else {
        query.page.of(subjects.flat_map(|subject| subject.versions(visibility)))
    };
    let mut body = String::from("[");
    for (index, version) in versions.into_iter().enumerate() {
        if index > 0 {
            body.push(',');
        }
        body.push_str(&to_json(&Entry::stored(version)));
        if body.len() >= MAX_LISTING_BYTES {
            return Err(Code::BadRequest.with(format!(
                "The response would exceed {MAX_LISTING_BYTES} bytes. Use offset and limit to get it in parts."
            )));
        }
    }
    body.push(']');
    Ok(Response::text(body))
}

/// `GET /subjects/{subject}/versions`
pub(super) fn versions(call: &Call<'_>) -> ApiResult<Response> {
    let (is_deleted_only, is_negated) = (call.query.flag("deletedOnly"), call.query.flag("deletedAsNegative"));
    let visibility = if is_deleted_only { Visibility::All } else { call.query.visibility() };
    let versions = call.state.versions(&call.subject, visibility);
    if versions.is_empty() {
        return Err(ApiError::subject_not_found(&call.subject));
    }
    let numbers = versions
        .into_iter()
        .filter(|version| version.is_deleted || !is_deleted_only)
        .map(|version| if version.is_deleted && is_negated { version.number.saturating_neg() } else { version.number });
    Ok(Response::json(&call.query.page.of(numbers)))
}

/// Returns the subjects that `subjectPrefix` selects. Returns all subjects if the request has neither that parameter
/// nor a context in its path.
fn matching_subjects<'a>(state: &'a State, query: &Query, guard: Guard<'_>) -> Vec<&'a Subject> {
    let (wanted_context, prefix) = match query.get("subjectPrefix") {
        None => (query.path_context.as_deref(), ""),
        Some(text) => match (text.strip_prefix(ANY_CONTEXT), split_context(text)) {
            (Some(prefix), _) => (query.path_context.as_deref(), prefix),
            (None, Some((context, prefix))) => (Some(context), prefix),
            (None, None) => (Some(query.context()), text),
        },
    };
    let mut subjects = Vec::new();
    for (_, context) in state.contexts().filter(|(name, _)| wanted_context.is_none_or(|wanted| wanted == *name)) {
        let from_prefix = context.subjects.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        let matching = from_prefix.take_while(|(name, _)| name.starts_with(prefix));
        subjects.extend(matching.filter(|(name, _)| guard.can_see(name)).map(|(_, subject)| subject));
    }
    subjects
}
