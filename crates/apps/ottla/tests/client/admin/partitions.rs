//! `ottla partition` and `ottla broker drain`.

use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, NodeId, Producer, Record};
use ottla_operations::reassign::Assignments;
use serde_json::{Value, json};

use super::column;
use crate::harness::Signal;
use crate::testkit::{Cluster, eventually, exit, wait_until};

fn sorted(values: &Value) -> Vec<i64> {
    let mut values: Vec<_> = values.as_array().unwrap().iter().filter_map(Value::as_i64).collect();
    values.sort_unstable();
    values
}

#[tokio::test]
async fn partitions_are_moved_and_balanced_with_their_records() {
    let cluster = Cluster::with_three_brokers();
    let topic = cluster.topic_with("-p 3 -r 1 -c retention.ms=-1");
    let brokers = sorted(&column(&cluster.items("broker list"), "id"));
    cluster.append(&topic, 0, [1000, 2000]).await;
    let a = brokers[0];
    let b = brokers[1];
    cluster.run(&format!("partition move {topic} -p 0 --to {a},99 --yes")).failure(exit::NOT_FOUND);
    cluster.run(&format!("partition move {topic} -p 0,1,2 --to {a},{b}")).failure(exit::UNSAFE);
    cluster.run(&format!("partition move {topic} -p 0,1,2 --to {a},{b} --yes")).success();
    wait_until(|| cluster.partitions(&topic, "leader") == json!([a, a, a]));
    wait_until(|| cluster.partitions(&topic, "replicas") == json!([[a, b], [a, b], [a, b]]));
    cluster.await_metadata();

    let plan = &cluster.items(&format!("partition balance -t {topic} --yes"))[0];
    assert_eq!(column(&plan["brokers"], "replicas_after"), json!([2, 2, 2]));
    wait_until(|| sorted(&cluster.partitions(&topic, "leader")) == brokers);
    wait_until(|| cluster.partitions(&topic, "offsets") == json!([2, 0, 0]));
    cluster.await_metadata();
    assert_eq!(cluster.items(&format!("partition balance -t {topic}"))[0]["moves"], json!([]));
}

#[test]
fn exclusive_dead_broker_is_drained() {
    let cluster = Cluster::exclusive_and_empty();
    let topic = cluster.topic_with("-p 3 -r 2");
    let full = cluster.topic_with("-p 1 -r 3");
    assert!(cluster.run("broker drain 3 --yes").failure(exit::CONFLICT).contains(&full));
    cluster.run(&format!("topic delete {full} --yes")).success();
    cluster.kill(3);
    wait_until(|| cluster.items("broker list")[2]["state"] == "down");
    cluster.await_metadata();
    cluster.run("partition balance --yes").failure(exit::CONFLICT);
    cluster.run("broker drain 3 --yes").success();
    let is_drained = || cluster.partitions(&topic, "isr").as_array().unwrap().iter().all(|isr| sorted(isr) == [1, 2]);
    wait_until(is_drained);
}

#[test]
fn exclusive_move_outlives_its_command_until_it_is_cancelled() {
    let cluster = Cluster::exclusive_and_empty();
    let topic = cluster.topic_with("-p 1 -r 1");
    cluster.run(&format!("partition move {topic} -p 0 --to 3 --yes")).success();
    // Kill the only replica, so that the next move cannot finish: its new replica has no leader to fetch from.
    cluster.kill(3);
    wait_until(|| cluster.partitions(&topic, "leader") == json!([null]));
    cluster.await_metadata();
    let moving = cluster.spawn(&["partition", "move", &topic, "-p", "0", "--to", "2", "--yes"]);
    let running = eventually(|| cluster.items("partition status").get(0).cloned());
    assert_eq!((&running["from"], &running["to"]), (&json!([3]), &json!([2])));
    moving.signal(Signal::INT);
    let interrupted = moving.wait();
    assert_eq!(interrupted.code, exit::INTERRUPTED);
    assert!(interrupted.stderr.contains("has to wait for a broker that is down"), "{}", interrupted.stderr);
    cluster.run("broker drain 3 --yes").failure(exit::CONFLICT);

    let mut waiting = cluster.spawn(&["partition", "status", "--wait"]);
    waiting.read_line();
    cluster.run("partition cancel --yes").success();
    waiting.wait().failure(exit::PARTIAL);
    cluster.await_metadata();
    assert_eq!(cluster.partitions(&topic, "replicas"), json!([[3]]));

    // This move cannot finish either, so the command exits only because it does not wait.
    let started = cluster.run(&format!("partition move {topic} -p 0 --to 1 --no-wait --yes"));
    started.success();
    assert!(started.stderr.contains("Started 1 move"), "{}", started.stderr);
    let running = eventually(|| cluster.items("partition status").get(0).cloned());
    assert_eq!((&running["topic"], &running["to"]), (&json!(topic), &json!([1])));
    cluster.run("partition cancel --yes").success();
}

/// Creates a topic whose only replica is on broker 1, and is several times larger than one replica fetch.
async fn large_topic(cluster: &Cluster) -> String {
    let topic = cluster.topic_with("-p 1 -r 1");
    cluster.run(&format!("partition move {topic} -p 0 --to 1 --yes")).success();
    cluster.await_metadata();
    let producer = Producer::builder(cluster.bootstrap()).set("compression.type", "none").connect().await.unwrap();
    let value = vec![7_u8; 600_000];
    for _ in 0..10 {
        producer.send(Record::new(topic.as_str()).value(&value)).await.unwrap().await.unwrap();
    }
    topic
}

/// Returns the values of the throttle configs that are set on a resource.
async fn throttles(cluster: &Cluster, admin: &Admin, resource: ConfigResource) -> Vec<String> {
    cluster.await_metadata();
    let names = ["follower", "leader"]
        .map(|side| ["rate", "replicas"].map(|kind| format!("{side}.replication.throttled.{kind}")));
    let mut described = admin.describe_named_configs([resource.clone()], names.as_flattened()).await;
    let entries = described.remove(&resource).unwrap().unwrap().into_iter();
    entries.filter(|it| it.source == resource.source()).filter_map(|it| it.value).collect()
}

#[tokio::test]
async fn move_that_starts_or_ends_while_the_metadata_is_read_is_listed_with_it() {
    let cluster = Cluster::own(2);
    let topic = large_topic(&cluster).await;
    let admin = cluster.admin_client().await;

    for command in [&format!("partition move {topic} -p 0 --to 2 --throttle 100 --no-wait"), "partition cancel"] {
        let metadata = async {
            cluster.run(&format!("{command} --yes")).success();
            admin.metadata().await
        };

        let moves = Assignments::read(&admin, metadata).await.unwrap().moves();
        assert!(matches!(&moves[..], [running] if running.from == [1] && running.to == [2]), "{command}: {moves:?}");
    }
}

#[tokio::test]
async fn throttled_move_is_held_back_until_its_rate_is_raised() {
    let cluster = Cluster::own(3);
    let slow = large_topic(&cluster).await;
    let other = large_topic(&cluster).await;
    let admin = cluster.admin_client().await;
    let of_topic = async |topic: &str| throttles(&cluster, &admin, ConfigResource::Topic(topic.to_owned())).await;
    let of_broker = async |id| throttles(&cluster, &admin, ConfigResource::Broker(NodeId::new(id))).await;
    let plan = &cluster.items(&format!("partition move {slow} -p 0 --to 2 --throttle 100 --no-wait --yes"))[0];
    assert_eq!(plan["moves"][0]["throttle_bytes_per_second"], 100);
    assert_eq!(of_topic(&slow).await, ["0:2", "0:1"]);

    // The throttle must not affect other moves. This unthrottled move has the same size and the same brokers, and
    // finishes first although it starts later.
    cluster.run(&format!("partition move {other} -p 0 --to 2 --yes")).success();
    let running = cluster.items("partition status");
    assert_eq!(column(&running, "topic"), json!([slow]));
    assert_eq!(running[0]["throttle_bytes_per_second"], 100);

    // Cancelling another throttled move must keep broker 2's throttle rate, because both moves use it.
    cluster.await_metadata();
    cluster.run(&format!("partition move {other} -p 0 --to 3 --throttle 100 --no-wait --yes")).success();
    assert_eq!(of_broker(3).await, ["100", "100"]);
    cluster.run(&format!("partition cancel --topic {other} --yes")).success();
    assert_eq!([of_topic(&other).await.len(), of_broker(3).await.len(), of_broker(2).await.len()], [0, 0, 2]);

    let mut waiting = cluster.spawn(&["partition", "status", "--wait"]);
    waiting.read_line();
    cluster.run("partition throttle 1GiB/s").success();
    waiting.wait().success();
    assert_eq!([of_topic(&slow).await.len(), of_broker(1).await.len(), of_broker(2).await.len()], [0, 0, 0]);
    wait_until(|| cluster.partitions(&slow, "offsets") == json!([10]));

    // If no command waits for the move, its throttle remains after it completes.
    cluster.run(&format!("partition move {slow} -p 0 --to 3 --throttle 1GiB --no-wait --yes")).success();
    wait_until(|| cluster.items("partition status") == json!([]));
    assert_eq!(of_topic(&slow).await, ["0:3", "0:2"]);
    cluster.run("partition throttle off").success();
    assert_eq!([of_topic(&slow).await.len(), of_broker(2).await.len(), of_broker(3).await.len()], [0, 0, 0]);
}

#[tokio::test]
async fn drained_broker_gets_no_replicas_of_a_topic_that_is_created_meanwhile() {
    let cluster = Cluster::own(3);
    large_topic(&cluster).await;
    let draining = cluster.spawn(&["broker", "drain", "1", "--throttle", "100", "--yes"]);
    eventually(|| cluster.items("partition status").get(0).cloned());
    let late = cluster.topic_with("-p 6 -r 2");
    cluster.await_metadata();
    cluster.run("partition throttle 1GiB/s").success();
    draining.wait().success();
    let partitions = cluster.items(&format!("topic describe {late}"))[0]["partitions"].take();
    assert!(
        partitions
            .as_array()
            .unwrap()
            .iter()
            .all(|it| it["replicas"] == json!([2, 3]) || it["replicas"] == json!([3, 2]))
    );
}
