//! Applies replaced certificates and dynamic configs without a restart, and warns about certificates that expire soon.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Shared;
use super::reconfigure::DynamicSettings;
use crate::driver::wall;

const DAY_SECONDS: i64 = 86_400;
/// A certificate that expires within this many days causes one warning a day.
const WARNING_DAYS: i64 = 14;

/// Polls the dynamic configs, and the TLS files of all listeners and outgoing connections.
pub(super) struct Reloader {
    settings: Arc<DynamicSettings>,
    shared: Arc<Shared>,
    /// The current error of everything that cannot be reloaded.
    errors: HashMap<String, String>,
    /// The days that each listener's certificate had left at the last warning.
    warned_at_days: HashMap<Arc<str>, i64>,
}

impl Reloader {
    pub(super) fn new(settings: Arc<DynamicSettings>, shared: Arc<Shared>) -> Self {
        Self { settings, shared, errors: HashMap::new(), warned_at_days: HashMap::new() }
    }

    pub(super) async fn run(mut self) {
        let interval = Duration::from_millis(self.shared.config.reload_interval_ms.into());
        loop {
            self.warn_about_expiry();

            let current = self.settings.current();
            let uses_tls =
                current.ports().any(|it| it.tls().is_some()) || current.connectors.controllers.tls().is_some();
            tokio::select! {
                () = self.settings.changed.notified() => {}
                () = tokio::time::sleep(interval), if uses_tls || self.settings.has_overrides() => {}
            }

            let reload = move || {
                self.shared.span.clone().in_scope(|| self.reload());
                self
            };
            let Ok(reloader) = tokio::task::spawn_blocking(reload).await else { return };
            self = reloader;
        }
    }

    fn reload(&mut self) {
        self.report("the dynamic configs".to_owned(), self.settings.apply());
        let current = self.settings.current();
        for (listener, tls) in current.ports().filter_map(|listener| Some((listener.name(), listener.tls()?))) {
            self.report(format!("the TLS files for listener {listener}"), tls.server.reload());
        }

        let connectors = [("brokers", &current.connectors.brokers), ("controllers", &current.connectors.controllers)];
        for (to, connector) in connectors {
            self.report(format!("the TLS files for connections to {to}"), connector.reload());
        }
    }

    /// Logs a change, and a failure when it first occurs. Counts every failure.
    fn report(&mut self, what: String, result: Result<bool, impl ToString>) {
        let last_error = self.errors.remove(&what);
        match result.map_err(|error| error.to_string()) {
            Ok(true) => tracing::info!("Reloaded {what}"),
            Ok(false) => {}
            Err(error) => {
                if last_error.as_ref() != Some(&error) {
                    tracing::error!("Cannot reload {what}; the previous ones stay in use: {error}");
                }
                self.shared.reload_failures.fetch_add(1, Ordering::Relaxed);
                self.errors.insert(what, error);
            }
        }
    }

    fn warn_about_expiry(&mut self) {
        for listener in self.settings.current().ports() {
            let (name, Some(tls)) = (listener.name(), listener.tls()) else { continue };
            let days = tls.server.expires_at_seconds().saturating_sub(wall().get() / 1000).div_euclid(DAY_SECONDS);
            if days < WARNING_DAYS && self.warned_at_days.insert(Arc::clone(name), days) != Some(days) {
                let when =
                    if days < 0 { "has expired".to_owned() } else { format!("expires within {} days", days + 1) };
                tracing::warn!(
                    "A certificate of listener {name} {when}. Replace it; the node reloads TLS files automatically"
                );
            }
        }
    }
}
