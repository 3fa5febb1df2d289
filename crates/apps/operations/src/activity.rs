//! The clients and the events of a cluster, which only Ottla's brokers report (ADR 0035). Neither needs a controller.

use ottla_client::{Admin, Result};
use ottla_protocol::extension::report::{ClientsRequest, EventsRequest};
pub use ottla_timeline::{Category, Id, Incident, Level, Query as EventQuery, Timeline, TimelineEvent};
pub use ottla_usage::{Client, Query as ClientQuery};
use ottla_usage::{merge, shorten};
use schemars::JsonSchema;
use serde::Serialize;

use crate::diagnostics::read_all;
use crate::text::plural;

const UNSUPPORTED: &str = "not supported, or turned off";

/// The clients of all brokers.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct ClientListing {
    /// False if no broker tracks its clients, as with Apache Kafka.
    pub is_available: bool,
    /// The connected clients, busiest first, and then those that have left.
    pub items: Vec<Client>,
    /// Writes and reads before this time may be missing. In milliseconds since the Unix epoch.
    pub tracked_since_ms: Option<i64>,
    /// Why clients may be missing.
    pub warnings: Vec<String>,
}

/// Lists the clients that match `query`, including those that have left.
///
/// # Errors
/// Fails if no broker responds.
pub async fn clients(admin: &Admin, query: &ClientQuery) -> Result<ClientListing> {
    let query = ClientQuery { client_id: query.client_id.as_deref().map(shorten), ..query.clone() };
    let reports = read_all(admin, &ClientsRequest(query.clone())).await?;
    if !reports.is_supported()? {
        return Ok(ClientListing::default());
    }
    let mut warnings = reports.warnings("clients", UNSUPPORTED);
    if reports.items.iter().any(|(_, report)| report.is_own_only) {
        warnings.push("only your own clients are listed; the others need DESCRIBE on the cluster".to_owned());
    }
    let mut clients = Vec::new();
    let mut tracked_since_ms = None;
    for (broker, report) in reports.items {
        if report.omitted > 0 {
            warnings.push(format!("broker {broker} left out its {}", plural(report.omitted, "least active client")));
        }
        if report.is_full {
            warnings
                .push(format!("broker {broker} cannot track all its clients; raise ottla.client.tracking.max.bytes"));
        }
        tracked_since_ms = tracked_since_ms.max(Some(report.tracked_since_ms));
        clients.extend(report.clients);
    }
    let mut items = merge(clients);
    items.retain(|client| query.matches(client));
    Ok(ClientListing { is_available: true, items, tracked_since_ms, warnings })
}

/// Returns the incidents that match `query`, without the events that the user may not see.
///
/// # Errors
/// Fails without DESCRIBE on the cluster, or if no broker responds.
pub async fn timeline(admin: &Admin, query: &EventQuery) -> Result<Timeline> {
    let reports = read_all(admin, &EventsRequest(query.clone())).await?;
    if !reports.is_supported()? {
        return Ok(Timeline::default());
    }
    let warnings = reports.warnings("latest events", UNSUPPORTED);
    let records = reports.items.into_iter().map(|(_, record)| record).collect();
    Ok(Timeline { warnings, ..Timeline::build(records, query) })
}
