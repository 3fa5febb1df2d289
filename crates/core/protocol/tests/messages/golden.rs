//! Golden bytes that were round-tripped through Apache Kafka's own classes (see `testdata/golden/README.md`).

use std::collections::BTreeSet;

use crate::schema;
use bytes::Bytes;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::wire::{Reader, Writer};

use crate::filler::fill;

const GOLDEN: &str = include_str!("../../testdata/golden/messages.txt");
/// Captured from traffic between Apache Kafka nodes.
const NODES: &str = include_str!("../../testdata/golden/nodes.txt");

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len() / 2).map(|i| u8::from_str_radix(&text[2 * i..2 * i + 2], 16).unwrap()).collect()
}

#[test]
fn kafka_messages_round_trip() {
    let mut lines = 0;
    for line in GOLDEN.lines().chain(NODES.lines()).filter(|l| !l.starts_with('#')) {
        let [name, version, hex] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("line {line:?}") };
        let version = version.parse().unwrap();
        let bytes = unhex(hex);
        let message = schema::ALL.iter().find(|m| m.name == name).unwrap();
        let mut w = Writer::new();
        (message.recode)(&mut Reader::new(Bytes::from(bytes.clone())), &mut w, version)
            .unwrap_or_else(|e| panic!("{name} version {version}: {e}"));
        assert_eq!(w.into_bytes(), bytes, "{name} version {version}");
        lines += 1;
    }
    assert!(lines > 300, "only {lines} golden messages");
}

#[test]
fn kafka_group_records_round_trip() {
    let lines = include_str!("../../testdata/golden/consumer_offsets.txt").lines().filter(|l| !l.starts_with('#'));
    let mut kinds = BTreeSet::new();
    for line in lines {
        let (key, value) = line.split_once(' ').unwrap();
        let key = Bytes::from(unhex(key));
        let value = (value != "-").then(|| Bytes::from(unhex(value)));
        let record = GroupRecord::from_key_value(key.clone(), value.clone()).unwrap().unwrap();
        kinds.insert(key[1]);
        let (key_again, value_again) = record.to_key_value().unwrap();
        assert_eq!(key_again, key);
        if key[1] == 5 {
            // In member metadata records (type 5), Kafka writes a tagged field even when it is null, whereas Ottla
            // omits it. The bytes therefore differ, so compare the decoded records.
            assert_eq!(GroupRecord::from_key_value(key, value_again), Ok(Some(record)));
        } else {
            assert_eq!(value_again, value, "{record:?}");
        }
    }
    assert_eq!(kinds.into_iter().collect::<Vec<_>>(), [1, 2, 3, 5, 6, 7, 8]);
}

/// Prints the input for `Recode.java`. Run it manually when the definitions change.
#[test]
#[ignore = "writes the input of testdata/golden/Recode.java: run by hand when the definitions change"]
fn print_messages_for_apache_kafka() {
    for message in schema::ALL {
        for version in message.versions.0..=message.versions.1 {
            for seed in [1, 2] {
                let bytes = fill(message, version, seed);
                let hex: String = bytes.iter().map(|b| format!("{b:02x}")).collect();
                println!("{:?} {} {version} {hex}", message.kind, message.name);
            }
        }
    }
}
