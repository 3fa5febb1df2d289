//! The Kafka requests and responses on the simulated network.

use serde::{Deserialize, Serialize};

use super::id::{Id, Name, Rec};

/// One request or response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Message {
    pub from: Id,
    pub to: Id,
    /// The name of the Kafka API, such as `Produce`.
    pub api: &'static str,
    pub version: i16,
    pub is_response: bool,
    /// The size of the frame, including its length prefix.
    pub size_bytes: usize,
    pub sent_us: u64,
    /// When the message is due at the receiver, unless a fault stops it.
    pub due_us: u64,
    /// Whether a fault blocked the link when the message was sent.
    pub is_blocked: bool,
    /// When a `drop` command broke the message's connection, if that happened before the message was due.
    pub dropped_us: Option<u64>,
    /// The records that the message carries.
    pub recs: Vec<Rec>,
    /// The keys of the first four `recs`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<Option<Name>>,
}

/// Selects the messages that match all of the given fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MessageFilter {
    /// The sender. A group stands for all its consumers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Id>,
    /// The receiver. A group stands for all its consumers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Id>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api: Option<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_response: Option<bool>,
    /// A record that the message carries. Only Produce requests and Fetch responses carry records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rec: Option<Rec>,
}

/// One line of a decoded message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MessageField {
    /// The number of structures and arrays that contain the field.
    pub depth: usize,
    /// The field's name, or its index in an array: `[0]`.
    pub name: String,
    /// `None` for a structure or an array, whose contents follow.
    pub value: Option<String>,
}
