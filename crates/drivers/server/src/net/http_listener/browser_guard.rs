//! The rule that keeps other sites' web pages out of every HTTP listener.
//!
//! A page can attack in two ways. It can send a request to another origin, which the browser then marks as such. Or it
//! can point its own domain at the listener (DNS rebinding), so that the browser regards the request as same-origin.
//! That request carries the attacker's domain in `Host`, which a page cannot change.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Once};

use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use ottla_engine::config::NodeConfig;
use serde_json::json;

use crate::host::own_address::host_name;

/// Domains that cannot be registered in the public DNS: RFC 6761, ICANN's private-use domain, and Kubernetes services.
const PRIVATE_DOMAINS: [&str; 4] = [".localhost", ".internal", ".svc", ".cluster.local"];
const ADVICE: &str = "This host name is not allowed. If it is yours, add it to ottla.http.allowed.hosts";
const CROSS_ORIGIN: &str =
    "Web pages of other origins cannot send this request. A proxy must preserve Host or set X-Forwarded-Host";
const API_PREFIX: &str = "/api/";
const SEC_FETCH_SITE: &str = "sec-fetch-site";

/// Decides which requests a listener serves, by their host name and their origin.
#[derive(Debug)]
pub struct BrowserGuard {
    /// Lowercase patterns: a name, `.domain` for a domain and its subdomains, or `*`.
    patterns: Vec<String>,
    /// Whether other machines can reach the listener. Their scrapers and serializers use host names that it cannot
    /// predict.
    is_public: bool,
    /// The response to a host that is not allowed.
    advice: &'static str,
    first_rejection: Once,
}

impl BrowserGuard {
    /// Builds the guard of a node's listener that is bound to `addresses`.
    #[must_use]
    pub fn new(config: &NodeConfig, addresses: &[SocketAddr]) -> Self {
        let listeners = config.listeners.iter().flat_map(|listener| [listener.host.clone(), listener.endpoint().0]);
        let own = listeners.chain(config.http_listener.clone().map(|(host, _)| host));
        Self::from_patterns(own.chain(config.http_allowed_hosts.iter().cloned()), addresses, ADVICE)
    }

    /// Allows IP addresses, private names, the machine's name and `patterns`, which have the syntax of
    /// `ottla.http.allowed.hosts`. `advice` is the response to any other host.
    #[must_use]
    pub fn from_patterns(
        patterns: impl IntoIterator<Item = String>,
        addresses: &[SocketAddr],
        advice: &'static str,
    ) -> Self {
        let patterns = patterns.into_iter().chain(host_name().ok()).chain(PRIVATE_DOMAINS.map(str::to_owned));
        Self {
            patterns: patterns.map(|it| normalize(&it)).collect(),
            is_public: addresses.iter().any(|address| !address.ip().is_loopback()),
            advice,
            first_rejection: Once::new(),
        }
    }

    /// Applies the rule to all routes of `router`.
    pub fn protect(self, router: Router) -> Router {
        router.layer(from_fn_with_state(Arc::new(self), enforce))
    }

    /// Applies the rule to one request.
    ///
    /// # Errors
    /// The message of a 403 response.
    pub(crate) fn check(&self, request: &Parts) -> Result<(), &'static str> {
        let path = request.uri.path();
        if is_probe(path) {
            return Ok(());
        }

        if !self.is_public || may_be_browser(&request.headers) {
            self.check_host(&request.headers)?;
        }

        // Other sites may link to a page, and cannot read a response. But even a GET of the API can open a WebSocket,
        // or start a scan and time it.
        let is_harmless = request.method.is_safe() && !path.starts_with(API_PREFIX);
        if is_harmless || is_same_origin(&request.headers) { Ok(()) } else { Err(CROSS_ORIGIN) }
    }

    /// Ignores `X-Forwarded-Host`, which a rebound page can set.
    fn check_host(&self, headers: &HeaderMap) -> Result<(), &'static str> {
        let mut hosts = headers.get_all(header::HOST).iter();
        let Some(host) = hosts.find(|host| !self.allows(host.as_bytes())) else { return Ok(()) };
        self.first_rejection.call_once(|| {
            tracing::warn!(?host, "Rejected an HTTP request; further rejections are not logged. {}", self.advice);
        });
        Err(self.advice)
    }

    fn allows(&self, host: &[u8]) -> bool {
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

pub(super) fn is_probe(path: &str) -> bool {
    matches!(path, "/healthz" | "/readyz")
}

/// Returns whether a request has any sign of a browser.
///
/// A same-origin GET over plain HTTP has neither `Origin` nor `Sec-Fetch-*`. The page can suppress `Referer`, and in
/// some browsers replace `User-Agent`. It can replace `Accept-Language` too, but not remove it.
fn may_be_browser(headers: &HeaderMap) -> bool {
    // The `fetch` of Node.js sends `Accept-Language`, and of the `Sec-Fetch-*` headers only this one. A browser sends
    // both or neither, and a page cannot set them.
    if headers.contains_key("sec-fetch-mode") && !headers.contains_key(SEC_FETCH_SITE) {
        return headers.contains_key(header::ORIGIN);
    }

    let has_browser_agent = headers.get(header::USER_AGENT).is_some_and(|it| it.as_bytes().starts_with(b"Mozilla/"));
    let signs = ["accept-language", "origin", "referer", SEC_FETCH_SITE];
    has_browser_agent || signs.iter().any(|name| headers.contains_key(*name))
}

/// Returns whether a request comes from the listener's own page, from the address bar, or from no browser.
fn is_same_origin(headers: &HeaderMap) -> bool {
    // Prefer the browser's own verdict, which remains correct behind a proxy that rewrites `Host`.
    if let Some(site) = headers.get(SEC_FETCH_SITE) {
        return site == "same-origin" || site == "none";
    }

    let Some(origin) = headers.get(header::ORIGIN) else { return true };
    let Some((_, origin)) = origin.to_str().ok().and_then(|origin| origin.split_once("://")) else { return false };

    // Another origin can set `X-Forwarded-Host` only after a CORS preflight request, which no listener grants.
    let hosts = ["host", "x-forwarded-host"].into_iter().filter_map(|name| headers.get(name)?.to_str().ok());
    hosts.flat_map(|hosts| hosts.split(',')).any(|host| host.trim().eq_ignore_ascii_case(origin))
}

async fn enforce(State(guard): State<Arc<BrowserGuard>>, request: Request, next: Next) -> Response {
    let (head, body) = request.into_parts();
    let Err(message) = guard.check(&head) else { return next.run(Request::from_parts(head, body)).await };

    if head.uri.path().starts_with(API_PREFIX) {
        let error = json!({ "error": { "code": "forbidden", "message": message, "hints": [] } });
        return (StatusCode::FORBIDDEN, Json(error)).into_response();
    }
    (StatusCode::FORBIDDEN, format!("{message}\n")).into_response()
}

fn normalize(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(address: &str, properties: &[(&str, &str)]) -> BrowserGuard {
        let properties = properties.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        BrowserGuard::new(&NodeConfig::from_properties(properties).unwrap(), &[address.parse().unwrap()])
    }

    #[test]
    fn addresses_private_names_and_own_names_are_allowed_by_default() {
        let hosts = allowed("0.0.0.0:9080", &[("advertised.listeners", "PLAINTEXT://kafka.example.com:9092")]);
        let private = ["localhost:1", "a.localhost", "ottla", "ottla.ns.svc", "host.docker.internal"];
        for host in ["10.0.0.1:9080", "[::1]:9080", "[::ffff:10.0.0.1]", "KAFKA.example.com.:80"].iter().chain(&private)
        {
            assert!(hosts.allows(host.as_bytes()), "{host}");
        }
        for host in ["evil.com", "localhost.evil.com", "127.0.0.1.evil.com", "a.kafka.example.com", "a.xsvc", "a b"] {
            assert!(!hosts.allows(host.as_bytes()), "{host}");
        }
    }

    #[test]
    fn allowed_hosts_property_accepts_names_domains_and_wildcard() {
        let hosts = allowed("0.0.0.0:9080", &[("ottla.http.allowed.hosts", "A.example, .corp.example")]);
        let results = ["a.example:8443", "corp.example", "x.corp.example", "10.0.0.1", "x.a.example", "xcorp.example"]
            .map(|host| hosts.allows(host.as_bytes()));
        assert_eq!(results, [true, true, true, true, false, false]);
        assert!(allowed("0.0.0.0:9080", &[("ottla.http.allowed.hosts", "*")]).allows(b"evil.com"));
    }
}
