//! Records the share requests that reach a node, and its responses, in the history.

use std::ops::Range;
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_engine::input::ConnectionId;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::Simulation;
use crate::history::{OpKind, Operation, Outcome, Server, ShareOp, Tp, Verdict};

/// The session epoch of a request that closes its session.
const CLOSING_EPOCH: i32 = -1;

type Acknowledgements = Vec<((TopicId, i32), Vec<(Range<i64>, Verdict)>)>;

#[derive(Debug, Default)]
pub(super) struct ShareRequests {
    connections: OrdMap<ConnectionId, Sender>,
    /// The names of the topics, including deleted ones.
    names: OrdMap<TopicId, Arc<str>>,
}

/// A connection that has carried share requests. The consumer has at most one of them in flight.
#[derive(Debug)]
struct Sender {
    client: usize,
    member: Arc<str>,
    server: Server,
    /// When the latest request arrived.
    invoked: u64,
    /// The acknowledgements that have no response yet.
    acknowledgements: Acknowledgements,
}

/// Returns the member id, the session epoch and the acknowledgements of a ShareFetch or ShareAcknowledge request.
macro_rules! contents {
    ($request:ident) => {{
        let partitions =
            $request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, it)));
        let acknowledgements = partitions.filter(|(_, it)| !it.acknowledgement_batches.is_empty()).map(|(id, it)| {
            let batches = it.acknowledgement_batches.iter();
            let ranges =
                batches.map(|it| (it.first_offset..it.last_offset + 1, Verdict::from_wire(it.acknowledge_types[0])));
            ((id, it.partition_index), ranges.collect())
        });
        (
            $request.member_id.as_deref().unwrap_or_default().into(),
            $request.share_session_epoch,
            acknowledgements.collect(),
        )
    }};
}

impl Simulation {
    pub(super) fn record_share_request(&mut self, client: usize, id: ConnectionId, server: Server, body: &RequestBody) {
        let (member, epoch, acknowledgements) = match body {
            RequestBody::ShareFetch(request) => contents!(request),
            RequestBody::ShareAcknowledge(request) => contents!(request),
            _ => return,
        };

        let sender = Sender { client, member, server, invoked: self.now, acknowledgements };
        if epoch == CLOSING_EPOCH {
            self.record_session_end(&sender);
        }
        self.share_requests.connections.insert(id, sender);
    }

    pub(super) fn record_share_response(&mut self, id: ConnectionId, body: &ResponseBody) {
        let is_share = matches!(body, ResponseBody::ShareFetch(_) | ResponseBody::ShareAcknowledge(_));
        let Some(mut sender) = is_share.then(|| self.share_requests.connections.remove(&id)).flatten() else { return };

        let mut codes = OrdMap::new();
        let mut fetched = Vec::new();
        let code =
            match body {
                ResponseBody::ShareFetch(response) => {
                    fetched.extend(response.responses.iter().flat_map(|topic| {
                        topic.partitions.iter().map(|it| ((topic.topic_id, it.partition_index), it))
                    }));
                    codes.extend(fetched.iter().map(|(key, it)| (*key, it.acknowledge_error_code)));
                    response.error_code
                }
                ResponseBody::ShareAcknowledge(response) => {
                    for topic in &response.responses {
                        codes.extend(
                            topic.partitions.iter().map(|it| ((topic.topic_id, it.partition_index), it.error_code)),
                        );
                    }
                    response.error_code
                }
                _ => unreachable!("the response is to a share request"),
            };

        let omitted = if code == 0 { ErrorCode::UnknownServerError.code() } else { code };
        self.record_acknowledgements(&mut sender, |key| Some(codes.get(key).copied().unwrap_or(omitted)));

        for (key, data) in fetched.into_iter().filter(|(_, it)| it.error_code != 0 || !it.acquired_records.is_empty()) {
            let topic = self.machines[sender.server.machine].node().and_then(|node| node.image().topics.by_id(key.0));
            let partition = topic.and_then(|topic| topic.partition(PartitionId::new(key.1)));
            let leader_epoch = partition.map_or(-1, |partition| partition.leader_epoch.get());
            self.share_requests.names.extend(topic.map(|topic| (topic.id, Arc::clone(&topic.name))));

            let ranges =
                data.acquired_records.iter().map(|it| (it.first_offset..it.last_offset + 1, it.delivery_count));
            let member = Arc::clone(&sender.member);
            let tp = self.share_requests.tp(key);
            let op = ShareOp::Acquire { member, tp, leader_epoch, ranges: ranges.collect() };
            self.record_share_op(&sender, Some(data.error_code), op);
        }

        self.share_requests.connections.insert(id, sender);
    }

    /// Records that the node's end of a connection has closed.
    pub(super) fn record_share_disconnect(&mut self, id: ConnectionId) {
        if let Some(mut sender) = self.share_requests.connections.remove(&id) {
            self.record_acknowledgements(&mut sender, |_| None);
            self.record_session_end(&sender);
        }
    }

    /// Records the requests that are still in flight at the end.
    pub(super) fn record_unanswered_share_requests(&mut self) {
        for mut sender in std::mem::take(&mut self.share_requests.connections).into_values() {
            self.record_acknowledgements(&mut sender, |_| None);
        }
    }

    fn record_acknowledgements(&mut self, sender: &mut Sender, code: impl Fn(&(TopicId, i32)) -> Option<i16>) {
        for (key, ranges) in std::mem::take(&mut sender.acknowledgements) {
            let op =
                ShareOp::Acknowledge { member: Arc::clone(&sender.member), tp: self.share_requests.tp(key), ranges };
            self.record_share_op(sender, code(&key), op);
        }
    }

    fn record_session_end(&mut self, sender: &Sender) {
        self.record_share_op(sender, Some(0), ShareOp::EndSession { member: Arc::clone(&sender.member) });
    }

    /// `code` is `None` if there is no response.
    fn record_share_op(&mut self, sender: &Sender, code: Option<i16>, op: ShareOp) {
        let error = code.filter(|code| *code != 0).map(ErrorCode::from_wire);
        let outcome = match error {
            None if code.is_some() => Outcome::Ok,
            // The write of the acknowledgements may still take effect.
            None | Some(ErrorCode::NotLeaderOrFollower | ErrorCode::CoordinatorNotAvailable) => Outcome::Unknown,
            Some(_) => Outcome::Fail,
        };
        self.history.operations.push(Operation {
            process: u32::try_from(sender.client).unwrap_or(u32::MAX),
            invoked: sender.invoked,
            completed: self.now,
            outcome,
            error: error.map(ErrorCode::name),
            server: Some(sender.server),
            kind: OpKind::Share(Box::new(op)),
        });
    }
}

impl ShareRequests {
    fn tp(&self, (id, partition): (TopicId, i32)) -> Tp {
        Tp { topic: self.names.get(&id).cloned().unwrap_or_default(), partition, id: Some(id) }
    }
}
