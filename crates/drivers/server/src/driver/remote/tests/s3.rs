//! As much of S3 as a bucket needs, behind a link that all connections share.
//!
//! It follows Amazon's API reference, and has never been compared with the service. It checks no signatures, and has
//! no DeleteObjects, like some compatible stores.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use ottla_collections::OrdMap;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, sleep_until};

const CHUNK_BYTES: usize = 64 << 10;
/// A large buffer would hide the link's speed from the sender.
const RECEIVE_BUFFER_BYTES: u32 = 256 << 10;

/// What happens to a request, after the store has read all of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    SlowDown,
    NoResponse,
    /// The store sends half of the response's body, and then nothing.
    StalledResponse,
    /// The store sends half of the response's body, and closes the connection.
    BrokenResponse,
}

#[derive(Debug, Default)]
pub(super) struct State {
    /// The link is unlimited without it.
    pub(super) bytes_per_second: Option<u32>,
    /// The faults of the next requests, the last one first.
    pub(super) faults: Vec<Option<Fault>>,
    /// Whether the bucket has Object Lock with a default retention.
    pub(super) is_locked: bool,
    /// The bytes of all bodies, in both directions.
    pub(super) carried_bytes: usize,
    /// The head of each request, with the names of the headers in lower case.
    pub(super) requests: Vec<String>,
    link_free_at: Option<Instant>,
    objects: OrdMap<String, Vec<u8>>,
    parts: OrdMap<String, OrdMap<u32, Vec<u8>>>,
}

#[derive(Debug, Clone)]
pub(super) struct S3 {
    pub(super) endpoint: String,
    pub(super) state: Arc<Mutex<State>>,
}

struct Response {
    status: u16,
    /// Further header lines.
    headers: String,
    body: Vec<u8>,
}

impl Response {
    fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: String::new(), body: body.into() }
    }

    fn error(status: u16, code: &str, message: &str) -> Self {
        Self::new(status, format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>"))
    }
}

impl S3 {
    /// Serves until the runtime ends.
    pub(super) fn start() -> Self {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES).unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let listener = socket.listen(64).unwrap();
        let store = Self { endpoint: format!("http://{}", listener.local_addr().unwrap()), state: Arc::default() };

        let server = store.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(server.clone().serve(stream));
            }
        });
        store
    }

    async fn serve(self, stream: TcpStream) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut stream = BufReader::new(stream);
        loop {
            let (head, body) = self.receive(&mut stream).await?;
            let (fault, response) = self.state.lock().handle(head, body);

            let Response { status, headers, body } = response;
            let length = body.len();
            let head = format!(
                "HTTP/1.1 {status} \r\ncontent-length: {length}\r\netag: \"1\"\r\n\
                 last-modified: Mon, 01 Jan 2024 00:00:00 GMT\r\n{headers}\r\n"
            );

            match fault {
                None | Some(Fault::SlowDown) => self.send(&mut stream, &head, &body).await?,
                Some(Fault::BrokenResponse) => return self.send(&mut stream, &head, &body[..length / 2]).await,
                Some(Fault::StalledResponse) => self.send(&mut stream, &head, &body[..length / 2]).await?,
                Some(Fault::NoResponse) => {}
            }
        }
    }

    async fn receive(&self, stream: &mut BufReader<TcpStream>) -> io::Result<(String, Vec<u8>)> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if stream.read_line(&mut head).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }

        let mut body = vec![0; header(&head, "content-length").map_or(0, |length| length.parse().unwrap())];
        for chunk in body.chunks_mut(CHUNK_BYTES) {
            stream.read_exact(chunk).await?;
            self.carry(chunk.len()).await;
        }
        Ok((head, body))
    }

    async fn send(&self, stream: &mut BufReader<TcpStream>, head: &str, body: &[u8]) -> io::Result<()> {
        stream.write_all(head.as_bytes()).await?;
        for chunk in body.chunks(CHUNK_BYTES) {
            self.carry(chunk.len()).await;
            stream.write_all(chunk).await?;
        }
        Ok(())
    }

    /// Waits until the link has carried these bytes, after all earlier ones.
    async fn carry(&self, size_bytes: usize) {
        let free_at = {
            let mut state = self.state.lock();
            state.carried_bytes += size_bytes;
            let Some(rate) = state.bytes_per_second else { return };

            let start = state.link_free_at.unwrap_or_else(Instant::now).max(Instant::now());
            *state.link_free_at.insert(start + Duration::from_secs(size_bytes as u64) / rate)
        };
        sleep_until(free_at).await;
    }
}

impl State {
    fn handle(&mut self, head: String, body: Vec<u8>) -> (Option<Fault>, Response) {
        let fault = self.faults.pop().flatten();
        let response = match fault {
            Some(Fault::SlowDown) => Response::error(503, "SlowDown", "Please reduce your request rate."),
            _ => self.execute(&head, body),
        };
        self.requests.push(head);
        (fault, response)
    }

    fn execute(&mut self, head: &str, body: Vec<u8>) -> Response {
        let mut words = head.split(' ');
        let method = words.next().unwrap();
        let target = words.next().unwrap().trim_start_matches("/bucket").trim_start_matches('/');
        let (key, query) = target.split_once('?').unwrap_or((target, ""));
        let parameter = |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        let has_checksum = head.contains("\nx-amz-checksum-") || header(head, "content-md5").is_some();

        match (method, parameter("partNumber"), parameter("uploadId")) {
            ("PUT", ..) if self.is_locked && !has_checksum => {
                let message = "Content-MD5 OR x-amz-checksum- HTTP header is required with Object Lock parameters";
                return Response::error(400, "InvalidRequest", message);
            }
            ("PUT", Some(number), _) => {
                self.parts.entry(key.to_owned()).or_default().insert(number.parse().unwrap(), body);
            }
            ("PUT", None, _) => _ = self.objects.insert(key.to_owned(), body),
            ("POST", _, Some(_)) => {
                let parts = Vec::from_iter(self.parts.remove(key).unwrap().into_values());
                self.objects.insert(key.to_owned(), parts.concat());
                return Response::new(200, "<Result><ETag>1</ETag></Result>");
            }
            ("POST", _, None) if parameter("uploads").is_some() => {
                return Response::new(200, "<Result><UploadId>1</UploadId></Result>");
            }
            ("DELETE", _, Some(_)) => _ = self.parts.remove(key),
            ("DELETE", _, None) => _ = self.objects.remove(key),
            ("GET", ..) if parameter("list-type").is_some() => return self.list(),
            ("GET", ..) => return self.get(key, header(head, "range")),
            _ => return Response::new(501, ""),
        }
        Response::new(200, "")
    }

    fn list(&self) -> Response {
        let time = "<LastModified>2024-01-01T00:00:00Z</LastModified>";
        let mut contents = String::new();
        for (key, object) in &self.objects {
            contents += &format!("<Contents><Key>{key}</Key><Size>{}</Size>{time}</Contents>", object.len());
        }
        Response::new(200, format!("<ListBucketResult>{contents}</ListBucketResult>"))
    }

    fn get(&self, key: &str, range: Option<&str>) -> Response {
        let Some(object) = self.objects.get(key) else { return Response::error(404, "NoSuchKey", "") };
        let Some(range) = range else { return Response::new(200, object.clone()) };

        let (first, last) = range.trim_start_matches("bytes=").split_once('-').unwrap();
        let headers = format!("content-range: bytes {first}-{last}/{}\r\n", object.len());
        Response { headers, ..Response::new(206, &object[first.parse().unwrap()..=last.parse().unwrap()]) }
    }
}

pub(super) fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}
