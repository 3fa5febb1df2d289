//! Lists and deletes contexts.

use ottla_collections::OrdSet;

use super::require_writable;
use crate::access::Guard;
use crate::batch::Batch;
use crate::decision::Decision;
use crate::error::{ApiResult, Code};
use crate::record::Key;
use crate::request::{Parameter, Query};
use crate::response::Response;
use crate::state::State;
use crate::subject::{DEFAULT_CONTEXT, SubjectName};

/// `GET /contexts`
pub(super) fn list(state: &State, query: &Query, guard: Guard<'_>) -> Response {
    let in_use = state.contexts().filter(|(name, context)| !context.is_empty() || state.is_declared(name));
    let visible =
        in_use.filter(|(_, context)| !guard.is_restricted() || context.subjects.keys().any(|it| guard.can_see(it)));
    let names: OrdSet<&str> = visible.map(|(name, _)| name).chain([DEFAULT_CONTEXT]).collect();
    let prefix = query.get(Parameter::CONTEXT_PREFIX).unwrap_or_default();
    Response::json(&query.page(names.into_iter().filter(|name| name.starts_with(prefix))))
}

/// `DELETE /contexts/{context}`. The context keeps its highest id, in case it is used again.
pub(super) fn delete(state: &State, name: &str) -> ApiResult<Decision> {
    if state.context(name).is_some_and(|context| !context.is_empty()) {
        let message = format!("Context '{name}' is not empty. Delete its subjects permanently first.");
        return Err(Code::ContextNotEmpty.with(message));
    }

    require_writable(state, &SubjectName::of_context(name))?;
    let mut batch = Batch::new(state);
    batch.remove(&Key::Context(name.to_owned()));
    batch.finish(Response::text("{}".to_owned()), "Use a shorter name.")
}
