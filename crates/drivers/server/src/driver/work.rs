//! The effects of a step, grouped by executor.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_engine::Input;
use ottla_engine::effect::{CheckJob, Deferred, Denial, Response};
use ottla_protocol::ids::LogId;
use ottla_runtime::disk::LogQueue;
use ottla_storage_api::log::{DiskJob, Ticket};
use ottla_storage_api::remote::RemoteJob;

use super::{NodeState, Responder};
use crate::peers::Queue;

/// Effects to execute after the core lock is released. Ordered disk jobs are already in their log queues.
#[derive(Debug, Default)]
pub(super) struct Work {
    /// Responses to deliver.
    pub(super) responses: Vec<(Box<dyn Responder>, Response)>,
    /// Responses to build on this thread and then deliver.
    pub(super) unbuilt_responses: Vec<(Box<dyn Responder>, Deferred<Response>)>,
    /// Responses to build on a pool and then deliver.
    pub(super) deferred_responses: Vec<(Box<dyn Responder>, Deferred<Response>)>,
    /// Snapshots to encode, and plans to compute.
    pub(super) computations: Vec<Deferred<Input>>,
    /// Denials to write to the audit log.
    pub(super) denials: Vec<Denial>,
    /// Records to validate.
    pub(super) checks: Vec<(Ticket, Vec<CheckJob>)>,
    /// Jobs that may run in any order.
    pub(super) jobs: Vec<DiskJob>,
    /// Jobs on remote storage.
    pub(super) remote_jobs: Vec<(Ticket, RemoteJob)>,
    /// Peer queues that received a call and must be woken.
    pub(super) calls: Vec<Arc<Queue>>,
    /// The log queues that this thread owns.
    pub(super) log_queues: Vec<Arc<LogQueue>>,
    /// The disk jobs that other threads have left to this one.
    pub(super) handed_over: Vec<Batch>,
    /// The node's new state, if it changed.
    pub(super) state: Option<NodeState>,
}

/// Jobs that one thread runs in order.
#[derive(Debug)]
pub(super) struct Batch {
    pub(super) jobs: VecDeque<DiskJob>,
    /// The queue that they were taken from, if they are ordered. The thread owns it until the jobs are reported.
    pub(super) log_queue: Option<Arc<LogQueue>>,
    /// The index of their log directory, if they have only one.
    pub(super) log_dir: Option<usize>,
}

impl Batch {
    /// Returns whether the jobs may wait behind those of other logs in their log directory. Neither a read nor the
    /// metadata log may, because they can go on while the kernel holds back the writer of another file.
    pub(super) fn may_wait_for_others(&self) -> bool {
        self.jobs.iter().all(|job| job.ordering_key().is_some_and(|log| log != LogId::METADATA))
    }
}
