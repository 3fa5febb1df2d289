//! Incremental fetch sessions (KIP-227). The broker remembers a session's partitions, so requests list only the changes
//! and responses omit the partitions that have nothing new.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, TopicId};

use crate::topic::TopicPartition;

/// The first Fetch version with sessions.
pub(super) const FIRST_VERSION_WITH_SESSIONS: i16 = 7;
/// The session id for "no session".
const NO_SESSION: i32 = 0;
/// The epoch of a full fetch that replaces the session, if any, with a new one.
const OPENING_EPOCH: i32 = 0;
/// The epoch of a full fetch that closes the session, if any.
const CLOSING_EPOCH: i32 = -1;

/// One partition to fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FetchEntry {
    pub(super) name: TopicPartition,
    pub(super) topic_id: TopicId,
    pub(super) offset: Offset,
    pub(super) leader_epoch: Option<LeaderEpoch>,
}

/// The contents of one Fetch request.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FetchPlan {
    pub(super) session_id: i32,
    pub(super) session_epoch: i32,
    /// The partitions that are new to the session or have changed. In a full fetch, all partitions.
    pub(super) listed: Vec<FetchEntry>,
    /// The partitions that leave the session.
    pub(super) forgotten: Vec<FetchEntry>,
}

impl FetchPlan {
    pub(super) const fn sessionless(listed: Vec<FetchEntry>) -> Self {
        Self { session_id: NO_SESSION, session_epoch: CLOSING_EPOCH, listed, forgotten: Vec::new() }
    }
}

/// The session with one broker. At most one of its requests is in flight.
#[derive(Debug, Clone, Default)]
pub(super) struct FetchSession {
    id: i32,
    /// The epoch of the in-flight request or, if there is none, of the next request.
    epoch: i32,
    /// The partitions of the last request, sorted by name.
    entries: Vec<FetchEntry>,
}

impl FetchSession {
    /// Plans the request that fetches `wanted`, which must be sorted by name.
    pub(super) fn plan(&mut self, wanted: Vec<FetchEntry>) -> FetchPlan {
        let previous = core::mem::replace(&mut self.entries, wanted);
        let previous = if self.is_incremental() { previous } else { Vec::new() };
        let mut previous = previous.into_iter().peekable();

        let mut listed = Vec::new();
        let mut forgotten = Vec::new();
        for entry in &self.entries {
            forgotten.extend(core::iter::from_fn(|| previous.next_if(|it| it.name < entry.name)));
            if previous.next_if(|it| it.name == entry.name).as_ref() != Some(entry) {
                listed.push(entry.clone());
            }
        }

        forgotten.extend(previous);
        FetchPlan { session_id: self.id, session_epoch: self.epoch, listed, forgotten }
    }

    /// Plans the request that releases the broker's cache slot, if the session has one.
    pub(super) fn close(self) -> Option<FetchPlan> {
        (self.id != NO_SESSION).then(|| FetchPlan { session_id: self.id, ..FetchPlan::sessionless(Vec::new()) })
    }

    /// Returns whether the response to the current request may omit partitions.
    pub(super) const fn is_incremental(&self) -> bool {
        self.epoch != OPENING_EPOCH
    }

    /// Makes the next request a full fetch. This is needed after any failure, because the broker may or may not have
    /// applied the request.
    pub(super) const fn restart(&mut self) {
        self.epoch = OPENING_EPOCH;
    }

    /// Handles a successful response. `session_id` is `NO_SESSION` if the broker's session cache is full.
    pub(super) const fn advance(&mut self, session_id: i32) {
        self.id = session_id;
        self.epoch = match self.epoch {
            _ if session_id == NO_SESSION => OPENING_EPOCH,
            i32::MAX => 1,
            epoch => epoch + 1,
        };
    }
}

/// Returns whether the error concerns only the session, so that a full fetch can follow at once.
pub(super) const fn is_session_error(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch | ErrorCode::FetchSessionTopicIdError
    )
}

#[cfg(test)]
mod tests {
    use ottla_collections::OrdMap;
    use proptest::prelude::*;

    use super::*;

    fn entry((index, offset): (&i32, &i64)) -> FetchEntry {
        let name = TopicPartition::new("t", *index);
        FetchEntry { name, topic_id: TopicId::ZERO, offset: Offset::new(*offset), leader_epoch: None }
    }

    #[test]
    fn epoch_wraps_to_one() {
        let mut session = FetchSession { id: 7, epoch: i32::MAX, entries: Vec::new() };
        session.advance(7);
        assert_eq!(session.plan(Vec::new()).session_epoch, 1);
    }

    proptest! {
        #[test]
        fn plans_keep_the_broker_cache_equal_to_the_wanted_partitions(
            rounds in prop::collection::vec((prop::collection::btree_map(0..6, 0..2_i64, 0..6), any::<bool>()), 1..9),
        ) {
            let mut session = FetchSession::default();
            let mut cached = OrdMap::new();
            for (wanted, succeeds) in rounds {
                let plan = session.plan(wanted.iter().map(entry).collect());
                if plan.session_epoch == OPENING_EPOCH {
                    cached.clear();
                }
                for it in plan.listed {
                    prop_assert_ne!(cached.insert(it.name.index(), it.offset.get()), Some(it.offset.get()));
                }
                for it in plan.forgotten {
                    prop_assert!(cached.remove(&it.name.index()).is_some());
                }
                prop_assert!(cached.iter().eq(&wanted));
                if succeeds { session.advance(7) } else { session.restart() }
            }
        }
    }
}
