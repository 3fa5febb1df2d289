//! Reads the defaults of a cluster's brokers with DescribeConfigs.

use std::sync::Arc;
use std::time::Duration;

use ottla_client::transport::Connector;
use ottla_collections::OrdMap;
use ottla_engine::config::cluster_defaults::Description;
use ottla_engine::peer::Endpoint;
use ottla_runtime::discovery;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{JoinError, QUERY_TIMEOUT, QueryError};
use crate::lifecycle::retry::Retry;
use crate::peers::{Connection, Connectors, PeerError};

/// Like [`try_describe_defaults`], but retries as long as that may help.
///
/// # Errors
/// Every broker failed in a way that a retry cannot fix.
pub async fn describe_defaults(
    connectors: &Connectors,
    brokers: &OrdMap<i32, Endpoint>,
) -> Result<Vec<Description>, JoinError> {
    let mut retry = Retry::default();
    loop {
        match try_describe_defaults(connectors, brokers, QUERY_TIMEOUT).await {
            Err(error) if error.is_retriable => {
                retry.back_off(format!("{error}. Point --join at a broker's inter-broker listener")).await;
            }
            result => return result,
        }
    }
}

/// Queries all `brokers` concurrently, and returns the defaults of those that respond within `limit`.
///
/// # Errors
/// Every broker failed. The error describes a permanent failure if there is one, and is retriable otherwise.
pub async fn try_describe_defaults(
    connectors: &Connectors,
    brokers: &OrdMap<i32, Endpoint>,
    limit: Duration,
) -> Result<Vec<Description>, JoinError> {
    let mut queries = JoinSet::new();
    for (id, at) in brokers.clone() {
        let connector = connectors.brokers.clone();
        queries.spawn(async move {
            let result = timeout(limit, Box::pin(describe(&connector, id, &at))).await;
            let failure = |why: QueryError| JoinError { node: at.to_string(), is_retriable: why.is_retriable(), why };
            result.unwrap_or(Err(PeerError::TimedOut.into())).map_err(failure)
        });
    }

    let (described, failed): (Vec<_>, Vec<_>) = queries.join_all().await.into_iter().partition(Result::is_ok);
    match failed.into_iter().filter_map(Result::err).min_by_key(|error| error.is_retriable) {
        Some(error) if described.is_empty() => Err(error),
        Some(_) | None => described.into_iter().collect(),
    }
}

async fn describe(connector: &Connector, id: i32, at: &Endpoint) -> Result<Description, QueryError> {
    let mut connection = Connection::open(connector, at, Arc::from("ottla")).await?;
    Ok(discovery::read_defaults(connection.send_request(&discovery::defaults_request(id)).await?)?)
}
