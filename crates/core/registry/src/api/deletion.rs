//! Soft and permanent deletion of subjects and versions.

use super::versions::select;
use super::{Call, require_writable};
use crate::access::Guard;
use crate::batch::Batch;
use crate::decision::Decision;
use crate::error::{ApiResult, Code};
use crate::record::{Key, LogRecord};
use crate::request::{Parameter, VersionSelector};
use crate::response::Response;
use crate::state::{State, Version, Visibility};
use crate::subject::SubjectName;

/// `DELETE /subjects/{subject}`
pub(super) fn delete_subject(call: &Call<'_>) -> ApiResult<Decision> {
    let state = call.state;
    let subject = &call.subject;
    let is_permanent = call.query.flag(Parameter::PERMANENT);
    select(state, subject, VersionSelector::Latest, Visibility::All)?;

    let is_live = state.latest(subject, Visibility::Live).is_some();
    if is_permanent && is_live {
        let message = format!("Subject '{subject}' must be soft-deleted before it is deleted permanently.");
        return Err(Code::SubjectNotSoftDeleted.with(message));
    }

    if !is_permanent && !is_live {
        let message = format!("Subject '{subject}' was soft deleted. Set permanent=true to delete it permanently.");
        return Err(Code::SubjectSoftDeleted.with(message));
    }

    require_writable(state, subject)?;
    let visibility = if is_permanent { Visibility::All } else { Visibility::Live };
    let versions = state.versions(subject, visibility);
    for version in &versions {
        require_unreferenced(state, version, call.guard, |it| it.is_visible(visibility) && it.subject != *subject)?;
    }

    let mut batch = Batch::new(state);
    if is_permanent {
        remove_subject(&mut batch, subject);
    } else {
        soft_delete_subject(state, &mut batch, subject, &versions);
    }

    let numbers: Vec<i32> = versions.iter().map(|version| version.number).collect();
    batch.finish(Response::json(&numbers), "Delete some of the subject's versions one at a time, then try again.")
}

/// `DELETE /subjects/{subject}/versions/{version}`
pub(super) fn delete_version(call: &Call<'_>, selector: VersionSelector) -> ApiResult<Decision> {
    let state = call.state;
    let subject = &call.subject;
    let is_permanent = call.query.flag(Parameter::PERMANENT);
    let visibility = if is_permanent { Visibility::All } else { Visibility::Live };

    // An explicit version number can select a soft-deleted version, so that a repeated soft delete fails with
    // `VersionSoftDeleted` instead of "not found".
    let selectable = if selector == VersionSelector::Latest { visibility } else { Visibility::All };
    let version = select(state, subject, selector, selectable)?;
    let name = format!("Version {} of subject '{subject}'", version.number);
    if is_permanent && !version.is_deleted {
        let message = format!("{name} must be soft-deleted before it is deleted permanently.");
        return Err(Code::VersionNotSoftDeleted.with(message));
    }

    if !is_permanent && version.is_deleted {
        let message = format!("{name} was soft deleted. Set permanent=true to delete it permanently.");
        return Err(Code::VersionSoftDeleted.with(message));
    }

    require_writable(state, subject)?;
    require_unreferenced(state, version, call.guard, |referrer| referrer.is_visible(visibility))?;

    let mut batch = Batch::new(state);
    if !is_permanent {
        batch.soft_delete_version(version);
    } else if state.subject(subject).is_some_and(|it| it.versions(Visibility::All).nth(1).is_some()) {
        batch.remove_version(version);
    } else {
        remove_subject(&mut batch, subject);
    }

    batch.finish(Response::json(&version.number), "Delete the whole subject instead.")
}

/// Rejects the deletion of a version if another version references it. Only referrers that pass `is_blocking` count.
pub(super) fn require_unreferenced(
    state: &State,
    version: &Version,
    guard: Guard<'_>,
    is_blocking: impl Fn(&Version) -> bool,
) -> ApiResult<()> {
    let Some(referrer) = state.referrers(version).find(|&referrer| is_blocking(referrer)) else { return Ok(()) };
    let name = if guard.can_see(&referrer.subject.name) {
        format!("version {} of subject '{}'", referrer.number, referrer.subject)
    } else {
        "a version of another subject".to_owned()
    };
    Err(Code::StillReferenced.with(format!(
        "Version {} of subject '{}' is referenced by {name}. Delete that version {}first.",
        version.number,
        version.subject,
        if referrer.is_deleted { "permanently " } else { "" }
    )))
}

fn soft_delete_subject(state: &State, batch: &mut Batch<'_>, subject: &SubjectName, live: &[&Version]) {
    // A soft-deleted version counts as purged if its record precedes a `CLEAR_SUBJECT` record. To keep such versions,
    // write their records again at the end of the log.
    for version in live.iter().filter(|version| state.precedes_clear(version)) {
        batch.soft_delete_version(version);
    }

    // This `DELETE_SUBJECT` record supersedes the subject's previous one, so it must also cover the versions that are
    // already deleted or purged.
    if let Some((&highest, _)) = state.subject(subject).and_then(|subject| subject.records.last_key_value()) {
        batch.push(LogRecord::delete_subject(subject, highest));
    }
}

fn remove_subject(batch: &mut Batch<'_>, subject: &SubjectName) {
    batch.remove_versions(subject);
    // Keep the settings if the subject name is empty, because they belong to the whole context. Another registry may
    // have stored versions under that name.
    if !subject.is_context() {
        batch.remove(&Key::Config(subject.clone()));
        batch.remove(&Key::Mode(subject.clone()));
    }
}
