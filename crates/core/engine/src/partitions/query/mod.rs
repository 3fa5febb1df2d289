//! Requests that inspect logs (ListOffsets, OffsetForLeaderEpoch, DescribeLogDirs, DescribeProducers), plus
//! DeleteRecords.
//!
//! A request that needs the disk is parked here until all its partitions have a result.

mod delete_records;
mod forecast;
mod leader_epoch;
mod list_offsets;
mod log_dirs;
mod producers;

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::{AlterReplicaLogDirsRequest, DescribeLogDirsRequest, ResponseBody};
use ottla_storage_api::log::{DiskJob, StorageError, Ticket, TimestampAndOffset};

use crate::context::{Context, PartialResponses, Timer};
use crate::interface::input::RequestId;
use crate::primitives::time::Mono;
use crate::replica::Replicas;

pub(crate) use leader_epoch::offset_for_leader_epoch;
pub(crate) use log_dirs::{FutureReplica, describe_log_dirs};
pub(crate) use producers::describe_producers;

use delete_records::Deletion;
use forecast::PendingForecast;
use list_offsets::Search;

/// A partly built response that waits for the disk or for followers.
#[derive(Debug)]
struct PendingQuery {
    body: ResponseBody,
    /// When the request times out.
    deadline: Option<Mono>,
}

/// A request that needs the state of the log directories.
#[derive(Debug)]
pub(crate) enum LogDirsRequest {
    Describe(DescribeLogDirsRequest),
    Alter(AlterReplicaLogDirsRequest),
}

/// The position of an entry in a response: the index in the topic list, then in the partition list.
type ResponseIndex = (usize, usize);

/// All parked queries.
#[derive(Debug, Default)]
pub(crate) struct Queries {
    waiting: PartialResponses<RequestId, PendingQuery>,
    searches: OrdMap<Ticket, (RequestId, Search)>,
    forecasts: OrdMap<Ticket, (RequestId, Vec<PendingForecast>)>,
    /// For each log, the deletions that wait for its low watermark.
    deletions: OrdMap<LogId, Vec<Deletion>>,
    log_dir_requests: OrdMap<Ticket, (RequestId, LogDirsRequest)>,
}

impl Queries {
    /// Handles the result of a timestamp lookup.
    pub(crate) fn on_offset_found(
        &mut self,
        ticket: Ticket,
        result: Result<Option<TimestampAndOffset>, StorageError>,
        cx: &mut Context<'_>,
    ) {
        self.complete_search(ticket, result.map_err(|error| list_offsets::error_code(&error)), cx);
    }

    /// Times out a request.
    pub(crate) fn on_timeout(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        self.on_delete_records_timeout(id, replicas, cx);
        self.fail_searches(|request, search| search.is_remote && request == id, ErrorCode::RequestTimedOut, cx);
    }

    /// Fails the searches that wait for remote storage, so that they do not delay a shutdown.
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        self.fail_searches(|_, search| search.is_remote, ErrorCode::NotLeaderOrFollower, cx);
    }

    /// Fails the requests that wait for a partition that this broker no longer leads. Its disk may hang, and its log
    /// may lose records that the successor keeps.
    pub(crate) fn on_leadership_lost(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.fail_deletions(log, ErrorCode::NotLeaderOrFollower, cx);
        self.fail_searches(|_, search| search.log == log, ErrorCode::NotLeaderOrFollower, cx);
    }

    fn fail_searches(
        &mut self,
        is_affected: impl Fn(RequestId, &Search) -> bool,
        code: ErrorCode,
        cx: &mut Context<'_>,
    ) {
        let affected = self.searches.iter().filter(|(_, (id, search))| is_affected(*id, search));
        for ticket in affected.map(|(ticket, _)| *ticket).collect::<Vec<_>>() {
            self.complete_search(ticket, Err(code), cx);
        }
    }

    fn complete_search(
        &mut self,
        ticket: Ticket,
        result: Result<Option<TimestampAndOffset>, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let Some((id, search)) = self.searches.remove(&ticket) else { return };
        self.complete_partition(id, cx, |body| {
            let ResponseBody::ListOffsets(response) = body else { unreachable!("only ListOffsets searches") };
            search.set_result(result, response);
        });
    }

    /// Returns the DescribeLogDirs or AlterReplicaLogDirs request for which the log directories were described.
    pub(crate) fn take_log_dirs_request(&mut self, ticket: Ticket) -> Option<(RequestId, LogDirsRequest)> {
        self.log_dir_requests.remove(&ticket)
    }

    /// Serves a request once the storage has described the log directories (KIP-113, KIP-827).
    pub(crate) fn log_dirs(&mut self, id: RequestId, body: LogDirsRequest, cx: &mut Context<'_>) {
        let ticket = cx.tickets.next();
        self.log_dir_requests.insert(ticket, (id, body));
        cx.effects.push(crate::Effect::Disk(DiskJob::DescribeLogDirs(ticket)));
    }

    /// Drops the request of a disconnected client.
    pub(crate) fn forget(&mut self, id: RequestId, cx: &mut Context<'_>) {
        if let Some(query) = self.waiting.remove(&id) {
            query.cancel_timer(id, cx);
        }
    }

    /// Parks a response until `remaining` partitions have a result. Responds immediately if `remaining` is zero.
    fn wait(
        &mut self,
        id: RequestId,
        body: ResponseBody,
        remaining: usize,
        deadline: Option<Mono>,
        cx: &mut Context<'_>,
    ) {
        if let Some(query) = self.waiting.insert(id, PendingQuery { body, deadline }, remaining) {
            cx.respond(id, query.body);
        } else if let Some(deadline) = deadline {
            cx.timers.set(deadline, Timer::Query(id));
        }
    }

    /// Records the result of one partition, and responds after the last one.
    fn complete_partition(&mut self, id: RequestId, cx: &mut Context<'_>, record: impl FnOnce(&mut ResponseBody)) {
        if let Some(query) = self.waiting.add_result(&id, |query| record(&mut query.body)) {
            query.cancel_timer(id, cx);
            cx.respond(id, query.body);
        }
    }
}

impl PendingQuery {
    fn cancel_timer(&self, id: RequestId, cx: &mut Context<'_>) {
        if let Some(deadline) = self.deadline {
            cx.timers.cancel(deadline, Timer::Query(id));
        }
    }
}
