//! Deletes a group, as `ottla group delete` does.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_operations::changes::GroupDeletion;
use ottla_operations::plan::Approved;
use ottla_operations::{by_topic, groups};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::{Change, Command, Result, User, all_succeeded};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteGroup {
    group: String,
}

impl Change for DeleteGroup {
    type Plan = GroupDeletion;
    /// The partitions whose committed offsets are deleted, by topic.
    type Output = OrdMap<Arc<str>, Vec<i32>>;

    fn examples() -> Vec<Value> {
        vec![json!({ "group": "billing" })]
    }

    fn command(&self) -> Command {
        Command::new("group delete").arg(&self.group)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.group)
    }

    fn permission(&self) -> String {
        format!("DELETE on group {}", self.group)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let id = &self.group;
        let group = groups::describe(user.admin(), id).await?;
        groups::require_empty(id, &group)?;

        let plan = GroupDeletion::plan(user.admin(), vec![(id.clone(), group.group_type)]).await;
        let partitions = by_topic(plan.offsets[id].clone()?.partitions().cloned());
        Ok((plan, partitions))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        all_succeeded(plan.apply(user.admin()).await)?;
        user.api.groups.invalidate(user).await;
        Ok(preview)
    }
}
