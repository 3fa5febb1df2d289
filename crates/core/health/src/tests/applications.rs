//! The problems of applications.

use ottla_client_core::ClientConfig;
use ottla_protocol::ErrorCode;
use ottla_usage::{Client, ClientError, ConsumedTopic, FailedLogin, ProducedTopic};

use crate::rules::{FAILURE_WINDOW_MS, of_clients, of_failing_clients};
use crate::{Health, Kind, Severity, Status};

const ERROR_MS: i64 = 1_000_000;

fn error(api: &str, code: ErrorCode) -> ClientError {
    let names = match api {
        "Produce" | "Fetch" | "Metadata" => ClientError { topic: Some("orders".into()), ..ClientError::default() },
        "EndTxn" => ClientError { transactional_id: Some("pay".into()), ..ClientError::default() },
        _ => ClientError { group: Some("billing".into()), ..ClientError::default() },
    };
    let is_topic_missing = code == ErrorCode::UnknownTopicOrPartition;
    ClientError {
        api: api.into(),
        error: code.name().into(),
        count: 5,
        last_seen_ms: ERROR_MS,
        is_topic_missing,
        ..names
    }
}

fn client(id: &str, error: ClientError) -> Client {
    Client {
        user: "User:ann".into(),
        client_id: id.into(),
        errors: vec![error],
        reported_at_ms: ERROR_MS + 1,
        ..Client::default()
    }
}

fn writes(topic: &str, last_used_ms: i64) -> Vec<ProducedTopic> {
    vec![ProducedTopic { topic: topic.into(), last_used_ms, ..ProducedTopic::default() }]
}

fn judge(client: &Client) -> Option<(Kind, Severity)> {
    let problems = of_failing_clients(std::slice::from_ref(client), &[]);
    problems.first().map(|problem| (problem.kind, problem.severity))
}

#[test]
fn a_failing_application_is_named_but_leaves_the_cluster_healthy() {
    for (api, code, kind) in [
        ("Heartbeat", ErrorCode::FencedInstanceId, Kind::DuplicateInstanceIds),
        ("ConsumerGroupHeartbeat", ErrorCode::UnreleasedInstanceId, Kind::DuplicateInstanceIds),
        ("JoinGroup", ErrorCode::InconsistentGroupProtocol, Kind::IncompatibleAssignors),
        ("JoinGroup", ErrorCode::InvalidSessionTimeout, Kind::RejectedRequests),
        ("Produce", ErrorCode::PolicyViolation, Kind::RejectedRequests),
        ("EndTxn", ErrorCode::ProducerFenced, Kind::FencedProducers),
        ("EndTxn", ErrorCode::InvalidProducerEpoch, Kind::FencedProducers),
        ("Metadata", ErrorCode::UnknownTopicOrPartition, Kind::MissingTopics),
        ("Metadata", ErrorCode::TopicAuthorizationFailed, Kind::DeniedAccess),
        ("FindCoordinator", ErrorCode::GroupAuthorizationFailed, Kind::DeniedAccess),
        ("Produce", ErrorCode::InvalidRecord, Kind::RejectedRecords),
        ("Produce", ErrorCode::NotEnoughReplicas, Kind::BlockedWrites),
        ("Fetch", ErrorCode::OffsetOutOfRange, Kind::OutOfRange),
    ] {
        let clients = ["a", "b"].map(|id| client(id, error(api, code)));
        let health = Health::new(of_clients(&clients, &[]), Vec::new());

        let [problem] = &health.problems[..] else { panic!("{code}: {health:?}") };
        assert_eq!((problem.kind, problem.severity, health.status), (kind, Severity::Failing, Status::Healthy));
        assert!(problem.sentence.contains(r#"clients "a", "b" of User:ann"#), "{}", problem.sentence);
    }
}

#[test]
fn a_denial_may_be_solved_only_if_the_client_has_used_its_topic_since() {
    let denial = ClientError { topic: Some("orders".into()), ..error("Metadata", ErrorCode::TopicAuthorizationFailed) };
    for (written_ms, may_be_solved) in [(ERROR_MS - 1, false), (ERROR_MS + 1, true)] {
        let client = Client { produces: writes("orders", written_ms), ..client("shop", denial.clone()) };
        let sentence = &of_failing_clients(&[client], &[])[0].sentence;
        assert_eq!(sentence.contains("may have solved this"), may_be_solved, "{sentence}");
    }
}

#[test]
fn an_invalid_topic_with_a_legal_name_is_one_that_a_mirror_has_reserved() {
    for (topic, is_reserved) in [("refunds", true), ("re funds", false)] {
        let error = ClientError { topic: Some(topic.into()), ..error("Metadata", ErrorCode::InvalidTopicException) };
        let problems = of_failing_clients(&[client("shop", error)], &[]);
        assert_eq!(format!("{problems:?}").contains("ottla mirror status"), is_reserved, "{problems:?}");
    }
}

#[test]
fn the_problem_of_clients_that_have_all_fallen_silent_has_its_age() {
    let age = |ages_ms: [i64; 2]| {
        let failing = client("pod", error("EndTxn", ErrorCode::ProducerFenced));
        let clients = ages_ms.map(|age_ms| Client { reported_at_ms: ERROR_MS + age_ms, ..failing.clone() });
        of_failing_clients(&clients, &[])[0].last_seen_ms_ago
    };
    assert_eq!(age([200_000, 90_000]), Some(90_000));
    assert_eq!(age([200_000, 1_000]), None);
}

#[test]
fn errors_that_clients_handle_are_no_problem() {
    for error in [
        error("Produce", ErrorCode::NotLeaderOrFollower),
        error("Produce", ErrorCode::OutOfOrderSequenceNumber),
        error("Heartbeat", ErrorCode::NotCoordinator),
        error("DescribeGroups", ErrorCode::GroupIdNotFound),
        error("Fetch", ErrorCode::UnknownTopicOrPartition),
        ClientError { count: 1, ..error("Metadata", ErrorCode::UnknownTopicOrPartition) },
        ClientError { is_topic_missing: false, ..error("Metadata", ErrorCode::UnknownTopicOrPartition) },
    ] {
        assert_eq!(judge(&client("a", error.clone())), None, "{error:?}");
    }
}

#[test]
fn a_tool_that_only_looks_is_no_failing_application() {
    for id in [&ClientConfig::default().client_id, "adminclient-1"] {
        let judge = |api, code| judge(&client(id, error(api, code)));
        let denied = |severity| Some((Kind::DeniedAccess, severity));

        assert_eq!(judge("Metadata", ErrorCode::UnknownTopicOrPartition), None);
        assert_eq!(judge("Metadata", ErrorCode::TopicAuthorizationFailed), denied(Severity::Notice));
        assert_eq!(judge("FindCoordinator", ErrorCode::GroupAuthorizationFailed), denied(Severity::Notice));
        assert_eq!(judge("Produce", ErrorCode::TopicAuthorizationFailed), denied(Severity::Failing));
    }
}

#[test]
fn a_deleted_topic_fails_only_the_consumers_that_it_stops() {
    let severity = |client: &Client| judge(client).map(|(_, severity)| severity);

    let mut consumer = client("a", error("Metadata", ErrorCode::UnknownTopicOrPartition));
    consumer.consumes.push(ConsumedTopic { topic: "other".into(), ..ConsumedTopic::default() });
    assert_eq!(severity(&consumer), Some(Severity::Failing), "it has never had the topic");

    consumer.errors.push(ClientError { topic: None, ..error("Fetch", ErrorCode::UnknownTopicId) });
    assert_eq!(severity(&consumer), Some(Severity::Notice));
    assert_eq!(severity(&Client { consumes: Vec::new(), ..consumer.clone() }), Some(Severity::Failing));

    let commit = ClientError { api: "OffsetCommit".into(), ..consumer.errors[0].clone() };
    consumer.errors.push(commit);
    assert_eq!(severity(&consumer), Some(Severity::Failing), "it keeps retrying a commit");
    assert_eq!(severity(&Client { reported_at_ms: ERROR_MS + 10_000, ..consumer }), Some(Severity::Notice));
}

#[test]
fn an_error_counts_for_longer_without_a_sign_of_recovery() {
    let failed = client("a", error("Produce", ErrorCode::MessageTooLarge));
    let after = |age_ms, client: &Client| {
        judge(&Client { reported_at_ms: ERROR_MS + age_ms, ..client.clone() }).map(|(_, severity)| severity)
    };

    let busy_elsewhere = Client { produces: writes("other", ERROR_MS + 1), ..failed.clone() };
    for silent in [&failed, &busy_elsewhere] {
        assert_eq!([after(300_000, silent), after(FAILURE_WINDOW_MS, silent)], [Some(Severity::Failing), None]);
    }

    let writing = Client { produces: writes("orders", ERROR_MS + 1), ..failed.clone() };
    assert_eq!([after(29_000, &writing), after(30_000, &writing)], [Some(Severity::Degraded), None]);

    let restarted = Client { last_connected_ms: ERROR_MS + 1, ..failed };
    assert_eq!([after(29_000, &restarted), after(30_000, &restarted)], [Some(Severity::Failing), None]);
}

#[test]
fn the_failed_logins_of_a_user_are_one_problem() {
    let login = |address: &str, age_ms, has_succeeded_since| FailedLogin {
        user: Some("ann".into()),
        address: address.into(),
        age_ms,
        has_succeeded_since,
        ..FailedLogin::default()
    };
    let logins = [login("a", 0, true), login("b", 60_000, false), login("c", 60_000, true)];

    let [problem] = &of_failing_clients(&[], &logins)[..] else { panic!() };
    assert!(problem.sentence.starts_with("A client at a, b cannot"), "{}", problem.sentence);
}

#[test]
fn a_name_that_a_client_chooses_cannot_change_a_command() {
    let denied = error("FindCoordinator", ErrorCode::GroupAuthorizationFailed);
    let problems = of_failing_clients(&[client("a", ClientError { group: Some("x; rm".into()), ..denied })], &[]);

    let command = problems[0].remedy.steps()[0].command.as_deref();
    assert_eq!(command, Some("ottla acl add --principal User:ann --group 'x; rm' --operation read"));
}
