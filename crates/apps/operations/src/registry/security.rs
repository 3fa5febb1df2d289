//! TLS and authentication settings for connections to a registry. The properties have Confluent's names.

use std::collections::BTreeMap;

use ottla_client::transport::Connector;

use super::url::Basic;
use super::{Error, ErrorKind, Result, Url};

/// The property that holds `USER:PASSWORD` for the registry.
pub const USER_INFO: &str = "basic.auth.user.info";
/// The property that selects the credentials: `URL`, `USER_INFO` or [`SASL_INHERIT`].
pub const CREDENTIALS_SOURCE: &str = "basic.auth.credentials.source";
/// The value of [`CREDENTIALS_SOURCE`] that reuses the credentials of the Kafka connection.
pub const SASL_INHERIT: &str = "SASL_INHERIT";
/// The prefix of the `ssl.*` properties that apply only to the registry.
pub const PREFIX: &str = "schema.registry.";

/// Where the URLs of a registry come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Location {
    /// The registry runs on the brokers' hosts, so by default it receives the credentials of the Kafka connection.
    Brokers,
    /// The user supplied the URLs. The registry may belong to a third party, so it receives the Kafka credentials only
    /// if the user opts in.
    Explicit,
}

#[derive(Debug)]
pub(super) struct Security {
    /// Has TLS settings if any URL uses https.
    pub(super) transport: Connector,
    source: Source,
    /// The Kafka connection, if its login is used.
    kafka: Connector,
}

#[derive(Debug, PartialEq, Eq)]
enum Source {
    Url,
    UserInfo(Basic),
    Kafka,
}

impl Security {
    pub(super) fn new(urls: &[Url], location: Location, properties: &BTreeMap<String, String>) -> Result<Self> {
        let source = source(urls, location, properties)?;
        let kafka = if source == Source::Kafka { connector(properties)? } else { Connector::default() };

        let transport = if urls.iter().any(|url| url.is_https) {
            let mut tls = tls_properties(properties, location, &source);
            tls.insert("security.protocol".to_owned(), "SSL".to_owned());
            connector(&tls)?
        } else {
            Connector::default()
        };
        Ok(Self { transport, source, kafka })
    }

    /// Returns the value of the `Authorization` header for a request to `url`.
    pub(super) async fn authorization(&self, url: &Url) -> Result<Option<String>> {
        match &self.source {
            Source::Url => Ok(url.credentials.clone().map(|basic| basic.0)),
            Source::UserInfo(basic) => Ok(Some(basic.0.clone())),
            Source::Kafka => self.kafka.http_authorization().await.map_err(|why| {
                Error::new(ErrorKind::Authentication, "cannot obtain a token for the schema registry").why(why)
            }),
        }
    }
}

pub(super) fn connector(properties: &BTreeMap<String, String>) -> Result<Connector> {
    Connector::from_properties(properties)
        .map_err(|why| Error::new(ErrorKind::Invalid, "invalid security settings").why(why))
}

fn source(urls: &[Url], location: Location, properties: &BTreeMap<String, String>) -> Result<Source> {
    let value = |key: &str| properties.get(key).filter(|value| !value.is_empty());
    let user_info = || match value(USER_INFO) {
        Some(user_info) if user_info.contains(':') => Ok(Source::UserInfo(Basic::new(user_info))),
        Some(_) | None => Err(Error::new(ErrorKind::Invalid, format!("{USER_INFO} must be USER:PASSWORD"))),
    };

    let mechanism = value("sasl.mechanism").or_else(|| value("sasl.mechanisms"));
    let uses_scram = mechanism.is_some_and(|name| name.trim().to_ascii_uppercase().starts_with("SCRAM"));
    match value(CREDENTIALS_SOURCE).map(|name| name.trim().to_ascii_uppercase()).as_deref() {
        Some("URL") => Ok(Source::Url),
        Some("USER_INFO") => user_info(),
        Some(SASL_INHERIT) => Ok(Source::Kafka),
        Some(_) => Err(Error::new(
            ErrorKind::Invalid,
            format!("{CREDENTIALS_SOURCE} must be URL, USER_INFO or {SASL_INHERIT}"),
        )),
        None if urls.iter().any(|url| url.credentials.is_some()) => Ok(Source::Url),
        None if value(USER_INFO).is_some() => user_info(),
        // SCRAM never sends the password, but HTTP Basic does. So by default, do not reuse a SCRAM password over plain
        // HTTP.
        None if uses_scram && !urls.iter().all(|url| url.is_https) => Ok(Source::Url),
        None if location == Location::Brokers => Ok(Source::Kafka),
        None => Ok(Source::Url),
    }
}

/// Returns the registry's own `ssl.*` properties or, if it has none, those of the Kafka connection. If the registry
/// must not receive the Kafka credentials, only the trusted certificates are inherited, because a client certificate is
/// a credential too.
fn tls_properties(all: &BTreeMap<String, String>, location: Location, source: &Source) -> BTreeMap<String, String> {
    let own = all.iter().filter_map(|(key, value)| Some((key.strip_prefix(PREFIX)?.to_owned(), value.clone())));
    let own: BTreeMap<_, _> = own.filter(|(key, _)| key.starts_with("ssl.")).collect();
    if !own.is_empty() {
        return own;
    }

    let is_entitled = location == Location::Brokers || *source == Source::Kafka;
    let prefixes: &[&str] = if is_entitled { &["ssl."] } else { &["ssl.truststore.", "ssl.ca."] };
    let mut shared = all.clone();
    shared.retain(|key, _| prefixes.iter().any(|prefix| key.starts_with(prefix)));
    shared
}

#[cfg(test)]
mod tests {
    use super::*;

    fn properties(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn explicit_registry_gets_the_kafka_login_only_on_request() {
        let source = |location, pairs: &[(&str, &str)]| source(&[], location, &properties(pairs)).ok();
        assert_eq!(source(Location::Brokers, &[]), Some(Source::Kafka));
        assert_eq!(source(Location::Explicit, &[]), Some(Source::Url));
        assert_eq!(source(Location::Explicit, &[(CREDENTIALS_SOURCE, SASL_INHERIT)]), Some(Source::Kafka));
        let basic = Basic("Basic YTpi".to_owned());
        assert_eq!(source(Location::Brokers, &[(USER_INFO, "a:b")]), Some(Source::UserInfo(basic)));
        assert_eq!(source(Location::Brokers, &[(CREDENTIALS_SOURCE, "USER_INFO")]), None);
        let http = Url::parse_list("http://a:8081").unwrap();
        let scram = [("sasl.mechanism", "SCRAM-SHA-512")];
        assert_eq!(super::source(&http, Location::Brokers, &properties(&scram)).ok(), Some(Source::Url));
    }

    #[test]
    fn explicit_registry_gets_the_client_certificate_only_on_request() {
        let mut all = properties(&[("ssl.keystore.location", "k"), ("ssl.truststore.location", "t")]);
        let values = |all: &BTreeMap<String, String>, source| {
            tls_properties(all, Location::Explicit, &source).into_values().collect::<String>()
        };
        assert_eq!([values(&all, Source::Url), values(&all, Source::Kafka)], ["t", "kt"]);
        all.insert("schema.registry.ssl.truststore.location".to_owned(), "r".to_owned());
        assert_eq!(values(&all, Source::Kafka), "r");
    }
}
