//! A client for Confluent's schema registry API, which Ottla's registry implements too.

mod http;
mod model;
mod references;
mod security;
mod url;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, StatusCode};
use ottla_schema::limits::excerpt;
use ottla_schema::wire::SchemaKey;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use self::http::{HttpClient, Response};
pub(crate) use self::model::{Definition, Entry, Incompatibility, Reference, SubjectVersion, Verdict, Version};
pub(crate) use self::security::{CREDENTIALS_SOURCE, Location, PREFIX, USER_INFO};
use self::security::{SASL_INHERIT, Security};
pub(crate) use self::url::Url;
use crate::connection::connector;
use crate::context::Context;
use crate::error::{Error, Exit, Result};

/// A client that connects on its first request.
#[derive(Debug)]
pub(crate) struct Registry(HttpClient);

/// Whether the registry sorts the parts of a schema whose order has no meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Normalize {
    Yes,
    /// Leaves the decision to the subject's configuration.
    AsConfigured,
}

impl Registry {
    /// Returns a client for the registry that the user chose. `timeout` limits each request.
    pub(crate) fn locate(cx: &Context, timeout: Duration) -> Result<Self> {
        let connection = cx.connection()?;
        let properties = connection.effective();
        if let Some(urls) = connection.registry() {
            return Self::new(urls, Location::Explicit, &properties, timeout);
        }
        let scheme = if connector(&properties)?.protocol().uses_tls() { "https" } else { "http" };
        Self::new(&Url::defaults(scheme, connection.bootstrap()), Location::Brokers, &properties, timeout)
    }

    /// `urls` is comma-separated. `properties` are those of the Kafka client, together with those of the registry.
    pub(crate) fn new(
        urls: &str,
        location: Location,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        let urls = Url::parse_list(urls).map_err(|why| Error::usage("invalid schema registry URL").why(why))?;
        let security = Security::new(&urls, location, properties)?;
        Ok(Self(HttpClient::new(urls, security, timeout)))
    }

    /// Returns a live version, by default the latest.
    pub(crate) async fn version(&mut self, name: &SubjectVersion) -> Result<Entry> {
        let (subject, version) = (&name.subject, name.version.unwrap_or(Version::Latest));
        let entry = self.get(&format!("/subjects/{}/versions/{version}", escape(subject))).await;
        entry.map_err(|error| error.context(format!("cannot get version {version} of subject \"{subject}\"")))
    }

    /// Returns the numbers of a subject's live versions, in ascending order.
    pub(crate) async fn versions(&mut self, subject: &str) -> Result<Vec<i32>> {
        let versions = self.get(&format!("/subjects/{}/versions", escape(subject))).await;
        versions.map_err(|error| error.context(format!("cannot list the versions of subject \"{subject}\"")))
    }

    /// Returns the schema with an id or a GUID.
    pub(crate) async fn schema(&mut self, key: SchemaKey) -> Result<Entry> {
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
    pub(crate) async fn look_up(&mut self, subject: &str, schema: &Definition, normalize: Normalize) -> Result<Entry> {
        self.post(&format!("/subjects/{}{}", escape(subject), query(&[], normalize)), schema).await
    }

    /// Compares a schema with one version or, without a version, with those that the subject's level demands.
    ///
    /// # Errors
    /// [`Exit::Usage`] if the schema is invalid.
    pub(crate) async fn check(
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
            // A verbose check reports an invalid schema as incompatible. A plain check fails instead.
            self.post::<Verdict>(&format!("{path}{}", query(&[], normalize)), schema).await?;
        }
        Ok(verdict)
    }

    pub(crate) async fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        self.call(Method::GET, path, Bytes::new()).await
    }

    pub(crate) async fn put<T: DeserializeOwned>(&mut self, path: &str, body: &serde_json::Value) -> Result<T> {
        self.call(Method::PUT, path, body.to_string().into()).await
    }

    pub(crate) async fn delete<T: DeserializeOwned>(&mut self, path: &str) -> Result<T> {
        self.call(Method::DELETE, path, Bytes::new()).await
    }

    async fn post<T: DeserializeOwned>(&mut self, path: &str, schema: &Definition) -> Result<T> {
        let body = json!(schema).to_string();
        self.call(Method::POST, path, body.into()).await
    }

    async fn call<T: DeserializeOwned>(&mut self, method: Method, path: &str, body: Bytes) -> Result<T> {
        let response = Box::pin(self.0.send(&method, path, &body)).await?;
        if !response.status.is_success() {
            return Err(rejection(&response));
        }
        serde_json::from_slice(&response.body).map_err(|error| unexpected_response().why(error))
    }
}

/// Escapes a subject for use in a path or a query.
pub(crate) fn escape(subject: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(subject, ESCAPED).to_string()
}

/// Turns [`Exit::NotFound`] into `None`.
pub(crate) fn if_found<T>(result: Result<T>) -> Result<Option<T>> {
    result.map(Some).or_else(|error| if error.exit() == Exit::NotFound { Ok(None) } else { Err(error) })
}

/// The error for a response that does not follow the API.
pub(crate) fn unexpected_response() -> Error {
    Error::new(Exit::Failure, "the response is not that of a schema registry").hint("check the URL of --registry")
}

fn query(parameters: &[&str], normalize: Normalize) -> String {
    let mut parameters = parameters.to_vec();
    parameters.extend((normalize == Normalize::Yes).then_some("normalize=true"));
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
    // A proxy in front of the registry may send these in any format.
    if let Some(error) = access_error(status) {
        return error.why(body.map_or_else(|_| format!("HTTP {status}"), |body| body.message));
    }
    let Ok(Body { error_code, message }) = body else {
        let why = format!("HTTP {status}: {}", excerpt(&String::from_utf8_lossy(&response.body)));
        return unexpected_response().why(why);
    };
    let exit = match (status.as_u16(), error_code) {
        // A plain 404 means an unknown route, as with a wrong path in the URL.
        (404, 404) => return unexpected_response().why(message),
        (404, _) => Exit::NotFound,
        (409, _) => Exit::CheckFailed,
        // The mode forbids the operation, or the version is still referenced.
        (_, 42205 | 42206) => Exit::Conflict,
        (400 | 413 | 422, _) => Exit::Usage,
        (_, 50002) => Exit::TimedOut,
        _ => Exit::Failure,
    };
    Error::new(exit, format!("{} (registry error {error_code})", message.trim_end_matches('.')))
}

fn access_error(status: StatusCode) -> Option<Error> {
    match status {
        StatusCode::UNAUTHORIZED => Some(
            Error::new(Exit::Authentication, "the schema registry requires valid credentials")
                .hint(format!("set {USER_INFO}=USER:PASSWORD"))
                .hint(format!("set {CREDENTIALS_SOURCE}={SASL_INHERIT} to use the login of the Kafka connection")),
        ),
        StatusCode::FORBIDDEN => Some(
            Error::new(Exit::NotAuthorized, "the schema registry denies this operation to this user")
                .hint("Ottla's registry uses the cluster's ACLs, which `ottla acl check` explains"),
        ),
        _ => None,
    }
}
