//! Turns a registry's response into a value or an error.

use hyper::StatusCode;
use ottla_schema::limits::excerpt;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{Error, ErrorKind, Result};
use crate::http::Response;

pub(super) fn parse<T: DeserializeOwned>(response: &Response) -> Result<T> {
    if !response.status.is_success() {
        return Err(rejection(response));
    }

    serde_json::from_slice(&response.body).map_err(|error| unexpected_response().why(error))
}

/// The error for a response that does not follow the API.
pub fn unexpected_response() -> Error {
    Error::new(ErrorKind::UnexpectedResponse, "the response does not follow the schema registry API")
}

pub(super) fn rejection(response: &Response) -> Error {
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
