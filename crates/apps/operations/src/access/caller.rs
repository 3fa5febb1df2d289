//! A client's own principal and permissions.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use futures_util::future::select_ok;
use ottla_client::access::Principal;
use ottla_client::access::acl::{Acl, Acls, Action, Authorizer, CLUSTER_NAME, Operation, ResourceType};
use ottla_client::admin::{BrokerDescription, ConfigEntry, ConfigResource};
use ottla_client::{Admin, ErrorCode, Result};
use ottla_client_core::Target;
use ottla_config::broker;
use ottla_extension::access::CallerIdentity;
use ottla_extension::report::{CallerRequest, Report as _};
use ottla_protocol::messages::DescribeClusterRequest;
use tokio::time::timeout;

use super::login;
use super::loss::{AclChange, Loss, Resource};
use crate::{DETAIL_TIMEOUT, acls};

/// Several brokers get the request, so that one that hangs causes no delay.
const QUERIED_BROKERS: usize = 3;
/// A topic that is assumed not to exist, and is never created.
const PROBE_TOPIC: &str = "ottla-authorization-probe";

/// A client, as the brokers see it.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The principal of its connections.
    pub principal: Principal,
    /// The address of its connections.
    pub host: IpAddr,
    /// `None` if the cluster has no authorizer.
    pub authorizer: Option<Authorizer>,
    /// Whether the cluster may have more super users than `authorizer` lists. Apache Kafka never reveals them.
    pub has_hidden_super_users: bool,
    /// Whether the broker serves only super users, after a recovery or a restore.
    pub is_access_on_hold: bool,
    source: Source,
    /// A bit per operation code (KIP-430). `None` if the broker does not reveal them.
    cluster_operations: Option<i32>,
    /// `None` if they cannot be listed.
    acls: Option<Acls>,
}

/// Where the facts about a [`Caller`] come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    /// A broker has reported them. Only Ottla's brokers do.
    Reported,
    /// They are derived from the client's settings and a broker's configs, so a custom principal builder or authorizer
    /// can make them wrong.
    Derived,
}

struct Response<'a> {
    broker: &'a BrokerDescription,
    report: Option<CallerIdentity>,
    cluster_operations: Option<i32>,
}

impl Caller {
    /// Identifies `admin`. This needs no permission.
    ///
    /// # Errors
    /// Fails if no broker responds.
    pub async fn read(admin: &Admin) -> Result<Self> {
        let brokers = admin.describe_cluster().await?.brokers;
        if brokers.is_empty() {
            return Err(ErrorCode::BrokerNotAvailable.into());
        }

        let requests = brokers.iter().take(QUERIED_BROKERS).map(|broker| Box::pin(describe(admin, broker)));
        let (mut response, _) = select_ok(requests).await?;
        let Some(report) = response.report.take() else {
            return Ok(Box::pin(Self::derive(admin, response)).await);
        };

        let mut caller = Self::from_report(report, response.cluster_operations)?;
        if caller.authorizer.is_some() && caller.cluster_operations.is_some() {
            caller.acls = Some(Acls::from_iter(acls::list(admin, None).await?));
        }
        Ok(caller)
    }

    /// Returns the ACLs of the cluster, or `None` if it has no authorizer or the caller may not list them.
    #[must_use]
    pub fn acls(&self) -> Option<Vec<Acl>> {
        Some(self.acls.as_ref()?.iter().map(|(_, acl)| acl.clone()).collect())
    }

    /// Returns whether `principal` is known to be in `super.users`.
    #[must_use]
    pub fn is_super_user(&self, principal: &Principal) -> bool {
        self.authorizer.as_ref().is_some_and(|authorizer| authorizer.super_users.contains(principal))
    }

    /// Supplies the `super.users` that the cluster hides.
    pub fn add_super_users(&mut self, super_users: BTreeSet<Principal>) {
        if let Some(authorizer) = &mut self.authorizer {
            authorizer.super_users.extend(super_users);
        }
        self.has_hidden_super_users = false;
    }

    /// Returns whether the brokers are certain to deny an operation to the caller.
    #[must_use]
    pub fn is_denied(&self, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        match self.source {
            Source::Reported => self.evaluate(operation, resource_type, name) == Some(false),
            Source::Derived => {
                resource_type == ResourceType::Cluster && self.has_cluster_operation(operation) == Some(false)
            }
        }
    }

    /// Returns whether the caller is known to have DESCRIBE on every topic. Otherwise listings may omit some.
    #[must_use]
    pub fn sees_all_topics(&self) -> bool {
        let Some(acls) = &self.acls else { return self.authorizer.is_none() };

        let named = acls.iter().map(|(_, acl)| Resource::of(acl));
        let mut topics = named.chain([Resource::all(ResourceType::Topic)]);
        topics.all(|resource| {
            resource.resource_type != ResourceType::Topic
                || self.evaluate(Operation::Describe, ResourceType::Topic, &resource.example()) == Some(true)
        })
    }

    /// Returns what the caller loses through `change`, at its current address.
    #[must_use]
    pub fn own_losses(&self, change: &AclChange) -> Vec<Loss> {
        let Some(authorizer) = &self.authorizer else { return Vec::new() };
        change.losses_of_client(authorizer, &self.principal, self.host)
    }

    /// Returns what any principal loses through `change`, at any address.
    #[must_use]
    pub fn all_losses(&self, change: &AclChange) -> Vec<Loss> {
        let Some(authorizer) = &self.authorizer else { return Vec::new() };
        change.losses(authorizer)
    }

    fn from_report(report: CallerIdentity, cluster_operations: Option<i32>) -> Result<Self> {
        let authorizer = Authorizer {
            super_users: report.super_users.iter().flatten().filter_map(|name| Principal::parse(name)).collect(),
            allows_if_no_acl_found: report.allows_if_no_acl_found,
            ..Authorizer::default()
        };
        Ok(Self {
            principal: Principal::parse(&report.principal).ok_or(ErrorCode::CorruptMessage)?,
            host: report.host,
            authorizer: report.has_authorizer.then_some(authorizer),
            has_hidden_super_users: report.has_authorizer && report.super_users.is_none(),
            is_access_on_hold: report.is_access_on_hold,
            source: Source::Reported,
            cluster_operations,
            acls: None,
        })
    }

    /// What cannot be read gets the value with which a change removes the most access.
    async fn derive(admin: &Admin, response: Response<'_>) -> Self {
        let connector = admin.connector();
        let broker = ConfigResource::Broker(response.broker.id);
        let configs = admin.describe_configs([broker.clone()]).await.remove(&broker).and_then(Result::ok);
        let host = timeout(DETAIL_TIMEOUT, login::local_address(connector, response.broker)).await;
        let mut caller = Self {
            principal: login::principal(connector, configs.as_deref().unwrap_or_default()).await,
            host: host.ok().flatten().unwrap_or(Ipv4Addr::UNSPECIFIED.into()),
            authorizer: None,
            has_hidden_super_users: false,
            is_access_on_hold: false,
            source: Source::Derived,
            cluster_operations: response.cluster_operations,
            acls: None,
        };

        caller.acls = match acls::list(admin, None).await {
            Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return caller,
            listed => listed.ok().map(Acls::from_iter),
        };
        caller.has_hidden_super_users = may_be_set(configs.as_deref(), broker::SUPER_USERS.name);

        let allows_if_no_acl_found = may_be_set(configs.as_deref(), broker::ALLOW_EVERYONE_IF_NO_ACL_FOUND.name);
        caller.authorizer = Some(Authorizer { allows_if_no_acl_found, ..Authorizer::default() });
        if allows_if_no_acl_found && caller.is_denied_without_acl(admin).await {
            caller.authorizer = Some(Authorizer::default());
        }

        if caller.has_hidden_super_users
            && caller.exceeds_its_acls()
            && let Some(authorizer) = &mut caller.authorizer
        {
            authorizer.super_users.insert(caller.principal.clone());
        }
        caller
    }

    /// Returns whether the brokers deny something that `allow.everyone.if.no.acl.found` would allow.
    async fn is_denied_without_acl(&self, admin: &Admin) -> bool {
        if self.evaluate(Operation::Describe, ResourceType::Topic, PROBE_TOPIC) != Some(true) {
            return false;
        }
        let described = admin.describe_topic(PROBE_TOPIC).await;
        described.is_err_and(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed))
    }

    /// Returns whether the brokers allow something that the ACLs do not, as they do for a super user.
    fn exceeds_its_acls(&self) -> bool {
        ResourceType::Cluster.operations().iter().any(|&operation| {
            self.has_cluster_operation(operation) == Some(true)
                && self.evaluate(operation, ResourceType::Cluster, CLUSTER_NAME) == Some(false)
        })
    }

    /// Returns `None` if the broker's response does not tell.
    fn has_cluster_operation(&self, operation: Operation) -> Option<bool> {
        let bits = self.cluster_operations?;
        ResourceType::Cluster.operations().contains(&operation).then_some(bits & (1 << operation.code()) != 0)
    }

    /// Returns whether the current ACLs allow an operation, or `None` if they are unknown.
    fn evaluate(&self, operation: Operation, resource_type: ResourceType, resource_name: &str) -> Option<bool> {
        let action = Action { principal: &self.principal, host: self.host, operation, resource_type, resource_name };
        Some(self.authorizer.as_ref()?.decide(self.acls.as_ref()?, &action).is_allowed())
    }
}

/// Returns whether the cluster is known to serve only super users. This needs no permission, and does not wait long.
pub async fn is_access_on_hold(admin: &Admin) -> bool {
    identity(admin).await.is_some_and(|identity| identity.is_access_on_hold)
}

/// Asks one broker. Unlike [`Caller::read`], this leaves no logins in flight, which a changed password would fail.
pub(super) async fn identity(admin: &Admin) -> Option<CallerIdentity> {
    let response = admin.limited_to(DETAIL_TIMEOUT).call(Target::Any, CallerRequest.to_request()).await.ok()?;
    CallerRequest::read(&response).ok()?.pop()
}

async fn describe<'a>(admin: &Admin, broker: &'a BrokerDescription) -> Result<Response<'a>> {
    let request = DescribeClusterRequest { include_cluster_authorized_operations: true, ..CallerRequest.to_request() };
    let response = match admin.call(Target::Broker(broker.id), request).await {
        // Kafka has had DescribeCluster since 2.8.
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
            return Ok(Response { broker, report: None, cluster_operations: None });
        }
        response => response?,
    };

    let report = match CallerRequest::read(&response) {
        Err(ErrorCode::UnsupportedVersion) => None,
        entries => entries?.pop(),
    };
    // The field is 0 without DESCRIBE on the cluster, and negative if it is omitted.
    let bits = response.cluster_authorized_operations;
    Ok(Response { broker, report, cluster_operations: (bits > 0).then_some(bits) })
}

/// Apache Kafka lists a setting of its authorizer only if it is set, and hides the value.
fn may_be_set(configs: Option<&[ConfigEntry]>, name: &str) -> bool {
    let Some(configs) = configs else { return true };
    configs.iter().any(|entry| entry.name == name && !matches!(entry.value.as_deref(), Some("" | "false")))
}
