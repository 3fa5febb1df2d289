//! `ottla cluster`, and the other commands while a broker is down.

use serde_json::{Value, json};

use super::column;
use crate::testkit::{Cluster, eventually, exit, wait_until};

/// Waits until exactly the `expected` checks of `cluster health` have findings, and the command exits with `code`.
fn wait_for_findings(cluster: &Cluster, expected: &[&str], code: i32) {
    eventually(|| {
        let outcome = cluster.run("cluster health -o ndjson");
        let checks: Vec<Value> = outcome.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        // Ignore the quorum check: its result depends on timing, because a voter counts as behind only after a delay.
        // What self-healing recommends depends on where the replicas were placed.
        let is_ignored = |check: &str| check == "quorum" || check.starts_with("healing");
        let findings = checks.iter().filter(|it| it["status"] != "ok" && !is_ignored(it["check"].as_str().unwrap()));
        (outcome.code == code && !checks.is_empty() && findings.map(|it| &it["check"]).eq(expected)).then_some(())
    });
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
    wait_for_findings(&cluster, &["redundancy"], exit::SUCCESS);
    let leaders = cluster.partitions(&replicated, "leader");

    // The commands run right after the kill, so they have to retry until the controller, the partition leaders and the
    // coordinator have failed over.
    let victim = i32::try_from(cluster.items("cluster info")[0]["controller"].as_i64().unwrap()).unwrap();
    cluster.kill(victim);
    cluster.run("topic create after-failure -r 2").success();
    cluster.run(&format!("group seek audit --to @latest -t {replicated} --create --yes")).success();
    wait_for_findings(
        &cluster,
        &["brokers", "offline_partitions", "min_isr", "replication", "redundancy"],
        exit::CHECK_FAILED,
    );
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
