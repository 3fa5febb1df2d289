//! Validates the partitions of a Fetch request and plans their reads.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, Offset};
use ottla_storage_api::log::{LogRead, ReadSlice, StorageError, StorageErrorKind, Verification};

use super::followers::Follower;
use super::partition::{PartitionLookup, Redirect};
use super::requester::FetchRequester;
use super::{Fetch, Fetches, PartitionRequest, Slot};
use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::event::Isolation;
use crate::interface::input::RequestId;
use crate::metadata::Image;
use crate::primitives::time::Mono;
use crate::replica::{FollowerPosition, Replica, Replicas};

/// The first version with `LastFetchedEpoch` and `DivergingEpoch` (KIP-595).
const FIRST_VERSION_WITH_LAST_EPOCH: i16 = 12;

/// The state of the broker that a lookup reads.
#[derive(Debug, Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) replicas: &'a Replicas,
    pub(crate) image: &'a Image,
    pub(crate) config: &'a NodeConfig,
    /// See [`Context::may_be_fenced`].
    pub(crate) may_be_fenced: bool,
}

impl<'a> View<'a> {
    pub(crate) fn of(replicas: &'a Replicas, cx: &'a Context<'_>) -> Self {
        Self { replicas, image: cx.image, config: cx.config, may_be_fenced: cx.may_be_fenced }
    }
}

/// The reads of one request.
#[derive(Debug, Default)]
pub(super) struct Reads {
    pub(super) jobs: Vec<LogRead>,
    /// Whether the replication throttle held back a read.
    pub(super) is_throttled: bool,
    /// Whether any slot has a remote read.
    pub(super) has_remote: bool,
}

impl Fetch {
    /// Looks up every partition and plans the reads.
    ///
    /// Sizes are unknown before the read, so each partition may read up to its own limit, and at least one whole batch.
    /// [`Fetch::trim`] then enforces the limit of the whole response.
    ///
    /// If `is_over_rate` is set, throttled replicas return no records to a follower outside the ISR (KIP-73).
    pub(super) fn plan(&mut self, view: View<'_>, is_over_rate: bool, now: Mono) -> Reads {
        let mut reads = Reads::default();
        let requester = &self.requester;
        let is_held_back = |log: LogId| {
            let Some(follower) = requester.follower else { return false };
            is_over_rate && view.replicas.get(log).is_some_and(|it| it.throttles_follower(follower.node))
        };

        for slot in &mut self.slots {
            slot.is_in_job = false;
            slot.read = None;
            slot.remote_read = None;
            slot.lookup = slot.denial.map_or_else(|| requester.look_up(&slot.request, view), Err);

            let error = slot.lookup.as_ref().err();
            slot.awaits = error.and_then(|code| requester.awaited_log(&slot.request, *code, view.replicas));

            let Some(found) = slot.lookup.as_ref().ok().filter(|found| found.has_records()) else { continue };
            if is_held_back(found.log) {
                reads.is_throttled = true;
                continue;
            }

            let replica = view.replicas.get(found.log).expect("the lookup has found the replica");
            let mut verification = replica.verification(found.from, now);
            if matches!(verification, Verification::Shared { .. }) && requester.uses_tls(view.config) {
                verification = Verification::InMemory;
            }

            let read = requester.log_read(&slot.request, found, self.max_bytes, verification);
            if replica.is_remote(found.from) {
                let upper = found.bound.min(replica.local_log_start_offset());
                slot.remote_read = Some(Box::new(LogRead { upper, ..read }));
                reads.has_remote = true;
                continue;
            }

            reads.jobs.push(read);
            slot.is_in_job = true;
        }

        reads
    }

    /// Drops a partition's records if they exceed the partition's limit or do not fit into the response. Batches are
    /// never split. The first partition with records is always kept, so that an oversized batch cannot block the
    /// consumer (KIP-74).
    pub(super) fn trim(&mut self) {
        let mut remaining = self.max_bytes;
        let mut is_first = true;
        for slot in &mut self.slots {
            let size_bytes = slot.read_bytes();
            if size_bytes == 0 {
                continue;
            }

            if is_first || size_bytes <= remaining.min(u64::from(slot.request.max_bytes)) {
                remaining = remaining.saturating_sub(size_bytes);
                is_first = false;
            } else {
                slot.read = None;
            }
        }
    }
}

impl FetchRequester {
    /// Returns the read for one partition of a request whose whole response is limited to `max_bytes`.
    pub(super) fn log_read(
        &self,
        request: &PartitionRequest,
        found: &PartitionLookup,
        max_bytes: u64,
        verification: Verification,
    ) -> LogRead {
        LogRead {
            log: found.log,
            from: found.from,
            upper: found.bound,
            max_bytes: request.max_bytes.min(u32::try_from(max_bytes).unwrap_or(u32::MAX)),
            at_least_one: true,
            with_aborted: self.isolation == Isolation::ReadCommitted && self.follower.is_none(),
            verification,
        }
    }

    /// Validates the request for one partition and returns the partition's current offsets.
    pub(super) fn look_up(&self, request: &PartitionRequest, view: View<'_>) -> Result<PartitionLookup, ErrorCode> {
        let viewer = self.viewer();
        let topic = viewer.find(view.image, request.topic.to_ref())?;
        viewer.check_fetch(view.image, &topic.name)?;

        let log = topic.log(request.partition)?;
        let replica = self
            .replica_for(log, request.current_leader_epoch, view.replicas)
            .map_err(|code| if code == ErrorCode::KafkaStorageError { self.storage_error() } else { code })?;

        // Do not serve reads from a follower that is out of sync, fenced, shutting down or withdrawn. DeleteRecords may
        // not have waited for it, so it could return deleted records. A repair may need such a follower, and drops
        // deleted records itself.
        let node = view.config.node_id;
        let is_left_out = || {
            !view.image.is_active(node)
                || view.image.partition(log).is_some_and(|it| it.is_lost(node) || !it.isr.contains(&node))
        };
        if !replica.is_leader() && !self.is_repair && is_left_out() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }

        let from = Offset::from_wire(request.fetch_offset).ok_or(ErrorCode::OffsetOutOfRange)?;
        if self.is_repair && (from >= replica.log_end_offset() || replica.is_remote(from)) {
            return Err(ErrorCode::OffsetOutOfRange);
        }

        // A consumer that sends no leader epoch may mistake a follower for the leader, and fetch an offset that only
        // the leader has. Return NOT_LEADER_OR_FOLLOWER in that case. Apache Kafka returns OFFSET_OUT_OF_RANGE, which
        // makes the consumer reset a valid position just because this replica has applied retention first.
        let is_deleted = from < replica.log_start_offset() && request.current_leader_epoch.is_none() && !self.is_repair;
        if !replica.is_leader() && is_deleted {
            return Err(ErrorCode::NotLeaderOrFollower);
        }

        // A leader that has lost contact with the controller may have a successor, from which the consumer has read.
        let may_have_successor = replica.may_have_successor(view.may_be_fenced);
        if may_have_successor && self.follower.is_none() && from > replica.log_end_offset() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }

        // The consumer would otherwise wait here until its metadata expires, while the successor gets new records.
        let is_consumer = self.follower.is_none() && !self.is_repair && !self.is_local();
        if is_consumer && replica.is_isolated() && from >= replica.fetch_bound(self.fetch_isolation()) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }

        // Ignore the last fetched epoch if this request version does not support it. The fetch session may have cached
        // one from a request with a newer version.
        let last_epoch = if self.version >= FIRST_VERSION_WITH_LAST_EPOCH { request.last_epoch } else { None };
        let redirect = match self.follower {
            Some(follower) => {
                check_follower(follower, request, log, view.image)?;
                replica.check_fetch_position(last_epoch, from)?.map(Redirect::Diverging)
            }
            None => match replica.check_fetch_position(last_epoch, from)? {
                Some(diverging) => Some(Redirect::Diverging(diverging)),
                None => self.preferred_read_replica(replica, from, view).map(Redirect::PreferredReplica),
            },
        };

        if self.follower.is_some() && redirect.is_none() && replica.is_remote(from) {
            return Err(ErrorCode::OffsetMovedToTieredStorage);
        }

        Ok(PartitionLookup {
            log,
            from,
            bound: replica.fetch_bound(self.fetch_isolation()),
            high_watermark: replica.high_watermark(),
            last_stable_offset: replica.last_stable_offset(),
            log_start_offset: replica.log_start_offset(),
            erased_below: replica.erased_below(),
            redirect,
        })
    }

    /// Selects an in-sync follower in the consumer's rack, if the leader is in a different rack (KIP-392).
    fn preferred_read_replica(&self, replica: &Replica, from: Offset, view: View<'_>) -> Option<NodeId> {
        if !view.config.replication.has_rack_aware_selector
            || self.rack.is_empty()
            || view.config.rack.as_ref() == Some(&self.rack)
        {
            return None;
        }

        let is_same_rack = |node: NodeId| {
            view.image
                .brokers
                .get(&node)
                .is_some_and(|broker| !broker.is_fenced && broker.rack.as_ref() == Some(&self.rack))
        };
        replica.preferred_read_replica(is_same_rack, from)
    }
}

/// Checks that the follower is a replica of the partition and that its broker epoch is not stale.
fn check_follower(follower: Follower, request: &PartitionRequest, log: LogId, image: &Image) -> Result<(), ErrorCode> {
    let partition = image.partition(log);
    if !partition.is_some_and(|partition| partition.replicas.contains(&follower.node)) {
        // The follower may have learned that it is a replica before this node has. `UNKNOWN_LEADER_EPOCH` signals that
        // this node's metadata may be behind, so the fetch waits or is retried.
        let has_epoch = request.current_leader_epoch.is_some();
        return Err(if has_epoch { ErrorCode::UnknownLeaderEpoch } else { ErrorCode::NotLeaderOrFollower });
    }

    let registered = image.brokers.get(&follower.node).map(|broker| broker.epoch);
    let is_stale_epoch =
        follower.broker_epoch.is_some_and(|epoch| registered.is_some_and(|registered| epoch < registered));
    if is_stale_epoch { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(()) }
}

/// Fails a read whose omissions could make a follower empty its log, while the leader's own log is damaged. The
/// follower may have the only intact copy of those records.
pub(super) fn check_refetch_source(
    read: ReadSlice,
    slot: &Slot,
    requester: &FetchRequester,
    replicas: &Replicas,
) -> Result<ReadSlice, StorageError> {
    let (Ok(found), Some(omissions)) = (&slot.lookup, read.omissions) else { return Ok(read) };
    let may_refetch = requester.follower.is_some() && found.log_start_offset < found.from && found.from < omissions.end;
    let is_damaged = || replicas.get(found.log).is_some_and(|replica| !replica.derived().damage().ranges.is_empty());

    if may_refetch && is_damaged() {
        let detail = "the log has damage that must be repaired first".into();
        return Err(StorageError { kind: StorageErrorKind::Corrupt, log_dir: None, detail });
    }
    Ok(read)
}

/// Maps a failed read to an error code. A read of damaged records leaves the partition online.
///
/// Many clients stop at `CORRUPT_MESSAGE`, so they get a retriable error for as long as a repair may succeed.
pub(super) fn read_error_code(
    error: &StorageError,
    found: Option<&PartitionLookup>,
    requester: &FetchRequester,
    replicas: &Replicas,
) -> ErrorCode {
    let replica = found.and_then(|found| replicas.get(found.log)).filter(|replica| replica.is_online());
    match error.kind {
        StorageErrorKind::Corrupt if requester.is_repair || replica.is_some_and(|it| it.has_unrepairable_damage) => {
            ErrorCode::CorruptMessage
        }
        StorageErrorKind::Corrupt | StorageErrorKind::Remote | StorageErrorKind::RemoteCorrupt => {
            requester.storage_error()
        }
        // The replica was deleted during the read. The client's next metadata shows whether the topic still exists.
        StorageErrorKind::Missing if replica.is_none() => ErrorCode::NotLeaderOrFollower,
        StorageErrorKind::Missing | StorageErrorKind::Full | StorageErrorKind::Io | StorageErrorKind::Offline => {
            ErrorCode::KafkaStorageError
        }
    }
}

impl Fetches {
    /// Returns the follower's position in each active partition where its log has not diverged from the leader's.
    /// Returns nothing for a consumer.
    pub(crate) fn positions(
        &self,
        id: RequestId,
        replicas: &Replicas,
        cx: &Context<'_>,
    ) -> Vec<(LogId, FollowerPosition)> {
        let Some(fetch) = self.pending.get(&id) else { return Vec::new() };
        let Some(follower) = fetch.requester.follower else { return Vec::new() };
        let position = |slot: &Slot| {
            let found = fetch.requester.look_up(&slot.request, View::of(replicas, cx)).ok()?;
            found.redirect.is_none().then(|| (found.log, follower.position(&slot.request, &found, cx.image)))
        };
        fetch.slots.iter().filter_map(position).collect()
    }
}
