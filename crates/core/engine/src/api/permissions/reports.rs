//! Permissions of Ottla's own reports (ADR 0038).
//!
//! A report may require one permission, whose denial is audited. Its entries are then redacted to what the reader may
//! see, which is not audited. So the code that builds a report need not know about ACLs.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_access::acl::Operation::{ClusterAction, Describe, DescribeConfigs};
use ottla_access::acl::{Acls, Action, Authorizer, CLUSTER_NAME, Operation, ResourceType};
use ottla_extension::clients::{Client, ClientError};
use ottla_extension::event::{Id, Record};
use ottla_extension::problem::NodeProblem;
use ottla_extension::remote::Remnant;
use ottla_extension::report::{
    BackupStatusRequest, CallerRequest, ClientsRequest, DenialsRequest, EventsRequest, ProblemsRequest,
    RebalancesRequest, Report, SharePartitionsRequest, StoreEventsRequest, TieredSizesRequest, TrafficRequest,
};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;

use crate::api::authorization::authorization_error;
use crate::interface::effect::Denial;
use crate::interface::input::Origin;

/// Declares who may request a report, and who sees which of its entries.
pub trait AuthorizeReport: Report {
    /// States both rules, for the reference.
    const RULES: &str;

    /// Returns the permission without which the request fails, if there is one.
    fn requirement(&self) -> Option<Requirement<'_>>;

    /// Removes what the reader may not see.
    fn redact(entries: &mut Vec<Self::Entry>, reader: &ReportReader<'_>);
}

/// An operation on a resource that a report requires.
#[derive(Debug, Clone, Copy)]
pub struct Requirement<'a> {
    operation: Operation,
    resource_type: ResourceType,
    resource_name: &'a str,
}

impl Requirement<'_> {
    const fn on_cluster(operation: Operation) -> Self {
        Self { operation, resource_type: ResourceType::Cluster, resource_name: CLUSTER_NAME }
    }
}

/// The sender of a report's request. It needs only a snapshot of the ACLs instead of the metadata image, so that a
/// large report can be redacted outside the engine's lock.
#[derive(Debug, Clone, Copy)]
pub struct ReportReader<'a> {
    /// The sender's connection.
    pub origin: &'a Origin,
    /// `None` if the node has no authorizer.
    pub authorizer: Option<&'a Authorizer>,
    /// The committed ACLs.
    pub acls: &'a Acls,
}

impl ReportReader<'_> {
    /// Checks the permission that `request` requires, and passes a denial to `audit`.
    ///
    /// # Errors
    /// The authorization error of the resource's type.
    pub fn authorize(&self, request: &impl AuthorizeReport, audit: impl FnOnce(&Denial)) -> Result<(), ErrorCode> {
        let (Some(authorizer), Some(requirement)) = (self.authorizer, request.requirement()) else { return Ok(()) };
        let Requirement { operation, resource_type, resource_name } = requirement;

        let decision = authorizer.decide(self.acls, &self.action(operation, resource_type, resource_name));
        if decision.is_allowed() {
            return Ok(());
        }

        audit(&Denial {
            principal: self.origin.principal.clone(),
            host: self.origin.address,
            api: ApiKey::DescribeCluster,
            operation,
            resource_type,
            resource_name: resource_name.into(),
            reason: decision.to_string(),
        });
        Err(authorization_error(resource_type))
    }

    fn may(&self, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        let action = self.action(operation, resource_type, name);
        self.authorizer.is_none_or(|authorizer| authorizer.decide(self.acls, &action).is_allowed())
    }

    fn may_describe_cluster(&self) -> bool {
        self.may(Describe, ResourceType::Cluster, CLUSTER_NAME)
    }

    fn may_describe_topic(&self, name: &str) -> bool {
        self.may(Describe, ResourceType::Topic, name)
    }

    fn may_describe_group(&self, id: &str) -> bool {
        self.may(Describe, ResourceType::Group, id)
    }

    fn action<'n>(&'n self, operation: Operation, resource_type: ResourceType, resource_name: &'n str) -> Action<'n> {
        Action { principal: &self.origin.principal, host: self.origin.address, operation, resource_type, resource_name }
    }
}

/// Declares the reports that require one operation on the cluster, and hide nothing.
macro_rules! unredacted {
    ($($request:ident: $operation:ident, $rules:literal;)+) => {
        $(impl AuthorizeReport for $request {
            const RULES: &str = $rules;

            fn requirement(&self) -> Option<Requirement<'_>> {
                Some(Requirement::on_cluster($operation))
            }

            fn redact(_entries: &mut Vec<Self::Entry>, _reader: &ReportReader<'_>) {}
        })+
    };
}

unredacted! {
    DenialsRequest: Describe, "Needs DESCRIBE on the cluster, like listing the ACLs that a denial quotes.";
    TrafficRequest: Describe, "Needs DESCRIBE on the cluster.";
    StoreEventsRequest: ClusterAction, "Needs CLUSTER_ACTION on the cluster.";
}

impl AuthorizeReport for RebalancesRequest {
    const RULES: &str = "Needs DESCRIBE on the group.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        Some(Requirement { operation: Describe, resource_type: ResourceType::Group, resource_name: &self.group })
    }

    fn redact(_rebalances: &mut Vec<Self::Entry>, _reader: &ReportReader<'_>) {}
}

impl AuthorizeReport for ProblemsRequest {
    const RULES: &str = "Without DESCRIBE on the cluster, it has only the problems of the topics and groups that the \
                         user may describe, and omits their causes. The usage of a volume names only the topics that \
                         the user may describe.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        None
    }

    fn redact(problems: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        for problem in problems.iter_mut() {
            if let NodeProblem::LowSpace(usage) = problem {
                usage.retain_topics(|topic| reader.may_describe_topic(topic));
            }
        }

        if reader.may_describe_cluster() {
            return;
        }

        problems.retain(|problem| {
            problem.topic().is_some_and(|topic| reader.may_describe_topic(topic))
                && problem.group().is_none_or(|group| reader.may_describe_group(group))
        });
        problems.iter_mut().for_each(NodeProblem::redact);
    }
}

impl AuthorizeReport for SharePartitionsRequest {
    const RULES: &str = "It has only the groups and topics that the user may describe.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        None
    }

    fn redact(partitions: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        partitions.retain(|entry| reader.may_describe_group(&entry.group) && reader.may_describe_topic(&entry.topic));
    }
}

impl AuthorizeReport for TieredSizesRequest {
    const RULES: &str = "It has only the topics that the user may describe.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        None
    }

    fn redact(sizes: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        sizes.retain(|size| reader.may_describe_topic(&size.topic));
    }
}

impl AuthorizeReport for BackupStatusRequest {
    const RULES: &str = "Needs DESCRIBE on the cluster. It names only the topics that the user may describe.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        Some(Requirement::on_cluster(Describe))
    }

    fn redact(statuses: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        for status in statuses {
            status.deleted_topics.retain(|topic| reader.may_describe_topic(&topic.name));

            // Without the entry, the purge would seem to have removed everything.
            for remnant in status.purge_remains.iter_mut().flatten() {
                if remnant.topic().is_some_and(|topic| !reader.may_describe_topic(topic)) {
                    *remnant = Remnant::Hidden;
                }
            }
        }
    }
}

impl AuthorizeReport for ClientsRequest {
    const RULES: &str = "Without DESCRIBE on the cluster, it has only the user's own clients, and no failed logins. It \
                         names only the topics, groups and transactional ids that the user may describe.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        None
    }

    fn redact(reports: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        for report in reports {
            if !reader.may_describe_cluster() {
                report.is_own_only = true;
                report.failed_logins.clear();
                report.clients.retain(|client| client.user == reader.origin.principal.as_str());
            }

            for client in &mut report.clients {
                redact_client(client, reader);
            }
        }
    }
}

/// The patterns list every field, so that a new one does not compile without a decision here.
fn redact_client(client: &mut Client, reader: &ReportReader<'_>) {
    let Client {
        groups,
        produces,
        consumes,
        errors,
        missing_subscriptions,
        user: _,
        client_id: _,
        connections: _,
        brokers: _,
        addresses: _,
        libraries: _,
        first_seen_ms: _,
        last_seen_ms: _,
        requests_per_second: _,
        throttled_requests: _,
        throttle_time_ms: _,
        last_throttled_ms: _,
        last_connected_ms: _,
        reported_at_ms: _,
        is_truncated: _,
    } = client;

    groups.retain(|group| reader.may_describe_group(group));
    produces.retain(|writes| reader.may_describe_topic(&writes.topic));
    consumes.retain(|reads| reader.may_describe_topic(&reads.topic));
    missing_subscriptions
        .retain(|missing| reader.may_describe_group(&missing.group) && reader.may_describe_topic(&missing.topic));
    for error in errors {
        redact_error(error, reader);
    }
}

fn redact_error(error: &mut ClientError, reader: &ReportReader<'_>) {
    let ClientError {
        topic,
        group,
        transactional_id,
        error: _,
        api: _,
        broker: _,
        batch_bytes: _,
        is_topic_missing: _,
        count: _,
        last_seen_ms: _,
    } = error;

    topic.take_if(|topic| !reader.may_describe_topic(topic));
    group.take_if(|group| !reader.may_describe_group(group));
    transactional_id.take_if(|id| !reader.may(Describe, ResourceType::TransactionalId, id));
}

impl AuthorizeReport for EventsRequest {
    const RULES: &str = "Needs DESCRIBE on the cluster. Each event also needs DESCRIBE on its subject, or \
                         DESCRIBE_CONFIGS if it is about configs or quotas.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        Some(Requirement::on_cluster(Describe))
    }

    fn redact(events: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        events.retain(|event| is_visible(event, reader));
    }
}

/// An event needs the permission that Kafka's APIs require for the same information.
fn is_visible(event: &Record, reader: &ReportReader<'_>) -> bool {
    let (resource_type, name) = match &event.on {
        Id::Topic(name) => (ResourceType::Topic, &**name),
        Id::Partition(part) | Id::Replica(part, _) => (ResourceType::Topic, &*part.topic),
        Id::Group(name) | Id::Consumer(name, _) => (ResourceType::Group, &**name),
        Id::Transaction(id) => (ResourceType::TransactionalId, &**id),
        Id::Cluster | Id::Controller(_) | Id::Broker(_) | Id::Producer(_) | Id::Registry => {
            (ResourceType::Cluster, CLUSTER_NAME)
        }
    };
    let has_configs = event.kind.starts_with("config.") || event.kind.starts_with("quota.");
    let operation = if has_configs { DescribeConfigs } else { Describe };

    reader.may(operation, resource_type, name)
        && event.text("topic").is_none_or(|topic| reader.may_describe_topic(topic))
        && event.text("topics").is_none_or(|topics| topics.split(',').all(|topic| reader.may_describe_topic(topic)))
}

impl AuthorizeReport for CallerRequest {
    const RULES: &str = "The authorizer's settings need DESCRIBE on the cluster, like the ACLs that they complement.";

    fn requirement(&self) -> Option<Requirement<'_>> {
        None
    }

    fn redact(callers: &mut Vec<Self::Entry>, reader: &ReportReader<'_>) {
        if reader.may_describe_cluster() {
            return;
        }

        for caller in callers {
            caller.allows_if_no_acl_found = false;
            caller.super_users = None;
        }
    }
}
