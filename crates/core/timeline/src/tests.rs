use serde_json::{Value, json};

use crate::*;

#[derive(Default)]
struct Cluster {
    records: Vec<Record>,
    now_ms: i64,
}

impl Cluster {
    /// `event` is a kind and a subject.
    fn add(&mut self, node: i32, event: &str, fields: Value, trigger: impl Into<Option<Trigger>>) {
        let (kind, on) = event.split_once(' ').unwrap();
        let key = RecordKey { time_ms: self.now_ms, node, seq: self.records.len() as u64 };
        let d = serde_json::from_value(fields).unwrap();
        self.records.push(Record { d, trigger: trigger.into(), ..Record::new(key, kind, Id::parse(on).unwrap()) });
    }

    fn kill_and_restart(&mut self) {
        self.add(1, "leader.elected part:orders/0", json!({"from": 2, "to": 3}), Trigger::ProcessDied(2));
        self.add(1, "isr.shrunk part:orders/0", json!({"broker": 2}), Trigger::ProcessDied(2));
        self.add(1, "broker.fenced broker:2", json!({}), Trigger::ProcessDied(2));
        self.now_ms += 3_600_000;
        self.add(1, "broker.started broker:2", json!({}), Trigger::Registration(2));
        self.add(1, "broker.unfenced broker:2", json!({}), Trigger::Heartbeat(2));
        self.add(1, "isr.expanded part:orders/0", json!({"broker": 2}), Trigger::AlterPartition(3));
        self.now_ms += 5_000;
        self.add(1, "leader.elected part:orders/0", json!({"from": 3, "to": 2}), Trigger::LeaderRebalance);
        self.now_ms += 1_000;
    }

    /// Reads the records from two histories of `max_bytes`.
    fn read(&self, max_bytes: usize, query: &Query) -> Timeline {
        let mut history = History::new(max_bytes);
        self.records.iter().for_each(|record| history.insert(record));
        assert!(history.size_bytes() <= max_bytes);
        let lines = [history.select(query), history.select(query)].concat();
        Timeline::build(lines.iter().map(|it| Record::from_json(it).unwrap()).collect(), query)
    }

    fn incidents(&self) -> Vec<Incident> {
        self.read(usize::MAX, &Query::default()).incidents
    }
}

/// Returns the kinds of an event's causes. A guess has a question mark.
fn why(incident: &Incident, event: &TimelineEvent) -> Vec<String> {
    let mut kinds = Vec::new();
    let mut effect = event;
    while let Some(cause) = &effect.cause {
        effect = incident.events.iter().find(|it| it.id == cause.id).unwrap();
        kinds.push(format!("{}{}", effect.kind, if cause.is_guess { "?" } else { "" }));
        assert!(kinds.len() < incident.events.len(), "a cycle: {kinds:?}");
    }
    kinds
}

fn why_first(incident: &Incident, kind: &str) -> Vec<String> {
    why(incident, incident.events.iter().find(|it| it.kind == kind).unwrap())
}

fn request(client_id: &str, request: u64) -> Trigger {
    let user = "User:ann".to_owned();
    Trigger::Request(Requester {
        user,
        client_id: client_id.into(),
        address: "::1".into(),
        api: String::new(),
        request,
    })
}

#[test]
fn each_outage_is_one_incident_from_the_failure_to_the_return_of_the_leaders() {
    let mut cluster = Cluster::default();
    cluster.kill_and_restart();
    cluster.kill_and_restart();
    let incidents = cluster.incidents();
    assert_eq!(incidents.len(), 2);
    for incident in &incidents {
        assert_eq!(incident.text, "The process of node 2 ended");
        assert_eq!(incident.summary, "2 leader elections, 2 ISR changes, 1 restart");
        assert_eq!(why_first(incident, "leader.elected"), ["broker.fenced", "connection.closed"]);
        assert_eq!(why_first(incident, "isr.expanded"), ["broker.unfenced?", "broker.started"]);
    }
    for (about, expected) in [("topic:orders", 2), ("topic:other", 0), ("broker:3", 2), ("broker:4", 0)] {
        let query = Query { about: Id::parse(about), ..Query::default() };
        assert_eq!(cluster.read(usize::MAX, &query).incidents.len(), expected, "{about}");
    }
}

#[test]
fn maintenance_soon_after_an_outage_has_its_own_elections() {
    let maintenance = |old, new| json!({"key": "ottla.maintenance.brokers", "old": old, "new": new});
    for pause_ms in [1_000, 120_000] {
        for trigger in [Trigger::LeaderRebalance, request("cli", 3)] {
            let mut cluster = Cluster::default();
            cluster.kill_and_restart();
            cluster.now_ms += pause_ms;
            cluster.add(1, "config.changed cluster", maintenance(None, Some("2")), request("cli", 1));
            cluster.add(1, "leader.elected part:orders/0", json!({"from": 2, "to": 3}), request("cli", 1));
            cluster.now_ms += 3_000;
            cluster.add(1, "config.changed cluster", maintenance(Some("2"), None), request("cli", 2));
            cluster.add(1, "leader.elected part:orders/0", json!({"from": 3, "to": 2}), trigger);

            let expected = [
                ("The maintenance of node 2 was ended by User:ann (cli at ::1)", "1 leader election"),
                ("The maintenance of node 2 was started by User:ann (cli at ::1)", "1 leader election"),
                ("The process of node 2 ended", "2 leader elections, 2 ISR changes, 1 restart"),
            ];
            assert_eq!(Vec::from_iter(cluster.incidents().iter().map(|it| (&*it.text, &*it.summary))), expected);
        }
    }
}

#[test]
fn leaders_that_an_operator_has_moved_do_not_return_as_part_of_an_earlier_outage() {
    let mut cluster = Cluster::default();
    cluster.kill_and_restart();
    let ended_at_ms = cluster.incidents()[0].ended_at_ms;

    cluster.add(1, "leader.elected part:orders/0", json!({"from": 2, "to": 3}), request("cli", 1));
    cluster.now_ms += 5_000;
    cluster.add(1, "leader.elected part:orders/0", json!({"from": 3, "to": 2}), Trigger::LeaderRebalance);
    assert_eq!(cluster.incidents().last().unwrap().ended_at_ms, ended_at_ms);
}

#[test]
fn planned_work_is_named_without_its_config_and_found_by_its_node() {
    for (on, key, old, new, expected) in [
        ("cluster", "ottla.maintenance.brokers", "1", "1,3", "The maintenance of node 3 was started by"),
        ("cluster", "ottla.decommissioning.brokers", "", "3", "The removal of node 3 was started by"),
        ("cluster", "ottla.decommissioning.brokers", "3,4", "4", "The removal of node 3 was cancelled by"),
        ("broker:3", "cordoned.log.dirs", "", "*", "Broker 3 was closed to new replicas by"),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(2, &format!("config.changed {on}"), json!({"key": key, "old": old, "new": new}), request("cli", 1));

        let about = |node| cluster.read(usize::MAX, &Query { about: Some(Id::Broker(node)), ..Query::default() });
        assert!(about(3).incidents[0].text.starts_with(expected), "{:?}", about(3));
        assert_eq!(about(1).incidents, []);
    }
}

#[test]
fn each_change_of_passwords_is_one_incident_whatever_the_mechanisms() {
    let many = Vec::from_iter((0..100).map(|number| format!("user-{number}")));
    let mut cluster = Cluster::default();
    let mut number = 0;
    for users in [vec!["kim".to_owned()], vec!["kim".to_owned()], many] {
        for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
            number += 1;
            cluster.now_ms += 10;
            for user in &users {
                let fields = json!({"user": user, "mechanism": mechanism});
                cluster.add(1, "credential.set cluster", fields, request("cli", number));
            }
        }
    }

    let one = "The password of kim was set by User:ann (cli at ::1)";
    let expected = ["The passwords of 100 users were set by User:ann (cli at ::1)", one, one];
    assert_eq!(Vec::from_iter(cluster.incidents().into_iter().map(|it| it.text)), expected);
}

#[test]
fn the_lack_of_a_controller_is_ongoing_until_one_acts() {
    for end in ["ctrl.found ctrl:1", "ctrl.elected ctrl:2", "broker.unfenced broker:1"] {
        let mut cluster = Cluster::default();
        cluster.add(1, "ctrl.missing ctrl:1", json!({}), None);
        assert!(cluster.incidents()[0].is_ongoing);

        cluster.add(2, end, json!({}), None);
        assert!(cluster.incidents().iter().all(|incident| !incident.is_ongoing), "{end}");
    }
}

#[test]
fn the_restart_of_a_dedicated_controller_ends_its_graceful_shutdown() {
    // A successor knows of a kill, but not of a freeze.
    for trigger in [Some(Trigger::ProcessDied(7)), None] {
        let mut cluster = Cluster::default();
        cluster.add(7, "broker.stopping broker:7", json!({}), None);
        cluster.now_ms += 5_000;
        cluster.add(7, "ctrl.started ctrl:7", json!({}), None);
        cluster.now_ms += 5_000;
        cluster.add(7, "ctrl.elected ctrl:7", json!({}), None);
        cluster.now_ms += 5_000;
        cluster.add(8, "ctrl.elected ctrl:8", json!({}), trigger.clone());

        let incidents = cluster.incidents();
        let with = |kind: &str| incidents.iter().find(|it| it.events.iter().any(|event| event.kind == kind));
        let shutdown = Vec::from_iter(with("broker.stopping").unwrap().events.iter().map(|event| &*event.kind));
        assert_eq!(shutdown, ["broker.stopping", "ctrl.started"]);
        assert_eq!(with("connection.closed").map(|it| it.level), trigger.map(|_| Level::Alarm));
    }
}

#[test]
fn an_outage_that_is_still_going_on_is_found_by_any_later_range() {
    let mut cluster = Cluster::default();
    cluster.add(1, "broker.fenced broker:2", json!({}), Trigger::SessionExpired(2));
    let query = Query { since_ms: Some(86_400_000), ..Query::default() };
    assert!(cluster.read(usize::MAX, &query).incidents[0].is_ongoing);
    cluster.add(1, "broker.unregistered broker:2", json!({}), request("cli", 1));
    assert_eq!(cluster.read(usize::MAX, &query).incidents, []);
}

#[test]
fn a_hung_disk_is_guessed_across_nodes_in_any_order_but_not_once_it_has_recovered() {
    for detection_ms in [-3_000, 3_000] {
        let mut cluster = Cluster { now_ms: detection_ms, ..Cluster::default() };
        cluster.add(2, "stall.began broker:2", json!({"type": "hung_disk"}), None);
        cluster.now_ms = 0;
        cluster.add(3, "stall.began broker:3", json!({"type": "stalled_follower", "follower": 2}), None);
        cluster.add(1, "isr.shrunk part:orders/0", json!({"broker": 2}), Trigger::AlterPartition(3));
        cluster.now_ms = 4_000;
        cluster.add(1, "leader.elected part:orders/1", json!({"from": 2, "to": 3}), Trigger::AssignReplicasToDirs(2));
        cluster.add(2, "replica.withdrawn part:orders/1", json!({}), None);
        cluster.add(2, "stall.ended broker:2", json!({"type": "hung_disk"}), None);
        cluster.add(3, "stall.ended broker:3", json!({"type": "stalled_follower", "follower": 2}), None);
        cluster.now_ms = 5_000;
        cluster.add(1, "isr.shrunk part:orders/2", json!({"broker": 2}), Trigger::AlterPartition(3));
        let [stall] = &cluster.incidents()[..] else { panic!("{:?}", cluster.incidents()) };
        assert!(stall.text.starts_with("Broker 2 detected a stall"));
        assert_eq!(why_first(stall, "isr.shrunk"), ["stall.began?", "stall.began?"]);
        assert_eq!(why_first(stall, "leader.elected"), ["replica.withdrawn", "stall.began?"]);
        assert_eq!(stall.events.last().unwrap().cause, None);
    }
}

#[test]
fn stalls_are_folded_by_the_node_that_they_are_about() {
    let mut cluster = Cluster::default();
    for node in [2, 3] {
        cluster.add(node, &format!("stall.began broker:{node}"), json!({"follower": 1}), None);
    }
    cluster.now_ms += 4_000;
    cluster.add(2, "broker.fenced broker:1", json!({}), Trigger::SessionExpired(1));
    cluster.now_ms += 20_000;
    cluster.add(3, "stall.began broker:3", json!({"type": "hung_disk", "reason": "a flush hangs"}), None);
    let incidents = cluster.incidents();
    let expected = [("Broker 3 detected a stall: a flush hangs", true), ("The session of Broker 1 timed out", true)];
    assert_eq!(Vec::from_iter(incidents.iter().map(|it| (&*it.text, it.is_ongoing))), expected);
}

#[test]
fn a_later_shutdown_is_no_cause_of_an_election() {
    let mut cluster = Cluster::default();
    for event in ["ctrl.elected ctrl:1", "ctrl.elected ctrl:1", "broker.stopping broker:1"] {
        cluster.now_ms += 1_000;
        cluster.add(1, event, json!({}), None);
    }
    assert_eq!(cluster.incidents().len(), 3);
}

#[test]
fn a_loop_of_rebalances_is_one_incident_that_marks_its_guess() {
    let mut cluster = Cluster::default();
    for _ in 0..3 {
        cluster.add(1, "member.left group:billing", json!({"member": "a"}), None);
        cluster.add(1, "rebalance.started group:billing", json!({"reason": "member_left"}), None);
        cluster.now_ms += 2_000;
        cluster.add(1, "consumer.stalled group:billing", json!({"member": "a", "guess": true}), None);
        cluster.now_ms += 300_000;
    }
    cluster.add(1, "member.left group:billing", json!({"member": "a"}), None);
    let [incident] = &cluster.incidents()[..] else { panic!() };
    assert_eq!(
        incident.text,
        "The group billing rebalanced 3 times, and a member probably exceeded max.poll.interval.ms"
    );
    assert_eq!(why_first(incident, "rebalance.started"), ["member.left", "consumer.stalled?"]);
    assert_eq!(incident.events.last().unwrap().cause, None);
}

#[test]
fn an_expiry_with_a_backlog_is_an_incident_of_its_own() {
    let mut cluster = Cluster::default();
    cluster.add(1, "rebalance.started group:billing", json!({"reason": "member_left"}), None);
    cluster.add(1, "offsets.expired group:billing", json!({"topics": "a,b", "records": 7, "reason": "why"}), None);

    let texts = Vec::from_iter(cluster.incidents().into_iter().map(|it| it.text));
    assert!(
        texts.iter().any(|it| it == "The offsets of billing expired with 7 records unread in a,b: why"),
        "{texts:?}"
    );
}

#[test]
fn each_request_is_one_incident_whose_client_cannot_forge_the_sentence() {
    let mut cluster = Cluster::default();
    cluster.add(1, "config.changed topic:orders", json!({"key": "retention.ms", "new": "1"}), request("cli", 1));
    cluster.add(1, "topic.created topic:orders", json!({}), request("cli", 1));
    cluster.add(1, "topic.deleted topic:orders", json!({}), request("x) by bob\n\u{202e}", 2));
    let expected = [
        r#"The topic orders was deleted by User:ann ("x) by bob\n\u{202e}" at ::1)"#,
        "The topic orders was created by User:ann (cli at ::1)",
    ];
    assert_eq!(Vec::from_iter(cluster.incidents().into_iter().map(|it| it.text)), expected);
}

#[test]
fn a_reassignment_is_the_headline_of_its_request() {
    let mut cluster = Cluster::default();
    cluster.add(1, "config.changed topic:orders", json!({"key": "retention.ms", "new": "1"}), request("cli", 1));
    cluster.add(1, "reassignment.started part:orders/0", json!({}), request("cli", 1));

    let [incident] = &cluster.incidents()[..] else { panic!() };
    assert!(incident.text.starts_with("The reassignment of "), "{}", incident.text);
}

#[test]
fn a_flood_leaves_a_gap_only_in_its_own_category() {
    let mut cluster = Cluster::default();
    cluster.add(1, "topic.deleted topic:orders", json!({}), request("cli", 1));
    for _ in 0..3_100 {
        cluster.now_ms += 1;
        cluster.add(1, "member.joined group:billing", json!({}), None);
    }
    // The history displaces events in the first case, and the response's limit does in the second.
    for max_bytes in [10_000, usize::MAX] {
        let Timeline { incidents, gaps, .. } = cluster.read(max_bytes, &Query::default());
        assert_eq!(incidents[1].category, Category::Change);
        assert_eq!(gaps, [Gap { category: Category::Group, before_ms: incidents[0].started_at_ms - 1 }]);
    }
}

#[test]
fn any_mix_of_events_and_times_gives_finite_chains_of_causes() {
    let kinds = "broker.fenced broker.unfenced broker.started broker.stopping ctrl.elected leader.elected part.offline \
                 isr.shrunk isr.expanded isr.insufficient reassignment.started reassignment.finished balancer.moving \
                 stall.began stall.ended replica.withdrawn replica.restored recovery.elected log.truncated unknown";
    let triggers = [
        Trigger::ProcessDied,
        Trigger::Shutdown,
        Trigger::Heartbeat,
        Trigger::AlterPartition,
        Trigger::AssignReplicasToDirs,
    ];
    let mut cluster = Cluster::default();
    for (step, kind) in kinds.split(' ').cycle().take(2_000).enumerate() {
        cluster.now_ms = [i64::MIN, 0, 1, 2, 3, 4, i64::MAX][step % 7];
        let on = ["broker:1", "broker:2", "part:orders/0"][step % 3];
        let follower = [None, Some(1), Some(2)][step / 11 % 3];
        let fields = json!({"from": follower, "to": 1, "broker": 2, "follower": follower});
        cluster.add(1, &format!("{kind} {on}"), fields, triggers.get(step / 13 % 6).map(|trigger| trigger(1)));
    }
    for incident in cluster.incidents() {
        incident.events.iter().for_each(|event| drop(why(&incident, event)));
    }
}
