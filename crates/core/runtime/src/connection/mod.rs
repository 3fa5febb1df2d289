//! The way of a request from its frame to the engine, and of its response back.
//!
//! 1. On a SASL listener, `Authentication` takes the frames until the client has logged in.
//! 2. A frame waits while its connection is muted ([`Throttle`]), or while its [`Pipeline`] has no place for it.
//! 3. [`Admission`] decodes the request, charges it to the client's quotas, and splits it if it is too large.
//! 4. The [`Meter`] charges the response, and the pipeline releases the responses in request order.

mod admission;
#[cfg(not(target_family = "wasm"))]
pub mod authentication;
mod pipeline;
mod quotas;

pub use admission::{Admission, Admitted, Cost, Decoded, Received};
pub use pipeline::{Outcome, Pipeline, RequestHead, Slot};
pub use quotas::{Meter, QuotaManager, Throttle};
