//! The settings of a subject or a context: its config and its mode.

use ottla_schema::{Direction, Policy};
use serde::{Deserialize, Serialize};

use crate::error::{ApiError, ApiResult, Code};
use crate::metadata::{Metadata, RuleSet};

/// A config, with the field names of `CONFIG` records and of `GET /config`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    /// The subject to which requests for this subject are redirected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    /// Stored, but not enforced.
    #[serde(skip_serializing_if = "Option::is_none")]
    validate_fields: Option<bool>,
    /// Stored, but not enforced.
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
    pub(crate) fn level(&self) -> Level {
        self.compatibility_level.unwrap_or_default()
    }

    pub(crate) fn policy(&self) -> Policy {
        if self.compatibility_policy == Some(PolicyName::Lenient) { Policy::Lenient } else { Policy::Strict }
    }

    /// Returns this config, with its absent fields taken from `old`.
    pub(crate) fn or(self, old: Self) -> Self {
        Self {
            alias: self.alias.or(old.alias),
            normalize: self.normalize.or(old.normalize),
            validate_fields: self.validate_fields.or(old.validate_fields),
            validate_rules: self.validate_rules.or(old.validate_rules),
            compatibility_level: self.compatibility_level.or(old.compatibility_level),
            compatibility_policy: self.compatibility_policy.or(old.compatibility_policy),
            compatibility_group: self.compatibility_group.or(old.compatibility_group),
            default_metadata: self.default_metadata.or(old.default_metadata),
            override_metadata: self.override_metadata.or(old.override_metadata),
            default_rule_set: self.default_rule_set.or(old.default_rule_set),
            override_rule_set: self.override_rule_set.or(old.override_rule_set),
        }
    }
}

/// The body of `PUT /config` and of its response, in which the level is called `compatibility`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ConfigUpdate {
    #[serde(skip_serializing_if = "Option::is_none")]
    compatibility: Option<String>,
    /// Shadows `rest.compatibility_policy` with a plain string, so that an unknown policy name gets its own error code.
    #[serde(skip_serializing_if = "Option::is_none")]
    compatibility_policy: Option<String>,
    #[serde(flatten)]
    rest: Config,
}

impl ConfigUpdate {
    /// Returns the fields to set.
    ///
    /// # Errors
    /// The level or the policy is unknown, or a rule set is malformed.
    pub(crate) fn to_config(&self) -> ApiResult<Config> {
        self.rest.default_rule_set.iter().chain(&self.rest.override_rule_set).try_for_each(RuleSet::validate)?;
        let level = self.compatibility.as_deref().map(Level::parse).transpose()?;
        Ok(Config {
            compatibility_level: level.or(self.rest.compatibility_level),
            compatibility_policy: self.compatibility_policy.as_deref().map(PolicyName::parse).transpose()?,
            ..self.rest.clone()
        })
    }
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
    }
);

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
