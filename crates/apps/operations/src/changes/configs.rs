//! Sets and removes configs.

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource, TopicDescription};
use ottla_client::{Admin, Error, Result};
use ottla_collections::OrdMap;
use ottla_config::topic::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS};
use ottla_config::topic::retention::RetentionPolicy;
use ottla_config::topic::{RETENTION_BYTES, RETENTION_MS};

use super::topics::require_same_topics;
use crate::configs::{ConfigChange, read_entries, related_names, scope};
use crate::hold;
use crate::plan::{Approved, ChangePlan, Facts};

/// Sets and removes configs of one resource.
#[derive(Debug)]
pub struct ConfigEdit {
    /// The values in effect before and after.
    pub changes: Vec<ConfigChange>,
    /// What the user has probably not meant.
    pub warnings: Vec<String>,
    resource: ConfigResource,
    values: Vec<(String, Option<String>)>,
    /// The configs that determine the effect, each with its [`setting`].
    settings: OrdMap<String, Option<(ConfigSource, Option<String>)>>,
    /// The topic whose records are at stake.
    topic: Option<TopicDescription>,
}

impl ConfigEdit {
    /// Plans to set the `values` of `resource`, where `None` removes an override. `entries` are from [`read_entries`].
    ///
    /// # Errors
    /// Fails if the brokers cannot be listed.
    pub async fn plan(
        admin: &Admin,
        resource: ConfigResource,
        entries: &[ConfigEntry],
        values: Vec<(String, Option<String>)>,
    ) -> Result<Self> {
        let changes = ConfigChange::plan(admin, &resource, entries, &values).await?;
        let mut names = Vec::from_iter(values.iter().flat_map(|(name, _)| related_names(scope(&resource), name)));

        let mut topic = None;
        if let ConfigResource::Topic(name) = &resource
            && changes.iter().any(ConfigChange::is_destructive)
        {
            names.extend(RetentionPolicy::CONFIGS.map(str::to_owned));
            // A user may change the configs of a topic without DESCRIBE on it.
            topic = admin.describe_topic(name).await.ok();
        }

        let mut warnings = Vec::new();
        if let Some(ConfigChange { before, after, .. }) = changes.iter().find(|change| change.name == HOLD_GROUPS) {
            let added = hold::added_groups(before.as_deref(), after.as_deref());
            warnings = hold::warn_of_missing_groups(admin, added).await;
        }
        if matches!(resource, ConfigResource::Topic(_)) && sets_only_limit(&values) {
            warnings.extend(hold::warn_of_ended_default(admin, &resource).await);
        }

        let settings = names.iter().map(|name| (name.clone(), setting(entries, name))).collect();
        Ok(Self { changes, warnings, resource, values, settings, topic })
    }

    /// Asks the controller whether it would accept the values.
    ///
    /// # Errors
    /// Fails if it would not.
    pub async fn validate(&self, admin: &Admin) -> Result<()> {
        admin.validate_configs(&self.resource, &self.values).await
    }
}

impl ChangePlan for ConfigEdit {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        if self.topic.is_some() {
            require_same_topics(admin, self.topic.as_slice(), facts).await?;
        }

        let entries = read_entries(admin, &self.resource, &[]).await?;
        for (name, planned) in &self.settings {
            facts.require(setting(&entries, name) == *planned, || format!("{name} of {} has changed", self.resource));
        }
        Ok(())
    }
}

impl Approved<ConfigEdit> {
    /// Changes the configs.
    ///
    /// # Errors
    /// See [`alter_configs`](ottla_client::admin::AdminCalls::alter_configs).
    pub async fn apply(self, admin: &Admin) -> Result<()> {
        admin.alter_configs(&self.resource, &self.values).await
    }
}

/// Returns where a config is set, and to what. Returns `None` for a default, which a broker does not always list.
fn setting(entries: &[ConfigEntry], name: &str) -> Option<(ConfigSource, Option<String>)> {
    let entry = entries.iter().find(|entry| entry.name == name && entry.source != ConfigSource::Default)?;
    Some((entry.source, entry.value.clone()))
}

/// Returns whether `values` set a limit of a topic's retention, and do not say whether it waits for active groups.
fn sets_only_limit(values: &[(String, Option<String>)]) -> bool {
    let is_limit = |(name, value): &(String, Option<String>)| {
        let is_unlimited = value.as_deref().is_none_or(|value| value.starts_with('-'));
        [RETENTION_MS.name, RETENTION_BYTES.name].contains(&name.as_str()) && !is_unlimited
    };
    values.iter().any(is_limit) && values.iter().all(|(name, _)| name != HOLD_ACTIVE_MS)
}
