//! Certificate reloading, and large transfers over TLS.

use std::io::{self, Read, Write};
use std::thread;
use std::time::Duration;

use ottla_tls::generate::Issued;

use super::cluster::{CLIENT, KEY_STORE, Secured};
use super::credentials::{DAY_SECONDS, der, issue, issue_until, key_store, now_seconds};
use crate::testkit::{Client, batch, wait_until};

#[test]
fn certificates_reload_and_large_transfers_arrive_intact() {
    let cluster = Secured::start(&["--set=ottla.ssl.reload.interval.ms=100"]);
    cluster.while_healthy(|| {
        only_a_usable_certificate_replaces_the_current_one(&cluster);
        slow_reader_gets_every_byte(&cluster);
    });
}

fn only_a_usable_certificate_replaces_the_current_one(cluster: &Secured) {
    let expiry = format!(r#"ottla_tls_certificate_expiry_timestamp_seconds{{listener="{CLIENT}"}}"#);
    let expires_at_seconds = now_seconds() + 90 * DAY_SECONDS;
    let renewed = issue_until(&cluster.authority, "node", expires_at_seconds);
    cluster.replace(KEY_STORE, &key_store(&renewed));
    wait_until(|| cluster.served_certificate() == der(&renewed));
    assert_eq!(cluster.metric(&expiry), expires_at_seconds as f64);

    let mismatched = Issued { key_pem: renewed.key_pem.clone(), ..issue(&cluster.authority, "node") };
    let expired = issue_until(&cluster.authority, "node", now_seconds() - 3600);
    let truncated = key_store(&renewed)[..100].to_owned();
    for (index, broken) in [truncated, key_store(&mismatched), key_store(&expired)].iter().enumerate() {
        cluster.replace(KEY_STORE, broken);
        cluster.wait_for_lines(index + 1, &format!("Cannot reload the TLS files for listener {CLIENT}"));
        assert_eq!(cluster.served_certificate(), der(&renewed), "{index}");
        assert_eq!(cluster.metric(&expiry), expires_at_seconds as f64, "{index}");
    }
    assert!(cluster.metric("ottla_tls_reload_failures_total") > 0.0);
}

/// The responses are larger than the socket buffers, so the node must resume in the middle of a TLS record.
fn slow_reader_gets_every_byte(cluster: &Secured) {
    cluster.create_topic("large", &[1]);
    // The values consist of unique 32-bit integers, so that a repeated or skipped range cannot go unnoticed.
    let value = |index: u32| (index << 20..).take(220_000 + index as usize).flat_map(u32::to_be_bytes).collect();
    let values: Vec<Vec<u8>> = (0..14).map(value).collect();
    let mut client = cluster.log_in(0, "admin");
    for (offset, value) in (0..).zip(&values) {
        assert_eq!(client.produce("large", batch(&[value])).unwrap(), Ok(offset));
    }
    let fetched = Client::over(SlowReader { stream: client.stream, reads: 0 }).fetch_all("large").unwrap();
    assert_eq!(fetched.len(), values.len());
    for ((offset, fetched), value) in fetched.iter().zip(&values) {
        assert!(fetched == value, "the record at offset {offset} differs");
    }
}

struct SlowReader<S> {
    stream: S,
    reads: u32,
}

impl<S: Read> Read for SlowReader<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reads += 1;
        if self.reads.is_multiple_of(8) {
            thread::sleep(Duration::from_millis(1));
        }
        let size_bytes = buffer.len().min(5000);
        self.stream.read(&mut buffer[..size_bytes])
    }
}

impl<S: Write> Write for SlowReader<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}
