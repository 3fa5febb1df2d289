//! Inspects and moves the positions of a consumer, and pauses partitions.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_client_core::{self as client_core, Now, PartitionOffset, SeekTo, TopicPartition};
use ottla_protocol::ids::Offset;

use super::Consumer;
use crate::error::{ConsumeError, Result};

impl Consumer {
    /// Moves a partition's position, and discards its buffered records. For a timestamp, the earliest offset or the
    /// latest offset, the consumer looks up the target in the background. [`Self::position`] waits for the result.
    ///
    /// # Errors
    /// Fails if the partition is not assigned or the offset is negative. A subscribed consumer is assigned partitions
    /// only during receive calls, so seek in [`Self::on_rebalance`].
    pub fn seek(&mut self, partition: &TopicPartition, to: SeekTo) -> Result<()> {
        self.seek_all([(partition.clone(), to)])
    }

    /// Like [`Self::seek`], for many partitions at once.
    ///
    /// # Errors
    /// See [`Self::seek`]. After an error, no position has moved.
    pub fn seek_all(&mut self, targets: impl IntoIterator<Item = (TopicPartition, SeekTo)>) -> Result<()> {
        let targets: Vec<_> = targets.into_iter().collect();
        let partitions: BTreeSet<_> = targets.iter().map(|(partition, _)| partition).collect();
        self.driver.with(|state, now| {
            if !state.core.seek_all(now, &targets) {
                return Err(state.explain_rejection(partitions.into_iter()));
            }
            state.drop_notices(|partition| partitions.contains(partition));
            Ok(())
        })
    }

    /// Stops fetching and returning the records of these partitions, until they are resumed or revoked. Keep calling
    /// [`Self::recv`] meanwhile, to remain a member of the group.
    ///
    /// # Errors
    /// Fails, and pauses nothing, if a partition is not assigned.
    pub fn pause<'a>(&mut self, partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Result<()> {
        self.apply_to(partitions, client_core::Consumer::pause)
    }

    /// Undoes [`Self::pause`].
    ///
    /// # Errors
    /// Fails, and resumes nothing, if a partition is not assigned.
    pub fn resume<'a>(&mut self, partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Result<()> {
        self.apply_to(partitions, client_core::Consumer::resume)
    }

    /// Returns the next offset to read from the partition. Waits if the consumer is still looking up that offset.
    /// Cancel-safe.
    ///
    /// # Errors
    /// Fails if the partition is not assigned or needs a seek, or if the lookup is not authorized or takes longer than
    /// `default.api.timeout.ms`.
    pub async fn position(&mut self, partition: &TopicPartition) -> Result<Offset> {
        let position = self.driver.until(|state, _| {
            if !state.core.is_assigned(partition) {
                Some(Err(ConsumeError::NotAssigned { partition: partition.clone() }))
            } else if state.core.awaits_seek(partition) {
                Some(Err(ConsumeError::NoPosition { partition: partition.clone() }))
            } else {
                state.core.position(partition).map(Ok).or_else(|| state.take_denial(partition).map(Err))
            }
        });

        let timeout = Duration::from_millis(self.config.default_api_timeout_ms.into());
        let position = tokio::time::timeout(timeout, position).await;
        Ok(position.map_err(|_| self.driver.timed_out("looking up the position"))???)
    }

    /// Returns the position of each assigned partition that has one. A position covers exactly the records that the
    /// application has received. Pass the positions to a producer to commit them in a transaction.
    #[must_use]
    pub fn positions(&self) -> Vec<PartitionOffset> {
        self.driver.with(|state, _| state.core.positions().collect())
    }

    /// Returns the partition's high watermark or, with `read_committed`, its last stable offset, as of the latest
    /// fetch. The distance from the position to this offset is the consumer's lag.
    ///
    /// Returns `None` until the partition is fetched after an assignment, a seek or a leader change.
    #[must_use]
    pub fn end_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.driver.with(|state, _| state.core.end_offset(partition))
    }

    fn apply_to<'a>(
        &self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
        call: fn(&mut client_core::Consumer, Now, &[TopicPartition]) -> bool,
    ) -> Result<()> {
        let partitions: Vec<_> = partitions.into_iter().cloned().collect();
        self.driver.with(|state, now| {
            if call(&mut state.core, now, &partitions) {
                Ok(())
            } else {
                Err(state.explain_rejection(partitions.iter()))
            }
        })
    }
}
