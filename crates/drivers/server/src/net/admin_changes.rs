//! Adds the admin changes that write no metadata record to the event history, with their user.

use std::sync::Arc;

use ottla_engine::effect::Response;
use ottla_engine::event::Caller;
use ottla_engine::input::Request;
use ottla_engine::{Mono, Now};
use ottla_protocol::messages::{RequestBody, ResponseBody};
use ottla_timeline::{Id, Part, Record, RecordKey, Requester, Trigger};
use ottla_usage::shorten;
use parking_lot::Mutex;

use crate::driver::Clock;
use crate::observe::events::{EventLog, requester};

/// A consumer that assigns its own partitions commits like an admin tool, but regularly. So only a connection's first
/// such commit after this pause is an event.
const COMMIT_PAUSE_MS: i64 = 60_000;

/// A request that becomes an event if it succeeds.
#[derive(Debug)]
pub(super) struct AdminChange {
    log: Arc<EventLog>,
    kind: &'static str,
    /// `None` if the response names the subjects.
    subject: Option<Id>,
    requester: Requester,
}

/// The group and the time of a connection's last commit from outside a group.
#[derive(Debug, Default)]
pub(super) struct LastCommit(Mutex<Option<(String, Mono)>>);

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
    #[expect(clippy::wildcard_enum_match_arm, reason = "the controller reports the other changes")]
    pub(super) fn of(
        request: &Request,
        last_commit: &LastCommit,
        log: &Arc<EventLog>,
        clock: Clock,
    ) -> Option<Box<Self>> {
        let group = |id: &str| Some(Id::Group(id.into()));
        let (kind, subject) = match &request.body {
            RequestBody::DeleteRecords(_) => ("records.deleted", None),
            RequestBody::DeleteGroups(_) => ("group.deleted", None),
            RequestBody::OffsetDelete(it) => ("offsets.deleted", group(&it.group_id)),
            RequestBody::DeleteShareGroupOffsets(it) => ("offsets.deleted", group(&it.group_id)),
            RequestBody::AlterShareGroupOffsets(it) => ("offsets.set", group(&it.group_id)),
            RequestBody::OffsetCommit(it)
                if it.generation_id_or_member_epoch < 0 && last_commit.begins_series(&it.group_id, clock.mono()) =>
            {
                ("offsets.set", group(&it.group_id))
            }
            RequestBody::AddRaftVoter(it) => ("voter.added", Some(Id::Controller(it.voter_id))),
            RequestBody::RemoveRaftVoter(it) => ("voter.removed", Some(Id::Controller(it.voter_id))),
            _ => return None,
        };
        Some(Box::new(Self {
            log: Arc::clone(log),
            kind,
            subject,
            requester: requester(&Caller::from_request(request)),
        }))
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the other requests have one subject")]
    pub(super) fn finish(&self, response: &Response, last_commit: &LastCommit, now: Now) {
        let Response::Body(body) = response else { return };
        match &**body {
            ResponseBody::DeleteRecords(response) => {
                for topic in &response.topics {
                    for partition in topic.partitions.iter().filter(|it| it.error_code == 0) {
                        let part = Part { topic: topic.name.as_str().into(), partition: partition.partition_index };
                        self.log.add(self.record(Id::Partition(part)).with("offset", partition.low_watermark), now);
                    }
                }
            }
            ResponseBody::DeleteGroups(response) => {
                for result in response.results.iter().filter(|it| it.error_code == 0) {
                    self.log.add(self.record(Id::Group(result.group_id.as_str().into())), now);
                }
            }
            _ => {
                let mut has_failed = false;
                body.for_each_error(|_| has_failed = true);
                if has_failed {
                    // The retry is the event.
                    *last_commit.0.lock() = None;
                } else if let Some(subject) = &self.subject {
                    self.log.add(self.record(subject.clone()), now);
                }
            }
        }
    }

    fn record(&self, subject: Id) -> Record {
        let trigger = Some(Trigger::Request(self.requester.clone()));
        Record { trigger, ..Record::new(RecordKey::default(), self.kind, subject) }
    }
}
