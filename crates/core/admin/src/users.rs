//! The SCRAM credentials of users (KIP-554).

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use ottla_access::scram::ScramMechanism;
use ottla_client_core::Target;
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::describe_user_scram_credentials_request::UserName;
use ottla_protocol::messages::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use ottla_protocol::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::{Operation, Results};

/// A user who has SCRAM credentials.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScramUser {
    /// The name, without `User:`.
    pub name: String,
    /// The mechanism and the iteration count of each credential, sorted.
    pub credentials: Vec<(ScramMechanism, u32)>,
}

impl ScramUser {
    /// The longest name that a request can carry.
    pub const MAX_NAME_BYTES: usize = i16::MAX as usize;
}

impl Admin {
    /// Describes the named users, or all users if `names` is empty. The result is sorted by name.
    ///
    /// # Errors
    /// RESOURCE_NOT_FOUND if a named user has no credential.
    pub fn describe_users<'a>(&'a self, names: &'a [String]) -> BoxFuture<'a, Result<Vec<ScramUser>>> {
        Box::pin(async move {
            let operation = self.operation("describing users");
            let users = names.iter().map(|name| UserName { name: name.clone(), ..Default::default() });
            let users = (!names.is_empty()).then_some(users.collect());
            let request = &DescribeUserScramCredentialsRequest { users, ..Default::default() };
            let attempt = |_| async move {
                let response = operation.call(Target::Any, request.clone()).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;
                let mut users = response.results.into_iter().map(scram_user).collect::<Result<Vec<_>>>()?;
                users.order_by(|a, b| a.name.cmp(&b.name));
                Ok(users)
            };
            operation.retry(attempt).await
        })
    }

    /// Stores hashed credentials, with one request per mechanism. A user's first error leaves its other ones unchanged.
    #[doc(hidden)]
    pub fn upsert_credentials<'a>(
        &'a self,
        upsertions: &'a [ScramCredentialUpsertion],
    ) -> BoxFuture<'a, Results<String, ()>> {
        Box::pin(async move {
            let operation = self.operation("setting the password");
            let mut results = Results::new();
            for mechanism in ScramMechanism::ALL {
                let mut due = BTreeMap::new();
                for upsertion in upsertions {
                    if upsertion.mechanism == mechanism.code() && results.get(&upsertion.name).is_none_or(Result::is_ok)
                    {
                        due.insert(upsertion.name.clone(), upsertion);
                    }
                }

                let send = |target, names: Vec<String>| {
                    let upsertions = names.iter().map(|name| due[name].clone()).collect();
                    alter(operation, target, AlterUserScramCredentialsRequest { upsertions, ..Default::default() })
                };
                results.extend(operation.items_on_controller(Vec::from_iter(due.keys().cloned()), send).await);
            }
            results
        })
    }

    /// Deletes a user's credential for one mechanism.
    ///
    /// # Errors
    /// RESOURCE_NOT_FOUND if the user has no such credential.
    pub fn delete_credential<'a>(&'a self, user: &'a str, mechanism: ScramMechanism) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("deleting the credential");
            let deletion =
                ScramCredentialDeletion { name: user.into(), mechanism: mechanism.code(), ..Default::default() };
            let request = AlterUserScramCredentialsRequest { deletions: vec![deletion], ..Default::default() };
            let send = |target, _| alter(operation, target, request.clone());
            let mut results = operation.change_each_once(ErrorCode::ResourceNotFound, [user.to_owned()], send).await;
            results.remove(user).expect("each user has a result")
        })
    }
}

async fn alter(
    operation: Operation<'_>,
    target: Target,
    request: AlterUserScramCredentialsRequest,
) -> Result<Results<String, ()>> {
    let results = operation.call(target, request).await?.results.into_iter();
    Ok(results.map(|it| (it.user, Error::check(it.error_code, it.error_message.as_deref()))).collect())
}

/// Converts one user's result, omitting the credentials of mechanisms that this client does not know.
fn scram_user(result: DescribeUserScramCredentialsResult) -> Result<ScramUser> {
    Error::check(result.error_code, result.error_message.as_deref())?;
    let infos = result.credential_infos.iter();
    let known = infos.filter_map(|it| Some((ScramMechanism::from_code(it.mechanism)?, it.iterations.try_into().ok()?)));
    let mut credentials: Vec<_> = known.collect();
    credentials.order();
    Ok(ScramUser { name: result.user, credentials })
}
