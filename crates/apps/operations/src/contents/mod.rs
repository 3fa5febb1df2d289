//! The declared contents of a cluster: the file of `ottla apply`, `ottla export` and `ottla start --test --init`.
//!
//! A file is applied in two phases. Planning compares it with the cluster and validates each change, so an invalid
//! file changes nothing. Execution then makes the changes in order.

mod access;
mod configs;
mod error;
mod export;
mod export_schemas;
mod file;
mod input;
mod located;
mod lockout;
mod modes;
mod node_properties;
mod plan;
mod records;
mod registration;
mod schema_mode;
mod schemas;
mod scope;
mod subject;
mod topics;
mod typed;
mod yaml;

use std::path::{Path, PathBuf};

use ottla_client::{Admin, Builder, ProducerConfig};
use ottla_collections::OrdMap;
use ottla_config::topic;
use ottla_protocol::ids::TopicId;

pub use self::access::Passwords;
use self::error::Result;
pub use self::error::{Cause, Error};
pub use self::export::Export;
use self::file::{ClusterFile, Topic};
use self::input::Input;
use self::located::Located;
pub use self::plan::{Difference, Plan, Target};
pub use self::scope::{Scope, Scopes};
use self::topics::ExistingTopics;
use self::typed::ConfigValue;
use crate::access::Caller;
use crate::failure::{Failure, Rejection};
use crate::registry::Registry;

/// The declared contents of a cluster. `docs/reference/cluster-file.md` describes the file.
#[derive(Debug, Default)]
pub struct Contents {
    file: ClusterFile,
    /// The paths in the file are relative to this path's directory.
    path: PathBuf,
    /// What the file has used of the limit on size.
    input: Input,
}

impl Contents {
    /// Reads a YAML or JSON file. `-` is standard input.
    ///
    /// # Errors
    /// The file cannot be read, is too large, or does not have the expected fields.
    pub fn read(path: &Path) -> Result<Self, Rejection> {
        let mut input = Input::default();
        let text = if path.as_os_str() == "-" { input.read(path, std::io::stdin())? } else { input.read_file(path)? };

        let invalid = |why| Rejection::new(Failure::Invalid, format!("{} is invalid", path.display())).why(why);
        Ok(Self { file: yaml::parse(text).map_err(invalid)?, path: path.to_owned(), input })
    }

    /// Returns the JSON Schema of the file.
    #[must_use]
    pub fn json_schema() -> serde_json::Value {
        schemars::generate::SchemaSettings::draft07().into_generator().into_root_schema_for::<ClusterFile>().into()
    }

    /// Adds topics in the syntax of `KAFKA_CREATE_TOPICS`: `NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]],...`.
    ///
    /// # Errors
    /// An entry has another form.
    pub fn add_topics(&mut self, list: &str) -> Result<(), String> {
        for entry in list.split([',', '\n']).map(str::trim).filter(|entry| !entry.is_empty()) {
            let topics = self.file.topics.get_or_insert_default();
            let invalid = || format!("\"{entry}\" is not NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]]");

            // The comma in `compact,delete` does not start another topic.
            let policy = topics.last_mut().and_then(|topic| topic.value.configs.get_mut(topic::CLEANUP_POLICY.name));
            if let (Some(policy), "compact" | "delete") = (policy, entry) {
                policy.value.0.extend([",", entry]);
                continue;
            }

            let mut fields = entry.splitn(4, ':');
            let policy = |policy: &str| (topic::CLEANUP_POLICY.name.to_owned(), ConfigValue(policy.to_owned()).into());
            topics.push(Located::from(Topic {
                name: fields.next().unwrap_or_default().to_owned(),
                partitions: fields.next().map(str::parse).transpose().map_err(|_| invalid())?,
                replication_factor: fields.next().map(str::parse).transpose().map_err(|_| invalid())?,
                configs: fields.map(policy).collect(),
                records: Vec::new(),
            }));
        }

        Ok(())
    }

    /// Returns whether the file has no section.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.file.is_empty()
    }

    /// Returns whether the file declares a topic.
    #[must_use]
    pub fn declares(&self, topic: &str) -> bool {
        self.file.topics.iter().flatten().any(|it| it.name == topic)
    }

    /// Returns whether applying the file involves the schema registry.
    #[must_use]
    pub fn needs_registry(&self, scopes: &Scopes) -> bool {
        schemas::needs_registry(&self.file, scopes)
    }

    /// Applies the contents to a cluster of test mode, and waits until their records are acknowledged. Unlike
    /// `ottla apply`, this also fills the topics that exist, and accepts that they have grown.
    ///
    /// # Errors
    /// Names the first entry that the cluster rejects.
    pub async fn create(
        &self,
        admin: Admin,
        registry: Option<Registry>,
        producer: Builder<ProducerConfig>,
    ) -> Result<()> {
        let mut target = Target::new(&self.file, admin, registry, producer)?;
        let scopes = Scopes::default();

        // A new salt would fail the logins that open clients have begun.
        let plan = Box::pin(self.compare(&mut target, &scopes, &Passwords::Keep, ExistingTopics::Fill)).await?;
        Box::pin(plan.execute(&mut target, |_| {})).await?;
        Ok(())
    }

    /// Returns the ids of the declared topics, by name.
    ///
    /// # Errors
    /// The cluster does not respond.
    pub async fn topic_ids(&self, admin: &Admin) -> ottla_client::Result<OrdMap<String, TopicId>> {
        let metadata = admin.metadata().await?;
        let declared = metadata.topics.iter().filter(|it| self.declares(&it.name));
        Ok(declared.filter_map(|it| Some((it.name.to_string(), it.id?))).collect())
    }

    /// Returns the clients with which `caller` plans and applies the contents.
    ///
    /// # Errors
    /// The file has records, and the settings of `producer` are invalid.
    pub fn target(
        &self,
        caller: Caller,
        admin: Admin,
        registry: Option<Registry>,
        producer: Builder<ProducerConfig>,
    ) -> Result<Target> {
        let mut target = Target::new(&self.file, admin, registry, producer)?;
        target.caller = Some(caller);
        Ok(target)
    }

    /// Compares the contents with the cluster, and validates each change. Nothing is changed yet.
    ///
    /// # Errors
    /// Names the first entry that is invalid, or that the cluster would reject.
    pub async fn plan(&self, target: &mut Target, scopes: &Scopes, passwords: &Passwords) -> Result<Plan<'_>> {
        self.compare(target, scopes, passwords, ExistingTopics::Compare).await
    }

    /// The changes that others depend on come first. ACLs come last, because they can take away the permission for the
    /// rest.
    async fn compare(
        &self,
        target: &mut Target,
        scopes: &Scopes,
        passwords: &Passwords,
        existing: ExistingTopics,
    ) -> Result<Plan<'_>> {
        let file = &self.file;
        scopes.check(file)?;

        let mut plan = Plan::new(&self.path, self.input, target.caller.clone());
        plan.add_schemas(file, target, scopes).await?;
        plan.add_cluster_configs(file, &target.admin, scopes).await?;
        plan.add_topics(file, target, scopes, existing).await?;
        plan.add_groups(file, &target.admin, scopes).await?;

        // A reset has just deleted the records anyway.
        if existing == ExistingTopics::Compare {
            plan.check_retention_changes()?;
        }

        plan.add_users(file, &target.admin, scopes, passwords).await?;
        plan.add_quotas(file, &target.admin, scopes).await?;
        plan.add_acls(file, &target.admin, scopes).await?;
        plan.change_own_password_last();
        Ok(plan)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_topics_has_optional_fields_and_a_policy_with_a_comma() {
        let mut contents = Contents::default();
        contents.add_topics("a, b:2:3:compact,delete,c:4,").unwrap();
        let expected = serde_json::json!({ "topics": [
            { "name": "a" },
            { "name": "b", "partitions": 2, "replication_factor": 3,
              "configs": { "cleanup.policy": "compact,delete" } },
            { "name": "c", "partitions": 4 },
        ] });
        assert_eq!(serde_json::to_value(&contents.file).unwrap(), expected);
        assert!(contents.add_topics("d:many").unwrap_err().contains("d:many"));
    }
}
