//! Tests of TLS and SASL against a scripted broker.

mod broker;
mod sasl;
mod tls;

use ottla_client::{AdminBuilder, ConnectionFailure};

/// Asserts that `connect` fails at the given step, and that its message contains all `phrases`.
async fn assert_fails(builder: AdminBuilder, failure: ConnectionFailure, phrases: &[&str]) -> ottla_client::Error {
    let error = builder.connect().await.unwrap_err();
    assert_eq!(error.connection_error().unwrap().failure, failure, "{error}");
    assert!(phrases.iter().all(|phrase| error.to_string().contains(phrase)), "{error}");
    error
}
