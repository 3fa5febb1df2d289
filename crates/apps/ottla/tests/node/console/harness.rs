//! A client for the console's API.

use std::io::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::process::TEST_TIMEOUT;

pub(crate) const CSRF: &str = "X-Ottla-Console: 1";

/// The console at an address. Paths are relative to `/api/v1/console/`.
#[derive(Clone, Copy)]
pub(crate) struct Console(pub(crate) SocketAddr);

impl Console {
    /// Sends a POST if there is a body, and a GET otherwise. A response that is not JSON is returned as a string.
    pub(crate) fn send(self, path: &str, headers: &[&str], body: Option<&Value>) -> (u16, Value) {
        let (method, body) = body.map_or(("GET", String::new()), |body| ("POST", body.to_string()));
        let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
        // Use HTTP/1.0, so that the response is never chunked.
        let head = format!("{method} /api/v1/console/{path} HTTP/1.0\r\n{headers}Content-Length: {}", body.len());
        let mut stream = TcpStream::connect(self.0).unwrap();
        stream.set_read_timeout(Some(TEST_TIMEOUT)).unwrap();
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).unwrap();
        let response = std::io::read_to_string(stream).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), serde_json::from_str(body).unwrap_or_else(|_| body.into()))
    }

    #[track_caller]
    pub(crate) fn get(self, path: &str) -> Value {
        let (status, response) = self.send(path, &[], None);
        assert_eq!(status, 200, "{path}: {response}");
        response
    }

    #[track_caller]
    pub(crate) fn post(self, path: &str, body: &Value) -> Value {
        let (status, response) = self.send(path, &[CSRF], Some(body));
        assert_eq!(status, 200, "{path}: {response}");
        response
    }

    /// Returns the `code` of the error with which a POST fails, or null.
    pub(crate) fn rejection(self, path: &str, body: &Value) -> Value {
        self.send(path, &[CSRF], Some(body)).1["error"]["code"].clone()
    }

    /// Polls until a response, which may be an error, meets `condition`.
    #[track_caller]
    pub(crate) fn until(self, path: &str, mut condition: impl FnMut(&Value) -> bool) -> Value {
        let deadline = Instant::now() + TEST_TIMEOUT;
        loop {
            let (_, response) = self.send(path, &[], None);
            if condition(&response) {
                return response;
            }
            assert!(Instant::now() < deadline, "{path}: {response}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

/// Returns the first item of `list` whose `field` is `value`, or null.
pub(crate) fn item<'a>(list: &'a Value, field: &str, value: &str) -> &'a Value {
    list.as_array().into_iter().flatten().find(|it| it[field] == value).unwrap_or(&Value::Null)
}
