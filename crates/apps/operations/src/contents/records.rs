//! The records with which a new topic starts.

use crate::records::json::{self, JsonRecord};
use ottla_client::admin::{OffsetSpec, TopicDescription};
use ottla_client::{
    Admin, Compression, ErrorCode, IsolationLevel, Producer, ProducerConfig, Record, RecordHeader, Timestamp,
};
use ottla_collections::OrdMap;
use ottla_config::topic;
use ottla_schema::wire::{Framed, KEY_HEADER, VALUE_HEADER};
use ottla_text::shell::Command;
use serde_json::value::RawValue;

use super::error::{Error, Result};
use super::file::Topic;
use super::typed::RecordFields;
use crate::registry::Encoder;

/// The last declared version of each subject that encodes records.
pub(super) type Encoders = OrdMap<String, SubjectEncoder>;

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

/// Says how to complete a topic that has only some of its records.
pub(super) fn refill_hint(topic: &str) -> String {
    let delete = Command::new("topic delete").arg(topic);
    format!("only a topic that has never had a record is filled; if it has some, first run `{delete}`")
}

/// Returns the sum of a topic's log end offsets, which is 0 if it has never had a record.
pub(super) async fn count_appended(topic: &TopicDescription, admin: &Admin) -> Result<usize> {
    let ends = topic.topic_partitions().map(|partition| (partition, OffsetSpec::Latest));
    let mut count = 0_usize;
    for end in admin.list_offsets(ends, IsolationLevel::ReadUncommitted).await.into_values() {
        let end = end?.ok_or(ErrorCode::OffsetNotAvailable)?;
        count = count.saturating_add(end.get().try_into().unwrap_or(usize::MAX));
    }
    Ok(count)
}

/// Fails if the producer, or a topic with the declared `configs`, is certain to reject a record.
pub(super) fn check(record: &JsonRecord, configs: &[(String, String)], producer: &ProducerConfig) -> Result<()> {
    let size_bytes: usize = record.key.iter().chain(&record.value).map(|data| data.len()).sum();
    if size_bytes > producer.max_request_size as usize {
        return Err(
            Error::invalid("it is larger than max.request.size").hint("raise it with -X max.request.size=BYTES")
        );
    }

    let is_uncompressed = producer.compression == Compression::None;
    for (name, value) in configs {
        if name == topic::CLEANUP_POLICY.name && value.contains("compact") && record.key.is_none() {
            return Err(Error::invalid("a record of a compacted topic needs a key"));
        }
        if name == topic::MAX_MESSAGE_BYTES.name
            && is_uncompressed
            && value.parse().is_ok_and(|max: usize| size_bytes > max)
        {
            return Err(Error::invalid("it is larger than max.message.bytes"));
        }
    }
    Ok(())
}

/// Reads a record as `ottla produce --json` does, except that its key and its value can be any JSON.
///
/// In the output of `ottla consume`, they are bytes with the schema ids of another cluster. So if their subject is
/// declared, their decoded forms are encoded again.
pub(super) fn encode(topic: &str, fields: &RecordFields, encoders: &Encoders) -> Result<JsonRecord> {
    let mut fields = OrdMap::from_iter(fields.0.iter().map(|(name, json)| (name.as_str(), &**json)));
    let is_consumed = ["offset", "decoded_key", "decoded_value"].iter().any(|name| fields.contains_key(name));
    let mismatch = |part: &str, why| Error::invalid(format!("its {part} does not match the schema: {why}"));
    let mut take = |part: &str| {
        let Some(json) = fields.get(part).copied().map(RawValue::get).filter(|json| *json != "null") else {
            return Ok(None);
        };

        let bytes = match encoders.get(&format!("{topic}-{part}")) {
            subject if is_bytes(json) && (is_consumed || subject.is_none()) => return Ok(None),
            Some(subject) => subject.encoder.encode(subject.id, json.as_bytes()).map_err(|why| mismatch(part, why))?,
            None => json.as_bytes().to_vec(),
        };

        fields.remove(part);
        Ok::<_, Error>(Some(bytes.into()))
    };

    let key = take("key")?;
    let value = take("value")?;

    let line = serde_json::to_vec(&fields).expect("all keys are strings");
    let mut record = json::parse(&line).map_err(|error| Error::invalid(error.to_string()))?;
    for (part, id_header, data) in [("key", KEY_HEADER, &mut record.key), ("value", VALUE_HEADER, &mut record.value)] {
        let subject = encoders.get(&format!("{topic}-{part}"));
        if subject.is_none() && fields.contains_key(&*format!("{part}_schema")) {
            let hint = format!("declare the subject \"{topic}-{part}\", or remove `{part}_schema` to keep the id");
            return Err(
                Error::invalid(format!("its {part} has a schema id that can mean another schema here")).hint(hint)
            );
        }

        let header = record.headers.iter().rfind(|it| it.key == id_header).and_then(|it| it.value.as_deref());
        if let Some(subject) = subject
            && let Some(decoded) = fields.get(&*format!("decoded_{part}"))
            && let Some(original) = Framed::parse(header, data.as_deref().unwrap_or_default())
        {
            let encoded = subject.encoder.encode_again(subject.id, decoded.get().as_bytes(), original);
            *data = Some(encoded.map_err(|why| mismatch(part, why))?.into());
            record.headers.retain(|it| it.key != id_header);
        }
    }

    Ok(JsonRecord { key: key.or(record.key), value: value.or(record.value), ..record })
}

/// Returns whether JSON is a string, or `{"base64": ...}`.
fn is_bytes(json: &str) -> bool {
    let object = || serde_json::from_str::<OrdMap<String, &RawValue>>(json);
    json.starts_with('"') || object().is_ok_and(|object| object.keys().eq(["base64"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contents::yaml;

    fn encode_without_schemas(record: &str) -> Result<JsonRecord> {
        encode("phones", &yaml::parse(record.to_owned()).unwrap(), &Encoders::new())
    }

    #[test]
    fn a_record_has_the_bytes_that_were_typed() {
        let record = encode_without_schemas("{key: 01234, value: 1.10, headers: [{key: try, value: 1}]}").unwrap();

        assert_eq!(record.key, Some("01234".into()));
        assert_eq!(record.value, Some("1.10".into()));
        assert_eq!(record.headers[0].value, Some("1".into()));
    }

    #[test]
    fn a_schema_id_of_another_cluster_needs_a_declared_subject() {
        let consumed = "{offset: 0, value: {base64: AAAAAAEC}, value_schema: {type: AVRO}, decoded_value: 1}";
        let error = encode_without_schemas(consumed).unwrap_err();

        assert!(error.hints[0].contains("phones-value"), "{error:?}");
    }
}
