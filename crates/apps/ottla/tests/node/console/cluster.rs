//! The console when a broker is down or hard to reach.

use std::time::Duration;

use ottla_protocol::messages::AlterPartitionReassignmentsRequest;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use rustix::process::Signal;
use serde_json::json;

use crate::cluster::{create_topic, join, join_as, join_as_broker, start_first_node};
use crate::members::SoleMember;
use crate::testkit::{
    CSRF, Client, Console, Node, Process, TempDir, batch, command, exit, free_port, item, problem_kinds, proxy, retry,
    run_json, with_effects,
};

/// Asserts that a command gives up with the exit code of a timeout, and names `cause`. Returns its output.
fn assert_gives_up(node: &Node, line: &str, cause: &str) -> String {
    let output = command(&Vec::from_iter(line.split(' '))).args(["-b", &node.kafka.to_string()]).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(
        output.status.code() == Some(exit::TIMED_OUT) && stderr.contains(cause) && !stderr.contains("timed out"),
        "{line}: {stderr}"
    );
    String::from_utf8(output.stdout).unwrap()
}

/// Asserts that a command names `cause` while it is waiting.
fn assert_waits(node: &Node, line: &str, cause: &str) {
    let process = Process::spawn(command(&Vec::from_iter(line.split(' '))).args(["-b", &node.kafka.to_string()]));
    process.lines.expect(&format!("{cause}; this command may have to wait"));
}

#[test]
fn killed_broker_and_its_partitions_are_named() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let console = Console(first.http);
    create_topic(&mut Client::connect(first.kafka), "shared", &[1, 2]);
    create_topic(&mut Client::connect(first.kafka), "single", &[2]);
    Console(second.http).until("overview", |it| it["health"]["status"] == "healthy" && it["topics"] == 2);

    second.kill();
    // These endpoints respond even before the broker is fenced.
    assert_eq!(console.get("topics")["items"].as_array().unwrap().len(), 2);
    assert_ne!(console.get("brokers")["items"][1]["state"], "up");
    let overview =
        console.until("overview", |it| it["offline_partitions"] == 1 && it["under_replicated_partitions"] == 1);
    assert_eq!(overview["health"]["status"], "failing");
    let cause = item(&overview["health"]["problems"], "kind", "fenced_brokers");
    assert_eq!(cause["subjects"], json!([{ "type": "node", "node": 2 }]));
    let effects = problem_kinds(&cause["effects"]);
    assert!(effects.contains(&"offline_partitions") && effects.contains(&"under_replicated"), "{effects:?}");
    assert_eq!([0, 1].map(|index| &overview["affected"][index]["topic"]), ["single", "shared"]);
    assert_eq!(
        ["single", "shared"].map(|it| console.get(&format!("topic?name={it}"))["offsets"].as_u64()),
        [None, Some(0)]
    );
    assert!(console.get("topic?name=single")["warnings"].to_string().contains("offline"));
    assert!(console.get("transactions")["warnings"].to_string().contains("offline"));
    assert_gives_up(&first, "topic trim single --before @latest --dry-run", "single-0 on broker 2 has no leader");
    assert_waits(&first, "consume single --exit-at-end", "single-0 on broker 2 has no leader");
    assert_eq!(
        console.until("delays", |it| it.to_string().contains("leader"))["causes"][0],
        "single-0 on broker 2 has no leader"
    );
}

#[test]
fn commands_give_up_on_an_offline_coordinator() {
    let dir = TempDir::new("console");
    let factors = ["offsets.topic", "transaction.state.log"].map(|it| format!("--set={it}.replication.factor=1"));
    let first = Node::start_on(&dir.join("1"), &["--controller-port", "0", &factors[0], &factors[1]]);
    let second = join(&first, &dir, "2");
    for topic in ["__consumer_offsets", "__transaction_state"] {
        create_topic(&mut Client::connect(first.kafka), topic, &[2]);
    }
    second.kill();
    Console(first.http).until("overview", |it| it["offline_partitions"] == 2);
    std::thread::scope(|scope| {
        for line in
            ["group delete g --dry-run", "group seek g --to 0 --dry-run", "txn abort t --dry-run", "txn describe t"]
        {
            scope.spawn(|| assert_gives_up(&first, line, "on broker 2 has no leader"));
        }
    });
}

#[test]
fn slow_broker_is_named_and_groups_show_their_last_measurement() {
    let dir = TempDir::new("console");
    let advertised = format!("127.0.0.1:{}", free_port());
    let first = start_first_node(&dir);
    let second = join_as(&[&format!("--set=advertised.listeners=PLAINTEXT://{advertised}")], &first, &dir, "2");
    proxy::start(&advertised, &second.kafka.to_string(), |_, _| std::thread::sleep(Duration::from_millis(300)));
    // On a busy machine, the broker may also miss the probe.
    let console = Console(first.http);
    console.until("delays", |it| it["causes"].to_string().contains("broker 2 is"));
    console.until("groups", |it| it["warnings"].to_string().contains("s ago, because broker 2 is"));
}

#[test]
fn frozen_broker_is_named_and_does_not_hide_the_others() {
    let dir = TempDir::new("console");
    // The long session keeps the cluster from fencing the broker, so a report that waits for a failover fails.
    let session = ["--set=broker.session.timeout.ms=600000"];
    let first = Node::start_on(&dir.join("1"), &[&session[..], &["--controller-port", "0"]].concat());
    let second = join_as(&session, &first, &dir, "2");
    let console = Console(first.http);
    create_topic(&mut Client::connect(first.kafka), "shared", &[2, 1]);
    console.until("overview", |it| {
        let is_settled = problem_kinds(&it["health"]["problems"]) == ["too_few_voters"];
        is_settled && it["brokers"][1]["state"] == "up" && it["topics"] == 1
    });
    create_topic(&mut Client::connect(first.kafka), "_schemas", &[2]);
    let mut client = Client::connect(first.kafka);
    create_topic(&mut client, "encoded", &[1]);
    retry(|| client.produce("encoded", batch(&["\0\0\0\0\x01a"])).unwrap());

    second.signal(Signal::STOP);
    let bootstrap = first.kafka.to_string();
    let is_named = |text: String| assert!(text.contains("broker 2 is not responding"), "{text}");
    let record = "record?topic=encoded&partition=0&offset=0";
    std::thread::scope(|scope| {
        for path in ["overview", "brokers", "topics", "topic?name=shared", "groups", "transactions", "denials"] {
            scope.spawn(move || is_named(console.get(path)["warnings"].to_string()));
        }
        for path in ["configs?kind=broker&name=2", "subjects", "records/template?schema=a", record] {
            scope.spawn(move || is_named(console.send(path, &[], None).1.to_string()));
        }
        scope.spawn(|| {
            let updates = console.post("records/scan", &json!({ "topic": "encoded", "filter": "value.a = 1" }));
            assert!(updates.to_string().contains("inconclusive"), "{updates}");
        });
        scope.spawn(|| assert_gives_up(&first, "topic trim shared --before 0 --dry-run", "broker 2 is not responding"));
        for line in ["consume shared --exit-at-end", "produce shared a"] {
            scope.spawn(|| assert_waits(&first, line, "broker 2 is not responding"));
        }
        scope.spawn(|| {
            let doctor = Process::spawn(&mut command(&["doctor", "-b", &bootstrap]));
            doctor.lines.expect("Waiting up to 30s for broker 2");
        });
        scope.spawn(|| assert_eq!(console.get("topic?name=shared")["partitions"][0]["state"], "unresponsive"));
        for line in ["topic list", "topic describe shared", "group list", "group lag", "txn list", "cluster info"] {
            let mut command = command(&Vec::from_iter(line.split(' ').chain(["-b", &bootstrap])));
            scope.spawn(move || {
                let output = command.output().unwrap();
                assert!(output.status.success(), "{line}: {output:?}");
                is_named(String::from_utf8(output.stderr).unwrap());
            });
        }
    });
    for brokers in [console.get("overview")["brokers"].take(), run_json(&["broker", "list", "-b", &bootstrap]).1] {
        assert_eq!([0, 1].map(|index| &brokers[index]["state"]), ["up", "unreachable"]);
    }
    second.signal(Signal::CONT);
    console.until("overview", |it| it["health"]["status"] == "healthy");
}

#[test]
fn node_does_not_need_to_reach_its_advertised_address() {
    let node = Node::start_empty(&["--set", "advertised.listeners=PLAINTEXT://outside.invalid:1"]);
    let created = Console(node.http).post("topics/create", &json!({ "name": "a" }));
    assert_eq!(created["command"], "ottla topic create a -b outside.invalid:1");
    Console(node.http).until("topic?name=a", |it| it["offsets"] == 0);
}

#[test]
fn lost_controller_does_not_make_a_live_broker_look_unreachable() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    create_topic(&mut Client::connect(first.kafka), "shared", &[2]);
    let console = Console(second.http);
    console.until("topic?name=shared", |it| it["offsets"] == 0);
    first.kill();
    let cause = "no active controller responds";
    let retention = "config set --topic shared retention.ms=1 --dry-run";
    std::thread::scope(|scope| {
        scope.spawn(|| assert!(assert_gives_up(&second, retention, cause).contains("retention.ms")));
        scope.spawn(|| assert_gives_up(&second, "topic create a --dry-run", cause));
        scope.spawn(|| assert_waits(&second, "topic create a", cause));
        scope.spawn(|| console.until("delays", |it| it["causes"].to_string().contains(cause)));
        for path in ["topics/create?dry_run=true", "topics/delete?dry_run=true"] {
            scope.spawn(move || {
                let (_, response) = console.send(path, &[CSRF], Some(&json!({ "name": "shared" })));
                assert!(response.to_string().contains(cause), "{path}: {response}");
            });
        }
    });
    // The first check leaves requests to the dead controller pending. They must not affect the second check.
    for _ in 0..2 {
        let problems = &console.get("overview")["health"]["problems"];
        let cause = item(problems, "kind", "no_controller");
        assert_eq!(cause["severity"], "failing");

        let silent = with_effects(problems).into_iter().filter(|problem| problem["kind"] == "unresponsive_brokers");
        let subjects = Vec::from_iter(silent.map(|problem| &problem["subjects"]));
        assert_eq!(subjects, [&json!([{ "type": "node", "node": 1 }])]);
    }
}

#[test]
fn without_a_controller_the_pages_and_the_commands_agree_on_what_fails() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let second = join_as_broker(&first, &dir, "2");
    let mut client = Client::connect(second.kafka);
    let console = Console(second.http);
    for (topic, replicas) in [("offline", &[1, 2][..]), ("blocked", &[2, 1]), ("served", &[2])] {
        create_topic(&mut client, topic, replicas);
        console.until(&format!("topic?name={topic}"), |it| it["offsets"] == 0);
    }
    first.kill();

    let impact = "Applications cannot read or write offline-0, and cannot write to blocked-0.";
    let overview = console.until("overview", |it| it["health"]["impact"][0] == impact);
    assert_eq!([0, 1].map(|index| &overview["affected"][index]["state"]), ["offline", "unresponsive"]);
    assert_eq!((&overview["offline_partitions"], &overview["is_stale"]), (&json!(1), &json!(true)));
    assert!(!overview["health"].to_string().contains("would"), "{overview}");

    let bootstrap = second.kafka.to_string();
    let health = command(&["cluster", "health", "-b", &bootstrap]).output().unwrap();
    assert!(health.stdout.starts_with(impact.as_bytes()), "{health:?}");

    std::thread::scope(|scope| {
        for (topic, state) in [("offline", "offline"), ("blocked", "unresponsive"), ("served", "unknown")] {
            let bootstrap = &bootstrap;
            scope.spawn(move || {
                let printed = run_json(&["topic", "describe", topic, "-b", bootstrap]).1[0].take();
                for shown in [printed, console.get(&format!("topic?name={topic}"))] {
                    assert!(shown["partitions"][0]["state"] == state && shown["is_stale"] == true, "{shown}");
                }
            });
        }
    });
    assert_eq!(client.produce("served", batch(&["a"])).unwrap(), Ok(0));
}

#[test]
fn every_process_shows_the_denials_and_rebalances_of_the_others() {
    let dir = TempDir::new("console");
    let authorizer = [
        "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set=allow.everyone.if.no.acl.found=true",
    ];
    let first = Node::start_on(&dir.join("1"), &[&authorizer[..], &["--controller-port", "0"]].concat());
    let _member = SoleMember::join(first.kafka, "billing");
    let [second, third] = ["2", "3"].map(|id| join_as(&authorizer, &first, &dir, id));
    let acl = json!({
        "principal": "User:*", "host": "*", "permission": "DENY", "operation": "ALL",
        "resource_type": "TOPIC", "pattern_type": "LITERAL", "resource_name": "secret",
    });
    Console(first.http).post("acls/create", &acl);
    for (index, node) in [&first, &second, &third].into_iter().enumerate() {
        Console(first.http).until("denials", |it| {
            Client::connect(node.kafka).produce("secret", batch(&["a"])).unwrap().unwrap_err();
            it["items"][0]["node_id"] == index + 1
        });
    }
    for console in [&first, &second, &third].map(|node| Console(node.http)) {
        console.until("denials", |it| it["items"][2]["resource_name"] == "secret" && it["warnings"] == json!([]));
        let group = console.until("group?id=billing", |it| it["timeline"]["entries"][0]["duration_ms"].is_i64());
        assert!(group["timeline"]["inferred_because"].is_null(), "{group}");
    }
    third.stop();
    let warnings = json!(["cannot read the denials of broker 3: down"]);
    let denials = Console(second.http).until("denials", |it| it["warnings"] == warnings);
    assert_eq!(denials["items"].as_array().unwrap().len(), 2);
}

#[test]
fn replica_that_is_being_added_does_not_make_a_partition_under_replicated() {
    let dir = TempDir::new("console");
    let first = start_first_node(&dir);
    let mut client = Client::connect(first.kafka);
    let console = Console(first.http);
    create_topic(&mut client, "moving", &[1]);
    join(&first, &dir, "2").stop();
    let partitions = vec![ReassignablePartition { replicas: Some(vec![2]), ..Default::default() }];
    let topics = vec![ReassignableTopic { name: "moving".to_owned(), partitions, ..Default::default() }];
    client.request(0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }.into()).unwrap();
    let topic = console.until("topic?name=moving", |it| it["partitions"][0]["adding_replicas"] == json!([2]));
    assert_eq!(topic["under_replicated_partitions"], 0);
    assert_eq!(item(&console.get("topics")["items"], "name", "moving")["under_replicated_partitions"], 0);
    assert_eq!(topic["partitions"][0]["state"], "reassigning");
    for command in [&["topic", "list"][..], &["topic", "describe", "moving"]] {
        let (_, topics) = run_json(&[command, &["-b", &first.kafka.to_string()]].concat());
        assert_eq!(item(&topics, "name", "moving")["under_replicated_partitions"], 0, "{command:?}");
    }
    assert_eq!(first.metrics()["ottla_partitions_under_replicated"], 0.0);
}
