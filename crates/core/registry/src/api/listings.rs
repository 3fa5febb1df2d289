//! Lists subjects, versions and schemas.

use std::ops::Bound;

use ottla_collections::{OrdMap, Order as _};

use super::Call;
use super::entry::Entry;
use crate::access::Guard;
use crate::error::{ApiError, ApiResult, Code};
use crate::request::{Parameter, Query};
use crate::response::{Response, to_json};
use crate::state::{State, Subject, Visibility};
use crate::subject::{SubjectName, split_context};

/// The start of a `subjectPrefix` that matches in every context.
const ANY_CONTEXT: &str = ":*:";
/// The maximum size of a `GET /schemas` response. The response repeats a schema for each version that uses it.
const MAX_LISTING_BYTES: usize = 128 << 20;

/// `GET /subjects`
pub(super) fn subjects(state: &State, query: &Query, guard: Guard<'_>) -> Response {
    let is_deleted_only = query.flag(Parameter::DELETED_ONLY);
    let visibility = if is_deleted_only { Visibility::All } else { query.visibility() };
    let mut names: Vec<String> = Selection::new(query, ANY_CONTEXT)
        .subjects(state, guard)
        .into_iter()
        .filter(|subject| !is_deleted_only || subject.latest(Visibility::Live).is_none())
        .filter_map(|subject| subject.latest(visibility))
        .map(|version| version.subject.to_string())
        .collect();

    names.order();
    Response::json(&query.page(names))
}

/// `GET /schemas`
pub(super) fn schemas(state: &State, query: &Query, guard: Guard<'_>) -> ApiResult<Response> {
    let visibility = query.visibility();
    let selection = Selection::new(query, "");
    let mut subjects = selection.subjects(state, guard);

    let mut aliases = OrdMap::<SubjectName, Vec<&SubjectName>>::new();
    if query.flag(Parameter::ALIASES) {
        let selected = state.aliases().filter(|(alias, _)| selection.contains(alias) && guard.can_see(&alias.name));
        selected.for_each(|(alias, target)| aliases.entry(target).or_default().push(alias));
        let others = aliases.keys().filter(|target| !selection.contains(target) && guard.can_see(&target.name));
        subjects.extend(others.filter_map(|target| state.subject(target)));
    }

    let is_latest_only = query.flag(Parameter::LATEST_ONLY);
    let rule_type = query.get(Parameter::RULE_TYPE);

    let versions = subjects.into_iter().flat_map(|subject| {
        if is_latest_only { Vec::from_iter(subject.latest(visibility)) } else { subject.versions(visibility).collect() }
    });
    let versions = query.page(versions.filter(|version| {
        rule_type.is_none_or(|wanted| version.schema.content.rule_set.as_ref().is_some_and(|it| it.has_type(wanted)))
    }));

    let mut body = String::from("[");
    for (index, version) in versions.into_iter().enumerate() {
        if index > 0 {
            body.push(',');
        }

        body.push_str(&to_json(&Entry {
            aliases: aliases.get(&version.subject).map(Vec::as_slice),
            ..Entry::stored(version)
        }));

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
    let is_deleted_only = call.query.flag(Parameter::DELETED_ONLY);
    let is_negated = call.query.flag(Parameter::DELETED_AS_NEGATIVE);
    let visibility = if is_deleted_only || is_negated { Visibility::All } else { call.query.visibility() };
    let versions = call.state.versions(&call.subject, visibility);
    if versions.is_empty() {
        return Err(ApiError::subject_not_found(&call.subject));
    }

    let numbers = versions
        .into_iter()
        .filter(|version| version.is_deleted || !is_deleted_only)
        .map(|version| if version.is_deleted && is_negated { version.number.saturating_neg() } else { version.number });
    Ok(Response::json(&call.query.page(numbers)))
}

/// The subject names that `subjectPrefix` selects.
struct Selection<'a> {
    /// `None` selects all contexts.
    context: Option<&'a str>,
    prefix: &'a str,
}

impl<'a> Selection<'a> {
    /// `default` applies if the parameter is absent. An empty prefix selects one whole context.
    fn new(query: &'a Query, default: &'a str) -> Self {
        let text = query.all(Parameter::SUBJECT_PREFIX).next().unwrap_or(default);
        match (text.strip_prefix(ANY_CONTEXT), split_context(text)) {
            (Some(prefix), _) => Self { context: query.path_context.as_deref(), prefix },
            (None, Some((context, prefix))) => Self { context: Some(context), prefix },
            (None, None) => Self { context: Some(query.context()), prefix: text },
        }
    }

    fn contains(&self, subject: &SubjectName) -> bool {
        self.context.is_none_or(|context| context == subject.context) && subject.name.starts_with(self.prefix)
    }

    /// Returns the selected subjects that the client can see.
    fn subjects<'s>(&self, state: &'s State, guard: Guard<'_>) -> Vec<&'s Subject> {
        let mut subjects = Vec::new();
        for (_, context) in state.contexts().filter(|(name, _)| self.context.is_none_or(|wanted| wanted == *name)) {
            let from_prefix = context.subjects.range::<str, _>((Bound::Included(self.prefix), Bound::Unbounded));
            let matching = from_prefix.take_while(|(name, _)| name.starts_with(self.prefix));
            subjects.extend(matching.filter(|(name, _)| guard.can_see(name)).map(|(_, subject)| subject));
        }
        subjects
    }
}
