//! Sample traffic: three producers write a shop's events to one topic, and two groups read them.

use std::time::Duration;

use ottla_client::admin::NewTopic;
use ottla_client::{ConsumerBuilder, ProducerBuilder, Record, Result};
use ottla_config::topic;
use ottla_random::split_mix;
use ottla_schema::{Format, Schema, wire};
use serde_json::json;
use tokio::time::MissedTickBehavior;

use crate::now_ms;

/// The Avro schema of the values.
pub const SCHEMA: &str = r#"{
  "type": "record", "name": "OrderEvent", "namespace": "shop",
  "fields": [
    {"name": "event", "type": "string"},
    {"name": "user", "type": "string"},
    {"name": "total", "type": "int"}
  ]
}"#;

const PARTITIONS: i32 = 3;
const USERS: u64 = 50;

/// These configs keep the log at a few megabytes, however long the traffic runs. `segment.ms` is short because
/// retention deletes only closed segments.
const RETENTION: [(&str, &str); 2] = [(topic::RETENTION_MS.name, "600000"), (topic::SEGMENT_MS.name, "120000")];

static SOURCES: [Source; 3] = [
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

/// Where the traffic goes, and how its clients connect.
#[derive(Debug)]
pub struct Workload {
    /// Starts the name of the topic, and the ids of the groups and the clients.
    pub prefix: &'static str,
    /// Builds the producers.
    pub producer: ProducerBuilder,
    /// Builds the consumers.
    pub consumer: ConsumerBuilder,
    /// [`SCHEMA`] with its id in a registry. Without it, the values are plain JSON.
    pub schema: Option<(i32, Schema)>,
}

/// One producer or consumer of a [`Workload`].
#[derive(Debug)]
pub struct Client {
    /// Its `client.id`.
    pub id: String,
    role: Role,
}

#[derive(Debug)]
enum Role {
    Producer(&'static Source),
    Consumer { group: String, commit_interval_ms: &'static str },
}

#[derive(Debug)]
struct Source {
    client_id: &'static str,
    properties: &'static [(&'static str, &'static str)],
    interval: Duration,
    /// Makes a key and a value from a random number.
    record: fn(u64) -> (Option<String>, serde_json::Value),
}

/// Returns the name of the topic of a workload with this prefix.
#[must_use]
pub fn topic(prefix: &str) -> String {
    format!("{prefix}orders")
}

/// Returns the ids of the groups of a workload with this prefix.
#[must_use]
pub fn groups(prefix: &str) -> Vec<String> {
    GROUPS.iter().map(|(group, ..)| format!("{prefix}{group}")).collect()
}

impl Workload {
    /// Returns the topic to create on a cluster with this number of brokers.
    pub fn new_topic(&self, brokers: usize) -> NewTopic {
        let replication_factor = i16::try_from(brokers).unwrap_or(i16::MAX).min(3);
        let mut new = NewTopic::new(topic(self.prefix)).partitions(PARTITIONS).replication_factor(replication_factor);
        for (key, value) in RETENTION {
            new = new.config(key, value);
        }

        if self.schema.is_some() {
            new = new.config(topic::OTTLA_VALUE_PAYLOAD_VALIDATION.name, "true");
        }
        new
    }

    /// Returns the clients to [run](Self::run).
    #[must_use]
    pub fn clients(&self) -> Vec<Client> {
        let prefix = self.prefix;
        let mut clients = Vec::new();
        for source in &SOURCES {
            clients.push(Client { id: format!("{prefix}{}", source.client_id), role: Role::Producer(source) });
        }

        for (group, members, commit_interval_ms) in GROUPS {
            for number in 1..=members {
                let role = Role::Consumer { group: format!("{prefix}{group}"), commit_interval_ms };
                clients.push(Client { id: format!("{prefix}{group}-{number}"), role });
            }
        }

        clients
    }

    /// Runs a client until `stop` completes. A consumer then leaves its group.
    ///
    /// # Errors
    /// Returns the client's first error that it does not handle by itself.
    pub async fn run(&self, client: &Client, stop: impl Future<Output = ()>) -> Result<()> {
        match &client.role {
            Role::Producer(source) => tokio::select! {
                result = self.produce(&client.id, source) => result,
                () = stop => Ok(()),
            },
            Role::Consumer { group, commit_interval_ms } => {
                self.consume(&client.id, group, commit_interval_ms, stop).await
            }
        }
    }

    async fn produce(&self, client_id: &str, source: &Source) -> Result<()> {
        let builder = self.producer.clone().client_id(client_id).set("allow.auto.create.topics", "false");
        let producer = builder.set_all(source.properties.iter().copied()).build()?;
        let topic = topic(self.prefix);

        let mut seed = now_ms().unsigned_abs() ^ u64::from(source.interval.subsec_nanos());
        let mut ticks = tokio::time::interval(source.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;

            let (key, value) = (source.record)(split_mix(&mut seed));
            let value = self.encode(value.to_string());
            let mut record = Record::new(&topic);
            record.value = Some(value.as_slice());
            record.key = key.as_deref().map(str::as_bytes);
            producer.send(record).await?.await?;
        }
    }

    fn encode(&self, json: String) -> Vec<u8> {
        let Some((id, schema)) = &self.schema else { return json.into_bytes() };
        let payload = schema.encode(&[], &json).expect("`event` creates only values of the schema");
        [wire::prefix(*id, Format::Avro, &[]), payload].concat()
    }

    async fn consume(
        &self,
        client_id: &str,
        group: &str,
        commit_interval_ms: &str,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        let properties = [
            ("group.id", group),
            ("auto.offset.reset", "earliest"),
            ("auto.commit.interval.ms", commit_interval_ms),
            ("allow.auto.create.topics", "false"),
        ];
        let mut consumer = self.consumer.clone().client_id(client_id).set_all(properties).build()?;
        consumer.subscribe([topic(self.prefix)])?;

        let mut stop = std::pin::pin!(stop);
        loop {
            tokio::select! {
                received = consumer.recv() => drop(received?),
                () = &mut stop => return consumer.close_and_leave().await,
            }
        }
    }
}

fn event(name: &str, random: u64) -> serde_json::Value {
    json!({ "event": name, "user": user(random), "total": random / USERS % 200 + 1 })
}

fn user(random: u64) -> String {
    format!("user-{}", random % USERS)
}
