//! What a topic's hold keeps (ADR 0048).

use std::sync::Arc;

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use ottla_client::{Admin, ErrorCode, Offset, Result, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::topic::hold::{HOLD_ACTIVE_MS, Hold};
use ottla_extension::forecast::Forecast;
use ottla_extension::share::PROGRESS_GROUP_SUFFIX;
use ottla_lag::Group;

use crate::DETAIL_TIMEOUT;
use crate::groups;
use crate::lag::LagClient;
use crate::suggestion::with_suggestion;

/// Returns the groups that the list `after` names, but `before` does not.
#[must_use]
pub fn added_groups(before: Option<&str>, after: Option<&str>) -> Vec<String> {
    let named =
        |list: Option<&str>| list.and_then(|list| Hold::parse(list, 0)).map(|hold| hold.named).unwrap_or_default();
    named(after).difference(&named(before)).cloned().collect()
}

/// Returns a warning for each of the `held` groups that does not exist, as far as the user may know that.
pub async fn warn_of_missing_groups(admin: &Admin, mut held: Vec<String>) -> Vec<String> {
    // The first redrive creates such a group.
    held.retain(|id| !id.ends_with(PROGRESS_GROUP_SUFFIX));
    if held.is_empty() {
        return Vec::new();
    }

    let admin = &admin.limited_to(DETAIL_TIMEOUT);
    let mut missing = admin.describe_groups(held).await;
    missing.retain(|_, group| group.as_ref().is_err_and(is_missing));
    if missing.is_empty() {
        return Vec::new();
    }

    let existing = groups::list(admin).await.map(|listing| listing.items).unwrap_or_default();
    let warn = |id: String| {
        let warning = format!("group \"{id}\" does not exist, so the hold keeps all records until it reads them");
        with_suggestion(warning, &id, existing.iter().map(|it| &it.group))
    };
    missing.into_keys().map(warn).collect()
}

/// Returns the `ottla.retention.hold.active.ms` of a topic that `resource` applies to, if it has that value by default
/// and keeps expired records because of it.
///
/// # Errors
/// Fails if no broker returns the metadata.
pub(crate) async fn used_default_hold(admin: &Admin, resource: &ConfigResource) -> Result<Option<u64>> {
    let metadata = admin.metadata().await?;
    let admin = &admin.limited_to(DETAIL_TIMEOUT);

    let mut partitions = Vec::from_iter(metadata.partitions().map(|(partition, _)| partition));
    if let ConfigResource::Topic(topic) = resource {
        partitions.retain(|partition| *partition.topic == **topic);
    }

    let mut holding = OrdMap::new();
    for (partition, forecast) in admin.forecast_retention(partitions.into_iter().map(|it| (it, Offset::ZERO))).await {
        if let Ok(Some(Forecast { now, deletion: Some(deletion), max_idle_ms: Some(max_idle_ms), .. })) = forecast
            && deletion.time().is_some_and(|time| time <= now)
        {
            holding.insert(ConfigResource::Topic(partition.topic.to_string()), max_idle_ms);
        }
    }

    let described =
        admin.describe_named_configs(Vec::from_iter(holding.keys().cloned()), &[HOLD_ACTIVE_MS.to_owned()]).await;
    let is_default = |entries: &[ConfigEntry]| entries.iter().all(|entry| entry.source == ConfigSource::Default);
    let first = described.into_iter().find(|(_, entries)| entries.as_deref().is_ok_and(is_default));
    Ok(first.map(|(topic, _)| holding[&topic]))
}

/// Returns a warning if a topic has the default hold, which ends once a limit of its retention is set.
pub(crate) async fn warn_of_ended_default(admin: &Admin, resource: &ConfigResource) -> Option<String> {
    let names = [HOLD_ACTIVE_MS.to_owned()];
    let described = admin.limited_to(DETAIL_TIMEOUT).describe_named_configs(vec![resource.clone()], &names).await;
    let entry = described.into_values().next()?.ok()?.pop().filter(|entry| entry.source == ConfigSource::Default)?;
    let active_ms = entry.value.filter(|value| value != "0")?;

    Some(format!(
        "a topic whose retention is set no longer waits for unread records; to keep that, also set \
         {HOLD_ACTIVE_MS}={active_ms}"
    ))
}

/// The groups for which a hold can wait.
#[derive(Default)]
pub(crate) struct Holders {
    hold: Hold,
    groups: Vec<Arc<Group>>,
}

impl Holders {
    /// Leaves out the groups that the user may not describe, with a warning if the hold names them.
    pub(crate) async fn read(admin: &Admin, hold: &Hold, warnings: &mut Vec<String>) -> Self {
        let groups = read_groups(admin, hold, warnings).await.unwrap_or_else(|error| {
            warnings.push(format!("cannot tell what the hold keeps: {error}"));
            Vec::new()
        });
        Self { hold: hold.clone(), groups }
    }

    /// Returns the first offset that is kept, unless no group is waited for.
    pub(crate) fn first_held(&self, partition: &TopicPartition) -> Option<Offset> {
        let is_awaited = |Group { id, offsets, .. }: &Group| {
            let consumes = offsets.partitions().any(|it| it.topic == partition.topic);
            let idle_ms = offsets.idle_ms.get(&partition.topic).copied().unwrap_or(0);
            self.hold.named.contains(&**id) || (consumes && self.hold.includes(id, idle_ms))
        };

        let awaited = self.groups.iter().filter(|group| is_awaited(group));
        awaited.map(|group| group.offsets.get(partition).unwrap_or(Offset::ZERO)).min()
    }
}

async fn read_groups(admin: &Admin, hold: &Hold, warnings: &mut Vec<String>) -> Result<Vec<Arc<Group>>> {
    let mut ids = OrdSet::from_iter(hold.named.iter().cloned());
    if hold.is_open() {
        let listed = groups::list(admin).await?.items;
        ids.extend(listed.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group));
    }

    let mut groups = Vec::new();
    for (id, lag) in LagClient::without_time_lag(admin.clone()).measure(&ids).await? {
        match lag {
            Ok(lag) => groups.push(lag.group),
            Err(error) if is_missing(&error) => groups.push(Arc::new(Group { id: id.into(), ..Group::default() })),
            Err(error) => warnings.push(format!("cannot tell what the hold keeps for group {id}: {error}")),
        }
    }
    Ok(groups)
}

fn is_missing(error: &ottla_client::Error) -> bool {
    error.code() == Some(ErrorCode::GroupIdNotFound)
}
