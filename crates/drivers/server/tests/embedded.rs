//! Nodes as library values. This is a program of its own with one test, because it counts the resources of the process.

use std::path::Path;
use std::time::Duration;

use ottla_client::admin::NewTopic;
use ottla_client::{Admin, AutoOffsetReset, Consumer, Offset, Producer, Record};
use ottla_server::faults::{ApiKey, Effect, Rule, When};
use ottla_server::{Cluster, NodeError};

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

const PROPERTIES: [(&str, &str); 4] = [
    // The journal starts the disk's background threads.
    ("log.flush.interval.messages", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("offsets.topic.num.partitions", "1"),
    ("broker.session.timeout.ms", "4000"),
];

#[tokio::test]
async fn clusters_serve_clients_and_release_everything() -> Result {
    for (key, value) in [("num.partitions", "many"), ("node.id", "7")] {
        let error = Cluster::start(1, &[(key, value)]).await.unwrap_err();
        assert!(matches!(error, NodeError::Settings(_)) && error.to_string().contains(key), "{error}");
    }

    let before = resources();
    for (nodes, is_dropped) in [(1, false), (1, true), (3, false), (3, true)] {
        let mut cluster = Cluster::start(nodes, &PROPERTIES).await?;
        tokio::time::timeout(Duration::from_secs(120), Box::pin(exercise(&mut cluster, is_dropped))).await??;
        let log_dir = cluster.configs()[&1].log_dirs[0].clone();
        if is_dropped {
            drop(cluster);
        } else {
            cluster.stop().await?;
        }
        assert!(!Path::new(&log_dir).exists());
        // The kernel lists a thread for a moment after it has been joined.
        for _ in 0..6000 {
            if resources() == before {
                break;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(resources(), before, "{nodes} nodes, dropped: {is_dropped}");
    }
    Ok(())
}

/// Writes a record, restarts a node, which needs its ports and directory locks again, and reads the record.
async fn exercise(cluster: &mut Cluster, is_killed: bool) -> Result {
    let servers = cluster.bootstrap_servers();
    Admin::builder(&servers).connect().await?.create_topic(NewTopic::new("orders")).await?;
    let producer = Producer::builder(&servers).connect().await?;
    let rule = Rule { effect: Effect::Disconnect, when: When::After, api: Some(ApiKey::Produce), ..Rule::default() };
    let rule = cluster.faults().add(Rule { times: Some(1), ..rule })?;
    // The producer is idempotent, so its retry adds no second record.
    assert_eq!(producer.send(Record::new("orders").value("first")).await?.await?.offset, Some(Offset::new(0)));
    cluster.faults().wait_for_hits(rule.id, 1).await.ok_or("the rule is gone")?;
    producer.close().await?;

    if !is_killed {
        cluster.take(1).ok_or("node 1 is not running")?.stop().await?;
    }
    cluster.restart(1).await?.ready().await?;

    let mut consumer =
        Consumer::builder(&servers).group_id("billing").auto_offset_reset(AutoOffsetReset::Earliest).connect().await?;
    consumer.subscribe(["orders"])?;
    assert_eq!(consumer.recv().await?.value.as_deref(), Some(&b"first"[..]));
    Ok(consumer.close().await?)
}

/// Returns the number of the nodes' threads and of open descriptors. Both are 0 on systems without `/proc`.
fn resources() -> (usize, usize) {
    let entries = |dir| std::fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries("/proc/self/task").filter_map(|task| std::fs::read_to_string(task.path().join("comm")).ok());
    (names.filter(|name| name.starts_with("ottla")).count(), entries("/proc/self/fd").count())
}
