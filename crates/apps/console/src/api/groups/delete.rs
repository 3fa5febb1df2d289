//! Deletes a group, as `ottla group delete` does.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_operations::{by_topic, groups};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::{Change, Command, Mode, Result, User, all_succeeded};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteGroup {
    group: String,
}

impl Change for DeleteGroup {
    /// The partitions whose committed offsets are deleted, by topic.
    type Output = BTreeMap<Arc<str>, Vec<i32>>;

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

    async fn run(self, user: &User, mode: Mode) -> Result<Self::Output> {
        let admin = user.admin();
        let id = &self.group;
        let group = groups::describe(admin, id).await?;
        groups::require_empty(id, &group)?;

        let offsets = groups::offsets(admin, id, group.group_type).await?;
        if mode == Mode::Apply {
            all_succeeded(groups::delete(admin, vec![self.group]).await)?;
            user.api.groups.invalidate(user).await;
        }

        Ok(by_topic(offsets.partitions().cloned()))
    }
}
