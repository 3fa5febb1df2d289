//! Generates the Prometheus recording rules that give Ottla's metrics the names of Apache Kafka's exporters.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use ottla_server::http::{METRICS, Metric};

use super::assert_file_current;

const HEADER: &str = "\
# Generated from the code by `cargo xtask docs`. Do not edit.
#
# Records Ottla's metrics under the names that the JMX exporter and kafka_exporter use, so that alerts and dashboards
# for Apache Kafka keep working. See `ottla docs reference/monitoring`.
groups:
";

/// The metrics whose values or labels differ from those of their MBean, with an expression that converts them.
const CONVERSIONS: [(&str, &str); 5] = [
    // 3 is the state RUNNING.
    ("ottla_ready", "3 * ottla_ready"),
    ("ottla_log_dir_online", r#"1 - label_replace(ottla_log_dir_online, "logDirectory", "$1", "path", "(.*)")"#),
    ("ottla_requests_total", r#"label_replace(ottla_request_duration_seconds_count, "request", "$1", "api", "(.*)")"#),
    ("ottla_request_errors_total", r#"label_replace(ottla_request_errors_total, "request", "$1", "api", "(.*)")"#),
    (
        "ottla_follower_lag_max_records",
        r#"label_replace(ottla_follower_lag_max_records, "clientId", "Replica", "", "")"#,
    ),
];

/// The metrics of kafka_exporter, each with its aggregation and its source. They describe the cluster, not a node.
const KAFKA_EXPORTER: [(&str, &str, &str); 8] = [
    ("kafka_brokers", "max by (job)", "ottla_brokers_active"),
    (
        "kafka_consumergroup_current_offset",
        "max by (job, consumergroup, topic, partition)",
        "ottla_group_committed_offset",
    ),
    ("kafka_consumergroup_lag", "max by (job, consumergroup, topic, partition)", "ottla_group_lag_records"),
    ("kafka_consumergroup_lag_sum", "sum by (job, consumergroup, topic)", "kafka_consumergroup_lag"),
    ("kafka_consumergroup_members", "max by (job, consumergroup)", "ottla_group_members"),
    ("kafka_topic_partition_current_offset", "max by (job, topic, partition)", "ottla_partition_high_watermark"),
    ("kafka_topic_partition_oldest_offset", "max by (job, topic, partition)", "ottla_partition_log_start_offset"),
    ("kafka_topic_partitions", "count by (job, topic)", "kafka_topic_partition_current_offset"),
];

/// Returns the name that the JMX exporter's example rules give to a metric's MBean, and the expression for it. Returns
/// `None` if the two measure different things, such as a count and a timer, or a node and a listener.
fn jmx_rule(metric: &Metric) -> Option<(String, String)> {
    let (domain, properties) = metric.jmx?.split_once(':')?;
    let mut properties: BTreeMap<_, _> = properties.split(',').map(|it| it.split_once('=')).collect::<Option<_>>()?;
    let kind = properties.remove("type")?.replace('-', "");
    let name = properties.remove("name")?.replace('-', "_");
    let name = match (metric.kind.name(), name.strip_suffix("PerSec")) {
        ("counter", Some(counted)) => format!("{counted}_total"),
        ("gauge", None) => name,
        _ => return None,
    };
    let has_same_labels =
        properties.len() == metric.labels.len() && metric.labels.iter().all(|it| properties.contains_key(it));
    let conversion = CONVERSIONS.iter().find(|(name, _)| *name == metric.name).map(|(_, expression)| *expression);
    let expression = conversion.or(has_same_labels.then_some(metric.name))?;
    Some((format!("{}_{kind}_{name}", domain.replace('.', "_")).to_lowercase(), expression.to_owned()))
}

#[test]
fn recording_rules_are_current() {
    let metrics = || METRICS.iter().flat_map(|(_, metrics)| *metrics);
    let rule = |name: &str, expression: &str| format!("      - record: {name}\n        expr: {expression}\n");
    // An MBean for all topics has the same name as those for each topic.
    let mut jmx_rules = BTreeMap::<String, Vec<String>>::new();
    for (name, expression) in metrics().filter_map(jmx_rule) {
        jmx_rules.entry(name).or_default().push(expression);
    }
    let mut text = format!("{HEADER}  - name: ottla-as-jmx-exporter\n    rules:\n");
    for (name, expressions) in jmx_rules {
        text.push_str(&rule(&name, &expressions.join(" or ")));
    }
    writeln!(text, "  # Remove this group if kafka_exporter itself keeps running.").unwrap();
    writeln!(text, "  - name: ottla-as-kafka-exporter\n    rules:").unwrap();
    for (name, aggregation, source) in KAFKA_EXPORTER {
        let metric = metrics().find(|it| it.name == source);
        assert!(metric.is_some() || KAFKA_EXPORTER.iter().any(|(name, ..)| *name == source), "{source} is unknown");
        let mut series = source.to_owned();
        if metric.is_some_and(|it| it.labels.contains(&"group")) {
            series = format!(r#"label_replace({source}, "consumergroup", "$1", "group", "(.*)")"#);
        }
        text.push_str(&rule(name, &format!("{aggregation} ({series})")));
    }
    assert!(CONVERSIONS.iter().all(|(_, expression)| text.contains(expression)), "a conversion is unused");
    assert_file_current("../../deploy/monitoring/kafka-names.yml", &text);
}
