//! Serves the web page: one HTML document for all routes, and its assets.

mod bundle;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};

use crate::docs;

pub use bundle::Bundle;

/// The precompressed encodings in order of preference, with their file extensions.
const ENCODINGS: [(&str, &str); 2] = [("br", "br"), ("gzip", "gz")];
/// Files in this directory have a content hash in their name, so they can be cached forever.
const IMMUTABLE: &str = "assets/";

/// Handles `GET` for any path that matches no other route.
pub(crate) async fn serve(State(bundle): State<Bundle>, uri: Uri, headers: HeaderMap) -> Response {
    let path = uri.path().strip_prefix('/').unwrap_or_default();
    // The manual has no route of its own, so that the node lets in whoever may load the sign-in form.
    if let Some(name) = docs::name_in(path) {
        return docs::serve(name, &uri, relative_root(path)).await;
    }

    if is_route(path) {
        return ([(header::CACHE_CONTROL, "no-cache")], document(&bundle, path)).into_response();
    }
    file(&bundle, path, &headers).unwrap_or_else(|| (StatusCode::NOT_FOUND, "Not found.\n").into_response())
}

/// Returns the page served at `/` when the explorer is disabled.
pub(crate) fn disabled() -> Html<String> {
    notice("./", "The explorer is switched off: the node was started with <code>--no-explorer</code>.")
}

/// Returns whether a path looks like one of the page's routes. If the path has the right shape but its slug is unknown,
/// the page shows the error.
fn is_route(path: &str) -> bool {
    let names: Vec<&str> = path.strip_suffix('/').unwrap_or(path).split('/').collect();
    match names[..] {
        ["" | "explore" | "learn"] => true,
        [
            "topics" | "groups" | "clients" | "events" | "brokers" | "transactions" | "schemas" | "security"
            | "connect" | "topology",
            ..,
        ] => true,
        ["explore" | "learn", slug] | ["explore", "run" | "challenges", slug] => {
            slug.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        }
        _ => false,
    }
}

/// Returns `index.html` with a relative `<base>`, so that the page works under any proxy prefix.
fn document(bundle: &Bundle, path: &str) -> Html<String> {
    let base = relative_root(path);

    let Some(index) = bundle.file(bundle::INDEX) else {
        return notice(
            &base,
            "The node is running, but it was built without the web pages. To get them, install Node.js 26 or later, \
             and <a href=\"docs/start/install#without-nodejs\">build Ottla again</a> without \
             <code>SKIP_OTTLA_WEB</code>. A debug build needs <code>cargo xtask web</code> instead.",
        );
    };

    Html(String::from_utf8_lossy(&index).replacen(r#"<base href="/""#, &format!(r#"<base href="{base}""#), 1))
}

/// Returns the URL of the console's root, relative to the page at `path`.
fn relative_root(path: &str) -> String {
    match path.matches('/').count() {
        0 => "./".to_owned(),
        depth => "../".repeat(depth),
    }
}

fn notice(base: &str, html: &str) -> Html<String> {
    Html(format!(include_str!("notice.html"), base = base, notice = html))
}

fn file(bundle: &Bundle, path: &str, request: &HeaderMap) -> Option<Response> {
    let accepted = request.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let compressed =
        ENCODINGS.into_iter().filter(|(encoding, _)| accepts(accepted, encoding)).find_map(|(encoding, extension)| {
            Some((Some([(header::CONTENT_ENCODING, encoding)]), bundle.file(&format!("{path}.{extension}"))?))
        });
    let (encoding, content) = compressed.or_else(|| Some((None, bundle.file(path)?)))?;

    let caching = if path.starts_with(IMMUTABLE) { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = [
        (header::CONTENT_TYPE, mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream")),
        (header::CACHE_CONTROL, caching),
        (header::VARY, "accept-encoding"),
    ];
    Some((headers, encoding, content).into_response())
}

/// Returns whether `Accept-Encoding` lists `encoding` with a weight above 0.
fn accepts(accepted: &str, encoding: &str) -> bool {
    accepted.split(',').any(|item| {
        let (name, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case(encoding) && weight.is_some_and(|weight| weight > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_bundle_serves_build_instructions() {
        let Html(text) = document(&Bundle::Dir("/nowhere".into()), "explore/groups");
        assert!(text.contains("docs/start/install") && text.contains(r#"<base href="../""#), "{text}");
    }
}
