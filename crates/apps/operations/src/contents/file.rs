//! The format of the file. The doc comments of its types are the descriptions in its JSON Schema.

use std::ops::Not;
use std::path::PathBuf;

use ottla_collections::OrdMap;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::located::Located;
use super::typed::{ConfigValue, RecordFields};

/// The name that stands for the default entity of a quota, as in Apache Kafka's tools.
pub(super) const DEFAULT_ENTITY: &str = "<default>";

pub(super) type Configs = OrdMap<String, Located<ConfigValue>>;
/// An absent section is not managed by the file, unlike an empty one.
pub(super) type Section<T> = Option<Vec<Located<T>>>;

/// The contents of a Kafka cluster, for `ottla apply`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ClusterFile {
    /// The location of this JSON Schema, for editors.
    #[serde(rename = "$schema", skip_serializing_if = "Option::is_none")]
    pub(super) json_schema: Option<String>,
    /// The dynamic defaults of all brokers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cluster_configs: Option<Configs>,
    /// The schema registry's global compatibility level, such as backward or none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schema_compatibility: Option<Located<String>>,
    /// The schema registry's global mode: readwrite, readonly or `readonly_override`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schema_mode: Option<Located<String>>,
    /// Schemas are registered in this order, so a subject can have several versions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schemas: Section<Schema>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) topics: Section<Topic>,
    /// The configs of groups, such as the dead-letter topic of a share group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) groups: Section<Group>,
    /// The users that log in with SCRAM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) users: Section<User>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) acls: Section<Grant>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) quotas: Section<Quota>,
}

/// A version of a subject. It has either a `file` or a `schema`.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Schema {
    pub(super) subject: String,
    /// A name by which later entries reference this version, whatever its number is. The registry does not store it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) label: Option<String>,
    /// The schema's path, relative to this file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) file: Option<PathBuf>,
    /// avro, protobuf or json. By default, it follows from the extension of `file`, and is avro for a `schema`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) format: Option<String>,
    /// The subject's compatibility level, such as backward or none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) compatibility: Option<String>,
    /// The subject's mode: readwrite, readonly or `readonly_override`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mode: Option<String>,
    /// Whether this version is registered even if it breaks the compatibility level, or a rule for new schemas.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) breaking: bool,
    /// The schemas that this one depends on.
    #[serde(default, deserialize_with = "null_as_empty", skip_serializing_if = "Vec::is_empty")]
    pub(super) references: Vec<SchemaReference>,
    /// The schema's text.
    #[serde(rename = "schema", skip_serializing_if = "Option::is_none")]
    pub(super) text: Option<String>,
}

/// A dependency of a schema. It has either a `label` or a `version`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SchemaReference {
    /// An Avro full name, a Protobuf import path or a `$ref` target.
    pub(super) name: String,
    /// The subject of the referenced schema.
    pub(super) subject: String,
    /// The label of an earlier entry of that subject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) label: Option<String>,
    /// A version number in the registry. It can mean another schema in another registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<i32>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Topic {
    pub(super) name: String,
    /// It can grow, but not shrink. By default, a new topic gets the broker's `num.partitions`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) partitions: Option<i32>,
    /// By default, a new topic gets the broker's `default.replication.factor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) replication_factor: Option<i16>,
    #[serde(default, deserialize_with = "null_as_empty", skip_serializing_if = "OrdMap::is_empty")]
    pub(super) configs: Configs,
    /// Produced only if the topic has never had a record. They have the fields that `ottla consume -o json` prints.
    #[serde(default, deserialize_with = "null_as_empty", skip_serializing_if = "Vec::is_empty")]
    pub(super) records: Vec<Located<RecordFields>>,
}

/// A group need not exist to have configs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Group {
    /// The group id.
    pub(super) name: String,
    #[serde(default, deserialize_with = "null_as_empty", skip_serializing_if = "OrdMap::is_empty")]
    pub(super) configs: Configs,
}

/// A user without `password_env` or `password_file` must already exist.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct User {
    pub(super) name: String,
    /// The environment variable that holds the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) password_env: Option<String>,
    /// The file that holds the password, relative to this file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) password_file: Option<PathBuf>,
}

/// The ACLs of one principal on one resource.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Grant {
    /// A user's name, or TYPE:NAME.
    pub(super) principal: String,
    /// A topic, or * for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) topic: Option<String>,
    /// A group, or * for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) group: Option<String>,
    /// A transactional id, or * for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) transactional_id: Option<String>,
    /// Whether the resource is the cluster.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) cluster: bool,
    /// The id of a delegation token. Only Apache Kafka has them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) delegation_token: Option<String>,
    /// The owner of delegation tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user: Option<String>,
    /// Whether the name of the resource is a prefix.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) prefix: bool,
    /// The address or CIDR range of the clients. By default, any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) host: Option<String>,
    /// Whether the operations are denied instead of allowed.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) deny: bool,
    /// Such as read, write, create, delete, alter, describe, describe-configs, alter-configs or all.
    pub(super) operations: Vec<String>,
}

/// The quotas of a user, a client id, both, or an IP address. The name `<default>` stands for all that have none.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Quota {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) client_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ip: Option<String>,
    /// `producer_byte_rate`, `consumer_byte_rate`, `request_percentage`, `controller_mutation_rate` or
    /// `connection_creation_rate`.
    pub(super) limits: Configs,
}

impl ClusterFile {
    pub(super) const fn is_empty(&self) -> bool {
        matches!(
            self,
            Self {
                json_schema: _,
                cluster_configs: None,
                schema_compatibility: None,
                schema_mode: None,
                schemas: None,
                topics: None,
                groups: None,
                users: None,
                acls: None,
                quotas: None,
            }
        )
    }
}

/// A list or a map whose entries are all commented out is null in YAML.
fn null_as_empty<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<T, D::Error> {
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::contents::yaml;

    fn parse(text: &str) -> Result<Value, String> {
        yaml::parse::<ClusterFile>(text.to_owned()).map(|file| json!(file))
    }

    #[test]
    fn yaml_and_json_give_the_same_file() {
        let yaml = "topics:\n  - name: no\n    configs: {retention.ms: -1, cleanup.policy: [compact, delete]}\n";
        let json = "{\n\t\"topics\": [{\"name\": \"no\",\n\t\t\"configs\": \
                    {\"retention.ms\": \"-1\", \"cleanup.policy\": \"compact,delete\"}}]}";
        assert_eq!(parse(yaml).unwrap(), parse(json).unwrap());
    }

    #[test]
    fn each_error_names_its_line() {
        for text in [
            "topics:\n  - name: a\n    partitons: 3\n",
            "topics:\n  - name: a\n    partitions: many\n",
            "topics:\n  - name: a\n    name: b\n",
            "topics:\n  - name: a\n    configs: {retention.ms: null}\n",
            "users:\n  - name: a\n    password: secret\n",
            "{\"topics\": [\n{\"name\": \"a\"},\n{\"name\" \"b\"}]}",
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains("line 3") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn a_list_or_a_map_may_have_only_comments() {
        let file = parse("topics:\n- name: a\n  configs:\n  # retention.ms: 1d\n  records:\n");
        assert_eq!(file.unwrap(), json!({ "topics": [{ "name": "a" }] }));
    }

    #[test]
    fn names_are_text_and_counts_are_numbers_with_or_without_quotes() {
        let file =
            parse("topics: [{name: 007, partitions: '6'}]\nacls: [{principal: 0x1F, group: 1.10, operations: []}]");

        let grant = json!({ "principal": "0x1F", "group": "1.10", "operations": [] });
        assert_eq!(file.unwrap(), json!({ "topics": [{ "name": "007", "partitions": 6 }], "acls": [grant] }));
    }
}
