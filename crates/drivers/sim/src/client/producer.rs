//! An application that writes with the `client-core` producer and records the outcome of each batch. It occasionally
//! replaces the producer with one that has a different config.

use ottla_client_core::{self as client, Acks, Address, Client as _, ProducerConfig};
use ottla_protocol::messages::ApiKey;
use ottla_protocol::records::Compression;

use super::link::{Link, random_config};
use super::sends::{FIRST_VERSION_WITH_ZSTD, SendRecorder};
use super::{Client, ClientEvent, ClientIo};

/// The application stops sending while this many records are neither acknowledged nor failed.
const PENDING_MAX: usize = 20;

#[derive(Debug)]
pub(crate) struct Producer {
    process: u32,
    acks: Acks,
    bootstrap: Vec<Address>,
    client: Option<client::Producer>,
    link: Link,
    write_at: u64,
    sends: SendRecorder,
}

impl Producer {
    pub(crate) fn new(process: u32, acks: Acks, bootstrap: Vec<Address>) -> Self {
        let sends = SendRecorder::new(process, acks);
        Self { process, acks, bootstrap, client: None, link: Link::default(), write_at: 0, sends }
    }

    fn start(&self, io: &mut ClientIo<'_>) -> client::Producer {
        let codecs = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
        // Favor uncompressed batches: with a uniform choice, compression took a seventh of the run time.
        let compression = if io.random.chance(1, 2) { Compression::None } else { *io.random.pick(&codecs) };

        let oldest = [(ApiKey::Produce, FIRST_VERSION_WITH_ZSTD), (ApiKey::InitProducerId, 0)];
        let config = ProducerConfig {
            client: random_config(self.process, &self.bootstrap, &oldest, io),
            acks: self.acks,
            retries: if self.acks == Acks::All { *io.random.pick(&[3, 1_000, 1_000]) } else { 0 },
            linger_ms: *io.random.pick(&[1, 1, 5, 40]),
            batch_size: *io.random.pick(&[3_000, 16_384]),
            // The 300 s timeout outlasts the simulation. With that timeout, records stay pending if their partition
            // never accepts writes again, so the simulation detects the stuck partition.
            delivery_timeout_ms: *io.random.pick(&[1_500, 300_000, 300_000]),
            compression,
            ..ProducerConfig::default()
        };
        client::Producer::new(config, io.random.next()).expect("the generated config is valid")
    }

    fn write(&mut self, client: &mut client::Producer, io: &mut ClientIo<'_>) {
        let pause = if io.random.chance(1, 3) { io.random.below(2_000) } else { io.random.below(250_000) };
        self.write_at = io.now + 500 + pause;

        if self.sends.pending() >= PENDING_MAX {
            return;
        }

        let tp = io.random_partition();
        let padding = usize::try_from(io.random.below(1500)).unwrap_or(0);
        for _ in 0..=io.random.below(6) {
            self.sends.send(client, &tp, padding, io);
        }

        if io.random.chance(1, 150) {
            client.close(io.clock());
        }
    }

    fn process_output(&mut self, client: &mut client::Producer, cause: &ClientEvent, io: &mut ClientIo<'_>) {
        self.sends.on_requests(&self.link.execute(client, io), &self.link);
        while let Some(event) = client.poll_event() {
            self.sends.on_event(&event, cause, io);
        }
    }
}

impl Client for Producer {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let Some(mut client) = self.client.take().or_else(|| (!io.is_draining).then(|| self.start(io))) else { return };
        client.step(io.clock(), self.link.input(&event));

        if io.is_draining {
            client.close(io.clock());
        } else if io.now >= self.write_at {
            self.write(&mut client, io);
        }

        self.process_output(&mut client, &event, io);
        io.wake_at = client.next_deadline().into_iter().chain((!io.is_draining).then_some(self.write_at)).min();
        self.client = (!client.is_closed()).then_some(client);
    }

    fn opens_connections(&self) -> bool {
        true
    }

    fn is_writing(&self) -> bool {
        !self.is_done()
    }

    fn is_done(&self) -> bool {
        self.sends.pending() == 0
    }
}
