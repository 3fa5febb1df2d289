//! ACLs, and the requests that they have recently denied.

use ottla_access::acl::{self, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType};
use ottla_operations::diagnostics::{self, DeniedAction};
use ottla_operations::{Listing, acls};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ApiError, Change, Code, Command, List, Mode, Needs as _, NoQuery, Result, Routes, User};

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
}

async fn list(user: User, _: NoQuery) -> Result<List<Acl>> {
    let acls = acls::list(user.admin(), None).await.needs("DESCRIBE on the cluster")?;
    let acls = acls.into_iter().map(|acl| Acl {
        principal: acl.principal,
        host: acl.host,
        permission: acl.permission.to_string(),
        operation: acl.operation.to_string(),
        resource_type: acl.resource_type.to_string(),
        pattern_type: acl.pattern_type.to_string(),
        resource_name: acl.resource_name,
    });
    Ok(acls.collect())
}

async fn denials(user: User, _: NoQuery) -> Result<List<Denial>> {
    let Listing { items, warnings } = diagnostics::denials(user.admin()).await.needs("DESCRIBE on the cluster")?;
    let items = items.into_iter().map(|(broker, action)| Denial { node_id: broker.get(), action });
    Ok(List { items: items.collect(), warnings })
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
        let line = acls::command(verb, &self.0).expect("`try_from` has checked the resource type");
        Command::new(line.trim_start_matches("ottla "))
    }
}

#[derive(Deserialize, JsonSchema)]
struct CreateAcl(ParsedAcl);

impl Change for CreateAcl {
    type Output = ();

    fn examples() -> Vec<Value> {
        ParsedAcl::examples()
    }

    fn command(&self) -> Command {
        self.0.command("add")
    }

    fn permission(&self) -> String {
        "ALTER on the cluster".to_owned()
    }

    async fn run(self, user: &User, mode: Mode) -> Result<()> {
        let Self(ParsedAcl(acl)) = self;
        let kind = acl.resource_type;
        let operation = acl.operation;
        acls::parse_host(&acl.host).map_err(|why| ApiError::invalid(format!("invalid host: {why}")))?;

        if operation != Operation::All && !kind.operations().contains(&operation) {
            return Err(ApiError::invalid(format!("the operation {operation} does not apply to a {kind}")));
        }

        if acl.resource_name.is_empty() || (kind == ResourceType::Cluster && acl.resource_name != CLUSTER_NAME) {
            return Err(ApiError::invalid(format!(
                "the resource needs a name, which for the cluster is {CLUSTER_NAME}"
            )));
        }

        if mode == Mode::Apply {
            user.admin().create_acls(&[acl]).await?;
        }

        Ok(())
    }
}

#[derive(Deserialize, JsonSchema)]
struct DeleteAcl(ParsedAcl);

impl Change for DeleteAcl {
    type Output = ();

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

    async fn run(self, user: &User, mode: Mode) -> Result<()> {
        let Self(ParsedAcl(acl)) = self;
        let matched = match mode {
            Mode::DryRun => user.admin().describe_acls(&acls::exactly(&acl)).await?,
            Mode::Apply => user.admin().delete_acls(&[acls::exactly(&acl)]).await?,
        };
        if matched.is_empty() { Err(ApiError::new(Code::NotFound, "this ACL does not exist")) } else { Ok(()) }
    }
}
