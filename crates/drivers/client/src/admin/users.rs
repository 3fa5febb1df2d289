//! The SCRAM credentials of users (KIP-554).

use std::collections::BTreeMap;
use std::num::NonZero;
use std::thread::available_parallelism;

use futures_util::{StreamExt as _, stream};
use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_client_core::Target;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use ottla_protocol::messages::describe_user_scram_credentials_request::UserName;
use ottla_protocol::messages::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use ottla_protocol::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};
use tokio::task::spawn_blocking;

use super::Admin;
use super::operation::{Operation, Results};
use crate::{Error, Result};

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
    /// [`Error::InvalidArgument`] if the name is too long, the password is empty, or `iterations` is not in
    /// [`ITERATIONS`]. After any other error, the mechanisms that were already updated keep the new password.
    pub async fn set_password(
        &self,
        user: &str,
        mechanisms: &[ScramMechanism],
        password: &str,
        iterations: u32,
    ) -> Result<()> {
        let credentials = mechanisms.iter().map(|mechanism| (*mechanism, iterations)).collect();
        let change = (ScramUser { name: user.to_owned(), credentials }, password.to_owned());
        self.set_passwords(vec![change]).await.remove(user).expect("each user has a result")
    }

    /// Like [`Self::set_password`], for distinct users with their passwords. They share one request per mechanism.
    pub async fn set_passwords(&self, changes: Vec<(ScramUser, String)>) -> Results<String, ()> {
        let mut results = Results::new();
        let mut upsertions = Vec::new();

        // Hashing is slow by design. It comes first, so that the requests for a user follow each other closely.
        let hash = |(user, password): (ScramUser, String)| {
            spawn_blocking(move || (user.name.clone(), hash_password(&user, &password)))
        };
        let mut hashed = stream::iter(changes).map(hash).buffered(available_parallelism().map_or(1, NonZero::get));
        while let Some(joined) = hashed.next().await {
            let (name, credentials) = joined.expect("hashing does not panic");
            results.insert(name, credentials.map(|credentials| upsertions.extend(credentials)));
        }

        let operation = self.operation("setting the password");
        for mechanism in ScramMechanism::ALL {
            let mut due = BTreeMap::new();
            for upsertion in &upsertions {
                if upsertion.mechanism == mechanism.code() && results[&upsertion.name].is_ok() {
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
    }

    /// Deletes a user's credential for one mechanism.
    ///
    /// # Errors
    /// RESOURCE_NOT_FOUND if the user has no such credential.
    pub async fn delete_credential(&self, user: &str, mechanism: ScramMechanism) -> Result<()> {
        let operation = self.operation("deleting the credential");
        let deletion = ScramCredentialDeletion { name: user.into(), mechanism: mechanism.code(), ..Default::default() };
        let request = AlterUserScramCredentialsRequest { deletions: vec![deletion], ..Default::default() };
        let send = |target, _| alter(operation, target, request.clone());
        let mut results = operation.change_each_once(ErrorCode::ResourceNotFound, [user.to_owned()], send).await;
        results.remove(user).expect("each user has a result")
    }
}

/// Returns each credential of `user`, with a new salt.
fn hash_password(user: &ScramUser, password: &str) -> Result<Vec<ScramCredentialUpsertion>> {
    // Such a name would fail the request that it shares with other users.
    if user.name.len() > ScramUser::MAX_NAME_BYTES {
        return Err(Error::InvalidArgument(format!("the name must have at most {} bytes", ScramUser::MAX_NAME_BYTES)));
    }
    if password.is_empty() {
        return Err(Error::InvalidArgument("the password must not be empty".into()));
    }

    let mut upsertions = Vec::new();
    for &(mechanism, iterations) in &user.credentials {
        if !ITERATIONS.contains(&iterations) {
            let (least, most) = ITERATIONS.into_inner();
            return Err(Error::InvalidArgument(format!("the iteration count must be from {least} to {most}")));
        }

        let salt = ottla_sasl::random_salt();
        upsertions.push(ScramCredentialUpsertion {
            name: user.name.clone(),
            mechanism: mechanism.code(),
            iterations: iterations.cast_signed(),
            salted_password: mechanism.salted_password(password.as_bytes(), &salt, iterations).into(),
            salt: salt.into(),
            ..Default::default()
        });
    }
    Ok(upsertions)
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
    credentials.sort_unstable();
    Ok(ScramUser { name: result.user, credentials })
}
