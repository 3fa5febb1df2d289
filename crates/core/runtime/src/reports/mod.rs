//! Serves Ottla's own reports (ADR 0038): authorizes the request, builds the entries, and redacts them.
//!
//! The engine serves the DescribeCluster request that carries a report like any other. So a driver calls [`build`]
//! before it passes a request to the engine, outside the engine's lock, and adds the result to the engine's response.

mod entries;
mod source;

use bytes::Bytes;
use ottla_engine::api::{AuthorizeReport, ReportReader};
use ottla_engine::effect::Response;
use ottla_engine::input::{Origin, Request};
use ottla_extension::report::ReportKind;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use self::entries::BuildReport;
pub use self::entries::rebalance_entry;
pub use self::source::ReportSource;

/// A report, or its error, as the tagged field of a response.
#[derive(Debug)]
pub struct BuiltReport {
    kind: ReportKind,
    data: Bytes,
}

impl BuiltReport {
    /// Adds the report to the engine's response, unless the engine closes the connection instead.
    pub fn add_to(self, response: &mut Response) {
        if let Response::Body(body) = response
            && let ResponseBody::DescribeCluster(body) = &mut **body
        {
            body.unknown_tagged_fields.push(self.kind.tag(), self.data);
        }
    }
}

/// Returns whether [`build`] takes too long for a thread that serves other connections.
#[must_use]
pub fn may_block(request: &Request) -> bool {
    matches!(requested(request), Some((ReportKind::Clients | ReportKind::Events | ReportKind::StoreEvents, _)))
}

/// Builds the report that `request` names. Returns `None` if it names none.
#[must_use]
pub fn build(request: &Request, source: &dyn ReportSource) -> Option<BuiltReport> {
    use ottla_extension::report as requests;

    let (kind, argument) = requested(request)?;
    let serve = match kind {
        ReportKind::Denials => serve::<requests::DenialsRequest>,
        ReportKind::Rebalances => serve::<requests::RebalancesRequest>,
        ReportKind::Problems => serve::<requests::ProblemsRequest>,
        ReportKind::Traffic => serve::<requests::TrafficRequest>,
        ReportKind::SharePartitions => serve::<requests::SharePartitionsRequest>,
        ReportKind::TieredSizes => serve::<requests::TieredSizesRequest>,
        ReportKind::Backup => serve::<requests::BackupStatusRequest>,
        ReportKind::Clients => serve::<requests::ClientsRequest>,
        ReportKind::Events => serve::<requests::EventsRequest>,
        ReportKind::StoreEvents => serve::<requests::StoreEventsRequest>,
        ReportKind::Caller => serve::<requests::CallerRequest>,
    };
    Some(BuiltReport { kind, data: serve(argument, &request.origin, source) })
}

fn requested(request: &Request) -> Option<(ReportKind, &Bytes)> {
    let RequestBody::DescribeCluster(body) = &request.body else { return None };
    ReportKind::requested_by(body)
}

/// Returns the data of the response's field.
fn serve<R: AuthorizeReport + BuildReport>(argument: &[u8], origin: &Origin, source: &dyn ReportSource) -> Bytes {
    match visible_entries::<R>(argument, origin, source) {
        Ok(entries) => R::encode_response(Ok(&entries)),
        Err(error) => R::encode_response(Err(error)),
    }
}

fn visible_entries<R: AuthorizeReport + BuildReport>(
    argument: &[u8],
    origin: &Origin,
    source: &dyn ReportSource,
) -> Result<Vec<R::Entry>, ErrorCode> {
    let acls = source.acls().ok_or(ErrorCode::BrokerNotAvailable)?;
    let reader = ReportReader { origin, authorizer: source.authorizer(), acls: &acls };

    let request = R::decode(argument).ok_or(ErrorCode::InvalidRequest)?;
    reader.authorize(&request, |denial| source.audit(denial))?;

    let mut entries = request.build(origin, source)?;
    R::redact(&mut entries, &reader);
    request.limit(&mut entries);
    Ok(entries)
}
