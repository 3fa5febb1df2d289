//! The loop of `--share-group`, which receives, prints and accepts.
//!
//! A record is accepted only once it has been written and, for a pipe, read. Closing the consumer releases all other
//! records. That uses up one of their delivery attempts, so a pipe gets only what its reader keeps up with.

use std::collections::HashSet;
use std::time::Duration;

use ottla_client::{
    AcknowledgeType, AcknowledgementMode, AcquireMode, Commit, CommitResults, ErrorCode, ShareConsumer,
    ShareConsumerBuilder, ShareRecord, TopicPartition,
};
use ottla_operations::shell::Command;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::decoder::Decoder;
use super::pipe::{POLL_INTERVAL, SIGNAL_GRACE, Unread, WAITING_NOTE};
use super::printer::Printer;
use super::reader::{IDLE_INTERVAL, describe_assignment};
use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::interrupt::Interrupt;
use crate::units::plural;
use crate::watchdog::SILENCE_MAX;

/// A reader that empties the pipe within this time gets twice as many records next. A slower one gets one at a time.
const PROMPT_READ: Duration = Duration::from_millis(250);
/// How often a lock is renewed within its duration, while its record is in a pipe.
const RENEWALS_PER_LOCK: u32 = 3;

/// `is_limited` is whether the output may take fewer records than are available.
pub(super) fn builder(cx: &Context, group: &str, is_limited: bool, max_wait: Duration) -> Result<ShareConsumerBuilder> {
    let builder = ShareConsumer::builder("")
        .fetch_max_wait(max_wait)
        .set_all(cx.properties(ClientKind::ShareConsumer)?)
        .group_id(group)
        .acknowledgement_mode(AcknowledgementMode::Explicit);

    // A record that is acquired but not printed uses up a delivery attempt, and is archived after a few of them.
    Ok(if is_limited { builder.acquire_mode(AcquireMode::RecordLimit) } else { builder })
}

pub(super) struct ShareReader<'a> {
    cx: &'a Context,
    consumer: ShareConsumer,
    decoder: Decoder<'a>,
    printer: Printer,
    /// The records in the printer's buffer or in the pipe.
    unread: Unread<ShareRecord>,
    /// The number of records that were accepted.
    count: u64,
    /// The commit that is being awaited.
    commit: Option<Commit<CommitResults>>,
    /// The assignment that was reported last.
    assignment: Vec<TopicPartition>,
    /// The notes and connection failures that have been reported.
    reported: HashSet<String>,
}

impl<'a> ShareReader<'a> {
    pub(super) fn new(cx: &'a Context, consumer: ShareConsumer, decoder: Decoder<'a>, printer: Printer) -> Self {
        let (unread, count, commit, assignment, reported) = Default::default();
        Self { cx, consumer, decoder, printer, unread, count, commit, assignment, reported }
    }

    /// Prints records until `limit` is reached, an error occurs or a signal arrives. Then closes the consumer, which
    /// takes at most `--timeout`.
    pub(super) async fn run(mut self, limit: u64) -> Result<()> {
        let interrupt = self.cx.catch_interrupt("the latest records may be delivered again");
        let read = tokio::select! {
            result = self.read(limit, &interrupt) => result,
            signal = interrupt.wait() => Err(signal.into()),
        };

        let flushed = self.printer.await_reader(SIGNAL_GRACE).await;
        self.accept_read();
        let commits = self.commit.take().into_iter().chain([self.consumer.commit()]);

        let deadline = Instant::now() + self.cx.timeout();
        let mut accepted = Ok(());
        for commit in commits {
            accepted = accepted.and(match timeout_at(deadline, commit).await {
                Ok(results) => results.and_then(CommitResults::into_result).map_err(Error::from),
                Err(_) => Err(Error::new(Exit::TimedOut, "the broker has not responded")),
            });
        }

        // Ignore the outcome. If the member cannot leave in time, its locks and its session expire.
        _ = timeout_at(deadline, self.consumer.close()).await;

        let accepted = accepted.map_err(|error| error.context("the latest records may be delivered again"));
        let summary = format!("Consumed {}.", plural(self.count, "record"));
        if let Some(signal) = interrupt.received() {
            accepted.map_or_else(|error| self.cx.warn(error.to_string()), |()| self.cx.note(summary));
            return Err(signal.into());
        }

        read.and(flushed).and(accepted)?;
        self.cx.note(summary);
        Ok(())
    }

    /// Cancel-safe: a received record either reaches the printer and `unread`, or is released later.
    async fn read(&mut self, limit: u64, interrupt: &Interrupt) -> Result<()> {
        let mut records = Vec::new();
        let mut idle_since = Instant::now();
        let mut window = if self.printer.is_pipe() { 1 } else { u64::MAX };
        while self.count < limit {
            self.confirm().await?;
            let wanted = usize::try_from(window.min(limit - self.count)).unwrap_or(usize::MAX);
            while records.is_empty() {
                match timeout(IDLE_INTERVAL, self.consumer.recv_many(&mut records, wanted)).await {
                    Ok(received) => _ = received.map_err(explain)?,
                    Err(_) => self.idle(idle_since.elapsed())?,
                }
            }

            let received_at = Instant::now();
            let batch_size = records.len() as u64;
            for record in records.drain(..) {
                interrupt.check()?;
                let decoded = self.decoder.decode(&record).await?.expect("--share-group rejects --filter");
                let headers = self.decoder.header_formats();
                let end_bytes = self.printer.push(&record, Some(record.delivery_count), &decoded, headers)?;
                self.unread.push(end_bytes, record);

                if self.printer.is_flushed() {
                    self.accept_read();
                }
            }

            self.drain(received_at).await?;
            if self.printer.is_pipe() {
                let has_kept_up = received_at.elapsed() <= PROMPT_READ;
                window = if has_kept_up { 2 * batch_size } else { 1 };
            }
            idle_since = Instant::now();
        }

        Ok(())
    }

    /// Accepts the printed records as they are read, and keeps the locks of the others, until none is left.
    async fn drain(&mut self, received_at: Instant) -> Result<()> {
        let mut renewed_at = received_at;
        loop {
            self.printer.is_drained()?;
            self.accept_read();
            let Some(oldest) = self.unread.iter().next() else { return Ok(()) };

            if renewed_at.elapsed() >= Duration::from_millis(oldest.lock_duration_ms.into()) / RENEWALS_PER_LOCK {
                renewed_at = Instant::now();
                for record in self.unread.iter() {
                    self.consumer.acknowledge(record, AcknowledgeType::Renew);
                }
            }

            if received_at.elapsed() >= SILENCE_MAX && self.reported.insert(WAITING_NOTE.to_owned()) {
                self.cx.note(WAITING_NOTE);
            }

            // Receiving nothing keeps the member from exceeding max.poll.interval.ms.
            self.consumer.recv_many(&mut Vec::new(), 0).await.map_err(explain)?;
            sleep(POLL_INTERVAL).await;
        }
    }

    fn accept_read(&mut self) {
        for record in self.unread.take_read(self.printer.read_bytes()) {
            self.consumer.acknowledge(&record, AcknowledgeType::Accept);
            self.count += 1;
        }
    }

    /// Waits for the outcome of the acknowledgements so far.
    async fn confirm(&mut self) -> Result<()> {
        let results = self.commit.insert(self.consumer.commit()).await;
        self.commit = None;

        if let Err(error) = results?.into_result() {
            self.cx.warn(format!("the latest records may be delivered again: {error}"));
        }
        Ok(())
    }

    fn idle(&mut self, idle_time: Duration) -> Result<()> {
        self.printer.check_reader()?;
        let assignment = self.consumer.assignment();
        if assignment != self.assignment {
            self.cx.note(describe_assignment(&assignment));
            self.assignment = assignment;
        }

        if let Some(error) = self.consumer.connection_error() {
            if self.reported.insert(error.to_string()) {
                self.cx.warn(error.to_string());
            }
        } else if idle_time + IDLE_INTERVAL >= SILENCE_MAX && self.reported.insert(self.describe_wait()) {
            self.cx.note(self.describe_wait());
        }

        Ok(())
    }

    fn describe_wait(&self) -> String {
        if self.assignment.is_empty() {
            return "Waiting for the group to assign partitions.".to_owned();
        }

        let note = "Waiting for records. Press Ctrl-C to stop.";
        if self.count > 0 {
            return note.to_owned();
        }

        format!(
            "{note} Other members may hold the available records. With Apache Kafka's defaults, a new share group \
             starts at the end of each partition, unless `{}` ran before its first member joined.",
            start_command(&self.consumer.config().group_id)
        )
    }
}

fn explain(error: ottla_client::Error) -> Error {
    match error.code() {
        Some(ErrorCode::GroupIdNotFound) => Error::from(error)
            .with_exit(Exit::Conflict)
            .why("a group of another type has this name")
            .hint("choose another name, or join a consumer group with --group"),
        Some(ErrorCode::UnsupportedVersion) => Error::from(error)
            .why("the cluster does not support share groups, or has disabled them; --limit and a pipe need Kafka 4.2"),
        _ => error.into(),
    }
}

/// Returns the command that makes a new group start at the beginning of each partition.
pub(super) fn start_command(group: &str) -> Command {
    Command::new("config set").option("--group", group).arg("share.auto.offset.reset=earliest")
}
