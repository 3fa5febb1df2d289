//! A client for Confluent's schema registry API, which Ottla's registry implements too.

mod decoder;
mod deletion;
mod diff;
mod encoder;
mod error;
mod file;
mod http;
mod import;
mod listing;
mod model;
mod owner;
mod references;
mod response;
mod security;
mod source;
mod url;
mod used;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hyper::{Method, Request, StatusCode, header};
use ottla_client::Admin;
use ottla_schema::wire::SchemaKey;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::{self, DeserializeOwned};
use serde_json::json;

pub use self::decoder::{Decoder, Field};
pub use self::deletion::Deletion;
pub use self::diff::{ChangeTag, diff_lines};
pub use self::encoder::Encoder;
pub use self::error::{Error, ErrorKind, Result};
pub use self::file::{format_of, parse_format, read_schema_file};
use self::http::HttpClient;
pub use self::import::{Import, ImportPlan, Unresolved};
pub use self::model::{Definition, Entry, Incompatibility, Reference, SubjectVersion, Verdict, Version, pretty};
pub use self::owner::Brokers;
use self::owner::Owner;
pub use self::references::{Unregistered, qualified_subject};
pub use self::response::unexpected_response;
use self::security::connector;
pub use self::security::{CREDENTIALS_SOURCE, Location, PREFIX, SASL_INHERIT, USER_INFO};
use self::source::Pacer;
pub use self::url::Url;
pub use self::used::UsedSchemas;
use crate::http::Response;
use crate::responsive::registry_outage;

/// The compatibility levels.
pub const LEVELS: [&str; 7] =
    ["backward", "backward_transitive", "forward", "forward_transitive", "full", "full_transitive", "none"];

/// A client that connects on its first request. A call fails if no server responds or the registry rejects it;
/// [`ErrorKind`] lists the reasons.
#[derive(Debug)]
pub struct Registry {
    transport: Transport,
    /// See [`Self::abandoning_in_outage`].
    admin: Option<Admin>,
    /// Set for the source of an [`Import`].
    pacer: Option<Pacer>,
}

#[derive(Debug)]
enum Transport {
    Http(Box<HttpClient>),
    InProcess(Box<dyn InProcess>),
}

/// A registry that runs in this process, and so needs no connection.
pub trait InProcess: std::fmt::Debug + Send + Sync {
    /// Handles a request of the REST API, and returns the status and the body of the response.
    fn call(&self, request: Request<Bytes>) -> BoxFuture<'_, (StatusCode, Bytes)>;
}

/// Whether the registry sorts the parts of a schema whose order has no meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Normalize {
    /// Always sorts them.
    Yes,
    /// Leaves the decision to the subject's configuration.
    AsConfigured,
}

impl Registry {
    /// Returns a client for `urls`. Without URLs, it tries the default port on the hosts of `bootstrap_servers`, and
    /// uses only a server that belongs to the cluster of `brokers`. If another has that port, it tries the ports that
    /// the brokers have configured, and then fails with [`ErrorKind::WrongCluster`]. `timeout` limits each request.
    pub fn locate(
        urls: Option<&str>,
        bootstrap_servers: &str,
        brokers: Brokers,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        if let Some(urls) = urls {
            return Self::new(urls, Location::Explicit, properties, timeout);
        }

        let scheme = if connector(properties)?.protocol().uses_tls() { "https" } else { "http" };
        let guessed = Url::defaults(scheme, bootstrap_servers);
        let client = HttpClient::new(&guessed, Location::Brokers, properties, timeout)?;
        Ok(Self {
            transport: Transport::Http(Box::new(client.owned_by(Owner::new(brokers)))),
            admin: None,
            pacer: None,
        })
    }

    /// Creates a client for the comma-separated `urls`. `properties` holds both Kafka client and registry settings.
    pub fn new(
        urls: &str,
        location: Location,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        let client = HttpClient::new(urls, location, properties, timeout)?;
        Ok(Self { transport: Transport::Http(Box::new(client)), admin: None, pacer: None })
    }

    /// Returns a client for a registry in this process. The registry applies its own timeout.
    #[must_use]
    pub const fn in_process(registry: Box<dyn InProcess>) -> Self {
        Self { transport: Transport::InProcess(registry), admin: None, pacer: None }
    }

    /// Returns a client whose requests fail with [`ErrorKind::TimedOut`] as soon as `admin` finds a
    /// [`registry_outage`]. Do not use it for changes, because an abandoned request may still take effect.
    #[must_use]
    pub fn abandoning_in_outage(self, admin: Admin) -> Self {
        Self { admin: Some(admin), ..self }
    }

    /// Sends all further requests to the server that responded most recently. Returns its URL, or `None` for a registry
    /// in this process.
    pub fn pin_server(&mut self) -> Option<&Url> {
        match &mut self.transport {
            Transport::Http(client) => Some(client.pin_server()),
            Transport::InProcess(_) => None,
        }
    }

    /// Returns the id of the Kafka cluster that stores the schemas, or `None` if the server does not reveal it.
    pub async fn cluster_id(&mut self) -> Result<Option<String>> {
        owner::named_cluster(self.get(owner::PATH).await)
    }

    /// Returns a live version, by default the latest.
    pub async fn version(&mut self, name: &SubjectVersion) -> Result<Entry> {
        let subject = &name.subject;
        let version = name.version.unwrap_or(Version::Latest);
        let entry = self.get(&format!("/subjects/{}/versions/{version}", escape(subject))).await;
        entry.map_err(|error| error.context(format!("cannot get version {version} of subject \"{subject}\"")))
    }

    /// Returns the numbers of a subject's live versions, in ascending order.
    pub async fn versions(&mut self, subject: &str) -> Result<Vec<i32>> {
        let versions = self.get(&format!("/subjects/{}/versions", escape(subject))).await;
        versions.map_err(|error| error.context(format!("cannot list the versions of subject \"{subject}\"")))
    }

    /// Returns the schema with an id or a GUID.
    pub async fn schema(&mut self, key: SchemaKey) -> Result<Entry> {
        let (path, id) = match key {
            SchemaKey::Id(id) => (format!("/schemas/ids/{id}"), Some(id)),
            SchemaKey::Guid(guid) => (format!("/schemas/guids/{guid}"), None),
        };

        let entry = self.get::<Entry>(&path).await;
        let entry = entry.map_err(|error| error.context(format!("cannot get the schema with {key}")))?;
        Ok(Entry { id: id.or(entry.id), ..entry })
    }

    /// Registers a schema, unless the subject already has it, and returns its id.
    pub(crate) async fn register(&mut self, subject: &str, schema: &Definition, normalize: Normalize) -> Result<i32> {
        #[derive(Deserialize)]
        struct Registered {
            id: i32,
        }

        let path = format!("/subjects/{}/versions{}", escape(subject), query(&[], normalize));
        let registered = self.post::<Registered>(&path, schema).await;
        Ok(registered.map_err(|error| error.context(format!("cannot register under subject \"{subject}\"")))?.id)
    }

    /// Returns the version of `subject` that is identical to `schema`.
    pub async fn look_up(&mut self, subject: &str, schema: &Definition, normalize: Normalize) -> Result<Entry> {
        self.post(&format!("/subjects/{}{}", escape(subject), query(&[], normalize)), schema).await
    }

    /// Checks a schema's compatibility with one version. If no version is given, the subject's compatibility level
    /// determines which versions are checked.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] if the schema is invalid.
    pub async fn check(
        &mut self,
        against: &SubjectVersion,
        schema: &Definition,
        normalize: Normalize,
    ) -> Result<Verdict> {
        let version = against.version.map(|version| format!("/{version}")).unwrap_or_default();
        let path = format!("/compatibility/subjects/{}/versions{version}", escape(&against.subject));
        let explained = format!("{path}{}", query(&["verbose=true", "explain=true"], normalize));
        let verdict: Verdict = self.post(&explained, schema).await?;
        if !verdict.is_compatible && verdict.incompatibilities.is_empty() {
            // A verbose check reports an invalid schema as merely incompatible. Repeat the check without `verbose`, so
            // that an invalid schema returns an error.
            self.post::<Verdict>(&format!("{path}{}", query(&[], normalize)), schema).await?;
        }

        Ok(verdict)
    }

    /// Returns the compatibility level that is in effect for a subject, if the registry reports one.
    pub async fn compatibility(&mut self, subject: &str) -> Result<Option<String>> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Config {
            compatibility_level: Option<String>,
        }

        let config = self.get::<Config>(&format!("/config/{}?defaultToGlobal=true", escape(subject))).await;
        Ok(if_found(config)?.and_then(|config| config.compatibility_level))
    }

    /// Sets the compatibility level of a subject, or the global one. `level` is one of [`LEVELS`], in any case.
    pub(crate) async fn set_compatibility(&mut self, subject: Option<&str>, level: &str) -> Result<()> {
        let path = format!("/config{}", subject.map(|subject| format!("/{}", escape(subject))).unwrap_or_default());
        self.put::<de::IgnoredAny>(&path, &json!({ "compatibility": level.to_uppercase() })).await.map(drop)
    }

    /// Sends a GET request. Subjects in `path` must be escaped with [`escape`].
    pub async fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        if let (Some(pacer), Transport::Http(client)) = (&mut self.pacer, &mut self.transport) {
            let response = pacer.get(client, path).boxed().await;
            return response
                .and_then(|response| response::parse(&response))
                .map_err(|error| source::name(error, client));
        }
        self.call(Method::GET, path, Bytes::new()).await
    }

    /// Sends a PUT request.
    pub(crate) async fn put<T: DeserializeOwned>(&mut self, path: &str, body: &serde_json::Value) -> Result<T> {
        self.call(Method::PUT, path, body.to_string().into()).await
    }

    /// Sends a DELETE request, which is never repeated once it may have been executed.
    pub(crate) async fn delete<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        self.call(Method::DELETE, path, Bytes::new()).await
    }

    /// Sends a POST request with a schema.
    pub(crate) async fn post<T: DeserializeOwned>(&mut self, path: &str, schema: &Definition) -> Result<T> {
        let body = json!(schema).to_string();
        self.call(Method::POST, path, body.into()).await
    }

    async fn call<T: DeserializeOwned>(&mut self, method: Method, path: &str, body: Bytes) -> Result<T> {
        let response = tokio::select! {
            response = Box::pin(self.transport.send(method, path, body)) => response?,
            message = Box::pin(registry_outage(async { self.admin.clone() })) => {
                return Err(Error::new(ErrorKind::TimedOut, message));
            }
        };
        response::parse(&response)
    }
}

impl Transport {
    async fn send(&mut self, method: Method, path: &str, body: Bytes) -> Result<Response> {
        match self {
            // With its type, this future would take the callers' futures beyond the compiler's recursion limit.
            Self::Http(client) => client.send(&method, path, &body).boxed().await,
            Self::InProcess(registry) => {
                let request =
                    Request::builder().method(method).uri(path).header(header::CONTENT_TYPE, http::MEDIA_TYPE);
                let (status, body) = registry.call(request.body(body).map_err(http::invalid_request)?).await;
                Ok(Response { status, body, retry_after: None })
            }
        }
    }
}

/// Escapes a subject for use in a path or a query.
pub fn escape(subject: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    // A URL cannot have these segments, so use the name that is qualified with the default context.
    if matches!(subject, "." | "..") {
        return escape(&format!(":.:{subject}"));
    }
    utf8_percent_encode(subject, ESCAPED).to_string()
}

/// Turns [`ErrorKind::NotFound`] into `None`.
pub fn if_found<T>(result: Result<T>) -> Result<Option<T>> {
    result.map(Some).or_else(|error| if error.kind == ErrorKind::NotFound { Ok(None) } else { Err(error) })
}

fn query(parameters: &[&str], normalize: Normalize) -> String {
    let mut parameters = parameters.to_vec();
    if normalize == Normalize::Yes {
        parameters.push("normalize=true");
    }
    if parameters.is_empty() { String::new() } else { format!("?{}", parameters.join("&")) }
}
