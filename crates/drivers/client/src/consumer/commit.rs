//! Explicit offset commits.

use std::pin::Pin;
use std::task::{Context, Poll};

use ottla_client_core::PartitionOffset;
use tokio::sync::oneshot;

use super::Consumer;
use crate::error::{Error, Result};

/// The outcome of a commit. The commit proceeds whether or not this future is polled. If the future is dropped, a
/// failed commit is only logged.
///
/// # Errors
/// A commit of offsets fails with:
/// - [`Error::TimedOut`] after `default.api.timeout.ms`. The coordinator may still have stored the offsets.
/// - `UNKNOWN_MEMBER_ID`, `ILLEGAL_GENERATION`, `FENCED_MEMBER_EPOCH` or `REBALANCE_IN_PROGRESS` if the group is
///   rebalancing or has rebalanced. Another member may then receive the records again. Keep receiving, and the consumer
///   rejoins.
/// - [`Error::InvalidArgument`] without a `group.id`.
#[derive(Debug)]
pub struct Commit<T = ()>(oneshot::Receiver<Result<T>>);

impl<T> Commit<T> {
    pub(crate) fn pending() -> (oneshot::Sender<Result<T>>, Self) {
        let (sender, receiver) = oneshot::channel();
        (sender, Self(receiver))
    }
}

impl Commit {
    fn failed(error: Error) -> Self {
        let (sender, commit) = Self::pending();
        sender.send(Err(error)).expect("the receiver is in scope");
        commit
    }
}

impl<T> Future for Commit<T> {
    type Output = Result<T>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<T>> {
        Pin::new(&mut self.0).poll(cx).map(|result| result.unwrap_or(Err(Error::Closed)))
    }
}

impl Consumer {
    /// Commits the [positions](Self::positions), which cover every record that the application has received. Commits
    /// reach the coordinator in the order of the calls.
    pub fn commit(&mut self) -> Commit {
        self.driver.with(|state, now| {
            let id = state.core.commit(now);
            state.await_commit(id)
        })
    }

    /// Commits the given offsets. Use this method if records are processed in other tasks, because the positions are
    /// then ahead of the finished work. In that case, also turn [`auto_commit`](super::ConsumerBuilder::auto_commit)
    /// off.
    ///
    /// The commit fails if an offset is negative or its partition is not assigned.
    ///
    /// ```no_run
    /// # async fn example(mut consumer: ottla_client::Consumer) -> ottla_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// consumer.commit_offsets([record.next_offset()]).await?;
    /// # Ok(()) }
    /// ```
    pub fn commit_offsets(&mut self, offsets: impl IntoIterator<Item = PartitionOffset>) -> Commit {
        let offsets: Vec<_> = offsets.into_iter().collect();
        self.driver.with(|state, now| match state.core.commit_offsets(now, &offsets) {
            Some(id) => state.await_commit(id),
            None => Commit::failed(state.explain_rejection(offsets.iter().map(|it| &it.partition))),
        })
    }
}
