//! The remote segments of all partitions, as the records of `__remote_log_metadata` describe them.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId, Uuid};
use ottla_storage_api::remote::{RemoteRecord, RemoteSegment, SegmentState};

use crate::metadata::Image;

/// The number of deleted segments that a partition remembers.
const MAX_DELETED_IDS: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Segments {
    logs: OrdMap<LogId, LogSegments>,
}

/// The segments of one partition, without those whose deletion has finished.
///
/// A segment's state only advances: `CopyStarted`, `CopyFinished`, `DeleteStarted`, `DeleteFinished`, with any of them
/// skipped. Invariant: `by_start` and `starts` have the same segments.
#[derive(Debug, Default)]
pub(super) struct LogSegments {
    by_start: OrdMap<(Offset, Uuid), (Arc<RemoteSegment>, SegmentState)>,
    starts: OrdMap<Uuid, Offset>,
    /// The segments that were deleted last. A broker that retries COPY_SEGMENT_STARTED must not add them again.
    deleted_ids: VecDeque<Uuid>,
    /// The highest end offset of any complete segment that has been deleted.
    pub(super) deleted_end: Offset,
    /// Whether another broker has seen the topic's deletion, perhaps before this one. The segments then disappear
    /// although their records have not expired. No replica may give those up, because the backup needs them (ADR 0037).
    pub(super) is_topic_reported_deleted: bool,
    /// An end offset of the metadata log at which the topic existed, if one is known.
    metadata_offset: Option<Offset>,
}

impl Segments {
    pub(super) fn get(&self, log: LogId) -> Option<&LogSegments> {
        self.logs.get(&log)
    }

    /// Returns a partition's segments whose upload has finished, sorted by their first offset.
    pub(super) fn finished(&self, log: LogId) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.get(log).into_iter().flat_map(|segments| segments.in_state(SegmentState::CopyFinished))
    }

    /// Returns a segment's state, or `None` if it has not been added or has been deleted.
    pub(super) fn state(&self, segment: &RemoteSegment) -> Option<SegmentState> {
        Some(self.get(segment.log)?.by_start.get(&(segment.offsets.start, segment.id))?.1)
    }

    /// Returns whether the deletion of a segment is known to have started.
    pub(super) fn is_deleted(&self, segment: &RemoteSegment) -> bool {
        self.state(segment) == Some(SegmentState::DeleteStarted)
            || self.get(segment.log).is_some_and(|own| own.deleted_ids.contains(&segment.id))
    }

    pub(super) fn logs(&self) -> impl Iterator<Item = LogId> {
        self.logs.keys().copied()
    }

    pub(super) fn logs_of(&self, topic_id: TopicId) -> impl Iterator<Item = LogId> {
        let first = LogId { topic_id, partition: PartitionId::new(0) };
        self.logs.range(first..).map(|(log, _)| *log).take_while(move |log| log.topic_id == topic_id)
    }

    /// Forgets the partitions for which `is_removed` returns `true`, and returns them.
    pub(super) fn remove_where(&mut self, is_removed: impl Fn(LogId) -> bool) -> Vec<LogId> {
        let removed: Vec<LogId> = self.logs.keys().copied().filter(|log| is_removed(*log)).collect();
        for log in &removed {
            self.remove(*log);
        }
        removed
    }

    pub(super) fn remove(&mut self, log: LogId) {
        self.logs.remove(&log);
    }

    /// Applies a record, and returns its partition. Like Apache Kafka, ignores a state that a segment has already
    /// passed. Such records come from retries, and from deposed leaders.
    pub(super) fn apply(&mut self, record: RemoteRecord, image: &Image) -> LogId {
        match record {
            RemoteRecord::Added { segment, metadata_offset } => {
                let log = segment.log;
                let key = (segment.offsets.start, segment.id);
                let own = self.logs.entry(log).or_default();
                let seen_at = image.topics.by_id(log.topic_id).map(|_| image.end_offset);
                own.metadata_offset = [own.metadata_offset, metadata_offset, seen_at].into_iter().flatten().min();

                if !own.starts.contains_key(&segment.id) && !own.deleted_ids.contains(&segment.id) {
                    own.starts.insert(segment.id, segment.offsets.start);
                    own.by_start.insert(key, (segment, SegmentState::CopyStarted));
                }

                log
            }
            RemoteRecord::Updated { log, id, state, is_topic_deleted } => {
                if let Some(own) = self.logs.get_mut(&log) {
                    own.is_topic_reported_deleted |= is_topic_deleted;
                    own.update(id, state);
                }
                log
            }
        }
    }
}

impl LogSegments {
    /// Returns the segments in `state`, sorted by their first offset.
    pub(super) fn in_state(&self, state: SegmentState) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.iter().filter(move |(_, own)| *own == state).map(|(segment, _)| segment)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(Arc<RemoteSegment>, SegmentState)> {
        self.by_start.values()
    }

    /// Returns whether the topic has been deleted. It is also absent from an image that is older than the topic.
    pub(super) fn is_topic_deleted(&self, log: LogId, image: &Image) -> bool {
        image.topics.by_id(log.topic_id).is_none() && self.metadata_offset.is_some_and(|at| at <= image.end_offset)
    }

    fn update(&mut self, id: Uuid, to: SegmentState) {
        let Some(start) = self.starts.get(&id) else { return };
        let key = (*start, id);
        let Some((segment, state)) = self.by_start.get_mut(&key) else { return };
        if *state >= to {
            return;
        }

        if *state == SegmentState::CopyFinished {
            self.deleted_end = self.deleted_end.max(segment.offsets.end);
        }
        *state = to;

        if to == SegmentState::DeleteFinished {
            self.by_start.remove(&key);
            self.starts.remove(&id);
            self.deleted_ids.truncate(MAX_DELETED_IDS - 1);
            self.deleted_ids.push_front(id);
        }
    }
}
