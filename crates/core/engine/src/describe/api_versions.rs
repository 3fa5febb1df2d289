//! ApiVersions (KIP-35, KIP-511, KIP-584, KIP-1242).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::api::ApiKey;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::api_versions_request::ApiVersionsRequest;
use ottla_protocol::messages::api_versions_response::{
    ApiVersion, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};

use super::View;
use crate::api::ListenerType;
use crate::metadata::{FEATURES, KRAFT_VERSION};

/// Handles ApiVersions on a broker listener: returns the supported APIs and the finalized features.
pub(super) fn handle(view: View<'_>, request: &ApiVersionsRequest) -> ApiVersionsResponse {
    describe(view, request, ListenerType::Broker, view.image.end_offset.get() - 1)
}

/// Handles ApiVersions on a controller listener. `features_offset` is the offset of the last feature change.
pub(super) fn handle_on_controller(
    view: View<'_>,
    request: &ApiVersionsRequest,
    features_offset: Offset,
) -> ApiVersionsResponse {
    describe(view, request, ListenerType::Controller, features_offset.get())
}

fn describe(
    view: View<'_>,
    request: &ApiVersionsRequest,
    listener: ListenerType,
    finalized_features_epoch: i64,
) -> ApiVersionsResponse {
    let version = view.request.version;
    if let Err(code) = check(view, version, request) {
        return ApiVersionsResponse { error_code: code as i16, ..Default::default() };
    }

    let api_keys = ApiKey::ALL.iter().filter_map(|api| {
        let versions = listener.advertised_versions(*api)?;
        Some(ApiVersion {
            api_key: api.code(),
            min_version: *versions.start(),
            max_version: *versions.end(),
            ..Default::default()
        })
    });

    let mut response =
        ApiVersionsResponse { api_keys: api_keys.collect(), finalized_features_epoch, ..Default::default() };
    for feature in &FEATURES {
        let name = feature.name;
        // Before version 4, omit features whose minimum level is 0, because older clients cannot handle them
        // (KAFKA-17492).
        if version >= 4 || feature.min > 0 {
            response.supported_features.push(SupportedFeatureKey {
                name: name.to_string(),
                min_version: feature.min,
                max_version: feature.max,
                ..Default::default()
            });
        }

        let level = if name == KRAFT_VERSION { view.image.kraft_version } else { view.image.feature_level(name) };
        if level > 0 {
            response.finalized_features.push(FinalizedFeatureKey {
                name: name.to_string(),
                max_version_level: level,
                min_version_level: level,
                ..Default::default()
            });
        }
    }

    response
}

fn check(view: View<'_>, version: i16, request: &ApiVersionsRequest) -> Result<(), ErrorCode> {
    let is_named = is_valid_software_field(&request.client_software_name)
        && is_valid_software_field(&request.client_software_version);
    if version >= 3 && !is_named {
        return Err(ErrorCode::InvalidRequest);
    }

    // The expected cluster id and node id must either both be set or both be absent.
    match (&request.cluster_id, request.node_id) {
        _ if version < 5 => Ok(()),
        (None, -1) => Ok(()),
        (None, _) | (Some(_), -1) => Err(ErrorCode::InvalidRequest),
        (Some(cluster), node) if *cluster == view.config.cluster_id && node == view.config.node_id.get() => Ok(()),
        (Some(_), _) => Err(ErrorCode::RebootstrapRequired),
    }
}

/// Returns whether `text` has only letters, digits, dots and dashes, and starts and ends with a letter or digit.
fn is_valid_software_field(text: &str) -> bool {
    let bytes: Vec<u8> = text.bytes().collect();
    let (Some(first), Some(last)) = (bytes.first(), bytes.last()) else { return false };
    first.is_ascii_alphanumeric()
        && last.is_ascii_alphanumeric()
        && bytes.iter().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-'))
}

#[cfg(test)]
mod tests {
    use super::is_valid_software_field;

    #[test]
    fn software_names_must_match_kafka_pattern() {
        for good in ["a", "apache-kafka-java", "4.4.0", "librdkafka"] {
            assert!(is_valid_software_field(good), "{good}");
        }
        for bad in ["", "-a", "a-", "a b", "a/b", "ä"] {
            assert!(!is_valid_software_field(bad), "{bad}");
        }
    }
}
