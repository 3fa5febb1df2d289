//! A client for the REST API of a Kafka Connect worker.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, Request, header};
use ottla_client::transport::Connector as Transport;
use ottla_client::transport::http::{self, Response};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::registry::http::RESPONSE_BYTES_MAX;
use crate::registry::{Url, escape};

/// A Connect worker. Any worker can serve requests for its whole cluster. This type is parsed from a URL that may
/// contain credentials, which `Display` and `Debug` omit. An `https:` worker is verified with the system's root
/// certificates.
#[derive(Debug, Clone)]
pub struct Worker {
    url: Url,
    transport: Transport,
}

/// A connector and its tasks.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Connector {
    /// The connector's name.
    pub name: String,
    /// `source` or `sink`.
    pub r#type: String,
    /// The status of the connector itself, which keeps running when its tasks fail.
    #[serde(flatten)]
    pub status: Status,
    /// Its tasks.
    pub tasks: Vec<Task>,
}

/// A task of a connector.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Task {
    /// The task's number, from 0.
    pub id: u32,
    /// Its status.
    #[serde(flatten)]
    pub status: Status,
}

/// The status of a connector or a task.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Status {
    /// Such as `RUNNING`, `PAUSED` or `FAILED`.
    pub state: String,
    /// The address of the worker that runs it.
    pub worker_id: Option<String>,
    /// The stack trace of a failure, which may quote records.
    pub trace: Option<String>,
}

/// A change to the state of a connector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Pauses the connector and its tasks.
    Pause,
    /// Resumes them.
    Resume,
    /// Restarts the given task. With `None`, restarts the connector and all its tasks (KIP-745).
    Restart(Option<u32>),
}

/// Why a call to a worker has failed.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The class of the error.
    pub failure: Failure,
    /// Names the worker and the cause.
    pub message: String,
}

/// A connector as the worker reports it.
#[derive(Deserialize)]
struct Reported {
    name: String,
    r#type: String,
    connector: Status,
    tasks: Vec<Task>,
}

impl Worker {
    /// Lists the connectors, sorted by name (KIP-465).
    ///
    /// # Errors
    /// Fails if the worker rejects the request, or does not respond within `timeout`.
    pub async fn connectors(&self, timeout: Duration) -> Result<Vec<Connector>, Error> {
        #[derive(Deserialize)]
        struct Expanded {
            status: Reported,
        }
        let all: BTreeMap<String, Expanded> = self.get("/connectors?expand=status", timeout).await?;
        let connector = |Reported { name, r#type, connector: status, tasks }| Connector { name, r#type, status, tasks };
        Ok(all.into_values().map(|it| connector(it.status)).collect())
    }

    /// Starts an action. The worker completes it in the background.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::connectors`], and also if the connector or the task does not exist.
    pub async fn control(&self, name: &str, action: Action, timeout: Duration) -> Result<(), Error> {
        // Reject names that would make the URL path point to another resource.
        if matches!(name, "" | "." | "..") {
            return Err(self.error(Failure::Invalid, format!("invalid connector name \"{name}\"")));
        }
        let (method, path) = match action {
            Action::Pause => (Method::PUT, "pause".to_owned()),
            Action::Resume => (Method::PUT, "resume".to_owned()),
            Action::Restart(None) => (Method::POST, "restart?includeTasks=true".to_owned()),
            Action::Restart(Some(task)) => (Method::POST, format!("tasks/{task}/restart")),
        };
        self.call(method, &format!("/connectors/{}/{path}", escape(name)), timeout).await.map(drop)
    }

    async fn get<T: DeserializeOwned>(&self, path: &str, timeout: Duration) -> Result<T, Error> {
        let body = self.call(Method::GET, path, timeout).await?;
        serde_json::from_slice(&body)
            .map_err(|error| self.error(Failure::Other, format!("sent an unexpected response: {error}")))
    }

    async fn call(&self, method: Method, path: &str, timeout: Duration) -> Result<Bytes, Error> {
        #[derive(Deserialize)]
        struct Rejection {
            message: String,
        }
        let Response { status, body } = tokio::time::timeout(timeout, Box::pin(self.send(method, path)))
            .await
            .map_err(|_| self.error(Failure::TimedOut, "did not respond in time"))?
            .map_err(|reason| self.error(Failure::Unreachable, format!("is not reachable: {reason}")))?;
        let failure = match status.as_u16() {
            200..300 => return Ok(body),
            401 => Failure::Authentication,
            403 => Failure::NotAuthorized,
            404 => Failure::NotFound,
            409 => Failure::Conflict,
            _ => Failure::Other,
        };
        let reason = serde_json::from_slice::<Rejection>(&body).map_or_else(|_| status.to_string(), |it| it.message);
        Err(self.error(failure, format!("rejected the request: {reason}")))
    }

    async fn send(&self, method: Method, path: &str) -> Result<Response, String> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url.prefix))
            .header(header::HOST, self.url.address.to_string())
            .header(header::CONTENT_TYPE, "application/json");
        if let Some(authorization) = self.url.authorization() {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        let request = request.body(Bytes::new()).map_err(|error| error.to_string())?;
        let sender = http::connect(&self.url.address, self.transport.tls().map(|tls| &**tls)).await;
        http::exchange(&mut sender.map_err(|error| error.to_string())?, request, RESPONSE_BYTES_MAX).await
    }

    fn error(&self, failure: Failure, predicate: impl fmt::Display) -> Error {
        Error { failure, message: format!("the Connect worker at {self} {predicate}") }
    }
}

impl FromStr for Worker {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let url = Url::parse(text.trim()).map_err(|_| "expected a URL such as http://localhost:8083")?;
        let properties = url.is_https.then(|| ("security.protocol".to_owned(), "SSL".to_owned())).into_iter().collect();
        Ok(Self { url, transport: Transport::from_properties(&properties).map_err(|error| error.message)? })
    }
}

impl fmt::Display for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.url.fmt(f)
    }
}
