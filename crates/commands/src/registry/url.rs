//! The addresses of a registry.

use std::fmt;

use hyper::Uri;

const DEFAULT_PORT: u16 = 8081;
const HTTP_PORT: u16 = 80;

/// The base URL of one registry server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Url {
    /// `HOST:PORT`.
    pub(super) authority: String,
    /// The path that precedes every request's path. It has no final slash.
    pub(super) prefix: String,
}

impl Url {
    /// Parses comma-separated URLs. The result is never empty.
    pub(crate) fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        text.split(',').map(|url| Self::parse(url.trim())).collect()
    }

    /// Returns the URLs of the default port on each host of a `bootstrap.servers` list.
    pub(super) fn defaults(bootstrap: &str) -> String {
        let mut urls = Vec::new();
        for address in bootstrap.split(',').map(str::trim) {
            let url = format!("http://{}:{DEFAULT_PORT}", address.rsplit_once(':').map_or(address, |(host, _)| host));
            if !urls.contains(&url) {
                urls.push(url);
            }
        }
        urls.join(",")
    }

    fn parse(text: &str) -> Result<Self, String> {
        let invalid = || format!("expected a URL such as http://localhost:{DEFAULT_PORT}");
        let uri: Uri = text.parse().map_err(|_| invalid())?;
        let authority = match (uri.scheme_str(), uri.authority()) {
            (Some("https"), _) => return Err("https is not supported yet, because the client has no TLS".to_owned()),
            (Some("http"), Some(authority)) if uri.query().is_none() && !authority.host().is_empty() => authority,
            _ => return Err(invalid()),
        };
        if authority.as_str().contains('@') {
            return Err("authentication is not supported yet".to_owned());
        }
        let has_port = authority.as_str() != authority.host();
        let port = if has_port { authority.port_u16().ok_or_else(invalid)? } else { HTTP_PORT };
        let prefix = uri.path().trim_end_matches('/').to_owned();
        Ok(Self { authority: format!("{}:{port}", authority.host()), prefix })
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "http://{}{}", self.authority, self.prefix)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_keep_their_prefix_and_get_a_port() {
        let urls = Url::parse_list("http://a, http://[::1]:2/apis/v7/").unwrap();
        assert_eq!(urls.iter().map(Url::to_string).collect::<Vec<_>>(), ["http://a:80", "http://[::1]:2/apis/v7"]);
        for text in ["", "a:8081", "http://a,", "https://a", "http://u:p@a", "http://a:65536", "http://a/?b"] {
            assert!(Url::parse_list(text).is_err(), "{text}");
        }
    }

    #[test]
    fn each_bootstrap_host_gives_one_default_url() {
        assert_eq!(Url::defaults("a:9092,[::1]:9092,a:9093"), "http://a:8081,http://[::1]:8081");
    }
}
