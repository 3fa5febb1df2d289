//! The `Host` allowlist, which protects the HTTP port from DNS rebinding.
//!
//! A web page can point its own domain at this node and then read the responses as same-origin. Such a request carries
//! the attacker's domain in `Host`, which a page cannot change. A page can set `X-Forwarded-Host`, so that header is
//! ignored.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Once};

use axum::Router;
use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use ottla_engine::config::NodeConfig;

use crate::host::own_address::host_name;

/// Domains that cannot be registered in the public DNS: RFC 6761, ICANN's private-use domain, and Kubernetes services.
const PRIVATE_DOMAINS: [&str; 4] = [".localhost", ".internal", ".svc", ".cluster.local"];
const ADVICE: &str = "This host name is not allowed. If it is yours, add it to ottla.http.allowed.hosts";

/// Decides which requests the HTTP port serves, by their `Host` header.
#[derive(Debug)]
pub struct AllowedHosts {
    /// Lowercase patterns: a name, `.domain` for a domain and its subdomains, or `*`.
    patterns: Vec<String>,
    /// Whether `/metrics` and the schema registry are subject to the allowlist. True if all bound addresses are
    /// loopback addresses, or if `ottla.http.allowed.hosts` is set. Otherwise they are exempt, because remote scrapers
    /// and serializers use host names that the node cannot predict.
    checks_services: bool,
    /// The response to a rejected request.
    advice: &'static str,
    first_rejection: Once,
}

impl AllowedHosts {
    /// Builds the allowlist for a node whose HTTP port is bound to `addresses`.
    #[must_use]
    pub fn new(config: &NodeConfig, addresses: &[SocketAddr]) -> Self {
        let listeners = config.listeners.iter().flat_map(|listener| [listener.host.clone(), listener.endpoint().0]);
        let own = listeners.chain(config.http_listener.clone().map(|(host, _)| host)).chain(host_name().ok());
        let is_local = addresses.iter().all(|address| address.ip().is_loopback());
        Self {
            checks_services: is_local || !config.http_allowed_hosts.is_empty(),
            ..Self::from_patterns(own.chain(config.http_allowed_hosts.iter().cloned()), ADVICE)
        }
    }

    /// Allows IP addresses, private names and `patterns`, which have the syntax of `ottla.http.allowed.hosts`. `advice`
    /// is the response to any other host.
    #[must_use]
    pub fn from_patterns(patterns: impl IntoIterator<Item = String>, advice: &'static str) -> Self {
        let patterns = patterns.into_iter().chain(PRIVATE_DOMAINS.map(str::to_owned)).map(|it| normalize(&it));
        Self { patterns: patterns.collect(), checks_services: true, advice, first_rejection: Once::new() }
    }

    /// Applies the allowlist to all routes of `router`.
    pub fn protect(self, router: Router) -> Router {
        router.layer(from_fn_with_state(Arc::new(self), check))
    }

    /// Checks a request to a port that is meant for programs, not browsers.
    ///
    /// # Errors
    /// The advice for the client.
    pub(crate) fn check_for_services(&self, headers: &HeaderMap) -> Result<(), &'static str> {
        if self.checks_services { self.check("/", headers) } else { Ok(()) }
    }

    /// A request without a `Host` header is allowed, because it cannot come from a browser.
    fn check(&self, path: &str, headers: &HeaderMap) -> Result<(), &'static str> {
        let mut hosts = headers.get_all(header::HOST).iter();
        let Some(host) = hosts.find(|host| !self.allows(path, host.as_bytes())) else { return Ok(()) };
        self.first_rejection.call_once(|| {
            tracing::warn!(?host, "Rejected an HTTP request; further rejections are not logged. {}", self.advice);
        });
        Err(self.advice)
    }

    fn allows(&self, path: &str, host: &[u8]) -> bool {
        if matches!(path, "/healthz" | "/readyz") || (path == "/metrics" && !self.checks_services) {
            return true;
        }
        let Ok(authority) = Authority::try_from(host) else { return false };
        let host = authority.host();

        // The public DNS resolves neither IP addresses nor dotless names, such as Compose service names. An attacker
        // therefore cannot rebind them.
        if !host.contains('.') || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() {
            return true;
        }

        let host = normalize(host);
        self.patterns.iter().any(|pattern| match pattern.strip_prefix('.') {
            Some(domain) => host == domain || host.ends_with(pattern),
            None => pattern == "*" || *pattern == host,
        })
    }
}

/// Middleware that responds with 403 to a host that is not allowed.
async fn check(State(allowed): State<Arc<AllowedHosts>>, request: Request, next: Next) -> Response {
    match allowed.check(request.uri().path(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(advice) => (StatusCode::FORBIDDEN, format!("{advice}\n")).into_response(),
    }
}

fn normalize(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(address: &str, properties: &[(&str, &str)]) -> AllowedHosts {
        let properties = properties.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        AllowedHosts::new(&NodeConfig::from_properties(properties).unwrap(), &[address.parse().unwrap()])
    }

    #[test]
    fn addresses_private_names_and_own_names_are_allowed_by_default() {
        let hosts = allowed("0.0.0.0:9080", &[("advertised.listeners", "PLAINTEXT://kafka.example.com:9092")]);
        let private = ["localhost:1", "a.localhost", "ottla", "ottla.ns.svc", "host.docker.internal"];
        for host in ["10.0.0.1:9080", "[::1]:9080", "[::ffff:10.0.0.1]", "KAFKA.example.com.:80"].iter().chain(&private)
        {
            assert!(hosts.allows("/", host.as_bytes()), "{host}");
        }
        for host in ["evil.com", "localhost.evil.com", "127.0.0.1.evil.com", "a.kafka.example.com", "a.xsvc", "a b"] {
            assert!(!hosts.allows("/", host.as_bytes()), "{host}");
        }
    }

    #[test]
    fn allowed_hosts_property_accepts_names_domains_and_wildcard() {
        let hosts = allowed("0.0.0.0:9080", &[("ottla.http.allowed.hosts", "A.example, .corp.example")]);
        let results = ["a.example:8443", "corp.example", "x.corp.example", "10.0.0.1", "x.a.example", "xcorp.example"]
            .map(|host| hosts.allows("/", host.as_bytes()));
        assert_eq!(results, [true, true, true, true, false, false]);
        assert!(allowed("0.0.0.0:9080", &[("ottla.http.allowed.hosts", "*")]).allows("/", b"evil.com"));
    }

    #[test]
    fn probes_always_pass_and_remote_scrapers_pass_by_default() {
        let results =
            |hosts: AllowedHosts| ["/healthz", "/readyz", "/metrics"].map(|path| hosts.allows(path, b"a.com"));
        assert_eq!(results(allowed("0.0.0.0:9080", &[])), [true, true, true]);
        assert_eq!(results(allowed("127.0.0.1:9080", &[])), [true, true, false]);
        assert_eq!(results(allowed("0.0.0.0:9080", &[("ottla.http.allowed.hosts", "b.com")])), [true, true, false]);
    }
}
