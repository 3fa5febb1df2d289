//! Snapshot download (KIP-630). A follower fetches a snapshot in chunks if its log ends below the leader's log start
//! offset.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::FetchSnapshotResponse;
use ottla_storage_api::log::DiskJob;

use super::follower::FetchState;
use super::messages;
use super::peers::RequestState;
use super::snapshot_file;
use super::{Fatal, Raft, RaftEvent, Role, forced_recovery};
use crate::interface::effect::{Effect, Effects};
use crate::interface::peer::CallId;
use crate::primitives::coverage;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::Now;

impl Raft {
    /// Requests the next chunk if the request is due.
    pub(super) fn send_fetch_snapshot(&mut self, now: Now) {
        let me = self.me();
        let epoch = self.leader_and_epoch.epoch;
        let Role::Follower(follower) = &mut self.role else { unreachable!("the caller is a follower") };
        let FetchState::Snapshot(download) = &mut follower.fetch_state else {
            unreachable!("the caller is downloading")
        };

        if download.request.is_due(now.mono) {
            let position = i64::try_from(download.bytes.len()).unwrap_or(i64::MAX);
            let body = messages::build_fetch_snapshot_request(&self.setup.cluster_id, me, epoch, download.id, position);
            download.request = RequestState::Sent(self.calls.send(&follower.endpoint, body));
        }
    }

    /// Handles a FetchSnapshot response, or a failed request (`None`).
    pub(super) fn on_fetch_snapshot_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<FetchSnapshotResponse>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        let retry_at = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        let deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);
        let Role::Follower(follower) = &mut self.role else { return Ok(()) };
        let FetchState::Snapshot(download) = &mut follower.fetch_state else { return Ok(()) };
        if download.request != RequestState::Sent(id) {
            return Ok(());
        }

        download.request = RequestState::Due(retry_at);

        let chunk = match response.map(messages::parse_fetch_snapshot_response) {
            Some(Ok(chunk)) => chunk,
            // The leader has replaced the snapshot. The next Fetch response carries the new snapshot id.
            Some(Err(ErrorCode::SnapshotNotFound | ErrorCode::PositionOutOfRange)) => {
                follower.fetch_state = FetchState::Due(retry_at);
                return Ok(());
            }
            Some(Err(_)) | None => return Ok(()),
        };

        follower.deadline = deadline;
        if usize::try_from(chunk.position) != Ok(download.bytes.len()) {
            return Ok(());
        }

        download.bytes.extend_from_slice(chunk.bytes.in_memory().map_or(&[], |bytes| bytes));
        download.request = RequestState::Due(now.mono);

        if usize::try_from(chunk.size) == Ok(download.bytes.len()) {
            let id = download.id;
            let bytes = core::mem::take(&mut download.bytes).freeze();
            let entries = snapshot_file::read(&bytes)
                .map_err(|reason| Fatal(alloc::format!("the leader sent a snapshot that cannot be read: {reason}")))?;

            // The fetch timeout is suspended during the write, so this member would not notice a dead leader. Clear
            // `has_fetched`, so that this member grants pre-votes and does not block an election.
            follower.has_fetched = false;
            follower.fetch_state = FetchState::PersistingSnapshot(id, entries);

            let SnapshotId { end_offset, epoch } = id;
            effects.push(Effect::Disk(DiskJob::WriteSnapshot { end_offset, epoch, batches: bytes }));
            return Ok(());
        }

        self.send_fetch_snapshot(now);
        Ok(())
    }

    /// Installs a downloaded snapshot once it is durable. The old log must be kept until then.
    pub(super) fn on_snapshot_persisted(&mut self, now: Now, end_offset: Offset, effects: &mut Effects) {
        coverage::QUORUM_INSTALLS_SNAPSHOT.hit();
        let Role::Follower(follower) = &mut self.role else { return };
        if !matches!(&follower.fetch_state, FetchState::PersistingSnapshot(id, _) if id.end_offset == end_offset) {
            return;
        }

        let previous_state = core::mem::replace(&mut follower.fetch_state, FetchState::Due(now.mono));
        let FetchState::PersistingSnapshot(id, entries) = previous_state else { unreachable!("checked above") };
        follower.deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);

        // The recovery has dropped this member from the voter set, and not an operator's decision against it.
        if forced_recovery::is_between_epochs(self.log.end().epoch, id.epoch) {
            self.was_voter = false;
        }

        self.log.reset_to_snapshot(id, effects);
        self.voters.reset_to_snapshot(end_offset, &entries);
        self.committed.reset_to(end_offset);
        self.high_watermark = end_offset;
        self.snapshots.set_newest(id);
        self.events.push_back(RaftEvent::Snapshot(id, entries));

        self.await_log_writes(effects);
    }
}
