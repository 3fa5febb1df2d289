//! Parses and validates config values.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use regex_automata::util::syntax;

use super::offset_reset::OffsetReset;
use super::{ConfigKey, ConfigType, Status, Validator, broker};

/// The only `replica.selector.class` that Ottla implements.
pub(super) const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// A parsed config value.
#[derive(Debug, Clone, PartialEq)]
pub enum ConfigValue {
    /// A [`ConfigType::Boolean`] value.
    Boolean(bool),
    /// A `Short`, `Int` or `Long` value.
    Integer(i64),
    /// A [`ConfigType::Double`] value.
    Double(f64),
    /// A [`ConfigType::List`] value.
    List(Vec<String>),
    /// A `String`, `Class` or `Password` value.
    Text(String),
}

/// The value of a [`Key`](super::Key).
pub(super) trait FromConfig {
    /// `value` has been validated for the key. It is `None` if the config is neither set nor has a default.
    fn from_config(value: Option<ConfigValue>) -> Self;
}

/// An integer without a value is -1.
macro_rules! integers_from_config {
    ($($integer:ty),+) => {$(
        impl FromConfig for $integer {
            fn from_config(value: Option<ConfigValue>) -> Self {
                let Some(ConfigValue::Integer(value)) = value else { return -1 };
                Self::try_from(value).expect("validation has checked the range of the type")
            }
        }
    )+};
}

integers_from_config!(i16, i32, i64);

impl FromConfig for bool {
    fn from_config(value: Option<ConfigValue>) -> Self {
        value == Some(ConfigValue::Boolean(true))
    }
}

impl FromConfig for f64 {
    fn from_config(value: Option<ConfigValue>) -> Self {
        let Some(ConfigValue::Double(value)) = value else { unreachable!("every double has a default") };
        value
    }
}

impl FromConfig for Option<String> {
    fn from_config(value: Option<ConfigValue>) -> Self {
        let Some(ConfigValue::Text(text)) = value else { return None };
        (!text.is_empty()).then_some(text)
    }
}

impl FromConfig for Vec<String> {
    fn from_config(value: Option<ConfigValue>) -> Self {
        if let Some(ConfigValue::List(items)) = value { items } else { Self::new() }
    }
}

/// Parses values by the definition of their config.
pub trait Validate {
    /// Parses and validates `text` as a value of this config.
    ///
    /// # Errors
    ///
    /// Returns a message that describes the valid values if `text` is too long, has the wrong type or fails the
    /// validator.
    fn check(&self, text: &str) -> Result<ConfigValue, String>;

    /// Like [`Self::check`], but also rejects non-default values of a config that Ottla does not support yet.
    ///
    /// # Errors
    ///
    /// Fails if [`Self::check`] does, or if the value is not supported.
    fn check_supported(&self, text: &str) -> Result<ConfigValue, String>;

    /// Returns the parsed default value.
    fn default_value(&self) -> Option<ConfigValue>;
}

impl Validate for ConfigKey {
    fn check(&self, text: &str) -> Result<ConfigValue, String> {
        if text.len() > super::MAX_VALUE_BYTES {
            return Err(format!("the value of {} is longer than {} bytes", self.name, super::MAX_VALUE_BYTES));
        }

        let value = parse(self, text)?;
        check_range(self, &value).map_err(|expected| invalid(self, text, &expected))?;
        Ok(value)
    }

    fn check_supported(&self, text: &str) -> Result<ConfigValue, String> {
        let value = self.check(text)?;
        match self.status {
            // Special case: the value is a Java class name, and Ottla implements only one selector.
            _ if self.name == broker::REPLICA_SELECTOR_CLASS.name && !["", RACK_AWARE].contains(&text.trim()) => {
                Err(unsupported(self, text))
            }
            Status::Supported | Status::NoEffect => Ok(value),
            Status::Unsupported | Status::UnsupportedFatal => {
                let default = self.default.map(|default| parse(self, default));
                if default == Some(Ok(value.clone())) || (default.is_none() && text.is_empty()) {
                    Ok(value)
                } else {
                    Err(unsupported(self, text))
                }
            }
        }
    }

    fn default_value(&self) -> Option<ConfigValue> {
        self.default.and_then(|text| parse(self, text).ok())
    }
}

fn parse(key: &ConfigKey, text: &str) -> Result<ConfigValue, String> {
    let trimmed = text.trim();
    match key.kind {
        ConfigType::Boolean if trimmed.eq_ignore_ascii_case("true") => Ok(ConfigValue::Boolean(true)),
        ConfigType::Boolean if trimmed.eq_ignore_ascii_case("false") => Ok(ConfigValue::Boolean(false)),
        ConfigType::Boolean => Err(invalid(key, text, "true or false")),
        ConfigType::Int => integer(key, trimmed, i32::MIN.into(), i32::MAX.into(), "a 32-bit integer"),
        ConfigType::Short => integer(key, trimmed, i16::MIN.into(), i16::MAX.into(), "a 16-bit integer"),
        ConfigType::Long => integer(key, trimmed, i64::MIN, i64::MAX, "a 64-bit integer"),
        ConfigType::Double => match trimmed.parse::<f64>() {
            Ok(number) if !number.is_nan() => Ok(ConfigValue::Double(number)),
            Ok(_) | Err(_) => Err(invalid(key, text, "a number")),
        },
        ConfigType::List if trimmed.is_empty() => Ok(ConfigValue::List(Vec::new())),
        ConfigType::List => {
            let mut items: Vec<String> = Vec::new();
            for item in trimmed.split(',').map(str::trim) {
                // As in Apache Kafka, duplicates in a list of enumerated values are dropped (KIP-1161).
                if !matches!(key.validator, Validator::ListOf(_)) || !items.iter().any(|known| known == item) {
                    items.push(item.to_owned());
                }
            }
            Ok(ConfigValue::List(items))
        }
        ConfigType::String | ConfigType::Class => Ok(ConfigValue::Text(trimmed.to_owned())),
        ConfigType::Password => Ok(ConfigValue::Text(text.to_owned())),
    }
}

fn integer(key: &ConfigKey, text: &str, min: i64, max: i64, expected: &str) -> Result<ConfigValue, String> {
    match text.parse::<i64>() {
        Ok(number) if (min..=max).contains(&number) => Ok(ConfigValue::Integer(number)),
        Ok(_) | Err(_) => Err(invalid(key, text, expected)),
    }
}

/// Applies the validator. The error describes the valid values.
fn check_range(key: &ConfigKey, value: &ConfigValue) -> Result<(), String> {
    match (key.validator, value) {
        (Validator::AtLeast(min) | Validator::Between(min, _), ConfigValue::Integer(n)) if *n < min => {
            Err(format!("at least {min}"))
        }
        (Validator::AtLeast(min), ConfigValue::Double(n)) if *n < min as f64 => Err(format!("at least {min}")),
        (Validator::Between(_, max), ConfigValue::Integer(n)) if *n > max => Err(format!("no more than {max}")),
        (Validator::BetweenOr(min, max, other), ConfigValue::Integer(n)) if !(min..=max).contains(n) && *n != other => {
            Err(format!("from {min} to {max}, or {other}"))
        }
        (Validator::Fraction(min, _), ConfigValue::Double(n)) if *n < min => Err(format!("at least {min}")),
        (Validator::Fraction(_, max), ConfigValue::Double(n)) if *n > max => Err(format!("no more than {max}")),
        (Validator::OneOf(names), ConfigValue::Text(text)) if !names.contains(&text.as_str()) => {
            Err(format!("one of: {}", names.join(", ")))
        }
        (Validator::OneOfIgnoringCase(names), ConfigValue::Text(text))
            if !names.contains(&text.to_ascii_lowercase().as_str()) =>
        {
            Err(format!("one of: {}", names.join(", ")))
        }
        (Validator::ListOf(names), ConfigValue::List(items)) => check_items(names, items),
        (Validator::NonEmpty, ConfigValue::Text(text)) if text.is_empty() => Err("non-empty".to_owned()),
        (Validator::OffsetReset, ConfigValue::Text(text)) if OffsetReset::parse(text).is_none() => {
            Err("earliest, latest, or by_duration: followed by an ISO 8601 duration such as PT1H".to_owned())
        }
        (Validator::NotInternal, ConfigValue::Text(text)) if text.starts_with("__") => {
            Err("a name that does not start with __".to_owned())
        }
        (Validator::NotInternal, ConfigValue::Text(text)) if !text.is_empty() => {
            ottla_protocol::topic_name::check(text).map_err(|why| format!("a valid topic name, but {why}"))
        }
        (Validator::Ids, ConfigValue::List(items))
            if !items.iter().all(|item| item.parse::<i32>().is_ok_and(|id| id >= 0)) =>
        {
            Err("numbers separated by commas".to_owned())
        }
        (Validator::ThrottledReplicas, ConfigValue::List(items)) => check_throttled(items),
        (Validator::ClientMatch, ConfigValue::List(items)) => check_client_match(items),
        _ => Ok(()),
    }
}

/// Returns the message in Apache Kafka's form, which tools match.
fn invalid(key: &ConfigKey, text: &str, expected: &str) -> String {
    let text = if key.is_sensitive() { "[hidden]" } else { text };
    let subject = if key.kind == ConfigType::String { "String" } else { "Value" };
    format!("Invalid value {text} for configuration {}: {subject} must be {expected}", key.name)
}

fn unsupported(key: &ConfigKey, text: &str) -> String {
    let default = key.default.unwrap_or("");
    let text = if key.is_sensitive() { "[hidden]" } else { text };
    if key.status == Status::UnsupportedFatal {
        return format!("{}={text} is not supported by Ottla, and ignoring it could be unsafe; remove it", key.name);
    }
    format!("{}={text} is not supported by Ottla yet; only the default ('{default}') is supported", key.name)
}

fn check_items(names: &[&str], items: &[String]) -> Result<(), String> {
    let is_known = |item: &String| names.contains(&item.as_str());
    if items.iter().all(is_known) { Ok(()) } else { Err(format!("a list of {}", names.join(", "))) }
}

fn check_throttled(items: &[String]) -> Result<(), String> {
    let expected = || "*, or partition:broker pairs separated by commas".to_owned();
    super::ThrottledReplicas::parse(items).map(drop).ok_or_else(expected)
}

/// The client attributes that a metrics subscription can match on (KIP-714).
const CLIENT_PARAMETERS: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

fn check_client_match(items: &[String]) -> Result<(), String> {
    let is_pair = |item: &String| {
        item.split_once('=')
            .is_some_and(|(name, pattern)| CLIENT_PARAMETERS.contains(&name.trim()) && is_pattern(pattern.trim()))
    };

    if items.iter().all(is_pair) {
        Ok(())
    } else {
        Err(format!(
            "comma-separated name=pattern pairs, where pattern is a regular expression and name is one of {}",
            CLIENT_PARAMETERS.join(", ")
        ))
    }
}

/// Returns whether `text` is a non-empty regular expression. The check only approximates Java's
/// syntax. Ottla never evaluates the pattern, so it also accepts constructs that the Rust parser does not support, such
/// as look-around and Unicode classes.
fn is_pattern(text: &str) -> bool {
    let is_java_only = |message: &str| {
        // The earlier lines quote the pattern.
        let reason = message.lines().last().unwrap_or_default();
        reason.contains("not supported") || reason.contains("Unicode")
    };
    !text.is_empty()
        // The explorer cannot set such a config, so its download need not include the parser.
        && (cfg!(target_family = "wasm")
            || syntax::parse(text).map_or_else(|error| is_java_only(&error.to_string()), |_| true))
}
