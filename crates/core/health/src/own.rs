//! The groups and clients that Ottla runs itself. Displays mark them, and no remedy advises deleting them.
//!
//! Any client can choose such a name, so nothing about access may depend on it.

use ottla_extension::clients::CONSOLE_CLIENT_ID;
use ottla_extension::share::PROGRESS_GROUP_SUFFIX;

/// Starts the name of everything that the console's sample traffic creates.
pub const SAMPLE_PREFIX: &str = "ottla-sample-";
/// Names a mirror in its source's logs and quotas.
pub const MIRROR_CLIENT_ID: &str = "ottla-mirror";

const SAMPLE_PURPOSE: &str = "It is part of the console's sample traffic, which the Overview can remove.";

/// A group that Ottla has created.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnGroup<'a> {
    /// It records which dead letters of the group with this id a redrive has handled.
    Redrive(&'a str),
    /// It reads the sample traffic.
    Sample,
}

impl<'a> OwnGroup<'a> {
    /// Returns `None` for the group of an application.
    #[must_use]
    pub fn of(id: &'a str) -> Option<Self> {
        match id.strip_suffix(PROGRESS_GROUP_SUFFIX) {
            Some(group) => Some(Self::Redrive(group)),
            None => id.starts_with(SAMPLE_PREFIX).then_some(Self::Sample),
        }
    }

    /// Says what the group is for, in full sentences.
    #[must_use]
    pub fn purpose(self) -> String {
        match self {
            Self::Redrive(group) => format!(
                "Ottla records here which dead letters of group {group} it has handled. Without these offsets, the \
                 next redrive can send them all again."
            ),
            Self::Sample => SAMPLE_PURPOSE.to_owned(),
        }
    }
}

/// Says what one of Ottla's clients is for. Returns `None` for an application.
///
/// The id `ottla` is not among them: the commands share it with every program that uses the Rust client.
#[must_use]
pub fn client_purpose(client_id: &str) -> Option<&'static str> {
    match client_id {
        CONSOLE_CLIENT_ID => Some("It sends the requests of Ottla's web console."),
        MIRROR_CLIENT_ID => Some("It copies this cluster for `ottla mirror`."),
        _ => client_id.starts_with(SAMPLE_PREFIX).then_some(SAMPLE_PURPOSE),
    }
}
