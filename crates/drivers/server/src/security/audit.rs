//! The audit log: denials and authentications, under the tracing target `ottla::audit`.
//!
//! Clients choose most of the logged text, so it is truncated and logged in string fields, which are escaped.

use std::hash::RandomState;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_access::Principal;
use ottla_access::acl::Action;
use ottla_collections::OrdMap;
use ottla_engine::effect::Denial;
use ottla_engine::log_limiter::{LogLimit, LogLimiter};
use ottla_usage::{FailedLogin, FailedLogins};
use parking_lot::Mutex;

use super::denials::{RecentDenials, truncated};
use crate::driver::{Clock, wall};
use crate::observe::targets::AUDIT;

const LOG_LIMIT: LogLimit = LogLimit { repeat_ms: 10_000, lines_per_second: 10.0, burst_seconds: 20.0 };

/// Logs and counts security events. Denials and failed logins have separate rate limits, so that a client without
/// credentials cannot hide denials.
#[derive(Debug)]
pub(crate) struct Audit {
    clock: Clock,
    denial_lines: Mutex<LogLimiter<RandomState>>,
    failure_lines: Mutex<LogLimiter<RandomState>>,
    denials: AtomicU64,
    pub(crate) recent_denials: Mutex<RecentDenials>,
    failed_logins: Mutex<FailedLogins>,
    authentications: Mutex<OrdMap<String, Authentications>>,
}

/// The number of authentications on one listener.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Authentications {
    pub(crate) successes: u64,
    pub(crate) failures: u64,
}

impl Audit {
    pub(super) fn new(clock: Clock) -> Self {
        Self {
            clock,
            denial_lines: Mutex::new(LogLimiter::new(LOG_LIMIT)),
            failure_lines: Mutex::new(LogLimiter::new(LOG_LIMIT)),
            denials: AtomicU64::new(0),
            recent_denials: Mutex::default(),
            failed_logins: Mutex::default(),
            authentications: Mutex::default(),
        }
    }

    /// Makes a listener's counters start at zero, so that the first failure shows as an increase.
    pub(super) fn add_listener(&self, listener: &str) {
        self.authentications.lock().entry(listener.to_owned()).or_default();
    }

    /// Records that the authorizer denied part of a Kafka request.
    pub(crate) fn denied(&self, denial: &Denial) {
        let action = Action {
            principal: &denial.principal,
            host: denial.host,
            operation: denial.operation,
            resource_type: denial.resource_type,
            resource_name: &denial.resource_name,
        };
        self.action_denied(denial.api.name(), &action, &denial.reason);
    }

    pub(super) fn action_denied(&self, api: &str, action: &Action<'_>, rule: &str) {
        self.denials.fetch_add(1, Ordering::Relaxed);
        self.recent_denials.lock().record(api, action, rule, wall().get());

        let Action { host, operation, resource_type, .. } = *action;
        let principal = truncated(action.principal.as_str());
        let resource = truncated(action.resource_name);
        let line = (principal, host, api, operation, resource_type, resource);
        let Some(suppressed) = self.denial_lines.lock().admit(line, self.clock.mono()) else { return };

        let rule = truncated(rule);
        tracing::warn!(
            target: AUDIT, principal, %host, api, %operation, %resource_type, resource, rule, suppressed,
            "access denied"
        );
    }

    /// Records a failed handshake or login. `user` is the name that the client claimed.
    pub(crate) fn authentication_failed(&self, listener: &str, peer: IpAddr, user: Option<&str>, reason: &str) {
        self.failed_logins.lock().fail(listener, peer, user, reason, self.now_ms());
        self.authentication_abandoned(listener, peer, user, reason);
    }

    /// Records an attempt that has ended before it could be judged, which says nothing about the client's settings.
    pub(crate) fn authentication_abandoned(&self, listener: &str, peer: IpAddr, user: Option<&str>, reason: &str) {
        self.authentications.lock().entry(listener.to_owned()).or_default().failures += 1;
        let user = user.map(truncated);
        let reason = truncated(reason);
        let line = (listener, peer, user, reason);
        let Some(suppressed) = self.failure_lines.lock().admit(line, self.clock.mono()) else { return };
        tracing::warn!(target: AUDIT, listener, host = %peer, user, reason, suppressed, "authentication failed");
    }

    pub(super) fn authenticated(&self, listener: &str, peer: IpAddr, principal: &Principal, method: &str) {
        self.authentications.lock().entry(listener.to_owned()).or_default().successes += 1;
        self.failed_logins.lock().succeed(listener, peer);
        let principal = truncated(principal.as_str());
        tracing::debug!(target: AUDIT, listener, host = %peer, principal, method, "authenticated");
    }

    /// Returns the latest failed logins, newest first.
    pub(crate) fn failed_logins(&self) -> Vec<FailedLogin> {
        self.failed_logins.lock().describe(self.now_ms())
    }

    fn now_ms(&self) -> i64 {
        (self.clock.mono().as_micros() / 1000).cast_signed()
    }

    /// Returns the number of denials, including those that were not logged.
    pub(crate) fn denials(&self) -> u64 {
        self.denials.load(Ordering::Relaxed)
    }

    /// Returns the number of authentications, by listener.
    pub(crate) fn authentications(&self) -> OrdMap<String, Authentications> {
        self.authentications.lock().clone()
    }
}
