//! Turns the admin changes that write no metadata record into events for the history, with their user (ADR 0035).

use std::net::SocketAddr;

use ottla_collections::OrdMap;
use ottla_engine::Mono;
use ottla_engine::effect::Response;
use ottla_engine::event::Caller;
use ottla_engine::input::Request;
use ottla_extension::event::{Id, Part, Record, RecordKey, Requester, Trigger, names};
use ottla_protocol::messages::{DeleteRecordsRequest, RequestBody, ResponseBody};
use ottla_usage::shorten;
use parking_lot::Mutex;

/// A consumer that assigns its own partitions commits like an admin tool, but regularly. So only a connection's first
/// such commit after this pause is an event.
const COMMIT_PAUSE_MS: i64 = 60_000;
/// The name of the series of a connection's [purges](is_purge). No group has an empty id.
const PURGES: &str = "";

/// A request that becomes an event if it succeeds.
#[derive(Debug)]
pub struct AdminChange {
    kind: &'static str,
    /// `None` if the response names the subjects.
    subject: Option<Id>,
    requester: Requester,
    /// The offset below which the request deletes records, by partition.
    trims: OrdMap<Part, i64>,
}

/// The group and the time of a connection's last commit from outside a group, or the time of its last purge.
#[derive(Debug, Default)]
pub struct LastCommit(Mutex<Option<(String, Mono)>>);

impl LastCommit {
    /// Records a commit, and returns whether it begins a new series.
    fn begins_series(&self, group: &str, now: Mono) -> bool {
        let group = shorten(group);
        let mut last = self.0.lock();
        let is_first =
            last.as_ref().is_none_or(|(previous, at)| *previous != group || at.plus_ms(COMMIT_PAUSE_MS) < now);
        *last = Some((group, now));
        is_first
    }
}

impl AdminChange {
    /// Returns `None` unless `request` is such a change. Most requests are not, so the clock is read only on demand.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the controller reports the other changes")]
    pub fn of(request: &Request, last_commit: &LastCommit, now: impl Fn() -> Mono) -> Option<Box<Self>> {
        let group = |id: &str| Some(Id::Group(id.into()));
        let (kind, subject) = match &request.body {
            RequestBody::DeleteRecords(it) if is_purge(it) && !last_commit.begins_series(PURGES, now()) => return None,
            RequestBody::DeleteRecords(_) => (names::RECORDS_DELETED, None),
            RequestBody::DeleteGroups(_) => (names::GROUP_DELETED, None),
            RequestBody::OffsetDelete(it) => (names::OFFSETS_DELETED, group(&it.group_id)),
            RequestBody::DeleteShareGroupOffsets(it) => (names::OFFSETS_DELETED, group(&it.group_id)),
            RequestBody::AlterShareGroupOffsets(it) => (names::OFFSETS_SET, group(&it.group_id)),
            RequestBody::OffsetCommit(commit)
                if commit.generation_id_or_member_epoch < 0 && last_commit.begins_series(&commit.group_id, now()) =>
            {
                (names::OFFSETS_SET, group(&commit.group_id))
            }
            RequestBody::AddRaftVoter(it) => (names::VOTER_ADDED, Some(Id::Controller(it.voter_id))),
            RequestBody::RemoveRaftVoter(it) => (names::VOTER_REMOVED, Some(Id::Controller(it.voter_id))),
            _ => return None,
        };

        let trims = if let RequestBody::DeleteRecords(it) = &request.body { trims_of(it) } else { OrdMap::new() };
        Some(Box::new(Self { kind, subject, requester: requester(&Caller::from_request(request)), trims }))
    }

    /// Returns the events for the parts of the change that have succeeded. Their keys are not set.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other requests have one subject")]
    pub fn finish(&self, response: &Response, last_commit: &LastCommit) -> Vec<Record> {
        let Response::Body(body) = response else { return Vec::new() };

        let mut events = Vec::new();
        match &**body {
            ResponseBody::DeleteRecords(response) => {
                for topic in &response.topics {
                    for partition in topic.partitions.iter().filter(|it| it.error_code == 0) {
                        let part = Part { topic: topic.name.as_str().into(), partition: partition.partition_index };

                        // A mirror repeats a trim every few seconds while the hold of its copy keeps records.
                        if self.trims.get(&part).is_some_and(|offset| *offset <= partition.low_watermark) {
                            events.push(self.record(Id::Partition(part)).with("offset", partition.low_watermark));
                        }
                    }
                }
            }
            ResponseBody::DeleteGroups(response) => {
                for result in response.results.iter().filter(|it| it.error_code == 0) {
                    events.push(self.record(Id::Group(result.group_id.as_str().into())));
                }
            }
            _ => {
                let mut has_failed = false;
                body.for_each_error(|_| has_failed = true);

                if has_failed {
                    // The retry is the event.
                    *last_commit.0.lock() = None;
                } else if let Some(subject) = &self.subject {
                    events.push(self.record(subject.clone()));
                }
            }
        }
        events
    }

    fn record(&self, subject: Id) -> Record {
        let trigger = Some(Trigger::Request(self.requester.clone()));
        Record { trigger, ..Record::new(RecordKey::default(), self.kind, subject) }
    }
}

fn trims_of(request: &DeleteRecordsRequest) -> OrdMap<Part, i64> {
    let mut trims = OrdMap::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let part = Part { topic: topic.name.as_str().into(), partition: partition.partition_index };
            trims.insert(part, partition.offset);
        }
    }
    trims
}

/// Kafka Streams trims its repartition topics twice a minute, which would displace all other events from the history.
fn is_purge(request: &DeleteRecordsRequest) -> bool {
    request.topics.iter().all(|topic| topic.name.ends_with("-repartition"))
}

/// Returns the sender of a request, as an event names it.
#[must_use]
pub fn requester(caller: &Caller) -> Requester {
    let address = caller.peer.parse::<SocketAddr>();
    Requester {
        user: shorten(caller.principal.as_str()),
        client_id: shorten(caller.client_id.as_deref().unwrap_or_default()),
        // A forwarded request has no port.
        address: address.map_or_else(|_| caller.peer.to_string(), |it| it.ip().to_canonical().to_string()),
        api: caller.api.name().to_owned(),
        request: caller.request.0,
    }
}
