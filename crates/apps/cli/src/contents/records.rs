//! The records with which a new topic starts.

use std::collections::BTreeMap;

use ottla_client::{Producer, Record, RecordHeader, Timestamp};
use ottla_operations::records::json::{self, JsonRecord};
use ottla_operations::registry::Encoder;
use serde_json::value::RawValue;

use super::file::Topic;
use super::json_text::JsonText;
use super::located::Located;
use crate::error::{Error, Result};

/// The last declared version of each subject that encodes records.
pub(super) type Encoders = BTreeMap<String, SubjectEncoder>;

pub(super) struct SubjectEncoder {
    /// The schema's id, once it is registered.
    pub(super) id: i32,
    /// The schema's text.
    pub(super) text: String,
    pub(super) encoder: Encoder,
}

/// Produces the records of a topic, and waits until they are acknowledged.
pub(super) async fn produce(topic: &Topic, producer: &Producer, encoders: &Encoders) -> Result<()> {
    let failed = |at: usize, error: Error| error.context(format!("record {} was rejected", at + 1));
    let mut deliveries = Vec::new();
    for (at, fields) in topic.records.iter().enumerate() {
        let declared = encode(&topic.name, fields, encoders)?;
        let mut record = Record::new(&topic.name);
        record.key = declared.key.as_deref();
        record.value = declared.value.as_deref();
        let headers = declared.headers.iter();
        record.headers.extend(headers.map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() }));
        record.timestamp = declared.timestamp.map(Timestamp::new);
        if let Some(partition) = declared.partition {
            record = record.partition(partition);
        }
        deliveries.push(producer.send(record).await.map_err(|error| failed(at, error.into()))?);
    }
    // Ends the linger time. The deliveries tell which record has failed.
    drop(producer.flush().await);
    for (at, delivery) in deliveries.into_iter().enumerate() {
        delivery.await.map_err(|error| failed(at, error.into()))?;
    }
    Ok(())
}

/// Reads a record as `ottla produce --json` does, except that its key and its value can be any JSON.
pub(super) fn encode(
    topic: &str,
    fields: &BTreeMap<String, Located<JsonText>>,
    encoders: &Encoders,
) -> Result<JsonRecord> {
    let mut fields = BTreeMap::from_iter(fields.iter().map(|(name, json)| (name.as_str(), &*json.0)));
    let mut take = |part: &str| {
        let Some(json) = fields.get(part).copied().map(RawValue::get).filter(|json| *json != "null") else {
            return Ok(None);
        };
        let bytes = match encoders.get(&format!("{topic}-{part}")) {
            Some(SubjectEncoder { id, encoder, .. }) => encoder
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

/// Returns whether JSON is a string, or `{"base64": ...}`.
fn is_bytes(json: &str) -> bool {
    let object = || serde_json::from_str::<BTreeMap<String, &RawValue>>(json);
    json.starts_with('"') || object().is_ok_and(|object| object.keys().eq(["base64"]))
}
