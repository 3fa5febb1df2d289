//! Compares the messages that Ottla's codec is tested with against the `kafka-protocol` crate, where it supports the
//! version. The tests of `ottla-protocol` show that Ottla's codec reproduces the same bytes.
#![allow(clippy::unwrap_used, reason = "a test may panic")]
#![allow(
    clippy::cast_possible_truncation,
    clippy::wildcard_enum_match_arm,
    reason = "fillers truncate random numbers on purpose"
)]

#[path = "../../crates/core/protocol/tests/messages/filler.rs"]
mod filler;
#[path = "../../crates/core/protocol/tests/messages/schema/mod.rs"]
mod schema;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestKind, ResponseKind};

use self::filler::{SEEDS, fill};
use self::schema::MessageKind;

/// Versions for which `kafka-protocol` is wrong or outdated. Apache Kafka's own classes agree with our codec (see
/// `golden.rs` in the tests of `ottla-protocol`).
const CRATE_DIFFERS: &[(&str, i16)] = &[("InitProducerIdRequest", 6)];

#[test]
fn requests_and_responses_match_the_kafka_protocol_crate() {
    let mut compared = 0;
    let mut differing = std::collections::BTreeSet::new();
    for message in schema::ALL {
        let Some(Ok(key)) = message.api_key.map(ApiKey::try_from) else { continue };
        for version in message.versions.0..=message.versions.1 {
            let known = key.valid_versions();
            if version < known.min || version > known.max {
                continue;
            }
            for seed in 0..SEEDS {
                let bytes = fill(message, version, seed);
                let Some(theirs) = theirs(message.kind, key, version, &bytes) else { continue };
                compared += 1;
                if theirs.as_ref() != Ok(&bytes) {
                    differing.insert((message.name, version));
                }
            }
        }
    }
    assert!(compared > 10_000, "only {compared} cases compared");
    assert_eq!(differing, CRATE_DIFFERS.iter().copied().collect());
}

/// Round-trips `bytes` through `kafka-protocol`. Returns `None` for messages other than requests and responses.
fn theirs(kind: MessageKind, key: ApiKey, version: i16, bytes: &[u8]) -> Option<Result<Vec<u8>, String>> {
    let mut input = Bytes::copy_from_slice(bytes);
    let mut out = BytesMut::new();
    let recoded = match kind {
        MessageKind::Request => {
            RequestKind::decode(key, &mut input, version).and_then(|body| body.encode(&mut out, version))
        }
        MessageKind::Response => {
            ResponseKind::decode(key, &mut input, version).and_then(|body| body.encode(&mut out, version))
        }
        _ => return None,
    };
    Some(recoded.map(|()| out.to_vec()).map_err(|e| format!("{e:#}")))
}
