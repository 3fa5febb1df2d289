//! Recovery of a controller that has lost its metadata log and `quorum-state` (docs/adr/0010-voter-identity.md).
//!
//! The member has lost its votes and the records that it acknowledged, but the other voters still treat it as the same
//! replica. Until it has recovered, it grants no votes, starts no elections, and fetches without a replica id so that
//! no leader counts it toward a majority.
//!
//! Recovery ends when the member has a committed record that was appended after this process started. A majority
//! committed that record without this member, so the leader was not stale, and this member's log now has everything
//! that was committed earlier. By then, any vote that this member cast before the loss is harmless: the candidate that
//! got the vote lacks the new record, so the majority that has the record rejects that candidate.

use alloc::format;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::StartupScan;

use super::{Fatal, Raft, TOPIC};
use crate::effect::Effects;

impl Raft {
    /// Returns whether this member is recovering from the loss of its metadata log.
    #[must_use]
    pub const fn is_recovering(&self) -> bool {
        self.is_recovering
    }

    /// Starts recovery if the quorum state is lost, or resumes a recovery that a restart interrupted.
    pub(super) fn start_recovery(&mut self, found: &StartupScan, effects: &mut Effects) -> Result<(), Fatal> {
        let is_resumed = self.persisted_state.is_some_and(|saved| saved.is_recovering);
        self.is_recovering = is_resumed || (self.setup.is_controller && found.has_lost_quorum_state());
        if self.is_recovering && self.setup.voters.is_empty() && self.setup.bootstrap.is_empty() {
            return Err(Fatal(format!(
                "the log directories belong to a cluster, but {TOPIC}-0 or its quorum-state file is missing: add the \
                 directory that has it to log.dirs. If that directory is lost and the cluster has other controllers, \
                 point --join or controller.quorum.bootstrap.servers at one of them to fetch the log"
            )));
        }
        if self.is_recovering && !is_resumed {
            // Persist the flag first, because re-creating the log erases the evidence that it was lost.
            self.persist_quorum_state(effects);
        }
        Ok(())
    }

    /// Ends recovery if the log is durable up to `end_offset`. The caller must have seen a committed record below
    /// `end_offset` that was appended after this process started. Returns whether recovery has ended.
    pub fn finish_recovery(&mut self, end_offset: Offset, effects: &mut Effects) -> bool {
        let is_finished = self.is_recovering && self.is_persisted(end_offset);
        if is_finished {
            self.is_recovering = false;
            self.persist_quorum_state(effects);
        }
        is_finished
    }
}
