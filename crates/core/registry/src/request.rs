//! Turns an HTTP request into an operation of the REST API.

mod body;
mod operation;
mod parameters;
mod query;
mod route;

pub(crate) use self::operation::{
    Operation, SchemaView, SubjectOperation, Submission, TagChange, TagEdits, VersionSelector,
};
pub(crate) use self::parameters::Parameter;
pub(crate) use self::query::Query;
use crate::error::{ApiResult, Code};
use crate::response::{REGISTRY_JSON, Response};

/// The maximum size of a request body.
pub const MAX_BODY_BYTES: usize = 4 << 20;

const PLAIN_JSON: &str = "application/json";
const BODY_TYPES: [&str; 4] =
    [REGISTRY_JSON, "application/vnd.schemaregistry+json", PLAIN_JSON, "application/octet-stream"];

/// The parts of an HTTP request that the registry reads.
#[derive(Debug, Clone, Copy)]
pub struct HttpRequest<'a> {
    /// The method, in upper case.
    pub method: &'a str,
    /// The path, still percent-encoded.
    pub path: &'a str,
    /// The query string, without the `?`.
    pub query: &'a str,
    /// The `Content-Type` header.
    pub content_type: Option<&'a str>,
    /// The `Accept` header.
    pub accept: Option<&'a str>,
    /// The body, which is empty if there is none.
    pub body: &'a [u8],
}

/// A well-formed request.
#[derive(Debug)]
pub struct Request {
    pub(crate) operation: Operation,
    pub(crate) query: Query,
    /// The media type of the response.
    pub(crate) content_type: &'static str,
}

impl Request {
    /// Routes a request and decodes its parameters and body. Does not parse the schema in the body.
    ///
    /// # Errors
    /// The response to a request that is invalid regardless of the state.
    pub fn parse(http: &HttpRequest<'_>) -> Result<Self, Response> {
        let content_type = response_type(http.accept);
        match check_body(http).and_then(|()| route::parse(http)) {
            Ok((operation, query)) => Ok(Self { operation, query, content_type }),
            Err(error) => Err(Response { content_type, ..error.to_response() }),
        }
    }
}

fn check_body(http: &HttpRequest<'_>) -> ApiResult<()> {
    if http.body.len() > MAX_BODY_BYTES {
        return Err(Code::BodyTooLarge.with(format!("The request body is larger than {MAX_BODY_BYTES} bytes.")));
    }

    let given = http.content_type.map_or("", media_type);
    let is_supported = given.is_empty() || BODY_TYPES.iter().any(|known| known.eq_ignore_ascii_case(given));
    if matches!(http.method, "POST" | "PUT") && !is_supported {
        return Err(Code::UnsupportedMediaType.with(format!("Unsupported Content-Type. Use {REGISTRY_JSON}.")));
    }

    Ok(())
}

fn response_type(accept: Option<&str>) -> &'static str {
    let accepts = |wanted: &str| accept.unwrap_or("").split(',').any(|it| media_type(it).eq_ignore_ascii_case(wanted));
    if accepts(PLAIN_JSON) && !accepts(REGISTRY_JSON) { PLAIN_JSON } else { REGISTRY_JSON }
}

/// Removes the parameters, such as a charset.
fn media_type(header: &str) -> &str {
    header.split_once(';').map_or(header, |(media_type, _)| media_type).trim()
}
