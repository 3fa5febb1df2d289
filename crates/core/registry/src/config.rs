//! The settings of a subject or a context: its config and its mode.

use ottla_schema::{Direction, Policy};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::error::{ApiError, ApiResult, Code};
use crate::metadata::Metadata;
use crate::response::to_json;
use crate::rules::RuleSet;

/// A config, with the field names of `CONFIG` records and of `GET /config`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    /// The subject to which requests for this subject are redirected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<String>,
    /// Only kept for another registry that has set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    alias_for_deks: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    validate_fields: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    validate_new_schemas: Option<bool>,
    /// Only kept for another registry that has set it.
    #[serde(skip_serializing_if = "Option::is_none")]
    validate_rules: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_level: Option<Level>,
    #[serde(skip_serializing_if = "Option::is_none")]
    compatibility_policy: Option<PolicyName>,
    /// A metadata property. A schema is compared only with the versions that have the same value for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) override_metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_rule_set: Option<RuleSet>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) override_rule_set: Option<RuleSet>,
}

impl Config {
    /// Returns whether reserved field names and [`Schema::check_fields`](ottla_schema::Schema::check_fields) apply.
    pub(crate) fn validates_fields(&self) -> bool {
        self.validate_fields == Some(true)
    }

    /// Returns whether the rules apply that only new schemas must follow, such as those for Avro's names and defaults.
    pub(crate) fn validates_new_schemas(&self) -> bool {
        self.validate_new_schemas != Some(false)
    }

    pub(crate) fn policy(&self) -> Policy {
        if self.compatibility_policy == Some(PolicyName::Lenient) { Policy::Lenient } else { Policy::Strict }
    }
}

/// The fields of a [`Config`] to change. A null value removes its field.
#[derive(Debug)]
pub(crate) struct ConfigUpdate(Map<String, Value>);

impl ConfigUpdate {
    /// Decodes the body of `PUT /config`, in which the level is called `compatibility`.
    ///
    /// # Errors
    /// The level or the policy is unknown, a field has the wrong type, or a rule set is invalid.
    pub(crate) fn new(mut fields: Map<String, Value>) -> ApiResult<Self> {
        // Some clients send both names, of which one is null.
        let other = fields.remove("compatibilityLevel").filter(|level| !level.is_null());
        let level = match (fields.remove("compatibility"), other) {
            (None | Some(Value::Null), Some(other)) => Some(other),
            (level, _) => level,
        };

        // Parse the names first, because they have their own error code.
        level.as_ref().and_then(Value::as_str).map(Level::parse).transpose()?;
        fields.get("compatibilityPolicy").and_then(Value::as_str).map(PolicyName::parse).transpose()?;
        fields.extend(level.map(|level| ("compatibilityLevel".to_owned(), level)));

        let update = Self(fields);
        let config = update.apply(&Config::default())?;
        config.default_rule_set.iter().chain(&config.override_rule_set).try_for_each(RuleSet::validate)?;
        Ok(update)
    }

    /// Returns `old` with the changes.
    pub(crate) fn apply(&self, old: &Config) -> ApiResult<Config> {
        let mut fields = fields_of(old);
        fields.extend(self.0.clone());
        serde_json::from_slice(to_json(&fields).as_bytes()).map_err(|error| ApiError::malformed_body(&error))
    }

    /// Returns the update that sets all fields of `config`, in the form of the response to `PUT /config`.
    pub(crate) fn body_of(config: &Config) -> Map<String, Value> {
        let mut fields = fields_of(config);
        let level = fields.remove("compatibilityLevel");
        fields.extend(level.map(|level| ("compatibility".to_owned(), level)));
        fields
    }
}

fn fields_of(config: &Config) -> Map<String, Value> {
    let fields = serde_json::from_slice(to_json(config).as_bytes());
    fields.expect("a config is an object, and is not nested more deeply than the JSON that it was read from")
}

/// Defines an enum whose names are parsed without regard to case, and printed in upper case.
macro_rules! named_enum {
    (
        $(#[$doc:meta])* $type:ident, $what:literal, $code:expr,
        { $($(#[$attr:meta])* $variant:ident = $name:literal,)+ }
    ) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
        pub(crate) enum $type {
            $($(#[$attr])* $variant,)+
        }

        impl $type {
            pub(crate) const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }

            pub(crate) fn parse(name: &str) -> ApiResult<Self> {
                let found = [$(Self::$variant),+].into_iter().find(|value| value.name().eq_ignore_ascii_case(name));
                let expected = || format!("one of {}", [$($name),+].join(", "));
                found.ok_or_else(|| ApiError::invalid_value($code, $what, name, &expected()))
            }
        }

        impl Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let name = String::deserialize(deserializer)?;
                Self::parse(&name).map_err(|error| serde::de::Error::custom(error.message))
            }
        }
    };
}

named_enum!(
    /// Which versions a new schema is compared with, and in which directions.
    Level, "compatibility level", Code::InvalidLevel, {
        None = "NONE",
        #[default]
        Backward = "BACKWARD",
        BackwardTransitive = "BACKWARD_TRANSITIVE",
        Forward = "FORWARD",
        ForwardTransitive = "FORWARD_TRANSITIVE",
        Full = "FULL",
        FullTransitive = "FULL_TRANSITIVE",
    }
);

named_enum!(
    /// The name of a [`Policy`].
    PolicyName, "compatibility policy", Code::InvalidLevel, {
        #[default]
        Strict = "STRICT",
        Lenient = "LENIENT",
    }
);

named_enum!(
    /// Which writes are permitted.
    Mode, "mode", Code::InvalidMode, {
        #[default]
        ReadWrite = "READWRITE",
        ReadOnly = "READONLY",
        /// Like `ReadOnly`, but takes precedence over the modes of narrower scopes.
        ReadOnlyOverride = "READONLY_OVERRIDE",
        /// Requests choose their ids and versions, and compatibility is not checked.
        Import = "IMPORT",
        /// Like `Import`, for a registry to which another one forwards its schemas. Only the global context has it.
        Forward = "FORWARD",
    }
);

impl Mode {
    /// Returns whether new schemas come from another registry, and are stored as they are.
    pub(crate) const fn is_import(self) -> bool {
        matches!(self, Self::Import | Self::Forward)
    }
}

impl Level {
    pub(crate) const fn directions(self) -> &'static [Direction] {
        match self {
            Self::None => &[],
            Self::Backward | Self::BackwardTransitive => &[Direction::Backward],
            Self::Forward | Self::ForwardTransitive => &[Direction::Forward],
            Self::Full | Self::FullTransitive => &[Direction::Backward, Direction::Forward],
        }
    }

    /// Returns whether a schema is compared with all live versions, rather than with the latest.
    pub(crate) const fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }
}
