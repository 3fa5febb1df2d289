//! Writes the records that a share group has given up to its dead-letter topic (KIP-1191).
//!
//! A record is persisted as Archiving, then gets its dead letter, and is then archived. Apache Kafka archives the
//! record even if the write fails. Ottla retries until the write succeeds or the group no longer has a topic, and
//! reports a problem meanwhile. A share-partition has one batch in flight at a time.

mod new_topic;
mod record;
mod write;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::problem::{Awaited, ShareProblem};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::{LogRead, ReadSlice, StorageError, StorageErrorKind, Ticket, Verification};

use super::partition::DEAD_LETTER_ALARM_FAILURES;
use super::window::State;
use super::{Shares, settings};
use crate::calls::leader_calls::LeaderCalls;
use crate::calls::persister::SharePartitionKey;
use crate::config::share_partition::DeadLetterTopic;
use crate::context::Context;
use crate::interface::event::ShareChange;
use crate::interface::peer::CallId;
use crate::metadata::share_settings::{copies_dead_letters, dead_letter_topic};
use crate::primitives::id_map::IdMap;
use crate::replica::{Replica, Replicas};

use new_topic::TopicConfigs;
use record::{Builder, Built, Letter};
use write::{Target, Write};

const MAX_LETTERS_PER_BATCH: usize = 500;
/// The size limit of a read of the original records, unless its first batch is larger.
const MAX_READ_BYTES: u32 = 1 << 20;
/// The delay after the first failure. Each further failure doubles it, up to the maximum.
const RETRY_MS: i64 = 100;
const MAX_RETRY_MS: i64 = 5000;

/// The dead letters in flight on this broker.
#[derive(Debug, Default)]
pub(super) struct DeadLetters {
    reads: IdMap<Ticket, Job>,
    calls: LeaderCalls<Write>,
    topics_to_create: OrdMap<String, TopicConfigs>,
    pub(super) problems: OrdMap<SharePartitionKey, ShareProblem>,
}

/// Letters of the load with this ticket, in the order of their offsets.
#[derive(Debug)]
struct Job {
    key: SharePartitionKey,
    load: Ticket,
    target: Target,
    letters: Vec<Letter>,
    /// The source's log start offset, if the letters must have a copy of their record.
    copies_from: Option<Offset>,
}

impl DeadLetters {
    pub(super) fn has_queued_work(&self) -> bool {
        self.calls.has_unsent() || !self.topics_to_create.is_empty()
    }

    pub(super) fn is_reading(&self, ticket: Ticket) -> bool {
        self.reads.get(&ticket).is_some()
    }

    /// Drops the writes. Their records stay Archiving, so the next leader writes them.
    pub(super) fn stop(&mut self) {
        self.calls.remove_where(|_| true);
    }
}

impl Shares {
    /// Starts to write a share-partition's next dead letters, if it has any.
    pub(super) fn start_dead_letters(&mut self, key: &SharePartitionKey, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(entry) = self.table.get_mut(key.log, &key.group) else { return };
        if self.is_stopping {
            return;
        }

        let (Some(load), Some(partition), Some(replica)) = (entry.load(), entry.active(), replicas.get(key.log)) else {
            return;
        };
        if partition.dead_letters.is_in_flight || partition.dead_letters.retry_at.is_some() {
            return;
        }

        let due = partition.window.spans().iter().filter_map(|span| match span.state {
            State::Archiving(cause, write) if write <= partition.writer.succeeded => Some((span, cause)),
            State::Available | State::Delayed(_) | State::Acquired(..) | State::Archiving(..) => None,
            State::Acknowledged | State::Archived => None,
        });

        let letters = due.flat_map(|(span, cause)| {
            let offsets = (span.offsets.start.get()..span.offsets.end.get()).map(Offset::new);
            offsets.map(move |offset| Letter { offset, delivery_count: span.delivery_count, cause })
        });
        let letters: Vec<Letter> = letters.take(MAX_LETTERS_PER_BATCH).collect();
        let Some(last) = letters.last() else { return };

        let image = cx.image;
        let settings = settings(&key.group, cx.config, image);

        let Some(choice) = settings.dead_letter_topic.filter(|choice| !could_loop(*choice, replica)) else {
            partition.finish_archiving(letters.iter().map(|it| it.offset..it.offset.next()).collect(), false);
            self.dead_letters.problems.remove(key);
            return self.touch(key.clone());
        };

        let topic = dead_letter_topic(choice, &key.group, cx.config, image);
        let target = match Target::find(&topic, key.log.partition, cx) {
            Ok(Some(target)) => target,
            Ok(None) => {
                let configs = new_topic::configs(choice, &key.group, &replica.config);
                self.dead_letters.topics_to_create.insert(topic.clone(), configs);
                return self.retry_dead_letters(key, load, format!("the topic {topic} has not been created"), cx);
            }
            Err(reason) => return self.retry_dead_letters(key, load, reason, cx),
        };

        partition.dead_letters.is_in_flight = true;

        let upper = last.offset.next();
        let has_copies = copies_dead_letters(&settings, &key.group, cx.config, image);
        let copies_from = has_copies.then(|| replica.log_start_offset());
        let from = copies_from.and_then(|start| letters.iter().map(|it| it.offset).find(|offset| *offset >= start));
        let job = Job { key: key.clone(), load, target, letters, copies_from };
        let Some(from) = from else {
            return self.build_dead_letters(job, &[], cx);
        };

        let log = key.log;
        let max_bytes = MAX_READ_BYTES;
        let ticket = cx.tickets.next();

        let read = LogRead {
            log,
            from,
            upper,
            max_bytes,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        cx.effects.push(replica.load(ticket, read));
        self.dead_letters.reads.insert(ticket, job);
    }

    pub(super) fn on_originals_read(
        &mut self,
        ticket: Ticket,
        result: Result<ReadSlice, StorageError>,
        replicas: &Replicas,
        cx: &Context<'_>,
    ) {
        let mut job = self.dead_letters.reads.remove(&ticket).expect("the caller has checked the ticket");
        let is_unrepairable = replicas.get(job.key.log).is_some_and(|replica| replica.has_unrepairable_damage);
        match result {
            Ok(ReadSlice { records, next_offset, .. }) if records.size_bytes() > 0 => {
                job.letters.retain(|letter| letter.offset < next_offset);
                self.build_dead_letters(
                    job,
                    records.in_memory().expect("the storage loads the batches into memory"),
                    cx,
                );
            }
            Err(error) if error.kind == StorageErrorKind::Corrupt && is_unrepairable => {
                job.letters.truncate(1);
                self.build_dead_letters(job, &[], cx);
            }
            // The next attempt starts at the new log start offset.
            Ok(_) => self.retry_dead_letters(&job.key, job.load, "the records are being deleted".into(), cx),
            Err(error) => self.retry_dead_letters(&job.key, job.load, error.detail, cx),
        }
    }

    fn build_dead_letters(&mut self, job: Job, originals: &[u8], cx: &Context<'_>) {
        let Job { key, load, target, letters, copies_from } = job;
        let Some(partition) = self.table.of_load(&key, load).and_then(|it| it.active()) else { return };
        if self.is_stopping {
            return;
        }

        let source_topic_id = key.log.topic_id;
        let max_bytes = target.max_bytes as usize;
        let builder =
            Builder { source: &partition.name, source_topic_id, group: &key.group, now: cx.now.wall, max_bytes };
        let Built { batch, count, omitted } = match builder.build(&letters, originals) {
            Ok(built) => built,
            Err(reason) => return self.retry_dead_letters(&key, load, reason, cx),
        };

        let offsets = letters[..count].iter().map(|letter| letter.offset).collect();
        self.dead_letters.calls.push(Write { key, load, target, offsets, copies_from, omitted, batch });
    }

    /// Sends the queued batches. Returns whether that has changed a share-partition.
    pub(super) fn send_dead_letters(&mut self, cx: &mut Context<'_>) -> bool {
        if !self.dead_letters.calls.has_unsent() {
            return false;
        }

        for write in self.dead_letters.calls.send(cx) {
            self.on_dead_letters_written(&write, None, cx);
        }
        !self.changed.is_empty()
    }

    /// Handles a Produce response, or the request's failure (`None`).
    pub(crate) fn on_dead_letters_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &Context<'_>) {
        for write in self.dead_letters.calls.complete(call) {
            self.on_dead_letters_written(&write, body, cx);
        }
    }

    pub(crate) fn on_dead_letters_timer(&mut self, cx: &mut Context<'_>) {
        self.dead_letters.calls.on_timer(cx);
    }

    /// Returns a dead-letter topic that the broker must create, with its configs.
    pub(crate) fn pop_topic_to_create(&mut self) -> Option<(String, TopicConfigs)> {
        self.dead_letters.topics_to_create.pop_first()
    }

    fn on_dead_letters_written(&mut self, write: &Write, response: Option<&ResponseBody>, cx: &Context<'_>) {
        if let Err(reason) = write.result(response) {
            self.retry_dead_letters(&write.key, write.load, reason, cx);
            if let Some(problem) = self.dead_letters.problems.get_mut(&write.key) {
                problem.awaited = Some(Awaited::Writes(write.target.topic.clone()));
            }
            return;
        }

        let Some(partition) = self.table.of_load(&write.key, write.load).and_then(|it| it.active()) else { return };
        partition.finish_archiving(write.offsets.iter().map(|offset| *offset..offset.next()).collect(), true);

        if let Some(log_start_offset) = write.copies_from {
            let records = write.offsets.partition_point(|offset| *offset < log_start_offset) as u64;
            if records > 0 {
                partition.changes.push(ShareChange::Deleted { log_start_offset, records });
            }
        }

        if let Some(&first_offset) = write.omitted.first() {
            partition.changes.push(ShareChange::CopiesOmitted { first_offset, records: write.omitted.len() as u64 });
        }

        self.dead_letters.problems.remove(&write.key);
        self.touch(write.key.clone());
    }

    fn retry_dead_letters(&mut self, key: &SharePartitionKey, load: Ticket, reason: String, cx: &Context<'_>) {
        let Some(partition) = self.table.of_load(key, load).and_then(|it| it.active()) else { return };
        let progress = &mut partition.dead_letters;
        let (earlier, earlier_reason) = core::mem::take(&mut progress.failures);
        let failures = earlier.saturating_add(1);

        progress.is_in_flight = false;
        progress.retry_at = Some(cx.now.mono.plus_ms((RETRY_MS << earlier.min(16)).min(MAX_RETRY_MS)));
        progress.failures = (failures, reason.clone());

        if failures >= DEAD_LETTER_ALARM_FAILURES {
            // The group may have been deleted or reset, which only the share coordinator knows.
            partition.writer.confirm_since(cx.now.mono);

            let group = key.group.clone();
            let name = partition.name.clone();
            let choice = settings(&group, cx.config, cx.image).dead_letter_topic;
            let topic = choice.map(|choice| dead_letter_topic(choice, &group, cx.config, cx.image));
            let missing_topic = topic.filter(|topic| Target::is_missing(topic, cx)).map(Into::into);
            let problem = ShareProblem { group, name, reason: reason.as_str().into(), missing_topic, awaited: None };
            self.dead_letters.problems.insert(key.clone(), problem);

            if failures == DEAD_LETTER_ALARM_FAILURES || reason != earlier_reason {
                partition.changes.push(ShareChange::DeadLettersFailed { reason });
            }
        }

        self.changed.insert(key.clone());
    }
}

/// Returns whether a record of `source` could be copied forever, between the groups that consume dead-letter topics.
/// Such a record is a dead letter already, and stays where it is.
fn could_loop(choice: DeadLetterTopic<'_>, source: &Replica) -> bool {
    match choice {
        DeadLetterTopic::Named(name) => *name == *source.name.topic,
        DeadLetterTopic::Default => source.config.accepts_dead_letters,
    }
}
