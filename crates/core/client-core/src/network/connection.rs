//! The state of one connection: the broker's API versions and the in-flight requests.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::messages::ApiKey;
use ottla_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey};

use crate::clock::{Clock, add_ms};
use crate::driver::ConnectionId;

/// A broker counts as unresponsive once it has not responded to an in-flight request for this long. Requests that need
/// no specific broker then avoid it. The value is twice the default `fetch.max.wait.ms`.
pub(crate) const UNRESPONSIVE_MS: u32 = 1_000;

/// The component that handles a request's response.
#[derive(Debug, Clone)]
pub(super) enum Purpose<T> {
    Versions,
    Metadata,
    Client(T),
}

#[derive(Debug, Clone)]
pub(super) struct InFlight<T> {
    pub(super) correlation_id: i32,
    pub(super) api: ApiKey,
    pub(super) version: i16,
    pub(super) sent_us: u64,
    pub(super) deadline_us: u64,
    pub(super) purpose: Purpose<T>,
}

#[derive(Debug, Clone)]
pub(super) struct Connection<T> {
    pub(super) id: ConnectionId,
    /// `None` until the ApiVersions response arrives. No other request is sent before that.
    pub(super) versions: Option<Vec<ApiVersion>>,
    pub(super) finalized_features: Vec<FinalizedFeatureKey>,
    /// Oldest first.
    pub(super) in_flight: VecDeque<InFlight<T>>,
    last_response_us: u64,
    throttled_until_us: u64,
}

impl<T> Connection<T> {
    pub(super) const fn new(id: ConnectionId) -> Self {
        Self {
            id,
            versions: None,
            finalized_features: Vec::new(),
            in_flight: VecDeque::new(),
            last_response_us: 0,
            throttled_until_us: 0,
        }
    }

    /// Returns whether the versions are negotiated and the connection is not throttled.
    pub(super) fn can_send(&self, clock: &mut Clock) -> bool {
        self.versions.is_some() && clock.is_due(self.throttled_until_us)
    }

    /// Pauses the connection. The broker does not read from it during that time, so the timeouts of in-flight requests
    /// are extended by the same amount.
    pub(super) fn throttle(&mut self, throttle_time_ms: u32, now_us: u64) {
        let until_us = add_ms(now_us, throttle_time_ms);
        let added_us = until_us.saturating_sub(self.throttled_until_us.max(now_us));
        if added_us > 0 {
            self.throttled_until_us = until_us;
            self.in_flight.iter_mut().for_each(|it| it.deadline_us = it.deadline_us.saturating_add(added_us));
        }
    }

    /// Returns the highest version up to `max_version` that both sides support.
    pub(super) fn version(&self, api: ApiKey, max_version: i16) -> Option<i16> {
        let ours = api.stable_versions();
        let highest = max_version.min(*ours.end());
        let Some(versions) = &self.versions else { return (api == ApiKey::ApiVersions).then_some(highest) };
        let theirs = versions.iter().find(|it| it.api_key == api.code())?;
        let version = highest.min(theirs.max_version);
        (version >= theirs.min_version.max(*ours.start())).then_some(version)
    }

    /// Removes and returns the in-flight request with the frame's correlation id.
    pub(super) fn take_in_flight(&mut self, frame: &Bytes, now_us: u64) -> Option<InFlight<T>> {
        self.last_response_us = now_us;
        let correlation_id = i32::from_be_bytes(*frame.first_chunk()?);
        let index = self.in_flight.iter().position(|request| request.correlation_id == correlation_id)?;
        self.in_flight.remove(index)
    }

    pub(super) fn has_timed_out(&self, clock: &mut Clock) -> bool {
        self.in_flight.iter().any(|request| clock.is_due(request.deadline_us))
    }

    pub(super) fn is_unresponsive(&self, clock: &mut Clock) -> bool {
        let silent_since_us = self.last_response_us.max(self.throttled_until_us);
        self.in_flight.front().is_some_and(|it| clock.has_elapsed(it.sent_us.max(silent_since_us), UNRESPONSIVE_MS))
    }
}
