//! The topics, schemas and records that `ottla start --test` creates before it reports its addresses.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ottla_client::admin::NewTopic;
use ottla_client::{Admin, AdminConfig, Producer, ProducerConfig, Record, RecordHeader, Timestamp};
use ottla_operations::records::json::{self, JsonRecord};
use ottla_operations::registry::{Definition, Encoder, Normalize, Reference, Registry};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::error::{Error, Result};
use crate::own_cluster::OwnCluster;
use crate::schema::read_file;

/// The declared contents of a new cluster. `docs/testing.md` describes the file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Contents {
    schemas: Vec<Schema>,
    topics: Vec<Topic>,
    /// The directory to which the paths of schemas are relative.
    #[serde(skip)]
    dir: PathBuf,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Schema {
    subject: String,
    file: PathBuf,
    #[serde(default)]
    references: Vec<Reference>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Topic {
    name: String,
    partitions: Option<i32>,
    replication_factor: Option<i16>,
    #[serde(default)]
    configs: BTreeMap<String, Value>,
    /// The fields of each record stay text, because parsing would reorder and round a JSON value.
    #[serde(default)]
    records: Vec<BTreeMap<String, Box<RawValue>>>,
}

/// The id and the encoder of the last declared version of each subject.
type Encoders<'a> = BTreeMap<&'a str, (i32, Encoder)>;

impl Contents {
    /// Reads a JSON file.
    ///
    /// # Errors
    /// The file cannot be read, or does not have the expected fields.
    pub fn read(path: &Path) -> Result<Self, String> {
        let bytes = std::fs::read(path).map_err(|error| Error::file("read", path, &error).to_string())?;
        let contents: Self = serde_json::from_slice(&bytes).map_err(|error| format!("{}: {error}", path.display()))?;
        Ok(Self { dir: path.parent().unwrap_or(path).to_owned(), ..contents })
    }

    /// Adds topics in the syntax of `KAFKA_CREATE_TOPICS`: `NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]],...`.
    ///
    /// # Errors
    /// An entry has another form.
    pub fn add_topics(&mut self, list: &str) -> Result<(), String> {
        for entry in list.split([',', '\n']).map(str::trim).filter(|entry| !entry.is_empty()) {
            let invalid = || format!("\"{entry}\" is not NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]]");
            // The comma in `compact,delete` does not start another topic.
            let policy = self.topics.last_mut().and_then(|topic| topic.configs.get_mut("cleanup.policy"));
            if let (Some(Value::String(policy)), "compact" | "delete") = (policy, entry) {
                policy.extend([",", entry]);
                continue;
            }
            let mut fields = entry.splitn(4, ':');
            self.topics.push(Topic {
                name: fields.next().unwrap_or_default().to_owned(),
                partitions: fields.next().map(str::parse).transpose().map_err(|_| invalid())?,
                replication_factor: fields.next().map(str::parse).transpose().map_err(|_| invalid())?,
                configs: fields.map(|policy| ("cleanup.policy".to_owned(), policy.into())).collect(),
                records: Vec::new(),
            });
        }
        Ok(())
    }

    /// Registers the schemas in their order, creates the topics, and waits until their records are acknowledged.
    ///
    /// # Errors
    /// Names the first schema, topic or record that the cluster rejects.
    pub async fn create(&self, cluster: OwnCluster<'_>) -> Result<(), String> {
        self.try_create(cluster).await.map_err(|error| error.to_string())
    }

    async fn try_create(&self, cluster: OwnCluster<'_>) -> Result<()> {
        let encoders = self.register_schemas(cluster).await?;
        if self.topics.is_empty() {
            return Ok(());
        }
        let admin = cluster.builder::<AdminConfig>().connect().await?;
        let producer = cluster.builder::<ProducerConfig>().set("allow.auto.create.topics", "false").build()?;
        for topic in &self.topics {
            let failed = |error: Error| error.context(format!("cannot create the topic \"{}\"", topic.name));
            topic.create(&admin).await.map_err(failed)?;
            topic.fill(&producer, &encoders).await?;
        }
        Ok(())
    }

    async fn register_schemas(&self, cluster: OwnCluster<'_>) -> Result<Encoders<'_>> {
        let mut encoders = Encoders::new();
        if self.schemas.is_empty() {
            return Ok(encoders);
        }
        let mut registry = cluster.registry()?.ok_or_else(|| Error::usage("schemas need the schema registry"))?;
        for schema in &self.schemas {
            let failed = |error: Error| error.context(format!("cannot register \"{}\"", schema.subject));
            encoders.insert(&schema.subject, schema.register(&self.dir, &mut registry).await.map_err(failed)?);
        }
        Ok(encoders)
    }
}

impl Schema {
    async fn register(&self, dir: &Path, registry: &mut Registry) -> Result<(i32, Encoder)> {
        let definition = Definition { references: self.references.clone(), ..read_file(&dir.join(&self.file), None)? };
        let id = registry.register(&self.subject, &definition, Normalize::AsConfigured).await?;
        Ok((id, Encoder::new(registry.parse(&definition, Some(&self.subject)).await?, None)?))
    }
}

impl Topic {
    async fn create(&self, admin: &Admin) -> Result<()> {
        // -1 selects the broker's default.
        let topic = NewTopic::new(&self.name).partitions(self.partitions.unwrap_or(-1));
        let topic = topic.replication_factor(self.replication_factor.unwrap_or(-1));
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        admin.create_topic(self.configs.iter().fold(topic, |it, (name, value)| it.config(name, text(value)))).await?;
        Ok(())
    }

    async fn fill(&self, producer: &Producer, encoders: &Encoders<'_>) -> Result<()> {
        let failed = |at: usize, error: Error| {
            error.context(format!("cannot produce record {} of the topic \"{}\"", at + 1, self.name))
        };
        let mut deliveries = Vec::new();
        for (at, fields) in self.records.iter().enumerate() {
            let send = async {
                let declared = self.encode(fields, encoders)?;
                let mut record = Record::new(&self.name);
                record.key = declared.key.as_deref();
                record.value = declared.value.as_deref();
                let headers = declared.headers.iter();
                record.headers.extend(headers.map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() }));
                record.timestamp = declared.timestamp.map(Timestamp::new);
                if let Some(partition) = declared.partition {
                    // The producer would wait for the partition to be added.
                    if !(0..producer.partition_count(&self.name).await?.into()).contains(&i64::from(partition)) {
                        return Err(Error::usage(format!("the topic has no partition {partition}")));
                    }
                    record = record.partition(partition);
                }
                Ok(producer.send(record).await?)
            };
            deliveries.push(send.await.map_err(|error| failed(at, error))?);
        }
        // Ends the linger time. The deliveries tell which record has failed.
        drop(producer.flush().await);
        for (at, delivery) in deliveries.into_iter().enumerate() {
            delivery.await.map_err(|error| failed(at, error.into()))?;
        }
        Ok(())
    }

    /// Reads a record as `ottla produce --json` does, except that its key and its value can be any JSON.
    fn encode(&self, fields: &BTreeMap<String, Box<RawValue>>, encoders: &Encoders<'_>) -> Result<JsonRecord> {
        let mut fields = fields.clone();
        let mut take = |part: &str| {
            let encoder = encoders.get(&*format!("{}-{part}", self.name));
            let Some(json) = fields.get(part).map(|it| it.get()).filter(|json| *json != "null") else {
                return Ok(None);
            };
            let bytes = match encoder {
                Some((id, encoder)) => encoder
                    .encode(*id, json.as_bytes())
                    .map_err(|why| Error::usage(format!("its {part} does not match the schema: {why}")))?,
                None if is_bytes(json) => return Ok(None),
                None => json.as_bytes().to_vec(),
            };
            fields.remove(part);
            Ok::<_, Error>(Some(bytes.into()))
        };
        let key = take("key")?;
        let value = take("value")?;
        let line = serde_json::to_vec(&fields).expect("all keys are strings");
        let record = json::parse(&line).map_err(|error| Error::usage(error.to_string()))?;
        Ok(JsonRecord { key: key.or(record.key), value: value.or(record.value), ..record })
    }
}

/// Returns whether JSON is a string, or `{"base64": ...}`.
fn is_bytes(json: &str) -> bool {
    let object = || serde_json::from_str::<BTreeMap<String, &RawValue>>(json);
    json.starts_with('"') || object().is_ok_and(|object| object.keys().eq(["base64"]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_topics_has_optional_fields_and_a_policy_with_a_comma() {
        let mut contents = Contents::default();
        contents.add_topics("a, b:2:3:compact,delete,c:4,").unwrap();
        let summary =
            |it: &Topic| format!("{} {:?} {:?} {:?}", it.name, it.partitions, it.replication_factor, it.configs);
        assert_eq!(
            Vec::from_iter(contents.topics.iter().map(summary)),
            [
                "a None None {}",
                r#"b Some(2) Some(3) {"cleanup.policy": String("compact,delete")}"#,
                "c Some(4) None {}"
            ]
        );
        assert!(contents.add_topics("d:many").unwrap_err().contains("d:many"));
    }
}
