//! A client for the REST API of a Kafka Connect worker.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use ottla_collections::OrdMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::registry::escape;
use crate::rest::{Error, Method, Server};

/// A Connect worker. Any worker can serve requests for its whole cluster. This type is parsed from the
/// URL of a [`Server`].
#[derive(Debug, Clone)]
pub struct Worker(Server);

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

        let all: OrdMap<String, Expanded> =
            self.0.json(Method::GET, "/connectors?expand=status", Bytes::new(), timeout).await?;
        let connector = |Reported { name, r#type, connector: status, tasks }| Connector { name, r#type, status, tasks };
        Ok(all.into_values().map(|it| connector(it.status)).collect())
    }

    /// Starts an action. The worker completes it in the background.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::connectors`], and also if the connector or the task does not exist.
    pub(crate) async fn control(&self, name: &str, action: Action, timeout: Duration) -> Result<(), Error> {
        // Reject names that would make the URL path point to another resource.
        if matches!(name, "" | "." | "..") {
            return Err(self.0.error(Failure::Invalid, format!("invalid connector name \"{name}\"")));
        }

        let (method, path) = match action {
            Action::Pause => (Method::PUT, "pause".to_owned()),
            Action::Resume => (Method::PUT, "resume".to_owned()),
            Action::Restart(None) => (Method::POST, "restart?includeTasks=true".to_owned()),
            Action::Restart(Some(task)) => (Method::POST, format!("tasks/{task}/restart")),
        };
        self.0.call(method, &format!("/connectors/{}/{path}", escape(name)), Bytes::new(), timeout).await.map(drop)
    }
}

impl FromStr for Worker {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Server::new("Connect worker", text).map(Self)
    }
}

impl fmt::Display for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
