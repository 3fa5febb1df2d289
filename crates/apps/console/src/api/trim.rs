//! Deletes a topic's oldest records, as `ottla topic trim` does.

use ottla_operations::changes::RecordDeletion;
use ottla_operations::cleanup_policy::check_trimmable;
use ottla_operations::impact::Impact;
use ottla_operations::offsets::Position;
use ottla_operations::plan::Approved;
use ottla_operations::positions::locate_all;
use ottla_operations::seek::plan_trim;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::position::{offset_position, time_position};
use super::topics::find_external;
use super::{ApiError, Change, Command, Int64, Result, Routes, User, all_succeeded};

pub(super) fn routes(routes: &mut Routes) {
    routes.change::<TrimTopic>("topics/trim", "Deletes a topic's oldest records");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TrimTopic {
    name: String,
    before: FirstKept,
    /// The only partition to trim.
    partition: Option<i32>,
}

/// The first record to keep.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum FirstKept {
    /// Keeps no record.
    Latest,
    /// The first record at or after this Unix time.
    TimeMs(i64),
    Offset(Int64),
}

impl Change for TrimTopic {
    type Plan = RecordDeletion;
    type Output = Impact;

    fn examples() -> Vec<Value> {
        vec![
            json!({ "name": "orders", "before": "latest" }),
            json!({ "name": "orders", "before": { "time_ms": 1_796_040_000_000_i64 } }),
            json!({ "name": "orders", "before": { "offset": "42" }, "partition": 0 }),
        ]
    }

    fn command(&self) -> Command {
        let before = match self.before {
            FirstKept::Latest => "@latest".to_owned(),
            FirstKept::TimeMs(time_ms) => format!("@{time_ms}"),
            FirstKept::Offset(offset) => offset.0.to_string(),
        };
        Command::new("topic trim").arg(&self.name).option("--before", before).options("--partition", self.partition)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn permission(&self) -> String {
        format!("DELETE on topic {}", self.name)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let position = match self.before {
            FirstKept::Latest => Position::Latest,
            FirstKept::TimeMs(time_ms) => time_position(time_ms)?,
            FirstKept::Offset(offset) => offset_position(offset)?,
        };

        let topic = find_external(user, &self.name).await?;
        let mut partitions = Vec::from_iter(topic.topic_partitions());
        partitions.retain(|name| self.partition.is_none_or(|index| index == name.partition.get()));
        if partitions.is_empty() {
            return Err(ApiError::invalid(format!("topic \"{}\" has no such partition", self.name)));
        }

        check_trimmable(user.admin(), &self.name).await?;
        let located = Box::pin(locate_all(user.admin(), &partitions, position)).await?;
        let trims = plan_trim(&located).map_err(|error| ApiError::invalid(error.to_string()))?;
        let impact = Impact::of_trim(user.admin(), &trims).await;
        Ok((RecordDeletion { topic, trims }, impact))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        all_succeeded(plan.apply(user.admin()).await)?;
        Ok(preview)
    }
}
