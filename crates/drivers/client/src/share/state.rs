//! The sans-IO share consumer, and the errors and commit results queued for the application.

use std::collections::{BTreeMap, VecDeque};

use ottla_client_core::{self as client_core, CommitId, Now, ShareEvent, TopicPartition};
use ottla_protocol::ErrorCode;
use tokio::sync::oneshot;
use tracing::{debug, info, warn};

use crate::consumer::Commit;
use crate::driver::{Machine, Status};
use crate::error::{ConsumeError, Error, Result};

/// The outcome of the acknowledgements between two commits, for each partition that had any.
#[derive(Debug, Clone, Default)]
#[must_use = "the acknowledgements of some partitions may have failed"]
pub struct CommitResults {
    /// `Ok` if the broker has confirmed all acknowledgements of the partition. Otherwise the first failure, and the
    /// records of the failed acknowledgements may be delivered again:
    ///
    /// - `INVALID_RECORD_STATE`: the lock had expired or was lost with its connection, or the record was already
    ///   acknowledged.
    /// - `NOT_LEADER_OR_FOLLOWER`: the partition has a new leader, which does not know the lock.
    /// - [`Error::NoResponse`]: the acknowledgements may or may not have taken effect.
    pub partitions: BTreeMap<TopicPartition, Result<()>>,
}

impl CommitResults {
    /// Succeeds if the brokers have confirmed all acknowledgements.
    ///
    /// # Errors
    /// The failure of the first partition that has one.
    pub fn into_result(self) -> Result<()> {
        self.partitions.into_values().collect()
    }
}

pub(super) struct State {
    pub(super) core: client_core::ShareConsumer,
    /// The application gets these before any further record. Duplicates are merged.
    pub(super) errors: VecDeque<ConsumeError>,
    commits: BTreeMap<CommitId, oneshot::Sender<Result<CommitResults>>>,
}

impl State {
    pub(super) const fn new(core: client_core::ShareConsumer) -> Self {
        Self { core, errors: VecDeque::new(), commits: BTreeMap::new() }
    }

    pub(super) fn await_commit(&mut self, id: CommitId) -> Commit<CommitResults> {
        let (sender, commit) = Commit::pending();
        self.commits.insert(id, sender);
        commit
    }

    fn handle(&mut self, event: ShareEvent, status: &Status) {
        match event {
            ShareEvent::Joined { member_id, epoch } => info!(member_id, epoch, "Joined the share group"),
            ShareEvent::Assigned { partitions } => debug!(?partitions, "The assignment has changed"),
            ShareEvent::Acknowledged { result: Ok(()), .. } => {}
            ShareEvent::Acknowledged { partition, records, result: Err(error) } => {
                warn!(%partition, count = records.len(), error = error.name(), "Acknowledgements failed");
            }
            ShareEvent::Committed { commit, results } => {
                let explained = results.into_iter().map(|(partition, result)| {
                    let result = result.map_err(|code| explain(&partition, code, status));
                    (partition, result)
                });
                if let Some(sender) = self.commits.remove(&commit) {
                    // The application may have dropped the future. The failures are already logged.
                    _ = sender.send(Ok(CommitResults { partitions: explained.collect() }));
                }
            }
            ShareEvent::TopicUnavailable { topic, error } => self.report(crate::error::unavailable_topic(topic, error)),
            ShareEvent::Error { partition, error: code } => self.report(Some(match partition {
                Some(partition) => ConsumeError::Partition { partition, code },
                None => ConsumeError::Group { group: self.core.config().group_id.clone(), code },
            })),
        }
    }

    fn report(&mut self, error: Option<ConsumeError>) {
        let new = error.filter(|it| !self.errors.contains(it));
        self.errors.extend(new);
    }
}

impl Machine for State {
    type Core = client_core::ShareConsumer;

    fn core(&mut self) -> &mut Self::Core {
        &mut self.core
    }

    fn dispatch(&mut self, status: &Status) -> bool {
        let error_count = self.errors.len();
        while let Some(event) = self.core.poll_event() {
            self.handle(event, status);
        }
        self.errors.len() > error_count
    }

    fn close(&mut self, now: Now) {
        self.core.close(now);
    }

    fn is_closed(&self) -> bool {
        self.core.is_closed()
    }

    fn abandon(&mut self) {
        self.commits.clear();
    }
}

fn explain(partition: &TopicPartition, code: ErrorCode, status: &Status) -> Error {
    if matches!(code, ErrorCode::NetworkException | ErrorCode::RequestTimedOut) {
        return Error::NoResponse { code, connection: status.connection_error() };
    }

    let cause =
        if code == ErrorCode::InvalidRecordState { ", because a record was not locked for this member" } else { "" };
    Error::Broker { code, message: Some(format!("acknowledgements for {partition} failed{cause}")) }
}
