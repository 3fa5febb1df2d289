//! The per-partition batch queue and the rules that preserve ordering.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, PartitionId, TopicId};

use super::batch::Batch;
use super::config::ProducerConfig;
use super::event::{BatchId, SendReason};
use super::idempotence::{ProducerIdAndEpoch, Sequences};
use crate::topic::TopicPartition;

/// The queues of all partitions that the producer has written to. They are grouped by topic, so that a lookup needs few
/// string comparisons. A queue is never removed, because it holds the partition's sequence numbers.
#[derive(Debug, Clone, Default)]
pub(super) struct Queues(OrdMap<Arc<str>, TopicQueues>);

#[derive(Debug, Clone)]
pub(super) struct TopicQueues {
    pub(super) name: Arc<str>,
    /// When the application last needed the topic's metadata or wrote to the topic. `None` while its metadata is not
    /// tracked.
    pub(super) used_us: Option<u64>,
    /// The last partition chosen by the sticky or round-robin strategy.
    pub(super) last_partition: Option<PartitionId>,
    pub(super) queues: OrdMap<PartitionId, Queue>,
}

impl Queues {
    pub(super) fn add_topic(&mut self, name: &Arc<str>) -> &mut TopicQueues {
        let empty =
            || TopicQueues { name: Arc::clone(name), used_us: None, last_partition: None, queues: OrdMap::new() };
        self.0.entry(Arc::clone(name)).or_insert_with(empty)
    }

    pub(super) fn topics_mut(&mut self) -> impl Iterator<Item = &mut TopicQueues> {
        self.0.values_mut()
    }

    pub(super) fn topic_mut(&mut self, name: &str) -> Option<&mut TopicQueues> {
        self.0.get_mut(name)
    }

    pub(super) fn get_mut(&mut self, partition: &TopicPartition) -> Option<&mut Queue> {
        self.topic_mut(&partition.topic)?.queues.get_mut(&partition.partition)
    }

    /// Returns the queues that have batches, sorted by partition.
    pub(super) fn active(&self) -> impl Iterator<Item = &Queue> {
        self.0.values().flat_map(|topic| topic.queues.values()).filter(|queue| !queue.batches.is_empty())
    }

    /// Like [`Self::active`], but returns mutable references.
    pub(super) fn active_mut(&mut self) -> impl Iterator<Item = &mut Queue> {
        self.0.values_mut().flat_map(|topic| topic.queues.values_mut()).filter(|queue| !queue.batches.is_empty())
    }
}

impl TopicQueues {
    pub(super) fn get_or_insert(&mut self, partition: PartitionId) -> &mut Queue {
        self.queues.entry(partition).or_insert_with(|| Queue {
            partition: TopicPartition { topic: Arc::clone(&self.name), partition },
            batches: VecDeque::new(),
            batch_count: 0,
            last_size_bytes: 0,
            sequences: Sequences::default(),
            last_error: None,
        })
    }
}

#[derive(Debug, Clone)]
pub(super) struct Queue {
    pub(super) partition: TopicPartition,
    /// The batches that have not been acknowledged and have not failed, oldest first. Only the last one can be open.
    pub(super) batches: VecDeque<Batch>,
    /// The number of batches ever created for this partition.
    pub(super) batch_count: u64,
    /// The size of the newest batch, even if it has completed. Used to estimate the size of the next batch.
    pub(super) last_size_bytes: usize,
    pub(super) sequences: Sequences,
    /// The last error since the last acknowledgement.
    pub(super) last_error: Option<ErrorCode>,
}

impl Queue {
    /// Returns whether the queue has an open batch with room for `record_bytes`.
    pub(super) fn has_room_for(&self, record_bytes: u64, config: &ProducerConfig) -> bool {
        let limit_bytes = u64::from(config.batch_size.min(config.max_request_size));
        self.batches
            .back()
            .is_some_and(|it| it.closed_by.is_none() && it.size_bytes as u64 + record_bytes <= limit_bytes)
    }

    /// Closes the open batch as full. Returns whether there was one.
    pub(super) fn close_full_batch(&mut self) -> bool {
        let open = self.batches.back_mut().filter(|batch| batch.closed_by.is_none());
        open.map(|batch| batch.closed_by = Some(SendReason::Size)).is_some()
    }

    /// Removes a batch and returns it with its index. Returns `None` if it expired while in flight.
    pub(super) fn remove(&mut self, id: BatchId) -> Option<(usize, Batch)> {
        let index = self.batches.binary_search_by_key(&id, |batch| batch.id).ok()?;
        Some((index, self.batches.remove(index)?))
    }

    /// Returns the index of the next batch to send, if it can be sent to `leader` alongside those in flight.
    pub(super) fn next(
        &self,
        leader: NodeId,
        topic_id: TopicId,
        identity: Option<ProducerIdAndEpoch>,
        config: &ProducerConfig,
    ) -> Option<usize> {
        let oldest = self.batches.front()?;
        let (index, batch) = self.batches.iter().enumerate().find(|(_, it)| it.in_flight_to.is_none())?;
        let can_send = if batch.attempts > 0 {
            // A retry waits until no other batch of the partition is in flight.
            self.batches.iter().take_while(|it| it.attempts > 0).all(|it| it.in_flight_to.is_none())
        } else {
            let is_behind_first_attempts =
                self.batches.range(..index).all(|it| it.attempts == 1 && it.in_flight_to == Some(leader));
            let is_in_window = batch.number - oldest.number < u64::from(config.max_in_flight);
            let is_protected = !config.is_idempotent() || self.sequences.is_established(identity, topic_id);
            index == 0 || (is_behind_first_attempts && is_in_window && is_protected)
        };

        let lacks_identity = config.is_idempotent() && identity.is_none() && batch.producer.is_none();
        (can_send && !lacks_identity).then_some(index)
    }
}
