//! The ways to receive records and events.
//!
//! A single poll removes a record from the core's buffer, advances the position and returns the record to the
//! application. That makes every method cancel-safe, and keeps commits from covering records that the application never
//! saw.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::Stream;
use ottla_client_core::ConsumerRecord;
use tokio::task::coop;

use super::Consumer;
use super::event::{ConsumerEvent, Rebalance};
use crate::error::{Error, Result};

impl Consumer {
    /// Returns the next record. Waits indefinitely for a record, even while no broker is reachable.
    ///
    /// Cancel-safe: if the future is dropped, no record is lost or committed.
    ///
    /// # Errors
    /// [`Error::Consume`] for a problem that needs attention, and [`Error::Closed`]. The consumer remains usable unless
    /// the error [is fatal](Error::is_fatal).
    pub async fn recv(&mut self) -> Result<ConsumerRecord> {
        poll_fn(|cx| self.poll_record(cx)).await
    }

    /// Waits like [`Self::recv`], then appends buffered records to `records`, up to the smaller of `limit` and
    /// `max.poll.records`. Returns the number of appended records, which is 0 only if `limit` is 0. No rebalance and no
    /// automatic commit happens between these records.
    ///
    /// # Errors
    /// See [`Self::recv`]. A call that fails appends nothing.
    pub async fn recv_many(&mut self, records: &mut Vec<ConsumerRecord>, limit: usize) -> Result<usize> {
        let before = records.len();
        while limit > 0 && records.len() == before {
            poll_fn(|cx| self.poll_receive(cx, limit, |record| records.push(record))).await?;
        }
        Ok(records.len() - before)
    }

    /// Like [`Self::recv`], but also returns the other events. Use it instead of [`Self::on_rebalance`] if a rebalance
    /// needs asynchronous work: the rebalance waits until the next call.
    ///
    /// ```no_run
    /// # async fn store(_: ottla_client::ConsumerRecord) {}
    /// # async fn flush_store() {}
    /// # async fn example(mut consumer: ottla_client::Consumer) -> ottla_client::Result<()> {
    /// use ottla_client::{ConsumerEvent, Rebalance};
    ///
    /// loop {
    ///     match consumer.recv_event().await? {
    ///         ConsumerEvent::Record(record) => store(record).await,
    ///         ConsumerEvent::Rebalance(Rebalance::Revoking(_)) => {
    ///             flush_store().await;
    ///             consumer.commit().await?;
    ///         }
    ///         _ => {}
    ///     }
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// See [`Self::recv`].
    pub async fn recv_event(&mut self) -> Result<ConsumerEvent> {
        poll_fn(|cx| self.poll_event(cx)).await
    }

    /// Sets the callback for changes of the assignment. It runs inside the methods that receive records and inside
    /// [`Self::close`], and may call the consumer, for example to seek or to start a commit.
    ///
    /// ```no_run
    /// # fn example(mut consumer: ottla_client::Consumer) {
    /// use ottla_client::{Rebalance, SeekTo};
    ///
    /// consumer.on_rebalance(|consumer, rebalance| {
    ///     if let Rebalance::Assigned(partitions) = rebalance {
    ///         let targets = partitions.iter().map(|partition| (partition.clone(), SeekTo::Earliest));
    ///         consumer.seek_all(targets).expect("the partitions are assigned");
    ///     }
    /// });
    /// # }
    /// ```
    pub fn on_rebalance(&mut self, callback: impl FnMut(&mut Self, &Rebalance) + Send + 'static) {
        self.on_rebalance = Some(Box::new(callback));
    }

    pub(super) fn run_callback(&mut self, event: &ConsumerEvent) {
        if let ConsumerEvent::Rebalance(rebalance) = event
            && let Some(mut callback) = self.on_rebalance.take()
        {
            callback(self, rebalance);
            // Put the callback back, unless it installed a new one while it ran.
            self.on_rebalance.get_or_insert(callback);
        }
    }

    fn poll_record(&mut self, cx: &mut Context<'_>) -> Poll<Result<ConsumerRecord>> {
        loop {
            if let ConsumerEvent::Record(record) = ready!(self.poll_event(cx))? {
                return Poll::Ready(Ok(record));
            }
        }
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Result<ConsumerEvent>> {
        let mut received = None;
        let notice = ready!(self.poll_receive(cx, 1, |record| received = Some(ConsumerEvent::Record(record))))?;
        Poll::Ready(Ok(notice.or(received).expect("`poll_receive` is ready only with an event or a record")))
    }

    /// Either returns an event that is not a record, or passes at least one record to `sink`.
    fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        limit: usize,
        sink: impl FnMut(ConsumerRecord),
    ) -> Poll<Result<Option<ConsumerEvent>>> {
        // Yield to the runtime periodically. Buffered records are always ready, so a receive loop could otherwise
        // starve the task that sends heartbeats.
        let budget = ready!(coop::poll_proceed(cx));
        let notice = ready!(self.driver.poll_until(cx, |state, now| match state.notices.pop_front() {
            Some(notice) => Some(Some(notice)),
            None => (state.core.receive(now, limit, sink) > 0).then_some(None),
        }));

        budget.made_progress();
        Poll::Ready(Ok(notice?.transpose()?.inspect(|event| self.run_callback(event))))
    }
}

/// Yields the results of [`Consumer::recv`]. A fatal error closes the consumer, which ends the stream.
impl Stream for Consumer {
    type Item = Result<ConsumerRecord>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_record(cx).map(|result| match result {
            Err(Error::Closed) => None,
            result => Some(result),
        })
    }
}
