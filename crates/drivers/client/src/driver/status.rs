//! Records why a client's connections failed. Only the driver has this information; the sans-IO client does not.

use ottla_client_core::Address;
use tokio::time::Instant;

use crate::transport::ConnectionError;

/// The number of addresses whose last failure is kept.
const FAILURES_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct Status {
    /// The size of the requests that have not been written to a socket yet.
    pub(crate) unwritten_bytes: usize,
    /// The number of times that Produce requests were dropped because their connection ended before they were written.
    pub(crate) dropped_count: u64,
    bootstrap_servers: Vec<Address>,
    /// Whether any broker has accepted the client. A broker counts once it has responded, unless it requires SASL and
    /// the client is not configured for SASL.
    pub(super) is_admitted: bool,
    failure_count: u64,
    pub(super) last_failure_at: Option<Instant>,
    /// The last failure of each address that has not responded since, oldest first. Each is paired with the number of
    /// failures that preceded it.
    failures: Vec<(u64, ConnectionError)>,
}

impl Status {
    pub(super) const fn new(bootstrap_servers: Vec<Address>) -> Self {
        Self {
            unwritten_bytes: 0,
            dropped_count: 0,
            bootstrap_servers,
            is_admitted: false,
            failure_count: 0,
            last_failure_at: None,
            failures: Vec::new(),
        }
    }

    /// Returns the number of connection failures so far.
    pub(crate) const fn failure_count(&self) -> u64 {
        self.failure_count
    }

    /// Returns the latest failure of an address that has not responded since. A rejection (a failed login or
    /// certificate check) takes precedence, because it needs the user's attention.
    pub(crate) fn connection_error(&self) -> Option<ConnectionError> {
        self.connection_error_since(0)
    }

    /// Like [`Self::connection_error`], but ignores the first `since` failures. Pass an earlier value of
    /// [`Self::failure_count`] to consider only the failures after that point.
    pub(crate) fn connection_error_since(&self, since: u64) -> Option<ConnectionError> {
        let recent = self.failures.iter().filter(|(number, _)| *number >= since);
        recent.max_by_key(|(number, error)| (error.is_rejection(), *number)).map(|(_, error)| error.clone())
    }

    /// Returns the address's last failure, ignoring the first `since` failures as in [`Self::connection_error_since`].
    pub(crate) fn failure_of(&self, address: &Address, since: u64) -> Option<&ConnectionError> {
        self.failures.iter().find(|(number, error)| *number >= since && error.address == *address).map(|it| &it.1)
    }

    /// Returns the failure of the first bootstrap address, if all bootstrap addresses and all `brokers` have failed.
    pub(crate) fn failure_of_all<'a>(
        &'a self,
        brokers: impl Iterator<Item = &'a Address>,
        since: u64,
    ) -> Option<&'a ConnectionError> {
        let mut failures = self.bootstrap_servers.iter().chain(brokers).map(|address| self.failure_of(address, since));
        let first = failures.next()?;
        if failures.all(|failure| failure.is_some()) { first } else { None }
    }

    /// Returns `None` until a broker has accepted the client, a handshake is rejected or every bootstrap address has
    /// failed.
    pub(super) fn bootstrap_result(&self) -> Option<Result<(), ConnectionError>> {
        if self.is_admitted {
            return Some(Ok(()));
        }
        let rejection = self.connection_error().filter(ConnectionError::is_rejection);
        rejection.or_else(|| self.failure_of_all([].into_iter(), 0).cloned()).map(Err)
    }

    /// Records the first response on a connection.
    pub(super) fn record_response(&mut self, address: &Address) {
        self.failures.retain(|(_, error)| error.address != *address);
    }

    pub(super) fn record_failure(&mut self, error: ConnectionError) {
        // Warn about a rejection, once per address. Otherwise background retries would hide a wrong password.
        if error.is_rejection() && !self.failure_of(&error.address, 0).is_some_and(ConnectionError::is_rejection) {
            tracing::warn!(%error, "connection failed");
        } else {
            tracing::debug!(%error, "connection failed");
        }

        self.failures.retain(|(_, earlier)| earlier.address != error.address);
        if self.failures.len() == FAILURES_MAX {
            self.failures.remove(0);
        }

        self.failures.push((self.failure_count, error));
        self.failure_count += 1;
        self.last_failure_at = Some(Instant::now());
    }
}
