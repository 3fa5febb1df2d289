//! The broker role: registers with the controller, hosts replicas and serves clients.
//!
//! Most components are in [`requests`], [`replication`] and [`storage`]. Each owns its state, and receives what else it
//! needs as arguments, usually the [`shared`] state. No component knows the [`Broker`]. The [`router`] passes each
//! input to a component, and passes the result on to the components that it affects.
//!
//! The broker reads cluster state only from committed metadata, and changes it only through controller requests
//! ([`channel`]), whether the controller is local or remote. Parked requests are plain data, kept per API with a
//! completion condition and an optional deadline. Replicas return completions and never call back into the broker.

mod channel;
mod heartbeats;
mod lifecycle;
mod replication;
mod requests;
mod router;
mod shared;
mod storage;
#[cfg(test)]
mod tests;

pub(crate) use router::Broker;
pub use storage::remote::{BackupStatus, RemoteCounters, RemoteStatus, TieredPartition};
