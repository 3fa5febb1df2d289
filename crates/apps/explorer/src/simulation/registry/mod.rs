//! The serializers and deserializers that use the schema registry, and their calls to it.

mod client;
mod schemas;

use ottla_registry::Response;

pub(super) use self::client::RegistryClient;
pub(super) use self::schemas::SerdeError;
use crate::contract::{Compatibility, Name, OrderSchema};

/// A request to the registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Call {
    Register { subject: Name, schema: OrderSchema },
    Lookup { id: i32 },
    Configure(Compatibility),
}

/// The registry's response, or `None` if the call failed without one.
pub(super) type Reply = Option<Response>;
