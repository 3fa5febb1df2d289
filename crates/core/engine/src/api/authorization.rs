//! What the sender of a request may do, according to the committed ACLs.

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_access::Principal;
use ottla_access::acl::{Acls, Action, Authorizer, CLUSTER_NAME, Decision, GrantCache, Operation, ResourceType};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;

use crate::config::NodeConfig;
use crate::interface::effect::{Denial, Effect, Effects};
use crate::interface::input::Origin;
use crate::metadata::{Image, TopicRef};

/// A request can name millions of resources, so only its first denials are reported.
const MAX_DENIALS_PER_REQUEST: usize = 8;

/// The permissions of one client. Use this type to filter results: unlike `Guard`, it does not report denials to the
/// audit log.
#[derive(Debug, Clone, Copy)]
pub struct Access<'a> {
    authorizer: &'a Authorizer,
    pub(crate) image: &'a Image,
    principal: &'a Principal,
    host: IpAddr,
}

impl<'a> Access<'a> {
    /// Returns `None` if the client may do everything, because it is a super user or the node has no authorizer.
    pub(crate) fn of(origin: &'a Origin, config: &'a NodeConfig, image: &'a Image) -> Option<Self> {
        let authorizer =
            config.security.authorizer.as_ref().filter(|it| !it.super_users.contains(&origin.principal))?;
        Some(Self { authorizer, image, principal: &origin.principal, host: origin.address })
    }

    pub(crate) fn may(&self, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        self.authorizer.decide(self.acls(), &self.action(operation, resource_type, name)).is_allowed()
    }

    pub(crate) fn may_on_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    pub(crate) fn may_describe_topic(&self, name: &str) -> bool {
        self.may(Operation::Describe, ResourceType::Topic, name)
    }

    /// Returns whether the operation is allowed on at least one topic name.
    pub(crate) fn may_on_any_topic(&self, operation: Operation) -> bool {
        let action = self.action(operation, ResourceType::Topic, "");
        self.authorizer.decide_for_any_resource(self.acls(), &action).is_allowed()
    }

    /// Sets an `authorized_operations` bit field (KIP-430) to the operations that the client may perform. Does nothing
    /// if the field is omitted (`i32::MIN`).
    pub(crate) fn restrict_operations(&self, field: &mut i32, resource_type: ResourceType, name: &str) {
        if *field != i32::MIN {
            let allowed = resource_type.operations().iter().filter(|it| self.may(**it, resource_type, name));
            *field = allowed.map(|operation| 1 << operation.code()).sum();
        }
    }

    /// Returns a topic's name, or `None` for an unknown id.
    pub(crate) fn topic_name<'t>(&self, topic: TopicRef<'t>) -> Option<&'t str>
    where
        'a: 't,
    {
        match topic {
            TopicRef::Name(name) => Some(name),
            TopicRef::Id(id) => self.image.topics.by_id(id).map(|topic| &*topic.name),
        }
    }

    fn acls(&self) -> &'a Arc<Acls> {
        self.image.security.acls()
    }

    fn action<'n>(&self, operation: Operation, resource_type: ResourceType, resource_name: &'n str) -> Action<'n>
    where
        'a: 'n,
    {
        Action { principal: self.principal, host: self.host, operation, resource_type, resource_name }
    }
}

/// Checks the permissions that one request requires, and collects its denials for the audit log.
#[derive(Debug)]
pub(crate) struct Guard<'a> {
    pub(crate) access: Access<'a>,
    grants: &'a mut GrantCache,
    api: ApiKey,
    denials: Vec<Denial>,
}

impl<'a> Guard<'a> {
    pub(crate) const fn new(access: Access<'a>, grants: &'a mut GrantCache, api: ApiKey) -> Self {
        Self { access, grants, api, denials: Vec::new() }
    }

    /// Fails with the authorization error of the resource's type if the operation is denied.
    pub(crate) fn require(&mut self, operation: Operation, kind: ResourceType, name: &str) -> Result<(), ErrorCode> {
        let action = self.access.action(operation, kind, name);
        let Err(decision) = self.grants.check(self.access.authorizer, self.access.acls(), &action) else {
            return Ok(());
        };

        self.record_denial(operation, kind, name, decision);
        Err(authorization_error(kind))
    }

    pub(crate) fn on_cluster(&mut self, operation: Operation) -> Result<(), ErrorCode> {
        self.require(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    pub(crate) fn on_group(&mut self, operation: Operation, id: &str) -> Result<(), ErrorCode> {
        self.require(operation, ResourceType::Group, id)
    }

    pub(crate) fn on_transactional_id(&mut self, operation: Operation, id: &str) -> Result<(), ErrorCode> {
        self.require(operation, ResourceType::TransactionalId, id)
    }

    pub(crate) fn on_topic(&mut self, operation: Operation, name: &str) -> Result<(), ErrorCode> {
        self.require(operation, ResourceType::Topic, name)
    }

    /// Like [`Self::on_topic`]. An unknown id is an error, because the topic could appear before the request is served.
    pub(crate) fn on_topic_ref(&mut self, operation: Operation, topic: TopicRef<'_>) -> Result<(), ErrorCode> {
        let name = self.access.topic_name(topic).ok_or(ErrorCode::UnknownTopicId)?;
        self.on_topic(operation, name)
    }

    /// Reports the denials to the driver.
    pub(crate) fn finish(self, effects: &mut Effects) {
        for denial in self.denials {
            effects.push(Effect::Denied(denial.into()));
        }
    }

    fn record_denial(&mut self, operation: Operation, resource_type: ResourceType, name: &str, why: Decision<'_>) {
        if self.denials.len() < MAX_DENIALS_PER_REQUEST {
            self.denials.push(Denial {
                principal: self.access.principal.clone(),
                host: self.access.host,
                api: self.api,
                operation,
                resource_type,
                resource_name: name.into(),
                reason: why.to_string(),
            });
        }
    }
}

/// Returns the error for a denied operation on this type of resource.
pub(super) const fn authorization_error(kind: ResourceType) -> ErrorCode {
    match kind {
        ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
        ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
        ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
        ResourceType::Cluster => ErrorCode::ClusterAuthorizationFailed,
        ResourceType::DelegationToken | ResourceType::User => ErrorCode::DelegationTokenAuthorizationFailed,
    }
}
