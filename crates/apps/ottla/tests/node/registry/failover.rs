//! Several nodes that accept writes at the same time.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use serde_json::Value;

use super::harness::{Registry, TOPIC, leader, record, record_text, registries};
use crate::cluster::{SHORT_SESSION, wait_for_isr, wait_for_voters};
use crate::testkit::{Cluster, TempDir, eventually, wait_until};

/// Maps the name of each acknowledged schema to its id. The name is also the schema's subject.
type Acknowledged = BTreeMap<String, i64>;

#[test]
fn write_through_one_node_is_visible_on_the_others_at_once() {
    let cluster = Cluster::embed(3, &[]).await_brokers();
    for round in 0..9 {
        let [writer, second, third] = [0, 1, 2].map(|step| registries(&cluster)[(round + step) % 3]);
        let name = format!("R{round}");
        let id = writer.register(&name, &record(&name));
        assert_eq!(second.get(&format!("/schemas/ids/{id}"))["schema"], record_text(&name));
        assert_eq!(third.get(&format!("/subjects/{name}/versions/latest"))["id"], id);
        second.send(&format!("DELETE /subjects/{name}"), "");
        assert_eq!(third.send(&format!("GET /subjects/{name}/versions/1"), "").0, 404);
    }
}

#[test]
fn no_schema_is_lost_and_no_id_is_reused_while_leaders_are_killed() {
    let dir = TempDir::new("leader-kills");
    let start = || {
        let cluster = Cluster::launch(3, &[&["--data", &dir.join("data")], &SHORT_SESSION[..]].concat());
        wait_for_voters(&mut cluster.connect(0), 3);
        cluster
    };
    let cluster = start();
    let first_id = registries(&cluster)[0].register("First", &record("First"));
    let acknowledged = Mutex::new(Acknowledged::from([("First".to_owned(), i64::from(first_id))]));
    thread::scope(|scope| {
        let killer = scope.spawn(|| (0..3).for_each(|_| restart_leader(&cluster, &acknowledged)));
        thread::scope(|writers| {
            for (index, registry) in registries(&cluster).into_iter().enumerate() {
                let killer = &killer;
                let acknowledged = &acknowledged;
                writers.spawn(move || {
                    for number in (0_u32..).take_while(|_| !killer.is_finished()) {
                        try_register(registry, format!("W{index}_{number}"), acknowledged);
                    }
                });
            }
        });
    });
    let acknowledged = acknowledged.into_inner().unwrap();
    assert_consistent(&cluster, &acknowledged);
    drop(cluster);

    let cluster = start();
    assert_consistent(&cluster, &acknowledged);
    let next_id = registries(&cluster)[2].register("Last", &record("Last"));
    assert!(acknowledged.values().all(|id| *id < i64::from(next_id)));
}

/// Makes one attempt to register a schema. It does not retry, so that the test also covers writes whose outcome remains
/// unknown.
fn try_register(registry: Registry, name: String, acknowledged: &Mutex<Acknowledged>) {
    let Some((status, body)) = registry.attempt(&format!("POST /subjects/{name}/versions"), &[], &record(&name)) else {
        // Back off while this node is down, to leave CPU time for the other nodes.
        return thread::sleep(Duration::from_millis(10));
    };
    assert_eq!(status, 200, "{name}: {body}");
    let id = serde_json::from_str::<Value>(&body).unwrap()["id"].as_i64().unwrap();
    acknowledged.lock().unwrap().insert(name, id);
}

/// Kills the leader of the topic, waits until the other nodes have acknowledged more schemas, and restarts the killed
/// node.
fn restart_leader(cluster: &Cluster, acknowledged: &Mutex<Acknowledged>) {
    let count = || acknowledged.lock().unwrap().len();
    (0..3).for_each(|index| wait_for_isr(&mut cluster.connect(index), TOPIC, 3));
    let mut client = cluster.connect(0);
    let victim = eventually(|| leader(&mut client).filter(|id| *id > 0));
    cluster.kill(victim);
    let before = count();
    wait_until(|| count() > before + 10);
    cluster.start_node(victim);
}

fn assert_consistent(cluster: &Cluster, acknowledged: &Acknowledged) {
    for registry in registries(cluster) {
        let mut stored = BTreeMap::new();
        let subjects = registry.get("/subjects").as_array().unwrap().len();
        while stored.len() < subjects {
            let page = registry.get(&format!("/schemas?offset={}&limit=500", stored.len()));
            assert!(!page.as_array().unwrap().is_empty(), "{registry:?} has a subject without a schema");
            for entry in page.as_array().unwrap() {
                let previous = stored.insert(entry["id"].as_i64().unwrap(), entry["schema"].clone());
                assert!(previous.is_none_or(|schema| schema == entry["schema"]), "the id of {entry} is used twice");
            }
        }
        for (name, id) in acknowledged {
            assert_eq!(stored.get(id), Some(&Value::from(record_text(name))), "id {id} at {registry:?}");
        }
    }
    // Retry, because a write that failed may still commit between two of these requests.
    eventually(|| {
        let [first, second, third] = registries(cluster).map(|registry| registry.get("/schemas"));
        (first == second && second == third).then_some(())
    });
}
