//! Which replicas have a record, and which groups have committed past it.

use std::sync::Arc;

use ottla_client::{Offset, TopicPartition};
use ottla_operations::Listing;
use ottla_operations::record_status::{self, Consumption, GroupPosition, RecordReplica};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::{ApiError, Code, Int64, Result, User, groups, topics};

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct StatusQuery {
    topic: String,
    partition: i32,
    offset: Int64,
}

/// How far a record has been replicated and consumed.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct RecordStatus {
    /// Null if the partition's leader is unavailable.
    replicas: Option<Vec<RecordReplica>>,
    /// The groups that the user may describe, and that have an offset or an assignment for the partition.
    groups: Vec<RecordGroup>,
    warnings: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct RecordGroup {
    group: Arc<str>,
    group_type: &'static str,
    /// The committed offset or a share group's start offset, if it exists and is known.
    offset: Option<Int64>,
    consumption: Consumption,
}

pub(super) async fn describe(user: User, query: StatusQuery) -> Result<RecordStatus> {
    let partition = TopicPartition::new(&*query.topic, query.partition);
    let record = Offset::new(query.offset.0);
    let not_found = || ApiError::new(Code::NotFound, "there is no record at this offset");
    let topic = topics::find(&user, &query.topic).await;
    let topic = topic.map_err(|error| error.needs(format!("DESCRIBE on topic {}", query.topic)))?;
    topic.partition(partition.partition).ok_or_else(not_found)?;

    let (user, _, Listing { items, mut warnings }) = groups::measure(user, None).await?;
    let replicas = match Box::pin(record_status::replicas(user.admin(), &partition, record)).await {
        Ok(replicas) => Some(replicas.ok_or_else(not_found)?),
        Err(error) => {
            warnings.push(format!("cannot tell which replicas have the record: {error}"));
            None
        }
    };

    let mut groups = Vec::new();
    for lag in &items {
        if let Some(GroupPosition { group, offset, consumption }) = record_status::position(lag, &partition, record) {
            let offset = offset.map(|it| Int64(it.get()));
            groups.push(RecordGroup { group, group_type: lag.group.group_type.name(), offset, consumption });
        }
    }

    Ok(RecordStatus { replicas, groups, warnings })
}
