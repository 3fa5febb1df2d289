//! Adds a requested [`Diagnostic`] to the core's DescribeCluster response (ADR 0018).

use bytes::Bytes;
use ottla_access::acl::{Action, CLUSTER_NAME, Operation, ResourceType};
use ottla_client::admin::Diagnostic;
use ottla_engine::effect::Response;
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use serde_json::Value;

use super::Net;
use crate::driver::{NodeState, Responder};
use crate::http::rebalance_to_json;

/// Wraps `responder` to add the requested diagnostic. Returns it unchanged if the request has none.
pub(super) fn attach(net: &Net, request: &Request, responder: Box<dyn Responder>) -> Box<dyn Responder> {
    let RequestBody::DescribeCluster(body) = &request.body else { return responder };
    let Some(report) = Diagnostic::requested_by(body) else { return responder };
    let (code, json) = match read(net, &request.origin, report) {
        Ok(entries) => (0, entries.to_string()),
        Err(error) => (error.code(), String::new()),
    };
    let data = [&code.to_be_bytes(), json.as_bytes()].concat().into();
    Box::new(WithReport { responder, tag: report.tag(), data })
}

fn read(net: &Net, origin: &Origin, report: Diagnostic<'_>) -> Result<Value, ErrorCode> {
    // The ACLs are incomplete until the node is ready.
    if *net.driver.state().borrow() != NodeState::Ready {
        return Err(ErrorCode::BrokerNotAvailable);
    }
    let authorize = |resource_type, resource_name, error| {
        let (principal, host, operation) = (&origin.principal, origin.address, Operation::Describe);
        let action = Action { principal, host, operation, resource_type, resource_name };
        if net.security.authorize(ApiKey::DescribeCluster.name(), &action) { Ok(()) } else { Err(error) }
    };
    match report {
        Diagnostic::Denials => {
            // A denial quotes an ACL, so reading denials needs the same permission as listing ACLs.
            authorize(ResourceType::Cluster, CLUSTER_NAME, ErrorCode::ClusterAuthorizationFailed)?;
            let denials = net.security.audit().recent_denials.lock().to_vec();
            Ok(denials.iter().map(|denial| denial.to_json()).collect())
        }
        Diagnostic::Rebalances(group) => {
            authorize(ResourceType::Group, group, ErrorCode::GroupAuthorizationFailed)?;
            let group = net.driver.group(group).ok_or(ErrorCode::NotCoordinator)?;
            Ok(group.rebalances.iter().map(rebalance_to_json).collect())
        }
    }
}

#[derive(Debug)]
struct WithReport {
    responder: Box<dyn Responder>,
    tag: u32,
    data: Bytes,
}

impl Responder for WithReport {
    fn connection(&self) -> Option<ConnectionId> {
        self.responder.connection()
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        if let Response::Body(body) = &mut response
            && let ResponseBody::DescribeCluster(body) = &mut **body
        {
            body.unknown_tagged_fields.push(self.tag, self.data);
        }
        self.responder.respond(response, more_follow);
    }
}
