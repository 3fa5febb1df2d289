//! Topic name validation and internal topic names.

use alloc::format;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::topic_name;
pub use ottla_protocol::topic_name::{OFFSETS_TOPIC, SHARE_STATE_TOPIC};

use crate::primitives::api_error::ApiError;

/// The name of the metadata topic, and the prefix of its directory name.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// The internal topic that stores the state of transactional ids.
pub const TRANSACTION_TOPIC: &str = "__transaction_state";
const INTERNAL: [&str; 3] = [OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC];

/// Returns whether this is one of Kafka's internal topics.
#[must_use]
pub(crate) fn is_internal(name: &str) -> bool {
    INTERNAL.contains(&name)
}

/// Validates a topic name.
///
/// # Errors
///
/// Returns `INVALID_TOPIC_EXCEPTION` with the reason.
pub(crate) fn check(name: &str) -> Result<(), ApiError> {
    topic_name::check(name)
        .map_err(|reason| ApiError::new(ErrorCode::InvalidTopicException, format!("Topic name is invalid: {reason}")))
}

/// Validates the name of a new topic.
///
/// # Errors
///
/// Returns `INVALID_REQUEST` for the name of the metadata log, and otherwise any error from [`check`].
pub(crate) fn check_new(name: &str) -> Result<(), ApiError> {
    if name == METADATA_TOPIC {
        let message = format!("Creation of internal topic {name} is prohibited.");
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    check(name)
}

/// Returns the names that occur more than once.
pub(crate) fn duplicates<'a>(names: impl Iterator<Item = &'a str>) -> OrdSet<&'a str> {
    let mut seen = OrdSet::new();
    names.filter(|name| !seen.insert(*name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topic_names_follow_kafka_rules() {
        let longest = "x".repeat(249);
        for good in ["a", "A.b_c-9", "...", longest.as_str()] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
        for bad in ["", ".", "..", "a b", "a/b", "ä", &"x".repeat(250)] {
            assert_eq!(check(bad).unwrap_err().code, ErrorCode::InvalidTopicException, "{bad}");
        }
        assert_eq!(check_new("__cluster_metadata").unwrap_err().code, ErrorCode::InvalidRequest);
    }
}
