//! Supplies the facts for the runtime's reports, and adds a built report to its response (ADR 0038).

use std::sync::Arc;

use ottla_access::acl::{Acls, Authorizer};
use ottla_engine::effect::{Denial, Response};
use ottla_engine::group::GroupReport;
use ottla_engine::input::{ConnectionId, Request};
use ottla_engine::node::RemoteStatus;
use ottla_engine::share::SharePartitionStatus;
use ottla_extension::access::DeniedAction;
use ottla_extension::problem::NodeProblem;
use ottla_extension::traffic::ThroughputSample;
use ottla_extension::{clients, event};
use ottla_runtime::reports::{self, BuiltReport, ReportSource};

use super::Net;
use crate::driver::{NodeState, Responder};

/// Wraps `responder` to add the requested report. Returns it unchanged if the request names none.
pub(super) fn attach_report(net: &Net, request: &Request, responder: Box<dyn Responder>) -> Box<dyn Responder> {
    match reports::build(request, net) {
        Some(report) => Box::new(WithReport { responder, report }),
        None => responder,
    }
}

#[derive(Debug)]
struct WithReport {
    responder: Box<dyn Responder>,
    report: BuiltReport,
}

impl Responder for WithReport {
    fn connection(&self) -> Option<ConnectionId> {
        self.responder.connection()
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        self.report.add_to(&mut response);
        self.responder.respond(response, more_follow);
    }
}

impl ReportSource for Net {
    fn authorizer(&self) -> Option<&Authorizer> {
        self.security.authorizer()
    }

    fn acls(&self) -> Option<Arc<Acls>> {
        if *self.driver.state().borrow() != NodeState::Ready {
            return None;
        }
        Some(self.driver.with_image(|image| Arc::clone(image.security.acls())))
    }

    fn audit(&self, denial: &Denial) {
        self.security.audit().denied(denial);
    }

    fn group(&self, id: &str) -> Option<GroupReport> {
        self.driver.group(id)
    }

    fn share_partitions(&self) -> Vec<SharePartitionStatus> {
        self.driver.share_partitions()
    }

    fn remote_storage(&self) -> RemoteStatus {
        self.driver.remote_status()
    }

    fn problems(&self) -> Vec<NodeProblem> {
        Self::problems(self)
    }

    fn denials(&self) -> Vec<DeniedAction> {
        self.security.audit().recent_denials.lock().report()
    }

    fn traffic(&self) -> Vec<ThroughputSample> {
        self.traffic_history.samples()
    }

    fn clients(&self) -> Option<clients::Report> {
        self.client_report()
    }

    fn keeps_events(&self) -> bool {
        self.events.is_enabled()
    }

    fn events(&self, query: &event::Query) -> Vec<event::Record> {
        let lines = self.events.select(query);
        lines.iter().filter_map(|json| event::Record::from_json(json)).collect()
    }

    fn store_event(&self, event: &event::Record) {
        self.events.store(event);
    }
}
