//! Negotiates API versions with another node.

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, ApiVersionsRequest, ApiVersionsResponse, RequestBody};

/// The versions that another node lists in its ApiVersions response.
#[derive(Debug, Default)]
pub struct PeerVersions(pub ApiVersionsResponse);

impl PeerVersions {
    /// Returns the first request of a connection, and its version. That is the first version with the client software
    /// name. Later versions add nothing that a node needs.
    #[must_use]
    pub fn request() -> (i16, RequestBody) {
        let client_software_name = "ottla".into();
        let client_software_version = env!("CARGO_PKG_VERSION").into();
        (3, ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() }.into())
    }

    /// Returns the version with which to repeat the request, if `response` rejects it. Such a response has version 0
    /// (KIP-511), which every node supports.
    #[must_use]
    pub fn fallback(response: &[u8]) -> Option<i16> {
        (response.get(4..6) == Some(&ErrorCode::UnsupportedVersion.code().to_be_bytes())).then_some(0)
    }

    /// Returns the highest stable version up to `max_version` that both nodes support.
    #[must_use]
    pub fn at_most(&self, api: ApiKey, max_version: i16) -> Option<i16> {
        let ours = api.stable_versions();
        let theirs = self.0.api_keys.iter().find(|it| it.api_key == api.code())?;
        let highest = max_version.min(*ours.end()).min(theirs.max_version);
        (highest >= theirs.min_version.max(*ours.start())).then_some(highest)
    }

    pub(crate) fn highest(&self, api: ApiKey) -> Option<i16> {
        self.at_most(api, i16::MAX)
    }

    /// Returns the cluster's `metadata.version` level, if the node knows it.
    pub(crate) fn metadata_version(&self) -> Option<i16> {
        Some(self.0.finalized_features.iter().find(|it| it.name == "metadata.version")?.max_version_level)
    }

    pub(crate) fn lists(&self, api: ApiKey) -> bool {
        self.0.api_keys.iter().any(|it| it.api_key == api.code())
    }
}
