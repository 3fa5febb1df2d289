//! The HTTP endpoints for metrics and groups.

use super::members::SoleMember;
use crate::testkit::{Client, Node, http};

#[test]
fn metrics_format_follows_the_accept_header() {
    let node = Node::start_empty(&[]);
    for accept in [&[][..], &["Accept: */*"], &["Accept: text/plain;version=0.0.4"]] {
        let (_, head, body) = http::get(node.http, "/metrics", accept);
        assert!(head.to_lowercase().contains("content-type: text/plain; version=0.0.4"), "{accept:?}: {head}");
        assert!(body.contains("\n# TYPE ottla_requests_total counter\nottla_requests_total 0\n"), "{body}");
        assert!(!body.contains("# EOF") && !body.contains("# UNIT"), "{body}");
    }
    let accept = "Accept: application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.2,*/*;q=0.1";
    let (_, head, body) = http::get(node.http, "/metrics", &[accept]);
    assert!(head.to_lowercase().contains("content-type: application/openmetrics-text; version=1.0.0"), "{head}");
    assert!(body.contains("\n# TYPE ottla_requests counter\nottla_requests_total 0\n"), "{body}");
    assert!(body.ends_with("\n# EOF\n"), "{body}");
}

#[test]
fn groups_are_sorted_by_id() {
    let settings = ["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=7"];
    let node = Node::start_empty(&settings.map(|setting| ["--set", setting]).concat());
    Client::connect(node.kafka).create_topic("target", &[]);
    let ids = ["a", "b", "c", "d", "e", "f", "g", "h"];
    for id in ids.iter().rev() {
        SoleMember::join(node.kafka, id).commit(7);
    }
    let page: serde_json::Value = serde_json::from_str(&node.get("/api/v1/groups").1).unwrap();
    let listed: Vec<_> = page["groups"].as_array().unwrap().iter().map(|group| group["id"].as_str().unwrap()).collect();
    assert_eq!(listed, ids);
    let metrics = node.get("/metrics").1;
    let members =
        metrics.lines().filter_map(|line| line.strip_prefix("ottla_group_members{group=\"")?.split('"').next());
    assert_eq!(members.collect::<Vec<_>>(), ids);
}
