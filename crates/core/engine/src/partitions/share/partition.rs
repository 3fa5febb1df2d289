//! A loaded share-partition, and the transitions of its records. A transition takes effect in memory at once, and is
//! never rolled back (ADR 0023).

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;

use super::acknowledgements::{AcknowledgeType, Acknowledgements};
use super::chunk::{Budget, Chunk, Selection};
use super::status::{Holder, ShareCounters, SharePartitionStatus};
use super::window::{ArchiveCause, Span, State, Window, len, plus};
use super::writer::Writer;
use crate::api::ApiError;
use crate::config::share_partition::Settings;
use crate::interface::event::{PartitionName, ShareChange};
use crate::primitives::random::Random;
use crate::primitives::time::Mono;

/// How long a chunk is kept for later requests.
const CHUNK_RETENTION_MS: i64 = 1000;
/// The number of consecutive failures from which a dead letter counts as a problem. A leader election causes fewer.
pub(super) const DEAD_LETTER_ALARM_FAILURES: u32 = 5;

/// The state of a share-partition on its leader.
#[derive(Debug)]
pub(super) struct SharePartition {
    pub(super) name: PartitionName,
    pub(super) window: Window,
    /// The records that are in memory, and when they are dropped.
    chunk: Option<(Chunk, Mono)>,
    pub(super) is_reading: bool,
    /// The average size of the records in the latest read.
    pub(super) bytes_per_offset: Option<u64>,
    pub(super) writer: Writer,
    pub(super) dead_letters: DeadLetterProgress,
    counters: ShareCounters,
    /// The events that have not been reported yet.
    pub(super) changes: Vec<ShareChange>,
    jitter: Random,
}

/// The attempts to write a share-partition's dead letters.
#[derive(Debug, Default)]
pub(super) struct DeadLetterProgress {
    pub(super) is_in_flight: bool,
    pub(super) retry_at: Option<Mono>,
    /// The number of consecutive failures, and the reason for the latest.
    pub(super) failures: (u32, String),
}

impl SharePartition {
    pub(super) fn new(name: PartitionName, window: Window, writer: Writer, jitter: Random) -> Self {
        Self {
            name,
            window,
            chunk: None,
            is_reading: false,
            bytes_per_offset: None,
            writer,
            dead_letters: DeadLetterProgress::default(),
            counters: ShareCounters::default(),
            changes: Vec::new(),
            jitter,
        }
    }

    /// Keeps the result of a read, and archives the offsets that it has no record for.
    pub(super) fn on_read(&mut self, chunk: Chunk, now: Mono) {
        for hole in chunk.holes() {
            self.archive_available(hole);
        }

        self.window.normalize();
        self.bytes_per_offset = Some(chunk.bytes_per_offset());
        self.chunk = Some((chunk, now.plus_ms(CHUNK_RETENTION_MS)));
    }

    /// Archives the records that were deleted from the log. Returns whether there were any. A member can still
    /// acknowledge a deleted record that it has acquired.
    pub(super) fn skip_deleted(&mut self, log_start_offset: Offset) -> bool {
        let offsets = self.window.start()..log_start_offset;
        let records = self.archive_available(offsets.clone());
        if !offsets.is_empty() {
            self.window.normalize();
        }

        if records > 0 {
            self.changes.push(ShareChange::Deleted { log_start_offset, records });
        }
        records > 0
    }

    fn archive_available(&mut self, offsets: Range<Offset>) -> u64 {
        let mut records = 0;
        for span in self.window.range_mut(offsets) {
            if matches!(span.state, State::Available | State::Delayed(_)) {
                span.state = State::Archived;
                records += span.len();
                self.writer.changed.push(span.offsets.clone());
            }
        }

        records
    }

    /// Returns whether `wanted` records can be acquired without a read. Otherwise drops the chunk. A new chunk is used
    /// even if it has fewer, because another read might return no more.
    pub(super) fn has_cached_records(&mut self, wanted: u64, settings: &Settings<'_>) -> bool {
        self.chunk.take_if(|(chunk, _)| {
            let available = self.window.available(chunk.offsets.clone(), settings.max_record_locks);
            chunk.is_read_committed != settings.is_read_committed
                || available.map(|span| span.len()).sum::<u64>() < if chunk.is_used { wanted.max(1) } else { 1 }
        });

        self.chunk.is_some()
    }

    pub(super) fn drop_chunk(&mut self) {
        self.chunk = None;
    }

    /// Locks records of the chunk for a member.
    pub(super) fn acquire(
        &mut self,
        member: &Arc<str>,
        budget: &mut Budget,
        settings: &Settings<'_>,
        now: Mono,
    ) -> Selection {
        let Some((chunk, _)) = &mut self.chunk else { return Selection::default() };
        chunk.is_used = true;

        let selection = chunk.select(&self.window, settings.max_record_locks, settings.delivery_count_limit, budget);
        if budget.is_untouched {
            // The available offsets were acquired when the chunk was read, and it has no records for them.
            self.chunk = None;
        }

        let lock = State::Acquired(member.clone(), now.plus_ms(settings.lock_duration_ms.into()));
        for (offsets, delivery_count) in &selection.ranges {
            for span in self.window.range_mut(offsets.clone()) {
                assert_eq!(span.state, State::Available, "{}: {:?} is acquired", self.name, span.offsets);
                span.state = lock.clone();
                span.delivery_count = delivery_count.saturating_add(1);

                if *delivery_count == 0 {
                    span.batch_size = len(offsets);
                }
            }

            self.counters.delivered += len(offsets);
            self.counters.redelivered += if *delivery_count > 0 { len(offsets) } else { 0 };
        }

        self.window.normalize();
        selection
    }

    /// Returns when a member last acquired or renewed a record that it still holds.
    pub(super) fn held_since(&self, member: &str, settings: &Settings<'_>) -> Option<Mono> {
        let held = self.window.spans().iter().filter(|span| span.state.is_acquired_by(member));
        let until = held.filter_map(|span| span.state.deadline()).max()?;
        Some(Mono::from_micros(
            until.as_micros().saturating_sub(u64::from(settings.lock_duration_ms.unsigned_abs()) * 1000),
        ))
    }

    /// Applies all of a member's acknowledgements, or none. Returns whether they must be persisted.
    ///
    /// Apache Kafka ignores acknowledgements below the start offset, and reports success. They fail here, because
    /// another member may have finished those records with a different outcome.
    pub(super) fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: &Acknowledgements,
        settings: &Settings<'_>,
        now: Mono,
    ) -> Result<bool, ApiError> {
        // After a pause of the process, requests are handled before the timers that became due meanwhile.
        let is_held = |span: Span| span.state.is_acquired_by(member) && span.state.deadline() > Some(now);
        for (offsets, kind) in acknowledgements {
            if offsets.start < self.window.start() || !self.window.range(offsets.clone()).all(is_held) {
                return Err(not_acquired());
            }
            if *kind == AcknowledgeType::Renew && !settings.allows_renewal {
                let message = "The group does not allow renewing locks: share.renew.acknowledge.enable is false.";
                return Err(ApiError::new(ErrorCode::InvalidRecordState, message));
            }
        }

        let mut outcomes = Outcomes::new(settings, self.writer.next_write(), now, &mut self.jitter, &mut self.counters);
        for (offsets, kind) in acknowledgements {
            for span in self.window.range_mut(offsets.clone()) {
                outcomes.acknowledge(span, *kind);
            }
        }

        let Outcomes { changed, changes, .. } = outcomes;
        Ok(self.finish_transition(changed, changes))
    }

    /// Releases the records of a member whose session has ended. The delivery counts, so that a record that crashes its
    /// consumer does not come back forever (KAFKA-19972).
    pub(super) fn release_all(&mut self, member: &str, settings: &Settings<'_>, now: Mono) {
        let mut outcomes = Outcomes::new(settings, self.writer.next_write(), now, &mut self.jitter, &mut self.counters);
        for span in self.window.spans_mut().iter_mut().filter(|span| span.state.is_acquired_by(member)) {
            outcomes.acknowledge(span, AcknowledgeType::Release);
        }

        let Outcomes { changed, changes, .. } = outcomes;
        self.finish_transition(changed, changes);
    }

    /// Ends the locks, backoffs and retry delays that are due.
    pub(super) fn on_timer(&mut self, settings: &Settings<'_>, now: Mono) {
        self.chunk.take_if(|(_, until)| *until <= now);
        self.writer.retry_at.take_if(|at| *at <= now);
        self.dead_letters.retry_at.take_if(|at| *at <= now);

        let mut outcomes = Outcomes::new(settings, self.writer.next_write(), now, &mut self.jitter, &mut self.counters);
        for span in self.window.spans_mut().iter_mut().filter(|span| span.state.deadline().is_some_and(|at| at <= now))
        {
            if matches!(span.state, State::Delayed(_)) {
                span.state = State::Available;
            } else {
                outcomes.counters.lock_expirations += span.len();
                span.state = outcomes.after_failure(span);
                outcomes.changed.push(span.offsets.clone());
            }
        }

        let Outcomes { changed, changes, .. } = outcomes;
        self.finish_transition(changed, changes);
    }

    /// Archives records that were waiting for their dead letters.
    pub(super) fn finish_archiving(&mut self, offsets: Vec<Range<Offset>>, has_dead_letters: bool) {
        for offsets in &offsets {
            for span in self.window.range_mut(offsets.clone()) {
                assert!(matches!(span.state, State::Archiving(..)), "{}: {span:?} is archived", self.name);
                span.state = State::Archived;
            }
            self.counters.dead_letters += if has_dead_letters { len(offsets) } else { 0 };
        }

        self.dead_letters = DeadLetterProgress::default();
        self.finish_transition(offsets, Vec::new());
    }

    fn finish_transition(&mut self, changed: Vec<Range<Offset>>, changes: Vec<ShareChange>) -> bool {
        let has_changed = !changed.is_empty();
        self.writer.changed.extend(changed);
        self.changes.extend(changes);
        self.window.normalize();
        has_changed
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let retries = [self.writer.retry_at, self.dead_letters.retry_at, self.chunk.as_ref().map(|(_, until)| *until)];
        self.window.spans().iter().map(|span| span.state.deadline()).chain(retries).flatten().min()
    }

    /// Returns whether unloading the share-partition would lose nothing.
    pub(super) fn is_idle(&self) -> bool {
        let is_settled = |span: &Span| span.state == State::Available || span.state.is_terminal();
        self.writer.is_idle() && self.window.spans().iter().all(is_settled)
    }

    /// Returns why dead letters cannot be written, if that is a problem.
    pub(super) fn dead_letter_error(&self) -> Option<&str> {
        let (count, reason) = &self.dead_letters.failures;
        (*count >= DEAD_LETTER_ALARM_FAILURES).then_some(reason)
    }

    /// `bound` is the offset up to which the group may read, exclusive.
    pub(super) fn status(
        &self,
        group: &Arc<str>,
        bound: Offset,
        settings: &Settings<'_>,
        now: Mono,
    ) -> SharePartitionStatus {
        let window = &self.window;
        let mut holders = Vec::<Holder>::new();
        for span in window.spans() {
            let State::Acquired(member_id, until) = &span.state else { continue };
            let lock_expires_in_ms = i64::try_from(until.since_us(now) / 1000).unwrap_or(i64::MAX);
            match holders.iter_mut().find(|holder| holder.member_id == *member_id) {
                Some(holder) => {
                    holder.records += span.len();
                    holder.lock_expires_in_ms = holder.lock_expires_in_ms.min(lock_expires_in_ms);
                }
                None => {
                    let member_id = member_id.clone();
                    let first_offset = span.offsets.start;
                    holders.push(Holder { member_id, records: span.len(), first_offset, lock_expires_in_ms });
                }
            }
        }

        let unfinished =
            window.spans().iter().rev().filter(|span| !span.state.is_terminal() && span.delivery_count > 0);
        let beyond = plus(window.start(), settings.max_record_locks)..bound;

        let is_held_back = |span: Span| span.state == State::Available && span.delivery_count == 0;
        let mut deliverable = window.available(window.start()..bound, settings.max_record_locks);
        SharePartitionStatus {
            group: group.clone(),
            partition: self.name.clone(),
            start_offset: window.start(),
            in_flight: holders.iter().map(|holder| holder.records).sum(),
            delayed: window.count(|state| matches!(state, State::Delayed(_))),
            archiving: window.count(|state| matches!(state, State::Archiving(..))),
            is_window_full: window.range(beyond).any(is_held_back) && !deliverable.any(is_held_back),
            holders,
            most_delivered: unfinished
                .max_by_key(|it| it.delivery_count)
                .map(|it| (it.offsets.start, it.delivery_count)),
            delivery_count_limit: settings.delivery_count_limit,
            dead_letter_error: self.dead_letter_error().map(Into::into),
            counters: self.counters,
        }
    }
}

/// Returns the error for the acknowledgement of a record that the member does not hold.
pub(super) fn not_acquired() -> ApiError {
    let message =
        "The member has not acquired the record, its lock has expired, or the partition's leader has changed.";
    ApiError::new(ErrorCode::InvalidRecordState, message)
}

/// Ends deliveries, and collects what has changed.
struct Outcomes<'a> {
    settings: &'a Settings<'a>,
    /// The number of the write that will carry the changes.
    write: u64,
    now: Mono,
    /// The backoff as a percentage of its nominal value. One value per operation keeps the records of a batch together.
    jitter_percent: i64,
    counters: &'a mut ShareCounters,
    changed: Vec<Range<Offset>>,
    changes: Vec<ShareChange>,
}

impl<'a> Outcomes<'a> {
    fn new(
        settings: &'a Settings<'a>,
        write: u64,
        now: Mono,
        jitter: &mut Random,
        counters: &'a mut ShareCounters,
    ) -> Self {
        let jitter_percent = 80 + i64::from(jitter.positive_i32() % 41);
        Self { settings, write, now, jitter_percent, counters, changed: Vec::new(), changes: Vec::new() }
    }

    fn acknowledge(&mut self, span: &mut Span, kind: AcknowledgeType) {
        span.state = match kind {
            AcknowledgeType::Gap => State::Archived,
            AcknowledgeType::Accept => {
                self.counters.accepted += span.len();
                State::Acknowledged
            }
            AcknowledgeType::Release => {
                self.counters.released += span.len();
                self.after_failure(span)
            }
            AcknowledgeType::Reject => {
                self.counters.rejected += span.len();
                self.give_up(ArchiveCause::Rejected)
            }
            AcknowledgeType::Renew => {
                if let State::Acquired(_, until) = &mut span.state {
                    *until = self.now.plus_ms(self.settings.lock_duration_ms.into());
                }
                return;
            }
        };
        self.changed.push(span.offsets.clone());
    }

    /// Returns the state after a release or an expired lock.
    fn after_failure(&mut self, span: &Span) -> State {
        if span.delivery_count >= self.settings.delivery_count_limit {
            self.counters.exhausted += span.len();
            if self.settings.dead_letter_topic.is_none() {
                self.changes.push(ShareChange::Exhausted { first_offset: span.offsets.start, records: span.len() });
            }
            return self.give_up(ArchiveCause::DeliveryLimit);
        }

        let (first_ms, max_ms) = self.settings.backoff_ms;
        let nominal_ms = (i64::from(first_ms) << (span.delivery_count - 1).clamp(0, 30)).min(max_ms.into());
        match nominal_ms * self.jitter_percent / 100 {
            0 => State::Available,
            ms => State::Delayed(self.now.plus_ms(ms)),
        }
    }

    const fn give_up(&self, cause: ArchiveCause) -> State {
        if self.settings.dead_letter_topic.is_some() { State::Archiving(cause, self.write) } else { State::Archived }
    }
}
