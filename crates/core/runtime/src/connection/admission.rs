//! Turns frames into requests for the engine.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use crossbeam_utils::CachePadded;
use ottla_engine::Mono;
use ottla_engine::api::{ListenerType, Split, exceeds_step, explained_failure, split_request};
use ottla_engine::input::{Origin, Request, RequestId};
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{
    DecodedRequest, EncodedFrame, RequestError, decode_supported_request, unsupported_api_versions,
};
use ottla_protocol::messages::{ApiKey, ResponseBody};
use ottla_protocol::wire::{DecodeError, Reader};

use super::pipeline::{RequestHead, api_of, pipelined};
use super::quotas::{Meter, QuotaManager, Throttle};
use crate::validation::precheck;

const EXPENSIVE_BYTES: usize = 64 * 1024;
const HUGE_BYTES: usize = 1024 * 1024;
/// A Produce request is expensive if decoding it takes more memory than this, excluding records. This corresponds to
/// roughly ten thousand partitions.
const PRODUCE_BUDGET_BYTES: usize = 1024 * 1024;

/// How much time and memory it takes to decode a request. A driver must limit the number of costly requests that it
/// decodes at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cost {
    /// As far as its size shows, the request is cheap.
    Cheap,
    /// The request may list thousands of names. They take far more memory when decoded than on the wire, and the
    /// response repeats them.
    Expensive,
    /// The request is expensive, and so large that it should not make other expensive requests wait.
    Huge,
}

impl Cost {
    /// Returns the cost of a frame. `has_many_entries` is set once decoding it has resulted in [`Decoded::Expensive`].
    #[must_use]
    pub fn of(frame: &[u8], has_many_entries: bool) -> Self {
        if !has_many_entries && (frame.len() <= EXPENSIVE_BYTES || api_of(frame) == Some(ApiKey::Produce)) {
            Self::Cheap
        } else if frame.len() <= HUGE_BYTES {
            Self::Expensive
        } else {
            Self::Huge
        }
    }
}

/// The result of decoding a frame.
#[derive(Debug)]
pub enum Decoded {
    /// A request for [`Admission::admit`].
    Request(Received),
    /// An ApiVersions request with an unsupported version, and its response (KIP-511).
    Unsupported(RequestHead, EncodedFrame),
    /// The request has too many entries to be decoded as a cheap one.
    Expensive,
}

/// A decoded request.
#[derive(Debug)]
pub struct Received {
    /// The request.
    pub request: Box<Request>,
    /// The correlation id in its header.
    pub correlation_id: i32,
    /// The number of bytes after its body, which are ignored.
    pub extra_bytes: usize,
    /// Whether the quotas apply to it. They do, unless the driver clears this.
    pub has_quotas: bool,
    listener_type: ListenerType,
    size_bytes: usize,
    rejection: Option<Box<ResponseBody>>,
}

impl Received {
    /// Makes a request fail whose records were dropped, because its frame had `size_bytes` and `max_bytes` are allowed.
    pub fn reject_as_oversized(&mut self, size_bytes: usize, max_bytes: usize) {
        let message = format!(
            "The request has {size_bytes} bytes, but the memory of this node limits socket.request.max.bytes to \
             {max_bytes}. Send fewer records at once, or give the node more memory."
        );

        let response =
            explained_failure(&self.request.body, self.request.version, ErrorCode::MessageTooLarge, &message);
        self.rejection = response.map(Box::new);
        self.size_bytes = size_bytes;
    }
}

/// A request that may start.
#[derive(Debug)]
pub struct Admitted {
    /// The entry for the connection's pipeline.
    pub head: RequestHead,
    /// Charges the response, if a quota may apply.
    pub meter: Option<Meter>,
    /// How the engine serves the request.
    pub split: Split,
}

/// The state that all connections of a node share.
#[derive(Debug)]
pub struct Admission {
    /// The node's quotas.
    pub quotas: Arc<QuotaManager>,
    requests: CachePadded<AtomicU64>,
    max_page_partitions: u32,
}

impl Admission {
    /// `burst_seconds` is the burst of an idle client, in seconds of its quota. `max_page_partitions` is
    /// `max.request.partition.size.limit`.
    #[must_use]
    pub fn new(burst_seconds: u32, max_page_partitions: u32) -> Self {
        Self { quotas: QuotaManager::new(burst_seconds), requests: CachePadded::default(), max_page_partitions }
    }

    /// Returns the number of requests so far.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    /// Decodes a frame without its length prefix. `cost` is what the caller is prepared to spend, and the result is
    /// [`Decoded::Expensive`] only if that is [`Cost::Cheap`].
    ///
    /// # Errors
    /// Fails if the request is malformed or unsupported. The caller must then close the connection.
    pub fn decode(
        &self,
        listener_type: ListenerType,
        origin: &Arc<Origin>,
        frame: &Bytes,
        cost: Cost,
    ) -> Result<Decoded, String> {
        let is_cheap = cost == Cost::Cheap;
        let size_bytes = frame.len();
        let budget_bytes = (is_cheap && size_bytes > EXPENSIVE_BYTES).then_some(PRODUCE_BUDGET_BYTES);

        let next_id = || RequestId(self.requests.fetch_add(1, Ordering::Relaxed) + 1);
        match decode_supported_request(frame.clone(), &|api| listener_type.supports(api), budget_bytes) {
            Ok(request) if is_cheap && exceeds_step(&request.body) => Ok(Decoded::Expensive),
            Ok(DecodedRequest { header, body, extra_bytes }) => {
                let correlation_id = header.correlation_id;
                let version = header.version;

                let client_id = header.client_id;
                let request = Box::new(Request {
                    id: next_id(),
                    origin: Arc::clone(origin),
                    client_id,
                    version,
                    body,
                    prechecked: Vec::new(),
                });
                Ok(Decoded::Request(Received {
                    request,
                    correlation_id,
                    extra_bytes,
                    has_quotas: true,
                    listener_type,
                    size_bytes,
                    rejection: None,
                }))
            }
            Err(RequestError::Body { error: DecodeError::Budget { .. }, .. }) if budget_bytes.is_some() => {
                Ok(Decoded::Expensive)
            }
            Err(RequestError::UnsupportedVersion { api_key: ApiKey::ApiVersions, correlation_id, .. }) => {
                let frame = unsupported_api_versions(correlation_id).map_err(|error| error.to_string())?;
                let head = RequestHead { id: next_id(), correlation_id, version: 0, pipelined_api: None };
                Ok(Decoded::Unsupported(head, frame))
            }
            Err(RequestError::UnsupportedVersion { api_key, version, .. }) if listener_type.supports(api_key) => {
                Err(explain_version(frame, api_key, version))
            }
            Err(error) => Err(error.to_string()),
        }
    }

    /// Charges a request to its client's quotas, and splits it if it is too large for one step, or checks its batches
    /// if it is small. The clock is read only if there are quotas.
    pub fn admit(&self, received: Received, throttle: &Throttle, clock: impl FnOnce() -> Mono) -> Admitted {
        let Received { mut request, correlation_id, has_quotas, listener_type, size_bytes, rejection, .. } = received;
        let meter =
            if has_quotas { self.quotas.begin(listener_type, throttle, &mut request, size_bytes, clock) } else { None };
        let id = request.id;

        let version = request.version;
        let api = request.body.api_key();
        let mut split = match rejection {
            Some(response) => Split::Rejected(*response),
            None => split_request(request, self.max_page_partitions),
        };

        if let Split::Whole(request) = &mut split {
            precheck(request, size_bytes);
        }

        // Nothing may be pipelined behind a split request, because its parts reach the engine one at a time.
        let pipelined_api = if matches!(split, Split::Whole(_)) { pipelined(api) } else { None };
        Admitted { head: RequestHead { id, correlation_id, version, pipelined_api }, meter, split }
    }
}

/// Says which client has sent an unsupported version of a supported API, and what to do.
fn explain_version(frame: &Bytes, api: ApiKey, version: i16) -> String {
    // The client id follows the API key, the version and the correlation id, which have already been decoded.
    let client_id = Reader::new(frame.slice(8..)).nullable_string(false, true).ok().flatten().unwrap_or_default();
    let versions = api.stable_versions();
    let problem = if version < *versions.start() {
        format!("the oldest version is {}, as in Apache Kafka 4.0 (KIP-896); upgrade the client", versions.start())
    } else {
        format!("the newest version is {}", versions.end())
    };

    let client_id = client_id.escape_debug().to_string();
    format!("{} version {version} from the client \"{client_id:.100}\" is not supported: {problem}", api.name())
}
