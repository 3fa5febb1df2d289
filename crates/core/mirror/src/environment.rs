//! What a driver provides.

use ottla_admin::Admin;
use ottla_client_core::Now;

use crate::error::{Error, Side};
use crate::status::Status;

/// The clusters, the clock and the user of a mirror.
pub trait Environment {
    /// Returns a client for a cluster, which connects in the background.
    fn connect(&self, to: &Endpoint) -> Admin;

    /// Returns the current time.
    fn now(&self) -> Now;

    /// Returns a random number, which tells processes apart that start at the same time.
    fn random(&self) -> u32;

    /// Tells the user what has happened.
    fn notify(&self, event: Event<'_>);

    /// Returns why the driver cannot copy the schemas, so that the mirror's status includes it.
    fn schema_problem(&self) -> Option<String> {
        None
    }
}

/// A cluster, and the identity of its client.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Endpoint {
    /// The cluster that is read.
    Source,
    /// The Ottla cluster, with the client id that decides which of its topics exist (ADR 0028).
    Destination {
        /// `None` for an ordinary client.
        client_id: Option<String>,
    },
}

impl Endpoint {
    /// Returns the cluster.
    #[must_use]
    pub const fn side(&self) -> Side {
        match self {
            Self::Source => Side::Source,
            Self::Destination { .. } => Side::Destination,
        }
    }
}

/// Something that the user of a long command should see.
#[derive(Debug, Clone, Copy)]
pub enum Event<'a> {
    /// The mirror has stored its state.
    Progress(&'a Status),
    /// A process has stopped copying. It continues once that is possible.
    Interrupted(&'a Error),
    /// A comparison has covered this many more offsets, of this many in total.
    Compared {
        /// The offsets since the last event.
        offsets: u64,
        /// The offsets of all partitions.
        total: u64,
    },
}
