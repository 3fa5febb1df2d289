//! The ackable offset, the high watermark and the last stable offset.

use alloc::collections::VecDeque;
use core::ops::Range;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::DerivedState;

/// A written append that is not committed yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WrittenAppend {
    pub(crate) end: Offset,
    pub(crate) size_bytes: u64,
    pub(crate) needs_flush: bool,
}

/// The progress of the written records. Invariant: `last_stable_offset <= high_watermark <= ackable_offset`, and only
/// [`Self::reset`] lowers them.
#[derive(Debug, Default)]
pub(crate) struct Watermarks {
    ackable_offset: Offset,
    high_watermark: Offset,
    last_stable_offset: Offset,
    /// The number of bytes committed since `last_stable_offset` was last equal to `high_watermark`.
    unstable_bytes: u64,
    awaiting_flush: VecDeque<WrittenAppend>,
    /// Appends that are ackable but not yet below the high watermark.
    awaiting_commit: VecDeque<WrittenAppend>,
}

impl Watermarks {
    pub(crate) const fn ackable_offset(&self) -> Offset {
        self.ackable_offset
    }

    pub(crate) const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    pub(crate) const fn last_stable_offset(&self) -> Offset {
        self.last_stable_offset
    }

    /// Adopts the state of a log that has been opened or truncated.
    pub(crate) fn reset(&mut self, offsets: Range<Offset>, high_watermark: Offset, log: &DerivedState) {
        self.abandon();
        self.ackable_offset = offsets.end;
        self.high_watermark = high_watermark;
        self.last_stable_offset = self.stable_end(offsets.start, log);
    }

    /// Drops the appends that are not committed.
    pub(crate) fn abandon(&mut self) {
        self.awaiting_flush.clear();
        self.awaiting_commit.clear();
    }

    pub(crate) fn on_written(&mut self, append: WrittenAppend) {
        self.awaiting_flush.push_back(append);
    }

    /// Returns whether an append waits for a flush beyond `flushed_offset`.
    pub(crate) fn awaits_flush(&self, flushed_offset: Offset) -> bool {
        self.awaiting_flush.iter().any(|append| append.needs_flush && append.end > flushed_offset)
    }

    /// Advances the ackable offset to the first append that waits for a flush.
    pub(crate) fn advance_ackable(&mut self, flushed_offset: Offset) {
        while let Some(next) = self.awaiting_flush.front().copied() {
            if next.needs_flush && next.end > flushed_offset {
                break;
            }

            self.awaiting_flush.pop_front();
            self.ackable_offset = next.end;
            self.awaiting_commit.push_back(next);
        }
    }

    /// Advances the high watermark to `replicated_end`, but at most to the ackable offset. If it has advanced, returns
    /// the number of newly committed bytes.
    pub(crate) fn commit(&mut self, replicated_end: Offset) -> Option<u64> {
        let from = self.high_watermark;
        let to = replicated_end.min(self.ackable_offset);
        if to <= from {
            return None;
        }

        self.high_watermark = to;

        let mut visible_bytes = 0;
        let mut counted_to = from;

        // A partly committed append counts in full at every advance, so that the total is never too low.
        while counted_to < to
            && let Some(next) = self.awaiting_commit.front()
        {
            visible_bytes += next.size_bytes;
            counted_to = next.end;
            if next.end <= to {
                self.awaiting_commit.pop_front();
            }
        }

        // Report at least one byte, so that waiters are notified of every advance. The count is zero if the newly
        // committed records were written before the log was opened.
        let visible_bytes = visible_bytes.max(1);
        self.unstable_bytes += visible_bytes;
        Some(visible_bytes)
    }

    /// Advances the last stable offset. If it has advanced, returns an upper bound on the newly stable bytes.
    pub(crate) fn stabilize(&mut self, log_start: Offset, log: &DerivedState) -> Option<u64> {
        let to = self.stable_end(log_start, log);
        if to <= self.last_stable_offset {
            return None;
        }

        self.last_stable_offset = to;
        Some(if to == self.high_watermark { core::mem::take(&mut self.unstable_bytes) } else { self.unstable_bytes })
    }

    /// Moves the last stable offset past deleted records. The next [`Self::stabilize`] still counts their bytes.
    pub(crate) fn on_log_start_advanced(&mut self, log_start: Offset, log: &DerivedState) {
        self.last_stable_offset = self.last_stable_offset.max(self.stable_end(log_start, log));
    }

    /// Computes the last stable offset (KIP-98). Every transaction below it has ended, and its marker is below the high
    /// watermark.
    ///
    /// Appends that are written but not reported yet cannot affect the result, because they are at or above the high
    /// watermark.
    fn stable_end(&self, log_start: Offset, log: &DerivedState) -> Offset {
        match log.first_unstable_offset(self.high_watermark) {
            Some(first) => first.max(log_start).min(self.high_watermark),
            None => self.high_watermark,
        }
    }
}
