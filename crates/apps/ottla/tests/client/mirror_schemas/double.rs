//! Imitates the reads of other schema registries, from their source code and documentation.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use axum::Json;
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};

/// Stands for `apicurio.ccompat.max-subjects`, whose default is 1,000.
const APICURIO_SUBJECTS: usize = 20;
const APICURIO_VERSIONS: usize = 500;
/// Stands for `subject.search.default.limit` and `subject.search.max.limit`, which an operator has lowered.
const CONFLUENT_SUBJECTS: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Product {
    /// Pages the subjects, lists only the oldest versions, and reports the global mode for a subject without one.
    Apicurio,
    /// Pages the subjects, and ignores a limit above its own.
    Confluent,
    /// Ignores paging, as Redpanda does, and always reports `READWRITE`.
    Karapace,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Version {
    pub(super) number: i32,
    pub(super) id: i32,
    pub(super) is_deleted: bool,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) subjects: BTreeMap<String, Vec<Version>>,
    pub(super) modes: BTreeMap<String, &'static str>,
    pub(super) is_frozen: bool,
    /// The ids that resolve, although the registry shows no version with them.
    pub(super) unlisted_ids: Vec<i32>,
    /// The statuses of the next responses. As in Confluent Cloud, a 429 has `Retry-After`.
    pub(super) rejections: VecDeque<u16>,
    pub(super) request_times: Vec<Instant>,
}

pub(super) struct Double {
    pub(super) url: String,
    pub(super) state: Arc<Mutex<State>>,
    runtime: Option<Runtime>,
}

impl Double {
    /// The subject `sN-value` has one version, with the id N.
    pub(super) fn start(product: Product, subjects: i32) -> Self {
        let subjects =
            (1..=subjects).map(|id| (format!("s{id}-value"), vec![Version { number: 1, id, is_deleted: false }]));
        let state = Arc::new(Mutex::new(State { subjects: subjects.collect(), ..State::default() }));

        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());

        let shared = Arc::clone(&state);
        let router = axum::Router::new().fallback(async move |uri: Uri| shared.lock().respond(product, &uri));
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        runtime.spawn(async { axum::serve(tokio::net::TcpListener::from_std(listener)?, router).await });
        Self { url, state, runtime: Some(runtime) }
    }
}

impl Drop for Double {
    fn drop(&mut self) {
        // An asynchronous test must not wait for it.
        self.runtime.take().unwrap().shutdown_background();
    }
}

impl State {
    fn respond(&mut self, product: Product, uri: &Uri) -> Response {
        self.request_times.push(Instant::now());
        match self.rejections.pop_front() {
            Some(429) => return ([(header::RETRY_AFTER, "1")], error(429, 42901, "Too many requests")).into_response(),
            Some(status) => return error(status, status.into(), "Rejected"),
            None => {}
        }

        let path = Vec::from_iter(uri.path().split('/').skip(1));
        let query = serde_urlencoded::from_str(uri.query().unwrap_or_default()).unwrap();
        match self.read(product, &path, &query) {
            Some(body) => Json(body).into_response(),
            None => error(404, 40401, "Not found"),
        }
    }

    fn read(&self, product: Product, path: &[&str], query: &BTreeMap<String, String>) -> Option<Value> {
        let versions = |subject: &str| {
            let versions = self.subjects.get(subject).into_iter().flatten();
            versions.filter(|version| !version.is_deleted || query.contains_key("deleted"))
        };
        let global_mode = if self.is_frozen { "READONLY" } else { "READWRITE" };

        Some(match *path {
            ["subjects"] => self.list_subjects(product, query),
            ["subjects", subject, "versions"] => {
                let limit = if product == Product::Apicurio { APICURIO_VERSIONS } else { usize::MAX };
                versions(subject).next()?;
                versions(subject).take(limit).map(|version| version.number).collect()
            }
            ["subjects", subject, "versions", number] => {
                let version = versions(subject).rfind(|it| number == "latest" || number == it.number.to_string())?;
                json!({ "subject": subject, "version": version.number, "id": version.id, "schema": schema(version.id) })
            }
            ["schemas", "ids", id] => {
                let listed = self.subjects.values().flatten().map(|version| version.id);
                let id = listed.chain(self.unlisted_ids.iter().copied()).find(|it| it.to_string() == id)?;
                json!({ "schema": schema(id) })
            }
            ["config"] => json!({ "compatibilityLevel": "BACKWARD" }),
            ["mode", ..] if product == Product::Karapace => json!({ "mode": "READWRITE" }),
            ["mode"] => json!({ "mode": global_mode }),
            ["mode", subject] => {
                let inherited = (product == Product::Apicurio).then_some(global_mode);
                json!({ "mode": self.modes.get(subject).copied().or(inherited)? })
            }
            _ => return None,
        })
    }

    fn list_subjects(&self, product: Product, query: &BTreeMap<String, String>) -> Value {
        let number = |name: &str| query.get(name).map(|text| text.parse::<usize>().unwrap());
        let offset = number("offset").unwrap_or(0);
        let (offset, limit) = match product {
            Product::Apicurio => (offset, number("limit").unwrap_or(APICURIO_SUBJECTS)),
            Product::Confluent => (offset, number("limit").unwrap_or(usize::MAX).min(CONFLUENT_SUBJECTS)),
            Product::Karapace => (0, usize::MAX),
        };
        self.subjects.keys().skip(offset).take(limit).cloned().collect()
    }
}

fn schema(id: i32) -> String {
    let field = json!({ "name": format!("field{id}"), "type": "int", "default": 0 });
    json!({ "type": "record", "name": "Order", "fields": [field] }).to_string()
}

fn error(status: u16, code: u32, message: &str) -> Response {
    (StatusCode::from_u16(status).unwrap(), Json(json!({ "error_code": code, "message": message }))).into_response()
}
