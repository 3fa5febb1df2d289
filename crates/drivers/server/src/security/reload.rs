//! Applies replaced certificates without a restart, and warns about certificates that expire soon.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tracing::Span;

use super::{ListenerSecurity, Shared};
use crate::driver::wall;
use crate::peers::Connectors;

const DAY_SECONDS: i64 = 86_400;
/// A certificate that expires within this many days causes one warning a day.
const WARNING_DAYS: i64 = 14;

/// Polls the TLS files of all listeners and outgoing connections.
pub(super) struct Reloader {
    files: Vec<Files>,
    /// Each listener, and the days that its certificate had left at the last warning.
    expiries: Vec<(Arc<ListenerSecurity>, Option<i64>)>,
}

/// The files behind one TLS configuration.
struct Files {
    what: String,
    /// Reloads the files, and returns whether they had changed.
    reload: Box<dyn Fn() -> Result<bool, String> + Send>,
    last_error: Option<String>,
}

impl Reloader {
    /// Returns `None` if nothing uses TLS.
    pub(super) fn new(listeners: &[Arc<ListenerSecurity>], connectors: &Connectors) -> Option<Self> {
        let mut files = Vec::new();
        for listener in listeners {
            if listener.tls().is_some() {
                let (what, listener) = (format!("listener {}", listener.name), Arc::clone(listener));
                files.push(Files::new(what, move || listener.tls().map_or(Ok(false), |tls| tls.server.reload())));
            }
        }
        for (to, connector) in [("brokers", &connectors.brokers), ("controllers", &connectors.controllers)] {
            if connector.tls().is_some() {
                let connector = connector.clone();
                files.push(Files::new(format!("connections to {to}"), move || connector.reload()));
            }
        }
        let expiries = listeners.iter().map(|listener| (Arc::clone(listener), None)).collect();
        (!files.is_empty()).then_some(Self { files, expiries })
    }

    pub(super) async fn run(mut self, shared: Arc<Shared>) {
        loop {
            self.warn_about_expiry();
            tokio::time::sleep(Duration::from_millis(shared.config.reload_interval_ms.into())).await;
            let span = Span::current();
            let reload = move || {
                let failures = span.in_scope(|| self.files.iter_mut().map(Files::poll).filter(|is_ok| !is_ok).count());
                (self, failures)
            };
            let Ok((reloader, failures)) = tokio::task::spawn_blocking(reload).await else { return };
            shared.reload_failures.fetch_add(failures as u64, Ordering::Relaxed);
            self = reloader;
        }
    }

    fn warn_about_expiry(&mut self) {
        for (listener, warned_at_days) in &mut self.expiries {
            let Some(tls) = listener.tls() else { continue };
            let days = tls.server.expires_at_seconds().saturating_sub(wall().get() / 1000).div_euclid(DAY_SECONDS);
            if days < WARNING_DAYS && warned_at_days.replace(days) != Some(days) {
                let when =
                    if days < 0 { "has expired".to_owned() } else { format!("expires within {} days", days + 1) };
                tracing::warn!(
                    "A certificate of listener {} {when}. Replace it; the node reloads TLS files automatically",
                    listener.name
                );
            }
        }
    }
}

impl Files {
    fn new<E: ToString>(what: String, reload: impl Fn() -> Result<bool, E> + Send + 'static) -> Self {
        Self { what, reload: Box::new(move || reload().map_err(|error| error.to_string())), last_error: None }
    }

    /// Reloads the files, and returns whether they are usable. A failure is logged only when it first occurs.
    fn poll(&mut self) -> bool {
        let result = (self.reload)();
        match &result {
            Ok(true) => tracing::info!("Reloaded the TLS files for {}", self.what),
            Err(error) if self.last_error.as_ref() != Some(error) => {
                tracing::error!(
                    "Cannot reload the TLS files for {}; the previous ones stay in use: {error}",
                    self.what
                );
            }
            Ok(false) | Err(_) => {}
        }
        self.last_error = result.err();
        self.last_error.is_none()
    }
}
