//! The checks that ACLs cannot make: where an anonymous visitor is, and which web page sent a request.

use std::net::IpAddr;
use std::str::FromStr;

use axum::http::HeaderMap;

use super::{ApiError, Code, Result};
use crate::security::is_same_origin;

/// The header that protects against CSRF. A page of another origin can send this header only after a CORS preflight
/// request, which the console never grants.
pub(super) const CSRF_HEADER: &str = "x-ottla-console";
const PROXY_HEADERS: [&str; 5] = ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-real-ip"];

/// What visitors on other machines may do without authentication. Each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AnonymousAccess {
    /// See the state of the cluster. Records and changes are for local visitors only.
    Local,
    /// Read records.
    Read,
    /// Make changes.
    Write,
}

impl AnonymousAccess {
    /// Returns the level of an anonymous visitor. A reverse proxy on this machine does not make its visitors local.
    pub(super) fn for_visitor(self, address: IpAddr, headers: &HeaderMap) -> Self {
        let is_proxied = PROXY_HEADERS.iter().any(|name| headers.contains_key(*name));
        if address.to_canonical().is_loopback() && !is_proxied { Self::Write } else { self }
    }
}

impl FromStr for AnonymousAccess {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.to_ascii_lowercase().as_str() {
            "local" => Ok(Self::Local),
            "read" => Ok(Self::Read),
            "write" => Ok(Self::Write),
            _ => Err("expected local, read or write"),
        }
    }
}

/// Rejects cross-origin requests, because the browser adds the user's credentials to them. A hostile page could not
/// read the response to a GET, but it could start scans and time them.
pub(super) fn check_origin(headers: &HeaderMap) -> Result<()> {
    // Prefer the browser's own verdict, which remains correct behind a proxy that rewrites `Host`.
    let site = headers.get("sec-fetch-site");
    if site.map_or_else(|| is_same_origin(headers), |site| site == "same-origin" || site == "none") {
        return Ok(());
    }
    Err(ApiError::new(Code::Forbidden, "web pages of other origins cannot use the console's API"))
}

pub(super) fn check_csrf_header(headers: &HeaderMap) -> Result<()> {
    if headers.contains_key(CSRF_HEADER) {
        return Ok(());
    }
    Err(ApiError::new(Code::Forbidden, "a POST request needs the header X-Ottla-Console: 1"))
}

#[cfg(test)]
mod tests {
    use super::AnonymousAccess::{Local, Write};
    use super::*;

    #[test]
    fn only_loopback_addresses_are_local() {
        let level = |address: &str| Local.for_visitor(address.parse().unwrap(), &HeaderMap::new());
        assert_eq!(["127.0.0.1", "::1", "::ffff:127.0.0.1"].map(level), [Write; 3]);
        assert_eq!(["172.17.0.1", "fe80::1"].map(level), [Local; 2]);
    }
}
