//! Hides a topic from clients while it is being restored (ADR 0028).

use super::Image;
use crate::config::topic::restore::RESTORE_ID_PREFIX;
use crate::interface::input::Request;

/// The sender of a request, as far as that decides which topics exist for it. ACLs apply in addition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Viewer<'a> {
    /// Sees the topics that are not being restored.
    Client,
    /// Sees only the unfinished topics with this `ottla.restore.id`, so a late request cannot change a published one.
    Restore(&'a str),
    /// Replication, which sees all topics.
    Broker,
}

impl<'a> Viewer<'a> {
    /// Identifies a client by its client id.
    pub(crate) fn of(request: &'a Request) -> Self {
        match request.client_id.as_deref() {
            Some(id) if id.starts_with(RESTORE_ID_PREFIX) => Self::Restore(id),
            Some(_) | None => Self::Client,
        }
    }

    pub(crate) const fn is_restore(self) -> bool {
        matches!(self, Self::Restore(_))
    }

    pub(crate) fn sees(self, image: &Image, topic: &str) -> bool {
        match self {
            Self::Client => image.configs.restore_id(topic).is_none(),
            Self::Restore(id) => image.configs.restore_id(topic) == Some(id),
            Self::Broker => true,
        }
    }
}
