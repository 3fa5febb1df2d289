//! The probes, the metrics and the commands agree about a node's problems.

use serde_json::Value;

use super::cluster::{join, start_first_node};
use super::process::{Node, TempDir, run_json};

/// Returns one check of `ottla cluster health`, which must fail.
fn failed_check(node: &Node, name: &str) -> Value {
    let (code, checks) = run_json(&["cluster", "health", "-b", &node.kafka.to_string()]);
    assert_eq!(code, 10, "{checks}");
    let check = checks.as_array().unwrap().iter().find(|it| it["check"] == name);
    check.unwrap_or_else(|| panic!("no check {name} in {checks}")).clone()
}

#[test]
fn node_without_a_quorum_is_alive_but_not_ready_until_the_quorum_returns() {
    let dir = TempDir::new("health");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.signal(rustix::process::Signal::STOP);
    assert!(second.lines.find("ctrl.missing").is_some());
    assert_eq!(second.get("/readyz").1, "no active controller\n");
    assert!(second.get("/healthz").0.contains("200"), "a restart would not bring the quorum back");
    assert_eq!(second.metrics()["ottla_controller_missing"], 1.0);

    first.signal(rustix::process::Signal::CONT);
    assert!(second.lines.find("ctrl.found").is_some());
    assert_ne!(second.get("/readyz").1, "no active controller\n");
    assert_eq!(second.metrics()["ottla_controller_missing"], 0.0);
}

#[test]
fn health_check_names_the_broker_that_has_lost_the_controller() {
    let dir = TempDir::new("health");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    first.kill();
    assert!(second.lines.find("ctrl.missing").is_some());
    let check = failed_check(&second, "controller_contact");
    assert_eq!((&check["status"], &check["subjects"][0]), (&"failing".into(), &"broker 2".into()));
    assert!(check["next_step"].is_string());
}
