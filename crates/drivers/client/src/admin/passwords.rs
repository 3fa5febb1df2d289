//! Hashes the passwords of SCRAM users, on tokio's threads for blocking work.

use std::num::NonZero;
use std::thread::available_parallelism;

use futures_util::{StreamExt as _, stream};
use ottla_access::scram::{ITERATIONS, ScramMechanism};
use ottla_admin::{Results, ScramUser};
use ottla_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use tokio::task::spawn_blocking;

use super::Admin;
use crate::{Error, Result};

impl Admin {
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

        results.extend(self.upsert_credentials(&upsertions).await);
        results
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
