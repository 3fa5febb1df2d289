//! The workload of `ottla start --demo`: the [sample traffic](ottla_operations::sample), with clients that restart.
//!
//! The values are Avro, which the brokers validate. Without a schema registry, the values are plain JSON.

use std::future::pending;
use std::time::Duration;

use futures_util::future::join_all;
use ottla_client::AdminConfig;
use ottla_operations::changes::{NewVersion, TopicCreation};
use ottla_operations::plan::Approved;
use ottla_operations::registry::{Definition, Normalize};
use ottla_operations::sample::{self, Client, Workload};
use ottla_schema::{Format, Schema};

use crate::error::Result;
use crate::own_cluster::OwnCluster;

/// The demo has its cluster to itself, so its names need no prefix.
const PREFIX: &str = "";

/// How long a client waits after an error, for example while the user has stopped most of the brokers.
const RESTART_DELAY: Duration = Duration::from_secs(2);

/// Creates the topic on a new cluster of `brokers` brokers, and runs the clients until the future is dropped.
///
/// # Errors
/// The schema cannot be registered, or the topic cannot be created. Later errors are logged, and the failed client
/// restarts.
pub async fn run(cluster: OwnCluster<'_>, registry_url: Option<&str>, brokers: usize) -> Result<!, String> {
    let workload = prepare(cluster, registry_url, brokers).await.map_err(|error| error.to_string())?;

    let clients = workload.clients();
    join_all(clients.iter().map(|client| keep_running(&workload, client))).await;
    unreachable!("the clients never stop")
}

/// Registers the schema and creates the topic.
async fn prepare(cluster: OwnCluster<'_>, registry_url: Option<&str>, brokers: usize) -> Result<Workload> {
    let schema = match registry_url {
        Some(url) => Some(register_schema(cluster, url).await?),
        None => None,
    };

    let workload = Workload { prefix: PREFIX, producer: cluster.builder(), consumer: cluster.builder(), schema };
    let admin = cluster.builder::<AdminConfig>().connect().await?;
    Approved::without_review(TopicCreation::new(workload.new_topic(brokers))).apply(&admin).await?;
    Ok(workload)
}

async fn register_schema(cluster: OwnCluster<'_>, url: &str) -> Result<(i32, Schema)> {
    let mut registry = cluster.registry(url)?;
    let definition = Definition { format: Format::Avro, text: sample::SCHEMA.to_owned(), references: Vec::new() };
    let subject = format!("{}-value", sample::topic(PREFIX));

    let plan = NewVersion { subject, schema: definition.clone(), normalize: Normalize::AsConfigured, previewed: None };
    let id = Approved::without_review(plan).apply(&mut registry).await?;
    Ok((id, registry.parse(&definition, None).await?))
}

async fn keep_running(workload: &Workload, client: &Client) {
    while let Err(error) = workload.run(client, pending()).await {
        tracing::warn!(client_id = client.id, %error, "A demo client failed and will restart");
        tokio::time::sleep(RESTART_DELAY).await;
    }
}
