//! The secret that keeps the other accounts on the machine out of `ottla console`.
//!
//! The page keeps it in the storage of its origin. A cookie would not do, because a browser sends that to every port of
//! the host, including those of the other accounts.

use std::io;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use ottla_server::http::{OPENAPI_PATH, page_key};
use subtle::ConstantTimeEq as _;

const CHALLENGE: &str = r#"Bearer realm="ottla console""#;
const MESSAGE: &str = "This request needs the token in the URL that `ottla console` has printed\n";

/// The token of one run of `ottla console`.
pub struct Token {
    secret: String,
    is_required: bool,
}

/// An extension of a request that has presented the token.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HasToken;

impl Token {
    /// Generates a token. Unless it `is_required`, visitors without it get the anonymous access.
    ///
    /// # Errors
    /// Fails if the operating system has no source of randomness.
    pub fn generate(is_required: bool) -> io::Result<Self> {
        Ok(Self { secret: secret()?, is_required })
    }

    /// Returns the URL that lets its visitor in. The token is in the fragment, which browsers send to nobody.
    #[must_use]
    pub fn url(&self, origin: &str) -> String {
        format!("{origin}/#token={}", self.secret)
    }

    fn is_in(&self, request: &Parts) -> bool {
        let mut presented = page_key(request).into_iter().chain(bearer_token(request));
        presented.any(|token| token.as_bytes().ct_eq(self.secret.as_bytes()).into())
    }
}

/// Returns a text that nobody can guess.
pub(crate) fn secret() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(format!("{:032x}", u128::from_ne_bytes(bytes)))
}

/// Middleware that requires the token for the API. The page's files are the same for everyone, and need none.
pub(crate) async fn check(State(token): State<Arc<Token>>, request: Request, next: Next) -> Response {
    let (mut head, body) = request.into_parts();
    let path = head.uri.path();
    let is_public = !path.starts_with("/api/") || path == OPENAPI_PATH;

    if token.is_in(&head) {
        head.extensions.insert(HasToken);
    } else if token.is_required && !is_public {
        return (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, CHALLENGE)], MESSAGE).into_response();
    }
    next.run(Request::from_parts(head, body)).await
}

fn bearer_token(request: &Parts) -> Option<&str> {
    let (scheme, token) = request.headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("Bearer").then_some(token.trim())
}
