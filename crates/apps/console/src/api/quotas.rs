//! Client quotas (KIP-546), as in `ottla quota`.

use ottla_access::quota::{QuotaEntity, QuotaKey};
use ottla_collections::OrdMap;
use ottla_operations::changes::QuotaEdit;
use ottla_operations::plan::Approved;
use ottla_operations::quotas::{flag, parse_key, parse_limit};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ApiError, Change, Code, Command, List, Needs as _, NoQuery, Result, Routes, User};

const PERMISSION: &str = "ALTER_CONFIGS on the cluster";

pub(super) fn routes(routes: &mut Routes) {
    routes.report("quotas", "Lists the quotas", list);
    routes.change::<SetQuota>("quotas/set", "Limits a rate of a user, a client id or an IP address");
    routes.change::<DeleteQuota>("quotas/delete", "Removes a quota");
}

/// The names of whom a quota limits, by type: `user`, `client-id` or both, or `ip`. Null stands for the default.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "QuotaEntity")]
struct Entity(OrdMap<String, Option<String>>);

#[derive(Serialize, JsonSchema)]
struct Quota {
    entity: Entity,
    /// The name in Kafka, such as `producer_byte_rate`.
    key: String,
    value: f64,
}

async fn list(user: User, _: NoQuery) -> Result<List<Quota>> {
    let quotas = user.admin().describe_quotas().await.needs("DESCRIBE_CONFIGS on the cluster")?;

    let mut items = Vec::new();
    for (entity, values) in quotas.iter() {
        for (key, value) in values {
            let names = entity.parts().map(|(kind, name)| (kind.to_owned(), name.to_wire()));
            items.push(Quota { entity: Entity(names.collect()), key: key.clone(), value: *value });
        }
    }

    Ok(List { items, warnings: Vec::new() })
}

impl Entity {
    fn parse(&self) -> Result<QuotaEntity> {
        let parts = self.0.iter().map(|(kind, name)| (kind.as_str(), name.clone()));
        match QuotaEntity::from_parts(parts) {
            Some(entity) if !self.0.is_empty() => Ok(entity),
            Some(_) | None => Err(ApiError::invalid("a quota needs a user, a client-id or both, or an ip")),
        }
    }

    /// Returns `ottla quota VERB` with the flags that select this entity.
    fn command(&self, verb: &str) -> Command {
        ottla_operations::quotas::command(&format!("quota {verb}"), &self.parse().unwrap_or_default())
    }

    /// Plans to set or remove one quota, and also returns its previous value.
    async fn plan(&self, user: &User, key: QuotaKey, value: Option<f64>) -> Result<(QuotaEdit, Option<f64>)> {
        let before = user.admin().describe_quotas().await?;
        let entity = before.as_stored(self.parse()?);
        let previous = before.get(&entity, key.name());
        if value.is_none() && previous.is_none() {
            return Err(ApiError::new(Code::NotFound, format!("{entity} has no such quota")));
        }

        let values = vec![(key, value)];
        user.admin().validate_quotas(&entity, &values).await?;
        Ok((QuotaEdit::new(entity, values, &before), previous))
    }
}

/// Returns the short name of a quota for a command, or `key` itself if there is no such quota.
fn short_name(key: &str) -> &str {
    parse_key(key).map_or(key, |key| flag(key))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetQuota {
    entity: Entity,
    key: String,
    /// A rate per second. A rate of bytes accepts units, such as `1MiB`.
    value: String,
}

#[derive(Clone, Serialize, JsonSchema)]
struct QuotaChange {
    old_value: Option<f64>,
    new_value: f64,
}

impl Change for SetQuota {
    type Plan = QuotaEdit;
    type Output = QuotaChange;

    fn examples() -> Vec<Value> {
        vec![
            json!({ "entity": { "user": "alice", "client-id": null }, "key": "producer_byte_rate", "value": "1MiB" }),
            json!({ "entity": { "ip": "192.0.2.7" }, "key": "connection_creation_rate", "value": "5" }),
        ]
    }

    fn command(&self) -> Command {
        self.entity.command("set").option(&format!("--{}", short_name(&self.key)), &self.value)
    }

    fn permission(&self) -> String {
        PERMISSION.to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let (key, new_value) = parse_limit(&self.key, &self.value).map_err(ApiError::invalid)?;
        let (plan, old_value) = self.entity.plan(user, key, Some(new_value)).await?;
        Ok((plan, QuotaChange { old_value, new_value }))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DeleteQuota {
    entity: Entity,
    key: String,
}

impl Change for DeleteQuota {
    type Plan = QuotaEdit;
    type Output = ();

    fn examples() -> Vec<Value> {
        vec![json!({ "entity": { "user": null }, "key": "consumer_byte_rate" })]
    }

    fn command(&self) -> Command {
        self.entity.command("delete").arg(short_name(&self.key))
    }

    fn permission(&self) -> String {
        PERMISSION.to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let key = parse_key(&self.key).map_err(ApiError::invalid)?;
        let (plan, _) = self.entity.plan(user, key, None).await?;
        Ok((plan, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(user.admin()).await?)
    }
}
