//! The metrics of traffic, requests and storage, and the limit on their series.

use ottla_protocol::ErrorCode;

use super::cluster::{create_topic, join, start_first_node};
use crate::testkit::{Client, Node, TempDir, batch, wait_until};

#[test]
fn client_traffic_is_counted_apart_from_replication() {
    let dir = TempDir::new("traffic");
    let first = start_first_node(&dir);
    let second = join(&first, &dir, "2");
    let mut client = Client::connect(first.kafka);
    create_topic(&mut client, "orders", &[1, 2]);
    let records = batch(&["a", "b"]);
    let bytes = records.len() as f64;
    assert_eq!(client.produce("orders", records).unwrap(), Ok(0));
    let end_offset = r#"ottla_partition_log_end_offset{topic="orders",partition="0"}"#;
    wait_until(|| second.metrics().get(end_offset) == Some(&2.0));
    assert_eq!(client.fetch("orders", 0).unwrap().len(), 2);

    let names = ["records_in_total", "bytes_in_total", "bytes_out_total", "replication_bytes_in_total", "size_bytes"];
    let of_topic = |node: &Node| {
        let metrics = node.metrics();
        names.map(|name| metrics[&format!(r#"ottla_topic_{name}{{topic="orders"}}"#)])
    };
    assert_eq!(of_topic(&first), [2.0, bytes, bytes, 0.0, bytes]);
    assert_eq!(of_topic(&second), [0.0, 0.0, 0.0, bytes, bytes]);
    let metrics = first.metrics();
    assert!(metrics["ottla_replication_bytes_out_total"] >= bytes);
    for api in ["Produce", "Fetch", "FetchFollower", "FetchQuorum"] {
        assert!(metrics[&format!(r#"ottla_request_duration_seconds_count{{api="{api}"}}"#)] >= 1.0);
    }
}

#[test]
fn errors_are_counted_by_api_and_code() {
    let node = Node::start(&["--ephemeral"]);
    let result = Client::connect(node.kafka).produce("missing", batch(&["a"])).unwrap();
    assert_eq!(result, Err(ErrorCode::UnknownTopicOrPartition.code()));
    let metrics = node.metrics();
    assert_eq!(metrics[r#"ottla_request_errors_total{api="Produce",error="UNKNOWN_TOPIC_OR_PARTITION"}"#], 1.0);
    assert!(metrics["process_cpu_seconds_total"] > 0.0 && metrics["process_open_fds"] > 0.0);
}

#[test]
fn series_beyond_the_limit_are_omitted_and_counted() {
    let node = Node::start(&["--ephemeral", "--no-registry", "--set", "ottla.metrics.max.series=1"]);
    let mut client = Client::connect(node.kafka);
    for topic in ["c", "a", "b"] {
        client.create_topic(topic, &[]);
    }
    let metrics = node.metrics();
    let sizes: Vec<_> = metrics.keys().filter(|name| name.starts_with("ottla_topic_size_bytes")).collect();
    assert_eq!(sizes, [r#"ottla_topic_size_bytes{topic="a"}"#]);
    assert_eq!(metrics[r#"ottla_metrics_series_omitted{metric="ottla_topic_size_bytes"}"#], 2.0);
    assert_eq!(metrics["ottla_partitions"], 3.0);
}
