//! Verification of plaintext passwords: PLAIN (RFC 4616) and HTTP Basic.

use std::collections::BTreeSet;

use ottla_access::scram::{ScramCredential, ScramMechanism};
use parking_lot::Mutex;

use super::secret::{decoy, fingerprint};
use super::{AuthError, Environment, Identity, Inspection, check_authorization_id, reported_name};

const MAX_CACHED_CHECKS: usize = 10_000;

/// Returns what [`verify_password`] would need. It is cheap and has no side effects.
#[must_use]
pub fn inspect_password(user: &str, password: &str, environment: Environment<'_>) -> Inspection {
    let passwords = &environment.config.passwords;
    let is_known = passwords.is_known(user, password, passwords.credential(user, environment).as_ref());
    Inspection {
        user: Some(reported_name(user)),
        needs_credentials: passwords.uses_credentials(user),
        needs_hashing: !passwords.scram_mechanisms.is_empty() && !is_known,
        needs_new_keys: false,
    }
}

/// Checks the password of one of the listener's static users, or else of a SCRAM user. SCRAM users are rejected if the
/// listener has static users and enables no SCRAM mechanism.
///
/// A user has one password here. Tools often change the credential of only one mechanism, so the newest credential
/// counts, among those of the mechanisms that the listener enables.
///
/// # Errors
/// If the user is unknown or the password is wrong. Both take the same time at the default iteration count.
pub fn verify_password(user: &str, password: &str, environment: Environment<'_>) -> Result<Identity, AuthError> {
    let passwords = &environment.config.passwords;
    let credential = passwords.credential(user, environment);
    if passwords.is_known(user, password, credential.as_ref()) {
        return Ok(Identity::of_user(user));
    }

    if let Some(credential) = credential.as_ref().filter(|it| it.matches_password(password.as_bytes())) {
        passwords.remember(cache_key(password, credential));
        return Ok(Identity::of_user(user));
    }

    // Hash a decoy for every other mechanism, so that timing does not reveal which credentials exist.
    let checked = credential.as_ref().map(|it| it.mechanism);
    for mechanism in passwords.scram_mechanisms.iter().filter(|it| Some(**it) != checked) {
        let decoy = decoy(user, *mechanism, environment.decoy_secret);
        std::hint::black_box(decoy.matches_password(password.as_bytes()));
    }

    let exists = credential.is_some() || passwords.static_users.contains(user);
    Err(AuthError::new(Some(user), if exists { "wrong password" } else { "unknown user" }))
}

/// Returns whether [`verify_password`] would accept some password of `user`.
#[must_use]
pub fn has_password(user: &str, environment: Environment<'_>) -> bool {
    let passwords = &environment.config.passwords;
    if passwords.static_users.contains(user) {
        // An empty password is never accepted.
        return !passwords.static_logins.contains(&static_key(user, ""));
    }
    passwords.credential(user, environment).is_some()
}

/// The passwords that a listener can check without running PBKDF2. Only their keyed hashes are kept.
pub(super) struct Passwords {
    static_users: BTreeSet<String>,
    static_logins: BTreeSet<Vec<u8>>,
    /// The mechanisms whose credentials can verify a password.
    scram_mechanisms: Vec<ScramMechanism>,
    /// The [`cache_key`] of each recent successful check.
    verified: Mutex<BTreeSet<Vec<u8>>>,
}

impl Passwords {
    /// `users` holds the name and password of each static user. `enabled` lists the listener's SCRAM mechanisms.
    pub(super) fn new(users: &[(&str, &str)], enabled: &[ScramMechanism]) -> Self {
        Self {
            static_users: users.iter().map(|(user, _)| (*user).to_owned()).collect(),
            static_logins: users.iter().map(|(user, password)| static_key(user, password)).collect(),
            scram_mechanisms: if users.is_empty() && enabled.is_empty() { ScramMechanism::ALL } else { enabled }.into(),
            verified: Mutex::default(),
        }
    }

    fn credential(&self, user: &str, environment: Environment<'_>) -> Option<ScramCredential> {
        let credentials = self.uses_credentials(user).then(|| (environment.credentials)(user))?;
        credentials.into_iter().rfind(|it| self.scram_mechanisms.contains(&it.mechanism))
    }

    fn uses_credentials(&self, user: &str) -> bool {
        !self.scram_mechanisms.is_empty() && !self.static_users.contains(user)
    }

    fn is_known(&self, user: &str, password: &str, credential: Option<&ScramCredential>) -> bool {
        let is_static = !password.is_empty() && self.static_logins.contains(&static_key(user, password));
        is_static || credential.is_some_and(|it| self.verified.lock().contains(&cache_key(password, it)))
    }

    fn remember(&self, key: Vec<u8>) {
        let mut verified = self.verified.lock();
        // Clearing the cache also drops the stale entries of replaced credentials.
        if verified.len() >= MAX_CACHED_CHECKS {
            verified.clear();
        }
        verified.insert(key);
    }
}

fn static_key(user: &str, password: &str) -> Vec<u8> {
    fingerprint(&[b"static", user.as_bytes(), password.as_bytes()])
}

/// Returns the cache key of a password check. The key covers every input of the check, so a cache entry stops matching
/// when the credential changes.
fn cache_key(password: &str, credential: &ScramCredential) -> Vec<u8> {
    let ScramCredential { mechanism, salt, iterations, stored_key, server_key: _ } = credential;
    let mechanism = mechanism.name().as_bytes();
    fingerprint(&[b"cache", password.as_bytes(), mechanism, salt, &iterations.to_be_bytes(), stored_key])
}

/// The only message of PLAIN.
pub(super) struct Message<'a> {
    authorization_id: Option<&'a str>,
    pub(super) user: &'a str,
    pub(super) password: &'a str,
}

impl<'a> Message<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Option<Self> {
        let (authorization_id, rest) = str::from_utf8(message).ok()?.split_once('\0')?;
        let (user, password) = rest.split_once('\0')?;
        let authorization_id = (!authorization_id.is_empty()).then_some(authorization_id);
        let is_valid = !user.is_empty() && !password.is_empty() && !password.contains('\0');
        is_valid.then_some(Self { authorization_id, user, password })
    }

    pub(super) fn verify(&self, environment: Environment<'_>) -> Result<Identity, AuthError> {
        check_authorization_id(self.authorization_id, self.user)?;
        verify_password(self.user, self.password, environment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_bounded() {
        let passwords = Passwords::new(&[], &[]);
        for index in 0..=MAX_CACHED_CHECKS {
            passwords.remember(index.to_be_bytes().to_vec());
        }
        assert_eq!(*passwords.verified.lock(), BTreeSet::from([MAX_CACHED_CHECKS.to_be_bytes().to_vec()]));
    }
}
