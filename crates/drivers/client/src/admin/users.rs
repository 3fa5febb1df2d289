//! The SCRAM credentials of users (KIP-554).

use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_client_core::Target;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::describe_user_scram_credentials_request::UserName;
use ottla_protocol::messages::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use ottla_protocol::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};

use super::Admin;
use super::operation::{Operation, omitted};
use crate::{Error, Result};

/// A user who has SCRAM credentials.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScramUser {
    /// The name, without `User:`.
    pub name: String,
    /// The mechanism and the iteration count of each credential, sorted.
    pub credentials: Vec<(ScramMechanism, u32)>,
}

impl Admin {
    /// Describes the named users, or all users if `names` is empty. The result is sorted by name.
    ///
    /// # Errors
    /// RESOURCE_NOT_FOUND if a named user has no credential.
    pub async fn describe_users(&self, names: &[String]) -> Result<Vec<ScramUser>> {
        let operation = self.operation("describing users");
        let users = names.iter().map(|name| UserName { name: name.clone(), ..Default::default() });
        let users = (!names.is_empty()).then_some(users.collect());
        let request = &DescribeUserScramCredentialsRequest { users, ..Default::default() };
        let attempt = |_| async move {
            let response = operation.call(Target::Any, request.clone()).await?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let mut users = response.results.into_iter().map(scram_user).collect::<Result<Vec<_>>>()?;
            users.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(users)
        };
        operation.retry(attempt).await
    }

    /// Creates or replaces a user's credential for each mechanism. The broker receives only a salted hash of the
    /// password. A request may change only one credential of a user, so the mechanisms change one after another.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the password is empty or `iterations` is not in [`ITERATIONS`]. After any
    /// other error, the mechanisms that were already updated keep the new password.
    pub async fn set_password(
        &self,
        user: &str,
        mechanisms: &[ScramMechanism],
        password: &str,
        iterations: u32,
    ) -> Result<()> {
        if password.is_empty() {
            return Err(Error::InvalidArgument("the password must not be empty".into()));
        }
        if !ITERATIONS.contains(&iterations) {
            let (least, most) = ITERATIONS.into_inner();
            return Err(Error::InvalidArgument(format!("the iteration count must be from {least} to {most}")));
        }

        let operation = self.operation("setting the password");
        for mechanism in mechanisms {
            let salt = ottla_sasl::random_salt();
            let upsertion = ScramCredentialUpsertion {
                name: user.into(),
                mechanism: mechanism.code(),
                iterations: iterations.cast_signed(),
                salted_password: mechanism.salted_password(password.as_bytes(), &salt, iterations).into(),
                salt: salt.into(),
                ..Default::default()
            };

            let request = AlterUserScramCredentialsRequest { upsertions: vec![upsertion], ..Default::default() };
            operation.retry(|_| alter(operation, Target::Any, request.clone())).await?;
        }

        Ok(())
    }

    /// Deletes a user's credential for one mechanism.
    ///
    /// # Errors
    /// RESOURCE_NOT_FOUND if the user has no such credential.
    pub async fn delete_credential(&self, user: &str, mechanism: ScramMechanism) -> Result<()> {
        let operation = self.operation("deleting the credential");
        let deletion = ScramCredentialDeletion { name: user.into(), mechanism: mechanism.code(), ..Default::default() };
        let request = AlterUserScramCredentialsRequest { deletions: vec![deletion], ..Default::default() };
        operation.change_once(ErrorCode::ResourceNotFound, |target| alter(operation, target, request.clone())).await
    }
}

async fn alter(operation: Operation<'_>, target: Target, request: AlterUserScramCredentialsRequest) -> Result<()> {
    let result = operation.call(target, request).await?.results.pop().ok_or_else(omitted)?;
    Error::check(result.error_code, result.error_message.as_deref())
}

/// Converts one user's result, omitting the credentials of mechanisms that this client does not know.
fn scram_user(result: DescribeUserScramCredentialsResult) -> Result<ScramUser> {
    Error::check(result.error_code, result.error_message.as_deref())?;
    let infos = result.credential_infos.iter();
    let known = infos.filter_map(|it| Some((ScramMechanism::from_code(it.mechanism)?, it.iterations.try_into().ok()?)));
    let mut credentials: Vec<_> = known.collect();
    credentials.sort_unstable();
    Ok(ScramUser { name: result.user, credentials })
}
