//! A schema registry with Confluent's REST API and `_schemas` records, without I/O.
//!
//! The driver follows the topic: it passes each record to [`Change::decode`] and the result to [`State::apply`], which
//! is the only way to change the state. It turns each HTTP request into a [`Request`], whose handler reads the state
//! and returns a [`Decision`]: the records to append, and the response to send once they are committed. The driver may
//! append these records only if the state has applied every record in the log. Otherwise, the driver must catch up and
//! handle the request again.
//!
//! [`validation`] checks produced records against the registered schemas.
//!
//! `request` declares the parameters and fields of each operation. Stored schema text is never reformatted (ADR 0014).
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod access;
mod api;
mod batch;
mod config;
mod content;
mod decision;
mod error;
mod issued_ids;
mod metadata;
mod node;
mod record;
mod request;
mod response;
mod rules;
mod state;
mod stored_schema;
mod subject;
pub mod validation;

pub use access::{Access, Permission};
pub use decision::Decision;
pub use issued_ids::IssuedSchemaIds;
pub use node::NodeSettings;
pub use record::{Change, DecodeError, LogRecord};
pub use request::{HttpRequest, MAX_BODY_BYTES, Request};
pub use response::Response;
pub use state::{Counts, State};
