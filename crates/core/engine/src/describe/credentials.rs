//! DescribeUserScramCredentials (KIP-554).

use alloc::format;
use alloc::vec::Vec;

use ottla_access::scram::ScramMechanism;
use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_user_scram_credentials_request::DescribeUserScramCredentialsRequest;
use ottla_protocol::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResponse, DescribeUserScramCredentialsResult,
};

use super::View;
use crate::api::ApiError;
use crate::metadata::image::SecurityMetadata;
use crate::metadata::names;

/// Returns the mechanisms and iteration counts of the requested users, or of all users if the request names none.
pub(super) fn describe(
    view: View<'_>,
    request: &DescribeUserScramCredentialsRequest,
) -> DescribeUserScramCredentialsResponse {
    let security = &view.image.security;
    let requested = || request.users.iter().flatten().map(|user| user.name.as_str());
    let duplicates = names::duplicates(requested());
    let mut users: OrdSet<&str> = requested().collect();
    if users.is_empty() {
        users.extend(security.users());
    }

    let results = users.into_iter().map(|user| {
        let result = DescribeUserScramCredentialsResult { user: user.into(), ..Default::default() };
        let error = if duplicates.contains(user) {
            let message =
                format!("Cannot describe SCRAM credentials for the same user twice in a single request: {user}");
            ApiError::new(ErrorCode::DuplicateResource, message)
        } else if security.has_user(user) {
            return DescribeUserScramCredentialsResult { credential_infos: credentials(security, user), ..result };
        } else {
            let message = format!("Attempt to describe a user credential that does not exist: {user}");
            ApiError::new(ErrorCode::ResourceNotFound, message)
        };

        DescribeUserScramCredentialsResult {
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..result
        }
    });
    DescribeUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
}

fn credentials(security: &SecurityMetadata, user: &str) -> Vec<CredentialInfo> {
    let stored = ScramMechanism::ALL.iter().filter_map(|mechanism| security.credential(user, *mechanism));
    let described = stored.map(|credential| CredentialInfo {
        mechanism: credential.mechanism.code(),
        iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
        ..Default::default()
    });
    described.collect()
}
