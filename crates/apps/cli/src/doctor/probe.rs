//! Checks, step by step, that an address leads to a broker that serves requests.

use std::fmt::Display;
use std::time::{Duration, Instant};

use ottla_client::transport::Connector;
use ottla_client::{Address, Admin, AdminBuilder, ConnectionError, ConnectionFailure, ErrorCode, Target};
use ottla_config::broker;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::{DescribeConfigsRequest, MetadataRequest, MetadataResponse};
use serde::Serialize;

use crate::connection::{ClientKind, connector, tls_connector};
use crate::context::Context;
use crate::error::Result;
use crate::units::format_duration;

/// The resource type `BROKER` in DescribeConfigs.
const BROKER_RESOURCE: i8 = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Step {
    Dns,
    Tcp,
    Tls,
    Sasl,
    /// The ApiVersions exchange.
    Kafka,
    Metadata,
    /// The address leads to the expected cluster and broker.
    Identity,
}

impl Step {
    pub(super) const ALL: [Self; 7] =
        [Self::Dns, Self::Tcp, Self::Tls, Self::Sasl, Self::Kafka, Self::Metadata, Self::Identity];

    fn failed(self, cause: impl Display) -> Failure {
        Failure { step: self, cause: cause.to_string() }
    }

    /// Runs a check, and attributes a failure to this step unless the error identifies a different step. For example,
    /// TLS 1.3 reports a rejected client certificate only after the handshake.
    async fn run<T, E: Into<ottla_client::Error>>(
        self,
        limit: Duration,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Failure> {
        match tokio::time::timeout(limit, work).await {
            Ok(result) => result.map_err(Into::into).map_err(|error| {
                let step = match error.connection_error() {
                    Some(ConnectionError { failure: ConnectionFailure::Resolve, .. }) => Self::Dns,
                    Some(ConnectionError { failure: ConnectionFailure::Tls, .. }) => Self::Tls,
                    Some(ConnectionError { failure: ConnectionFailure::Authentication, .. }) => Self::Sasl,
                    Some(_) | None => self,
                };
                step.failed(error)
            }),
            Err(_) => Err(self.failed(format_args!("no response within {}", format_duration(limit)))),
        }
    }
}

#[derive(Debug)]
pub(super) struct Failure {
    pub(super) step: Step,
    pub(super) cause: String,
}

/// A broker that has responded.
#[derive(Debug)]
pub(super) struct Reached {
    /// Connected only to the probed address, so `Target::Any` stands for that address.
    admin: Admin,
    pub(super) metadata: MetadataResponse,
    pub(super) round_trip: Duration,
}

/// The client's settings.
#[derive(Debug)]
pub(super) struct Probe {
    builder: AdminBuilder,
    /// One connector per protocol layer that the client uses. Each connector includes the lower layers. The layers are
    /// tried one by one, because a timeout from the admin client does not show which layer failed.
    layers: Vec<(Step, Connector)>,
    /// The limit for each step.
    timeout: Duration,
}

impl Probe {
    pub(super) fn new(cx: &Context) -> Result<Self> {
        let properties = cx.connection()?.effective();
        let complete = connector(&properties)?;
        let mut layers = vec![(Step::Tcp, Connector::default())];
        if complete.protocol().uses_tls() {
            layers.push((Step::Tls, tls_connector(properties)?));
        }

        if complete.protocol().uses_sasl() {
            layers.push((Step::Sasl, complete));
        }

        Ok(Self {
            builder: Admin::builder("").set_all(cx.properties(ClientKind::Admin)?),
            layers,
            timeout: cx.timeout(),
        })
    }

    /// Returns whether the probe runs `step`. The TLS and SASL steps run only if `security.protocol` uses them.
    pub(super) fn takes(&self, step: Step) -> bool {
        !matches!(step, Step::Tls | Step::Sasl) || self.layers.iter().any(|(layer, _)| *layer == step)
    }

    /// Takes the steps up to [`Step::Metadata`].
    pub(super) async fn reach(&self, address: &Address) -> Result<Reached, Failure> {
        let timeout = self.timeout;
        for (step, connector) in &self.layers {
            step.run(timeout, Box::pin(connector.connect(address))).await?;
        }

        let builder = self.builder.clone().set("bootstrap.servers", address.to_string());
        let admin = Step::Kafka.run(timeout, builder.connect()).await?;

        let sent_at = Instant::now();
        let request = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        let metadata = Step::Metadata.run(timeout, admin.call(Target::Any, request)).await?;
        if metadata.brokers.is_empty() {
            return Err(Step::Metadata.failed("the metadata lists no brokers for this listener"));
        }

        Ok(Reached { admin, metadata, round_trip: sent_at.elapsed() })
    }
}

impl Reached {
    pub(super) fn cluster_id(&self) -> String {
        self.metadata.cluster_id.clone().unwrap_or_default()
    }

    pub(super) fn check_cluster(&self, expected: &str) -> Result<(), Failure> {
        match self.cluster_id() {
            actual if actual == expected => Ok(()),
            actual => Err(Step::Identity.failed(format_args!("its cluster id is {actual} instead of {expected}"))),
        }
    }

    /// Checks that the address leads to the broker `expected`. No response names the broker that sent it, but a broker
    /// rejects a DescribeConfigs request for another broker with INVALID_REQUEST. Any other error, such as a missing
    /// permission, says nothing about the address.
    pub(super) async fn check_broker_id(&self, expected: i32) -> Result<(), Failure> {
        let resource = DescribeConfigsResource {
            resource_type: BROKER_RESOURCE,
            resource_name: expected.to_string(),
            configuration_keys: Some(vec![broker::NODE_ID.name.to_owned()]),
            ..Default::default()
        };

        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let results = self.admin.call(Target::Any, request).await.map(|response| response.results).unwrap_or_default();
        match results.into_iter().find(|result| result.error_code == ErrorCode::InvalidRequest.code()) {
            Some(rejection) => Err(Step::Identity.failed(format_args!(
                "the broker at this address replied: {}",
                rejection.error_message.as_deref().unwrap_or(ErrorCode::InvalidRequest.name())
            ))),
            None => Ok(()),
        }
    }
}
