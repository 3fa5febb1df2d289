//! Makes Cargo rebuild the crate when the embedded web bundle changes.

use std::fs;

/// A symbolic link to `web/dist`. `cargo package` follows it, so in the published crate this is a directory.
const BUNDLE: &str = "bundle";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Debug builds read the bundle from disk at runtime.
    if std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none() {
        // Cargo treats a missing directory as changed on every build, so create it. In a read-only source tree,
        // creating the directory fails. The only consequence is extra rebuilds.
        let _ = fs::read_link(BUNDLE).and_then(fs::create_dir_all);
        println!("cargo::rerun-if-changed={BUNDLE}");
    }
}
