//! The schema registry of a simulation, and the schemas that its clients use.

use serde::{Deserialize, Serialize};

use super::id::Name;
use super::state::ActiveFault;

/// The registry's initial settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct RegistrySpec {
    #[serde(default)]
    pub compatibility: Compatibility,
}

/// The rule that a new version of a subject must satisfy with respect to the latest version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Compatibility {
    /// The new schema can read the old one's data.
    #[default]
    Backward,
    /// The old schema can read the new one's data.
    Forward,
    Full,
    None,
}

/// A version of the Avro record `Order`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OrderSchema {
    /// `id: string` and `amount: int`.
    Base,
    /// Adds `coupon`, which has a default. Fully compatible with `Base`.
    OptionalField,
    /// Adds `currency`, which has no default. Only forward compatible with `Base`.
    RequiredField,
    /// Makes `amount` a string. Incompatible with `Base` in both directions.
    ChangedType,
}

/// The state of the registry.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Registry {
    pub is_running: bool,
    pub faults: Vec<ActiveFault>,
    /// The leader of the only partition of `_schemas`.
    pub leader: Option<i32>,
    pub compatibility: Compatibility,
    pub subjects: Vec<Subject>,
    /// The number of serializer and deserializer requests that succeeded or were rejected as incompatible.
    pub requests: usize,
    /// The last schema that was rejected as incompatible.
    pub rejection: Option<SchemaRejection>,
}

/// The versions of one topic's value schema.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Subject {
    pub id: Name,
    pub versions: Vec<SchemaVersion>,
}

/// A registered version of a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct SchemaVersion {
    pub version: i32,
    /// The schema id.
    pub id: i32,
    pub schema: OrderSchema,
}

/// A schema that the registry has rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SchemaRejection {
    pub subject: Name,
    pub schema: OrderSchema,
    /// The message in the registry's response.
    pub message: String,
}
