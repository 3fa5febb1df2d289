//! The fuzz targets, with one module per decoder of untrusted input. Each module's `run` function asserts invariants on
//! the input that the decoder accepts. No input may make `run` panic, hang or allocate excessive memory.
//!
//! See `fuzz/run --help` for how to fuzz. `cargo test --manifest-path fuzz/Cargo.toml` replays the seeds and the
//! corpus.

pub mod clients;
pub mod compression;
pub mod frames;
pub mod journal;
pub mod records;
pub mod recovery;
pub mod registry;
pub mod remote;
pub mod sasl;
pub mod schemas;
pub mod seeds;
pub mod tls;

/// A fuzz target with its entry point and seed inputs.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    pub name: &'static str,
    pub run: fn(&[u8]),
    pub seeds: fn() -> Vec<Vec<u8>>,
}

pub const TARGETS: [Target; 11] = [
    Target { name: "records", run: records::run, seeds: seeds::records },
    Target { name: "compression", run: compression::run, seeds: seeds::compression },
    Target { name: "frames", run: frames::run, seeds: seeds::frames },
    Target { name: "journal", run: journal::run, seeds: seeds::journal },
    Target { name: "recovery", run: recovery::run, seeds: seeds::recovery },
    Target { name: "remote", run: remote::run, seeds: remote::seeds },
    Target { name: "clients", run: clients::run, seeds: seeds::clients },
    Target { name: "schemas", run: schemas::run, seeds: seeds::schemas },
    Target { name: "registry", run: registry::run, seeds: seeds::registry },
    Target { name: "tls", run: tls::run, seeds: seeds::tls },
    Target { name: "sasl", run: sasl::run, seeds: seeds::sasl },
];
