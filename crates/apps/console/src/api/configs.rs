//! The configs of topics and brokers.

use ottla_client::NodeId;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_collections::OrdMap;
use ottla_config::Cost;
use ottla_config::topic::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS};
use ottla_operations::changes::ConfigEdit;
use ottla_operations::configs::{self, ConfigChange, inherited_value, read_entries, scope};
use ottla_operations::impact::Impact;
use ottla_operations::plan::Approved;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ApiError, Change, Code, Command, List, Needs as _, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.report("configs", "Lists the configs of a topic or a broker", list);
    routes.change::<AlterConfigs>("configs/alter", "Sets and removes configs");
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Topic,
    Broker,
}

#[derive(Deserialize, JsonSchema)]
struct Resource {
    kind: Kind,
    /// The topic's name or the broker's id.
    name: String,
}

#[derive(Serialize, JsonSchema)]
struct Config {
    name: String,
    /// Null if it is unset or sensitive.
    value: Option<String>,
    /// Where the value is set.
    source: &'static str,
    /// Whether the value is set on this resource itself.
    is_overridden: bool,
    /// The value that applies without an override.
    inherited_value: Option<String>,
    /// Whose the config is: `setting`, `this cluster`, or the `state` of an operation. Null if it is read-only.
    owner: Option<&'static str>,
    /// What a change can cost: `nothing`, `records`, `restore points` or `access`. Null if it is read-only.
    cost: Option<&'static str>,
    is_read_only: bool,
    is_sensitive: bool,
    type_name: Option<&'static str>,
    documentation: Option<String>,
}

async fn list(user: User, resource: Resource) -> Result<List<Config>> {
    let permission = resource.permission("DESCRIBE_CONFIGS");
    let resource = resource.parse()?;
    require_running(&user, &resource).await?;

    let entries = user.admin().describe_configs([resource.clone()]).await.remove(&resource);
    let entries = entries.ok_or_else(|| ApiError::new(Code::Failed, format!("the response omits {resource}")))?;
    let mut entries = entries.needs(&permission)?;

    // A broker lists these only on request, unless they are set.
    if matches!(resource, ConfigResource::Topic(_)) {
        let mut unset = vec![HOLD_ACTIVE_MS.to_owned(), HOLD_GROUPS.to_owned()];
        unset.retain(|name| entries.iter().all(|entry| entry.name != *name));

        let described = user.admin().describe_named_configs(vec![resource.clone()], &unset).await;
        entries.extend(described.into_values().flatten().flatten().filter(|entry| unset.contains(&entry.name)));
    }

    Ok(entries.iter().map(|entry| Config::new(entry.clone(), &resource, &entries)).collect())
}

/// Rejects a broker that is not in the metadata. The client would wait for it, in case it is just starting.
async fn require_running(user: &User, resource: &ConfigResource) -> Result<()> {
    if let ConfigResource::Broker(id) = resource
        && !user.admin().describe_cluster().await?.brokers.iter().any(|broker| broker.id == *id)
    {
        let message = format!("broker {id} is down or does not exist, and only a running broker reports its configs");
        return Err(ApiError::new(Code::Unavailable, message));
    }
    Ok(())
}

/// Converts a value with a unit, such as `7d`.
pub(super) fn parse_value(key: &str, value: &str) -> Result<String> {
    configs::parse_value(key, value).map_err(|why| ApiError::invalid(format!("invalid {key}: {why}")))
}

impl Resource {
    fn parse(&self) -> Result<ConfigResource> {
        match (self.kind, self.name.parse()) {
            (Kind::Topic, _) => Ok(ConfigResource::Topic(self.name.clone())),
            (Kind::Broker, Ok(id @ 0..)) => Ok(ConfigResource::Broker(NodeId::new(id))),
            (Kind::Broker, _) => Err(ApiError::invalid("a broker's name is its node id")),
        }
    }

    fn permission(&self, operation: &str) -> String {
        match self.kind {
            Kind::Topic => format!("{operation} on topic {}", self.name),
            Kind::Broker => format!("{operation} on the cluster"),
        }
    }
}

impl Config {
    fn new(entry: ConfigEntry, resource: &ConfigResource, entries: &[ConfigEntry]) -> Self {
        let is_dynamic = !entry.is_read_only;
        Self {
            inherited_value: inherited_value(resource, &entry.name, entries),
            owner: is_dynamic.then(|| scope(resource).owner(&entry.name).name()),
            cost: is_dynamic.then(|| scope(resource).cost(&entry.name).name()),
            is_overridden: entry.source == resource.source(),
            source: entry.source.name(),
            documentation: entry.documentation.as_deref().map(configs::without_tags),
            name: entry.name,
            value: entry.value,
            is_read_only: entry.is_read_only,
            is_sensitive: entry.is_sensitive,
            type_name: entry.type_name,
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AlterConfigs {
    #[serde(flatten)]
    resource: Resource,
    /// The new values. Null removes an override. Times and sizes accept units, such as `7d` and `1GiB`.
    changes: OrdMap<String, Option<String>>,
}

#[derive(Clone, Serialize, JsonSchema)]
struct AlteredConfigs {
    changes: Vec<ConfigChange>,
    /// What the change costs. Null if it is harmless.
    impact: Option<Impact>,
    warnings: Vec<String>,
}

impl AlterConfigs {
    fn command_with(&self, show: fn(&str) -> &str) -> Command {
        let flag = if self.resource.kind == Kind::Topic { "--topic" } else { "--broker" };
        let [mut set, mut unset] =
            ["config set", "config unset"].map(|it| Command::new(it).option(flag, &self.resource.name));
        for (key, value) in &self.changes {
            match value {
                Some(value) => set = set.arg(format!("{key}={}", show(value))),
                None => unset = unset.arg(key),
            }
        }

        match self.changes.values().flatten().count() {
            0 => unset,
            count if count == self.changes.len() => set,
            _ => set.then(unset),
        }
    }
}

impl Change for AlterConfigs {
    type Plan = ConfigEdit;
    type Output = AlteredConfigs;

    fn examples() -> Vec<Value> {
        vec![
            json!({ "kind": "topic", "name": "orders", "changes": { "retention.ms": "3d", "segment.bytes": null } }),
            json!({ "kind": "broker", "name": "1", "changes": { "message.max.bytes": "2MiB" } }),
        ]
    }

    fn command(&self) -> Command {
        self.command_with(|value| value)
    }

    /// Hides all values of broker configs. They include passwords and keys, which plugins can store under any name.
    fn audited(&self) -> Command {
        if self.resource.kind == Kind::Broker { self.command_with(|_| "HIDDEN") } else { self.command() }
    }

    fn confirmation(&self) -> Option<&str> {
        let scope = scope(&self.resource.parse().ok()?);
        let mut names = self.changes.keys();
        names
            .any(|name| scope.cost(name) != Cost::Nothing || scope.owner(name).is_operation())
            .then_some(&self.resource.name)
    }

    fn permission(&self) -> String {
        self.resource.permission("ALTER_CONFIGS")
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        if self.changes.is_empty() {
            return Err(ApiError::invalid("name at least one config"));
        }

        let resource = self.resource.parse()?;
        require_running(user, &resource).await?;
        let names = Vec::from_iter(self.changes.keys().cloned());
        let entries = read_entries(user.admin(), &resource, &names).await?;

        let mut values = Vec::new();
        for (name, value) in &self.changes {
            // Reject unknown names. Apache Kafka accepts any name as a broker config, so a misspelled name would
            // silently have no effect.
            if !entries.iter().any(|entry| entry.name == *name) {
                return Err(ApiError::invalid(format!("{resource} has no config {name}")));
            }
            values.push((name.clone(), value.as_ref().map(|value| parse_value(name, value)).transpose()?));
        }

        let plan = Box::pin(ConfigEdit::plan(user.admin(), resource.clone(), &entries, values)).await?;
        plan.validate(user.admin()).await?;

        let impact = Box::pin(Impact::of_configs(user.admin(), &resource, &plan.changes)).await?;
        let preview = AlteredConfigs { changes: plan.changes.clone(), impact, warnings: plan.warnings.clone() };
        Ok((plan, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}
