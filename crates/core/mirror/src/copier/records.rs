//! Fetches records from the source, and appends them to the copies.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, Order as _};
use ottla_extension::hidden::Chunk;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};

use super::obstacles::Task;
use super::{Copier, Cursor};
use crate::batches::{Converted, Unusable, abort_and_pad, convert};
use crate::client::{FetchLimits, Fetched, Results, only};
use crate::error::{Error, Result};
use crate::metadata::{Lookups as _, Metadata};
use crate::seal::open_transactions;
use crate::state::Failure;

/// How much a round fetches from all brokers together.
const ROUND_BYTES: u64 = 8 << 20;
/// The size of an append with several chunks. A leader checks it in one step, and a small node rejects a large request.
const MAX_APPEND_BYTES: usize = 10 << 20;
/// Nothing is fetched while this much waits for the destination.
const MAX_QUEUED_BYTES: usize = 24 << 20;
/// A smaller limit would often be below the size of a batch, and then only the first partition gets records.
const MIN_PARTITION_BYTES: u64 = 1 << 20;
/// A throttled copy fetches this often per second.
const THROTTLED_ROUNDS_PER_SECOND: u64 = 4;

impl Copier<'_> {
    /// Appends the first chunk of each queue, and fetches the next ones meanwhile. Returns whether records have moved.
    pub(super) async fn transfer(&mut self) -> Result<bool> {
        let view = &self.source_view.clone().unwrap_or_default();
        let positions = self.fetch_positions(view);
        let chunks = self.next_chunks();

        let sent_at = self.source.env.now().wall;
        let limits = self.fetch_limits(view, &positions);
        let fetch = self.source.fetch(view, &positions, limits, |partition| self.is_behind(partition));
        let (fetched, appended) = join(fetch, self.writer.client().append(&self.copies, &chunks, None)).await;
        drop(chunks);

        let has_appended = self.on_appended(appended)?;
        let fetched_bytes = self.on_fetched(view, fetched, sent_at).await;
        self.throttle(fetched_bytes);

        Ok(has_appended || fetched_bytes > 0)
    }

    /// Deletes from the copies what the source has deleted.
    pub(super) async fn trim(&mut self) {
        let mut starts = OrdMap::new();
        for (partition, cursor) in &self.cursors {
            if self.is_active(partition)
                && let Some(state) = self.state.partition(partition)
                && (cursor.trimmed_to < state.source_start || cursor.is_trim_held)
                && state.source_start <= state.end
            {
                starts.insert(partition.clone(), state.source_start);
            }
        }

        for (partition, result) in self.writer.client().trim(&self.copies, starts.clone()).await {
            if let Some(start) = self.note(Task::Trim(partition.clone()), result) {
                let cursor = self.cursor_mut(&partition);
                cursor.trimmed_to = starts[&partition];
                cursor.is_trim_held = start < cursor.trimmed_to;
            }
        }
    }

    /// Returns the chunks to append in this round. The partitions take turns, so one that keeps failing blocks no other.
    fn next_chunks(&self) -> OrdMap<TopicPartition, Chunk> {
        let mut waiting = Vec::from_iter(self.cursors.iter().filter(|(partition, _)| self.is_same_copy(partition)));
        waiting.order_by_key(|(_, cursor)| cursor.sent_in);

        let fronts = waiting.into_iter().filter_map(|(partition, cursor)| Some((partition, cursor.queue.front()?)));
        fit_into_requests(fronts, &self.copies)
    }

    /// Returns where to fetch, with the partitions first that have waited longest.
    fn fetch_positions(&self, source: &Metadata) -> Vec<(TopicPartition, Offset)> {
        let queued = self.cursors.values().flat_map(|cursor| &cursor.queue).map(|chunk| chunk.batches.len());
        if queued.sum::<usize>() >= MAX_QUEUED_BYTES || self.now() < self.due.fetch {
            return Vec::new();
        }

        let is_ready = |(partition, cursor): &(&TopicPartition, &Cursor)| {
            // Before a gap, the copy has to be complete, because its open transactions are looked up there.
            let max_queued = usize::from(cursor.skip_to.is_none());
            let is_checked = cursor.checked.is_some() && cursor.checked == source.leader(partition);
            is_checked && self.is_active(partition) && cursor.queue.len() <= max_queued
        };

        let mut ready = Vec::from_iter(self.cursors.iter().filter(is_ready));
        ready.order_by_key(|(_, cursor)| cursor.served_in);
        ready
            .into_iter()
            .map(|(partition, cursor)| (partition.clone(), cursor.skip_to.unwrap_or(cursor.next)))
            .collect()
    }

    fn fetch_limits(&self, source: &Metadata, positions: &[(TopicPartition, Offset)]) -> FetchLimits {
        let rate = self.state.settings.throttle_bytes_per_second;
        let round_bytes = rate.map_or(ROUND_BYTES, |rate| ROUND_BYTES.min(rate / THROTTLED_ROUNDS_PER_SECOND));

        let behind = positions.iter().filter(|(partition, _)| self.is_behind(partition)).count().max(1);
        let brokers = source.brokers.len().clamp(1, behind);

        let to_limit = |bytes: u64| i32::try_from(bytes.max(1)).expect("a round has less than 2 GiB");
        FetchLimits {
            max_bytes: to_limit(round_bytes / brokers as u64),
            partition_max_bytes: to_limit(MIN_PARTITION_BYTES.max(round_bytes / behind as u64)),
        }
    }

    fn throttle(&mut self, fetched_bytes: usize) {
        let Some(rate) = self.state.settings.throttle_bytes_per_second else { return };

        // The time that a round takes counts toward its pause, but a long wait earns no burst.
        let start = self.due.fetch.max(self.now().saturating_sub(Duration::from_secs(1)));
        self.due.fetch = start + Duration::from_micros((fetched_bytes as u64).saturating_mul(1_000_000) / rate.max(1));
    }

    fn is_behind(&self, partition: &TopicPartition) -> bool {
        let Some(state) = self.state.partition(partition) else { return false };
        state.source_end.is_some_and(|end| self.cursors[partition].next.max(state.reach()) < end)
    }

    /// The operator may have replaced a copy while the source could not be read.
    fn is_same_copy(&self, partition: &TopicPartition) -> bool {
        self.state.topics[&partition.topic].copy_id == self.copies.topic_id(&partition.topic)
    }

    /// Returns whether any append has succeeded.
    fn on_appended(&mut self, results: Results<Offset>) -> Result<bool> {
        let mut has_appended = false;
        for (partition, result) in results {
            if result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::OffsetOutOfRange)) {
                return Err(Error::blocked(format!("the destination has lost the end of {partition}")));
            }

            self.cursor_mut(&partition).sent_in = self.round;
            if self.note(Task::Append(partition.clone()), result).is_some() {
                let chunk = self.cursor_mut(&partition).queue.pop_front().expect("the first chunk was sent");
                self.state.partition_mut(&partition).advance_to(chunk.offsets.end);
                self.pass_mark(&partition);
                has_appended = true;

                // The log start should be set before the first segment is closed and tiered.
                if chunk.offsets.start < self.state.partition_mut(&partition).source_start {
                    self.trim_soon();
                }
            }
        }
        Ok(has_appended)
    }

    /// Returns the number of fetched bytes.
    async fn on_fetched(&mut self, source: &Arc<Metadata>, results: Results<Fetched>, sent_at: Timestamp) -> usize {
        let mut fetched_bytes = 0;
        let mut out_of_range = Vec::new();
        for (partition, result) in results {
            // Another partition may have failed the topic.
            if !self.is_active(&partition) {
                continue;
            }

            let result = match result {
                Ok(fetched) => self.accept(&partition, &fetched, sent_at).await.map(|()| fetched.records.len()),
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                    out_of_range.push(partition);
                    continue;
                }
                Err(error) => {
                    self.cursor_mut(&partition).checked = None;
                    Err(error)
                }
            };
            fetched_bytes += self.note(Task::Fetch(partition), result).unwrap_or(0);
        }

        self.locate(source, &out_of_range).await;
        fetched_bytes
    }

    /// Finds out on which side of the source's log the copies end.
    async fn locate(&mut self, source: &Arc<Metadata>, partitions: &[TopicPartition]) {
        let starts = self.source.log_starts(source, partitions).await;
        let ends = self.source.high_watermarks(source, partitions).await;

        for ((partition, start), end) in starts.into_iter().zip(ends.into_values()) {
            let Some(cursor) = self.cursors.get_mut(&partition) else { continue };
            match start.and_then(|start| Ok(start..end?)) {
                Ok(log) if cursor.next < log.start => cursor.skip_to = Some(log.start),
                Ok(log) if cursor.next > log.end => {
                    self.fail(&partition.topic, Failure::Truncated { partition: partition.partition.get() });
                }
                // The log has changed in between.
                Ok(_) => {
                    cursor.skip_to = None;
                    cursor.checked = None;
                }
                Err(error) => _ = self.note::<()>(Task::Fetch(partition), Err(error)),
            }
        }
    }

    /// Queues the batches of a response.
    async fn accept(&mut self, partition: &TopicPartition, fetched: &Fetched, sent_at: Timestamp) -> Result<()> {
        let index = partition.partition.get();
        let cursor = self.cursor_mut(partition);
        let next = cursor.next;
        let fetch_offset = cursor.skip_to.unwrap_or(next);
        cursor.mark.get_or_insert((sent_at, fetched.high_watermark));

        let state = self.state.partition_mut(partition);
        state.source_start = fetched.log_start;
        state.source_end = Some(fetched.high_watermark);
        state.source_seen_at = Some(sent_at);
        state.first_source_start.get_or_insert(fetch_offset);
        // An empty copy has nothing that a missed tombstone could have deleted.
        if next == Offset::ZERO {
            state.caught_up_at = sent_at;
        }

        self.watch_for_gap(partition, fetched.records.is_empty(), fetched.high_watermark);

        let failure = match convert(&fetched.records, next, fetch_offset) {
            Ok(Some(converted)) if converted.has_gaps && self.may_have_missed_tombstones(partition) => {
                Some(Failure::OvertakenByCompaction { partition: index })
            }
            Ok(Some(converted)) => self.enqueue(partition, converted).await?,
            // The source has deleted everything, and its offsets must not be used again.
            Ok(None) if next < fetch_offset && fetch_offset == fetched.high_watermark => {
                self.bridge(partition, fetch_offset, fetch_offset).await?
            }
            Ok(None) => None,
            Err(Unusable::OldFormat) => Some(Failure::OldFormat { partition: index, offset: fetch_offset.get() }),
            Err(Unusable::Overlap(offset)) => Some(Failure::Overlap { partition: index, offset: offset.get() }),
            Err(Unusable::Damaged(error)) => {
                return Err(Error::blocked(format!("the source's batch at offset {fetch_offset} is damaged: {error}")));
            }
        };

        match failure {
            Some(failure) => self.fail(&partition.topic, failure),
            None => self.pass_mark(partition),
        }
        Ok(())
    }

    /// Compaction removes a tombstone or a marker `delete.retention.ms` after the records that it concerns, and leaves a
    /// gap like any other. The copy got those records after it had last caught up, at the earliest.
    pub(super) fn may_have_missed_tombstones(&self, partition: &TopicPartition) -> bool {
        let retention_ms = self.state.topics[&partition.topic].tombstone_retention_ms.filter(|ms| *ms >= 0);
        let is_empty = self.cursors[partition].next == Offset::ZERO;
        let Some((retention_ms, state)) = retention_ms.zip(self.state.partition(partition)) else { return false };
        !is_empty && self.source.env.now().wall.get().saturating_sub(state.caught_up_at.get()) > retention_ms
    }

    async fn enqueue(&mut self, partition: &TopicPartition, mut converted: Converted) -> Result<Option<Failure>> {
        if self.cursors[partition].skip_to.is_some()
            && let Some(failure) = self.bridge(partition, converted.first_batch, Offset::ZERO).await?
        {
            return Ok(Some(failure));
        }

        let round = self.round;
        let cursor = self.cursor_mut(partition);
        let start = cursor.next;
        cursor.served_in = round;
        converted.chunk.offsets.start = start;
        cursor.push(converted.chunk);

        let state = self.state.partition_mut(partition);
        state.last_batch = Some(converted.last_batch);
        let mut has_new_epoch = false;
        for (first, epoch) in converted.epochs {
            has_new_epoch |= state.begin_epoch(first.max(start), epoch);
        }

        if has_new_epoch {
            self.save_soon();
        }
        Ok(None)
    }

    /// Continues a copy after records that the source has deleted, up to its next batch at `gap_end`.
    ///
    /// The gap may have had the markers of the transactions that are open in the copy, which would then block
    /// `read_committed` forever. So they are aborted within the gap. Their records are about to be deleted anyway.
    async fn bridge(
        &mut self,
        partition: &TopicPartition,
        gap_end: Offset,
        min_end: Offset,
    ) -> Result<Option<Failure>> {
        let next = self.cursors[partition].next;
        let mut open = Vec::new();
        if Offset::ZERO < next && next < gap_end {
            let found = open_transactions(self.writer.client(), &self.copies, std::slice::from_ref(partition)).await;
            open = only(found)?.1;
        }

        let chunk = abort_and_pad(next, &open, min_end);
        if chunk.offsets.end > gap_end {
            return Ok(Some(Failure::OpenTransactions { partition: partition.partition.get() }));
        }

        // The log may start inside the next batch, whose first records are then copied only to be deleted.
        let log_start = self.cursors[partition].skip_to.unwrap_or(gap_end);
        let state = self.state.partition_mut(partition);
        state.overtaken_offsets += log_start.distance_from(next.max(state.first_source_start.unwrap_or(log_start)));
        if !chunk.batches.is_empty() {
            state.begin_epoch(next, None);
            self.cursor_mut(partition).push(chunk);
        }

        self.cursor_mut(partition).skip_to = None;
        self.save_soon();
        Ok(None)
    }

    fn pass_mark(&mut self, partition: &TopicPartition) {
        let end = self.state.partition_mut(partition).reach();
        if let Some((time, _)) = self.cursor_mut(partition).mark.take_if(|(_, offset)| *offset <= end) {
            self.state.partition_mut(partition).caught_up_at = time;
        }
    }

    pub(super) fn cursor_mut(&mut self, partition: &TopicPartition) -> &mut Cursor {
        self.cursors.get_mut(partition).expect("a partition with a request in flight has a cursor")
    }
}

/// Takes the chunks in order, as far as they fit into one request per leader. A leader's first chunk always does.
fn fit_into_requests<'a>(
    chunks: impl Iterator<Item = (&'a TopicPartition, &'a Chunk)>,
    copies: &Metadata,
) -> OrdMap<TopicPartition, Chunk> {
    let mut taken = OrdMap::new();
    let mut bytes_by_leader = OrdMap::new();
    for (partition, chunk) in chunks {
        let leader = copies.leader(partition).map(|leader| leader.node);
        let request_bytes = bytes_by_leader.entry(leader).or_insert(0);

        if *request_bytes == 0 || *request_bytes + chunk.batches.len() <= MAX_APPEND_BYTES {
            *request_bytes += chunk.batches.len();
            taken.insert(partition.clone(), chunk.clone());
        }
    }
    taken
}

impl Cursor {
    pub(super) fn push(&mut self, chunk: Chunk) {
        assert_eq!(chunk.offsets.start, self.next, "the chunks of a partition are contiguous");
        self.next = chunk.offsets.end;
        self.queue.push_back(chunk);
    }
}

#[cfg(test)]
mod tests {
    use ottla_admin::PartitionDescription;
    use ottla_protocol::ids::{NodeId, PartitionId};

    use super::*;
    use crate::metadata::Topic;

    #[test]
    fn what_has_queued_up_is_appended_in_requests_of_a_bounded_size() {
        let partitions = (0..).zip([1, 1, 1, 1, 2]).map(|(index, node)| PartitionDescription {
            id: PartitionId::new(index),
            leader: Some(NodeId::new(node)),
            ..Default::default()
        });
        let topic = Topic { name: "orders".into(), id: None, is_internal: false, partitions: partitions.collect() };
        let copies = Metadata { topics: vec![topic], ..Metadata::default() };

        let chunks = [6, 6, 3, 2, 20].map(|mib| Chunk { batches: vec![0; mib << 20].into(), ..Chunk::default() });
        let taken = fit_into_requests(copies.all_partitions().iter().zip(&chunks), &copies);

        assert_eq!(Vec::from_iter(taken.keys().map(|partition| partition.partition.get())), [0, 2, 4]);
    }
}
