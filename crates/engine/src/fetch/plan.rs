//! What is to be read for a request, and what is refused.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::log::{FaultKind, FoundEpoch, LogId, LogRead, StorageFault};
use ottla_protocol::records::{Compression, TargetCompression};

use super::followers::Follower;
use super::{Fetch, TopicKey, Want, offset_of};
use crate::context::Context;
use crate::event::Isolation;
use crate::metadata::{Image, TopicRef, locate};
use crate::replica::{Replica, Replicas};

/// The first version whose clients know zstd (KIP-110).
const FIRST_VERSION_WITH_ZSTD: i16 = 10;
/// The first version with `LastFetchedEpoch` and `DivergingEpoch` (KIP-595).
const FIRST_VERSION_WITH_LAST_EPOCH: i16 = 12;
/// The last version whose clients do not know KAFKA_STORAGE_ERROR.
const LAST_VERSION_WITHOUT_STORAGE_ERROR: i16 = 5;

/// A partition as it was when it was looked at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) log: LogId,
    pub(super) from: Offset,
    /// The end of what may be read, exclusive.
    pub(super) bound: Offset,
    pub(super) high_watermark: Offset,
    pub(super) last_stable_offset: Offset,
    pub(super) log_start_offset: Offset,
    /// There is nothing to read here for this asker, but for this.
    pub(super) elsewhere: Option<Elsewhere>,
}

/// What is answered instead of records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Elsewhere {
    /// The asker has other records than this log: its log is the same up to here at most (KIP-595).
    Diverging(FoundEpoch),
    /// This replica is nearer (KIP-392).
    Replica(NodeId),
}

/// The reads of one request.
#[derive(Debug, Default)]
pub(super) struct Reads {
    pub(super) jobs: Vec<LogRead>,
    /// The slot of each.
    pub(super) slots: Vec<usize>,
}

impl Fetch {
    /// Looks at every partition and plans the reads.
    ///
    /// What a partition has is not known before it is read, so each may read up to its own limit, and every one its first
    /// batch whole. [`Fetch::trim`] then keeps the answer as a whole within its limit.
    pub(super) fn plan(&mut self, replicas: &Replicas, cx: &Context<'_>) -> Reads {
        let mut reads = Reads::default();
        // Taken out meanwhile, since each look needs the rest of the request.
        let mut slots = core::mem::take(&mut self.slots);
        for (index, slot) in slots.iter_mut().enumerate() {
            slot.read = None;
            slot.found = self.find(&slot.want, replicas, cx);
            let refusal = slot.found.as_ref().err();
            slot.awaits = refusal.and_then(|code| self.awaited_log(&slot.want, *code, replicas));
            let Ok(found) = &slot.found else { continue };
            if found.from < found.bound && found.elsewhere.is_none() {
                reads.jobs.push(LogRead {
                    log: found.log,
                    from: found.from,
                    upper: found.bound,
                    max_bytes: slot.want.max_bytes.min(u32::try_from(self.max_bytes).unwrap_or(u32::MAX)),
                    at_least_one: true,
                    with_aborted: self.isolation == Isolation::ReadCommitted && self.follower.is_none(),
                });
                reads.slots.push(index);
            }
        }
        self.slots = slots;
        reads
    }

    /// Drops what does not fit: whole partitions, since batches are not cut. The first partition with records is kept
    /// whatever its size, or a large batch could never be read (KIP-74).
    pub(super) fn trim(&mut self) {
        let mut remaining = self.max_bytes;
        let mut is_first = true;
        for slot in &mut self.slots {
            let size_bytes = slot.read.as_ref().map_or(0, |read| read.records.size_bytes() as u64);
            if size_bytes == 0 {
                continue;
            }
            if is_first || size_bytes <= remaining.min(u64::from(slot.want.max_bytes)) {
                remaining = remaining.saturating_sub(size_bytes);
                is_first = false;
            } else {
                slot.read = None;
            }
        }
    }
}

impl Fetch {
    /// Looks at one partition.
    pub(super) fn find(&self, want: &Want, replicas: &Replicas, cx: &Context<'_>) -> Result<Found, ErrorCode> {
        let topic = match &want.topic {
            TopicKey::Name(name) => TopicRef::Name(name),
            TopicKey::Id(id) => TopicRef::Id(*id),
        };
        let log = locate(cx.image, topic, want.partition)?;
        let is_unknown =
            |code| code == ErrorCode::KafkaStorageError && self.version <= LAST_VERSION_WITHOUT_STORAGE_ERROR;
        let replica = self
            .replica_for(log, want.current_leader_epoch, replicas)
            .map_err(|code| if is_unknown(code) { ErrorCode::NotLeaderOrFollower } else { code })?;
        let zstd = matches!(replica.config.log.compression, TargetCompression::Codec { codec: Compression::Zstd, .. });
        if zstd && self.version < FIRST_VERSION_WITH_ZSTD {
            return Err(ErrorCode::UnsupportedCompressionType);
        }
        let from = offset_of(want.fetch_offset)?;
        // A fetch session may have cached the epoch from a request of a newer version.
        let last_epoch = want.last_epoch.filter(|_| self.version >= FIRST_VERSION_WITH_LAST_EPOCH);
        let elsewhere = match self.follower {
            Some(follower) => {
                check_member(follower, want, log, cx.image)?;
                replica.check_fetch_position(last_epoch, from)?.map(Elsewhere::Diverging)
            }
            None => match replica.check_fetch_position(last_epoch, from)? {
                Some(diverging) => Some(Elsewhere::Diverging(diverging)),
                None => self.nearer(replica, from, cx).map(Elsewhere::Replica),
            },
        };
        Ok(Found {
            log,
            from,
            bound: replica.fetch_bound(self.reach()),
            high_watermark: replica.high_watermark(),
            last_stable_offset: replica.last_stable_offset(),
            log_start_offset: replica.log_start_offset(),
            elsewhere,
        })
    }

    /// A replica in the consumer's own rack, if the leader is in another.
    fn nearer(&self, replica: &Replica, from: Offset, cx: &Context<'_>) -> Option<NodeId> {
        if !cx.config.replication.reads_from_nearest
            || self.rack.is_empty()
            || cx.config.rack.as_ref() == Some(&self.rack)
        {
            return None;
        }
        let is_near = |node: NodeId| {
            cx.image
                .brokers
                .get(&node)
                .is_some_and(|broker| !broker.is_fenced && broker.rack.as_ref() == Some(&self.rack))
        };
        replica.nearest_follower(is_near, from)
    }
}

/// Whether a follower holds a replica, and is the broker that is registered.
fn check_member(follower: Follower, want: &Want, log: LogId, image: &Image) -> Result<(), ErrorCode> {
    let partition = image.topics.by_id(log.topic_id).and_then(|topic| topic.partition(log.partition));
    if !partition.is_some_and(|partition| partition.replicas.contains(&follower.node)) {
        // It may have heard of its replica before this node has.
        let is_told = want.current_leader_epoch.is_some();
        return Err(if is_told { ErrorCode::UnknownLeaderEpoch } else { ErrorCode::NotLeaderOrFollower });
    }
    let registered = image.brokers.get(&follower.node).map(|broker| broker.epoch);
    let is_former = follower.broker_epoch.is_some_and(|epoch| registered.is_some_and(|registered| epoch < registered));
    if is_former { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(()) }
}

/// What a client is told of a failed read. Damaged bytes are named as such and do not stop the partition.
pub(super) fn fault_code(fault: &StorageFault, found: Option<&Found>, replicas: &Replicas) -> ErrorCode {
    match fault.kind {
        FaultKind::Corrupt => ErrorCode::CorruptMessage,
        FaultKind::Missing => {
            let is_hosted = found.is_some_and(|found| replicas.get(found.log).is_some_and(Replica::is_online));
            if is_hosted { ErrorCode::KafkaStorageError } else { ErrorCode::UnknownTopicOrPartition }
        }
        FaultKind::Full | FaultKind::Io | FaultKind::Offline => ErrorCode::KafkaStorageError,
    }
}
