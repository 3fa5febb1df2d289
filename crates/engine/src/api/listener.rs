//! The APIs and versions that each listener type supports.

use core::ops::RangeInclusive;

use ottla_protocol::messages::ApiKey;

use super::Route;

/// The role of a listener, which determines the APIs it supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListenerType {
    /// Accepts requests from clients and other brokers.
    Broker,
    /// Accepts requests from members of the metadata quorum, and the requests that brokers send to the active
    /// controller.
    Controller,
}

impl ListenerType {
    /// Returns whether this listener type supports any version of `api`.
    #[must_use]
    pub const fn supports(self, api: ApiKey) -> bool {
        Route::of(self, api).is_some()
    }

    /// Returns the versions of `api` that this listener type supports, or `None` if it does not support the API. The
    /// range covers every version that is stable in Apache Kafka 4.4.
    #[must_use]
    pub const fn supported_versions(self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        if self.supports(api) { Some(api.stable_versions()) } else { None }
    }

    /// Returns the versions that the listener advertises in ApiVersions.
    ///
    /// Produce is advertised from version 0 because librdkafka disables compression otherwise (KAFKA-18659). Requests
    /// at versions 0-2 are still rejected.
    #[must_use]
    pub const fn advertised_versions(self, api: ApiKey) -> Option<RangeInclusive<i16>> {
        match self.supported_versions(api) {
            Some(versions) if matches!(api, ApiKey::Produce) => Some(0..=*versions.end()),
            other => other,
        }
    }
}
