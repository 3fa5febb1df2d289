//! Resets a group's offsets, as `ottla group seek` does. To undo a reset, reset to the previous offsets.

use std::sync::Arc;

use ottla_client::{Offset, TopicPartition};
use ottla_collections::OrdMap;
use ottla_operations::changes::OffsetReset;
use ottla_operations::groups::{self, Offsets, describe, require_empty};
use ottla_operations::offsets::Position;
use ottla_operations::plan::Approved;
use ottla_operations::seek::{Destination, Seek, Selection, default_partitions, format_offsets, offsets_to_copy};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::position::{offset_position, time_position};
use crate::api::{ApiError, Change, Code, Command, Int64, Result, User, topics};

/// A change of a group's committed offsets.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ResetOffsets {
    group: String,
    to: ResetTarget,
    /// The only topic to reset. By default, all partitions with a committed offset are reset.
    topic: Option<String>,
    /// The only partition of `topic` to reset.
    partition: Option<i32>,
}

/// Where the group continues. A position outside a log is replaced by the nearest one.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum ResetTarget {
    Earliest,
    Latest,
    /// The first record at or after this Unix time.
    TimeMs(i64),
    Offset(Int64),
    /// This many committed records after the committed offset or, if negative, before it.
    Shift(Int64),
    /// An offset for each of these partitions.
    Offsets(Vec<CommittedOffset>),
    /// The offsets of the group with this id.
    Group(String),
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
struct CommittedOffset {
    topic: Arc<str>,
    partition: i32,
    offset: Int64,
}

/// The effect of a reset.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(super) struct ResetPlan {
    partitions: Vec<PartitionReset>,
    /// The `offsets` of the reset that reverts this one. It leaves out partitions that had no committed offset.
    undo: Vec<CommittedOffset>,
    /// The members that must stop before the reset can be applied.
    member_count: usize,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
struct PartitionReset {
    topic: Arc<str>,
    partition: i32,
    committed_offset: Option<Int64>,
    new_offset: Int64,
    replayed_records: u64,
    skipped_records: u64,
    /// Whether the requested position is outside the log.
    is_clamped: bool,
}

impl Change for ResetOffsets {
    type Plan = OffsetReset;
    type Output = ResetPlan;

    fn examples() -> Vec<Value> {
        vec![
            json!({"group": "billing", "to": "earliest"}),
            json!({"group": "billing", "to": {"group": "audit"}, "topic": "orders"}),
            json!({"group": "billing", "to": {"time_ms": 1_796_040_000_000_i64}}),
            json!({"group": "billing", "to": {"shift": "-1"}, "topic": "orders", "partition": 0}),
            json!({"group": "billing", "to": {"offsets": [{"topic": "orders", "partition": 0, "offset": "42"}]}}),
        ]
    }

    fn command(&self) -> Command {
        let (option, value) = match &self.to {
            ResetTarget::Earliest => ("--to", "@earliest".to_owned()),
            ResetTarget::Latest => ("--to", "@latest".to_owned()),
            ResetTarget::TimeMs(time_ms) => ("--to", format!("@{time_ms}")),
            ResetTarget::Offset(offset) => ("--to", offset.0.to_string()),
            ResetTarget::Shift(count) => ("--to", format!("{:+}", count.0)),
            ResetTarget::Offsets(offsets) => ("--offsets", format_offsets(by_partition(offsets))),
            ResetTarget::Group(source) => ("--to-group", source.clone()),
        };

        Command::new("group seek")
            .arg(&self.group)
            .option(option, value)
            .options("--topic", &self.topic)
            .options("--partition", self.partition)
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.group)
    }

    fn permission(&self) -> String {
        format!("READ on group {} and on its topics", self.group)
    }

    /// This works on an active group, so that users can preview the reset before they stop the consumers.
    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let admin = user.admin();
        let id = &self.group;
        let group = describe(admin, id).await?;
        let offsets = groups::offsets(admin, id, group.group_type).await?;
        let (destination, partitions) = Box::pin(self.destination(user, &offsets)).await?;
        let selection = Selection { group: id.clone(), group_type: group.group_type, offsets, partitions };
        let plan = Box::pin(OffsetReset::plan(admin, vec![selection], &destination)).await?;

        let seeks = &plan.groups[0].seeks;
        let undo = seeks.iter().filter_map(Seek::undo).map(|(name, offset)| CommittedOffset {
            topic: name.topic,
            partition: name.partition.get(),
            offset: Int64(offset.get()),
        });
        let preview = ResetPlan {
            undo: undo.collect(),
            partitions: seeks.iter().cloned().map(PartitionReset::from).collect(),
            member_count: group.members.len(),
        };
        Ok((plan, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        require_empty(&self.group, &describe(user.admin(), &self.group).await?)?;

        let (results, undo) = Box::pin(plan.apply(user.admin())).await.pop().expect("the plan has one group")?;
        user.api.groups.invalidate(user).await;

        let Some(error) = results.into_values().find_map(|it| it.err()).map(ApiError::from) else {
            return Ok(ResetPlan { member_count: 0, ..preview });
        };
        let hint = format!("other partitions were reset; their previous offsets are {undo}");
        Err(if undo.is_empty() { error } else { error.hint(hint) })
    }
}

impl ResetOffsets {
    /// Returns where the group moves to, and in which partitions.
    async fn destination(&self, user: &User, offsets: &Offsets) -> Result<(Destination, Vec<TopicPartition>)> {
        let position = self.to.position()?;
        let exact = self.exact_offsets(user).await?;

        let partitions: Vec<_> = match (&exact, &self.topic, self.partition) {
            (Some(exact), _, None) | (Some(exact), Some(_), Some(_)) => exact.keys().cloned().collect(),
            (_, None, Some(_)) => return Err(ApiError::invalid("a partition needs a topic")),
            (None, Some(topic), Some(partition)) => vec![TopicPartition::new(topic.as_str(), partition)],
            (None, Some(topic), None) => topics::find(user, topic).await?.topic_partitions().collect(),
            (None, None, None) => default_partitions(&user.admin().metadata().await?, offsets),
        };

        if partitions.is_empty() {
            return Err(ApiError::invalid("there are no offsets to reset").hint("choose a topic"));
        }

        Ok((exact.map_or(Destination::Position(position), Destination::Offsets), partitions))
    }

    /// Returns the offsets to commit, if the target gives one for each partition instead of a position.
    async fn exact_offsets(&self, user: &User) -> Result<Option<OrdMap<TopicPartition, Offset>>> {
        if let ResetTarget::Offsets(offsets) = &self.to {
            if self.topic.is_some() || self.partition.is_some() {
                return Err(ApiError::invalid("offsets cannot be combined with a topic or a partition"));
            }
            return Ok(Some(by_partition(offsets)));
        }

        let ResetTarget::Group(source) = &self.to else { return Ok(None) };
        let mut offsets = match offsets_to_copy(user.admin(), source).await.map_err(ApiError::from) {
            Err(error) if error.code == Code::NotFound => {
                return Err(ApiError::new(Code::NotFound, format!("group \"{source}\" does not exist")));
            }
            result => result?,
        };
        offsets.retain(|name, _| {
            self.topic.as_deref().is_none_or(|topic| *topic == *name.topic)
                && self.partition.is_none_or(|index| index == name.partition.get())
        });

        if offsets.is_empty() {
            return Err(ApiError::invalid(format!("group \"{source}\" has no such offsets to copy")));
        }
        Ok(Some(offsets))
    }
}

impl ResetTarget {
    fn position(&self) -> Result<Position> {
        match *self {
            Self::Shift(Int64(0)) => Err(ApiError::invalid("a shift by 0 records changes nothing")),
            Self::Earliest => Ok(Position::Earliest),
            Self::Latest | Self::Offsets(_) | Self::Group(_) => Ok(Position::Latest),
            Self::TimeMs(time_ms) => time_position(time_ms),
            Self::Offset(offset) => offset_position(offset),
            Self::Shift(Int64(count)) => Ok(Position::Shift(count)),
        }
    }
}

impl From<Seek> for PartitionReset {
    fn from(seek: Seek) -> Self {
        let Seek { topic, partition, replayed_records, skipped_records, is_clamped, .. } = seek;
        let committed_offset = seek.committed_offset.map(Int64);
        let new_offset = Int64(seek.new_offset);
        Self { topic, partition, committed_offset, new_offset, replayed_records, skipped_records, is_clamped }
    }
}

fn by_partition(offsets: &[CommittedOffset]) -> OrdMap<TopicPartition, Offset> {
    offsets
        .iter()
        .map(|it| (TopicPartition::new(Arc::clone(&it.topic), it.partition), Offset::new(it.offset.0)))
        .collect()
}
