//! A registry on an in-memory log, and builders for request bodies.

use std::collections::BTreeMap;

use ottla_registry::{Change, HttpRequest, NodeSettings, Request, Response, State};
use serde_json::{Value, json};

pub(crate) const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
pub(crate) const TIMESTAMP_MS: i64 = 1_700_000_000_000;

/// The key and value of a record in `_schemas`.
pub(crate) type Record = (String, Option<String>);

/// A log and the state that results from it.
#[derive(Default)]
pub(crate) struct Registry {
    pub(crate) log: Vec<Record>,
    pub(crate) state: State,
    pub(crate) node: NodeSettings,
}

impl Registry {
    /// Returns a registry that accepts any change to a schema.
    pub(crate) fn unchecked() -> Self {
        let mut registry = Self::default();
        registry.set_level("/config", "NONE");
        registry
    }

    /// Serves a request as a node does, and checks what must hold for every request.
    pub(crate) fn serve(&mut self, http: &HttpRequest<'_>) -> Response {
        let request = match Request::parse(http) {
            Ok(request) => request,
            Err(response) => return response,
        };
        let decision = request.handle_as(&self.state, &self.node, None);
        if let Some(immediate) = request.respond_immediately(&self.state) {
            assert_eq!((immediate.status, &immediate.body), (decision.response.status, &decision.response.body));
            assert_eq!(immediate.content_type, decision.response.content_type);
            assert!(decision.records.is_empty(), "an immediate response skipped a write");
        }
        assert!(decision.response.status == 200 || decision.records.is_empty(), "a rejected request wrote records");
        for record in decision.records {
            self.state.apply(Change::decode(&record.key, record.value.as_deref(), TIMESTAMP_MS).unwrap());
            let text = |bytes| String::from_utf8(bytes).unwrap();
            self.log.push((text(record.key), record.value.map(text)));
        }
        decision.response
    }

    /// Sends a request such as `GET /subjects?deleted=true`.
    pub(crate) fn send(&mut self, line: &str, body: &str) -> Response {
        self.serve(&http(line, body))
    }

    /// Returns the body of a successful response, or the `error_code`.
    pub(crate) fn call(&mut self, line: &str, body: &Value) -> Result<Value, i64> {
        let response = self.send(line, &if body.is_null() { String::new() } else { body.to_string() });
        let body = parse(&response.body);
        if response.status == 200 {
            return Ok(body);
        }
        assert!(body["message"].as_str().is_some_and(|message| !message.is_empty()), "{line}: {body}");
        assert!(body["error_code"].to_string().starts_with(&response.status.to_string()), "{line}: {body}");
        Err(body["error_code"].as_i64().unwrap())
    }

    pub(crate) fn get(&mut self, path: &str) -> Result<Value, i64> {
        self.call(&format!("GET {path}"), &Value::Null)
    }

    pub(crate) fn post(&mut self, path: &str, body: &Value) -> Result<Value, i64> {
        self.call(&format!("POST {path}"), body)
    }

    pub(crate) fn put(&mut self, path: &str, body: &Value) -> Result<Value, i64> {
        self.call(&format!("PUT {path}"), body)
    }

    pub(crate) fn delete(&mut self, path: &str) -> Result<Value, i64> {
        self.call(&format!("DELETE {path}"), &Value::Null)
    }

    /// Registers a schema and returns its id.
    pub(crate) fn register(&mut self, subject: &str, body: &Value) -> Result<i64, i64> {
        self.post(&format!("/subjects/{subject}/versions"), body).map(|entry| entry["id"].as_i64().unwrap())
    }

    pub(crate) fn set_level(&mut self, path: &str, level: &str) {
        self.put(path, &json!({"compatibility": level})).unwrap();
    }

    pub(crate) fn set_mode(&mut self, path: &str, mode: &str) -> Result<Value, i64> {
        self.put(path, &json!({"mode": mode}))
    }

    /// Deletes a subject or version, first softly and then permanently.
    pub(crate) fn purge(&mut self, path: &str) {
        self.delete(path).unwrap();
        self.delete(&format!("{path}?permanent=true")).unwrap();
    }

    /// Appends a record from another writer. As on a node, a record whose key cannot be decoded is skipped.
    pub(crate) fn append(&mut self, key: &str, value: Option<&str>) {
        if let Ok(change) = Change::decode(key.as_bytes(), value.map(str::as_bytes), TIMESTAMP_MS) {
            self.state.apply(change);
        }
        self.log.push((key.to_owned(), value.map(str::to_owned)));
    }

    /// Appends a version from another writer. `value` is a request body.
    pub(crate) fn append_version(&mut self, subject: &str, version: i32, id: i32, value: Value) {
        let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#);
        self.append(&key, Some(&with(value, "id", json!(id)).to_string()));
    }

    /// Compacts the first `count` records, and rebuilds the state from the log.
    pub(crate) fn compact(&mut self, count: usize, tombstones: Tombstones) {
        let log = std::mem::take(self).log;
        let latest: BTreeMap<_, _> = log.iter().take(count).enumerate().map(|(at, (key, _))| (key, at)).collect();
        for (at, (key, value)) in log.iter().enumerate() {
            if at >= count || (latest[key] == at && (value.is_some() || tombstones == Tombstones::Keep)) {
                self.append(key, value.as_deref());
            }
        }
    }
}

/// What compaction does with tombstones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tombstones {
    Keep,
    Expire,
}

pub(crate) fn http<'a>(line: &'a str, body: &'a str) -> HttpRequest<'a> {
    let (method, target) = line.split_once(' ').unwrap();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    HttpRequest { method, path, query, content_type: Some(MEDIA_TYPE), accept: None, body: body.as_bytes() }
}

pub(crate) fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

pub(crate) fn schema(format: &str, text: &str) -> Value {
    json!({"schemaType": format, "schema": text})
}

pub(crate) fn avro(text: &str) -> Value {
    json!({"schema": text})
}

/// Returns a request for an Avro primitive type.
pub(crate) fn primitive(name: &str) -> Value {
    avro(&format!("\"{name}\""))
}

/// Returns a request for an Avro record with a comma-separated list of fields.
pub(crate) fn record(name: &str, fields: &str) -> Value {
    avro(&format!(r#"{{"type":"record","name":"{name}","fields":[{fields}]}}"#))
}

/// Adds a field to a request.
pub(crate) fn with(mut request: Value, field: &str, value: Value) -> Value {
    request[field] = value;
    request
}

/// Returns a request for an Avro record that uses the type `target`, from the subject of the same name.
pub(crate) fn referrer(name: &str, target: &str, version: i32) -> Value {
    let references = json!([{"name": target, "subject": target, "version": version}]);
    with(record(name, &format!(r#"{{"name":"f","type":"{target}"}}"#)), "references", references)
}
