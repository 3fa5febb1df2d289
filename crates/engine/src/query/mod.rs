//! Questions about logs: where an offset is, where an epoch ends, what the folders hold, which producers write; and
//! DeleteRecords, which moves a log's start.
//!
//! Each request is answered once its last partition is. What must ask the disk waits here, as data.

mod alter_log_dirs;
mod delete_records;
mod leader_epoch;
mod list_offsets;
mod log_dirs;
mod producers;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{DiskJob, FolderUsage, LogId, OffsetFound, StorageFault, Ticket};
use ottla_protocol::messages::{AlterReplicaLogDirsRequest, DescribeLogDirsRequest, ResponseBody};

use crate::context::Context;
use crate::input::RequestId;
use crate::replica::Replicas;

pub(crate) use alter_log_dirs::reject_replica_moves;
pub(crate) use leader_epoch::{DEBUGGING_REPLICA_ID, offset_for_leader_epoch};
pub(crate) use producers::describe_producers;

use list_offsets::Search;

/// A request that waits for the disk.
#[derive(Debug)]
struct Waiting {
    body: ResponseBody,
    /// How many of its partitions are not answered yet.
    open: usize,
}

/// A request that needs the state of the log directories.
#[derive(Debug)]
pub(crate) enum LogDirsRequest {
    Describe(DescribeLogDirsRequest),
    Alter(AlterReplicaLogDirsRequest),
}

/// The place of a partition in a response: topic, partition.
type Place = (usize, usize);

/// Every question that waits for the disk.
#[derive(Debug, Default)]
pub(crate) struct Queries {
    waiting: BTreeMap<RequestId, Waiting>,
    searches: BTreeMap<Ticket, (RequestId, Search)>,
    /// Moves of each log's start that the disk has not done yet, in the order asked for, with the new start.
    start_moves: BTreeMap<LogId, VecDeque<(Offset, RequestId, Place)>>,
    /// Moves that some follower has not made yet, with the new start.
    behind: BTreeMap<LogId, Vec<(Offset, RequestId, Place)>>,
    folders: BTreeMap<Ticket, (RequestId, LogDirsRequest)>,
}

impl Queries {
    /// The disk reports a search by time.
    pub(crate) fn offset_found(
        &mut self,
        ticket: Ticket,
        result: Result<Option<OffsetFound>, StorageFault>,
        cx: &mut Context<'_>,
    ) {
        let Some((id, search)) = self.searches.remove(&ticket) else { return };
        if let Some(Waiting { body: ResponseBody::ListOffsets(response), .. }) = self.waiting.get_mut(&id) {
            search.answer(result, response);
        }
        self.answered(id, cx);
    }

    /// The disk reports that a log's start moved, or that it could not. `lowest`: the lowest start among the log's replicas.
    ///
    /// The report may be about a move that nobody waits for: a follower makes those of its leader, and may lead by now.
    pub(crate) fn start_moved(
        &mut self,
        log: LogId,
        result: Result<Offset, ErrorCode>,
        lowest: Offset,
        cx: &mut Context<'_>,
    ) {
        let Some(moves) = self.start_moves.get_mut(&log) else { return };
        let is_anothers = |(wanted, ..): &(Offset, RequestId, Place)| result.is_ok_and(|to| to < *wanted);
        if moves.front().is_some_and(is_anothers) {
            return;
        }
        let Some((_, id, place)) = moves.pop_front() else { return };
        if moves.is_empty() {
            self.start_moves.remove(&log);
        }
        match result {
            Ok(to) if to > lowest => self.behind.entry(log).or_default().push((to, id, place)),
            result => self.delete_answered(id, place, result, cx),
        }
    }

    /// A log is gone: nothing that waits for its start will be reported.
    pub(crate) fn log_gone(&mut self, log: LogId, code: ErrorCode, cx: &mut Context<'_>) {
        let behind = self.behind.remove(&log).unwrap_or_default();
        for (_, id, place) in self.start_moves.remove(&log).unwrap_or_default().into_iter().chain(behind) {
            self.delete_answered(id, place, Err(code), cx);
        }
    }

    fn delete_answered(
        &mut self,
        id: RequestId,
        place: Place,
        result: Result<Offset, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        if let Some(Waiting { body: ResponseBody::DeleteRecords(response), .. }) = self.waiting.get_mut(&id) {
            delete_records::answer(response, place, result);
        }
        self.answered(id, cx);
    }

    /// The disk reports what the folders hold.
    pub(crate) fn folders_described(
        &mut self,
        ticket: Ticket,
        folders: Vec<FolderUsage>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let Some((id, request)) = self.folders.remove(&ticket) else { return };
        let response = match request {
            LogDirsRequest::Describe(request) => log_dirs::answer(&request, folders, cx.image).into(),
            LogDirsRequest::Alter(request) => alter_log_dirs::respond(id, &request, &folders, replicas, cx).into(),
        };
        cx.respond(id, response);
    }

    /// Serves a request once the storage has described the log directories (KIP-113, KIP-827).
    pub(crate) fn log_dirs(&mut self, id: RequestId, body: LogDirsRequest, cx: &mut Context<'_>) {
        let ticket = cx.tickets.next();
        self.folders.insert(ticket, (id, body));
        cx.effects.push(crate::Effect::Disk(DiskJob::DescribeFolders(ticket)));
    }

    /// The client is gone.
    pub(crate) fn forget(&mut self, id: RequestId) {
        self.waiting.remove(&id);
    }

    /// Waits for so many partitions; answers at once if there are none.
    fn wait(&mut self, id: RequestId, body: ResponseBody, open: usize, cx: &mut Context<'_>) {
        if open == 0 {
            cx.respond(id, body);
        } else {
            self.waiting.insert(id, Waiting { body, open });
        }
    }

    fn answered(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let Some(waiting) = self.waiting.get_mut(&id) else { return };
        waiting.open -= 1;
        if waiting.open == 0
            && let Some(Waiting { body, .. }) = self.waiting.remove(&id)
        {
            cx.respond(id, body);
        }
    }
}
