//! `ottla doctor`: takes the steps that every client takes to reach a cluster, and names the one that fails.
//!
//! A client uses the bootstrap address only to fetch metadata. Everything else goes to the addresses that the brokers
//! advertise in the metadata. A client may therefore be able to list the topics, but not to use them.

mod probe;

use std::fmt::Display;

use clap::Args;
use futures_util::future::join_all;
use ottla_client::admin::Metadata;
use ottla_client::{Address, AdminConfig, NodeId};
use ottla_collections::Order as _;
use ottla_health::{Kind, rules};
use ottla_operations::problems;
use ottla_protocol::messages::metadata_response::MetadataResponseBroker;
use serde::Serialize;

use self::probe::{Failure, Probe, Reached, Step};
use crate::connection::BOOTSTRAP_SERVERS;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::{format_duration, plural};
use crate::watchdog::SILENCE_MAX;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla doctor",
    "ottla doctor -b localhost:1    # exits with 10 if a check fails",
]))]
pub(crate) struct DoctorArgs {}

/// The result for one address.
#[derive(Debug)]
struct Hop {
    /// `None` for a bootstrap address.
    broker_id: Option<i32>,
    address: Address,
    result: Result<Reached, Failure>,
}

#[derive(Debug, Serialize)]
struct Item<'a> {
    broker_id: Option<i32>,
    address: String,
    failed_step: Option<Step>,
    error: Option<&'a str>,
    round_trip_ms: Option<f64>,
}

pub(crate) async fn run(cx: &Context) -> Result<()> {
    let probe = Probe::new(cx)?;
    let mut config = AdminConfig::default();
    config.set(BOOTSTRAP_SERVERS, cx.connection()?.bootstrap()).map_err(ottla_client::Error::Config)?;

    let progress = cx.progress("Checking", None);
    progress.set_message("the bootstrap addresses");

    let mut hops = check_bootstrap(cx, &probe, &config.client.bootstrap_servers).await;
    if let Some(first) = hops.iter().find_map(|hop| hop.result.as_ref().ok()) {
        progress.set_message("the advertised addresses");
        let mut brokers: Vec<_> = first.metadata.brokers.iter().collect();
        brokers.order_by_key(|broker| broker.node_id);

        let checks = brokers.into_iter().map(|broker| check_broker(cx, &probe, broker, first));
        let advertised = join_all(checks).await;
        hops.extend(advertised);
    }

    drop(progress);
    let printed = cx.print(&report(&probe, &hops));
    diagnose(&hops).map_or(printed, Err)?;
    check_stores(cx, &hops).await
}

/// Fails if a broker's own check of its object store fails. Only the broker has the credentials.
async fn check_stores(cx: &Context, hops: &[Hop]) -> Result<()> {
    let brokers = Vec::from_iter(hops.iter().filter_map(|hop| hop.broker_id.map(NodeId::new)));
    let reports = problems::read(&cx.admin().await?, &Metadata::default(), &brokers).await;

    match rules::of_reports(&reports).iter().find(|problem| problem.kind == Kind::RemoteStorageFailing) {
        Some(problem) => Err(Error::new(Exit::CheckFailed, problem.to_string())),
        None => Ok(()),
    }
}

async fn check_bootstrap(cx: &Context, probe: &Probe, addresses: &[Address]) -> Vec<Hop> {
    let check = async |address: &Address| Hop {
        broker_id: None,
        address: address.clone(),
        result: explain_wait(cx, address, probe.reach(address)).await,
    };

    let mut hops = join_all(addresses.iter().map(check)).await;
    let cluster_id = hops.iter().find_map(|hop| hop.result.as_ref().ok()).map(Reached::cluster_id);
    for hop in &mut hops {
        if let (Ok(reached), Some(cluster_id)) = (&hop.result, &cluster_id)
            && let Err(failure) = reached.check_cluster(cluster_id)
        {
            hop.result = Err(failure);
        }
    }

    hops
}

async fn check_broker(cx: &Context, probe: &Probe, broker: &MetadataResponseBroker, first: &Reached) -> Hop {
    // Replace an out-of-range port with 0. Connecting to port 0 always fails, so the TCP step reports the problem.
    let address = Address { host: broker.host.clone(), port: broker.port.try_into().unwrap_or(0) };
    let check = async {
        let reached = probe.reach(&address).await?;
        reached.check_cluster(&first.cluster_id())?;
        reached.check_broker_id(broker.node_id).await?;
        Ok(reached)
    };

    let result = explain_wait(cx, format!("broker {} at {address}", broker.node_id), check).await;
    Hop { broker_id: Some(broker.node_id), address, result }
}

/// Awaits the check of `server`, with a note if it is slow.
async fn explain_wait<T>(cx: &Context, server: impl Display, check: impl Future<Output = T>) -> T {
    let mut check = Box::pin(check);
    if let Ok(result) = tokio::time::timeout(SILENCE_MAX, &mut check).await {
        return result;
    }

    cx.note(format!("Waiting up to {} for {server}, which has not responded yet.", format_duration(cx.timeout())));
    check.await
}

fn report(probe: &Probe, hops: &[Hop]) -> Report {
    let items = hops.iter().map(|hop| Item {
        broker_id: hop.broker_id,
        address: hop.address.to_string(),
        failed_step: hop.result.as_ref().err().map(|failure| failure.step),
        error: hop.result.as_ref().err().map(|failure| failure.cause.as_str()),
        round_trip_ms: hop.result.as_ref().ok().map(|reached| reached.round_trip.as_micros() as f64 / 1000.0),
    });

    let row = |hop: &Hop| {
        let role = hop.broker_id.map_or_else(|| "bootstrap".to_owned(), |id| format!("broker {id}"));
        let failed = hop.result.as_ref().err().map(|failure| failure.step);
        let [resolve, connect, tls, sasl, protocol, metadata, identity] = Step::ALL.map(|step| match failed {
            Some(failed) if step == failed => Cell::from("FAILED").bad(),
            Some(failed) if step > failed => "".into(),
            Some(_) | None if !probe.takes(step) => "".into(),
            Some(_) | None => Cell::from("ok").good(),
        });

        let round_trip = hop.result.as_ref().ok().map(|reached| Cell::duration(reached.round_trip)).into();
        let address = hop.address.to_string().into();
        [address, role.into(), resolve, connect, tls, sasl, protocol, metadata, identity, round_trip]
    };

    let header = ["ADDRESS", "ROLE", "DNS", "TCP", "TLS", "SASL", "KAFKA", "METADATA", "IDENTITY", "ROUND-TRIP"];
    let report = Report::new("ConnectionCheck", items).table(Table::new(header, hops.iter().map(row)));
    match hops.first().map(|hop| &hop.result) {
        Some(Ok(reached)) if hops.iter().all(|hop| hop.result.is_ok()) => {
            let cluster = reached.cluster_id();
            let brokers = plural(reached.metadata.brokers.len(), "broker");
            report.text(format!("Cluster {cluster} is reachable from this machine: {brokers}."))
        }
        Some(_) | None => report,
    }
}

/// Explains the first failure.
fn diagnose(hops: &[Hop]) -> Option<Error> {
    let (Hop { broker_id, address, .. }, failure) =
        hops.iter().find_map(|hop| Some((hop, hop.result.as_ref().err()?)))?;
    let problem = match failure.step {
        Step::Dns => "does not resolve on this machine",
        Step::Tcp => "does not accept connections from this machine",
        Step::Tls => "does not complete a TLS handshake with this client",
        Step::Sasl => "does not accept this client's login",
        Step::Kafka => "does not respond like a Kafka broker",
        Step::Metadata => "does not return the cluster's metadata",
        Step::Identity if broker_id.is_some() => "leads to another broker",
        Step::Identity => "belongs to another cluster",
    };

    let message = match broker_id {
        Some(id) => format!("broker {id} advertises {address}, which {problem}"),
        None => format!("the bootstrap address {address} {problem}"),
    };

    let hint = match (broker_id, failure.step) {
        (_, Step::Tls) => "check security.protocol and the ssl.* properties against this listener".to_owned(),
        (_, Step::Sasl) => "check security.protocol, sasl.mechanism and the credentials".to_owned(),
        (_, Step::Kafka) => "check that this is the port for Kafka clients; for TLS, set security.protocol; from a \
                             public address, see ottla.trusted.networks"
            .to_owned(),
        (_, Step::Metadata) => {
            "check that this is a broker listener, not a controller's; for SASL, set security.protocol".to_owned()
        }
        (None, Step::Dns) => "check the host name".to_owned(),
        (None, Step::Tcp) => "check the port, and that the broker is running and listens on this interface".to_owned(),
        (None, Step::Identity) => "list the brokers of only one cluster".to_owned(),
        (Some(id), Step::Tcp) => {
            format!("check advertised.listeners on broker {id}, that it is running, and that no firewall blocks it")
        }
        (Some(id), Step::Dns | Step::Identity) => {
            format!("set advertised.listeners on broker {id} to an address that reaches it from here")
        }
    };
    Some(Error::new(Exit::CheckFailed, message).why(&failure.cause).hint(hint))
}
