//! The workload of `ottla start --demo`: three producers write to the topic `orders`, and two groups read it.
//!
//! The values are Avro, which the brokers validate. Without a schema registry, the values are plain JSON.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::admin::NewTopic;
use ottla_client::{AdminConfig, ConsumerConfig, ProducerConfig, Record, Result};
use ottla_operations::registry::{Definition, Normalize};
use ottla_protocol::random::split_mix;
use ottla_schema::{Format, Schema, wire};
use serde_json::json;
use tokio::time::MissedTickBehavior;

use crate::own_cluster::OwnCluster;

const TOPIC: &str = "orders";
const PARTITIONS: i32 = 3;
const USERS: u64 = 50;

const SCHEMA: &str = r#"{
    "type": "record", "name": "OrderEvent", "namespace": "shop",
    "fields": [
        {"name": "event", "type": "string"},
        {"name": "user", "type": "string"},
        {"name": "total", "type": "int"}
    ]
}"#;

/// These configs keep the log at a few megabytes, however long the demo runs. `segment.ms` is short because retention
/// deletes only closed segments.
const RETENTION: [(&str, &str); 2] = [("retention.ms", "600000"), ("segment.ms", "120000")];

/// How long a client waits after an error, for example while the user has stopped most of the brokers.
const RESTART_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct Source {
    client_id: &'static str,
    properties: &'static [(&'static str, &'static str)],
    interval: Duration,
    /// Makes a key and a value from a random number.
    record: fn(u64) -> (Option<String>, serde_json::Value),
}

#[derive(Debug)]
struct RegisteredSchema {
    id: i32,
    schema: Schema,
}

impl RegisteredSchema {
    fn encode(&self, json: &str) -> Vec<u8> {
        let payload = self.schema.encode(&[], json).expect("`event` creates only values of the schema");
        [wire::prefix(self.id, Format::Avro, &[]), payload].concat()
    }
}

const SOURCES: [Source; 3] = [
    Source {
        client_id: "orders",
        properties: &[("acks", "all"), ("enable.idempotence", "true")],
        interval: Duration::from_millis(250),
        record: |random| (Some(format!("order-{}", random % 100_000)), event("order_placed", random)),
    },
    Source {
        client_id: "payments",
        properties: &[],
        interval: Duration::from_millis(400),
        record: |random| (Some(user(random)), event("payment_received", random)),
    },
    Source {
        client_id: "web",
        properties: &[("linger.ms", "20")],
        interval: Duration::from_millis(150),
        record: |random| (None, event("cart_viewed", random)),
    },
];

/// Each group's id, number of members and `auto.commit.interval.ms`. The long interval gives `analytics` a visible lag.
const GROUPS: [(&str, u32, &str); 2] = [("billing", 3, "1000"), ("analytics", 2, "10000")];

/// Creates the topic on a new cluster of `brokers` brokers, and runs the clients until the future is dropped.
///
/// # Errors
/// The schema cannot be registered, or the topic cannot be created. Later errors are logged, and the failed client
/// restarts.
pub async fn run(cluster: OwnCluster<'_>, registry_url: Option<&str>, brokers: usize) -> Result<Infallible, String> {
    let schema = register_schema(cluster, registry_url).await.map_err(|error| error.to_string())?;
    let schema = schema.as_ref();
    create_topic(cluster, brokers, schema).await.map_err(|error| error.to_string())?;

    let producers =
        SOURCES.iter().map(|source| keep_running(source.client_id.to_owned(), || produce(cluster, source, schema)));
    let members = GROUPS.into_iter().flat_map(|(group, count, commit_interval_ms)| {
        (1..=count).map(move |number| {
            keep_running(format!("{group}-{number}"), move || consume(cluster, group, number, commit_interval_ms))
        })
    });
    tokio::join!(join_all(producers), join_all(members));
    unreachable!("the clients never stop")
}

async fn register_schema(cluster: OwnCluster<'_>, url: Option<&str>) -> crate::error::Result<Option<RegisteredSchema>> {
    let Some(url) = url else { return Ok(None) };
    let mut registry = cluster.registry(url)?;
    let definition = Definition { format: Format::Avro, text: SCHEMA.to_owned(), references: Vec::new() };
    let subject = format!("{TOPIC}-value");
    let id = registry.register(&subject, &definition, Normalize::AsConfigured).await?;
    Ok(Some(RegisteredSchema { id, schema: registry.parse(&definition, None).await? }))
}

async fn create_topic(cluster: OwnCluster<'_>, brokers: usize, schema: Option<&RegisteredSchema>) -> Result<()> {
    let replication_factor = i16::try_from(brokers).unwrap_or(i16::MAX).min(3);
    let mut topic = NewTopic::new(TOPIC).partitions(PARTITIONS).replication_factor(replication_factor);
    topic = RETENTION.into_iter().fold(topic, |topic, (key, value)| topic.config(key, value));

    if schema.is_some() {
        topic = topic.config("ottla.value.payload.validation", "true");
    }
    cluster.builder::<AdminConfig>().connect().await?.create_topic(topic).await.map(drop)
}

async fn keep_running<F: Future<Output = Result<Infallible>>>(client_id: String, client: impl Fn() -> F) {
    loop {
        let Err(error) = client().await;
        tracing::warn!(client_id, %error, "A demo client failed and will restart");
        tokio::time::sleep(RESTART_DELAY).await;
    }
}

async fn produce(cluster: OwnCluster<'_>, source: &Source, schema: Option<&RegisteredSchema>) -> Result<Infallible> {
    let builder =
        cluster.builder::<ProducerConfig>().client_id(source.client_id).set("allow.auto.create.topics", "false");
    let producer = builder.set_all(source.properties.iter().copied()).build()?;
    let mut seed = crate::units::now_ms().unsigned_abs() ^ u64::from(source.interval.subsec_nanos());
    let mut ticks = tokio::time::interval(source.interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

    loop {
        ticks.tick().await;

        let (key, value) = (source.record)(split_mix(&mut seed));
        let json = value.to_string();
        let value = schema.map(|schema| schema.encode(&json)).unwrap_or_else(|| json.into_bytes());
        let mut record = Record::new(TOPIC);
        record.value = Some(value.as_slice());
        record.key = key.as_deref().map(str::as_bytes);
        producer.send(record).await?.await?;
    }
}

async fn consume(cluster: OwnCluster<'_>, group: &str, number: u32, commit_interval_ms: &str) -> Result<Infallible> {
    let properties = [
        ("group.id", group),
        ("auto.offset.reset", "earliest"),
        ("auto.commit.interval.ms", commit_interval_ms),
        ("allow.auto.create.topics", "false"),
    ];

    let mut consumer =
        cluster.builder::<ConsumerConfig>().client_id(format!("{group}-{number}")).set_all(properties).build()?;
    consumer.subscribe([TOPIC])?;

    loop {
        consumer.recv().await?;
    }
}

fn event(name: &str, random: u64) -> serde_json::Value {
    json!({ "event": name, "user": user(random), "total": random / USERS % 200 + 1 })
}

fn user(random: u64) -> String {
    format!("user-{}", random % USERS)
}
