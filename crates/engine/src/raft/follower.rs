//! A member that follows a leader: it fetches the log from where its own ends, and cuts off what the leader does not have.
//!
//! | fetching | what happened | next | |
//! |---|---|---|---|
//! | `Due` | its time | `Sent` | Fetch |
//! | `Sent` | records came | `Writing` | append; flush, if this member votes |
//! | `Sent` | the logs differ | `Writing` | cut off what differs |
//! | `Sent` | what is asked for is gone | `Snapshot` | FetchSnapshot, part by part |
//! | `Writing` | the log holds it | `Due` | |
//! | `Snapshot` | the last part is here | `Keeping` | the snapshot is written |
//! | `Keeping` | it is durable | `Writing` | the log begins anew behind it |

use alloc::format;
use alloc::vec::Vec;

use bytes::BytesMut;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::FetchResponse;
use ottla_protocol::records::Records;

use super::batches::Entry;
use super::messages::{self, Fetched, MAX_WAIT_MS, Position};
use super::peers::Ask;
use super::snapshot_file::SnapshotId;
use super::unattached::Unattached;
use super::{Fatal, Raft, Role, batches, voters};
use crate::effect::Effects;
use crate::peer::{CallId, Endpoint};
use crate::time::{Mono, Now};

/// How long a follower waits for space on its disk before it fetches again, in ms.
const NO_SPACE_PAUSE_MS: i64 = 1000;

/// How much later the next voter stands for election where the leader is gone: a little more than an election takes among neighbours.
const TURN_MS: i64 = 50;

/// What only a follower knows.
#[derive(Debug)]
pub(super) struct Follower {
    /// Where its leader listens.
    pub(super) endpoint: Endpoint,
    /// Until when it waits for a sign of the leader.
    pub(super) deadline: Mono,
    /// The leader has answered in this epoch.
    pub(super) has_fetched: bool,
    pub(super) fetching: Fetching,
    /// What the leader is to know of this member.
    pub(super) introduction: Ask,
}

/// How far the next piece of the log is.
#[derive(Debug)]
pub(super) enum Fetching {
    Due(Mono),
    Sent(CallId),
    /// On its way to the disk, up to this offset.
    Writing(Offset),
    Snapshot(SnapshotDownload),
    /// On its way to the disk, with what it holds. However long that takes, this member does not miss its leader meanwhile.
    Keeping(SnapshotId, Vec<Entry>),
}

/// The snapshot that this member begins with, as far as it has come.
#[derive(Debug)]
pub(super) struct SnapshotDownload {
    pub(super) id: SnapshotId,
    pub(super) bytes: BytesMut,
    pub(super) ask: Ask,
}

impl Follower {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let fetch = match &self.fetching {
            Fetching::Due(at) => Some(*at),
            Fetching::Snapshot(download) => download.ask.due(),
            Fetching::Sent(_) | Fetching::Writing(_) => None,
            Fetching::Keeping(..) => return None,
        };
        [fetch, self.introduction.due(), Some(self.deadline)].into_iter().flatten().min()
    }
}

impl Raft {
    /// Follows a leader from now on. If nobody knows where it listens, the search goes on.
    pub(super) fn follow(
        &mut self,
        now: Now,
        epoch: i32,
        leader: NodeId,
        endpoint: Option<Endpoint>,
        effects: &mut Effects,
    ) {
        self.enter_epoch(epoch);
        // Who did not find enough votes follows the same leader on, which may be as dead as before.
        self.dead_leader = self.dead_leader.filter(|dead| *dead == leader);
        let known = self.standing.endpoint.take().filter(|_| self.standing.leader == Some(leader));
        self.standing.leader = Some(leader);
        self.standing.endpoint = endpoint.or(known).or_else(|| self.endpoint_of(leader));
        let deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);
        let role = match self.standing.endpoint.clone() {
            Some(endpoint) => {
                if self.must_flush() {
                    self.log.flush(effects);
                }
                let end_offset = self.log.end_offset();
                let is_held = self.is_held(end_offset);
                let fetching = if is_held { Fetching::Due(now.mono) } else { Fetching::Writing(end_offset) };
                let introduction = self.first_introduction(now);
                Role::Follower(Follower { endpoint, deadline, has_fetched: false, fetching, introduction })
            }
            None => Role::Unattached(Unattached::new(deadline, now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms))),
        };
        self.change_role(role, effects);
    }

    pub(super) fn tick_follower(&mut self, now: Now, effects: &mut Effects) {
        let Role::Follower(it) = &self.role else { return };
        if it.next_deadline().is_some() && it.deadline <= now.mono {
            return self.miss_leader(now, effects);
        }
        self.introduce_itself(now);
        let Role::Follower(it) = &self.role else { return };
        match &it.fetching {
            Fetching::Due(at) if *at <= now.mono => self.fetch(),
            Fetching::Snapshot(_) => self.fetch_snapshot(now),
            Fetching::Due(_) | Fetching::Sent(_) | Fetching::Writing(_) | Fetching::Keeping(..) => {}
        }
    }

    /// Nobody listens where the leader did: its process has ended. Nothing comes of waiting, so that the voters stand for election, one a little
    /// after the other.
    pub(super) fn on_leader_gone(&mut self, now: Now, id: CallId) {
        let (me, leader) = (self.me(), self.standing.leader);
        let is_first = |voter: &&voters::Voter| voter.key.id < me.id && Some(voter.key.id) != leader;
        let place = self.voters.current().iter().filter(is_first).count();
        let turn = now.mono.plus_ms(i64::try_from(place).unwrap_or(0) * TURN_MS);
        if let Role::Follower(it) = &mut self.role
            && matches!(it.fetching, Fetching::Sent(sent) if sent == id)
        {
            it.has_fetched = false;
            it.deadline = it.deadline.min(turn);
            self.dead_leader = leader;
        }
    }

    /// Nothing was heard of the leader for too long.
    pub(super) fn miss_leader(&mut self, now: Now, effects: &mut Effects) {
        if self.may_stand() && self.stands_from <= now.mono {
            self.stand(now, effects);
        } else {
            let patience = self.election_timeout(now);
            self.detach(now, self.standing.epoch, patience, effects);
        }
    }

    /// Where this member stands, for whoever leads.
    pub(super) fn position(&self) -> Position {
        // The leader has to answer before anybody takes it for gone.
        let shortest_ms = self.setup.timeouts.fetch_ms.min(self.setup.timeouts.request_ms);
        let patience_ms = i32::try_from(shortest_ms / 2).unwrap_or(i32::MAX);
        Position {
            replica: Some(self.me()).filter(|_| !self.is_recovering),
            epoch: self.standing.epoch,
            log_end: self.log.end(),
            high_watermark: Some(self.high_watermark).filter(|offset| *offset > Offset::ZERO),
            max_wait_ms: MAX_WAIT_MS.min(patience_ms),
        }
    }

    fn fetch(&mut self) {
        let (position, end_offset, is_settled) = (self.position(), self.log.end_offset(), self.log.is_settled());
        let Role::Follower(it) = &mut self.role else { return };
        if !is_settled {
            it.fetching = Fetching::Writing(end_offset);
            return;
        }
        let id = self.calls.send(&it.endpoint, messages::fetch(&self.setup.cluster_id, position));
        it.fetching = Fetching::Sent(id);
    }

    /// The leader has answered a fetch, or cannot be reached (`None`).
    pub(super) fn on_fetched(
        &mut self,
        now: Now,
        id: CallId,
        answer: Option<FetchResponse>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        let again = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        let deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);
        let Role::Follower(it) = &mut self.role else { return Ok(()) };
        if !matches!(it.fetching, Fetching::Sent(sent) if sent == id) {
            return Ok(());
        }
        it.fetching = Fetching::Due(again);
        let Some((what, leaders)) = answer.and_then(messages::fetched) else { return Ok(()) };
        if let Fetched::Refused(code) = what {
            if code == ErrorCode::InconsistentClusterId && !self.can_find_others() {
                return Err(Fatal(format!(
                    "the quorum's leader belongs to another cluster than {}: check controller.quorum.bootstrap.servers, and which \
                     cluster the log folders were made for",
                    self.setup.cluster_id
                )));
            }
            return Ok(());
        }
        (it.deadline, it.has_fetched, it.fetching) = (deadline, true, Fetching::Due(now.mono));
        match what {
            Fetched::Records(records) => {
                self.append_fetched(now, &records, effects)?;
                self.catching_up_to = self.catching_up_to.or(leaders);
                // Only now is all of this log the leader's too.
                let leaders = leaders.unwrap_or(Offset::ZERO);
                self.high_watermark = self.high_watermark.max(leaders.min(self.log.end_offset()));
                self.hand_out(effects);
            }
            Fetched::Diverging(epoch, end_offset) => self.cut_off(epoch, end_offset, effects)?,
            Fetched::Snapshot(id) => {
                let download = SnapshotDownload { id, bytes: BytesMut::new(), ask: Ask::Due(now.mono) };
                if let Role::Follower(it) = &mut self.role {
                    it.fetching = Fetching::Snapshot(download);
                }
            }
            Fetched::Refused(_) => {}
        }
        self.tick_follower(now, effects);
        Ok(())
    }

    /// Whether its own cluster may be somewhere else than where another one answered: a former leader's address can come to belong to somebody else.
    fn can_find_others(&self) -> bool {
        let me = self.setup.node;
        let voters = self.voters.current().iter().filter(|voter| voter.key.id != me && voter.endpoint.is_some());
        self.log.end_offset() > Offset::ZERO && voters.count() + self.setup.bootstrap.len() > 1
    }

    fn append_fetched(&mut self, now: Now, records: &Records, effects: &mut Effects) -> Result<(), Fatal> {
        let bytes = &records.in_memory().map(batches::whole).unwrap_or_default();
        if bytes.is_empty() {
            return Ok(());
        }
        let damaged = |why| Fatal(format!("the leader sent records that cannot be read: {why}"));
        let batches = batches::decode(bytes).map_err(damaged)?;
        let size_bytes = self.log.append_fetched(bytes, now.wall, effects).map_err(damaged)?;
        self.snapshots.note_appended(size_bytes);
        for batch in batches {
            self.voters.note_appended(&batch);
            self.committed.note_appended(batch);
        }
        self.write_out(effects);
        Ok(())
    }

    /// The leader's log and this one part ways: what lies beyond goes. It was never committed.
    fn cut_off(&mut self, epoch: i32, end_offset: Offset, effects: &mut Effects) -> Result<(), Fatal> {
        let to = self.log.common_end(epoch, end_offset);
        if to < self.high_watermark {
            return Err(Fatal(format!(
                "the quorum's leader does not have the committed records from offset {to} on (of {}): the quorum has lost data, or the \
                 leader belongs to another cluster",
                self.high_watermark
            )));
        }
        self.log.truncate(to, effects);
        self.voters.truncate(to);
        self.committed.forget_from(to);
        self.write_out(effects);
        Ok(())
    }

    /// An append found the disk full. The same is fetched again after a while.
    pub(super) fn on_no_space_to_follow(&mut self, now: Now, effects: &mut Effects) {
        if let Some(from) = self.log.undo_appends(effects) {
            self.voters.truncate(from);
            self.committed.forget_from(from);
            if let Role::Follower(it) = &mut self.role {
                it.fetching = Fetching::Due(now.mono.plus_ms(NO_SPACE_PAUSE_MS));
            }
        }
    }

    /// Waits until the log holds what was asked of it.
    pub(super) fn write_out(&mut self, effects: &mut Effects) {
        if self.must_flush() {
            self.log.flush(effects);
        }
        let end_offset = self.log.end_offset();
        if let Role::Follower(it) = &mut self.role {
            it.fetching = Fetching::Writing(end_offset);
        }
    }

    /// Whether the log holds everything below an offset in such a way that a leader may be told of it.
    pub(super) fn is_held(&self, up_to: Offset) -> bool {
        let held = if self.must_flush() { self.log.flushed_offset() } else { self.log.written_offset() };
        up_to <= held && self.log.is_settled()
    }

    /// The disk has done something for the log: perhaps the next fetch is due.
    pub(super) fn on_written(&mut self, now: Now, effects: &mut Effects) {
        let Role::Follower(Follower { fetching: Fetching::Writing(up_to), .. }) = self.role else { return };
        if !self.is_held(up_to) {
            // No flush could be asked for while the log was being cut.
            if self.must_flush() {
                self.log.flush(effects);
            }
        } else if let Role::Follower(it) = &mut self.role {
            it.fetching = Fetching::Due(now.mono);
            self.tick_follower(now, effects);
        }
    }
}
