//! Reads the [defaults](cluster_defaults) of a cluster's brokers with DescribeConfigs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::transport::Connector;
use ottla_engine::config::cluster_defaults::{self, Description};
use ottla_engine::metadata::ResourceType;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::{DescribeConfigsRequest, ResponseBody};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{JoinError, QUERY_TIMEOUT, QueryError, check_error_code};
use crate::peers::{Connection, Connectors, PeerError};
use crate::retry::Retry;

/// Like [`try_describe_defaults`], but retries as long as that may help.
///
/// # Errors
/// Every broker failed in a way that a retry cannot fix.
pub async fn describe_defaults(
    connectors: &Connectors,
    brokers: &BTreeMap<i32, Endpoint>,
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
    brokers: &BTreeMap<i32, Endpoint>,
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
    let resource = DescribeConfigsResource {
        resource_type: ResourceType::Broker.code(),
        resource_name: id.to_string(),
        configuration_keys: Some(cluster_defaults::property_names().map(str::to_owned).collect()),
        ..Default::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource], include_synonyms: true, ..Default::default() };
    let mut connection = Connection::open(connector, at, Arc::from("ottla")).await?;
    let ResponseBody::DescribeConfigs(mut response) = connection.send_request(&request.into()).await? else {
        return Err(PeerError::UnexpectedResponse.into());
    };
    let result = response.results.pop().ok_or(PeerError::UnexpectedResponse)?;
    if result.error_code == ErrorCode::ClusterAuthorizationFailed.code() {
        return Err(QueryError::DefaultsDenied);
    }
    check_error_code(result.error_code).map(|()| result.configs)
}
