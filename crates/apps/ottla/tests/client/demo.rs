//! `ottla start --demo`.

use std::collections::BTreeSet;

use ottla_client::Admin;

use crate::testkit::{Cluster, exit, wait_until};

/// Waits until all members of the demo's groups have joined.
pub(crate) fn wait_for_groups(cluster: &Cluster) {
    for (group, members) in [("billing", 3), ("analytics", 2)] {
        let has_all_members = |text: String| (1..=members).all(|number| text.contains(&format!("{group}-{number}")));
        wait_until(|| has_all_members(cluster.ottla(&["group", "describe", group]).text()));
    }
}

#[tokio::test]
async fn demo_runs_three_producers_and_two_groups_on_a_bounded_topic() {
    let cluster = Cluster::own_process(3, &["--demo"]);
    wait_for_groups(&cluster);
    let admin = Admin::builder(cluster.bootstrap()).connect().await.unwrap();
    let topic = admin.describe_topic("orders").await.unwrap();
    assert_eq!(topic.partitions.iter().map(|partition| partition.replicas.len()).collect::<Vec<_>>(), [3, 3, 3]);
    assert!(cluster.ottla(&["topic", "describe", "orders", "-o", "json"]).success().contains("600000"));
    assert_eq!(cluster.ottla(&["schema", "list", "-o", "name"]).success(), "orders-value\n");
    assert!(
        cluster
            .ottla(&["produce", "orders", "not Avro"])
            .failure(exit::FAILURE)
            .contains("the broker rejected record 1")
    );

    let mut consume = cluster.spawn(&["consume", "orders", "--from", "@earliest"]);
    let mut events = BTreeSet::new();
    while events.len() < 3 {
        events.insert(serde_json::from_str::<serde_json::Value>(&consume.read_line()).unwrap()["event"].to_string());
    }
}
