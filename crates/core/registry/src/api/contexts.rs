//! Lists and deletes contexts, and skips their ids.

use ottla_collections::OrdSet;

use super::{require_valid_name, require_writable};
use crate::access::Guard;
use crate::batch::Batch;
use crate::decision::Decision;
use crate::error::{ApiResult, Code};
use crate::issued_ids::IssuedSchemaIds;
use crate::record::{Key, LogRecord};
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

/// Continues far above the ids that another registry has issued, as after a restore. Repeating it changes nothing.
pub(super) fn skip_ids(state: &State, name: &str, max_id: i32) -> ApiResult<Decision> {
    require_valid_name(state, &SubjectName::of_context(name))?;
    let mut issued = IssuedSchemaIds::default();
    issued.add_id(name.to_owned(), max_id);

    let mut batch = Batch::new(state);
    for (context, last_skipped) in &issued.skipped() {
        if state.next_id(context).is_some_and(|next| next <= *last_skipped) {
            batch.push(LogRecord::max_id(context, *last_skipped));
        }
    }

    batch.finish(Response::text("{}".to_owned()), "Use a shorter name for the context.")
}
