//! OffsetCommit validation for classic groups.

use ottla_protocol::ErrorCode;

use super::{ClassicGroup, State};
use crate::primitives::time::Now;

impl ClassicGroup {
    /// Validates a non-transactional OffsetCommit. A valid commit also counts as a heartbeat.
    ///
    /// # Errors
    ///
    /// Returns the error code to report for every partition of the request.
    pub fn check_commit(
        &mut self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
        now: Now,
    ) -> Result<(), ErrorCode> {
        if self.state == State::Dead {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        if generation < 0 && self.state == State::Empty {
            // The client is not a group member and uses manual partition assignment.
            return Ok(());
        }

        if generation < 0 && member_id.is_empty() && instance_id.is_none() {
            return Err(ErrorCode::UnknownMemberId);
        }

        let key = self.validate(member_id, instance_id)?;
        self.validate_generation(generation)?;

        if self.state == State::CompletingRebalance {
            return Err(ErrorCode::RebalanceInProgress);
        }

        self.restart_session_timer(key, now);
        Ok(())
    }

    /// Validates the member in a TxnOffsetCommit (KIP-447). Unlike OffsetCommit, a TxnOffsetCommit is allowed while the
    /// group waits for its assignment. It also does not count as a heartbeat.
    ///
    /// # Errors
    ///
    /// Returns the error code to report for every partition of the request.
    pub fn check_transactional_commit(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        if generation < 0 && self.state == State::Empty {
            return Ok(());
        }
        self.validate(member_id, instance_id)?;
        self.validate_generation(generation)
    }
}
