//! Plans the configs of the cluster, of existing topics and of groups.

use ottla_client::Admin;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_collections::OrdMap;
use ottla_config::{Owner, Scope, cost, topic};

use super::error::{Error, Result};
use super::file::{ClusterFile, Configs};
use super::node_properties::{NodeProperties, is_exported_default};
use super::plan::{Action, Plan};
use super::scope::{Kind, Scopes};
use crate::configs::{ConfigChange, find_entry, overrides, parse_value, read_entries, required_cluster_config, scope};
use crate::failure::Failure;

const HIDDEN: &str = "(hidden)";

impl Plan<'_> {
    pub(super) async fn add_cluster_configs(
        &mut self,
        file: &ClusterFile,
        admin: &Admin,
        scopes: &Scopes,
    ) -> Result<()> {
        let Some(configs) = &file.cluster_configs else { return Ok(()) };
        let resource = ConfigResource::Cluster;
        let entries = read_entries(admin, &resource, &Vec::from_iter(configs.keys().cloned())).await;
        let entries = entries.map_err(|error| self.failed(None, "read the configs of the cluster", error))?;
        // Apache Kafka accepts any name, so a misspelled one would silently have no effect.
        for (name, value) in configs.iter().filter(|(name, _)| !name.starts_with("listener.name.")) {
            find_entry(&entries, name, &resource).map_err(|error| self.invalid(value.line, error))?;
        }

        let required = required_cluster_config(admin).await?;
        if let Some(name) = required
            && scopes.contains(Kind::ClusterConfigs, name)
            && !configs.contains_key(name)
        {
            self.warnings.push(format!("{name} is not in the file, but is kept because the cluster requires a value"));
        }

        let may_unset = |name: &str| scopes.contains(Kind::ClusterConfigs, name) && Some(name) != required;
        let configs = self.without_node_properties(configs, &entries, admin).await?;
        self.add_configs(admin, resource, &configs, &entries, may_unset).await
    }

    /// Leaves out the `declared` configs that an export has taken from the brokers' properties, if those still have
    /// that value. So a cluster matches its own export.
    async fn without_node_properties(
        &mut self,
        declared: &Configs,
        entries: &[ConfigEntry],
        admin: &Admin,
    ) -> Result<Configs> {
        let mut remaining = declared.clone();
        if !declared.keys().any(|name| is_exported_default(name)) {
            return Ok(remaining);
        }
        let properties = NodeProperties::read(admin).await?;
        if !properties.unknown.is_empty() {
            return Ok(remaining);
        }

        let defaults = properties.shared_defaults();
        for (name, value) in self.parse_configs_in(Scope::Broker, declared)? {
            let Some(current) = defaults.get(name.as_str()) else { continue };
            let type_name = entries.iter().find(|entry| entry.name == name).and_then(|entry| entry.type_name);
            if is_same_value(type_name, current, &value) {
                self.warnings
                    .push(format!("{name} is not set for the cluster, because the brokers' properties set it"));
                remaining.remove(&name);
            }
        }
        Ok(remaining)
    }

    pub(super) async fn add_groups(&mut self, file: &ClusterFile, admin: &Admin, scopes: &Scopes) -> Result<()> {
        let Some(groups) = &file.groups else { return Ok(()) };
        let mut described =
            admin.describe_configs(groups.iter().map(|it| ConfigResource::Group(it.name.clone()))).await;

        for group in groups {
            self.declare(group, format!("the group \"{}\"", group.name))?;

            let resource = ConfigResource::Group(group.name.clone());
            let entries = described.remove(&resource).expect("each requested resource has a result");
            let entries = entries.map_err(|error| self.failed(group.line, &format!("describe {resource}"), error))?;

            let may_unset = |_: &str| scopes.contains(Kind::GroupConfigs, &group.name);
            self.add_configs(admin, resource, &group.configs, &entries, may_unset).await?;
        }
        Ok(())
    }

    /// Plans the changes of one resource, whose current configs are `entries`.
    pub(super) async fn add_configs(
        &mut self,
        admin: &Admin,
        resource: ConfigResource,
        declared: &Configs,
        entries: &[ConfigEntry],
        may_unset: impl Fn(&str) -> bool,
    ) -> Result<()> {
        let current = |name: &str| overrides(&resource, entries, Owner::Portable).find(|it| it.name == name);
        let mut values = Vec::new();
        for (name, value) in self.parse_configs_in(scope(&resource), declared)? {
            match current(&name) {
                Some(entry) if entry.is_sensitive => {
                    self.warnings.push(format!("{name} of {resource} is hidden, so it cannot be compared"));
                }
                Some(entry) if is_same_value(entry.type_name, entry.value.as_deref().unwrap_or_default(), &value) => {}
                Some(_) | None => values.push((name, Some(value))),
            }
        }
        for entry in overrides(&resource, entries, Owner::Portable).filter(|it| !declared.contains_key(&it.name)) {
            if may_unset(&entry.name) {
                values.push((entry.name.clone(), None));
            } else if resource != ConfigResource::Cluster {
                self.warnings.push(format!("{resource} sets {}, which is not in the file", entry.name));
            }
        }
        if values.is_empty() {
            return Ok(());
        }

        let task = format!("change the configs of {resource}");
        let line = values.iter().find_map(|(name, _)| declared.get(name)?.line);
        let mut validated = OrdMap::from_iter(values.iter().cloned());
        if let ConfigResource::Topic(topic) = &resource {
            for (name, default) in self.new_defaults_of(topic).iter().cloned() {
                let is_inherited = validated.get(&name).map_or(current(&name).is_none(), Option::is_none);
                if is_inherited {
                    validated.insert(name, Some(default));
                }
            }
        }
        if let Err(error) = admin.validate_configs(&resource, &Vec::from_iter(validated)).await {
            return Err(self.failed(line_of(declared, &error).or(line), &task, error));
        }

        let effects = ConfigChange::plan(admin, &resource, entries, &values).await?;
        for (name, value) in &values {
            let entry = entries.iter().find(|it| it.name == *name);
            let is_hidden = entry.map_or(resource == ConfigResource::Cluster, |it| it.is_sensitive);

            let shown = [current(name).map(|it| it.value.clone().unwrap_or_default()), value.clone()];
            let shown = shown.map(|value| value.map(|value| if is_hidden { HIDDEN.to_owned() } else { value }));
            if let ConfigResource::Topic(topic) = &resource {
                self.show("topic", topic, Some(name), shown);
            } else if let ConfigResource::Group(group) = &resource {
                self.show("group", group, Some(name), shown);
            } else {
                self.show("cluster config", name, None, shown);
            }
        }

        if resource == ConfigResource::Cluster {
            self.new_defaults = as_topic_configs(&effects);
        }
        self.push(line, task, Action::AlterConfigs { resource, values, effects });
        Ok(())
    }

    /// Returns the defaults that the plan changes, as configs of the topic `name`. The brokers still have the old ones
    /// while they validate the plan, so a validation has to name them.
    pub(super) fn new_defaults_of(&self, name: &str) -> &[(String, String)] {
        // The brokers' own topics ignore some defaults, but reject the same values as configs.
        if name.starts_with('_') { &[] } else { &self.new_defaults }
    }

    /// Rejects a plan that changes what is retained both for the cluster and for a topic. The two requests are not
    /// atomic, and the state between them can delete records that the file keeps.
    pub(super) fn check_retention_changes(&self) -> Result<()> {
        let mut changes = self.steps.iter().filter_map(|step| {
            let Action::AlterConfigs { resource, values, .. } = &step.action else { return None };
            values.iter().find(|(name, _)| can_lose_records_at_once(resource, name)).map(|(name, _)| (resource, name))
        });

        let (Some((ConfigResource::Cluster, default)), Some((topic, name))) = (changes.next(), changes.next()) else {
            return Ok(());
        };

        let message = format!("cannot change {default} of the cluster and {name} of {topic} in one run");
        Err(Error::new(Failure::Unsafe, message)
            .why("the state between the two changes could delete records")
            .hint("apply them one after the other, beginning with the one that keeps more"))
    }

    /// Checks the configs of a new topic, and converts the values with units.
    pub(super) fn parse_configs(&self, configs: &Configs) -> Result<Vec<(String, String)>> {
        self.parse_configs_in(Scope::Topic, configs)
    }

    fn parse_configs_in(&self, scope: Scope, configs: &Configs) -> Result<Vec<(String, String)>> {
        let mut parsed = Vec::new();
        for (name, value) in configs {
            self.check_portable(scope, name, value.line)?;
            let invalid = |why| self.invalid(value.line, format!("{name} is invalid")).why(why);
            parsed.push((name.clone(), parse_value(name, &value.0).map_err(invalid)?));
        }
        Ok(parsed)
    }

    /// A file can be applied to any cluster at any time, so it may hold only settings.
    fn check_portable(&self, scope: Scope, name: &str, line: Option<u64>) -> Result<()> {
        match scope.owner(name) {
            Owner::Portable => Ok(()),
            Owner::ThisCluster => Err(self
                .invalid(line, format!("{name} is a property of one cluster"))
                .hint("remove it from the file; `ottla config set` changes it")),
            Owner::Operation(operation) => {
                Err(self.invalid(line, format!("{name} is the state of {operation}")).hint("remove it from the file"))
            }
        }
    }
}

/// Returns the new values of the broker defaults that topics inherit, by the names of the topic configs.
fn as_topic_configs(changes: &[ConfigChange]) -> Vec<(String, String)> {
    let mut configs = Vec::new();
    for change in changes {
        if let (Some(key), Some(value)) = (topic::inheriting(&change.name), &change.after) {
            configs.push((key.name.to_owned(), value.clone()));
        }
    }
    configs
}

fn can_lose_records_at_once(resource: &ConfigResource, name: &str) -> bool {
    let cost = scope(resource).cost(name);
    cost.deletes_records() || cost == cost::UNCLEAN_ELECTION
}

/// Returns the line of the config that a broker's error names.
pub(super) fn line_of(configs: &Configs, error: &ottla_client::Error) -> Option<u64> {
    let message = error.to_string();
    configs.iter().filter(|(name, _)| message.contains(*name)).max_by_key(|(name, _)| name.len())?.1.line
}

/// Compares by meaning, because a broker describes a value in its own spelling.
fn is_same_value(type_name: Option<&str>, current: &str, declared: &str) -> bool {
    let current = current.trim();
    let declared = declared.trim();
    current == declared
        || match type_name {
            Some("boolean") => current.eq_ignore_ascii_case(declared),
            Some("list") => current.split(',').map(str::trim).eq(declared.split(',').map(str::trim)),
            Some("double") => current.parse::<f64>().is_ok_and(|it| Ok(it) == declared.parse()),
            Some("short" | "int" | "long") => current.parse::<i64>().is_ok_and(|it| Ok(it) == declared.parse()),
            Some(_) | None => false,
        }
}
