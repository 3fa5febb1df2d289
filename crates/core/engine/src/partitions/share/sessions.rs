//! Share sessions: the partitions that each member fetches from this broker (KIP-932).

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;

use crate::api::MAX_PARTITIONS_PER_FETCH;
use crate::budget::Growth;
use crate::interface::input::{ConnectionId, Request, RequestId};
use crate::primitives::time::Mono;

/// The memory of a session, without its group id and its partitions.
const SESSION_BYTES: usize = 512;
/// The memory of a partition in a session, with the share-partition that it may load.
const PARTITION_BYTES: u64 = 1024;

/// The session epoch of a request that opens a session.
pub(super) const OPEN: i32 = 0;
/// The session epoch of a request that closes its session.
pub(super) const CLOSE: i32 = -1;

/// Identifies a session.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Member {
    pub(super) id: Arc<str>,
    pub(super) group: Arc<str>,
}

impl Member {
    fn session_bytes(&self) -> u64 {
        (SESSION_BYTES + self.group.len()) as u64
    }
}

#[derive(Debug)]
pub(super) struct Session {
    /// The epoch of the next request.
    epoch: i32,
    connection: ConnectionId,
    /// The latest request. An earlier one, on another connection, may no longer acquire records.
    pub(super) request: RequestId,
    /// Each partition, with the time at which it was added.
    partitions: OrdMap<LogId, Mono>,
    /// The partition that had the last turn.
    pub(super) cursor: Option<LogId>,
}

#[derive(Debug, Default)]
pub(super) struct Sessions {
    sessions: OrdMap<Member, Session>,
    by_connection: OrdMap<ConnectionId, OrdSet<Member>>,
    held_bytes: u64,
}

impl Session {
    /// Returns the partitions in turn, so that a partition with a backlog cannot starve the others.
    pub(super) fn partitions(&self) -> impl Iterator<Item = (LogId, Mono)> {
        let later = self.partitions.range((self.cursor.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let earlier = self.partitions.iter().take_while(|(log, _)| Some(**log) <= self.cursor);
        later.chain(earlier).map(|(log, added_at)| (*log, *added_at))
    }
}

impl Sessions {
    pub(super) fn get_mut(&mut self, member: &Member) -> Option<&mut Session> {
        self.sessions.get_mut(member)
    }

    pub(super) const fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    /// Returns the memory that a member adds by fetching `logs`, in its session or in one that it opens.
    pub(super) fn growth(&self, member: &Member, logs: impl Iterator<Item = LogId>) -> Growth {
        match self.sessions.get(member) {
            Some(session) => {
                let added = logs.filter(|log| !session.partitions.contains_key(log));
                Growth::Existing(added.count() as u64 * PARTITION_BYTES)
            }
            None => Growth::New(member.session_bytes() + logs.count() as u64 * PARTITION_BYTES),
        }
    }

    /// Returns the members whose session ends with this connection.
    pub(super) fn on_connection(&self, connection: ConnectionId) -> Vec<Member> {
        self.by_connection.get(&connection).into_iter().flatten().cloned().collect()
    }

    /// Opens a session without partitions. The member must not have one.
    pub(super) fn open(&mut self, member: &Member, request: &Request, max_sessions: usize) -> Result<(), ErrorCode> {
        if self.sessions.len() >= max_sessions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }

        let connection = request.origin.connection;
        let session = Session { epoch: 1, connection, request: request.id, partitions: OrdMap::new(), cursor: None };
        assert!(self.sessions.insert(member.clone(), session).is_none(), "{member:?} has one session");
        self.by_connection.entry(connection).or_default().insert(member.clone());
        self.held_bytes += member.session_bytes();
        Ok(())
    }

    /// Checks the epoch of a later request of a session, and advances it.
    pub(super) fn resume(&mut self, member: &Member, epoch: i32, request: &Request) -> Result<(), ErrorCode> {
        let session = self.sessions.get_mut(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        if epoch != session.epoch && epoch != CLOSE {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }

        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        session.request = request.id;

        let previous = core::mem::replace(&mut session.connection, request.origin.connection);
        if previous != request.origin.connection {
            self.unbind(member, previous);
            self.by_connection.entry(request.origin.connection).or_default().insert(member.clone());
        }

        Ok(())
    }

    /// Adds a partition to a session. Returns whether it is new to the session.
    pub(super) fn add(&mut self, member: &Member, log: LogId, now: Mono) -> Result<bool, ErrorCode> {
        let session = self.sessions.get_mut(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        if session.partitions.contains_key(&log) {
            return Ok(false);
        }
        if session.partitions.len() >= MAX_PARTITIONS_PER_FETCH {
            return Err(ErrorCode::ShareSessionLimitReached);
        }

        session.partitions.insert(log, now);
        self.held_bytes += PARTITION_BYTES;
        Ok(true)
    }

    /// Removes a partition from a session. Returns whether the session had it.
    pub(super) fn forget(&mut self, member: &Member, log: LogId) -> bool {
        let was_present = self.sessions.get_mut(member).is_some_and(|it| it.partitions.remove(&log).is_some());
        self.held_bytes -= u64::from(was_present) * PARTITION_BYTES;
        was_present
    }

    /// Removes a session, if there is one, and returns its partitions.
    pub(super) fn remove(&mut self, member: &Member) -> Vec<LogId> {
        let Some(session) = self.sessions.remove(member) else { return Vec::new() };
        self.unbind(member, session.connection);
        self.held_bytes -= member.session_bytes() + session.partitions.len() as u64 * PARTITION_BYTES;
        session.partitions.into_keys().collect()
    }

    fn unbind(&mut self, member: &Member, connection: ConnectionId) {
        let members = self.by_connection.get_mut(&connection).expect("a session is bound to its connection");
        members.remove(member);
        if members.is_empty() {
            self.by_connection.remove(&connection);
        }
    }
}
