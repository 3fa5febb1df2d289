//! Why a command or a request has failed.

use std::fmt;

use ottla_collections::OrdMap;
use ottla_extension::mirror::MirrorId;
use ottla_protocol::ErrorCode;
use ottla_text::shell::Command;

/// The result of a command or a request.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// One of the two clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Side {
    /// The cluster that is read.
    Source,
    /// The cluster that has the copy.
    Destination,
}

/// Why a command or a request has failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A request got an error, or no response.
    #[error("{side}: {}", message.as_deref().unwrap_or(code.name()))]
    Request {
        /// The cluster.
        side: Side,
        /// The error, or the closest one if there was no response.
        code: ErrorCode,
        /// The explanation, if there is more to say than the code.
        message: Option<String>,
    },
    /// The destination has no mirror with this name.
    #[error("there is no mirror {0}")]
    NotFound(String),
    /// Another process writes to the mirror now.
    #[error("another process has taken over the mirror")]
    Fenced,
    /// A newer release has saved the mirror's state.
    #[error(
        "the state of the mirror {name} has version {version}, which this release cannot read; use the release that \
         has written it"
    )]
    UnknownStateVersion {
        /// The name of the mirror.
        name: String,
        /// The version of the state's format.
        version: u32,
    },
    /// The state of the mirror with this name cannot be decoded.
    #[error(
        "the state of the mirror {name} is damaged; to copy again, run `{delete}`, and delete the mirror's hidden \
         topics too",
        name = .0,
        delete = Command::new("topic delete").arg(MirrorId::new(.0).state_topic())
    )]
    DamagedState(String),
    /// The command must not continue, for each of these reasons.
    #[error("{}", .0.join("; "))]
    Blocked(Vec<String>),
}

impl Error {
    pub(crate) fn blocked(reason: impl Into<String>) -> Self {
        Self::Blocked(vec![reason.into()])
    }

    pub(crate) const fn code(&self) -> Option<ErrorCode> {
        if let Self::Request { code, .. } = self { Some(*code) } else { None }
    }

    pub(crate) fn is_retriable(&self) -> bool {
        // A client reports the second for a broker that has left the metadata.
        self.code().is_some_and(|code| code.is_retriable() || code == ErrorCode::BrokerNotAvailable)
    }
}

impl Side {
    pub(crate) const fn error(self, code: ErrorCode) -> Error {
        Error::Request { side: self, code, message: None }
    }

    /// Attributes the error of a call to this cluster.
    pub(crate) fn own<T>(self, result: ottla_admin::Result<T>) -> Result<T> {
        result.map_err(|error| {
            if let ottla_admin::Error::Broker { code, message } = error {
                let message = message.map(|text| text.trim_end_matches('.').to_owned());
                return Error::Request { side: self, code, message };
            }

            let closest =
                if error.is_retriable() { ErrorCode::NetworkException } else { ErrorCode::SaslAuthenticationFailed };
            Error::Request { side: self, code: error.code().unwrap_or(closest), message: Some(error.to_string()) }
        })
    }

    /// Like [`Self::own`], for each item of a call.
    pub(crate) fn own_each<K: Ord, V>(self, results: ottla_admin::Results<K, V>) -> OrdMap<K, Result<V>> {
        results.into_iter().map(|(item, result)| (item, self.own(result))).collect()
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Source => "the source",
            Self::Destination => "the destination",
        })
    }
}
