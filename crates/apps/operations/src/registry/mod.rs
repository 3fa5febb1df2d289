//! A client for Confluent's schema registry API, which Ottla's registry implements too.

mod decoder;
mod deletion;
mod diff;
mod encoder;
mod error;
mod file;
mod http;
mod import;
mod model;
mod references;
mod security;
mod url;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::{Method, Request, StatusCode, header};
use ottla_client::Admin;
use ottla_schema::limits::excerpt;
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
pub use self::import::{Import, ImportPlan};
pub use self::model::{Definition, Entry, Incompatibility, Reference, SubjectVersion, Verdict, Version, pretty};
pub use self::references::{Unregistered, qualified_subject};
pub use self::security::{CREDENTIALS_SOURCE, Location, PREFIX, SASL_INHERIT, USER_INFO};
use self::security::{Security, connector};
pub use self::url::Url;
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
}

#[derive(Debug)]
enum Transport {
    Http(HttpClient),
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
    /// Returns a client for `urls`. If no URLs are given, it uses the default port on the hosts of `bootstrap_servers`.
    /// `timeout` limits each request.
    pub fn locate(
        urls: Option<&str>,
        bootstrap_servers: &str,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        if let Some(urls) = urls {
            return Self::new(urls, Location::Explicit, properties, timeout);
        }
        let scheme = if connector(properties)?.protocol().uses_tls() { "https" } else { "http" };
        Self::new(&Url::defaults(scheme, bootstrap_servers), Location::Brokers, properties, timeout)
    }

    /// Creates a client for the comma-separated `urls`. `properties` holds both Kafka client and registry settings.
    pub fn new(
        urls: &str,
        location: Location,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        let urls = Url::parse_list(urls)
            .map_err(|why| Error::new(ErrorKind::Invalid, "invalid schema registry URL").why(why))?;
        let security = Security::new(&urls, location, properties)?;
        Ok(Self { transport: Transport::Http(HttpClient::new(urls, security, timeout)), admin: None })
    }

    /// Returns a client for a registry in this process. The registry applies its own timeout.
    #[must_use]
    pub const fn in_process(registry: Box<dyn InProcess>) -> Self {
        Self { transport: Transport::InProcess(registry), admin: None }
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
        use ErrorKind::{NotAuthorized, NotFound, UnexpectedResponse};

        match self.get::<serde_json::Value>("/v1/metadata/id").await {
            Ok(response) => Ok(response["scope"]["clusters"]["kafka-cluster"].as_str().map(str::to_owned)),
            Err(Error { kind: NotAuthorized | NotFound | UnexpectedResponse, .. }) => Ok(None),
            Err(error) => Err(error),
        }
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
    pub async fn register(&mut self, subject: &str, schema: &Definition, normalize: Normalize) -> Result<i32> {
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

    /// Sets the compatibility level of a subject, or the global one. `level` is one of [`LEVELS`], in any case.
    pub async fn set_compatibility(&mut self, subject: Option<&str>, level: &str) -> Result<()> {
        let path = format!("/config{}", subject.map(|subject| format!("/{}", escape(subject))).unwrap_or_default());
        self.put::<de::IgnoredAny>(&path, &json!({ "compatibility": level.to_uppercase() })).await.map(drop)
    }

    /// Sends a GET request. Subjects in `path` must be escaped with [`escape`].
    pub async fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        self.call(Method::GET, path, Bytes::new()).await
    }

    /// Sends a PUT request.
    pub async fn put<T: DeserializeOwned>(&mut self, path: &str, body: &serde_json::Value) -> Result<T> {
        self.call(Method::PUT, path, body.to_string().into()).await
    }

    /// Sends a DELETE request, which is never repeated once it may have been executed.
    pub async fn delete<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        self.call(Method::DELETE, path, Bytes::new()).await
    }

    async fn post<T: DeserializeOwned>(&mut self, path: &str, schema: &Definition) -> Result<T> {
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
        if !response.status.is_success() {
            return Err(rejection(&response));
        }

        serde_json::from_slice(&response.body).map_err(|error| unexpected_response().why(error))
    }
}

impl Transport {
    async fn send(&mut self, method: Method, path: &str, body: Bytes) -> Result<Response> {
        match self {
            Self::Http(client) => client.send(&method, path, &body).await,
            Self::InProcess(registry) => {
                let request =
                    Request::builder().method(method).uri(path).header(header::CONTENT_TYPE, http::MEDIA_TYPE);
                let (status, body) = registry.call(request.body(body).map_err(http::invalid_request)?).await;
                Ok(Response { status, body })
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

/// The error for a response that does not follow the API.
pub fn unexpected_response() -> Error {
    Error::new(ErrorKind::UnexpectedResponse, "the response does not follow the schema registry API")
}

fn query(parameters: &[&str], normalize: Normalize) -> String {
    let mut parameters = parameters.to_vec();
    if normalize == Normalize::Yes {
        parameters.push("normalize=true");
    }
    if parameters.is_empty() { String::new() } else { format!("?{}", parameters.join("&")) }
}

fn rejection(response: &Response) -> Error {
    #[derive(Deserialize)]
    struct Body {
        error_code: u32,
        message: String,
    }

    let status = response.status;
    let body = serde_json::from_slice::<Body>(&response.body);

    // Recognize access errors by status alone, because a proxy in front of the registry may send any body.
    if let Some(error) = access_error(status) {
        return error.why(body.map_or_else(|_| format!("HTTP {status}"), |body| body.message));
    }
    let Ok(Body { error_code, message }) = body else {
        let why = format!("HTTP {status}: {}", excerpt(&String::from_utf8_lossy(&response.body)));
        return unexpected_response().why(why);
    };

    let kind = match (status.as_u16(), error_code) {
        // A plain 404 means an unknown route, as with a wrong path in the URL.
        (404, 404) => return unexpected_response().why(message),
        (404, _) => ErrorKind::NotFound,
        (409, _) => ErrorKind::Incompatible,
        // The mode forbids the operation, or the version is still referenced.
        (_, 42205 | 42206) => ErrorKind::Conflict,
        (400 | 413 | 422, _) => ErrorKind::Invalid,
        (_, 50002) => ErrorKind::TimedOut,
        _ => ErrorKind::Other,
    };
    Error::new(kind, format!("{} (registry error {error_code})", message.trim_end_matches('.')))
}

fn access_error(status: StatusCode) -> Option<Error> {
    match status {
        StatusCode::UNAUTHORIZED => {
            Some(Error::new(ErrorKind::Authentication, "the schema registry requires valid credentials"))
        }
        StatusCode::FORBIDDEN => {
            Some(Error::new(ErrorKind::NotAuthorized, "the schema registry denies this operation to this user"))
        }
        _ => None,
    }
}
