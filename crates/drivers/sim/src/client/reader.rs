//! A client that builds its protocol requests directly. It reads each partition in offset order, and occasionally looks
//! up start offsets, end offsets and timestamps. In the simulation's final (drain) phase it must read each partition up
//! to the high watermark, even with `read_committed`.

use ottla_client_core::IsolationLevel;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::CONSUMER_REPLICA_ID;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ApiKey, FetchRequest, ListOffsetsRequest, RequestBody, ResponseBody};

use super::{Client, ClientEvent, ClientIo, value};
use crate::history::{OpKind, PollResponse, ReadRecord, Tp};

/// The first Fetch version that identifies topics by id only.
const FIRST_VERSION_WITH_ID: i16 = 13;
/// The first Fetch version whose response has the log start offset.
const FIRST_VERSION_WITH_LOG_START: i16 = 5;

/// What a request reads or looks up.
#[derive(Debug, Clone)]
enum Query {
    Poll { tp: Tp, from: i64 },
    End(Tp),
    Start(Tp),
    Time(Tp, i64),
}

#[derive(Debug)]
struct InFlight {
    correlation: i32,
    invoked: u64,
    /// Whether the request identifies the topic by id rather than by name.
    uses_topic_ids: bool,
    query: Query,
}

#[derive(Debug)]
pub(crate) struct Reader {
    process: u32,
    isolation_level: IsolationLevel,
    /// The time before which the reader does not poll in the work phase, in µs.
    polls_from: u64,
    connected: bool,
    positions: OrdMap<Tp, i64>,
    /// Partitions whose position is out of range.
    out_of_range: Vec<Tp>,
    in_flight: Option<InFlight>,
    /// The end offsets to reach in the drain phase.
    ends: OrdMap<Tp, i64>,
    is_drained: bool,
}

impl Reader {
    pub(crate) const fn new(process: u32, isolation_level: IsolationLevel, polls_from: u64) -> Self {
        Self {
            process,
            isolation_level,
            polls_from,
            connected: false,
            positions: OrdMap::new(),
            out_of_range: Vec::new(),
            in_flight: None,
            ends: OrdMap::new(),
            is_drained: false,
        }
    }

    fn advance(&mut self, is_woken: bool, io: &mut ClientIo<'_>) {
        if self.connected && self.in_flight.is_some() && is_woken {
            let pause = 1000 + io.random.below(100_000);
            return io.wake_in(pause);
        }

        if !self.connected || self.in_flight.is_some() {
            return;
        }

        // Until all writes are done, only the timer triggers the next query. After that, responses trigger it too. A
        // reconnect counts as a timer event.
        if !is_woken && !io.is_writing_done {
            return;
        }

        if let Some(query) = self.next_query(io) {
            self.send_query(query, io);
        }

        let pause = 1000 + io.random.below(100_000);
        io.wake_in(pause);
    }

    fn next_query(&mut self, io: &mut ClientIo<'_>) -> Option<Query> {
        if let Some(tp) = self.out_of_range.pop() {
            return Some(Query::Start(tp));
        }
        if io.is_writing_done {
            return self.next_drain_query(io);
        }

        if io.random.chance(1, 25)
            && let Some(tp) = io.deleted_partition()
        {
            return Some(Query::Poll { tp, from: 0 });
        }

        let tp = with_current_id(io.random_partition(), io);
        Some(match io.random.below(10) {
            0 => Query::End(tp),
            1 => Query::Start(tp),
            2 => {
                let back = i64::try_from(io.random.below(20_000)).unwrap_or(0);
                Query::Time(tp, io.wall - back)
            }
            _ if io.now < self.polls_from => return None,
            _ => {
                let from = self.positions.get(&tp).copied().unwrap_or(0);
                Query::Poll { tp, from }
            }
        })
    }

    /// Returns the next query of the drain phase. For each partition, the reader first looks up the end offset and then
    /// polls until it reaches that offset.
    fn next_drain_query(&mut self, io: &ClientIo<'_>) -> Option<Query> {
        for topic in io.topics.iter() {
            for partition in 0..topic.partitions {
                let tp = Tp { topic: topic.name.clone(), partition, id: Some(topic.id) };
                let Some(end) = self.ends.get(&tp) else { return Some(Query::End(tp)) };

                let from = self.positions.get(&tp).copied().unwrap_or(0);
                if from < *end {
                    return Some(Query::Poll { tp, from });
                }
            }
        }

        self.is_drained = true;
        None
    }

    fn send_query(&mut self, query: Query, io: &mut ClientIo<'_>) {
        let (correlation, uses_topic_ids) = match &query {
            Query::Poll { tp, from } => fetch(tp, *from, self.isolation_level, io),
            Query::End(tp) => (list_offsets(tp, -1, io), false),
            Query::Start(tp) => (list_offsets(tp, -2, io), false),
            Query::Time(tp, timestamp) => (list_offsets(tp, *timestamp, io), false),
        };
        self.in_flight = Some(InFlight { correlation, invoked: io.now, uses_topic_ids, query });
    }

    fn on_response(&mut self, in_flight: InFlight, body: &ResponseBody, io: &mut ClientIo<'_>) {
        let InFlight { invoked, uses_topic_ids, query, .. } = in_flight;
        // The operation is recorded with a topic id only if the request had one. `positions` is always keyed by the id
        // of the topic that the reader meant to read.
        let named = |tp: Tp| if uses_topic_ids { tp } else { Tp { id: None, ..tp } };
        match body {
            ResponseBody::Fetch(response) => {
                let Query::Poll { tp, from } = query else { return };
                let partition = response.responses.first().and_then(|topic| topic.partitions.first());
                let code = partition.map_or(response.error_code, |p| p.error_code);

                let poll = partition.filter(|p| p.error_code == 0).map(|p| {
                    let (response, next) = polled(p, from, self.isolation_level == IsolationLevel::ReadCommitted);
                    self.positions.insert(tp.clone(), next);
                    response
                });

                // A broker with stale metadata resolves the name of a re-created topic to its deleted predecessor, so
                // the saved position and end offset may be the predecessor's. Discard these saved offsets if the
                // response contradicts them.
                let may_be_stale = io.is_writing_done
                    && io
                        .incarnations
                        .iter()
                        .any(|incarnation| incarnation.topic == tp.topic && Some(incarnation.id) != tp.id);
                if code == ErrorCode::OffsetOutOfRange.code() {
                    self.out_of_range.push(tp.clone());
                    if may_be_stale {
                        self.positions.remove(&tp);
                        self.ends.remove(&tp);
                    }
                }

                if may_be_stale && poll.as_ref().is_some_and(|poll| poll.high_watermark <= from) {
                    self.ends.remove(&tp);
                }

                if code == ErrorCode::CorruptMessage.code() {
                    // Corruption is permanent, so skip the offset, as an operator would.
                    self.positions.insert(tp.clone(), from + 1);
                }

                io.record_response(self.process, invoked, code, OpKind::Poll { tp: named(tp), from, response: poll });
            }
            ResponseBody::ListOffsets(response) => {
                let partition = response.topics.first().and_then(|topic| topic.partitions.first());
                let (code, offset, stamp) = partition.map_or((-1, -1, -1), |p| (p.error_code, p.offset, p.timestamp));
                let returned = (code == 0).then_some(offset);
                let kind = match query {
                    Query::End(tp) => {
                        if io.is_writing_done
                            && let Some(end) = returned
                        {
                            self.ends.insert(tp.clone(), end);
                        }
                        OpKind::EndOffset { tp: named(tp), offset: returned }
                    }
                    Query::Start(tp) => {
                        if let Some(start) = returned {
                            let position = self.positions.entry(tp.clone()).or_insert(start);
                            *position = (*position).max(start);
                        }
                        OpKind::StartOffset { tp: named(tp), offset: returned }
                    }
                    Query::Time(tp, timestamp) => OpKind::OffsetForTime {
                        tp: named(tp),
                        timestamp,
                        found: returned.map(|offset| (offset, stamp)),
                    },
                    Query::Poll { .. } => return,
                };
                io.record_response(self.process, invoked, code, kind);
            }
            _ => {}
        }
    }
}

/// Returns the result of a fetch at offset `from`, and the next position.
fn polled(partition: &PartitionData, from: i64, is_read_committed: bool) -> (PollResponse, i64) {
    let bytes = partition.records.as_ref().and_then(|records| records.in_memory()).cloned().unwrap_or_default();
    let aborted = partition.aborted_transactions.as_deref().unwrap_or_default();
    let (mut records, next) = value::read_except(&bytes, aborted);
    records.retain(|record| record.offset >= from || record.value.is_err());
    (poll_response(partition, records, is_read_committed), next.unwrap_or(from).max(from))
}

pub(super) const fn poll_response(
    partition: &PartitionData,
    records: Vec<ReadRecord>,
    is_read_committed: bool,
) -> PollResponse {
    PollResponse {
        records,
        high_watermark: partition.high_watermark,
        last_stable_offset: partition.last_stable_offset,
        log_start_offset: partition.log_start_offset,
        is_read_committed,
    }
}

/// Fills in the id of the latest known topic with this name.
fn with_current_id(tp: Tp, io: &ClientIo<'_>) -> Tp {
    Tp { id: Some(io.topic_id(&tp.topic)), ..tp }
}

/// Sends a Fetch request. Returns the correlation id and whether the request uses the topic id.
fn fetch(tp: &Tp, from: i64, isolation_level: IsolationLevel, io: &mut ClientIo<'_>) -> (i32, bool) {
    // A deleted topic can only be addressed by id.
    let is_deleted = tp.id != Some(io.topic_id(&tp.topic));
    let version =
        io.version(ApiKey::Fetch, if is_deleted { FIRST_VERSION_WITH_ID } else { FIRST_VERSION_WITH_LOG_START });
    let uses_topic_ids = version >= FIRST_VERSION_WITH_ID;
    let topic = FetchTopic {
        topic: if uses_topic_ids { String::new() } else { tp.topic.to_string() },
        topic_id: if uses_topic_ids { tp.id.unwrap_or_default() } else { TopicId::ZERO },
        partitions: vec![FetchPartition {
            partition: tp.partition,
            fetch_offset: from,
            partition_max_bytes: 1 << io.random.between(9, 20),
            ..Default::default()
        }],
        ..Default::default()
    };

    let body = FetchRequest {
        max_wait_ms: i32::try_from(io.random.below(300)).unwrap_or(0),
        min_bytes: 1,
        max_bytes: 1 << io.random.between(9, 22),
        isolation_level: isolation_level as i8,
        topics: vec![topic],
        ..Default::default()
    };
    (io.send_request(version, RequestBody::Fetch(body)), uses_topic_ids)
}

pub(super) fn list_offsets(tp: &Tp, timestamp: i64, io: &mut ClientIo<'_>) -> i32 {
    let version = io.version(ApiKey::ListOffsets, 1);
    let partition = ListOffsetsPartition { partition_index: tp.partition, timestamp, ..Default::default() };
    let topic = ListOffsetsTopic { name: tp.topic.to_string(), partitions: vec![partition], ..Default::default() };
    let body = ListOffsetsRequest { replica_id: CONSUMER_REPLICA_ID, topics: vec![topic], ..Default::default() };
    io.send_request(version, RequestBody::ListOffsets(body))
}

impl Client for Reader {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let is_woken = matches!(event, ClientEvent::Connected | ClientEvent::Wake);
        match event {
            ClientEvent::Connected => self.connected = true,
            ClientEvent::Closed => {
                self.connected = false;
                self.in_flight = None;
            }
            ClientEvent::Wake | ClientEvent::Frame { .. } | ClientEvent::Disconnected(_) => {}
            ClientEvent::Response(correlation, body) => {
                if let Some(in_flight) = self.in_flight.take_if(|in_flight| in_flight.correlation == correlation) {
                    self.on_response(in_flight, &body, io);
                }
            }
        }

        self.advance(is_woken, io);
    }

    fn is_done(&self) -> bool {
        self.is_drained
    }
}
