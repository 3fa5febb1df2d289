//! Decides whether a change of a config has the cost that its definition names.

use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, Result};
use ottla_config::topic::hold::HOLD_ACTIVE_MS;
use ottla_config::{Cost, Owner, Scope, Trigger, cost};
use schemars::JsonSchema;
use serde::Serialize;

use super::layers::{Layers, related_names, scope};
use crate::{DETAIL_TIMEOUT, hold};

/// The values in effect before and after a change. A value is absent if it is sensitive, unset or not reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ConfigChange {
    #[serde(skip)]
    pub(crate) scope: Scope,
    /// The config's name.
    pub name: String,
    /// The current value.
    pub before: Option<String>,
    /// The value afterwards.
    pub after: Option<String>,
}

impl ConfigChange {
    /// Describes setting the `values` of `resource`, where `None` removes an override. `entries` are its configs, at
    /// least those with the [`related_names`].
    ///
    /// A cluster-wide value replaces each broker's `server.properties`. The result is for the broker that loses most.
    /// If the values end a default hold that keeps expired records, that is a further change.
    ///
    /// # Errors
    /// Fails if the brokers cannot be listed.
    pub async fn plan(
        admin: &Admin,
        resource: &ConfigResource,
        entries: &[ConfigEntry],
        values: &[(String, Option<String>)],
    ) -> Result<Vec<Self>> {
        let mut changes = Vec::new();
        for (name, value) in values {
            let value = value.as_deref();
            if *resource == ConfigResource::Cluster && Scope::Broker.cost(name) != Cost::Nothing {
                changes.push(Self::on_most_affected_broker(admin, name, value).await?);
            } else {
                changes.push(Self::new(resource, name, value, entries));
            }
        }

        if changes.iter().any(Self::raises_limit)
            && let Some(active_ms) = hold::used_default_hold(admin, resource).await?
        {
            let before = Some(active_ms.to_string());
            changes.push(Self { scope: Scope::Topic, name: HOLD_ACTIVE_MS.into(), before, after: Some("0".into()) });
        }

        Ok(changes)
    }

    /// Returns whether this sets a limit of retention that costs nothing by itself, but ends the default hold.
    fn raises_limit(&self) -> bool {
        let removes_age_limit = self.name.ends_with("retention.ms") && limit(self.after.as_deref()) == Some(u64::MAX);
        let is_limit = self.scope.cost(&self.name) == cost::RETENTION && self.name != HOLD_ACTIVE_MS;
        is_limit && !self.is_destructive() && !removes_age_limit
    }

    /// Returns what this change can cost. That depends only on the values, so that a script behaves the same whatever
    /// the cluster holds. A value that is not known counts as the worst one.
    #[must_use]
    pub fn cost(&self) -> Cost {
        let cost = self.scope.cost(&self.name);
        if cost.risk().is_some_and(|risk| self.has_direction(risk.trigger)) { cost } else { Cost::Nothing }
    }

    /// Returns whether the change needs a confirmation: it has a cost, or edits the state of an operation by hand.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        self.cost() != Cost::Nothing || self.bypassed_operation().is_some()
    }

    /// Returns the words for the operation whose state this changes.
    pub(crate) fn bypassed_operation(&self) -> Option<&'static str> {
        match self.scope.owner(&self.name) {
            Owner::Operation(operation) if self.has_direction(Trigger::Changed) => Some(operation),
            Owner::Operation(_) | Owner::Portable | Owner::ThisCluster => None,
        }
    }

    fn new(resource: &ConfigResource, name: &str, value: Option<&str>, entries: &[ConfigEntry]) -> Self {
        let scope = scope(resource);
        let mut change = Self { scope, name: name.to_owned(), before: None, after: None };
        let entry = entries.iter().find(|entry| entry.name == name);
        if entry.is_some_and(|entry| entry.is_sensitive) {
            return change;
        }

        let layers = Layers::new(scope, name, entries);
        change.before = layers.effective();
        change.after = layers.with(resource.source(), value).effective();
        change
    }

    async fn on_most_affected_broker(admin: &Admin, name: &str, value: Option<&str>) -> Result<Self> {
        let brokers = admin.describe_cluster().await?.brokers;
        let brokers = Vec::from_iter(brokers.iter().map(|broker| ConfigResource::Broker(broker.id)));
        let names = related_names(Scope::Broker, name);
        let described = admin.limited_to(DETAIL_TIMEOUT).describe_named_configs(brokers, &names).await;

        // Leave out the brokers that do not respond, so that a harmless change needs no confirmation in an outage.
        let changes =
            described.values().flatten().map(|entries| Self::new(&ConfigResource::Cluster, name, value, entries));
        let worst = changes.min_by_key(|change| (!change.is_destructive(), limit(change.after.as_deref())));

        let after = value.map(str::to_owned);
        Ok(worst.unwrap_or_else(|| Self { scope: Scope::Broker, name: name.to_owned(), before: None, after }))
    }

    fn has_direction(&self, trigger: Trigger) -> bool {
        let before = self.before.as_deref().map(str::trim);
        let after = self.after.as_deref().map(str::trim);

        match trigger {
            Trigger::Lowered => limit(after).unwrap_or(0) < limit(before).unwrap_or(u64::MAX),
            Trigger::Raised => limit(after).unwrap_or(u64::MAX) > limit(before).unwrap_or(0),
            Trigger::RaisedOrZero => interval(after).unwrap_or(u64::MAX) > interval(before).unwrap_or(0),
            Trigger::Enabled => !is_word(before, "true") && !is_word(after, "false"),
            Trigger::Disabled => !is_word(before, "false") && !is_word(after, "true"),
            Trigger::Shortened => before.is_some_and(|before| has_new_item(after.unwrap_or_default(), before)),
            Trigger::Extended => after.is_none_or(|after| has_new_item(before.unwrap_or_default(), after)),
            Trigger::Cleared => before != Some("") && after.is_none_or(str::is_empty),
            Trigger::Changed => before.is_none() || before != after,
        }
    }
}

/// Parses a limit of retention. The inner `None` stands for no limit.
pub(crate) fn parse_limit(value: &str) -> Option<Option<u64>> {
    Some(value.trim().parse::<i64>().ok()?.try_into().ok())
}

/// Parses a number, where a negative one stands for no limit.
fn limit(value: Option<&str>) -> Option<u64> {
    Some(parse_limit(value?)?.unwrap_or(u64::MAX))
}

/// Parses an interval, where 0 stands for never.
fn interval(value: Option<&str>) -> Option<u64> {
    limit(value).map(|interval| if interval == 0 { u64::MAX } else { interval })
}

fn is_word(value: Option<&str>, word: &str) -> bool {
    value.is_some_and(|value| value.eq_ignore_ascii_case(word))
}

fn has_new_item(before: &str, after: &str) -> bool {
    let known = Vec::from_iter(before.split(',').map(str::trim));
    after.split(',').map(str::trim).any(|item| !item.is_empty() && !known.contains(&item))
}

#[cfg(test)]
mod tests {
    use super::Scope::{Broker, Group, Topic};
    use super::*;

    fn is_destructive(scope: Scope, name: &str, before: Option<&str>, after: Option<&str>) -> bool {
        ConfigChange { scope, name: name.into(), before: before.map(Into::into), after: after.map(Into::into) }
            .is_destructive()
    }

    #[test]
    fn only_a_change_toward_the_weaker_value_is_destructive() {
        for (scope, name, stronger, weaker) in [
            (Topic, "retention.ms", "-1", "7"),
            (Topic, "retention.bytes", "10", " 7"),
            (Topic, "cleanup.policy", "compact", "delete, compact"),
            (Topic, "cleanup.policy", "", "delete"),
            (Topic, "unclean.leader.election.enable", "false", "TRUE"),
            (Topic, "remote.storage.enable", "true", "false"),
            (Topic, "flush.messages", "1", "2"),
            (Group, "errors.deadletterqueue.topic.name", "dlq.jobs", ""),
            (Broker, "ottla.backup.interval.ms", "1000", "2000"),
            (Broker, "ottla.backup.interval.ms", "1000", "00"),
            (Broker, "listener.name.internal.max.connections", "100", "50"),
        ] {
            assert!(is_destructive(scope, name, Some(stronger), Some(weaker)), "{name}");
            assert!(is_destructive(scope, name, None, Some(weaker)), "{name}");
            assert!(is_destructive(scope, name, Some(stronger), None), "{name}");

            assert!(!is_destructive(scope, name, Some(weaker), Some(stronger)), "{name}");
            assert!(!is_destructive(scope, name, Some(weaker), Some(weaker)), "{name}");
        }
    }

    #[test]
    fn hidden_security_properties_and_state_need_a_confirmation() {
        assert!(is_destructive(Broker, "listener.name.a.plain.sasl.jaas.config", None, None));
        assert!(is_destructive(Broker, "sasl.kerberos.service.name", None, Some("kafka")));
        assert!(is_destructive(Broker, "ottla.maintenance.brokers", Some("1"), Some("")));
        assert!(!is_destructive(Topic, "segment.ms", Some("10"), Some("7")));
    }
}
