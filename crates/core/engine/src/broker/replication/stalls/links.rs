//! Finds out that this broker's link to one other broker is broken.
//!
//! Replication works around such a link, but a transaction needs its coordinator to reach the leaders of all its
//! partitions. So one of the two brokers must stop leading. It is the one that the other has removed from an ISR: that
//! removal shows that the other broker works, and that a third one reaches it.

use ottla_protocol::ids::NodeId;

use super::sample::{SAMPLES_PER_TIMEOUT, Sample};
use crate::primitives::hold_down::HoldDown;

/// After a pause of this process, the first sample may come before the responses that have arrived.
const MIN_SAMPLES: u64 = 2;

/// The link to a leader that has evicted this broker, and does not respond to it.
#[derive(Debug, Default)]
pub(super) struct BrokenLink {
    /// The broker at the other end, as of the last sample that had the evidence.
    pub(super) peer: Option<NodeId>,
    /// The number of consecutive samples with that evidence.
    samples: u64,
    pub(super) hold_down: HoldDown,
}

impl BrokenLink {
    /// `peer` is the broker for which this sample has the evidence.
    pub(super) fn sample(&mut self, sample: Sample, peer: Option<NodeId>) {
        self.samples = if peer.is_some() { self.samples + 1 } else { 0 };
        self.peer = peer.or(self.peer);
        if self.is_current() {
            self.hold_down.restart(sample.now, sample.timeout_ms);
        }
    }

    pub(super) const fn is_current(&self) -> bool {
        self.samples >= MIN_SAMPLES
    }

    /// Returns whether `node` should stay in this broker's ISRs for now, because the handover needs it.
    pub(super) fn needs(&self, node: NodeId) -> bool {
        self.peer == Some(node) && (1..MIN_SAMPLES + SAMPLES_PER_TIMEOUT).contains(&self.samples)
    }
}
