//! The proof that an object belongs to a cluster (ADR 0026).

use ottla_protocol::ids::Uuid;

/// The bits that an id shares with its history.
const PREFIX_MASK: u128 = u128::MAX << 80;

/// Identifies a cluster from its creation or restore until the loss of its metadata. Unlike a cluster id, it cannot be
/// configured. It is the topic id of `__remote_log_metadata`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HistoryId(pub Uuid);

impl HistoryId {
    /// Turns a random id into one that this history [has issued](Self::has_issued). 74 random bits remain.
    #[must_use]
    pub const fn issue(self, random: Uuid) -> Uuid {
        Uuid::from_u128(self.0.as_u128() & PREFIX_MASK | random.as_u128() & !PREFIX_MASK)
    }

    /// Returns whether `id` is a result of [`Self::issue`].
    #[must_use]
    pub const fn has_issued(self, id: Uuid) -> bool {
        self.0.as_u128() & PREFIX_MASK == id.as_u128() & PREFIX_MASK
    }
}
