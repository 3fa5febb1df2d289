//! Reads and changes the config and the mode of a subject or a context.

use serde::Serialize;

use super::deletion::require_unreferenced;
use super::{describe, require_valid_name, require_writable};
use crate::access::Guard;
use crate::batch::Batch;
use crate::config::{Config, ConfigUpdate, Mode};
use crate::decision::Decision;
use crate::error::{ApiError, ApiResult, Code};
use crate::node::NodeSettings;
use crate::record::{Key, LogRecord};
use crate::request::{Parameter, Query};
use crate::response::Response;
use crate::state::{State, Subject, Visibility};
use crate::subject::SubjectName;

const SHORTEN: &str = "Use shorter names and values.";

/// `GET /config[/{scope}]`
pub(super) fn get_config(
    state: &State,
    node: &NodeSettings,
    scope: &SubjectName,
    query: &Query,
) -> ApiResult<Response> {
    if state.own_config(scope).is_none() && !shows_inherited(scope, query) {
        return Err(Code::ConfigNotFound.with(format!("{} has no config of its own.", describe(scope))));
    }
    Ok(config_response(node, state.config(scope)))
}

/// `PUT /config[/{scope}]`
pub(super) fn update_config(state: &State, scope: &SubjectName, update: &ConfigUpdate) -> ApiResult<Decision> {
    require_valid_name(state, scope)?;
    let old = state.own_config(scope);
    let new = update.apply(old.unwrap_or(&Config::default()))?;
    require_writable(state, scope)?;

    let mut batch = Batch::new(state);
    if old != Some(&new) {
        batch.push(LogRecord::config(scope, &new));
    }

    batch.finish(Response::json(&ConfigUpdate::body_of(&new)), SHORTEN)
}

/// `DELETE /config[/{scope}]`
pub(super) fn delete_config(state: &State, node: &NodeSettings, scope: &SubjectName) -> ApiResult<Decision> {
    if state.own_config(scope).is_none() && !scope.is_top_level() {
        return Err(ApiError::subject_not_found(scope));
    }

    require_writable(state, scope)?;
    let mut batch = Batch::new(state);
    batch.remove(&Key::Config(scope.clone()));
    batch.finish(config_response(node, state.config(scope)), SHORTEN)
}

/// `GET /mode[/{scope}]`
pub(super) fn get_mode(state: &State, scope: &SubjectName, query: &Query) -> ApiResult<Response> {
    let mode = if shows_inherited(scope, query) { Some(state.mode(scope)) } else { state.own_mode(scope) };
    let not_found = || Code::ModeNotFound.with(format!("{} has no mode of its own.", describe(scope)));
    Ok(mode_response(Some(mode.ok_or_else(not_found)?)))
}

/// `PUT /mode[/{scope}]`
pub(super) fn set_mode(state: &State, scope: &SubjectName, mode: Option<Mode>, query: &Query) -> ApiResult<Decision> {
    require_valid_name(state, scope)?;
    if mode == Some(Mode::Forward) && !scope.is_global() {
        return Err(Code::InvalidMode.with("Only the global context, :.__GLOBAL:, can have the mode FORWARD."));
    }

    let mut batch = Batch::new(state);
    if mode.is_none() {
        batch.remove(&Key::Mode(scope.clone()));
    }

    if let Some(mode) = mode.filter(|&mode| state.own_mode(scope) != Some(mode)) {
        if mode == Mode::Import && state.mode(scope) != Mode::Import && !query.flag(Parameter::FORCE) {
            purge_for_import(state, &mut batch, scope)?;
        }
        batch.push(LogRecord::mode(scope, mode));
    }

    let remedy = "Delete the soft-deleted subjects permanently first, or set force=true to keep them.";
    batch.finish(mode_response(mode), remedy)
}

/// `DELETE /mode[/{scope}]`
pub(super) fn delete_mode(state: &State, scope: &SubjectName, query: &Query) -> ApiResult<Decision> {
    let is_recursive = query.flag(Parameter::RECURSIVE);
    let old = state.own_mode(scope).or_else(|| scope.is_top_level().then(|| state.mode(scope)));
    if old.is_none() && !is_recursive {
        return Err(ApiError::subject_not_found(scope));
    }

    let mut batch = Batch::new(state);
    batch.remove(&Key::Mode(scope.clone()));

    if is_recursive {
        for subject in state.scopes_with_mode().filter(|&other| other != scope && scope.contains(other)) {
            batch.remove(&Key::Mode(subject.clone()));
        }
    }

    batch.finish(mode_response(old), "Delete the modes of some subjects one at a time, then try again.")
}

/// Removes the soft-deleted versions of `scope`, a subject or a context. The scope must have no live versions.
///
/// It writes tombstones rather than `CLEAR_SUBJECT`, which would leave the purged records in the log forever.
fn purge_for_import<'a>(state: &'a State, batch: &mut Batch<'a>, scope: &SubjectName) -> ApiResult<()> {
    let is_global = scope.is_global();
    let subjects: Vec<&Subject> = if scope.is_context() {
        let contexts = state.contexts().filter(|(name, _)| is_global || *name == scope.context);
        contexts.flat_map(|(_, context)| context.subjects.values()).collect()
    } else {
        state.subject(scope).into_iter().collect()
    };
    if let Some(live) = subjects.iter().find_map(|subject| subject.latest(Visibility::Live)) {
        return Err(Code::NotPermitted.with(format!(
            "Cannot import since found existing subjects, such as '{}'. Delete them, or set force=true.",
            live.subject
        )));
    }

    for subject in subjects {
        for version in subject.versions(Visibility::All) {
            // No guard is needed: an import requires `Administer`, which covers all subjects.
            require_unreferenced(state, version, Guard(None), |referrer| {
                !is_global && !scope.contains(&referrer.subject)
            })?;
        }

        if let Some(version) = subject.latest(Visibility::All) {
            batch.remove_versions(&version.subject);
        }
    }

    Ok(())
}

/// Returns whether to report the inherited setting when the scope has none of its own.
fn shows_inherited(scope: &SubjectName, query: &Query) -> bool {
    scope.is_top_level() || scope.is_global() || query.flag(Parameter::DEFAULT_TO_GLOBAL)
}

fn config_response(node: &NodeSettings, config: &Config) -> Response {
    let mut config = config.clone();
    config.compatibility_level.get_or_insert(node.default_level);
    Response::json(&config)
}

fn mode_response(mode: Option<Mode>) -> Response {
    #[derive(Serialize)]
    struct Body {
        #[serde(skip_serializing_if = "Option::is_none")]
        mode: Option<Mode>,
    }

    Response::json(&Body { mode })
}
