//! Sends the records of dead letters back to their partitions.

use bytes::Bytes;
use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, ErrorCode, Offset, Producer, ProducerBuilder, Record, RecordHeader, TopicPartition};
use ottla_collections::OrdMap;
use ottla_config::broker;
use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_extension::share::progress_group;

use super::letter::{DeadLetter, Writer};
use super::read::{DeadLetters, describe_topic, progress_error, read_progress};
use crate::failure::{Error, Failure, Rejection};
use crate::plan::{Approved, ChangePlan, Facts};
use crate::text::plural;
use crate::{DETAIL_TIMEOUT, now_ms};

/// Names the group for which a record is sent again, so that other consumers can skip it.
const GROUP_HEADER: &str = "ottla.redrive.group";
/// The number of dead letters between commits of the progress, and so the most that an interruption can repeat.
const COMMIT_INTERVAL: usize = 500;
/// A redrive waits for the outcome of each record above this size. It is the default of `batch.size`, so a topic whose
/// `max.message.bytes` is lower would reject ordinary batches too.
const LARGE_RECORD_BYTES: usize = 16_384;
/// The default of `offsets.retention.minutes`.
const DEFAULT_OFFSETS_RETENTION_MINUTES: i64 = 7 * 24 * 60;

/// What a redrive has done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Redriven {
    /// The number of records that were sent.
    pub sent: usize,
    /// The number of dead letters that were skipped.
    pub skipped: usize,
}

impl ChangePlan for DeadLetters {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let topic = &self.topic;
        let topic_id = describe_topic(admin, topic).await?.and_then(|current| current.id);
        let is_same_topic = self.topic_id.is_none() || topic_id == self.topic_id;
        facts.require(is_same_topic, || format!("topic {topic} has been deleted or re-created"));

        let handled = read_progress(admin, &self.group, topic).await?;
        facts.require(handled == self.handled, || "another redrive has run".to_owned());
        Ok(())
    }
}

impl Approved<DeadLetters> {
    /// Sends the records to the partitions that they came from, and marks the dead letters as handled.
    ///
    /// # Errors
    /// Fails like [`DeadLetters::preview`]. If it fails after sending records, the error says how many the next redrive
    /// repeats.
    pub async fn apply(self, admin: &Admin, producer: ProducerBuilder) -> Result<Redriven, Error> {
        self.check(admin).await?;

        // The topic's own limit decides whether a record is too large. A dead letter is handled only once its record
        // is as durable as the original.
        let settings = [("max.request.size", "33554432"), ("allow.auto.create.topics", "false"), ("acks", "all")];
        let producer = producer.set_all(settings).build()?;

        // Commit before anything is sent, to find out whether the progress can be recorded.
        self.commit(admin, 0).await?;

        let mut done = 0;
        let mut sent = 0;
        for letters in self.items.chunks(COMMIT_INTERVAL) {
            let results = self.send(&producer, letters).await;
            let count_sent = |from| {
                letters
                    .iter()
                    .zip(&results)
                    .skip(from)
                    .filter(|(it, result)| it.status.is_sent() && result.is_ok())
                    .count()
            };

            let succeeded = results.iter().take_while(|result| result.is_ok()).count();
            done += succeeded;
            sent += count_sent(0);

            let (message, why, repeated) = match (self.commit(admin, done).await, results.get(succeeded)) {
                (Err(error), _) => return Err(unfinished(error, sent, count_sent(0))),
                (Ok(()), Some(Err(error))) => {
                    let DeadLetter { partition, offset, .. } = &letters[succeeded];
                    let message =
                        format!("cannot send the dead letter at offset {offset} of {}-{partition}", self.topic);
                    (message, error, count_sent(succeeded))
                }
                (Ok(()), _) => continue,
            };

            let rejection =
                Rejection::new(why.code().map_or(Failure::TimedOut, Failure::from), message).why(why.to_string());
            return Err(unfinished(Rejection { code: why.code(), ..rejection }.into(), sent, repeated));
        }

        Ok(Redriven { sent, skipped: done - sent })
    }

    /// Records that a read without dead letters has handled the topic's other records, which the brokers report as
    /// waiting for a share group until then.
    ///
    /// # Errors
    /// Fails if the progress cannot be stored.
    pub async fn pass_over_others(&self, admin: &Admin) -> Result<(), Error> {
        let has_advanced = self.ends.iter().any(|(index, end)| end > self.handled.get(index).unwrap_or(&0));
        if has_advanced && self.writer == Writer::Broker { self.commit(admin, 0).await } else { Ok(()) }
    }
}

impl DeadLetters {
    pub(super) async fn check(&self, admin: &Admin) -> Result<(), Error> {
        if let Some(why) = self.warnings.first() {
            return Err(Rejection::new(Failure::Other, "cannot send the dead letters back").why(why).into());
        }

        // Committed offsets expire. A dead letter that is younger than their retention cannot have been handled by a
        // redrive whose offsets have expired.
        let unrecorded = self.items.iter().filter(|it| !self.all && !self.handled.contains_key(&it.partition));
        if let Some(oldest_ms) = unrecorded.map(|it| it.timestamp_ms).min()
            && now_ms().saturating_sub(oldest_ms) / 60_000 >= offsets_retention_minutes(admin).await
            && !self.is_progress_held(admin).await
        {
            let rejection = Rejection::new(Failure::Unsafe, "some dead letters may have been sent back before")
                .why("they are older than offsets.retention.minutes, after which a redrive is forgotten");
            return Err(rejection.hint("to send them anyway, include the handled dead letters with --all").into());
        }

        Ok(())
    }

    /// Returns whether the topic's retention waits for the redrives, whose offsets then do not expire either.
    async fn is_progress_held(&self, admin: &Admin) -> bool {
        let topic = ConfigResource::Topic(self.topic.clone());
        let entries =
            admin.limited_to(DETAIL_TIMEOUT).describe_configs([topic]).await.into_values().flatten().flatten();
        let held = entries.filter(|entry| entry.name == HOLD_GROUPS).find_map(|entry| entry.value);
        held.is_some_and(|groups| groups.split(',').any(|group| group == progress_group(&self.group)))
    }

    /// Returns the outcome for each dead letter, at least up to the first failure.
    async fn send(&self, producer: &Producer, letters: &[DeadLetter]) -> Vec<ottla_client::Result<()>> {
        // A record that is too large fails every time, so each redrive would repeat the records sent after it.
        let is_large =
            |it: &DeadLetter| it.key.iter().chain(&it.value).map(Bytes::len).sum::<usize>() > LARGE_RECORD_BYTES;
        let mut results = Vec::new();
        for letters in letters.split_inclusive(is_large) {
            results.extend(self.send_concurrently(producer, letters).await);
            if results.iter().any(Result::is_err) {
                break;
            }
        }

        results
    }

    async fn send_concurrently(&self, producer: &Producer, letters: &[DeadLetter]) -> Vec<ottla_client::Result<()>> {
        let mut deliveries = Vec::new();
        let mut rejected = None;
        for letter in letters {
            let Some(to) = destination(letter) else {
                deliveries.push(None);
                continue;
            };

            // The record gets the current time. With its own, retention could delete it before it is consumed.
            let headers = letter.headers.iter().filter(|it| it.key != GROUP_HEADER);
            let record = Record {
                partition: Some(to.partition),
                key: letter.key.as_deref(),
                value: letter.value.as_deref(),
                headers: headers.map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() }).collect(),
                ..Record::new(&to.topic)
            };

            match producer.send(record.header(GROUP_HEADER, &self.group)).await {
                Ok(delivery) => deliveries.push(Some(delivery)),
                Err(error) => {
                    rejected = Some(Err(error));
                    break;
                }
            }
        }

        let mut results = Vec::new();
        for delivery in deliveries {
            results.push(if let Some(delivery) = delivery { delivery.await.map(drop) } else { Ok(()) });
        }

        results.extend(rejected);
        results
    }

    /// Records that the first `count` dead letters are handled.
    async fn commit(&self, admin: &Admin, count: usize) -> Result<(), Error> {
        if self.is_out_of_order {
            return Ok(());
        }

        let mut offsets: OrdMap<_, _> = self.ends.clone();
        offsets.extend(self.items[count..].iter().rev().map(|it| (it.partition, it.offset)));

        let offsets =
            offsets.into_iter().map(|(index, it)| (TopicPartition::new(&*self.topic, index), Offset::new(it)));
        let id = progress_group(&self.group);
        let results = admin.alter_group_offsets(&id, Vec::from_iter(offsets)).await;
        results.into_values().try_for_each(|result| result.map_err(|error| progress_error(&id, &error)))
    }
}

/// Returns the partition to which a redrive sends the record, if it does.
pub(super) fn destination(letter: &DeadLetter) -> Option<&TopicPartition> {
    if !letter.status.is_sent() {
        return None;
    }
    letter.source.as_ref().map(|source| &source.partition)
}

fn unfinished(mut error: Error, sent: usize, repeated: usize) -> Error {
    if let Error::Rejected(rejection) = &mut error {
        let sent = plural(sent, "record");
        let first = match rejection.code {
            Some(ErrorCode::MessageTooLarge) => {
                "raise the topic's max.message.bytes or add -X compression.type=zstd, and "
            }
            _ => "",
        };

        let hint = format!("{first}run the redrive again; it has sent {sent}, and will repeat {repeated} of them");
        rejection.hint = Some(hint);
    }

    error
}

/// Assumes the default if the user may not read the configs of a broker.
async fn offsets_retention_minutes(admin: &Admin) -> i64 {
    let read = async {
        let broker = ConfigResource::Broker(admin.brokers().await.ok()?.first()?.id);
        let (_, entries) = admin.limited_to(DETAIL_TIMEOUT).describe_configs([broker]).await.pop_first()?;
        entries.ok()?.into_iter().find(|it| it.name == broker::OFFSETS_RETENTION_MINUTES.name)?.value?.parse().ok()
    };
    read.await.unwrap_or(DEFAULT_OFFSETS_RETENTION_MINUTES)
}
