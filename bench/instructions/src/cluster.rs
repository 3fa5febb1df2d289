//! Nodes on one thread, and the connections to them. Every request and response is encoded and decoded.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use ottla_access::Principal;
use ottla_engine::api::{ListenerType, Split};
use ottla_engine::input::{ConnectionId, Origin};
use ottla_engine::peer::{Call, CallId, Link};
use ottla_engine::{Input, Mono, Now};
use ottla_protocol::frame::{EncodedFrame, RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use ottla_protocol::wire::Chunk;
use ottla_runtime::connection::{Cost, Decoded, Outcome, Pipeline, Throttle};
use ottla_storage::FileSlice;
use tempfile::TempDir;

use crate::machine::{BROKER_PORT, Machine, Output};

/// The wall-clock time at which the cluster starts, in ms.
pub(crate) const START_MS: i64 = 1_700_000_000_000;
/// The size of a frame's length prefix.
const PREFIX_BYTES: usize = 4;

/// A request without its length prefix.
#[derive(Clone)]
pub(crate) struct Frame {
    api: ApiKey,
    bytes: Bytes,
}

impl Frame {
    /// Encodes a request at its latest version.
    pub(crate) fn of(body: &RequestBody) -> Self {
        let api = body.api_key();
        let version = *api.stable_versions().end();
        let header = RequestHeader { api_key: api, version, correlation_id: 0, client_id: Some("bench".to_owned()) };
        let frame = encode_request(&header, body).expect("the latest version has all fields");
        Self { api, bytes: frame.to_bytes().slice(PREFIX_BYTES..) }
    }
}

/// A response that a client has received, but not decoded.
pub(crate) struct Received(ApiKey, EncodedFrame);

impl Received {
    pub(crate) fn decode(&self) -> ResponseBody {
        let Self(api, frame) = self;
        let mut bytes = BytesMut::with_capacity(frame.size_bytes);
        for chunk in &frame.chunks {
            match chunk {
                Chunk::Memory(part) => bytes.extend_from_slice(part),
                Chunk::External(payload) => {
                    let slice: &FileSlice = payload.as_any().downcast_ref().expect("a range of a segment");
                    bytes.extend_from_slice(&slice.read_into_memory().expect("a readable segment"));
                }
            }
        }

        let version = *api.stable_versions().end();
        decode_response(*api, version, bytes.freeze().slice(PREFIX_BYTES..)).expect("a valid response").1
    }
}

/// Who has sent a request.
enum Sender {
    Client,
    /// The node with this index.
    Node(usize, CallId),
}

struct Connection {
    /// The index of the node that serves it.
    machine: usize,
    listener_type: ListenerType,
    origin: Arc<Origin>,
    throttle: Throttle,
    pipeline: Pipeline<()>,
    /// The requests that wait for a place in the pipeline.
    unread: VecDeque<Bytes>,
    /// The requests that have no response yet.
    unanswered: VecDeque<(ApiKey, Sender)>,
}

pub(crate) struct Cluster {
    /// The responses to clients, in the order of their arrival.
    pub(crate) received: Vec<Received>,
    machines: Vec<Machine>,
    connections: Vec<Connection>,
    /// The connections between nodes, by their two ends and their purpose.
    links: BTreeMap<(usize, usize, Link), usize>,
    outputs: Vec<Output>,
    elapsed_us: u64,
    _files: TempDir,
}

impl Cluster {
    /// Starts `count` nodes, and runs them until all are ready.
    pub(crate) fn start(count: usize) -> Self {
        let files = TempDir::new().expect("a temporary directory");
        let mut cluster = Self {
            received: Vec::new(),
            machines: (0..count).map(|index| Machine::start(index, count, files.path())).collect(),
            connections: Vec::new(),
            links: BTreeMap::new(),
            outputs: Vec::new(),
            elapsed_us: 0,
            _files: files,
        };
        cluster.run_until(|cluster| cluster.machines.iter().all(|machine| machine.is_ready));
        cluster
    }

    /// Connects a client to the first node.
    pub(crate) fn connect(&mut self) -> usize {
        self.open(0, BROKER_PORT)
    }

    /// Sends a request, and runs the nodes until they can do no more without time passing.
    pub(crate) fn send(&mut self, connection: usize, frame: Frame) {
        self.enqueue(connection, frame, Sender::Client);
        self.run();
    }

    /// Sends a request, and lets time pass until its response has arrived.
    pub(crate) fn call(&mut self, connection: usize, body: impl Into<RequestBody>) -> ResponseBody {
        self.send(connection, Frame::of(&body.into()));
        self.run_until(|cluster| !cluster.received.is_empty());
        self.received.remove(0).decode()
    }

    /// Advances the clock, and runs the timers that are due.
    pub(crate) fn advance(&mut self, duration_us: u64) {
        self.elapsed_us += duration_us;
        let now = self.now();
        self.machines.iter_mut().for_each(|machine| machine.tick_if_due(now));
        self.run();
    }

    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        for _ in 0..6000 {
            if is_done(self) {
                return;
            }
            self.advance(10_000);
        }
        panic!("the cluster has made no progress for a minute");
    }

    fn now(&self) -> Now {
        let elapsed_ms = i64::try_from(self.elapsed_us / 1000).expect("a short run");
        Now { mono: Mono::from_micros(self.elapsed_us), wall: Timestamp::new(START_MS + elapsed_ms) }
    }

    fn run(&mut self) {
        let now = self.now();
        let mut outputs = std::mem::take(&mut self.outputs);
        while let Some(index) = self.machines.iter().position(|machine| !machine.inbox.is_empty()) {
            self.machines[index].step(now, &mut outputs);

            for output in outputs.drain(..) {
                match output {
                    Output::Call(call) => self.start_call(index, &call),
                    Output::Response(id, response) => {
                        let (connection, number) = self.machines[index].requests.remove(&id).expect("one response");
                        self.connections[connection].pipeline.complete(number, Outcome::Response(response));
                        self.write_responses(connection);
                        self.read_requests(connection);
                    }
                }
            }
        }
        self.outputs = outputs;
    }

    fn start_call(&mut self, from: usize, call: &Call) {
        let to = call.to.host.parse().expect("a node's host name is its index");
        let key = (from, to, call.id.link);
        if !self.links.contains_key(&key) {
            let connection = self.open(to, call.to.port);
            self.links.insert(key, connection);
        }

        self.enqueue(self.links[&key], Frame::of(&call.body), Sender::Node(from, call.id));
    }

    fn open(&mut self, machine: usize, port: u16) -> usize {
        let (listener, listener_type) = if port == BROKER_PORT {
            ("PLAINTEXT", ListenerType::Broker)
        } else {
            ("CONTROLLER", ListenerType::Controller)
        };
        let index = self.connections.len();
        let origin = Arc::new(Origin {
            connection: ConnectionId(index as u64 + 1),
            listener: listener.into(),
            dialled: (machine.to_string().into(), port),
            peer: format!("127.0.0.1:{}", 40_000 + index).into(),
            address: [127, 0, 0, 1].into(),
            principal: Principal::anonymous(),
        });

        self.connections.push(Connection {
            machine,
            listener_type,
            origin,
            throttle: Throttle::default(),
            pipeline: Pipeline::default(),
            unread: VecDeque::new(),
            unanswered: VecDeque::new(),
        });
        index
    }

    fn enqueue(&mut self, connection: usize, frame: Frame, sender: Sender) {
        self.connections[connection].unanswered.push_back((frame.api, sender));
        self.connections[connection].unread.push_back(frame.bytes);
        self.read_requests(connection);
    }

    fn read_requests(&mut self, index: usize) {
        let now = self.now().mono;
        let Connection { machine, listener_type, origin, throttle, pipeline, unread, .. } =
            &mut self.connections[index];
        let Machine { admission, requests, inbox, .. } = &mut self.machines[*machine];

        while unread.front().is_some_and(|frame| pipeline.may_start(frame)) {
            let frame = unread.pop_front().expect("the condition has seen it");
            let Ok(Decoded::Request(received)) = admission.decode(*listener_type, origin, &frame, Cost::Cheap) else {
                panic!("all requests are valid and small");
            };
            let admitted = admission.admit(received, throttle, || now);
            let Split::Whole(request) = admitted.split else { panic!("all requests fit into one step") };
            requests.insert(request.id, (index, pipeline.push(admitted.head, ())));
            inbox.push(Input::Request(request));
        }
    }

    fn write_responses(&mut self, index: usize) {
        let connection = &mut self.connections[index];
        while let Some((head, Outcome::Response(response))) = connection.pipeline.pop() {
            let Outcome::Frame(frame) = head.encode(response) else { panic!("all requests get a response") };
            let (api, sender) = connection.unanswered.pop_front().expect("a response follows its request");

            let received = Received(api, frame);
            match sender {
                Sender::Client => self.received.push(received),
                Sender::Node(machine, call) => {
                    self.machines[machine].inbox.push(Input::peer_response(call, Box::new(received.decode())));
                }
            }
        }
    }
}
