//! Reads a schema by id or GUID.

use ottla_collections::OrdSet;
use ottla_schema::wire::{Guid, SchemaKey};
use serde::Serialize;

use super::Call;
use super::entry::{Entry, is_reformatted};
use crate::access::Guard;
use crate::error::{ApiResult, Code};
use crate::request::{Parameter, Query, SchemaView};
use crate::response::Response;
use crate::state::{Context, State, Version};
use crate::subject::SubjectName;

/// Looks up a schema in the requested context. Returns `None` if the schema is not found there, or if the response
/// requires parsing or up-to-date state.
pub(super) fn get_immediately(
    state: &State,
    key: SchemaKey,
    view: SchemaView,
    query: &Query,
    guard: Guard<'_>,
) -> Option<Response> {
    if !matches!(view, SchemaView::Entry | SchemaView::Text)
        || query.flag(Parameter::FETCH_MAX_ID)
        || query.get(Parameter::FIND_TAGS).is_some()
    {
        return None;
    }

    let call = call_for_subject(state, query, guard);
    let version = find_in_requested_context(&call, key, guard)?;

    // The subject may have just been given this id in another context, where the id means a different schema.
    let is_uncertain = searches_other_contexts(&call, key) && version.subject != call.subject;
    if is_uncertain || is_reformatted(&version.schema.content, query) {
        return None;
    }

    respond(state, key, version, view, query, guard).ok()
}

/// A schema is returned only if the client can see one of its subjects. Any other schema is reported as missing.
pub(super) fn get(
    state: &State,
    key: SchemaKey,
    view: SchemaView,
    query: &Query,
    guard: Guard<'_>,
) -> ApiResult<Response> {
    let call = call_for_subject(state, query, guard);
    let near = find_in_requested_context(&call, key, guard);
    let found = match key {
        // A GUID identifies the same schema in every context.
        SchemaKey::Guid(_) => near.or_else(|| state.contexts().find_map(|(_, it)| find_in_context(it, key, guard))),
        SchemaKey::Id(_) if searches_other_contexts(&call, key) => near
            .filter(|version| version.subject == call.subject)
            .or_else(|| state.contexts().find_map(|(_, it)| find_in_subject(it, &call.subject.name, key, guard)))
            .or(near),
        SchemaKey::Id(_) => near,
    };

    let version = found.ok_or_else(|| {
        if let Some(hidden) = find_in_requested_context(&call, key, Guard(None)) {
            // The schema exists, but the client may not see it. Run the permission check only to record the denial in
            // the audit log. The client still gets "not found".
            drop(guard.check_read(&hidden.subject));
        }

        Code::SchemaNotFound.with(match key {
            SchemaKey::Id(id) => format!("Schema {id} not found"),
            SchemaKey::Guid(guid) => format!("Schema {guid} not found"),
        })
    })?;
    respond(state, key, version, view, query, guard)
}

/// Finds a schema in the context that the `subject` parameter names. That parameter also selects which of the schema's
/// versions is reported, but is not a filter.
fn find_in_requested_context<'a>(call: &Call<'a>, key: SchemaKey, guard: Guard<'_>) -> Option<&'a Version> {
    let context = call.state.context(&call.subject.context)?;
    find_in_subject(context, &call.subject.name, key, guard).or_else(|| find_in_context(context, key, guard))
}

/// Returns whether the request gives an id and a subject, but no context. Ids are per context, so the id then means
/// the schema that a subject of that name has, in whichever context. Only if none has it do other subjects count.
fn searches_other_contexts(call: &Call<'_>, key: SchemaKey) -> bool {
    matches!(key, SchemaKey::Id(_)) && !call.is_qualified && !call.subject.is_context()
}

/// Resolves the `subject` parameter like a subject in the path.
fn call_for_subject<'a>(state: &'a State, query: &'a Query, guard: Guard<'a>) -> Call<'a> {
    Call::new(state, query.get(Parameter::SUBJECT).unwrap_or(""), query, guard)
}

/// Like [`Context::find`], among the versions that the client can see.
fn find_in_context<'a>(context: &'a Context, key: SchemaKey, guard: Guard<'_>) -> Option<&'a Version> {
    match key {
        SchemaKey::Id(id) => context.versions_with_id(id).rfind(|it| guard.can_see(&it.subject.name)),
        SchemaKey::Guid(guid) => context.versions_with_guid(guid).find(|it| guard.can_see(&it.subject.name)),
    }
}

fn find_in_subject<'a>(context: &'a Context, name: &str, key: SchemaKey, guard: Guard<'_>) -> Option<&'a Version> {
    if name.is_empty() || !guard.can_see(name) { None } else { context.subjects.get(name)?.versions_with(key).next() }
}

fn respond(
    state: &State,
    key: SchemaKey,
    version: &Version,
    view: SchemaView,
    query: &Query,
    guard: Guard<'_>,
) -> ApiResult<Response> {
    Ok(match view {
        SchemaView::Entry => {
            let entry = Entry { id: None, ..Entry::formatted(state, version, query, guard)? };
            let max_id = query.flag(Parameter::FETCH_MAX_ID).then(|| state.max_id(&version.subject.context));
            Response::json(&match key {
                SchemaKey::Id(_) => Entry { max_id, ..entry },
                SchemaKey::Guid(_) => Entry { subject: None, version: None, ..entry },
            })
        }
        SchemaView::Text => Response::text(Entry::formatted(state, version, query, guard)?.content.into_owned().text),
        SchemaView::Subjects => {
            let subjects: OrdSet<_> = uses(state, version, query, guard).into_iter().map(|it| it.subject).collect();
            Response::json(&query.page(subjects))
        }
        SchemaView::Versions => Response::json(&query.page(uses(state, version, query, guard))),
        SchemaView::Ids => Response::json(&query.page(ids(state, version.schema.guid, guard))),
    })
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct SubjectVersion<'a> {
    subject: &'a SubjectName,
    version: i32,
}

/// Returns the versions that share the id of `version`.
fn uses<'a>(state: &'a State, version: &Version, query: &Query, guard: Guard<'_>) -> OrdSet<SubjectVersion<'a>> {
    let context = state.context(&version.subject.context);
    let visibility = query.visibility();
    let versions = context.into_iter().flat_map(|context| context.versions_with_id(version.id));
    versions
        .filter(|other| other.is_visible(visibility) && guard.can_see(&other.subject.name))
        .map(|other| SubjectVersion { subject: &other.subject, version: other.number })
        .collect()
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct ContextId<'a> {
    context: &'a str,
    id: i32,
}

fn ids<'a>(state: &'a State, guid: Guid, guard: Guard<'_>) -> OrdSet<ContextId<'a>> {
    let versions = state.contexts().flat_map(|(_, context)| context.versions_with_guid(guid));
    let visible = versions.filter(|version| guard.can_see(&version.subject.name));
    visible.map(|version| ContextId { context: &version.subject.context, id: version.id }).collect()
}
