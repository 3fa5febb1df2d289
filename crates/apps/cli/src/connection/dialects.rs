//! Reads the settings of an application, which need not have the names or the syntax of Kafka's Java client.

use std::path::Path;

use super::standard::{BOOTSTRAP_SERVERS, REGISTRY_URL, SECURITY_PROTOCOL, is_unknown};
use crate::error::Result;
use crate::properties::{Properties, parse_properties, read_file, value_of};

/// The starts of lines that only a file for librdkafka has.
const LIBRDKAFKA_KEYS: [&str; 4] = ["sasl.username", "sasl.password", "ssl.ca.location", "ssl.key.location"];
const SPRING_PREFIX: &str = "spring.kafka.";
/// Where a Kafka Connect worker has the address of its registry.
const CONVERTER_REGISTRY_URLS: [&str; 2] = ["value.converter.schema.registry.url", "key.converter.schema.registry.url"];

/// Returns the properties in an application's file, by their Kafka names.
pub(super) fn read(path: &Path) -> Result<Properties> {
    Ok(translate(parse_properties(path, &with_java_escapes(read_file(path)?))?))
}

/// A file for librdkafka has no escapes, so its backslashes stand for themselves.
fn with_java_escapes(file: Vec<u8>) -> Vec<u8> {
    let has_key = |line: &[u8]| LIBRDKAFKA_KEYS.iter().any(|key| line.trim_ascii_start().starts_with(key.as_bytes()));
    if !file.split(|byte| *byte == b'\n').any(has_key) {
        return file;
    }
    Vec::from_iter(file.split(|byte| *byte == b'\\')).join(&br"\\"[..])
}

fn translate(mut properties: Properties) -> Properties {
    if properties.iter().any(|(key, _)| key.starts_with(SPRING_PREFIX)) {
        return properties.into_iter().filter_map(|(key, value)| of_spring(&key, value)).collect();
    }

    if value_of(&properties, REGISTRY_URL).is_none()
        && let Some(url) = CONVERTER_REGISTRY_URLS.into_iter().find_map(|key| value_of(&properties, key))
    {
        properties.push((REGISTRY_URL.to_owned(), url.to_owned()));
    }
    properties
}

/// Translates the properties that Spring Boot gives to all of its Kafka clients. Those for one kind of client keep
/// their names, so that the [check of unknown ones](super::unknown) sees them.
fn of_spring(key: &str, value: String) -> Option<(String, String)> {
    let Some(name) = key.strip_prefix(SPRING_PREFIX) else {
        // The application's web server, database and so on have settings for security of their own.
        return (!is_unknown(key)).then(|| (key.to_owned(), value));
    };

    let bracketed = name.strip_prefix("properties[").and_then(|rest| rest.strip_suffix(']'));
    if let Some(name) = bracketed.or_else(|| name.strip_prefix("properties.")) {
        return Some((name.to_owned(), value));
    }

    let plain = name.replace("-store-", "store.").replace('-', ".");
    if plain.starts_with("ssl.") && plain.ends_with(".location") {
        return Some((plain, value.strip_prefix("file:").unwrap_or(&value).to_owned()));
    }

    let is_common = [BOOTSTRAP_SERVERS, SECURITY_PROTOCOL].contains(&plain.as_str())
        || ["ssl.truststore.", "ssl.keystore.", "ssl.key."].iter().any(|start| plain.starts_with(start));
    Some((if is_common { plain } else { key.to_owned() }, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translated(file: &str) -> Vec<String> {
        let properties = parse_properties(Path::new("file"), &with_java_escapes(file.into())).unwrap();
        translate(properties).into_iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    #[test]
    fn only_a_java_file_has_escapes() {
        assert_eq!(translated(r"sasl.password=a\pq\"), [r"sasl.password=a\pq\"]);
        assert_eq!(translated(r"ssl.key.password=a\\pq"), [r"ssl.key.password=a\pq"]);
    }

    #[test]
    fn springs_common_properties_get_kafkas_names() {
        let file = "server.ssl.enabled=true
            client.id=shop
            spring.kafka.bootstrap-servers=a:1
            spring.kafka.properties[sasl.mechanism]=PLAIN
            spring.kafka.properties.security.protocol=SASL_SSL
            spring.kafka.ssl.trust-store-location=file:/ca.p12
            spring.kafka.consumer.group-id=billing";

        let expected = [
            "client.id=shop",
            "bootstrap.servers=a:1",
            "sasl.mechanism=PLAIN",
            "security.protocol=SASL_SSL",
            "ssl.truststore.location=/ca.p12",
            "spring.kafka.consumer.group-id=billing",
        ];
        assert_eq!(translated(file), expected);
    }

    #[test]
    fn a_workers_registry_is_that_of_its_converters() {
        let properties = translated("value.converter.schema.registry.url=http://a");
        assert_eq!(properties.last().unwrap(), "schema.registry.url=http://a");
    }
}
