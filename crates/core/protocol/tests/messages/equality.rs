//! Compares the generated codec with a schema-driven encoder.

use bytes::Bytes;
use ottla_protocol::wire::{Reader, Writer};

use crate::filler::{SEEDS, fill};
use crate::schema::{self, MessageSchema};

fn recode(message: &MessageSchema, version: i16, bytes: &[u8]) -> Vec<u8> {
    let mut w = Writer::new();
    (message.recode)(&mut Reader::new(Bytes::copy_from_slice(bytes)), &mut w, version)
        .unwrap_or_else(|e| panic!("{} version {version}: {e}; bytes {bytes:02x?}", message.name));
    w.into_bytes().to_vec()
}

#[test]
fn every_message_matches_the_schema_driven_encoder() {
    let mut cases = 0;
    for message in schema::ALL {
        for version in message.versions.0..=message.versions.1 {
            for seed in 0..SEEDS {
                let bytes = fill(message, version, seed);
                assert_eq!(recode(message, version, &bytes), bytes, "{} version {version} seed {seed}", message.name);
                cases += 1;
            }
        }
    }
    assert!(cases > 20_000, "only {cases} cases: are the tables complete?");
}
