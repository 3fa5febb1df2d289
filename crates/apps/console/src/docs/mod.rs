//! Serves the manual at `/docs`. The node renders these pages itself, so they also work without the web bundle.

mod view;

use axum::http::{StatusCode, Uri, header};
use axum::response::{Html, IntoResponse as _, Response};
use ottla_manual::{File, FileKind, Manual, NotFound};
use serde::Deserialize;
use tokio::sync::Semaphore;

use view::View;

/// How many sections a search lists.
const MAX_HITS: usize = 30;
/// The figures have their styles inline. Unlike a page, they may load and run nothing.
const FIGURE_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; sandbox";

/// The manual needs no login, so its readers together get at most one thread.
static RENDERING: Semaphore = Semaphore::const_new(1);

#[derive(Debug, Default, Deserialize)]
struct Params {
    /// The words to search for.
    #[serde(default)]
    q: String,
}

/// Returns the name that follows `docs/`, if `path` belongs to the manual. `path` has no leading slash.
pub(crate) fn name_in(path: &str) -> Option<&str> {
    if path == "docs" { Some("") } else { path.strip_prefix("docs/") }
}

/// Responds with a file of the manual, or with the results of a search. `root` is the relative URL of the console.
pub(crate) async fn serve(name: &str, uri: &Uri, root: String) -> Response {
    let Params { q: query } = serde_urlencoded::from_str(uri.query().unwrap_or_default()).unwrap_or_default();
    let name = name.to_owned();

    let permit = RENDERING.acquire().await.expect("the semaphore is never closed");
    let rendering = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        respond(&name, query.trim(), &root)
    });

    match rendering.await {
        Ok(response) => ([(header::CACHE_CONTROL, "no-cache")], response).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

fn respond(name: &str, query: &str, root: &str) -> Response {
    match name {
        "icon.svg" => return with_type("image/svg+xml", include_str!("icon.svg")),
        "manual.css" => return with_type("text/css", include_str!("manual.css")),
        "manual.js" => return with_type("text/javascript", include_str!("manual.js")),
        _ => {}
    }

    let manual = Manual::load();
    let view = View { manual: &manual, root };
    if !query.is_empty() {
        return Html(view.results(query, &manual.search(query, MAX_HITS))).into_response();
    }

    let candidates = match manual.find(name) {
        Ok(found) => return file(&view, found.file),
        Err(NotFound::Unknown { similar: files, .. } | NotFound::Ambiguous { candidates: files, .. }) => files,
        Err(NotFound::NoSection { file, .. }) => vec![file],
    };
    (StatusCode::NOT_FOUND, Html(view.not_found(&candidates))).into_response()
}

fn file(view: &View<'_>, file: &File) -> Response {
    match file.kind() {
        FileKind::Page => Html(view.page(file)).into_response(),
        FileKind::Verbatim => with_type("text/plain; charset=utf-8", file.bytes().to_vec()),
        FileKind::Image => {
            let content_type = mime_guess::from_path(file.name()).first_raw().unwrap_or("application/octet-stream");
            let policy = [(header::CONTENT_SECURITY_POLICY, FIGURE_POLICY)];
            (policy, with_type(content_type, file.bytes().to_vec())).into_response()
        }
    }
}

fn with_type(content_type: &'static str, body: impl Into<axum::body::Body>) -> Response {
    ([(header::CONTENT_TYPE, content_type)], body.into()).into_response()
}
