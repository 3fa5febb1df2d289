//! Divides a bounded resource between clients, so that none can take what the others need.

mod holdings;
mod semaphore;

pub(crate) use holdings::Holdings;
pub use semaphore::{FairPermit, FairSemaphore};

/// Returns how many connections a listener may accept before it lets other tasks run, if it has `room` for that many
/// new ones. It must outpace the handshakes, or else a flood would delay others in the listen queue.
pub(crate) fn accept_batch(room: usize) -> u64 {
    (room as u64 / 8).clamp(1, 64)
}
