//! Whether a replica's log can be used.

use alloc::sync::Arc;

/// The reason why the log is being reopened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReopenReason {
    /// An append failed on a full disk.
    DiskFull,
    /// A follower is truncating its log to match the leader's.
    Truncation,
    /// A follower is emptying its log to copy the leader's, which has all its committed records.
    Refetch,
}

#[derive(Debug, Default)]
enum Phase {
    /// The log is being opened or created.
    #[default]
    Opening,
    /// The log could not be opened because the disk is full. The broker tries again.
    AwaitingSpace,
    Online,
    /// The log is online, but its end offset is uncertain.
    Reopening(ReopenReason),
    /// The log is unusable, for this reason.
    Offline(Arc<str>),
}

/// The lifecycle of a replica: opening, online and offline, in that order.
///
/// An offline log stays so until the node restarts. If it is corrupt, the broker may instead replace it with a new log
/// and a new replica.
#[derive(Debug, Default)]
pub(crate) struct Availability {
    phase: Phase,
    is_corrupt: bool,
}

impl Availability {
    pub(crate) const fn is_opening(&self) -> bool {
        matches!(self.phase, Phase::Opening | Phase::AwaitingSpace)
    }

    pub(crate) const fn is_awaiting_space(&self) -> bool {
        matches!(self.phase, Phase::AwaitingSpace)
    }

    pub(crate) const fn is_online(&self) -> bool {
        matches!(self.phase, Phase::Online | Phase::Reopening(_))
    }

    pub(crate) const fn is_reopening(&self) -> bool {
        matches!(self.phase, Phase::Reopening(_))
    }

    pub(crate) const fn is_truncating(&self) -> bool {
        matches!(self.phase, Phase::Reopening(ReopenReason::Truncation | ReopenReason::Refetch))
    }

    pub(crate) const fn is_emptying_for_refetch(&self) -> bool {
        matches!(self.phase, Phase::Reopening(ReopenReason::Refetch))
    }

    pub(crate) const fn is_offline(&self) -> bool {
        matches!(self.phase, Phase::Offline(_))
    }

    /// Returns whether the log is corrupt, or is in doubt after an invariant violation.
    pub(crate) const fn is_corrupt(&self) -> bool {
        self.is_corrupt
    }

    pub(crate) fn offline_reason(&self) -> Option<&str> {
        match &self.phase {
            Phase::Offline(reason) => Some(reason),
            Phase::AwaitingSpace => Some("the log cannot be opened, because the disk is full"),
            Phase::Opening | Phase::Online | Phase::Reopening(_) => None,
        }
    }

    /// Records that the log has been opened or reopened.
    pub(crate) fn on_opened(&mut self) {
        if !self.is_offline() {
            self.phase = Phase::Online;
        }
    }

    pub(crate) fn on_open_disk_full(&mut self) {
        if self.is_opening() {
            self.phase = Phase::AwaitingSpace;
        }
    }

    pub(crate) fn begin_reopen(&mut self, reason: ReopenReason) {
        if self.is_online() {
            self.phase = Phase::Reopening(reason);
        }
    }

    pub(crate) const fn mark_corrupt(&mut self) {
        self.is_corrupt = true;
    }

    /// Goes offline. Returns `false`, and keeps the first reason, if the replica was offline already.
    pub(crate) fn fail(&mut self, reason: &str) -> bool {
        if self.is_offline() {
            return false;
        }
        self.phase = Phase::Offline(reason.into());
        true
    }
}
