//! The addresses of a registry.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Uri;
use ottla_client::Address;
use percent_encoding::percent_decode_str;

const DEFAULT_PORT: u16 = 8081;
const HTTP_PORT: u16 = 80;
const HTTPS_PORT: u16 = 443;

/// The base URL of one registry server. `Display` omits the credentials.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Url {
    pub(crate) is_https: bool,
    pub(super) credentials: Option<Basic>,
    pub(crate) address: Address,
    /// The path that precedes every request's path. It has no final slash.
    pub(crate) prefix: String,
}

impl Url {
    /// Parses comma-separated URLs. The result is never empty.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        text.split(',').map(|url| Self::parse(url.trim())).collect()
    }

    /// Returns one URL per host in a `bootstrap.servers` list, with the registry's default port.
    pub(super) fn defaults(scheme: &str, bootstrap: &str) -> String {
        let mut urls = Vec::new();
        for address in bootstrap.split(',').map(str::trim) {
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
            let url = format!("{scheme}://{host}:{DEFAULT_PORT}");
            if !urls.contains(&url) {
                urls.push(url);
            }
        }

        urls.join(",")
    }

    /// Returns the value of the `Authorization` header for the credentials in the URL.
    pub(crate) fn authorization(&self) -> Option<&str> {
        self.credentials.as_ref().map(|basic| basic.0.as_str())
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let invalid = || format!("expected a URL such as http://localhost:{DEFAULT_PORT}");
        let uri: Uri = text.parse().map_err(|_| invalid())?;
        let (is_https, default_port) = match uri.scheme_str() {
            Some("http") => (false, HTTP_PORT),
            Some("https") => (true, HTTPS_PORT),
            _ => return Err(invalid()),
        };

        let authority =
            uri.authority().filter(|it| uri.query().is_none() && !it.host().is_empty()).ok_or_else(invalid)?;
        let (credentials, host_and_port) = match authority.as_str().rsplit_once('@') {
            Some((user_info, rest)) => (Some(Basic::new(Vec::from_iter(percent_decode_str(user_info)))), rest),
            None => (None, authority.as_str()),
        };

        let has_port = host_and_port != authority.host();
        let port = if has_port { authority.port_u16().ok_or_else(invalid)? } else { default_port };
        let address = Address { host: authority.host().trim_matches(['[', ']']).into(), port };
        Ok(Self { is_https, credentials, address, prefix: uri.path().trim_end_matches('/').to_owned() })
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", if self.is_https { "https" } else { "http" }, self.address, self.prefix)
    }
}

/// The value of an `Authorization` header for HTTP Basic. `Debug` omits it.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Basic(pub(super) String);

impl Basic {
    /// `user_info` is `USER:PASSWORD`.
    pub(super) fn new(user_info: impl AsRef<[u8]>) -> Self {
        Self(format!("Basic {}", STANDARD.encode(user_info)))
    }
}

impl fmt::Debug for Basic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Basic").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_keep_their_path_prefix_and_get_a_default_port() {
        let urls = Url::parse_list("http://a, http://[::1]:2/apis/v7/").unwrap();
        assert_eq!(urls.iter().map(Url::to_string).collect::<Vec<_>>(), ["http://a:80", "http://[::1]:2/apis/v7"]);
        for text in ["", "a:8081", "http://a,", "ftp://a", "http://a:65536", "http://a/?b"] {
            assert!(Url::parse_list(text).is_err(), "{text}");
        }
    }

    #[test]
    fn credentials_are_decoded_and_never_displayed() {
        let url = Url::parse("https://u:p%40ss@a").unwrap();
        assert_eq!((url.to_string(), url.credentials), ("https://a:443".to_owned(), Some(Basic::new("u:p@ss"))));
    }

    #[test]
    fn each_bootstrap_host_gives_one_default_url() {
        assert_eq!(Url::defaults("http", "a:9092,[::1]:9092,a:9093"), "http://a:8081,http://[::1]:8081");
    }
}
