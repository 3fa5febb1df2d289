//! Reports each replica's log directory to the controller if it differs from the metadata (AssignReplicasToDirs,
//! KIP-858).

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::MIN_REMAINING_ISR_TAG;
use ottla_protocol::ids::{LogId, PartitionId, TopicId, Uuid};
use ottla_protocol::messages::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use ottla_protocol::messages::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};

use crate::broker::channel::Purpose;
use crate::broker::shared::Shared;
use crate::context::{Context, Timer};
use crate::metadata::MetadataCause;
use crate::replica::Replicas;

/// Limits the controller's work per request. Apache Kafka's brokers use the same limit.
const MAX_ASSIGNMENTS_PER_REQUEST: usize = 2250;
/// The backoff before a rejected assignment is sent again, in ms.
const RETRY_BACKOFF_MS: i64 = 1000;

/// The directory to report for a replica.
pub(crate) struct Assignment {
    pub(crate) directory: Uuid,
    /// Whether to send the assignment again if the controller rejects it.
    pub(crate) is_retried: bool,
    /// The number of live in-sync replicas without which the controller must reject a withdrawal.
    pub(crate) min_remaining: Option<usize>,
}

impl Assignment {
    /// Returns the assignment to a real directory.
    pub(crate) const fn to(directory: Uuid) -> Self {
        Self { directory, is_retried: true, min_remaining: None }
    }
}

#[derive(Debug, Default)]
pub(crate) struct DirAssignments {
    /// Logs whose assignment may have to be sent to the controller.
    queued: OrdSet<LogId>,
    /// Logs whose assignment is in flight or was rejected.
    unaccepted: OrdSet<LogId>,
}

impl DirAssignments {
    pub(crate) fn queue(&mut self, log: LogId) {
        self.queued.insert(log);
    }

    /// Sends the assignments that `assign` returns for the queued logs. At most one request is in flight.
    pub(crate) fn send(
        &mut self,
        assign: impl Fn(LogId, &Replicas) -> Option<Assignment>,
        shared: &mut Shared,
        cx: &Context<'_>,
    ) {
        let Some(epoch) = shared.epoch_for(&Purpose::Directories) else { return };
        let mut directories: OrdMap<Uuid, OrdMap<TopicId, Vec<PartitionData>>> = OrdMap::new();
        let mut count = 0;
        while count < MAX_ASSIGNMENTS_PER_REQUEST
            && let Some(log) = self.queued.pop_first()
        {
            let Some(Assignment { directory, is_retried, min_remaining }) = assign(log, &shared.replicas) else {
                continue;
            };

            let mut partition = PartitionData { partition_index: log.partition.get(), ..Default::default() };
            if let Some(count) = min_remaining {
                MIN_REMAINING_ISR_TAG
                    .write(&u32::try_from(count).unwrap_or(u32::MAX), &mut partition.unknown_tagged_fields);
            }

            directories.entry(directory).or_default().entry(log.topic_id).or_default().push(partition);
            count += 1;

            if is_retried {
                self.unaccepted.insert(log);
            }
        }

        if directories.is_empty() {
            return;
        }

        let topic = |(topic_id, partitions)| TopicData { topic_id, partitions, ..Default::default() };
        let directory = |(id, topics): (Uuid, OrdMap<TopicId, Vec<PartitionData>>)| DirectoryData {
            id,
            topics: topics.into_iter().map(topic).collect(),
            ..Default::default()
        };

        let body = AssignReplicasToDirsRequest {
            broker_id: cx.config.node_id.get(),
            broker_epoch: epoch.get(),
            directories: directories.into_iter().map(directory).collect(),
            ..Default::default()
        };
        shared.channel.send(Purpose::Directories, MetadataCause::Node, body);
    }

    pub(crate) fn on_accepted(&mut self, log: LogId) {
        self.unaccepted.remove(&log);
    }

    /// Sets the retry timer if the controller has not accepted every assignment. A replica cannot join the ISR while
    /// the metadata places it in an offline directory.
    pub(crate) fn schedule_retry(&self, cx: &mut Context<'_>) {
        if !self.unaccepted.is_empty() {
            cx.timers.set(cx.now.mono.plus_ms(RETRY_BACKOFF_MS), Timer::DirAssignmentRetry);
        }
    }

    pub(crate) fn queue_unaccepted(&mut self) {
        self.queued.append(&mut self.unaccepted);
    }
}

/// Returns the logs whose assignment the controller has accepted, each with its directory.
pub(crate) fn accepted(response: &AssignReplicasToDirsResponse) -> impl Iterator<Item = (LogId, Uuid)> {
    let topics = response.directories.iter().flat_map(|dir| dir.topics.iter().map(|topic| (topic, dir.id)));
    topics.flat_map(|(topic, directory)| {
        let ids =
            topic.partitions.iter().filter(|it| it.error_code == 0).map(|it| PartitionId::new(it.partition_index));
        ids.map(move |partition| (LogId { topic_id: topic.topic_id, partition }, directory))
    })
}
