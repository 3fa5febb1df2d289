//! Serves Fetch and FetchSnapshot requests from other members.
//!
//! A fetch at the log end is parked. It completes when the leader has written new records, when the leader's high
//! watermark exceeds the request's high watermark (KIP-1166), or when `max_wait_ms` expires.

use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::tags::{MEMBER_STATUS_TAG, WANTS_MEMBER_STATUS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::{FetchRequest, FetchResponse, FetchSnapshotRequest};
use ottla_protocol::records::Records;
use ottla_storage_api::log::{DiskJob, MetadataFile, SnapshotBytes, StorageError, StorageErrorKind};

use super::log::{LoadPurpose, LogComparison};
use super::messages::{self, FETCH_BYTES, FetchPosition, FetchResult, SnapshotChunk};
use super::{Fatal, Raft, Role, storage_error};
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::{Mono, Now};

/// A fetch that is waiting for new records or a new high watermark.
#[derive(Debug, Clone, Copy)]
pub(super) struct ParkedFetch {
    request: RequestId,
    position: FetchPosition,
    pub(super) deadline: Mono,
}

impl Raft {
    pub(super) fn on_fetch_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &FetchRequest,
        effects: &mut Effects,
    ) {
        let Some(position) = messages::parse_fetch_request(body) else {
            return self.send_fetch_response(request, FetchResult::Error(ErrorCode::UnknownTopicOrPartition));
        };

        if WANTS_MEMBER_STATUS_TAG.is_in(&body.unknown_tagged_fields) {
            let mut response = FetchResponse::default();
            MEMBER_STATUS_TAG.write(&self.member_status(), &mut response.unknown_tagged_fields);
            return self.responses.push((request, response.into()));
        }

        if position.epoch < 0 || position.log_end.epoch < 0 || position.log_end.offset < Offset::ZERO {
            return self.send_fetch_response(request, FetchResult::Error(ErrorCode::InvalidRequest));
        }

        if self.serve_salvage(request, body, position.log_end, effects) {
            return;
        }

        match self.check_leader_epoch(position.epoch) {
            Ok(()) => self.serve_fetch(now, request, position, effects),
            Err(code) => self.send_fetch_response(request, FetchResult::Error(code)),
        }
    }

    /// Serves a valid fetch as the leader. Unless the replica must first truncate or load a snapshot, the fetch is
    /// parked, and completes at once if there is something to return.
    fn serve_fetch(&mut self, now: Now, request: RequestId, position: FetchPosition, effects: &mut Effects) {
        if let Some(replica) = position.replica {
            self.record_contact(now, replica);
        } else if let Some(node) = position.stalled_node {
            self.record_hung_disk(now, node);
        }

        let Role::Leader(leader) = &mut self.role else { unreachable!("the leader epoch was checked") };
        let own = (self.leader_and_epoch.epoch, leader.epoch_start);
        match self.log.compare(position.log_end, own, self.snapshots.newest()) {
            LogComparison::Prefix => {}
            LogComparison::Diverging(epoch, end_offset) => {
                return self.send_fetch_response(request, FetchResult::Diverging(epoch, end_offset));
            }
            LogComparison::NeedsSnapshot(id) => return self.send_fetch_response(request, FetchResult::Snapshot(id)),
        }

        let deadline = now.mono.plus_ms(position.max_wait_ms.into());
        leader.parked.push(ParkedFetch { request, position, deadline });

        match position.replica {
            Some(replica) => self.record_progress(now, replica, position.log_end.offset, effects),
            None => self.complete_fetches(effects),
        }

        self.expire_fetches(now);
    }

    /// Checks that this member is the leader in the request's epoch.
    fn check_leader_epoch(&self, epoch: i32) -> Result<(), ErrorCode> {
        match epoch.cmp(&self.leader_and_epoch.epoch) {
            core::cmp::Ordering::Less => Err(ErrorCode::FencedLeaderEpoch),
            core::cmp::Ordering::Greater => Err(ErrorCode::UnknownLeaderEpoch),
            core::cmp::Ordering::Equal if matches!(self.role, Role::Leader(_)) => Ok(()),
            core::cmp::Ordering::Equal => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Returns the high watermark for fetch responses, or `None` until this leader has committed a record in its own
    /// epoch.
    fn announced_high_watermark(&self) -> Option<Offset> {
        self.has_committed_in_epoch().then_some(self.high_watermark)
    }

    /// Completes the parked fetches that have new records or a new high watermark to return.
    pub(super) fn complete_fetches(&mut self, effects: &mut Effects) {
        let written = self.log.written_offset();
        let high_watermark = self.announced_high_watermark();
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };

        let is_ready = |fetch: &mut ParkedFetch| {
            fetch.position.log_end.offset < written || high_watermark > fetch.position.high_watermark
        };
        let due: Vec<ParkedFetch> = leader.parked.extract_if(.., is_ready).collect();
        for ParkedFetch { request, position, .. } in due {
            let from = position.log_end.offset;
            if from < written {
                self.log.load(from, LoadPurpose::Fetch(request, Some(position.epoch)), effects);
            } else {
                self.send_fetch_response(request, FetchResult::Records(Records::EMPTY));
            }
        }
    }

    /// Completes the parked fetches whose wait time has expired.
    pub(super) fn expire_fetches(&mut self, now: Now) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let due: Vec<ParkedFetch> = leader.parked.extract_if(.., |fetch| fetch.deadline <= now.mono).collect();
        for fetch in due {
            self.send_fetch_response(fetch.request, FetchResult::Records(Records::EMPTY));
        }
    }

    /// Fails the parked fetches after a loss of leadership.
    pub(super) fn reject_fetches(&mut self, parked: Vec<ParkedFetch>) {
        for ParkedFetch { request, position, .. } in parked {
            let is_stale = position.epoch < self.leader_and_epoch.epoch;
            let code = if is_stale { ErrorCode::FencedLeaderEpoch } else { ErrorCode::NotLeaderOrFollower };
            self.send_fetch_response(request, FetchResult::Error(code));
        }
    }

    /// Responds to a fetch once its records have been read from disk. Damaged records are never sent.
    pub(super) fn on_fetch_loaded(
        &mut self,
        request: RequestId,
        epoch: Option<i32>,
        from: Offset,
        loaded: Result<Bytes, StorageError>,
    ) -> Result<(), Fatal> {
        if let Some(epoch) = epoch
            && let Err(code) = self.check_leader_epoch(epoch)
        {
            self.send_fetch_response(request, FetchResult::Error(code));
            return Ok(());
        }

        let checked = match loaded {
            Ok(bytes) => self.log.check_loaded(from, &bytes).map(|()| bytes),
            Err(error) if error.kind == StorageErrorKind::Corrupt => Err(error.detail),
            Err(error) => return Err(storage_error(error)),
        };

        let result = match checked {
            Ok(bytes) => FetchResult::Records(Records::Memory(bytes)),
            Err(detail) => {
                self.on_damage(MetadataFile::Segment, detail);
                FetchResult::Error(ErrorCode::KafkaStorageError)
            }
        };
        self.send_fetch_response(request, result);
        Ok(())
    }

    pub(super) fn send_fetch_response(&mut self, request: RequestId, result: FetchResult) {
        let high_watermark =
            if matches!(result, FetchResult::Error(_)) { None } else { self.announced_high_watermark() };
        let start = self.log.start_offset();
        self.responses.push((
            request,
            messages::build_fetch_response(result, &self.leader_and_epoch, high_watermark, start).into(),
        ));
    }

    pub(super) fn on_fetch_snapshot_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &FetchSnapshotRequest,
        effects: &mut Effects,
    ) {
        let part = messages::parse_fetch_snapshot_request(body);
        let (id, position, epoch) = part.unwrap_or((SnapshotId { end_offset: Offset::ZERO, epoch: 0 }, 0, 0));

        let checked = if part.is_some() {
            self.check_snapshot_request(id, epoch)
        } else {
            Err(ErrorCode::UnknownTopicOrPartition)
        };
        if let Err(code) = checked {
            let response = messages::build_fetch_snapshot_response(Err(code), id, &self.leader_and_epoch);
            self.responses.push((request, response.into()));
            return;
        }

        if let Some(replica) = messages::snapshot_requester(body) {
            self.record_contact(now, replica);
        }
        self.snapshots.reads.push_back((request, id, position));

        let SnapshotId { end_offset, epoch } = id;
        let max_bytes = FETCH_BYTES.unsigned_abs();
        effects.push(Effect::Disk(DiskJob::ReadSnapshot { end_offset, epoch, position, max_bytes }));
    }

    /// Checks that this member leads in `epoch`, and may have the snapshot.
    fn check_snapshot_request(&self, id: SnapshotId, epoch: i32) -> Result<(), ErrorCode> {
        self.check_leader_epoch(epoch)?;

        // The previous snapshot is retained for replicas that are still downloading it.
        match self.snapshots.newest() {
            Some(newest) if id.end_offset <= newest.end_offset => Ok(()),
            Some(_) | None => Err(ErrorCode::SnapshotNotFound),
        }
    }

    /// Responds to a FetchSnapshot request once its chunk has been read. Reads complete in request order.
    pub(super) fn on_snapshot_read(&mut self, report: Result<SnapshotBytes, StorageError>) {
        let Some((request, id, position)) = self.snapshots.reads.pop_front() else { return };
        let part = match report {
            Ok(read) if (0..read.size).contains(&position) => {
                Ok(SnapshotChunk { size: read.size, position, bytes: Records::Memory(read.bytes) })
            }
            Ok(_) => Err(ErrorCode::PositionOutOfRange),
            Err(error) => {
                let is_damage = matches!(error.kind, StorageErrorKind::Corrupt | StorageErrorKind::Missing);
                if is_damage && self.snapshots.newest() == Some(id) {
                    self.on_damage(MetadataFile::Snapshot, error.detail);
                }
                Err(ErrorCode::SnapshotNotFound)
            }
        };

        self.responses
            .push((request, messages::build_fetch_snapshot_response(part, id, &self.leader_and_epoch).into()));
    }
}
