//! Connects the moves between log directories to the storage, the controller and the clients' requests.

use alloc::vec::Vec;

use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{LogDirUsage, MoveReport, StorageError, Ticket};

use super::Broker;
use crate::context::Context;
use crate::partitions::query::{self, LogDirsRequest};

impl Broker {
    /// Completes a DescribeLogDirs or AlterReplicaLogDirs request with the state of the log directories.
    pub(super) fn on_log_dirs_described(&mut self, ticket: Ticket, dirs: Vec<LogDirUsage>, cx: &mut Context<'_>) {
        let Some((id, request)) = self.queries.take_log_dirs_request(ticket) else { return };
        let replicas = &self.shared.replicas;
        let cordoned = self.log_dirs.cordoned(cx).unwrap_or_default();
        let response = match request {
            LogDirsRequest::Describe(request) => query::describe_log_dirs(
                &request,
                dirs,
                &cordoned,
                self.moves.future_replicas(replicas),
                replicas,
                cx.image,
                cx.now.mono,
            )
            .into(),
            LogDirsRequest::Alter(request) => {
                self.moves.on_request(&request, &dirs, &cordoned, &self.shared, cx).into()
            }
        };

        cx.respond(id, response);
        self.continue_moves(cx);
    }

    pub(super) fn on_moved(&mut self, log: LogId, result: &Result<MoveReport, StorageError>, cx: &mut Context<'_>) {
        // If the replica's own directory has failed, the move must find the replica offline, so that it keeps the copy.
        if let Err(error) = result {
            self.on_storage_error(error, cx);
        }

        self.moves.on_job_done(log, result, &mut self.shared.replicas, cx);
        if let Ok(MoveReport::Swapped { error: Some(error), .. }) = result {
            self.on_storage_error(error, cx);
        }
        self.continue_moves(cx);
    }

    /// Lets a log's move react to the state of its replica.
    pub(super) fn advance_move(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.moves.advance(log, &self.shared.replicas, cx);
        self.continue_moves(cx);
    }

    /// Sends the directory assignments and starts the disk jobs that the moves are waiting for. Like Apache Kafka by
    /// default, it runs as many jobs as there are log directories.
    pub(super) fn continue_moves(&mut self, cx: &mut Context<'_>) {
        let unreported = self.moves.take_unreported();
        if !unreported.is_empty() {
            unreported.into_iter().for_each(|log| self.dir_assignments.queue(log));
            self.withdrawals().send_assignments(cx);
        }

        self.moves.start_jobs(self.log_dirs.online().len(), &self.shared, cx);
    }
}
