#![allow(clippy::wildcard_enum_match_arm, reason = "a script handles only the inputs that its test needs")]

mod hung_disk;

use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use bytes::Bytes;
use ottla_engine::event::NoopObserver;
use ottla_engine::input::{ConnectionId, Origin};
use ottla_engine::peer::{Call, CallId, Endpoint, Link};
use ottla_engine::{Mono, Now};
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::records::{
    BatchBuilder, BatchView, Compression, NewRecord, TargetCompression, TimestampType, ValidationRules,
};
use ottla_storage::{Disk, JournalConfig, LogManagerConfig, MemDisk};
use ottla_storage_api::log::{DiskJob, DiskReport, LogConfig, LogOpen, LogWrite, PendingBatch, StartupScan, Ticket};

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);
const LOG: LogId = LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(0) };

/// A state machine that runs a handler for each input, then forwards the input to the test.
struct Script<F> {
    seen: Sender<Input>,
    deadline: Option<Mono>,
    handler: F,
}

impl<F: FnMut(&Input, &mut Effects, &mut Option<Mono>) + Send> StateMachine for Script<F> {
    fn step_all(
        &mut self,
        _now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        _observer: &mut dyn Observer,
    ) {
        for input in inputs {
            (self.handler)(&input, effects, &mut self.deadline);
            let _ = self.seen.send(input);
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.deadline
    }
}

fn drive(
    handler: impl FnMut(&Input, &mut Effects, &mut Option<Mono>) + Send + 'static,
) -> (Arc<Driver>, Receiver<Input>) {
    drive_on(Arc::new(MemDisk::new(1)), &["/data"], handler)
}

fn drive_on(
    disk: Arc<dyn Disk>,
    log_dirs: &[&str],
    handler: impl FnMut(&Input, &mut Effects, &mut Option<Mono>) + Send + 'static,
) -> (Arc<Driver>, Receiver<Input>) {
    let setup = LogManagerConfig {
        log_dirs: log_dirs.iter().map(Into::into).collect(),
        metadata_log_dir: None,
        node_id: NodeId::new(1),
        cluster_id: None,
        journal: JournalConfig::default(),
        reserve_bytes: 0,
    };
    let mut id = 100;
    let mut fresh_id = || {
        id += 1;
        Uuid::from_u128(id)
    };
    let storage = Arc::new(LogManager::start(disk, setup, &mut fresh_id).unwrap());
    let (seen, inputs) = channel();
    let machine = Script { seen, deadline: None, handler };
    let clock = Clock::start();
    let peers = Peers::new("ottla-1", watch::channel(crate::peers::Connectors::default()).1, Handle::current());
    let driver = Driver::new(Box::new(machine), Box::new(NoopObserver), storage, clock, peers, 2, &Handle::current());
    (driver, inputs)
}

/// Waits for the next input that the state machine processed.
async fn next(inputs: Receiver<Input>) -> (Input, Receiver<Input>) {
    tokio::task::spawn_blocking(move || (inputs.recv_timeout(TIMEOUT).expect("an input arrives"), inputs))
        .await
        .unwrap()
}

fn open() -> Effect {
    let config = Arc::new(LogConfig::default());
    Effect::Disk(DiskJob::Open(LogOpen {
        log: LOG,
        topic: Arc::from("t"),
        config,
        log_dir: None,
        has_remote_leader: false,
    }))
}

fn batch(codec: Compression, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new().compression(codec, None);
    builder.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(value), headers: &[] });
    builder.build()
}

fn append(offset: i64) -> Effect {
    append_to(LOG, offset)
}

fn append_to(log: LogId, offset: i64) -> Effect {
    let bytes = batch(Compression::None, b"v");
    let summary = BatchView::parse(&bytes).unwrap().to_summary().unwrap();
    let pending = PendingBatch { bytes, summary, base_offset: Offset::new(offset), leader_epoch: LeaderEpoch::new(0) };
    Effect::Disk(DiskJob::Append(LogWrite::new(log, vec![pending], Timestamp::new(1))))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_jobs_complete_in_order_and_flush_covers_earlier_appends() {
    let (driver, mut inputs) = drive(|input, effects, _| match input {
        // A slow job followed by cheap ones: the log queue must keep them in order.
        Input::Start(_) => {
            effects.push(open());
            effects.extend((0..50).map(append));
            effects.push(Effect::Disk(DiskJob::Flush(LOG, Offset::new(50))));
        }
        Input::Disk(DiskReport::Appended(_, Ok(report))) if report.log_end_offset == Offset::new(50) => {
            effects.extend((50..100).map(append));
            effects.push(Effect::Disk(DiskJob::Flush(LOG, Offset::new(100))));
        }
        _ => {}
    });
    driver.step([Input::Start(StartupScan::default().into())]);
    let mut opened = false;
    let mut appended = 0;
    let mut flushed = 0;
    // A flush may be reported before the appends that it covers, because it runs on another thread.
    while flushed < 100 || appended < 100 {
        let (input, rest) = next(inputs).await;
        inputs = rest;
        match input {
            Input::Disk(DiskReport::Opened(_, result)) => {
                result.unwrap();
                opened = true;
            }
            Input::Disk(DiskReport::Appended(_, result)) => {
                assert!(opened);
                assert_eq!(result.unwrap().base_offset, Offset::new(appended));
                appended += 1;
            }
            Input::Disk(DiskReport::Flushed(_, result)) => flushed = result.unwrap().up_to.get(),
            _ => {}
        }
    }
    assert_eq!((flushed, appended), (100, 100));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_logs_share_the_pool_with_other_logs() {
    const LOGS: i32 = 100;
    const MAX_JOBS: usize = 1_000_000;
    let job =
        |log| Effect::Disk(DiskJob::AdvanceLogStart(log, Offset::ZERO, ottla_storage_api::log::DeletionCause::Trim));
    let (done, finished) = channel();
    let mut waiting: Vec<_> = (0..LOGS).map(|index| LogId { partition: PartitionId::new(index), ..LOG }).collect();
    let mut jobs = 0;
    // Each log gets a new job for each completed one, until all logs have had a turn.
    let (driver, _) = drive(move |input, effects, _| match input {
        Input::Start(_) => effects.extend(waiting.iter().copied().map(job)),
        Input::Disk(DiskReport::LogStartAdvanced(log, _)) => {
            waiting.retain(|it| it != log);
            jobs += 1;
            if waiting.is_empty() || jobs >= MAX_JOBS {
                let _ = done.send(waiting.len());
            } else {
                effects.push(job(*log));
            }
        }
        _ => {}
    });
    driver.step([Input::Start(StartupScan::default().into())]);
    assert_eq!(finished.recv_timeout(TIMEOUT), Ok(0), "the number of starved logs");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timer_fires_at_the_deadline() {
    let (driver, inputs) = drive(|input, _, deadline| match input {
        Input::Start(_) => *deadline = Some(Mono::from_micros(20_000)),
        Input::Tick => *deadline = None,
        _ => {}
    });
    driver.step([Input::Start(StartupScan::default().into())]);
    let (_, inputs) = next(inputs).await;
    let (input, _inputs) = next(inputs).await;
    assert!(matches!(input, Input::Tick));
    assert!(driver.clock.mono() >= Mono::from_micros(20_000));
}

#[tokio::test]
async fn refused_peer_connection_is_reported() {
    // Bind without listening, so that connections to the port are refused.
    let unused_port = tokio::net::TcpSocket::new_v4().unwrap();
    unused_port.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let to = Endpoint { host: "127.0.0.1".to_owned(), port: unused_port.local_addr().unwrap().port() };
    let id = CallId { link: Link::Quorum, number: 5 };
    let (driver, inputs) = drive(move |input, effects, _| {
        if let Input::Start(_) = input {
            let body = ottla_protocol::messages::VoteRequest::default().into();
            effects.push(Effect::Call(Box::new(Call { id, to: to.clone(), timeout_ms: 60_000, body })));
        }
    });
    driver.step([Input::Start(StartupScan::default().into())]);
    let (_, inputs) = next(inputs).await;
    let (input, _inputs) = next(inputs).await;
    assert!(matches!(input, Input::ConnectionRefused(refused_id) if refused_id == id), "{input:?}");
}

#[derive(Debug)]
struct ChannelResponder(Sender<Response>);
impl Responder for ChannelResponder {
    fn connection(&self) -> Option<ConnectionId> {
        None
    }

    fn respond(self: Box<Self>, response: Response, _more_follow: bool) {
        self.0.send(response).unwrap();
    }
}

fn request(id: u64, connection: u64) -> Box<Request> {
    Box::new(Request {
        id: RequestId(id),
        origin: Arc::new(Origin {
            connection: ConnectionId(connection),
            listener: Arc::from("PLAINTEXT"),
            dialled: (Arc::from("localhost"), 9092),
            peer: Arc::from("peer"),
            address: [127, 0, 0, 1].into(),
            principal: ottla_access::Principal::anonymous(),
        }),
        client_id: None,
        version: 0,
        body: ottla_protocol::messages::RequestBody::ApiVersions(Default::default()),
        prechecked: Vec::new(),
    })
}

#[tokio::test]
async fn responses_are_routed_by_request_and_dropped_after_disconnect() {
    let (driver, inputs) = drive(|input, effects, _| {
        if let Input::Tick = input {
            effects.push(Effect::Respond(RequestId(1), Response::Silent));
            effects.push(Effect::Respond(RequestId(2), Response::Silent));
        }
    });
    let (first, first_responses) = channel();
    let (second, second_responses) = channel();
    driver.submit([
        (request(1, 1), Box::new(ChannelResponder(first)) as Box<dyn Responder>),
        (request(2, 2), Box::new(ChannelResponder(second)) as Box<dyn Responder>),
    ]);
    driver.disconnected(vec![RequestId(2)]);
    assert_eq!(driver.in_flight_requests(), 1);
    driver.step([Input::Tick]);
    assert!(matches!(first_responses.try_recv(), Ok(Response::Silent)));
    assert!(second_responses.try_recv().is_err());
    assert_eq!(driver.in_flight_requests(), 0);
    assert_eq!(inputs.try_iter().count(), 4);
}

#[tokio::test]
async fn stepping_thread_delivers_a_few_responses_inline_and_leaves_the_rest_to_tasks() {
    const REQUESTS: u64 = 1000;
    let (driver, _inputs) = drive(|input, effects, _| {
        if let Input::Request(request) = input {
            effects.push(Effect::Respond(request.id, Response::Silent));
        }
    });
    let (sender, responses) = channel();
    let responder = || Box::new(ChannelResponder(sender.clone())) as Box<dyn Responder>;
    driver.submit((0..REQUESTS).map(|id| (request(id, id), responder())));
    drop(sender);
    // The runtime has one thread, so no other task has run yet.
    let inline = responses.try_iter().count() as u64;
    assert!((1..100).contains(&inline), "{inline}");
    let by_tasks = tokio::task::spawn_blocking(move || responses.iter().count() as u64).await.unwrap();
    assert_eq!(inline + by_tasks, REQUESTS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inputs_queued_under_lock_contention_are_neither_lost_nor_reordered() {
    const THREADS: usize = 4;
    const INPUTS: u64 = 2_000;
    let (driver, inputs) = drive(|_, _, _| {});
    std::thread::scope(|scope| {
        for thread in (0..).take(THREADS) {
            let driver = &driver;
            scope.spawn(move || {
                for n in 0..INPUTS {
                    driver.step([Input::Disconnected(vec![RequestId(thread), RequestId(n)])]);
                }
            });
        }
    });
    // The last lock holder may have left the remaining inputs to a spawned task.
    let mut next_of = [0; THREADS];
    for _ in 0..THREADS as u64 * INPUTS {
        let Ok(Input::Disconnected(ids)) = inputs.recv_timeout(TIMEOUT) else { panic!("an input is lost") };
        let next = &mut next_of[usize::try_from(ids[0].0).unwrap()];
        assert_eq!(ids[1].0, *next);
        *next += 1;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn coalesced_requests_keep_per_connection_order() {
    const CONNECTIONS: usize = 8;
    const REQUESTS: u64 = 500;
    let (driver, inputs) = drive(|_, _, _| {});
    for connection in (0..).take(CONNECTIONS) {
        let driver = Arc::clone(&driver);
        tokio::spawn(async move {
            for n in 0..REQUESTS {
                let responder = Box::new(ChannelResponder(channel().0)) as Box<dyn Responder>;
                driver.submit_coalesced(ConnectionId(connection), [(request(n, connection), responder)]);
                tokio::task::yield_now().await;
            }
        });
    }
    let mut next_of = [0; CONNECTIONS];
    for _ in 0..CONNECTIONS as u64 * REQUESTS {
        let Ok(Input::Request(request)) = inputs.recv_timeout(TIMEOUT) else { panic!("a request is lost") };
        let next = &mut next_of[usize::try_from(request.origin.connection.0).unwrap()];
        assert_eq!(request.id.0, *next);
        *next += 1;
    }
}

/// Blocks on delivery, like a write to a stalled disk.
#[derive(Debug)]
struct BlockingResponder(Receiver<()>);
impl Responder for BlockingResponder {
    fn connection(&self) -> Option<ConnectionId> {
        None
    }

    fn respond(self: Box<Self>, _response: Response, _more_follow: bool) {
        let _ = self.0.recv();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thread_blocked_after_scheduling_a_step_does_not_block_other_requests() {
    let (driver, inputs) = drive(|input, effects, _| {
        if let Input::Tick = input {
            effects.push(Effect::Respond(RequestId(0), Response::Silent));
        }
    });
    let discarded = || Box::new(ChannelResponder(channel().0)) as Box<dyn Responder>;
    let (release, released) = channel();
    let blocked = Arc::clone(&driver);
    tokio::spawn(async move {
        blocked.submit_coalesced(
            ConnectionId(0),
            [(request(0, 0), Box::new(BlockingResponder(released)) as Box<dyn Responder>)],
        );
        blocked.submit_coalesced(ConnectionId(1), [(request(1, 1), discarded())]);
        blocked.step([Input::Tick]);
    });
    while !matches!(inputs.recv_timeout(TIMEOUT).unwrap(), Input::Tick) {}
    for id in 2..10 {
        driver.submit_coalesced(ConnectionId(id), [(request(id, id), discarded())]);
    }
    for _ in 2..10 {
        inputs.recv_timeout(TIMEOUT).expect("other requests are served");
    }
    drop(release);
}

fn rules(max_decompressed_bytes: u64) -> ValidationRules {
    ValidationRules {
        produce_version: 12,
        requires_keys: false,
        timestamp_type: TimestampType::CreateTime,
        timestamp_before_max_ms: i64::MAX,
        timestamp_after_max_ms: i64::MAX,
        max_message_bytes: 1 << 20,
        segment_bytes: 1 << 30,
        compression: TargetCompression::Producer,
        max_decompressed_bytes,
        now: Timestamp::new(1),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn validation_result_does_not_depend_on_the_pool() {
    let zeros = |value_bytes| batch(Compression::Zstd, &vec![0; value_bytes]);
    // The only record has offset delta 1, so the batch must be rebuilt.
    let mut misnumbered = BatchBuilder::new();
    let value = vec![0; 1 << 19];
    misnumbered.push_at(1, &NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(&value), headers: &[] });
    let misnumbered = misnumbered.last_offset_delta(0).build();
    // Covers inline checks, the light pool, the heavy pool, and a rejection on the heavy pool.
    for (records, allowed, is_valid) in [
        (zeros(1 << 10), 1 << 30, true),
        (zeros(1 << 20), 1 << 30, true),
        (misnumbered, 1 << 30, true),
        (zeros(16 << 20), 1 << 30, true),
        (zeros(16 << 20), 8 << 20, false),
    ] {
        let size = records.len();
        let (driver, inputs) = drive(move |input, effects, _| {
            if let Input::Start(_) = input {
                let job = ottla_engine::effect::CheckJob {
                    records: records.clone(),
                    rules: ottla_engine::effect::CheckRules::Topic(rules(allowed), None),
                };
                effects.push(Effect::CheckRecords(Ticket(5), vec![job]));
            }
        });
        driver.step([Input::Start(StartupScan::default().into())]);
        let (_, inputs) = next(inputs).await;
        let (input, _inputs) = next(inputs).await;
        let Input::RecordsChecked(Ticket(5), results) = input else { panic!("{input:?}") };
        assert_eq!(
            results.iter().map(Result::is_ok).collect::<Vec<_>>(),
            [is_valid],
            "{size} bytes, {allowed} allowed"
        );
    }
}
