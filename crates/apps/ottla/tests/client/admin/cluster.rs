//! `ottla cluster`, and the other commands while a broker is down.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::column;
use crate::testkit::{Cluster, eventually, exit, problem_kinds, retry, wait_until};

/// Waits until `cluster health` shows exactly the `expected` kinds of problems, and exits with `code`. Returns them.
fn wait_for_problems(cluster: &Cluster, expected: &[&str], code: i32) -> Vec<Value> {
    // A voter counts as behind only after a delay. What self-healing recommends depends on where the replicas were
    // placed, and `at_min_isr` on the cluster's settings for internal topics.
    let is_ignored = |kind: &str| ["lagging_voters", "at_min_isr"].contains(&kind) || kind.starts_with("healing");

    retry(|| {
        let outcome = cluster.run("cluster health -o ndjson");
        let problems: Vec<Value> = outcome.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect();

        let list = json!(problems);
        let kinds = BTreeSet::from_iter(problem_kinds(&list).into_iter().filter(|kind| !is_ignored(kind)));
        if outcome.code != code || kinds != BTreeSet::from_iter(expected.iter().copied()) {
            return Err(format!("exit code {} with {kinds:?}", outcome.code));
        }
        Ok(problems)
    })
}

#[test]
fn info_and_quorum_agree_on_the_controller() {
    let cluster = Cluster::with_three_brokers();
    let info = cluster.items("cluster info")[0].take();
    let quorum = cluster.items("cluster quorum")[0].take();
    assert_eq!(info["brokers"], column(&cluster.items("broker list"), "id"));
    assert!(info["features"]["metadata.version"].is_number(), "{info}");
    let leader = quorum["replicas"].as_array().unwrap().iter().find(|it| it["role"] == "leader").unwrap();
    assert_eq!((&leader["node"], &leader["lag_records"]), (&info["controller"], &json!(0)));
}

#[tokio::test]
async fn exclusive_commands_report_a_dead_broker_and_its_recovery() {
    let cluster = Cluster::exclusive();
    let single = cluster.topic_with("-p 3 -r 1");
    let replicated = cluster.topic_with("-p 3 -r 3 -c min.insync.replicas=3");
    cluster.run(&format!("group seek billing --to 0 -t {single} --create --yes")).success();
    let notices = ["too_few_replicas", "min_isr_too_high"];
    wait_for_problems(&cluster, &notices, exit::SUCCESS);
    let leaders = cluster.partitions(&replicated, "leader");

    // The commands run right after the kill, so they have to retry until the controller, the partition leaders and the
    // coordinator have failed over.
    let victim = i32::try_from(cluster.items("cluster info")[0]["controller"].as_i64().unwrap()).unwrap();
    cluster.kill(victim);
    cluster.run("topic create after-failure -r 2").success();
    cluster.run(&format!("group seek audit --to @latest -t {replicated} --create --yes")).success();
    let failures = ["fenced_brokers", "offline_partitions", "under_min_isr", "under_replicated"];
    let problems = wait_for_problems(&cluster, &[&failures[..], &notices].concat(), exit::CHECK_FAILED);
    let causes = problems.iter().filter(|problem| failures.iter().any(|kind| problem["kind"] == *kind));
    assert_eq!(Vec::from_iter(causes.map(|cause| &cause["subjects"])), [&json!([{ "type": "node", "node": victim }])]);
    cluster.await_metadata();
    let lag = &cluster.items("group lag billing")[0];
    assert_eq!((&lag["verdict"], &lag["lag_records"]), (&json!("partition_offline"), &json!(null)));
    assert_eq!(cluster.items(&format!("topic describe {single}"))[0]["offsets"], json!(null));
    cluster.run("topic delete after-failure --yes").success();

    cluster.restart(victim);
    eventually(|| {
        cluster.run("partition elect").success();
        (cluster.partitions(&replicated, "leader") == leaders).then_some(())
    });
    wait_until(|| cluster.run("cluster health").code == exit::SUCCESS);
}
