//! A minimal HTTP client that sends one request per connection.

use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use super::Client;

pub(crate) const JSON: &str = "Content-Type: application/json";

/// The status, the head and the body.
pub(crate) type Response = (u16, String, String);

pub(crate) fn get(address: SocketAddr, path: &str, headers: &[&str]) -> Response {
    exchange(Client::connect(address).stream, &format!("GET {path}"), headers, "").expect("a complete response")
}

/// Sends a request, and reads until the connection closes. Returns `None` if the response is missing or incomplete.
pub(crate) fn exchange(mut stream: impl Read + Write, line: &str, headers: &[&str], body: &str) -> Option<Response> {
    // A node may respond and reset the connection before it has read the body, so an I/O error is not a failure.
    let _ = write_request(&mut stream, line, headers, body);
    let mut response = Vec::new();
    let is_closed = stream.read_to_end(&mut response).is_ok();
    let (head, body) = str::from_utf8(&response).ok()?.split_once("\r\n\r\n")?;
    let is_complete = match head.lines().find_map(|header| header.strip_prefix("content-length: ")) {
        Some(length) => length.parse() == Ok(body.len()),
        None => is_closed || body.ends_with("0\r\n\r\n"),
    };
    is_complete.then(|| (status(head), head.to_owned(), body.to_owned()))
}

/// Sends a request, and waits only for the status. Returns the status and the open connection.
pub(crate) fn open(address: SocketAddr, line: &str, headers: &[&str], body: &str) -> (u16, TcpStream) {
    let mut stream = Client::connect(address).stream;
    write_request(&mut stream, line, headers, body).unwrap();
    (status(&BufReader::new(&stream).lines().next().unwrap().unwrap()), stream)
}

/// `line` is a method and a path, and ends with `HTTP/1.0` to select that version. An HTTP/1.0 request has no default
/// `Host` header, and its response is never chunked.
fn write_request(stream: &mut impl Write, line: &str, headers: &[&str], body: &str) -> io::Result<()> {
    let unless_set = |name: &str, value: &str| {
        if headers.iter().any(|it| it.starts_with(name)) { String::new() } else { format!("{name} {value}\r\n") }
    };
    let start = if line.ends_with("HTTP/1.0") {
        format!("{line}\r\n")
    } else {
        format!("{line} HTTP/1.1\r\n{}Connection: close\r\n", unless_set("Host:", "localhost"))
    };
    let length = unless_set("Content-Length:", &body.len().to_string());
    let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    stream.write_all(format!("{start}{length}{headers}\r\n{body}").as_bytes())
}

fn status(head: &str) -> u16 {
    head.split(' ').nth(1).unwrap().parse().unwrap()
}
