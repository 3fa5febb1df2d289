//! Finds out which records a partition has: the coordinator's only query for the bounds of a partition.
//!
//! A query asks the partition's leader for the log start offset, and then for the high watermark, because a ListOffsets
//! request can name a partition only once. For a dead-letter topic, it then asks another coordinator how far redrives
//! have come. Every query ends. Only one that a client waits for is retried: the next periodic check asks again anyway.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem::discriminant;
use core::ops::Range;

use ottla_collections::OrdSet;
use ottla_extension::share::progress_group;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{EARLIEST_TIMESTAMP, LATEST_TIMESTAMP};
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{OffsetFetchRequest, RequestBody, ResponseBody};

use super::lag_responses::PendingLag;
use super::list_offsets::{self, ListedOffsets};
use super::{GroupCoordinator, Shared};
use crate::api::ENTRIES_PER_STEP;
use crate::calls::leader_calls::{CallItem, LeaderCalls};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::peer::{CallId, Link};
use crate::metadata::{Image, OFFSETS_TOPIC, coordinator_log};

/// The queries in progress.
pub(super) type BacklogQueries = LeaderCalls<BacklogQuery>;

/// What a query is for.
#[derive(Debug)]
pub(super) enum Purpose {
    /// The retained records, for the expiry of a shard's offsets.
    Expiry { shard: LogId },
    /// The retained dead letters that no redrive of this share group has handled.
    DeadLetters { shard: LogId, group: Arc<str> },
    /// The records from a share-partition's start offset on.
    ShareLag(Box<PendingLag>),
}

/// A query for one partition.
#[derive(Debug)]
pub(super) struct BacklogQuery {
    purpose: Purpose,
    log: LogId,
    topic: Arc<str>,
    step: Step,
}

/// What a query asks for next, and what it already knows.
#[derive(Debug)]
enum Step {
    LogStart,
    HighWatermark { start: Offset },
    Progress { group: Arc<str>, retained: Range<Offset> },
}

impl Shared {
    /// Starts a query for a partition of `topic`.
    pub(super) fn query_backlog(&mut self, purpose: Purpose, log: LogId, topic: Arc<str>) {
        let step = match &purpose {
            Purpose::Expiry { .. } | Purpose::DeadLetters { .. } => Step::LogStart,
            Purpose::ShareLag(lag) => Step::HighWatermark { start: lag.start_offset() },
        };
        self.backlogs.push(BacklogQuery { purpose, log, topic, step });
    }
}

impl GroupCoordinator {
    /// Sends the queued queries.
    pub(crate) fn send_backlog_queries(&mut self, cx: &mut Context<'_>) {
        if self.shared.backlogs.has_unsent() {
            for query in self.shared.backlogs.send(cx) {
                self.finish_query(query, Err(ErrorCode::LeaderNotAvailable), cx);
            }
        }
    }

    /// Handles the response to a step of some queries, or the request's failure (`None`).
    pub(crate) fn on_backlog_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let listed = ListedOffsets::of(body);
        for query in self.shared.backlogs.complete(call) {
            let offset = match &query.step {
                Step::LogStart | Step::HighWatermark { .. } => listed.get(&query.topic, query.log.partition),
                Step::Progress { group, .. } => {
                    committed_offset(body, group, &query).ok_or(ErrorCode::CoordinatorNotAvailable)
                }
            };

            match (offset, &query.purpose) {
                (Ok(offset), _) => self.advance_query(query, offset, cx),
                (Err(code), Purpose::ShareLag(lag)) if lag.should_retry(code, cx) => {
                    self.shared.backlogs.retry(query, cx);
                }
                (Err(code), _) => self.finish_query(query, Err(code), cx),
            }
        }
    }

    pub(crate) fn on_backlog_timer(&mut self, cx: &mut Context<'_>) {
        self.shared.backlogs.on_timer(cx);
    }

    /// Continues a query whose current step has returned `offset`.
    fn advance_query(&mut self, mut query: BacklogQuery, offset: Offset, cx: &mut Context<'_>) {
        query.step = match (&query.step, &query.purpose) {
            (Step::LogStart, _) => Step::HighWatermark { start: offset },
            (Step::HighWatermark { start }, Purpose::DeadLetters { group, .. }) => {
                Step::Progress { group: progress_group(group).into(), retained: *start..offset }
            }
            (Step::HighWatermark { start }, Purpose::Expiry { .. } | Purpose::ShareLag(_)) => {
                let records = *start..offset;
                return self.finish_query(query, Ok(records), cx);
            }
            (Step::Progress { retained, .. }, _) => {
                let unhandled = retained.start.max(offset)..retained.end;
                return self.finish_query(query, Ok(unhandled), cx);
            }
        };
        self.shared.backlogs.push(query);
    }

    /// Passes a result to whoever has asked.
    fn finish_query(&mut self, query: BacklogQuery, offsets: Result<Range<Offset>, ErrorCode>, cx: &mut Context<'_>) {
        let log = query.log;

        // Ignore the error: a shard that has been unloaded has no use for the result.
        let _ = match query.purpose {
            Purpose::Expiry { shard } => {
                self.execute_on(shard, cx, |groups, cx| groups.on_retained_offsets(log, offsets.ok(), cx))
            }
            Purpose::DeadLetters { shard, group } => {
                self.execute_on(shard, cx, |groups, _| groups.on_dead_letters_counted(&group, log, offsets.ok()))
            }
            Purpose::ShareLag(lag) => return self.shared.lag.on_backlog(*lag, offsets, cx),
        };
    }
}

/// Finds the offset of `group` in the query's partition, which is 0 if it has none. Returns `None` after an error.
fn committed_offset(body: Option<&ResponseBody>, group: &str, query: &BacklogQuery) -> Option<Offset> {
    let Some(ResponseBody::OffsetFetch(response)) = body else { return None };
    let result = response.groups.iter().find(|it| it.group_id == group).filter(|it| it.error_code == 0)?;

    // Depending on its version, the response has either the id or the name.
    let topics = result.topics.iter().filter(|it| it.topic_id == query.log.topic_id || it.name == *query.topic);
    match topics.flat_map(|it| &it.partitions).find(|it| it.partition_index == query.log.partition.get()) {
        Some(partition) if partition.error_code != 0 => None,
        Some(partition) => Some(Offset::new(partition.committed_offset)),
        None => Some(Offset::ZERO),
    }
}

impl CallItem for BacklogQuery {
    const LINK: Link = Link::Backlogs;
    const TIMER: Timer = Timer::Backlogs;
    const TIMEOUT_MS: i64 = 5_000;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        100
    }

    fn log(&self, image: &Image) -> Option<LogId> {
        match &self.step {
            Step::LogStart | Step::HighWatermark { .. } => Some(self.log),
            Step::Progress { group, .. } => coordinator_log(image, OFFSETS_TOPIC, group),
        }
    }

    /// Takes queries that are at the same step.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let step = queue.front().map(|query| discriminant(&query.step));
        let count = queue.iter().take(ENTRIES_PER_STEP).take_while(|it| Some(discriminant(&it.step)) == step).count();
        queue.drain(..count).collect()
    }

    fn request(batch: &[Self]) -> RequestBody {
        let partitions = batch.iter().map(|query| (&*query.topic, query.log.partition));
        match batch.first().expect("a batch has a query").step {
            Step::LogStart => list_offsets::request(EARLIEST_TIMESTAMP, partitions),
            Step::HighWatermark { .. } => list_offsets::request(LATEST_TIMESTAMP, partitions),
            Step::Progress { .. } => progress_request(batch),
        }
    }
}

fn progress_request(batch: &[BacklogQuery]) -> RequestBody {
    let mut ids = OrdSet::new();
    for query in batch {
        if let Step::Progress { group, .. } = &query.step {
            ids.insert(&**group);
        }
    }

    let groups =
        ids.into_iter().map(|id| OffsetFetchRequestGroup { group_id: id.into(), topics: None, ..Default::default() });
    OffsetFetchRequest { groups: groups.collect(), ..Default::default() }.into()
}
