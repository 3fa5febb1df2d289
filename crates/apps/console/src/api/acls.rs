//! ACLs, and the requests that they have recently denied.

use ottla_access::Principal;
use ottla_access::acl::{
    self, Acls, Action, Decision, HostPattern, Operation, PatternType, Permission, ResourceType, WILDCARD_PRINCIPAL,
};
use ottla_operations::access::{Caller, check_new_acl};
use ottla_operations::changes::AclEdit;
use ottla_operations::diagnostics::{self, DeniedAction};
use ottla_operations::plan::Approved;
use ottla_operations::{Listing, acls};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::delegation::favours_other_hosts;
use super::{ApiError, Change, Code, Command, List, Needs as _, NoQuery, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.report("acls", "Lists the ACLs", list);
    routes.report("denials", "Lists the recent denials, newest first", denials);
    routes.change::<CreateAcl>("acls/create", "Adds an ACL");
    routes.change::<DeleteAcl>("acls/delete", "Removes an ACL");
}

/// An access rule, in Kafka's spelling.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Acl {
    /// Such as `User:alice` or `User:*`.
    principal: String,
    /// An IP address, a CIDR range or `*`.
    host: String,
    /// `ALLOW` or `DENY`.
    permission: String,
    /// Such as `READ`, `DESCRIBE_CONFIGS` or `ALL`.
    operation: String,
    /// Such as `TOPIC`, `GROUP`, `CLUSTER` or `TRANSACTIONAL_ID`.
    resource_type: String,
    /// `LITERAL` or `PREFIXED`.
    pattern_type: String,
    /// A name, a prefix or `*`. The cluster's name is `kafka-cluster`.
    resource_name: String,
}

/// An action that one node has denied at least once.
#[derive(Serialize, JsonSchema)]
struct Denial {
    node_id: i32,
    #[serde(flatten)]
    action: DeniedAction,
    /// The DENY ACL that would block the action now. No ALLOW ACL overrides it.
    blocked_by: Option<Acl>,
    /// Whether the cluster serves only super users now, whatever the ACLs say.
    is_access_on_hold: bool,
}

/// What else a change of users or ACLs does, or fails to do.
#[derive(Clone, Serialize, JsonSchema)]
#[schemars(inline)]
pub(super) struct Warnings {
    pub(super) warnings: Vec<String>,
}

impl From<&acl::Acl> for Acl {
    fn from(acl: &acl::Acl) -> Self {
        Self {
            principal: acl.principal.clone(),
            host: acl.host.clone(),
            permission: acl.permission.to_string(),
            operation: acl.operation.to_string(),
            resource_type: acl.resource_type.to_string(),
            pattern_type: acl.pattern_type.to_string(),
            resource_name: acl.resource_name.clone(),
        }
    }
}

async fn list(user: User, _: NoQuery) -> Result<List<Acl>> {
    let acls = acls::list(user.admin(), None).await.needs("DESCRIBE on the cluster")?;
    Ok(acls.iter().map(Acl::from).collect())
}

async fn denials(user: User, _: NoQuery) -> Result<List<Denial>> {
    let Listing { items, warnings } = diagnostics::denials(user.admin()).await.needs("DESCRIBE on the cluster")?;
    let caller = Box::pin(Caller::read(user.admin())).await?;
    let acls = Acls::from_iter(caller.acls().unwrap_or_default());

    let items = items.into_iter().map(|(broker, action)| Denial {
        node_id: broker.get(),
        blocked_by: blocking_acl(&caller, &acls, &action),
        is_access_on_hold: caller.is_access_on_hold,
        action,
    });
    Ok(List { items: items.collect(), warnings })
}

fn blocking_acl(caller: &Caller, acls: &Acls, denied: &DeniedAction) -> Option<Acl> {
    let action = Action {
        principal: &Principal::parse(&denied.principal)?,
        host: denied.host.parse().ok()?,
        operation: Operation::from_name(&denied.operation)?,
        resource_type: ResourceType::from_name(&denied.resource_type)?,
        resource_name: &denied.resource_name,
    };

    let Decision::ByAcl(acl) = caller.authorizer.as_ref()?.decide(acls, &action) else { return None };
    (acl.permission == Permission::Deny).then(|| acl.into())
}

/// Rejects a change that the user could not undo, and plans any other.
async fn review(user: &User, added: Vec<acl::Acl>, removed: Vec<acl::Acl>) -> Result<(AclEdit, Warnings)> {
    let caller = Box::pin(Caller::read(user.admin())).await?;
    let edit = AclEdit::plan(&caller, added.clone(), removed)?;

    // The brokers see the address of the node, which therefore turns away a user whose own address matters.
    let excludes_user = |acl: &acl::Acl| {
        [caller.principal.as_str(), WILDCARD_PRINCIPAL].contains(&acl.principal.as_str())
            && favours_other_hosts(acl, HostPattern::parse(&acl.host), user.address)
    };
    if user.node().is_some() && !caller.is_super_user(&caller.principal) && added.iter().any(excludes_user) {
        let message = "this ACL would lock you out of this console, which cannot apply ACLs that depend on your host";
        return Err(ApiError::new(Code::Conflict, message).hint("sign in as a super user, or use `ottla acl add`"));
    }

    let warnings = edit.warnings.clone();
    Ok((edit, Warnings { warnings }))
}

/// An ACL on a type of resource that `ottla acl` can name.
#[derive(Deserialize, JsonSchema)]
#[serde(try_from = "Acl")]
struct ParsedAcl(#[schemars(with = "Acl")] acl::Acl);

impl TryFrom<Acl> for ParsedAcl {
    type Error = String;

    fn try_from(json: Acl) -> Result<Self, String> {
        let acl = acl::Acl {
            principal: acls::parse_principal(&json.principal)?.to_string(),
            host: json.host,
            permission: Permission::from_name(&json.permission).ok_or("unknown permission")?,
            operation: Operation::from_name(&json.operation).ok_or("unknown operation")?,
            resource_type: ResourceType::from_name(&json.resource_type).ok_or("unknown resource type")?,
            pattern_type: PatternType::from_name(&json.pattern_type).ok_or("unknown pattern type")?,
            resource_name: json.resource_name,
        };
        acls::command("add", &acl).ok_or("ACLs on this type of resource cannot be changed here")?;
        Ok(Self(acl))
    }
}

impl ParsedAcl {
    fn examples() -> Vec<Value> {
        vec![json!({
            "principal": "User:alice", "host": "10.0.0.7", "permission": "DENY", "operation": "DESCRIBE_CONFIGS",
            "resource_type": "TOPIC", "pattern_type": "PREFIXED", "resource_name": "shop.",
        })]
    }

    fn command(&self, verb: &str) -> Command {
        acls::command(verb, &self.0).expect("`try_from` has checked the resource type")
    }
}

#[derive(Deserialize, JsonSchema)]
struct CreateAcl(ParsedAcl);

impl Change for CreateAcl {
    type Plan = AclEdit;
    type Output = Warnings;

    fn examples() -> Vec<Value> {
        ParsedAcl::examples()
    }

    fn command(&self) -> Command {
        self.0.command("add")
    }

    fn permission(&self) -> String {
        "ALTER on the cluster".to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let Self(ParsedAcl(acl)) = self;
        check_new_acl(acl)?;
        review(user, vec![acl.clone()], Vec::new()).await
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
struct DeleteAcl(ParsedAcl);

impl Change for DeleteAcl {
    type Plan = AclEdit;
    type Output = Warnings;

    fn examples() -> Vec<Value> {
        ParsedAcl::examples()
    }

    fn command(&self) -> Command {
        self.0.command("remove")
    }

    fn confirmation(&self) -> Option<&str> {
        let Self(ParsedAcl(acl)) = self;
        Some(&acl.principal)
    }

    fn permission(&self) -> String {
        "ALTER on the cluster".to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let Self(ParsedAcl(acl)) = self;
        let planned = review(user, Vec::new(), vec![acl.clone()]).await?;

        if user.admin().describe_acls(&acls::exactly(acl)).await?.is_empty() {
            return Err(ApiError::new(Code::NotFound, "this ACL does not exist"));
        }
        Ok(planned)
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}
