//! Keeps the signing keys of an OAuth provider current (RFC 7517, KIP-768).

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_client::transport::http;
use ottla_sasl::server::{JwksSource, KeySet};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use super::Shared;

/// The pause after every fetch. It keeps tokens with forged key ids from flooding the provider.
const MIN_INTERVAL: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// How long a login with an unknown key id waits for new keys.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(3);

/// The keys of one listener. One task fetches them, so at most one fetch is in flight.
pub(super) struct Jwks {
    fetcher: Arc<Fetcher>,
    /// Dropping this stops the task.
    _task: JoinSet<()>,
}

struct Fetcher {
    listener: Arc<str>,
    source: JwksSource,
    /// Notifies after every fetch, including a failed one.
    keys: watch::Sender<Arc<KeySet>>,
    is_wanted: Notify,
}

impl Jwks {
    pub(super) fn start(listener: &Arc<str>, source: &JwksSource, shared: &Arc<Shared>) -> Self {
        let listener = Arc::clone(listener);
        let source = source.clone();
        let fetcher = Arc::new(Fetcher { listener, source, keys: watch::Sender::default(), is_wanted: Notify::new() });
        let mut task = JoinSet::new();
        task.spawn_on(Arc::clone(&fetcher).run(Arc::clone(shared)).instrument(shared.span.clone()), &shared.runtime);
        Self { fetcher, _task: task }
    }

    pub(super) fn source(&self) -> &JwksSource {
        &self.fetcher.source
    }

    /// Returns the keys from the last successful fetch. There are none before the first.
    pub(super) fn keys(&self) -> Arc<KeySet> {
        Arc::clone(&self.fetcher.keys.borrow())
    }

    /// Requests a fetch, and waits for a limited time until one has ended.
    pub(super) async fn refresh(&self) {
        let mut fetches = self.fetcher.keys.subscribe();
        self.fetcher.is_wanted.notify_one();
        // After a timeout, the login is checked against the old keys.
        let _ = timeout(REFRESH_TIMEOUT, fetches.changed()).await;
    }
}

impl Fetcher {
    /// Fetches the keys at once, then periodically and on request.
    async fn run(self: Arc<Self>, shared: Arc<Shared>) {
        let listener = &*self.listener;
        let mut backoff = MIN_INTERVAL;
        let mut last_error = None;
        loop {
            let wait = match Box::pin(self.fetch()).await {
                Ok(keys) => {
                    self.keys.send_replace(Arc::new(keys));
                    if last_error.take().is_some() {
                        tracing::info!(listener, "Fetched the OAuth provider's keys");
                    }

                    backoff = MIN_INTERVAL;
                    Duration::from_millis(self.source.refresh_ms)
                }
                Err(error) => {
                    self.keys.send_modify(|_| {});
                    shared.jwks_failures.fetch_add(1, Ordering::Relaxed);

                    if last_error.as_ref() != Some(&error) {
                        tracing::warn!(
                            listener,
                            "Cannot fetch sasl.oauthbearer.jwks.endpoint.url; only tokens with known keys are accepted \
                             until a retry succeeds: {error}"
                        );
                    }

                    last_error = Some(error);
                    backoff = MAX_BACKOFF.min(backoff * 2);
                    backoff
                }
            };

            sleep(MIN_INTERVAL).await;
            let _ = timeout(wait.saturating_sub(MIN_INTERVAL), self.is_wanted.notified()).await;
        }
    }

    /// Fetches the keys, trusting only the system's root certificates. The listener's truststore is not used, because
    /// the CAs that issue client certificates must not be able to vouch for the provider.
    async fn fetch(&self) -> Result<KeySet, String> {
        KeySet::parse(&Box::pin(http::get(&self.source.url, None)).await?)
    }
}

impl fmt::Debug for Jwks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Jwks").field("listener", &self.fetcher.listener).finish_non_exhaustive()
    }
}
