//! The recent failed logins of one broker. Their clients have no user yet, so the tracker does not know them.

use std::collections::VecDeque;
use std::net::IpAddr;

use crate::report::FailedLogin;
use crate::request::shorten;

/// Anyone who can connect can cause a failure, so only this many are kept.
const MAX_FAILURES: usize = 50;

/// The latest failure of each listener, address and user, newest first.
#[derive(Debug, Default)]
pub struct FailedLogins(VecDeque<Failure>);

#[derive(Debug)]
struct Failure {
    listener: String,
    address: IpAddr,
    user: Option<String>,
    reason: String,
    at_ms: i64,
    has_succeeded_since: bool,
}

impl FailedLogins {
    /// Records a failed handshake or login. `user` is the name that the client claimed, and `now_ms` is a reading of a
    /// monotonic clock.
    pub fn fail(&mut self, listener: &str, address: IpAddr, user: Option<&str>, reason: &str, now_ms: i64) {
        let user = user.map(shorten);
        self.0.retain(|failure| !(failure.is_from(listener, address) && failure.user == user));
        self.0.truncate(MAX_FAILURES - 1);

        self.0.push_front(Failure {
            listener: listener.to_owned(),
            address,
            user,
            reason: shorten(reason),
            at_ms: now_ms,
            has_succeeded_since: false,
        });
    }

    /// Records a successful login. It counts for every user at that address, because a fix can change the user's name.
    pub fn succeed(&mut self, listener: &str, address: IpAddr) {
        for failure in self.0.iter_mut().filter(|failure| failure.is_from(listener, address)) {
            failure.has_succeeded_since = true;
        }
    }

    /// Lists the failures, newest first.
    #[must_use]
    pub fn describe(&self, now_ms: i64) -> Vec<FailedLogin> {
        let describe = |failure: &Failure| FailedLogin {
            listener: failure.listener.clone(),
            address: failure.address.to_canonical().to_string(),
            user: failure.user.clone(),
            reason: failure.reason.clone(),
            age_ms: now_ms - failure.at_ms,
            has_succeeded_since: failure.has_succeeded_since,
        };
        self.0.iter().map(describe).collect()
    }
}

impl Failure {
    fn is_from(&self, listener: &str, address: IpAddr) -> bool {
        self.address == address && self.listener == listener
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn a_client_that_retries_has_one_entry_and_a_flood_is_bounded() {
        let address = IpAddr::from(Ipv4Addr::LOCALHOST);
        let mut logins = FailedLogins::default();
        for now_ms in 0..100 {
            logins.fail("SASL", address, Some("ann"), "wrong password", now_ms);
        }
        logins.succeed("OTHER", address);
        let [failure] = &logins.describe(100)[..] else { panic!() };
        assert_eq!((failure.age_ms, failure.has_succeeded_since), (1, false));

        logins.succeed("SASL", address);
        assert!(logins.describe(100)[0].has_succeeded_since);

        for number in 0..1_000 {
            logins.fail("SASL", address, Some(&number.to_string()), "unknown user", 100);
        }
        assert_eq!(logins.describe(100).len(), MAX_FAILURES);
    }
}
