//! The API's errors.

use std::fmt;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use ottla_client::{Error as ClientError, ErrorCode, ProduceError};
use ottla_operations::failure::{self, Failure, Rejection};
use ottla_operations::plan::OutOfDate;
use ottla_operations::text::abbreviate;
use ottla_operations::{registry, rest};
use ottla_server::http::Json;
use schemars::JsonSchema;
use serde::Serialize;

pub(super) type Result<T, E = ApiError> = std::result::Result<T, E>;

/// Why a request has failed.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(super) struct ApiError {
    pub(super) code: Code,
    /// What failed, and why.
    message: String,
    /// What to try.
    hints: Vec<String>,
    /// Whether `message` already names the missing permission.
    #[serde(skip)]
    names_permission: bool,
}

/// The body of an error response.
#[derive(Serialize, JsonSchema)]
pub(super) struct ErrorResponse {
    error: ApiError,
}

/// The class of an error, which determines the HTTP status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Code {
    Invalid,
    Forbidden,
    /// The visitor is neither authenticated nor local.
    LocalOnly,
    NotFound,
    Conflict,
    ConfirmationRequired,
    /// The plan of a dry run no longer applies. Nothing was changed.
    OutOfDate,
    /// A limit of the console is reached.
    Busy,
    /// The cluster lacks the feature, or it is not configured.
    Unsupported,
    Failed,
    Unavailable,
    /// A change may still take effect.
    TimedOut,
}

impl ApiError {
    /// `message` starts in lower case and has no full stop.
    pub(super) fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), hints: Vec::new(), names_permission: false }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::new(Code::Invalid, message)
    }

    pub(super) fn missing_permission(permission: impl fmt::Display) -> Self {
        Self { names_permission: true, ..Self::new(Code::Forbidden, format!("this needs {permission}")) }
    }

    pub(super) fn no_controller(message: String) -> Self {
        Self::new(Code::Unavailable, message).hint("start a majority of the voters")
    }

    pub(super) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// If this is a denial, names the missing permission, which brokers do not report.
    pub(super) fn needs(mut self, permission: impl fmt::Display) -> Self {
        if self.code == Code::Forbidden && !self.names_permission {
            self.message = format!("this needs {permission}: {}", self.message);
            self.names_permission = true;
        }
        self
    }
}

/// Applies [`ApiError::needs`] to a result.
pub(super) trait Needs<T> {
    fn needs(self, permission: &str) -> Result<T>;
}

impl<T, E: Into<ApiError>> Needs<T> for Result<T, E> {
    fn needs(self, permission: &str) -> Result<T> {
        self.map_err(|error| error.into().needs(permission))
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = match self.code {
            Code::Invalid => StatusCode::BAD_REQUEST,
            Code::Forbidden | Code::LocalOnly => StatusCode::FORBIDDEN,
            Code::NotFound => StatusCode::NOT_FOUND,
            Code::Conflict => StatusCode::CONFLICT,
            Code::ConfirmationRequired => StatusCode::PRECONDITION_REQUIRED,
            Code::OutOfDate => StatusCode::PRECONDITION_FAILED,
            Code::Busy => StatusCode::TOO_MANY_REQUESTS,
            Code::Unsupported => StatusCode::NOT_IMPLEMENTED,
            Code::Failed => StatusCode::BAD_GATEWAY,
            Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Code::TimedOut => StatusCode::GATEWAY_TIMEOUT,
        };
        (status, Json(ErrorResponse { error: self })).into_response()
    }
}

impl From<Failure> for Code {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Invalid => Self::Invalid,
            Failure::NotFound => Self::NotFound,
            Failure::TimedOut => Self::TimedOut,
            Failure::Unreachable => Self::Unavailable,
            Failure::NotAuthorized => Self::Forbidden,
            Failure::Conflict | Failure::Unsafe => Self::Conflict,
            Failure::Unsupported => Self::Unsupported,
            // Do not map an authentication failure to HTTP 401, because the browser would then prompt again for a
            // password that the node has just accepted.
            Failure::Authentication | Failure::Other => Self::Failed,
        }
    }
}

impl From<ClientError> for ApiError {
    #[allow(clippy::wildcard_enum_match_arm, reason = "the other errors are classified by their error code")]
    fn from(error: ClientError) -> Self {
        let code = match &error {
            ClientError::Connection(_) | ClientError::Unresponsive { .. } => Code::Unavailable,
            ClientError::Config(_) | ClientError::InvalidArgument(_) => Code::Invalid,
            ClientError::TimedOut { .. }
            | ClientError::Produce { cause: ProduceError::Expired { .. } | ProduceError::MetadataTimeout, .. } => {
                Code::TimedOut
            }
            // Do not report a policy violation as a missing permission, because no ACL would resolve it.
            other if other.code() == Some(ErrorCode::PolicyViolation) => Code::Invalid,
            other => other.code().map_or(Failure::Other, Failure::from).into(),
        };
        Self::new(code, error.to_string())
    }
}

impl From<OutOfDate> for ApiError {
    fn from(error: OutOfDate) -> Self {
        Self::new(Code::OutOfDate, error.to_string())
    }
}

impl From<Rejection> for ApiError {
    fn from(rejection: Rejection) -> Self {
        failure::Error::from(rejection).into()
    }
}

impl From<failure::Error> for ApiError {
    fn from(error: failure::Error) -> Self {
        let Rejection { failure, message, why, hint, .. } = match error {
            failure::Error::Client(error) => return error.into(),
            failure::Error::Rejected(rejection) => *rejection,
        };
        let message = why.into_iter().fold(message, |message, why| format!("{message}: {why}"));
        Self { hints: Vec::from_iter(hint), ..Self::new(failure.into(), message) }
    }
}

/// Succeeds if a change has succeeded for every item. Otherwise returns the first error.
pub(super) fn all_succeeded<K: fmt::Display, T, E: Into<ApiError>>(
    results: impl IntoIterator<Item = (K, Result<T, E>)>,
) -> Result<()> {
    let results = Vec::from_iter(results);
    let total = results.len();
    let (items, errors): (Vec<_>, Vec<_>) =
        results.into_iter().filter_map(|(item, it)| Some((item, it.err()?))).unzip();
    let Some(error) = errors.into_iter().next().map(E::into) else { return Ok(()) };

    let hint = format!("the change failed for {}, and was applied to the others", abbreviate(&items));
    Err(if items.len() < total { error.hint(hint) } else { error })
}

impl From<registry::Error> for ApiError {
    fn from(error: registry::Error) -> Self {
        use registry::ErrorKind as Kind;

        let code = match error.kind {
            Kind::Invalid => Code::Invalid,
            Kind::NotFound => Code::NotFound,
            Kind::Incompatible | Kind::Conflict => Code::Conflict,
            Kind::Unreachable => Code::Unavailable,
            Kind::WrongCluster => {
                let hint = "start the console with --registry URL, to name this cluster's registry";
                return Self::new(Code::Unavailable, error.to_string()).hint(hint);
            }
            Kind::TimedOut => Code::TimedOut,
            Kind::NotAuthorized => Code::Forbidden,
            Kind::Tls | Kind::Authentication | Kind::UnexpectedResponse | Kind::Mismatch | Kind::Other => Code::Failed,
        };
        Self::new(code, error.to_string())
    }
}

impl From<rest::Error> for ApiError {
    fn from(error: rest::Error) -> Self {
        Self::new(error.failure.into(), error.message)
    }
}
