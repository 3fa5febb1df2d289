//! Hides a topic from clients, or keeps them from writing, while it is being restored (ADR 0028) or mirrored (ADR 0042).

use ottla_extension::hidden::RESTORE_ID_PREFIX;
use ottla_extension::mirror::{Access, MirrorId};
use ottla_protocol::ErrorCode;

use super::Image;
use crate::interface::input::Request;

/// Explains the error of [`Viewer::check_write`].
pub(crate) const READ_ONLY_COPY: &str =
    "The topic is a read-only copy of another cluster's. Write to that cluster until `ottla mirror promote`.";

/// The sender of a request, as far as that decides which topics exist for it. ACLs apply in addition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Viewer<'a> {
    /// Sees the topics that are not being restored, and a mirror's readable copies.
    Client,
    /// Sees only the unfinished topics with this `ottla.restore.id`, so a late request cannot change a published one.
    Restore(&'a str),
    /// Sees only the hidden topics of this mirror, and none once another process has fenced its generation.
    Mirror(MirrorId<'a>),
    /// Replication and the tools that place replicas, which see all topics.
    Broker,
}

impl<'a> Viewer<'a> {
    /// Identifies a client by its client id.
    pub(crate) fn of(request: &'a Request) -> Self {
        Self::with_client_id(request.client_id.as_deref())
    }

    pub(crate) fn with_client_id(client_id: Option<&'a str>) -> Self {
        match client_id {
            Some(id) if id.starts_with(RESTORE_ID_PREFIX) => {
                MirrorId::parse(id).map_or(Self::Restore(id), Self::Mirror)
            }
            Some(_) | None => Self::Client,
        }
    }

    /// Returns whether the sender fills hidden topics.
    pub(crate) const fn is_restore(self) -> bool {
        matches!(self, Self::Restore(_) | Self::Mirror(_))
    }

    #[inline]
    pub(crate) fn sees(self, image: &Image, topic: &str) -> bool {
        match self {
            Self::Client => image.configs.access(topic) != Some(Access::Hidden),
            Self::Restore(id) => image.configs.restore_id(topic) == Some(id),
            Self::Mirror(id) => is_hidden_for_mirror(image, topic, id),
            Self::Broker => true,
        }
    }

    /// Checks that the sender may change the log or the partitions of a topic that it sees.
    #[inline]
    pub(crate) fn check_write(self, image: &Image, topic: &str) -> Result<(), ErrorCode> {
        let is_denied = matches!(self, Self::Client) && image.configs.access(topic).is_some();
        if is_denied { Err(ErrorCode::PolicyViolation) } else { Ok(()) }
    }

    /// Checks that the sender may fetch from a topic that it sees.
    #[inline]
    pub(crate) fn check_fetch(self, image: &Image, topic: &str) -> Result<(), ErrorCode> {
        let is_denied = matches!(self, Self::Client) && image.configs.access(topic) == Some(Access::Failed);
        if is_denied { Err(ErrorCode::PolicyViolation) } else { Ok(()) }
    }
}

fn is_hidden_for_mirror(image: &Image, topic: &str, id: MirrorId<'_>) -> bool {
    let is_own = image.configs.restore_id(topic).and_then(MirrorId::parse) == Some(MirrorId::new(id.name));
    is_own && (id.generation.is_none() || id.generation == image.configs.mirror_generation(id))
}
