//! The rules for the errors that applications receive.
//!
//! A broker sees only that an error occurred. Many errors are fatal, so that the client falls silent or exits, and no
//! later request shows whether it has been fixed. An error therefore counts for a short time in any case, and for
//! longer unless the client shows a sign of recovery: a successful write or read, or a new connection.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::clients::CONSOLE_CLIENT_ID;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ApiKey;
use ottla_protocol::topic_name;
use ottla_usage::{Client, ClientError, FailedLogin, Subscription, is_rejection, is_tool};

use crate::findings::access::{Denial, DeniedAccess, FailedLogins};
use crate::findings::clients::Clients;
use crate::findings::requests::{
    DuplicateInstanceIds, IncompatibleAssignors, MissingTopics, OutOfRange, RejectedRequests, RemovedFromGroup,
};
use crate::findings::writes::{BlockedWrites, FencedProducers, RejectedRecords};
use crate::own::SAMPLE_PREFIX;
use crate::problem::Problem;

/// How long a failure counts without a sign of recovery. That outlasts the five minutes after which clients refresh
/// their metadata, and after which Kubernetes restarts a container that keeps crashing.
pub const FAILURE_WINDOW_MS: i64 = 360_000;
/// How long a failure counts in any case.
const RECENT_MS: i64 = 30_000;
/// A client that still waits for something would have retried in this time.
const RETRY_MS: i64 = 10_000;
/// Fewer occurrences of a retriable error are normal, for example while a topic is created.
const MIN_RETRIES: u64 = 3;

/// The requests without which a producer or a consumer cannot work.
const ESSENTIAL_APIS: [ApiKey; 20] = [
    ApiKey::Metadata,
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::SyncGroup,
    ApiKey::Heartbeat,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::StreamsGroupHeartbeat,
    ApiKey::ShareGroupHeartbeat,
    ApiKey::ShareFetch,
    ApiKey::ShareAcknowledge,
    ApiKey::OffsetFetch,
    ApiKey::OffsetCommit,
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];

/// Those of them that tools also send, only to look at a topic or a group.
const LOOKUP_APIS: [ApiKey; 4] = [ApiKey::Metadata, ApiKey::ListOffsets, ApiKey::FindCoordinator, ApiKey::OffsetFetch];

/// Why clients fail. The clients of one user with the same cause form one problem.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    Denied { denial: Denial, is_admin_request: bool },
    MissingTopic { topic: String },
    RejectedRecords { topic: Option<String>, error: ErrorCode },
    BlockedWrites { topic: Option<String>, error: ErrorCode },
    Fenced { transactional_id: Option<String> },
    DuplicateInstanceId { group: Option<String> },
    IncompatibleAssignors { group: Option<String>, is_remote: bool },
    RejectedRequests { topic: Option<String>, error: ErrorCode, advice: &'static str },
    OutOfRange { topic: Option<String> },
    RemovedFromGroup { group: Option<String> },
}

/// The clients with one cause, and the most telling of their errors.
struct Affected {
    clients: Clients,
    example: ClientError,
    /// The time since the latest of the errors.
    age_ms: i64,
}

pub(super) fn check(clients: &[Client], problems: &mut Vec<Problem>) {
    let mut by_cause = OrdMap::<(&str, Cause), Affected>::new();
    for client in clients.iter().filter(|client| !is_run_by_console(client)) {
        for (cause, error) in current_failures(client) {
            let first = || Affected { clients: Clients::only(client), example: error.clone(), age_ms: i64::MAX };
            by_cause.entry((&client.user, cause)).or_insert_with(first).add(client, &error);
        }
    }
    problems.extend(by_cause.into_iter().map(|((_, cause), affected)| to_problem(cause, affected)));
}

/// The console looks up whatever its pages show. It displays its errors itself, and those of its sample traffic.
fn is_run_by_console(client: &Client) -> bool {
    client.client_id == CONSOLE_CLIENT_ID || client.client_id.starts_with(SAMPLE_PREFIX)
}

fn current_failures(client: &Client) -> Vec<(Cause, ClientError)> {
    let mut failures = Vec::new();
    for error in &client.errors {
        if let Some(cause) = cause_of(error, client)
            && is_current(&cause, error, client)
        {
            failures.push((cause, error.clone()));
        }
    }

    // A member keeps sending heartbeats, so silence means that it has gone.
    for Subscription { group, topic, last_seen_ms } in client.missing_subscriptions.iter().cloned() {
        if client.reported_at_ms.saturating_sub(last_seen_ms) < RECENT_MS {
            let error =
                ClientError { topic: Some(topic.clone()), group: Some(group), last_seen_ms, ..Default::default() };
            failures.push((Cause::MissingTopic { topic }, error));
        }
    }
    failures
}

impl Affected {
    fn add(&mut self, client: &Client, error: &ClientError) {
        self.clients.ids.insert(client.client_id.clone());
        self.age_ms = self.age_ms.min(client.reported_at_ms.saturating_sub(error.last_seen_ms));
        self.clients.is_stuck |= !has_progressed_since(error, client) && !is_leftover_lookup(error, client);

        match &error.group {
            Some(group) => _ = self.clients.groups.insert(group.as_str().into()),
            None => self.clients.groups.extend(client.groups.iter().map(|group| Arc::from(group.as_str()))),
        }
        if error.batch_bytes > self.example.batch_bytes {
            self.example = error.clone();
        }
    }
}

/// Returns `None` for an error that clients handle by themselves.
#[expect(clippy::wildcard_enum_match_arm, reason = "most errors only make a client retry")]
fn cause_of(error: &ClientError, client: &Client) -> Option<Cause> {
    let code = error.code()?;
    let api = ESSENTIAL_APIS.into_iter().find(|api| api.name() == error.api);
    let is_admin_request = api.is_none_or(|api| LOOKUP_APIS.contains(&api) && is_tool(&client.client_id));
    if is_denial(code) {
        return Some(Cause::Denied { denial: denial_of(api, code, error), is_admin_request });
    }
    if is_admin_request {
        return None;
    }

    let api = api?;
    let ClientError { topic, group, transactional_id, .. } = error.clone();
    Some(match code {
        // A fetch also fails for a moment after a topic is deleted, even if the client no longer needs it.
        ErrorCode::UnknownTopicOrPartition if error.is_topic_missing && api != ApiKey::Fetch => {
            Cause::MissingTopic { topic: topic? }
        }
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend if api == ApiKey::Produce => {
            Cause::BlockedWrites { topic, error: ErrorCode::NotEnoughReplicas }
        }
        ErrorCode::KafkaStorageError if api == ApiKey::Produce => Cause::BlockedWrites { topic, error: code },
        ErrorCode::ProducerFenced => Cause::Fenced { transactional_id },
        ErrorCode::InvalidProducerEpoch if topic.is_none() => Cause::Fenced { transactional_id },
        ErrorCode::FencedInstanceId | ErrorCode::UnreleasedInstanceId => Cause::DuplicateInstanceId { group },
        ErrorCode::InconsistentGroupProtocol => Cause::IncompatibleAssignors { group, is_remote: false },
        ErrorCode::UnsupportedAssignor => Cause::IncompatibleAssignors { group, is_remote: true },
        ErrorCode::OffsetOutOfRange => Cause::OutOfRange { topic },
        ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch => Cause::RemovedFromGroup { group },
        // An idempotent producer recovers from these by sending its batches again.
        ErrorCode::OutOfOrderSequenceNumber | ErrorCode::DuplicateSequenceNumber | ErrorCode::UnknownProducerId => {
            return None;
        }
        // Tools also get this error for a group that does not exist.
        ErrorCode::GroupIdNotFound if api == ApiKey::OffsetFetch => return None,
        _ if topic.as_deref().is_some_and(|topic| is_held_by_mirror(topic, api, code)) => {
            Cause::RejectedRequests { topic, error: code, advice: RejectedRequests::TOO_EARLY }
        }
        _ if api == ApiKey::Produce && is_rejection(code) => Cause::RejectedRecords { topic, error: code },
        _ => Cause::RejectedRequests { topic: None, error: code, advice: RejectedRequests::advice_for(code)? },
    })
}

/// Returns whether an application's request has failed because the topic is a mirror's copy, or is in its source.
fn is_held_by_mirror(topic: &str, api: ApiKey, code: ErrorCode) -> bool {
    let is_reserved = api == ApiKey::Metadata && code == ErrorCode::InvalidTopicException;
    code == ErrorCode::PolicyViolation || (is_reserved && topic_name::check(topic).is_ok())
}

const fn is_denial(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
    )
}

fn denial_of(api: Option<ApiKey>, code: ErrorCode, error: &ClientError) -> Denial {
    if let Some(topic) = error.topic.clone() {
        return match api {
            Some(ApiKey::Produce) => Denial::Write { topic },
            Some(ApiKey::Fetch | ApiKey::ShareFetch | ApiKey::OffsetCommit) => Denial::Read { topic },
            Some(_) | None => Denial::Describe { topic },
        };
    }

    // A request about a group or a transaction can also be denied for one of its topics.
    match (code, error.group.clone(), error.transactional_id.clone()) {
        (ErrorCode::GroupAuthorizationFailed, Some(group), _) => Denial::Group { group },
        (ErrorCode::TransactionalIdAuthorizationFailed, _, Some(id)) => Denial::Transaction { id },
        _ => Denial::Other { api: error.api.clone(), error: error.error.clone() },
    }
}

fn is_current(cause: &Cause, error: &ClientError, client: &Client) -> bool {
    let age_ms = client.reported_at_ms.saturating_sub(error.last_seen_ms);
    let has_retried = error.count >= MIN_RETRIES;
    let has_recovered = has_progressed_since(error, client) || client.last_connected_ms > error.last_seen_ms;

    // Any consumer's last commit can follow the deletion of its topic, but some keep retrying it.
    let is_missing_topic = matches!(cause, Cause::MissingTopic { .. });
    let is_late_commit = is_missing_topic && error.api == ApiKey::OffsetCommit.name();

    if is_late_commit || matches!(cause, Cause::BlockedWrites { .. }) {
        has_retried && age_ms < RETRY_MS
    } else if is_missing_topic {
        has_retried && counts(age_ms, has_recovered)
    } else {
        counts(age_ms, has_recovered)
    }
}

const fn counts(age_ms: i64, has_recovered: bool) -> bool {
    age_ms < if has_recovered { RECENT_MS } else { FAILURE_WINDOW_MS }
}

/// Returns whether the client has written or read since the error: in the error's topic, if it has one.
fn has_progressed_since(error: &ClientError, client: &Client) -> bool {
    let writes = client.produces.iter().map(|writes| (&writes.topic, writes.last_used_ms));
    let reads = client.consumes.iter().map(|reads| (&reads.topic, reads.last_used_ms));
    writes.chain(reads).any(|(topic, used_ms)| {
        used_ms > error.last_seen_ms && error.topic.as_ref().is_none_or(|failed| failed == topic)
    })
}

/// Returns whether a consumer that still reads other topics looks one up that has probably been deleted under it.
/// librdkafka does that for a subscription by pattern, without any harm. The failed fetch may lack the topic's name.
fn is_leftover_lookup(error: &ClientError, client: &Client) -> bool {
    let is_lookup = error.is_topic_missing && error.api == ApiKey::Metadata.name();
    let has_lost_topic = client.errors.iter().any(|earlier| {
        earlier.api == ApiKey::Fetch.name()
            && matches!(earlier.code(), Some(ErrorCode::UnknownTopicId | ErrorCode::UnknownTopicOrPartition))
    });
    let reads_others = client.consumes.iter().any(|reads| Some(&reads.topic) != error.topic.as_ref());

    is_lookup && has_lost_topic && reads_others
}

fn to_problem(cause: Cause, Affected { clients, example, age_ms }: Affected) -> Problem {
    let problem = match cause {
        Cause::Denied { denial, is_admin_request } => Problem::new(DeniedAccess { clients, denial, is_admin_request }),
        Cause::MissingTopic { topic } => Problem::new(MissingTopics { clients, topic }),
        Cause::RejectedRecords { topic, error } => {
            Problem::new(RejectedRecords { clients, topic, error, batch_bytes: example.batch_bytes })
        }
        Cause::BlockedWrites { topic, error } => {
            Problem::new(BlockedWrites { clients, topic, error, broker: NodeId::new(example.broker) })
        }
        Cause::Fenced { transactional_id } => Problem::new(FencedProducers { clients, transactional_id }),
        Cause::DuplicateInstanceId { group } => Problem::new(DuplicateInstanceIds { clients, group }),
        Cause::IncompatibleAssignors { group, is_remote } => {
            Problem::new(IncompatibleAssignors { clients, group, is_remote })
        }
        Cause::RejectedRequests { topic, error, advice } => {
            Problem::new(RejectedRequests { clients, api: example.api, topic, error, advice })
        }
        Cause::OutOfRange { topic } => Problem::new(OutOfRange { clients, topic }),
        Cause::RemovedFromGroup { group } => Problem::new(RemovedFromGroup { clients, group }),
    };
    with_age(problem, age_ms)
}

/// Adds the age of an error that is no longer recent, so that a client that has gone is not taken for a running one.
fn with_age(mut problem: Problem, age_ms: i64) -> Problem {
    if age_ms >= RECENT_MS {
        problem.last_seen_ms_ago = Some(age_ms.unsigned_abs());
    }
    problem
}

pub(super) fn check_logins(logins: &[FailedLogin], problems: &mut Vec<Problem>) {
    let mut by_user = OrdMap::<_, Vec<_>>::new();
    for login in logins.iter().filter(|login| counts(login.age_ms, login.has_succeeded_since)) {
        by_user.entry((&login.listener, &login.user)).or_default().push(login);
    }

    for ((listener, user), failures) in by_user {
        let latest = failures.iter().min_by_key(|login| login.age_ms).expect("each entry has a failure");
        let addresses = OrdSet::from_iter(failures.iter().map(|login| login.address.clone()));
        let problem = Problem::new(FailedLogins {
            listener: listener.clone(),
            user: user.clone(),
            addresses: addresses.into_iter().collect(),
            reason: latest.reason.clone(),
        });
        problems.push(with_age(problem, latest.age_ms));
    }
}
