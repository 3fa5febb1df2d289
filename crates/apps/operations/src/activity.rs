//! The clients and the events of a cluster, which only Ottla's brokers report (ADR 0035). Neither needs a controller.

use std::ops::Deref;

use futures_util::future::join_all;
use ottla_client::{Admin, ErrorCode, NodeId, Result};
use ottla_collections::OrdMap;
use ottla_extension::report::{ClientsRequest, EventsRequest};
use ottla_health::own::{SAMPLE_PREFIX, client_purpose};
use ottla_health::{Kind, Problem, Severity, Subject, attribute_to_hold, group_by_cause, rules};
pub use ottla_timeline::{Category, Id, Incident, Level, Query as EventQuery, Timeline, TimelineEvent};
pub use ottla_usage::Query as ClientQuery;
use ottla_usage::{Report, merge, shorten};
use schemars::JsonSchema;
use serde::Serialize;

use crate::Listing;
use crate::access::is_access_on_hold;
use crate::diagnostics::{read, read_all};
use crate::text::plural;

const UNSUPPORTED: &str = "not supported, or turned off";

/// The clients of all brokers.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct ClientListing {
    /// False if no broker tracks its clients, as with Apache Kafka.
    pub is_available: bool,
    /// The connected clients, busiest first, and then those that have left.
    pub items: Vec<Client>,
    /// What keeps these clients from working, and the failed logins unless the list is filtered. Most urgent first.
    pub problems: Vec<Problem>,
    /// Writes and reads before this time may be missing. In milliseconds since the Unix epoch.
    pub tracked_since_ms: Option<i64>,
    /// Why clients may be missing.
    pub warnings: Vec<String>,
}

/// All connections with the same user and `client.id`. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Client {
    #[serde(flatten)]
    activity: ottla_usage::Client,
    /// Its problems and risky settings, most urgent first. It is their only subject.
    pub findings: Vec<Problem>,
    /// What the client is for, if its id is one of Ottla's own.
    pub ottla_purpose: Option<&'static str>,
}

impl Deref for Client {
    type Target = ottla_usage::Client;

    fn deref(&self) -> &Self::Target {
        &self.activity
    }
}

/// Lists the clients that match `query`, including those that have left. See [`Problem::select_cluster`] for `flags`.
///
/// # Errors
/// Fails if no broker responds.
pub async fn clients(admin: &Admin, query: &ClientQuery, flags: &str) -> Result<ClientListing> {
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
    let mut failed_logins = Vec::new();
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

        if query.topic.is_none() && query.client_id.is_none() {
            failed_logins.extend(report.failed_logins);
        }
    }

    let mut clients = merge(clients);
    clients.retain(|client| query.matches(client) && !is_left_by_sample(client));
    let mut problems = rules::of_clients(&clients, &failed_logins);
    if problems.iter().any(|problem| problem.kind == Kind::DeniedAccess) && is_access_on_hold(admin).await {
        attribute_to_hold(&mut problems);
    }

    let mut problems = group_by_cause(problems);
    problems.iter_mut().for_each(|problem| problem.select_cluster(flags));

    let items = with_findings(clients, &problems);
    problems.retain(|problem| problem.severity > Severity::Notice);
    Ok(ClientListing { is_available: true, items, problems, tracked_since_ms, warnings })
}

/// The brokers remember a client that has left, but the removal of the sample traffic should leave nothing behind.
fn is_left_by_sample(client: &ottla_usage::Client) -> bool {
    client.connections == 0 && client.client_id.starts_with(SAMPLE_PREFIX)
}

fn with_findings(clients: Vec<ottla_usage::Client>, problems: &[Problem]) -> Vec<Client> {
    let mut by_subject = OrdMap::<Subject, Vec<Problem>>::new();
    for mut problem in problems.iter().cloned() {
        // One problem can have thousands of clients, and each copy would list them all.
        for subject in std::mem::take(&mut problem.subjects) {
            let mut finding = problem.clone();
            finding.subjects.push(subject.clone());
            by_subject.entry(subject).or_default().push(finding);
        }
    }

    let mut judged = Vec::new();
    for activity in clients {
        let subject = Subject::Client { user: activity.user.clone(), client_id: activity.client_id.clone() };
        let ottla_purpose = client_purpose(&activity.client_id);
        judged.push(Client { activity, findings: by_subject.remove(&subject).unwrap_or_default(), ottla_purpose });
    }
    judged
}

/// Returns what keeps the applications on `brokers` from working.
pub(crate) async fn failing_clients(admin: &Admin, brokers: &[NodeId]) -> Listing<Problem> {
    // Pages poll this, so the brokers first leave out the clients without errors.
    let troubled = ClientQuery { troubled_within_ms: Some(rules::FAILURE_WINDOW_MS), ..ClientQuery::default() };
    let suspected = judge_clients(admin, brokers, troubled).await;
    if suspected.items.iter().all(|problem| problem.severity == Severity::Notice) {
        return suspected;
    }

    // A client may have recovered on a broker where it never had an error.
    judge_clients(admin, brokers, ClientQuery::default()).await
}

async fn judge_clients(admin: &Admin, brokers: &[NodeId], query: ClientQuery) -> Listing<Problem> {
    let request = ClientsRequest(query);
    let results = join_all(brokers.iter().map(|broker| read(admin, *broker, &request))).await;

    let mut all = Report::default();
    let mut warnings = Vec::new();
    for (broker, result) in brokers.iter().zip(results) {
        match result {
            Ok(reports) => {
                for report in reports {
                    all.clients.extend(report.clients);
                    all.failed_logins.extend(report.failed_logins);
                }
            }
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            Err(error) => warnings.push(format!("cannot check the clients of broker {broker}: {error}")),
        }
    }
    Listing { items: rules::of_failing_clients(&merge(all.clients), &all.failed_logins), warnings }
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
