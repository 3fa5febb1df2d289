//! The state that most of the broker's components use.

use ottla_protocol::ids::BrokerEpoch;

use super::channel::{ControllerChannel, Purpose};
use crate::replica::Replicas;

/// The broker's lifecycle state. [`lifecycle`](super::lifecycle) documents the transitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum BrokerState {
    #[default]
    New,
    Starting,
    Registering,
    Recovering,
    Unfencing,
    Serving,
    ControlledShutdown,
    Stopping,
}

#[derive(Debug, Default)]
pub(super) struct Shared {
    pub(super) state: BrokerState,
    /// The broker epoch; `None` until the controller accepts the registration.
    pub(super) epoch: Option<BrokerEpoch>,
    pub(super) channel: ControllerChannel,
    pub(super) replicas: Replicas,
}

impl Shared {
    pub(super) fn is_stopping(&self) -> bool {
        self.state == BrokerState::Stopping
    }

    /// Returns the broker epoch for a controller request, or `None` if the broker is not registered or a request with
    /// the same purpose is in flight.
    pub(super) fn epoch_for(&self, purpose: &Purpose) -> Option<BrokerEpoch> {
        if self.channel.is_in_flight(purpose) { None } else { self.epoch }
    }
}
