//! Reports each replica's log directory to the controller if it differs from the metadata (AssignReplicasToDirs,
//! KIP-858).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use ottla_protocol::messages::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};

use super::Broker;
use super::channel::Purpose;
use crate::context::{Context, Timer};
use crate::metadata::{Cause, LOST_DIRECTORY};

/// Limits the controller's work per request. Apache Kafka's brokers use the same limit.
const MAX_ASSIGNMENTS_PER_REQUEST: usize = 2250;
/// The backoff before a rejected assignment is sent again, in ms.
const RETRY_BACKOFF_MS: i64 = 1000;

impl Broker {
    /// Sends the pending assignments that differ from the metadata. At most one request is in flight.
    pub(super) fn send_dir_assignments(&mut self, cx: &Context<'_>) {
        let Some(epoch) = self.epoch.filter(|_| !self.channel.is_in_flight(&Purpose::Directories)) else { return };
        let mut directories: BTreeMap<Uuid, BTreeMap<TopicId, Vec<i32>>> = BTreeMap::new();
        let mut count = 0;
        while count < MAX_ASSIGNMENTS_PER_REQUEST
            && let Some(log) = self.unreported_dirs.pop_first()
        {
            let Some(directory) = self.directory_to_report(log, cx) else { continue };
            directories.entry(directory).or_default().entry(log.topic_id).or_default().push(log.partition.get());
            count += 1;
            // `check_withdrawals` decides whether to retry a withdrawal.
            if !self.withdrawals.is_withdrawn(log) {
                self.unaccepted_dirs.insert(log);
            }
        }
        if directories.is_empty() {
            return;
        }
        let partition = |partition_index| PartitionData { partition_index, ..Default::default() };
        let topic = |(topic_id, partitions): (TopicId, Vec<i32>)| TopicData {
            topic_id,
            partitions: partitions.into_iter().map(partition).collect(),
            ..Default::default()
        };
        let directory = |(id, topics): (Uuid, BTreeMap<TopicId, Vec<i32>>)| DirectoryData {
            id,
            topics: topics.into_iter().map(topic).collect(),
            ..Default::default()
        };
        let body = AssignReplicasToDirsRequest {
            broker_id: self.node.get(),
            broker_epoch: epoch.get(),
            directories: directories.into_iter().map(directory).collect(),
            ..Default::default()
        };
        self.channel.send(Purpose::Directories, Cause::Node, body);
    }

    /// Handles the controller's response, then sends any assignments that have changed since the request.
    pub(super) fn on_dir_assignments_response(
        &mut self,
        response: &AssignReplicasToDirsResponse,
        cx: &mut Context<'_>,
    ) {
        for directory in &response.directories {
            for topic in &directory.topics {
                for accepted in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                    let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(accepted.partition_index) };
                    self.unaccepted_dirs.remove(&log);
                    self.on_directory_accepted(log, directory.id, cx);
                }
            }
        }
        if !self.unaccepted_dirs.is_empty() {
            cx.timers.set(cx.now.mono.plus_ms(RETRY_BACKOFF_MS), Timer::DirAssignmentRetry);
        }
        self.send_dir_assignments(cx);
    }

    /// Resends the rejected assignments. A replica cannot join the ISR while the metadata places it in an offline
    /// directory.
    pub(super) fn retry_dir_assignments(&mut self, cx: &Context<'_>) {
        self.unreported_dirs.append(&mut self.unaccepted_dirs);
        self.send_dir_assignments(cx);
    }

    /// Returns the directory id to report for a replica, or `None` if there is nothing to report. A replica that was
    /// withdrawn from its partition, because of a full disk, a corrupt log or tiered storage, is reported as
    /// `LOST_DIRECTORY`. An online replica is reported if the metadata has a different directory, or if the replica is
    /// being restored after a withdrawal.
    fn directory_to_report(&self, log: LogId, cx: &Context<'_>) -> Option<Uuid> {
        if self.withdrawals.is_withdrawn(log) || self.must_withdraw_tiered(log, cx) {
            return Some(LOST_DIRECTORY);
        }
        let directory = self.replicas.get(log).filter(|replica| replica.is_online())?.log_dir()?;
        let known = cx.image.topics.by_id(log.topic_id)?.partition(log.partition)?.directory_of(self.node);
        (known != Some(directory) || self.withdrawals.is_restoring(log)).then_some(directory)
    }
}
