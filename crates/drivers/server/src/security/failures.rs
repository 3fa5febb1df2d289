//! Slows down password guessing.
//!
//! Failures count per address and user. An attacker therefore cannot lock a user out from other addresses, and a
//! misconfigured client does not affect the other users behind its gateway.
//!
//! An attempt is charged as a failure in advance, and the charge is refunded if the credentials are accepted. Otherwise
//! a client could guess for free: a cached password is accepted without hashing, so the client could treat any slow
//! attempt as a wrong guess and disconnect before it is counted.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::time::Duration;

use ottla_access::Owner;
use ottla_access::quota::TokenBucket;
use ottla_engine::Mono;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::driver::Clock;

const FAILURES_PER_SECOND: f64 = 1.0;
/// The burst allowance: the first `FAILURES_PER_SECOND * BURST_SECONDS` failures cause no delay.
const BURST_SECONDS: f64 = 10.0;
const MAX_ENTRIES: usize = 16_384;

/// The recent failed logins.
#[derive(Debug, Default)]
pub(super) struct Failures {
    /// Keyed by a hash of the address and user name, so that long user names cannot inflate memory use.
    accounts: Mutex<HashMap<u64, Account>>,
    hash: RandomState,
}

#[derive(Debug, Default)]
struct Account {
    bucket: TokenBucket,
    /// Wakes the waiting attempts after a refund, so that concurrent logins with correct credentials do not have to
    /// wait for the bucket to refill.
    refunds: watch::Sender<()>,
}

impl Failures {
    /// Waits until another failure is allowed, and counts one.
    pub(super) async fn charge(&self, peer: IpAddr, user: &str, clock: Clock) {
        while let Err((delay, mut refunds)) = self.try_charge(peer, user, clock.mono()) {
            // Retry after either a refund or the timeout.
            let _ = timeout(delay, refunds.changed()).await;
        }
    }

    /// Takes back one [charge](Self::charge).
    pub(super) fn refund(&self, peer: IpAddr, user: &str, now: Mono) {
        let key = self.key(peer, user);
        let mut accounts = self.accounts.lock();
        let Some(account) = accounts.get_mut(&key) else { return };
        account.bucket.take(-1.0, FAILURES_PER_SECOND, BURST_SECONDS, now.as_micros());
        account.refunds.send_replace(());

        if account.bucket.is_full(now.as_micros()) {
            accounts.remove(&key);
        }
    }

    /// Charges one failure if the limit allows it. Otherwise returns the time to wait, and a receiver that signals
    /// refunds, which can shorten the wait.
    fn try_charge(&self, peer: IpAddr, user: &str, now: Mono) -> Result<(), (Duration, watch::Receiver<()>)> {
        let key = self.key(peer, user);
        let mut accounts = self.accounts.lock();
        if accounts.len() >= MAX_ENTRIES {
            // Keep the entries that cause a delay, so that failing under many other names does not reset them.
            accounts.retain(|_, account| delay(account.bucket, now).is_some());
            if accounts.len() > MAX_ENTRIES / 2 {
                accounts.clear();
            }
        }

        let account = accounts.entry(key).or_default();
        if let Some(delay) = delay(account.bucket, now) {
            return Err((delay, account.refunds.subscribe()));
        }

        account.bucket.take(1.0, FAILURES_PER_SECOND, BURST_SECONDS, now.as_micros());
        Ok(())
    }

    fn key(&self, peer: IpAddr, user: &str) -> u64 {
        self.hash.hash_one((Owner::at(peer), user))
    }
}

/// Returns the time until the bucket can afford another failure.
fn delay(mut bucket: TokenBucket, now: Mono) -> Option<Duration> {
    let tokens = bucket.take(1.0, FAILURES_PER_SECOND, BURST_SECONDS, now.as_micros());
    let delay_ms = TokenBucket::delay_ms(tokens, FAILURES_PER_SECOND);
    (delay_ms > 0).then(|| Duration::from_millis(delay_ms.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_failing_user_at_the_failing_address_waits() {
        let failures = Failures::default();
        let peer = IpAddr::from([10, 0, 0, 1]);
        let now = Mono::from_micros(0);
        let delay = |peer, user: &str, now| failures.try_charge(peer, user, now).err().map(|(delay, _)| delay);
        for _ in 0..10 {
            assert_eq!(delay(peer, "alice", now), None);
        }
        for user in 0..2 * MAX_ENTRIES {
            assert_eq!(delay(peer, &user.to_string(), now), None);
        }
        assert!(failures.accounts.lock().len() <= MAX_ENTRIES);
        assert_eq!(delay(peer, "alice", now), Some(Duration::from_secs(1)));
        assert_eq!(delay(peer, "bob", now), None);
        assert_eq!(delay(IpAddr::from([10, 0, 0, 2]), "alice", now), None);
        assert_eq!(delay(peer, "alice", Mono::from_micros(1_000_000)), None);
    }

    #[test]
    fn each_refund_admits_a_waiting_attempt_at_once() {
        let failures = Failures::default();
        let peer = IpAddr::from([10, 0, 0, 1]);
        let now = Mono::from_micros(0);
        while failures.try_charge(peer, "alice", now).is_ok() {}
        for _ in 0..200 {
            let (_, refunds) = failures.try_charge(peer, "alice", now).unwrap_err();
            failures.refund(peer, "alice", now);
            assert!(refunds.has_changed().unwrap());
            failures.try_charge(peer, "alice", now).unwrap();
        }
    }
}
