//! The errors of the REST API.

use std::fmt;

use ottla_schema::limits::excerpt;

use crate::Response;
use crate::subject::SubjectName;

/// Confluent's `error_code` values. The first three digits are the HTTP status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Code {
    BadRequest = 400,
    NoRoute = 404,
    MethodNotAllowed = 405,
    BodyTooLarge = 413,
    UnsupportedMediaType = 415,
    InvalidBody = 422,
    Forbidden = 40301,
    SubjectNotFound = 40401,
    VersionNotFound = 40402,
    SchemaNotFound = 40403,
    SubjectSoftDeleted = 40404,
    SubjectNotSoftDeleted = 40405,
    VersionSoftDeleted = 40406,
    VersionNotSoftDeleted = 40407,
    ConfigNotFound = 40408,
    ModeNotFound = 40409,
    Incompatible = 40901,
    InvalidSchema = 42201,
    InvalidVersion = 42202,
    InvalidLevel = 42203,
    InvalidMode = 42204,
    NotPermitted = 42205,
    StillReferenced = 42206,
    InvalidSubject = 42208,
    RecordTooLarge = 42209,
    InvalidRuleSet = 42210,
    ContextNotEmpty = 42211,
}

impl Code {
    /// Returns an error with this code.
    pub(crate) fn with(self, message: impl Into<String>) -> ApiError {
        ApiError { code: self, message: message.into() }
    }
}

/// The reason why a request is rejected.
#[derive(Debug, Clone)]
pub(crate) struct ApiError {
    pub(crate) code: Code,
    pub(crate) message: String,
}

pub(crate) type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    pub(crate) fn subject_not_found(subject: &SubjectName) -> Self {
        Code::SubjectNotFound.with(format!("Subject '{subject}' not found."))
    }

    pub(crate) fn version_not_found(version: i32) -> Self {
        Code::VersionNotFound.with(format!("Version {version} not found."))
    }

    pub(crate) fn invalid_schema(reason: impl fmt::Display) -> Self {
        Code::InvalidSchema.with(format!("Invalid schema: {reason}"))
    }

    /// Returns an error about the untrusted `value` of a parameter or field.
    pub(crate) fn invalid_value(code: Code, name: &str, value: &str, expected: &str) -> Self {
        code.with(format!("Invalid {name} '{}'. Use {expected}.", excerpt(value)))
    }

    /// Returns an error about a parameter or field that is not among those `known` to the operation.
    pub(crate) fn unsupported(code: Code, role: &str, name: &str, known: &[&str]) -> Self {
        let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
        code.with(format!("The {role} '{}' is not supported here. Supported {role}s: {known}.", excerpt(name)))
    }

    pub(crate) fn malformed_body(error: &serde_json::Error) -> Self {
        Code::BadRequest.with(format!("Malformed request body: {}", excerpt(&error.to_string())))
    }

    pub(crate) fn to_response(&self) -> Response {
        Response::error(self.code as u32, &self.message)
    }
}
