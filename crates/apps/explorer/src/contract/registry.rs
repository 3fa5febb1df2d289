//! The state of a simulation's schema registry.

use serde::Serialize;

use super::command::ActiveFault;
use super::id::Name;
use super::spec::{Compatibility, OrderSchema};

/// The state of the registry.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Subject {
    pub id: Name,
    pub versions: Vec<SchemaVersion>,
}

/// A registered version of a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SchemaVersion {
    pub version: i32,
    /// The schema id.
    pub id: i32,
    pub schema: OrderSchema,
}

/// A schema that the registry has rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SchemaRejection {
    pub subject: Name,
    pub schema: OrderSchema,
    /// The message in the registry's response.
    pub message: String,
}
