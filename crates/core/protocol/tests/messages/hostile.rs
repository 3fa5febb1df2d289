//! Truncated, mutated and random input must never cause a panic or a large allocation.

use crate::schema;
use bytes::Bytes;
use ottla_protocol::messages::ApiKey;
use ottla_protocol::wire::{Reader, Writer};

use crate::filler::{Rng, fill};

#[test]
fn truncated_messages_are_rejected() {
    for message in schema::ALL {
        for version in message.versions.0..=message.versions.1 {
            let bytes = Bytes::from(fill(message, version, 3));
            for end in 0..bytes.len() {
                let truncated = (message.recode)(&mut Reader::new(bytes.slice(..end)), &mut Writer::new(), version);
                assert!(
                    truncated.is_err(),
                    "{} version {version} read from {end} of {} bytes",
                    message.name,
                    bytes.len()
                );
            }
        }
    }
}

#[test]
fn mutated_messages_never_panic() {
    let mut rng = Rng(11);
    let mut rejected = 0;
    for message in schema::ALL {
        for version in message.versions.0..=message.versions.1 {
            for seed in 0..20 {
                let mut bytes = fill(message, version, seed);
                for _ in 0..=rng.below(3) {
                    if !bytes.is_empty() {
                        let at = rng.below(bytes.len() as u64) as usize;
                        bytes[at] = rng.next() as u8;
                    }
                }
                let mut w = Writer::new();
                rejected += u32::from((message.recode)(&mut Reader::new(bytes.into()), &mut w, version).is_err());
            }
        }
    }
    assert!(rejected > 1000, "only {rejected} of the mutated messages were rejected");
}

#[test]
fn random_requests_never_panic() {
    let mut rng = Rng(12);
    for api_key in ApiKey::ALL {
        for version in -1..=api_key.versions().end() + 1 {
            for _ in 0..30 {
                let mut frame = [api_key.code().to_be_bytes(), version.to_be_bytes()].concat();
                let size = rng.below(64);
                frame.extend((0..size).map(|_| rng.next() as u8));
                let _ = ottla_protocol::frame::decode_request(frame.into());
            }
        }
    }
}

#[test]
fn huge_declared_lengths_do_not_allocate() {
    /// Enough for the few elements that fit in the input.
    const ALLOCATED_BYTES_MAX: u64 = 4096;
    // These inputs declare arrays with billions of elements. The `kafka-protocol` crate tries to allocate 480 GiB for
    // such an array and aborts the process.
    for message in schema::ALL {
        for version in message.versions.0..=message.versions.1 {
            for bytes in [&b"\x7f\xff\xff\xff\x7f\xff\xff\xff"[..], b"\xff\xff\xff\xff\x0f\xff\xff\xff\xff\x0f"] {
                // Without a budget, only the check of the length itself can prevent the allocation.
                let mut reader = Reader::with_budget(Bytes::from_static(bytes), usize::MAX);
                let allocated = allocation_counter::measure(|| {
                    // The bytes are a valid message if it has only numbers, so either result is fine.
                    let _ = (message.recode)(&mut reader, &mut Writer::new(), version);
                });
                assert!(
                    allocated.bytes_total <= ALLOCATED_BYTES_MAX,
                    "{} version {version}: {allocated:?}",
                    message.name
                );
            }
        }
    }
}
