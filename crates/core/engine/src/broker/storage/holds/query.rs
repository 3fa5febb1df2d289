//! Asks the coordinators how far the groups have read the held partitions that this broker leads.
//!
//! A query first covers the shards of `__consumer_offsets` that can have such a group. If one of them is a share group,
//! it then covers those of `__share_group_state`. In that order, it cannot miss a share-partition that is being
//! initialized. Its result counts only if every shard has answered.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::positions::{HeldTopic, Position, PositionQuery, Positions};
use ottla_extension::tags::{POSITION_QUERY_TAG, POSITIONS_TAG};
use ottla_protocol::ids::{LogId, TopicId};
use ottla_protocol::messages::{ReadShareGroupStateSummaryRequest, RequestBody, ResponseBody};

use crate::calls::leader_calls::{CallItem, LeaderCalls};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::coordinators::survey::logs_of;
use crate::interface::peer::{CallId, Link};
use crate::metadata::{Image, OFFSETS_TOPIC, SHARE_STATE_TOPIC, coordinator_log};
use crate::primitives::time::Mono;

/// How long a query may take. This outlasts a coordinator's failover, and bounds the age of the first answers.
const QUERY_TIMEOUT_MS: i64 = 15_000;

/// The end of a query.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) topics: Arc<[HeldTopic]>,
    /// The slowest group of each partition in which one counts, or `None` if a shard has not answered.
    pub(super) slowest: Option<OrdMap<LogId, Position>>,
}

/// Runs one query at a time.
#[derive(Debug, Default)]
pub(super) struct Queries {
    running: Option<Query>,
    calls: LeaderCalls<Question>,
}

#[derive(Debug)]
struct Query {
    topics: Arc<[HeldTopic]>,
    deadline: Mono,
    /// The shards that have yet to answer. Each of them has one [`Question`].
    pending: OrdSet<LogId>,
    share_shards: ShareShards,
    /// See [`Positions::active_share_groups`].
    active_share_groups: OrdMap<TopicId, Vec<Arc<str>>>,
    slowest: OrdMap<LogId, Position>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ShareShards {
    Unneeded,
    Needed,
    Asked,
}

#[derive(Debug)]
struct Question {
    shard: LogId,
    topics: Arc<[HeldTopic]>,
}

impl Queries {
    pub(super) const fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn begin(&mut self, topics: Arc<[HeldTopic]>, cx: &mut Context<'_>) -> Option<Outcome> {
        assert!(!self.is_running(), "the caller waits for the previous query");
        let mut query = Query {
            topics,
            deadline: cx.now.mono.plus_ms(QUERY_TIMEOUT_MS),
            pending: OrdSet::new(),
            share_shards: ShareShards::Unneeded,
            active_share_groups: OrdMap::new(),
            slowest: OrdMap::new(),
        };

        if cx.image.topics.by_name(OFFSETS_TOPIC).is_some() {
            query.ask(group_shards(&query.topics, cx.image), &Arc::clone(&query.topics), &mut self.calls);
        } else {
            query.add_absent_groups();
        }

        self.running = Some(query);
        self.advance(cx)
    }

    /// Handles a coordinator's response, or the request's failure (`None`).
    pub(super) fn on_response(
        &mut self,
        call: CallId,
        body: Option<&ResponseBody>,
        cx: &mut Context<'_>,
    ) -> Option<Outcome> {
        let questions = self.calls.complete(call);
        if questions.is_empty() {
            return self.advance(cx);
        }

        let answer = match body {
            Some(ResponseBody::ReadShareGroupStateSummary(response)) => {
                POSITIONS_TAG.read(&response.unknown_tagged_fields)
            }
            Some(_) | None => Some(Positions::default()),
        };
        // Apache Kafka does not know the query, so asking again is of no use.
        let Some(positions) = answer else { return self.give_up() };

        let query = self.running.as_mut().expect("questions end with their query");
        for question in questions {
            if positions.shards.contains(&question.shard) {
                query.pending.remove(&question.shard);
            } else {
                self.calls.retry(question, cx);
            }
        }

        query.add(positions);
        self.advance(cx)
    }

    pub(super) fn on_timer(&mut self, cx: &mut Context<'_>) -> Option<Outcome> {
        self.calls.on_timer(cx);
        if self.running.as_ref()?.deadline <= cx.now.mono { self.give_up() } else { self.advance(cx) }
    }

    /// Ends the query without a result.
    pub(super) fn give_up(&mut self) -> Option<Outcome> {
        self.calls.remove_where(|_| true);
        Some(Outcome { topics: self.running.take()?.topics, slowest: None })
    }

    /// Sends what is due, and ends the query if it is complete.
    fn advance(&mut self, cx: &mut Context<'_>) -> Option<Outcome> {
        let query = self.running.as_mut()?;
        if query.pending.is_empty() && query.share_shards == ShareShards::Needed {
            let Some(shards) = all_shards(SHARE_STATE_TOPIC, cx.image) else { return self.give_up() };
            query.share_shards = ShareShards::Asked;
            query.ask(shards, &query.topics_with_share_groups(), &mut self.calls);
        }

        if query.pending.is_empty() {
            let Query { topics, slowest, .. } = self.running.take()?;
            return Some(Outcome { topics, slowest: Some(slowest) });
        }

        for leaderless in self.calls.send(cx) {
            self.calls.retry(leaderless, cx);
        }
        // The calls may wait for those of an earlier query, which have no timer of their own any more.
        self.calls.set_timer(cx);
        None
    }
}

impl Query {
    fn ask(&mut self, shards: OrdSet<LogId>, topics: &Arc<[HeldTopic]>, calls: &mut LeaderCalls<Question>) {
        for &shard in shards.iter() {
            calls.push(Question { shard, topics: Arc::clone(topics) });
        }
        self.pending = shards;
    }

    /// Returns the topics with their active share groups among the named ones.
    fn topics_with_share_groups(&self) -> Arc<[HeldTopic]> {
        let mut topics = self.topics.to_vec();
        for topic in &mut topics {
            let active = self.active_share_groups.get(&topic.id).into_iter().flatten();
            topic.hold.named.extend(active.map(|group| String::from(&**group)));
        }
        topics.into()
    }

    fn add(&mut self, positions: Positions) {
        for (topic_id, group) in positions.active_share_groups {
            self.active_share_groups.entry(topic_id).or_default().push(group);
        }
        if positions.has_share_groups && self.share_shards == ShareShards::Unneeded {
            self.share_shards = ShareShards::Needed;
        }

        for (log, position) in positions.slowest {
            if self.slowest.get(&log).is_none_or(|slowest| position < *slowest) {
                self.slowest.insert(log, position);
            }
        }
    }

    /// Answers for a cluster that has never had a group.
    fn add_absent_groups(&mut self) {
        for topic in self.topics.iter() {
            let Some(group) = topic.hold.named.first() else { continue };
            for log in logs_of(topic) {
                self.slowest.insert(log, Position { offset: None, group: group.as_str().into() });
            }
        }
    }
}

/// Returns the shards of `__consumer_offsets` that can have a group for which one of `topics` waits.
fn group_shards(topics: &[HeldTopic], image: &Image) -> OrdSet<LogId> {
    if topics.iter().any(|topic| topic.hold.is_open()) {
        return all_shards(OFFSETS_TOPIC, image).unwrap_or_default();
    }

    let groups = topics.iter().flat_map(|topic| &topic.hold.named);
    groups.filter_map(|group| coordinator_log(image, OFFSETS_TOPIC, group)).collect()
}

fn all_shards(topic: &str, image: &Image) -> Option<OrdSet<LogId>> {
    let topic = image.topics.by_name(topic)?;
    Some(topic.iter().map(|(partition, _)| LogId { topic_id: topic.id, partition }).collect())
}

impl CallItem for Question {
    const LINK: Link = Link::Positions;
    const TIMER: Timer = Timer::Positions;
    const TIMEOUT_MS: i64 = 5_000;

    /// A coordinator with many groups answers for one shard per request.
    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        50
    }

    fn log(&self, _image: &Image) -> Option<LogId> {
        Some(self.shard)
    }

    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        queue.drain(..).collect()
    }

    fn request(batch: &[Self]) -> RequestBody {
        let shards = batch.iter().map(|question| question.shard).collect();
        let query = PositionQuery { shards, topics: batch[0].topics.to_vec() };

        let mut request = ReadShareGroupStateSummaryRequest::default();
        POSITION_QUERY_TAG.write(&query, &mut request.unknown_tagged_fields);
        request.into()
    }
}
