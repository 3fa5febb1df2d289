//! What one client has done on one broker.

use std::net::IpAddr;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, OffsetCommitResponse, ResponseBody};
use ottla_protocol::records::Records;

use crate::catalog::Catalog;
use crate::rate::Rate;
use crate::recent::Recent;
use crate::report::{Client, ClientError, IDENTITY_WINDOW_MS, SETTINGS_WINDOW_MS, Subscription};
use crate::request::{Detail, MAX_NAME_BYTES, MAX_SUBSCRIPTIONS, Outcome, RequestSummary, Resource, TopicKey, Writes};
use crate::topics::TopicActivity;

// Upper estimates of the memory of each entry. Any name can replace another, so each counts as the longest.
const ADDRESS_BYTES: usize = 48;
const NAME_BYTES: usize = 64 + MAX_NAME_BYTES;
const SUBSCRIPTION_BYTES: usize = 2 * NAME_BYTES;
const TOPIC_BYTES: usize = NAME_BYTES + size_of::<TopicActivity>();

/// A client that is out of memory forgets the topics that it has not used for this long.
const TOPIC_EXPIRY_MS: i64 = 600_000;
/// A rejection that keeps occurring is returned for the log once in this time.
const REJECTION_INTERVAL_MS: i64 = 60_000;
/// Steps of the protocols, which every healthy client receives.
const ROUTINE_ERRORS: [ErrorCode; 4] = [
    ErrorCode::MemberIdRequired,
    ErrorCode::RebalanceInProgress,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::ConcurrentTransactions,
];
/// The errors of a write that concern its transactional id instead of its topic.
const TRANSACTIONAL_ID_ERRORS: [ErrorCode; 3] =
    [ErrorCode::InvalidProducerEpoch, ErrorCode::ProducerFenced, ErrorCode::TransactionalIdAuthorizationFailed];
/// The errors of a commit that concern one of its topics instead of its group.
const COMMITTED_TOPIC_ERRORS: [ErrorCode; 2] =
    [ErrorCode::UnknownTopicOrPartition, ErrorCode::TopicAuthorizationFailed];

/// A batch that the broker has rejected, and that a retry cannot deliver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    /// The batch's topic.
    pub topic: TopicKey,
    /// The reason.
    pub error: ErrorCode,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Activity {
    /// The estimated memory of the lists and the topics.
    pub(crate) memory: Allowance,
    pub(crate) last_seen_ms: i64,
    pub(crate) last_connected_ms: i64,
    first_seen_ms: Option<i64>,
    requests: Rate,
    throttled_requests: u64,
    throttle_time_ms: u64,
    throttled_ms: Option<i64>,
    addresses: Recent<IpAddr, 32>,
    libraries: Recent<String, 8>,
    groups: Recent<String, 32>,
    /// Each is a group and a topic.
    subscriptions: Recent<(String, String), MAX_SUBSCRIPTIONS>,
    errors: Recent<(ApiKey, ErrorCode, Option<Resource>), 16>,
    topics: OrdMap<TopicKey, Box<TopicActivity>>,
    next_expiry_ms: i64,
}

/// The memory that a client has, and may have.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Allowance {
    pub(crate) used_bytes: usize,
    pub(crate) max_bytes: usize,
    was_exceeded: bool,
}

impl Allowance {
    const fn take(&mut self, bytes: usize) -> bool {
        if self.used_bytes + bytes > self.max_bytes {
            self.was_exceeded = true;
            return false;
        }

        self.used_bytes += bytes;
        true
    }
}

/// Returns whether an error of a write means that its records are not delivered.
#[must_use]
pub const fn is_rejection(error: ErrorCode) -> bool {
    !error.is_retriable() || matches!(error, ErrorCode::CorruptMessage)
}

impl Activity {
    pub(crate) fn has_topics(&self) -> bool {
        !self.topics.is_empty() || self.errors.since(i64::MIN).any(|it| it.value.0 == ApiKey::Produce)
    }

    pub(crate) fn identify(&mut self, address: IpAddr, library: Option<&String>, now_ms: i64) {
        self.addresses.see(&address, now_ms, || self.memory.take(ADDRESS_BYTES));
        if let Some(library) = library {
            self.libraries.see(library, now_ms, || self.memory.take(NAME_BYTES));
        }
    }

    pub(crate) fn count_throttling(&mut self, throttle_time_ms: u64, now_ms: i64) {
        self.throttled_requests += 1;
        self.throttle_time_ms += throttle_time_ms;
        self.throttled_ms = Some(now_ms);
    }

    /// Counts a completed request. Returns a rejection that should be logged.
    pub(crate) fn count(&mut self, request: &RequestSummary, outcome: Outcome<'_>, now_ms: i64) -> Option<Rejection> {
        self.first_seen_ms.get_or_insert(now_ms);
        self.last_seen_ms = now_ms;
        self.requests.add(1, now_ms);

        match outcome {
            Outcome::Closed => {}
            Outcome::Response(_) if matches!(request.detail, Detail::Inspection) => {}
            Outcome::Silent | Outcome::Response(ResponseBody::Produce(_)) => {
                return self.count_writes(&request.detail, outcome, now_ms);
            }
            Outcome::Response(body) => self.count_response(request, body, now_ms),
        }

        None
    }

    fn count_writes(&mut self, request: &Detail, outcome: Outcome<'_>, now_ms: i64) -> Option<Rejection> {
        let Detail::Produce(writes) = request else { return None };
        let Writes { acks, topics, .. } = writes;
        let mut rejection = None;

        // The response need not list the partitions in the order of the request.
        let mut failed = OrdMap::<TopicKey, OrdSet<i32>>::new();
        if let Outcome::Response(ResponseBody::Produce(response)) = outcome {
            let has_ids = matches!(topics.first(), Some((TopicKey::Id(_), _)));
            for topic in &response.responses {
                for partition in topic.partition_responses.iter().filter(|it| it.error_code != 0) {
                    let key = TopicKey::new(if has_ids { "" } else { &topic.name }, topic.topic_id);
                    let error = ErrorCode::from_wire(partition.error_code);
                    let previous_ms = self.count_write_error(writes, &key, partition.index, error, now_ms);
                    let is_due =
                        previous_ms.is_none_or(|at| at / REJECTION_INTERVAL_MS < now_ms / REJECTION_INTERVAL_MS);
                    if is_due && is_rejection(error) {
                        rejection = Some(Rejection { topic: key.clone(), error });
                    }

                    failed.entry(key).or_default().insert(partition.index);
                }
            }
        }

        for (key, batches) in topics {
            let failed = failed.get(key);
            for (partition, batch) in batches {
                if failed.is_none_or(|it| !it.contains(partition)) {
                    self.update_topic(key, now_ms, |topic| topic.count_write(batch, *acks, now_ms));
                }
            }
        }

        rejection
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the errors of other responses are counted without a topic")]
    fn count_response(&mut self, request: &RequestSummary, body: &ResponseBody, now_ms: i64) {
        match body {
            ResponseBody::Fetch(response) if response.error_code == 0 => {
                for topic in &response.responses {
                    let key = TopicKey::new(&topic.topic, topic.topic_id);
                    for partition in &topic.partitions {
                        self.count_read(request, &key, partition.error_code, partition.records.as_ref(), now_ms);
                    }
                }
            }
            ResponseBody::ShareFetch(response) if response.error_code == 0 => {
                for topic in &response.responses {
                    let key = TopicKey::Id(topic.topic_id);
                    for partition in &topic.partitions {
                        self.count_read(request, &key, partition.error_code, partition.records.as_ref(), now_ms);
                        self.count_topic_error(request.api, partition.acknowledge_error_code, &key, now_ms);
                    }
                }
            }
            ResponseBody::Metadata(response) => {
                for topic in response.topics.iter().filter(|it| it.error_code != 0) {
                    let key = TopicKey::new(topic.name.as_deref().unwrap_or_default(), topic.topic_id);
                    self.count_topic_error(request.api, topic.error_code, &key, now_ms);
                }
            }
            ResponseBody::OffsetCommit(response) => self.count_commit(request, response, now_ms),
            _ => {
                let mut has_failed = false;
                body.for_each_error(|code| {
                    has_failed = true;
                    self.count_error(request.api, ErrorCode::from_wire(code), request.detail.resource(), now_ms);
                });

                if let (Detail::Membership { group, subscription }, false) = (&request.detail, has_failed) {
                    self.groups.see(group, now_ms, || self.memory.take(NAME_BYTES));
                    if let Some(topics) = subscription {
                        self.replace_subscription(group, topics, now_ms);
                    }
                }
            }
        }
    }

    /// Counts the first error of each topic.
    fn count_commit(&mut self, request: &RequestSummary, response: &OffsetCommitResponse, now_ms: i64) {
        let mut has_failed = false;
        for topic in &response.topics {
            let Some(failed) = topic.partitions.iter().find(|partition| partition.error_code != 0) else { continue };
            has_failed = true;

            let error = ErrorCode::from_wire(failed.error_code);
            let resource = if COMMITTED_TOPIC_ERRORS.contains(&error) {
                Some(Resource::Topic(TopicKey::new(&topic.name, topic.topic_id)))
            } else {
                request.detail.resource()
            };
            self.count_error(request.api, error, resource, now_ms);
        }

        if let (Detail::Membership { group, .. }, false) = (&request.detail, has_failed) {
            self.groups.see(group, now_ms, || self.memory.take(NAME_BYTES));
        }
    }

    fn replace_subscription(&mut self, group: &str, topics: &[String], now_ms: i64) {
        self.memory.used_bytes -= self.subscriptions.retain(|(other, _)| other != group) * SUBSCRIPTION_BYTES;
        for topic in topics {
            self.subscriptions.see(&(group.to_owned(), topic.clone()), now_ms, || self.memory.take(SUBSCRIPTION_BYTES));
        }
    }

    fn missing_subscriptions(&self, catalog: &dyn Catalog, since_ms: i64, epoch_ms: i64) -> Vec<Subscription> {
        let mut missing = Vec::new();
        for (group, topic) in self.subscriptions.since(i64::MIN).map(|seen| &seen.value) {
            if let Some(heartbeat) = self.groups.since(since_ms).find(|seen| seen.value == *group)
                && !catalog.exists(topic)
            {
                let last_seen_ms = epoch_ms + heartbeat.last_ms;
                missing.push(Subscription { group: group.clone(), topic: topic.clone(), last_seen_ms });
            }
        }

        missing
    }

    fn count_read(
        &mut self,
        request: &RequestSummary,
        key: &TopicKey,
        code: i16,
        records: Option<&Records>,
        now_ms: i64,
    ) {
        if code != 0 {
            self.count_topic_error(request.api, code, key, now_ms);
            return;
        }

        let isolation =
            if let Detail::Fetch { is_read_committed } = request.detail { Some(is_read_committed) } else { None };
        let size_bytes = records.map_or(0, Records::size_bytes);
        self.update_topic(key, now_ms, |topic| topic.count_read(size_bytes, isolation, now_ms));
    }

    /// Returns when the same error occurred before.
    fn count_write_error(
        &mut self,
        writes: &Writes,
        topic: &TopicKey,
        partition: i32,
        error: ErrorCode,
        now_ms: i64,
    ) -> Option<i64> {
        let resource = match &writes.transactional_id {
            Some(id) if TRANSACTIONAL_ID_ERRORS.contains(&error) => id.clone(),
            Some(_) | None => Resource::Topic(topic.clone()),
        };
        let previous_ms = self.count_error(ApiKey::Produce, error, Some(resource.clone()), now_ms);

        // The search for the batch is linear, so it is left to the errors whose remedy needs the size.
        if matches!(error, ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge)
            && let Some(seen) = self.errors.find_mut(&(ApiKey::Produce, error, Some(resource)))
        {
            seen.max_bytes = seen.max_bytes.max(writes.batch_bytes(topic, partition));
        }
        previous_ms
    }

    fn count_topic_error(&mut self, api: ApiKey, code: i16, topic: &TopicKey, now_ms: i64) {
        if code != 0 {
            self.count_error(api, ErrorCode::from_wire(code), Some(Resource::Topic(topic.clone())), now_ms);
        }
    }

    /// Returns when the same error occurred before.
    fn count_error(&mut self, api: ApiKey, error: ErrorCode, resource: Option<Resource>, now_ms: i64) -> Option<i64> {
        if ROUTINE_ERRORS.contains(&error) {
            return None;
        }
        self.errors.see(&(api, error, resource), now_ms, || self.memory.take(NAME_BYTES))
    }

    fn update_topic(&mut self, key: &TopicKey, now_ms: i64, update: impl FnOnce(&mut TopicActivity)) {
        if let Some(topic) = self.topics.get_mut(key) {
            update(topic);
        } else if self.memory.take(TOPIC_BYTES) {
            update(self.topics.entry(key.clone()).or_default());
        } else if now_ms >= self.next_expiry_ms {
            self.next_expiry_ms = now_ms + TOPIC_EXPIRY_MS;
            let count_before = self.topics.len();
            self.topics.retain(|_, topic| topic.is_used_since(now_ms - TOPIC_EXPIRY_MS));
            self.memory.used_bytes -= (count_before - self.topics.len()) * TOPIC_BYTES;
        }
    }

    /// Describes everything but the client's names and connections. `epoch_ms` is the wall-clock time at which the
    /// tracker's clock was 0.
    pub(crate) fn describe(&self, broker: i32, catalog: &dyn Catalog, now_ms: i64, epoch_ms: i64) -> Client {
        let since_ms = self.last_seen_ms - IDENTITY_WINDOW_MS;
        let settings_since_ms = self.last_seen_ms - SETTINGS_WINDOW_MS;
        let is_complete = self.addresses.is_complete_since(since_ms)
            && self.libraries.is_complete_since(settings_since_ms)
            && self.groups.is_complete_since(since_ms);

        let groups = self.groups.since(since_ms);
        let mut client = Client {
            addresses: self.addresses.since(since_ms).map(|it| it.value.to_canonical().to_string()).collect(),
            libraries: self.libraries.since(settings_since_ms).map(|it| it.value.clone()).collect(),
            groups: groups.map(|it| it.value.clone()).collect(),
            first_seen_ms: epoch_ms + self.first_seen_ms.unwrap_or(self.last_seen_ms),
            last_seen_ms: epoch_ms + self.last_seen_ms,
            last_connected_ms: epoch_ms + self.last_connected_ms,
            reported_at_ms: epoch_ms + now_ms,
            requests_per_second: self.requests.per_second(now_ms),
            throttled_requests: self.throttled_requests,
            throttle_time_ms: self.throttle_time_ms,
            last_throttled_ms: self.throttled_ms.map(|at_ms| epoch_ms + at_ms),
            missing_subscriptions: self.missing_subscriptions(catalog, since_ms, epoch_ms),
            is_truncated: self.memory.was_exceeded || !is_complete,
            ..Client::default()
        };

        for (key, topic) in &self.topics {
            if let Some(name) = catalog.topic_name(key) {
                client.produces.extend(topic.writes(&name, now_ms, epoch_ms));
                client.consumes.extend(topic.reads(&name, now_ms, epoch_ms));
            }
        }

        for seen in self.errors.since(i64::MIN) {
            let (api, error, resource) = &seen.value;
            client.errors.push(ClientError {
                error: error.name().to_owned(),
                api: api.name().to_owned(),
                broker,
                batch_bytes: seen.max_bytes,
                count: seen.count,
                last_seen_ms: epoch_ms + seen.last_ms,
                ..naming(resource.as_ref(), catalog)
            });
        }

        client
    }
}

/// Returns an otherwise empty error that names `resource`.
fn naming(resource: Option<&Resource>, catalog: &dyn Catalog) -> ClientError {
    let mut error = ClientError::default();
    match resource {
        Some(Resource::Topic(key)) => error.topic = catalog.topic_name(key),
        Some(Resource::Group(id)) => error.group = Some(id.clone()),
        Some(Resource::TransactionalId(id)) => error.transactional_id = Some(id.clone()),
        None => {}
    }
    error
}
