//! Keeps uncommitted changes of modern groups out of responses.
//!
//! A response that describes a group with uncommitted changes is held until the group's records are committed. If a
//! write fails or times out, the client gets COORDINATOR_NOT_AVAILABLE for each such group instead. Groups without
//! uncommitted changes are not affected.

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::ResponseBody;

use super::completion::Completion;
use super::group::Group;
use super::{GroupCoordinator, Shared};
use crate::api::Api;
use crate::context::Context;
use crate::interface::input::{Request, RequestId};

/// Which state a response may be built from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Visibility {
    Latest,
    /// Committed state only. A group with uncommitted changes is reported as unavailable.
    Committed,
}

/// A response that waits for writes.
#[derive(Debug)]
pub(super) struct DeferredRead {
    response: ResponseBody,
    /// The response to send instead if a write fails. The first failure moves it into `response`.
    fallback: Option<ResponseBody>,
}

impl GroupCoordinator {
    /// Looks up a group for a response.
    pub(super) fn group(
        &self,
        id: &str,
        visibility: Visibility,
        cx: &Context<'_>,
    ) -> Result<Option<&Group>, ErrorCode> {
        let (_, shard) = self.find(id, cx.image).map_err(|code| cx.coordinator_error(code))?;
        let group = shard.groups.get(id);
        if visibility == Visibility::Committed && group.is_some_and(|group| group.uncommitted_changes > 0) {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        Ok(group)
    }

    /// Builds a response now, and sends it once the current state of `groups` is committed. If any of the groups has
    /// uncommitted changes, `build` is called a second time with `Visibility::Committed`. That second response is the
    /// fallback in case a write fails.
    pub(super) fn respond_when_committed<'a>(
        &mut self,
        request: RequestId,
        groups: impl IntoIterator<Item = &'a str>,
        build: impl Fn(&Self, Visibility, &Context<'_>) -> ResponseBody,
        cx: &mut Context<'_>,
    ) {
        let uncommitted_log = |id| {
            let (log, shard) = self.find(id, cx.image).ok()?;
            (shard.groups.get(id)?.uncommitted_changes > 0).then_some(log)
        };

        let logs: OrdSet<LogId> = groups.into_iter().filter_map(uncommitted_log).collect();
        let fallback = (!logs.is_empty()).then(|| build(self, Visibility::Committed, cx));
        let read = DeferredRead { response: build(self, Visibility::Latest, cx), fallback };
        if let Some(read) = self.shared.reads.insert(request, read, logs.len()) {
            cx.respond(request, read.response);
        }

        for log in logs {
            self.execute_on(log, cx, |groups, cx| groups.after_pending_writes(Completion::Read(request), cx))
                .expect("the shard was active a moment ago");
        }
    }

    /// Fails a request with `code`. The error may result from uncommitted changes, so the response waits until the
    /// group's current state is committed.
    pub(super) fn reject<A: Api>(
        &mut self,
        request: &Request,
        body: &A,
        group_id: &str,
        code: ErrorCode,
        cx: &mut Context<'_>,
    ) {
        let code = cx.coordinator_error(code);
        let build = |_: &Self, visibility, _: &Context<'_>| {
            let code = if visibility == Visibility::Latest { code } else { ErrorCode::CoordinatorNotAvailable };
            body.error_response(request.version, &code.into()).into()
        };
        self.respond_when_committed(request.id, [group_id], build, cx);
    }
}

impl Shared {
    /// Called for a deferred response when the pending writes of one shard have been committed or have failed.
    pub(super) fn on_read_confirmed(
        &mut self,
        request: RequestId,
        result: Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let record = |read: &mut DeferredRead| {
            if result.is_err()
                && let Some(fallback) = read.fallback.take()
            {
                read.response = fallback;
            }
        };

        if let Some(read) = self.reads.add_result(&request, record) {
            cx.respond(request, read.response);
        }
    }
}
